// SPDX-License-Identifier: Apache-2.0
//
// Scope memory that is not cleared, for arrays that are written before they are read. Clearing a
// batch-sized array costs a short statement more than using it.
#ifndef DBASPOT_BASE_SCRATCH_H
#define DBASPOT_BASE_SCRATCH_H

#include "base/scope.h"

/* As scope_alloc, with undefined contents. */
void *scope_alloc_scratch(Scope *scope, size_t bytes) __attribute__((malloc, returns_nonnull));

/* For a scope that is filled with about a MiB and reset, again and again: its next block is of the
   largest size that a reset keeps. */
void scope_use_largest_blocks(Scope *scope);

#define scope_new_scratch(scope, T, count) \
    ((T *)scope_alloc_scratch((scope), sizeof(T) * (size_t)(count)))

#endif
