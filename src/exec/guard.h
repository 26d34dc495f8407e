// SPDX-License-Identifier: Apache-2.0
//
// Run-time pruning of partitions: the guards of scans and unions (sql/plan/plan.h) are tested while
// a query's steps are built. Defined in build.c. The calling thread.
#ifndef DBASPOT_EXEC_GUARD_H
#define DBASPOT_EXEC_GUARD_H

#include "exec/exec_int.h"

/* *holds is false if the node is a scan or a union whose guard rules it out. */
Status guard_test(Query *query, const Plan *plan, bool *holds);
/* Builds nothing if the parameters or outer rows rule out the partitions that the plan reads. */
Status build_unless_pruned(Query *query, const Plan *plan, Stage *to);

#endif
