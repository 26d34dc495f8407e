// SPDX-License-Identifier: Apache-2.0
//
// Threads that a lower layer borrows from the executor's pool. A task may never run, since the pool
// may be busy, so whoever starts one must be able to do its work alone. Any thread.
#ifndef DBASPOT_BASE_TASK_RUNNER_H
#define DBASPOT_BASE_TASK_RUNNER_H

#include "base/base.h"

typedef struct TaskRunner {
    /* Returns a handle that must be given to `finish`. */
    void *(*start)(void *pool, void (*fn)(void *arg), void *arg);
    /* Withdraws the task if no thread has begun it, and otherwise waits for its end. */
    void (*finish)(void *pool, void *task);
    void *pool;
    uint32_t tasks_max; /* that should run at once; 0: there are no threads to borrow */
} TaskRunner;

#endif
