// SPDX-License-Identifier: Apache-2.0
//
// Users' operators in the constructs that imply one: IN, CASE, BETWEEN, LIKE, NULLIF, IS DISTINCT
// FROM and comparisons of rows. A function that leaves *out NULL found none. One thread.
#ifndef DBASPOT_SQL_BIND_ROUTINE_IMPLIED_H
#define DBASPOT_SQL_BIND_ROUTINE_IMPLIED_H

#include "sql/bind/routine/routine_int.h"

typedef struct ImpliedOperator {
    Str name;
    Expr *left, *right;
    const AstNode *right_ast;
    int32_t location;
    bool repeats_left; /* resolved text would evaluate it several times, although the construct does
                          not */
} ImpliedOperator;

Status bind_find_implied(Binder *b, const ImpliedOperator *in, const UserOperator **out);
/* The user's operator that fits, else the built-in one. */
Status bind_implied(Binder *b, const ImpliedOperator *in, Expr **out);
/* Whether both rows can be spelled out as comparisons of their entries: none is a star or a row. */
bool bind_rows_are_plain(const AstRow *left, const AstRow *right);
/* For rows that cannot. Fails as in PostgreSQL if a user's operator fits these two columns. */
Status bind_refuse_implied(Binder *b, const ImpliedOperator *in);
/* NULLIF or IS DISTINCT FROM as a whole. */
Status bind_null_aware(Binder *b, Level *level, const AstNode *node, const ImpliedOperator *in,
                       Expr **out);
/* left op ANY (query), or ALL, for one column. With a user's operator, the query comes to give that
   operator's results, *left becomes TRUE, and *is_folded is set. */
Status bind_fold_user_test(Binder *b, Level *level, const AstSublink *ast, Expr **left,
                           BoundQuery *query, bool *is_folded);

#endif
