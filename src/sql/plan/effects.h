// SPDX-License-Identifier: Apache-2.0
//
// What evaluating an expression can do besides giving a value, for the code that decides on which
// rows, and in which order, it is evaluated. Any thread.
#ifndef DBASPOT_SQL_PLAN_EFFECTS_H
#define DBASPOT_SQL_PLAN_EFFECTS_H

#include "sql/plan/plan.h"

/* True if it is undefined for ordinary values, as a cast from text or a division is. Queries guard
   these with conditions; expr_can_fail also counts overflows and every function call. */
bool expr_is_partial(const Expr *expr);
/* CASE WHEN guard THEN value END */
Expr *expr_guarded(Scope *scope, Expr *guard, Expr *value);
/* True if calls in the list may use one sequence, so that it must be evaluated row by row. */
bool exprs_share_sequence(const ExprList *exprs);

#endif
