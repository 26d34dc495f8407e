// SPDX-License-Identifier: Apache-2.0
//
// What the functions and system views in a plan declare, taken together. The router and the
// executor decide from this where the plan runs, and on how many threads. Any thread.
#ifndef DBASPOT_SQL_PLAN_TRAITS_H
#define DBASPOT_SQL_PLAN_TRAITS_H

#include "sql/plan/plan.h"

typedef struct PlanTraits {
    bool has_placement[ON_CLIENT_NODE + 1];
    bool has_table, has_virtual_table, is_recursive, reads_cte;
    /* Something in it changes state or asks the session, which belongs to one thread. */
    bool needs_session_thread;
    bool has_routine;           /* or a function that may call one */
    bool is_unrepeatable;       /* a function has effects that a rollback may not undo */
    bool has_placed_builtin;    /* a function that is neither ON_ANY_NODE nor a routine */
    bool writes_shared;         /* a function changes more than the client's node */
    bool removes_keys;          /* it deletes rows, or may change a unique key */
    bool has_datetime_constant; /* whose literal may depend on the session's settings */
    bool has_recheck;           /* it goes on with the newest version of a row that has changed */
} PlanTraits;

/* Of the plan and its subqueries. */
PlanTraits plan_traits(const Plan *plan);
PlanTraits expr_traits(Expr *expr);
/* The same as plan_traits, but without a walk after statement_keep_traits. */
PlanTraits statement_traits(const PlannedStatement *statement);
/* REQUIRES: the plan does not change any more. */
void statement_keep_traits(Scope *scope, PlannedStatement *statement);

#endif
