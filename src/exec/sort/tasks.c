// SPDX-License-Identifier: Apache-2.0
//
// Workers take the numbers from one counter. Between two tasks a worker gives way to short queries
// and waits for its tenant's CPU share, as it does between batches. See tasks.h.
#include "exec/sort/tasks.h"

#include "exec/pool.h"
#include "exec/share/cpu_share.h"

typedef struct Tasks {
    SortTask task;
    void *arg;
    uint32_t count;
    _Atomic uint32_t next;
} Tasks;

static Status take_tasks(Worker *worker, void *arg)
{
    Status st = OK;
    Tasks *tasks = arg;

    while (!query_stops(worker->query)) {
        uint32_t number = atomic_fetch_add(&tasks->next, 1);

        if (number >= tasks->count)
            break;
        if (number > 0) {
            pool_give_way();
            TRY(cpu_share_wait(worker->ctx));
        }
        TRY(ctx_check_cancel(worker->ctx));
        TRY(tasks->task(worker, tasks->arg, number));
    }
done:
    return st;
}

Status sort_tasks_run(Query *query, uint32_t count, SortTask task, void *arg)
{
    Tasks tasks = {.task = task, .arg = arg, .count = count};

    return query_parallel(query, count, take_tasks, &tasks);
}
