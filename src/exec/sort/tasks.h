// SPDX-License-Identifier: Apache-2.0
//
// A parallel loop, for the phases of sorts and windows that are no pipelines. The calling thread
// takes part, so the loop ends even if the pool has no free thread.
#ifndef DBASPOT_EXEC_SORT_TASKS_H
#define DBASPOT_EXEC_SORT_TASKS_H

#include "exec/exec_int.h"

typedef Status (*SortTask)(Worker *worker, void *arg, uint32_t number);

/* Runs the task once for each number below `count`, on any of the query's workers, and checks for
   cancellation before each. REQUIRES: in the calling thread of the query. */
Status sort_tasks_run(Query *query, uint32_t count, SortTask task, void *arg);

#endif
