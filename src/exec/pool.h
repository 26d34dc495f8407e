// SPDX-License-Identifier: Apache-2.0
//
// The node's worker threads, as the executor uses them: tasks that lie in the caller's memory and
// can be taken back while no thread has begun them, so that nobody ever waits for a busy pool.
#ifndef DBASPOT_EXEC_POOL_H
#define DBASPOT_EXEC_POOL_H

#include "base/task_runner.h"
#include "exec/exec.h"
#include "os/thread.h"

typedef struct PoolTask {
    struct PoolTask *next;
    void (*fn)(void *arg);
    void *arg;
    struct CpuAccount *account; /* of the thread that started it */
    const Str *statement;       /* that thread's crash_statement, unless the task is detached */
    bool queued;                /* no thread has begun it; guarded by the pool's mutex */
    bool detached;              /* nobody waits for it: it frees itself */
    Event done;
} PoolTask;

/* `task` must stay until pool_task_finish. Any thread. */
void pool_task_start(WorkerPool *pool, PoolTask *task, void (*fn)(void *arg), void *arg);
/* Between two pieces of a long task: lets others have the core if short statements are about, and
   this thread has not done so just now. True if it has. */
bool pool_give_way(void);
/* Whether the calling thread is one of a pool. */
bool pool_has_this_thread(void);
/* exec_pool_wait_begin and exec_pool_wait_end, for such a thread. */
void pool_set_waiting(bool waits);
/* Whether the running and queued tasks leave no thread free. Threads that are away do not count. */
bool pool_is_full(WorkerPool *pool);
/* Takes the task back if it has not begun, else waits for its end. */
void pool_task_finish(WorkerPool *pool, PoolTask *task);

/* For a lower layer: `threads` in all, with the calling one. `pool` may be NULL. */
TaskRunner pool_task_runner(WorkerPool *pool, uint32_t threads);

/* Another reference, which exec_pool_close gives up. */
WorkerPool *pool_share(WorkerPool *pool);
/* Returns when no task of exec_pool_submit is queued or running. */
void pool_await_submitted(WorkerPool *pool);

#endif
