// SPDX-License-Identifier: Apache-2.0
//
// The type in which a join hashes or orders the two sides of a comparison, such as bigint for an
// integer and a bigint. Any thread.
#ifndef DBASPOT_SQL_PLAN_KEY_TYPES_H
#define DBASPOT_SQL_PLAN_KEY_TYPES_H

#include "sql/plan/expr.h"

/* Converts both to that type. False, with nothing changed, if there is none. */
bool plan_unify_key_types(Scope *scope, Expr **a, Expr **b);

#endif
