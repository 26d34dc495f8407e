// SPDX-License-Identifier: Apache-2.0
//
// A stored definition (stored.h) that is bound again in order to edit it. The binder records a
// trace of its nodes, from which attribute.c and casts.c tell what to change. Any thread.
#ifndef DBASPOT_SQL_STORED_DEFINITION_H
#define DBASPOT_SQL_STORED_DEFINITION_H

#include "sql/stored/trace.h"

/* The query of `view`, a statement of a routine's body, or an expression as for sql_bind_expr. */
typedef struct StoredDefinition {
    Str sql; /* for a statement: the whole body, which only its caller rewrites */
    const View *view;
    AstNode *statement; /* edited in place; the environment has the routine's variables */
    const Table *table;
    SqlType target;
    bool places_rows; /* stored rows depend on its old results, as with an index or a check */
    bool is_edited;
} StoredDefinition;

/* Makes `env` record into `trace`, with the nodes, and binds the definition's tree *root. */
Status stored_bind_traced(Ctx *ctx, Scope *scope, BindEnv *env, BindTrace *trace,
                          const StoredDefinition *definition, AstNode **root);

/* The first member of a visitor's state. */
typedef struct DefinitionEditor {
    Ctx *ctx;
    Scope *scope; /* of the tree */
    BindEnv env;
    BindTrace trace;
    AstNode *root;
    bool is_edited; /* the visitor sets these two */
    Status status;
} DefinitionEditor;

/* Fills `editor`, binds the definition with its trace, and walks the tree with `visit`, whose
   argument is `editor`. An edited tree becomes the definition. */
Status stored_edit(Ctx *ctx, Scope *scope, const BindEnv *env, StoredDefinition *definition,
                   DefinitionEditor *editor, bool (*visit)(void *editor, AstNode **node));

#endif
