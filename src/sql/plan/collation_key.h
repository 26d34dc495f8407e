// SPDX-License-Identifier: Apache-2.0
//
// Collation keys in expressions. Where the order of collated values matters, a plan compares their
// keys (func/scalar/collation.c), which have the values' type. Called while a statement is planned.
//
// An "order" describes how a value is collated. For text and arrays of text it is an ICU locale.
// For rows and arrays of rows it lists the orders of the fields, as in "(,de,(en,))". Empty:
// bytewise.
#ifndef DBASPOT_SQL_PLAN_COLLATION_KEY_H
#define DBASPOT_SQL_PLAN_COLLATION_KEY_H

#include "sql/plan/expr.h"

/* The key of `value`. Constants are not folded. */
Expr *collation_key_new(Scope *scope, Expr *value, Str order);
/* The value whose key is `key`. */
Expr *collation_key_value(Scope *scope, Expr *key, Str order);
/* Empty unless the expression computes a key; its first argument is then the value. */
Str collation_key_order(const Expr *expr);
/* A call of a function of collation.def on `value` and `order`. */
Expr *collation_call(Scope *scope, Oid function, Expr *value, Str order);
/* True if the order has a nondeterministic collation, whose keys do not contain the values. */
bool collation_order_is_lossy(Str order);
/* The same order, with ties broken by bytes: its keys can be turned back into values. */
Str collation_order_reversible(Scope *scope, Str order);

#endif
