// SPDX-License-Identifier: Apache-2.0
//
// Sorting an array whose length depends on the user's data, so that it must be possible to cancel
// it. Any thread.
#ifndef DBASPOT_BASE_SORT_H
#define DBASPOT_BASE_SORT_H

#include "base/error.h"

typedef int (*SortCompare)(const void *a, const void *b);

/* As qsort. After an error the items are in no particular order. */
Status sort_array(Ctx *ctx, void *items, size_t count, size_t item_bytes, SortCompare compare);

#endif
