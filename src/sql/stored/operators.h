// SPDX-License-Identifier: Apache-2.0
//
// IN, CASE, BETWEEN, LIKE, NULLIF, IS DISTINCT FROM and comparisons of rows imply an operator that
// they cannot name. If that is a user's, resolved text (stored.h) has the operator expressions that
// they stand for. A join's USING list has "#oid" after such a column. Any thread.
#ifndef DBASPOT_SQL_STORED_OPERATORS_H
#define DBASPOT_SQL_STORED_OPERATORS_H

#include "sql/stored/trace.h"

/* The key of an implied operator in BindTrace.routines. BETWEEN SYMMETRIC compares each of its
   bounds in both directions, and an inequality of rows also tests for equality. */
static inline uint64_t trace_operator_key(const AstNode *right, Str name)
{
    return (uintptr_t)right + (name.ptr[0] == '<') + 2 * (name.ptr[0] == '>');
}

/* The node itself, unless `operators` has one that it implies. The result shares the operands. */
AstNode *stored_expand_operators(Scope *scope, const U64Map *operators, const AstNode *node);

/* The operator that a resolved USING list names at this position, if it has one; else NULL. */
const Object *stored_join_operator(const Catalog *catalog, const AstNames *list, uint32_t at);
/* The list without its operators. */
AstNames stored_join_columns(Scope *scope, const Catalog *catalog, const AstNames *list);

#endif
