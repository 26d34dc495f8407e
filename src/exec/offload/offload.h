// SPDX-License-Identifier: Apache-2.0
//
// Runs fused pipelines of filters, hash joins and an aggregation on a GPU, and on the CPU if that
// fails. README.md has the design. Called by build.c and by EXPLAIN, on the statement's thread.
#ifndef DBASPOT_EXEC_OFFLOAD_OFFLOAD_H
#define DBASPOT_EXEC_OFFLOAD_OFFLOAD_H

#include "exec/exec.h"

struct Query;
struct Stage;

/* Adds the steps of a pipeline whose last operator is `plan`, if there is one to offload. */
Status offload_build(struct Query *query, const Plan *plan, struct Stage *to, bool *built);
/* Sets ExecCounter.device for the nodes that would be offloaded now. */
void offload_mark_plan(Scope *scope, const PlannedStatement *statement, const ExecEnv *env,
                       ExecCounters *marks);

#endif
