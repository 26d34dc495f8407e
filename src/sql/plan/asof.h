// SPDX-License-Identifier: Apache-2.0
//
// Makes the node of an as-of join from a join's conditions, for the binder and the optimiser. Any
// thread.
#ifndef DBASPOT_SQL_PLAN_ASOF_H
#define DBASPOT_SQL_PLAN_ASOF_H

#include "sql/plan/plan.h"

typedef enum AsofProblem {
    ASOF_VALID,
    ASOF_NO_INEQUALITY,
    ASOF_SECOND_INEQUALITY,
    ASOF_OTHER_CONDITION, /* on both sides, and no comparison of one with the other */
} AsofProblem;

/* Turns an inner or left PLAN_JOIN into a PLAN_ASOF_JOIN. If there is a problem, the node stays as
   it is, and *culprit is the condition at fault or NULL. */
AsofProblem plan_make_asof(Scope *scope, Plan *join, Expr **culprit);

#endif
