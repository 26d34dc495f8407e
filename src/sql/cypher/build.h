// SPDX-License-Identifier: Apache-2.0
//
// Short constructors of SQL syntax trees. Names and values from the user become nodes, never text.
// The nodes have no location, since they are not in the client's text.
#ifndef DBASPOT_SQL_CYPHER_BUILD_H
#define DBASPOT_SQL_CYPHER_BUILD_H

#include "base/array.h"
#include "sql/ast.h"

typedef struct Builder {
    Scope *scope;
    Str functions; /* the schema of the extension age */
} Builder;

typedef ARRAY(AstNode *) Nodes;

#define NODES(...) \
    ((AstList){(AstNode *[]){__VA_ARGS__}, sizeof((AstNode *[]){__VA_ARGS__}) / sizeof(AstNode *)})
#define BUILD(b, kind, T)      ast_new((b)->scope, kind, T, -1)
/* Calls of the extension's functions, and of pg_catalog's. */
#define CALL_AGE(b, name, ...) build_call(b, (b)->functions, name, NODES(__VA_ARGS__))
#define CALL_SQL(b, name, ...) build_call(b, STR("pg_catalog"), name, NODES(__VA_ARGS__))

static inline AstList build_list(Nodes nodes)
{
    return (AstList){nodes.data, nodes.count};
}

/* Lists are copied. */
AstNode *build_call(const Builder *b, Str schema, const char *name, AstList args);
AstNode *build_op(const Builder *b, AstNode *left, const char *op, AstNode *right);
/* AND of no arguments is NULL, which stands for no condition. */
AstNode *build_logic(const Builder *b, AstBoolOp op, AstList args);
AstNode *build_is_null(const Builder *b, AstNode *arg);
AstNode *build_coalesce(const Builder *b, AstList args);
/* Conditions and results in turn, then the default. */
AstNode *build_case(const Builder *b, AstList args);
/* To "agtype" or a type of pg_catalog. */
AstNode *build_cast(const Builder *b, AstNode *arg, const char *type);
AstNode *build_null(const Builder *b, const char *type);
AstNode *build_bool(const Builder *b, bool value);
AstConst *build_int(const Builder *b, int32_t value);
AstNode *build_bigint(const Builder *b, int64_t value);
AstNode *build_text(const Builder *b, Str text);
/* A literal of the encoded agtype value. */
AstNode *build_value(const Builder *b, Str value);
AstNode *build_param(const Builder *b, int32_t number);
AstNode *build_column(const Builder *b, Str table, Str column);
/* The name of a subquery's column. */
Str build_column_name(const Builder *b, uint32_t at);
AstAlias *build_alias(const Builder *b, Str name);
AstSelect *build_select(const Builder *b, AstList values, AstList from, AstNode *where);
/* REQUIRES: there is at least one query. */
AstNode *build_union(const Builder *b, AstList queries, bool all);
AstNode *build_sublink(const Builder *b, AstSublinkKind kind, AstNode *query);
AstNode *build_sort_key(const Builder *b, AstNode *value, bool descending);
/* Items of FROM. A function's first column is named as a subquery's. */
AstNode *build_subquery(const Builder *b, AstNode *query, Str alias, bool lateral);
AstNode *build_lateral_call(const Builder *b, AstNode *call, Str alias);
/* An inner join has no condition; a left join has ON true. */
AstNode *build_joined(const Builder *b, AstJoinType type, AstNode *left, AstNode *right);

#endif
