// SPDX-License-Identifier: Apache-2.0
//
// Collations are applied while binding. Wherever the order of collated text matters, the text is
// replaced with its collation key (func/scalar/collation.c), so the executor, storage and indexes
// only compare bytes. A statement without an ICU collation is left as it is. One thread.
#ifndef DBASPOT_SQL_BIND_TYPES_BIND_COLLATION_H
#define DBASPOT_SQL_BIND_TYPES_BIND_COLLATION_H

#include "catalog/types/collation.h"
#include "sql/bind/expr/expr_int.h"

Status bind_collate(Binder *b, Level *level, const AstCollate *ast, Expr **out);
/* Gives a column its declared collation. */
void bind_set_collation(Binder *b, ColumnId id, Oid collation);
/* The collation that PostgreSQL's rules derive; 0: the default. */
Oid bind_collation_of(Binder *b, const Expr *expr);
/* Of a value that comes from either of two sources. */
Oid bind_merge_collations(Oid a, Oid b);

/* 42P21 or 42P22 if the expression has no one collation. */
Status bind_check_collation(Binder *b, const Expr *expr);
/* 0A000 for an inequality under ANY or ALL with an operand that has an ICU collation. */
Status bind_check_quantified(Binder *b, Str op, const Expr *operand);
/* What to sort the expression by. */
Expr *bind_collation_key(Binder *b, Expr *expr);
/* Applies its arguments' collation to a comparison, GREATEST, LEAST, lower, upper or
 * pg_collation_for. */
Status bind_collate_call(Binder *b, Expr **call);
/* The same for an aggregate's ORDER BY, and for min and max, whose column must then pass through
 * bind_collated_result. */
Status bind_collate_aggregate(Binder *b, Expr *agg);
Expr *bind_collated_result(Binder *b, const Expr *agg, Expr *column);

#endif
