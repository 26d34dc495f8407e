// SPDX-License-Identifier: Apache-2.0
//
// The state of each thread's waits for remote files, and the count of those that wait now.
// See file_wait.h.
#include "os/file_wait.h"

#include "os/file_ops.h"

#include <errno.h>
#include <stdio.h>

#define REASON_SIZE 256

_Thread_local FileWait file_wait;
static _Thread_local char failure[REASON_SIZE];
static _Atomic int waiters_count;

int file_wait_check(void)
{
    if (file_wait.cancel && atomic_load(file_wait.cancel))
        return ECANCELED;
    if (!file_wait.is_committed || *file_wait.is_committed)
        return 0;
    file_wait.has_refused = true;
    return EINPROGRESS;
}

int file_wait_fail(const char *reason)
{
    snprintf(failure, sizeof failure, "%s", reason);
    return EREMOTEIO;
}

const char *files_remote_failure(void)
{
    return failure;
}

Status file_wait_leave_loop(Ctx *ctx)
{
    return file_wait_check() == EINPROGRESS
               ? error_raise(ctx, STATUS_TO_POOL, "an event loop does not load a column chunk")
               : OK;
}

void file_waiters_add(int count)
{
    atomic_fetch_add(&waiters_count, count);
}

bool file_waiters_exist(void)
{
    return atomic_load_explicit(&waiters_count, memory_order_relaxed) > 0;
}

Status file_wait_for_other(Ctx *ctx)
{
    if (file_waiters_exist() && file_wait_check() == EINPROGRESS)
        return error_raise(ctx, STATUS_TO_POOL, "an event loop cannot wait for the object store");
    return ctx_check_cancel(ctx);
}
