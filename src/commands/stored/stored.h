// SPDX-License-Identifier: Apache-2.0
//
// Stored expressions as parts of catalog objects: listing them, upgrading unresolved ones, and
// printing them for people and dumps. Their form is that of sql/stored/stored.h. One thread.
#ifndef DBASPOT_COMMANDS_STORED_STORED_H
#define DBASPOT_COMMANDS_STORED_STORED_H

#include "commands/ddl_int.h"
#include "sql/stored/stored.h"

typedef struct StoredExpr {
    Str *sql;           /* within StoredExprs.copy */
    const Table *table; /* whose columns it may name; NULL: none */
    SqlType target;
    const Column *column; /* of a table's default or generation expression */
    const CheckConstraint *check;
} StoredExpr;

typedef struct StoredExprs {
    Object *copy; /* of the object, for catalog_put after its texts were changed */
    StoredExpr *data;
    uint32_t count, cap;
} StoredExprs;

/* The expressions of a table, an index or a domain. */
StoredExprs ddl_stored_exprs(Ddl *d, Scope *scope, const Object *object);
/* Removes a check constraint, by its oid, from a table or domain; both may be gone already. */
Status ddl_remove_check(Ddl *d, Oid owner, Oid check);

/* As ddl_expr_columns, without whole-row references, which depend on no single column. */
void ddl_expr_named_columns(Ddl *d, Expr *expr, PositionList *out);
bool ddl_is_whole_row(const Expr *expr);
/* As expr_is_immutable, but the conditions of domains do not count, as they change no value. */
bool ddl_is_immutable(Ddl *d, const Expr *expr);

/* Resolves view->query_sql and completes view->depends. */
Status ddl_resolve_view(Ddl *d, const BindEnv *env, View *view);
/* Resolves the definitions of earlier releases that name labels of this enum. */
Status ddl_upgrade_enum_users(Ddl *d, Oid type);
/* REINDEX (UPGRADE): resolves an index of an earlier release under the session's settings, and
   rebuilds it. Does nothing for a resolved one. */
Status ddl_upgrade_index(Ddl *d, const AstName *name);

/* A stored expression as pg_get_expr prints it, with its implicit casts. */
Str ddl_show_stored(const BindEnv *env, Scope *scope, const Table *table, Str sql, bool pretty);
Str ddl_show_expr(Ddl *d, const Table *table, Str sql);
/* The same if a call could otherwise mean another overload; else ddl_display_expr. */
Str ddl_display_unambiguous(const BindEnv *env, Scope *scope, Oid table, Str sql);
/* For displaying one definition and binding the result. It collects the routines and operators that
   the definition calls, so that overloads created since then do not take their place. */
BindEnv *ddl_display_env(Scope *scope, const BindEnv *reader);
/* Rewrites resolved literals and types as the session would write them. */
void ddl_display_tree(const BindEnv *env, Scope *scope, AstNode **tree);
/* The object's name, qualified unless the search path finds it. */
AstName ddl_display_name(const BindEnv *env, const Object *object);
/* The same for a part of the view's query, whose relations also get their present names. */
void ddl_display_names(Scope *scope, const BindEnv *env, const View *view, AstNode **tree);
/* A query that defines the same view over the catalog as it is now. */
Status ddl_display_view(Ctx *ctx, Scope *scope, const BindEnv *env, const View *view, Str *out);

#endif
