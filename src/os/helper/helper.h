// SPDX-License-Identifier: Apache-2.0
//
// Runs a library call that cannot be interrupted on a thread of its own, so that its caller can be
// cancelled. Any thread.
#ifndef DBASPOT_OS_HELPER_HELPER_H
#define DBASPOT_OS_HELPER_HELPER_H

#include "base/error.h"

/* Runs `call` on a copy of `data`, which must hold no pointers, and copies that back. After a
   cancel the call ends in the background; while two such calls are left, new ones wait. The
   helper's CPU time counts as the caller's. */
Status helper_run(Ctx *ctx, void (*call)(void *data), void *data, size_t bytes);
/* The CPU time of this thread's helpers so far. */
int64_t helper_used_ns(void);

#endif
