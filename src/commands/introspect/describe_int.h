// SPDX-License-Identifier: Apache-2.0
//
// What the describe files share: finding what a function is asked about. Any thread that may read
// the catalog handle.
#ifndef DBASPOT_EXEC_DDL_DESCRIBE_INT_H
#define DBASPOT_EXEC_DDL_DESCRIBE_INT_H

#include "catalog/system_views.h"
#include "sql/sql.h"

/* One call. */
typedef struct Describe {
    Ctx *ctx;
    Scope *scope;
    const BindEnv *env;
    const Catalog *catalog;
    const Datum *args;
    uint32_t args_count;
    const Table *table; /* whose columns expressions refer to; may be NULL */
    StrBuf out;
    bool found;     /* else the answer is NULL */
    bool is_copied; /* the text must make the very same object again */
} Describe;

bool describe_is_pretty(const Describe *call);
void describe_append_qualified(Describe *call, const Object *object);
void describe_append_expr(Describe *call, Str sql);

/* index_text.c */
void index_text_append(Describe *call, const Table *table, const Index *index);
void index_text_append_constraint(Describe *call, const Table *table, const Index *index);
/* With `index`, also the operator class and the order. */
void index_text_append_column(Describe *call, const Table *table, const IndexColumn *column,
                              const Index *index);

/* NULL if there is none. */
const Object *describe_find_relation(const BindEnv *env, const AstName *name);
const SystemView *describe_find_system_view(const AstName *name);
/* Appends a query for pg_get_viewdef; false if the oid is no system view, or is a catalog table. */
bool describe_system_view(Oid oid, StrBuf *out);

/* Resolves a name or an oid. An unknown name is 42704; an unknown oid gives 0. */
Status describe_find_tablespace(Ctx *ctx, const Datum *arg, Oid *out);

enum { TABLESPACE_DEFAULT = 1663, TABLESPACE_GLOBAL = 1664 };

/* The expression of an index key, in parentheses unless it is a call. With `collation`, a COLLATE
   around all of it goes there instead, as PostgreSQL shows it. */
Str describe_index_key(Scope *scope, const BindEnv *env, const Table *table, Str sql, bool pretty,
                       AstName *collation);

/* A scalar, aggregate or window function has this oid. */
bool describe_is_function(Oid oid);

#endif
