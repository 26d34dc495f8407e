// SPDX-License-Identifier: Apache-2.0
//
// The binder's side of stored definitions (sql/stored/stored.h): recording its decisions, and
// reading stored literals. The trace functions do nothing unless a definition is being resolved.
#ifndef DBASPOT_SQL_BIND_BIND_STORED_H
#define DBASPOT_SQL_BIND_BIND_STORED_H

#include "catalog/routine/routine.h"
#include "sql/bind/bind_int.h"
#include "sql/bind/query_int.h"

/* The value of a quoted literal as a type. */
Status bind_read_literal(Binder *b, const Expr *literal, SqlType type, Datum *out);
/* REQUIRES: stored_is_enum_literal(cast). */
Status bind_enum_literal(Binder *b, const AstCast *cast, SqlType type, Expr **out);

/* REQUIRES: `cast` is a stored_built_in_cast. */
Status bind_built_in_cast(Binder *b, Level *level, const AstCast *cast, Expr **out);

/* `only`: the item of t.*, NULL for a bare star. */
void bind_trace_star(Binder *b, const Level *level, const RangeItem *only,
                     const AstColumnRef *star);
/* The stored text gets `replacement`, which must be the tree that is bound, in place of `node`. */
void bind_trace_replacement(Binder *b, const AstNode *node, AstNode *replacement);
/* A name that means just this column of the item, without a location; NULL if there is none. */
AstNode *bind_reference_to(Binder *b, const Level *level, const RangeItem *item,
                           const RangeColumn *column);
void bind_trace_natural_join(Binder *b, const AstJoin *join, AstNames common);
void bind_trace_node(Binder *b, const AstNode *node, const Expr *expr);
void bind_trace_coercion(Binder *b, const Expr *expr, Oid target);
/* `cast` is NULL for a built-in conversion. */
void bind_trace_conversion(Binder *b, const Expr *expr, Oid target, const UserCast *cast,
                           CastContext context);
void bind_trace_row_type(Binder *b, const Expr *constructor, Oid type);
/* Before an argument is coerced: a parameter such as anyelement takes a domain as it is. */
void bind_trace_argument(Binder *b, const Expr *expr, Oid declared);
void bind_trace_column(Binder *b, const Level *level, const RangeItem *item,
                       const RangeColumn *column, int32_t location);
void bind_trace_primary_key(Binder *b, const Table *table);
/* The first `used` names of `ref` mean the routine's argument at `slot`. If `ref` ends in a star,
   that stands for `fields`. */
void bind_trace_variable(Binder *b, const AstColumnRef *ref, uint32_t used, uint32_t slot,
                         const TargetList *fields);

/* The alias of a table in a view, without the names of columns that have been dropped since. */
const AstAlias *bind_surviving_alias(Binder *b, const AstTableRef *ref, const Table *table);

/* (value).* stands for these fields. */
void bind_trace_fields(Binder *b, const AstIndirection *star, const Str *names, uint32_t count);

#endif
