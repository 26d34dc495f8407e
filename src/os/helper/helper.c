// SPDX-License-Identifier: Apache-2.0
//
// The caller and the helper share a task, which the last of them frees. The caller polls its
// cancel flag while it waits. See helper.h.
#include "os/helper/helper.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/host.h"
#include "os/thread.h"

#include <stddef.h>

#define ABANDONED_MAX   2
#define CANCEL_CHECK_NS INT64_C(10000000)

typedef struct Task {
    void (*call)(void *data);
    Event ended;
    _Atomic bool is_left; /* by one of the two */
    _Atomic bool is_abandoned;
    int64_t used_ns;
    alignas(max_align_t) char data[];
} Task;

static _Atomic uint32_t abandoned_count;
static _Thread_local int64_t used_ns;

static void leave(Task *task)
{
    if (!atomic_exchange(&task->is_left, true))
        return;
    if (task->is_abandoned)
        abandoned_count--;
    mem_free(task);
}

static void work(void *arg)
{
    Task *task = arg;

    task->call(task->data);
    task->used_ns = clock_thread_ns();
    event_set(&task->ended);
    leave(task);
}

static Status await_task(Ctx *ctx, Task *task)
{
    int64_t start_ns = clock_mono_ns();

    while (!event_wait_until(&task->ended, clock_mono_ns() + CANCEL_CHECK_NS)) {
        if (ctx_check_cancel(ctx) == OK)
            continue;
        used_ns += clock_mono_ns() - start_ns;
        abandoned_count++;
        task->is_abandoned = true;
        return E_QUERY_CANCELED;
    }
    used_ns += task->used_ns;
    return OK;
}

Status helper_run(Ctx *ctx, void (*call)(void *data), void *data, size_t bytes)
{
    Status st = OK;
    Thread thread = {0};

    while (abandoned_count >= ABANDONED_MAX) {
        st = host_sleep_until(ctx, clock_mono_ns() + CANCEL_CHECK_NS);
        if (st != OK)
            return st;
    }
    Task *task = mem_alloc_zero(sizeof *task + bytes);
    task->call = call;
    event_init(&task->ended);
    memcpy(task->data, data, bytes);
    st = thread_start(ctx, &thread, "helper", work, task);
    if (st != OK) {
        mem_free(task);
        return st;
    }
    thread_detach(&thread);
    st = await_task(ctx, task);
    if (st == OK)
        memcpy(data, task->data, bytes);
    leave(task);
    return st;
}

int64_t helper_used_ns(void)
{
    return used_ns;
}
