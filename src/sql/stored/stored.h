// SPDX-License-Identifier: Apache-2.0
//
// The resolved form of the expressions and queries that the catalog stores (views, defaults,
// checks, index expressions). It is SQL text whose meaning depends on no setting and on no name
// that can change:
//
// Date and time literals are typed, in ISO format and UTC. reg* literals are oids. A user-defined
// type is "#oid", and an enum literal is its label's oid, as in '16402'::"#1073758224=". Stars are
// expanded and NATURAL joins are USING joins. Relation names in a view are fixed by its ViewSource
// list. In a routine's body, a relation is "#oid".name, columns are qualified, and parameters are
// numbered; a rename replaces the names there. A conversion that a later CREATE CAST must not take
// over is "#".built_in(value::type); see casts.h.
//
// Resolving is idempotent, and text that was stored unresolved by an earlier release remains valid.
// Any thread.
#ifndef DBASPOT_SQL_STORED_STORED_H
#define DBASPOT_SQL_STORED_STORED_H

#include "sql/sql.h"

typedef struct StoredReferences {
    Oid *data;
    uint32_t count, cap;
} StoredReferences;

/* The resolved text of an expression; `table` and `target` as for sql_bind_expr. */
Status stored_resolve_expr(Ctx *ctx, Scope *scope, const BindEnv *env, const Table *table,
                           SqlType target, Str *sql);
/* The resolved text of a view's query. `keys` gains the primary keys that its GROUP BY relies on.
 */
Status stored_resolve_view(Ctx *ctx, Scope *scope, const BindEnv *env, const View *view, Str *out,
                           StoredReferences *keys);

/* Resolves a statement of a RETURN or BEGIN ATOMIC body in place. */
Status stored_resolve_statement(Ctx *ctx, Scope *scope, const BindEnv *env, AstNode **statement);
/* Set on a routine whose body is resolved. Earlier releases stored bodies as written. */
#define PROPERTY_RESOLVED    "resolved"
/* Set on a routine whose body must obey sql/bind/expr/strict.h. Releases up to 0.2.0 lack it. */
#define PROPERTY_STRICT_BODY "strict_body"

/* Whether the tree to be bound is as a client wrote it, and not stored text or made from it. Only
   such a tree must obey sql/bind/expr/strict.h. */
static inline bool stored_is_client_text(const BindEnv *env)
{
    return env->text.ptr && !env->stored && !env->trace && !env->callees;
}

/* Adds the types and relations that a stored expression or query names by oid, each once. */
void stored_references(Scope *scope, Str sql, StoredReferences *out);
void stored_tree_references(Scope *scope, AstNode *tree, StoredReferences *out);
void stored_add_reference(Scope *scope, StoredReferences *list, Oid oid);
bool stored_has_reference(const StoredReferences *list, Oid oid);
bool stored_refers_to(Scope *scope, Str sql, Oid oid);

/* The oid in a type name "#oid" or "#oid=", else 0. */
Oid stored_type_oid(const AstName *name);
/* The extension in a call "#oid".f(...) or a cast to "#oid".t, else 0. */
Oid stored_extension_oid(const AstNode *node);
/* A user-defined routine or operator, or a body's relation, is "#oid".name. The oid, else 0. */
Oid stored_routine_oid(const AstName *name);
/* The name in a function call or operator expression; NULL for other nodes. */
AstName *stored_routine_name(AstNode *node);
bool stored_is_enum_literal(const AstCast *cast);
/* The cast in "#".built_in(cast); NULL for any other node. */
const AstCast *stored_built_in_cast(const AstNode *node);
AstNode *stored_as_built_in(Scope *scope, AstNode *cast);
/* "#oid".name */
AstName stored_object_name(Scope *scope, const Object *object);
/* True for the types whose literals are resolved. */
bool stored_type_needs_resolving(Oid type);
/* Reads and prints resolved literals. */
TypeIoContext stored_io(const Catalog *catalog);
/* The query of a view, parsed into `scope`. */
Status stored_parse_query(Ctx *ctx, Scope *scope, Str sql, AstNode **out);
/* SELECT, INSERT, UPDATE, DELETE or MERGE. */
bool stored_is_statement(const AstNode *node);
/* The text of an expression or such a statement. */
Str stored_text(Scope *scope, const AstNode *node);

#endif
