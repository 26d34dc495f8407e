// SPDX-License-Identifier: Apache-2.0
//
// Checks the invariants of a plan, so that a faulty rewrite fails its statement with XX000 instead
// of returning wrong rows. Called by one thread while a statement is planned.
#ifndef DBASPOT_SQL_PLAN_VERIFY_H
#define DBASPOT_SQL_PLAN_VERIFY_H

#include "sql/plan/plan.h"

/* The columns that a plan had when it was bound. */
typedef struct PlanOutput {
    const PlanColumn *columns;
    uint32_t count;
} PlanOutput;

/* A copy, because rewrites change plans in place. */
PlanOutput plan_output(Scope *scope, const Plan *plan);
/* PLAN-3, at the cost of one comparison for each column. `step` is named in the error. */
Status plan_verify_output(Ctx *ctx, const PlannedStatement *statement, PlanOutput bound,
                          const char *step);
/* PLAN-1, PLAN-2 and PLAN-4, for every node and expression. */
Status plan_verify(Ctx *ctx, Scope *scope, const Plan *plan, const char *step);
/* Raises XX000. */
Status plan_broken(Ctx *ctx, const char *step, const char *fault);

#endif
