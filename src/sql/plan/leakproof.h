// SPDX-License-Identifier: Apache-2.0
//
// Which conditions may see rows that a policy or a security barrier view hides: those that reveal
// nothing about a row except through their result. Any thread.
#ifndef DBASPOT_SQL_PLAN_LEAKPROOF_H
#define DBASPOT_SQL_PLAN_LEAKPROOF_H

#include "sql/plan/plan.h"

/* No part of it can raise an error or have a side effect, so it may run before the policy. */
bool expr_is_leakproof(const Expr *expr);
/* Also accepts a comparison with any stable value that reads no column, such as $1 + 1. It can
   bound an index scan, but as a filter it must follow the policy. */
bool expr_may_join_policy(const Expr *expr);
/* Of a comparison that is leakproof but for an operand that reads no column, such as now() - $1:
   the position of that operand. -1 for any other condition. */
int leakproof_but_for_value(const Expr *condition);
/* A LIMIT node over `child` that only leakproof conditions move through. */
Plan *plan_barrier(Scope *scope, Plan *child);
/* Comparing or hashing its values cannot fail. */
bool type_is_leakproof(Oid oid);

#endif
