// SPDX-License-Identifier: Apache-2.0
//
// Every expression of a collatable type has a collation, derived by PostgreSQL's rules from those
// that columns, fields, domains, variables and COLLATE declare. The binder applies it: wherever the
// order of collated values matters, it replaces them with their keys (sql/plan/collation_key.h), so
// the executor only compares bytes. A statement without an ICU collation is left as it is.
#ifndef DBASPOT_SQL_BIND_TYPES_BIND_COLLATION_H
#define DBASPOT_SQL_BIND_TYPES_BIND_COLLATION_H

#include "catalog/types/collation.h"
#include "sql/bind/expr/expr_int.h"

/* The collation of an expression whose parts have different ones. */
#define COLLATION_CONFLICT UINT32_MAX

typedef struct DerivedCollation {
    Oid collation; /* 0: the default */
    bool is_explicit;
} DerivedCollation;

// --- deriving (bind_collation.c) -----------------------------------------------------------------

Status bind_collate(Binder *b, Level *level, const AstCollate *ast, Expr **out);
/* Gives a column its declared collation. */
void bind_set_collation(Binder *b, ColumnId id, Oid collation);
/* The same for a newly bound field, variable, cast or call. 0 changes nothing. */
void bind_mark_collation(Binder *b, Expr *expr, Oid collation);
/* Makes `*expr` have this collation, whatever its parts have. */
void bind_force_collation(Binder *b, Expr **expr, DerivedCollation derived);
/* Removes the calls that stand for COLLATE from a finished expression. */
Expr *bind_strip_collate(Binder *b, Expr *expr);

DerivedCollation bind_derive_collation(Binder *b, const Expr *expr);
/* What a call with these arguments compares by. */
DerivedCollation bind_input_collation(Binder *b, Expr *const *args, uint32_t count);
/* The collation of bind_derive_collation. */
Oid bind_collation_of(Binder *b, const Expr *expr);
/* Of a value that comes from either of two sources. */
Oid bind_merge_collations(Oid a, Oid b);

// --- applying (bind_collated_order.c) ------------------------------------------------------------

/* The order (collation_key.h) of values that are compared with each other; 42P21 or 42P22 if they
   have no one collation. */
Status bind_order_of(Binder *b, Expr *const *values, uint32_t count, Str *out);
Status bind_check_collation(Binder *b, const Expr *expr);
/* What to sort the expression by. REQUIRES: bind_check_collation has passed. */
Expr *bind_collation_key(Binder *b, Expr *expr);
/* True if the function's result depends on the order of its arguments. */
bool bind_compares_by_order(const FuncInfo *info);
/* The order by which these values are equal, if they have a nondeterministic collation; else empty.
 */
Status bind_equality_order(Binder *b, Expr *const *values, uint32_t count, Str *out);
/* What to group the expression by: its key under a nondeterministic collation, else itself. */
Expr *bind_equality_key(Binder *b, Expr *expr);
/* Fills in a PLAN_DISTINCT over all columns if equal values of one may differ in their bytes. */
void bind_distinct_by_keys(Binder *b, Plan *distinct);
bool bind_has_equality_keys(Binder *b, const Plan *plan);
/* Replaces a set operation that compares such values. */
Status bind_setop_by_keys(Binder *b, Plan **plan);
/* The aggregate that gives one of a group's values. */
Expr *bind_any_value(Binder *b, const Expr *value);
/* Groups by the keys of such values, and keeps one value of each group. No grouping sets. */
void bind_groups_by_keys(Binder *b, Level *level, Plan *plan);
/* For a call that does not order its arguments: compares their keys, or refuses to search them. */
Status bind_collate_equality(Binder *b, Expr *call);
/* Applies its arguments' collation to a function, an operator, ANY, GREATEST or LEAST. */
Status bind_collate_call(Binder *b, Expr **call);
/* The same for an aggregate. Its column must then pass through bind_collated_result. */
Status bind_collate_aggregate(Binder *b, Expr *agg);
Expr *bind_collated_result(Binder *b, const Expr *agg, Expr *column);

#endif
