// SPDX-License-Identifier: Apache-2.0
//
// How a thread waits for bytes that are in an object store, or on disk but not in the page cache.
// The table of file_ops.h has no context, and RocksDB calls it too, so each thread states its
// wishes here. Such a call can fail with ECANCELED, with EREMOTEIO if the store has failed, and
// with EINPROGRESS if it may not wait.
#ifndef DBASPOT_OS_FILE_WAIT_H
#define DBASPOT_OS_FILE_WAIT_H

#include "base/error.h"

/* A waiting thread looks this often whether it is cancelled. */
#define FILE_WAIT_POLL_NS INT64_C(20000000)

typedef struct FileWait {
    const _Atomic bool *cancel; /* may be NULL */
    /* Set on an event loop: it may wait only once this is true, when it cannot start again. */
    const bool *is_committed;
    bool is_patient;  /* background work, which waits until a failing store is back */
    bool has_refused; /* a call has returned EINPROGRESS */
} FileWait;

extern _Thread_local FileWait file_wait;

/* Returns the flag that it replaces, to be put back by another call. */
static inline const _Atomic bool *file_wait_watch(const _Atomic bool *cancel)
{
    const _Atomic bool *outer = file_wait.cancel;

    file_wait.cancel = cancel;
    return outer;
}

/* For a file system that is about to wait: 0 if it may, else the errno value to return. */
int file_wait_check(void);
/* Returns EREMOTEIO, whose reason files_remote_failure then tells. */
int file_wait_fail(const char *reason);

/* Before work on a file that is too long for an event loop: STATUS_TO_POOL on one that can start
   again, else OK. */
Status file_wait_leave_loop(Ctx *ctx);

/* Adds 1 before a wait and -1 after it. */
void file_waiters_add(int count);
/* Some thread of the process waits, and may hold locks that a reader of the same file needs. */
bool file_waiters_exist(void);
/* For a thread that waits for such a lock: STATUS_TO_POOL, E_QUERY_CANCELED or OK. */
Status file_wait_for_other(Ctx *ctx);

#endif
