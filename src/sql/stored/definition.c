// SPDX-License-Identifier: Apache-2.0
//
// Parses and binds each form of a stored definition with a full trace, and takes back its edited
// tree. See definition.h.
#include "sql/stored/definition.h"

#include "sql/ast_walk.h"
#include "sql/parse/parse.h"
#include "sql/plan/routine_call.h"

Status stored_bind_traced(Ctx *ctx, Scope *scope, BindEnv *env, BindTrace *trace,
                          const StoredDefinition *definition, AstNode **root)
{
    Status st = OK;
    PlannedStatement query;
    Expr *expr;

    stored_trace_init(scope, trace, env);
    trace->nodes = u64map_new(scope);
    trace->columns = u64map_new(scope);
    trace->functions = u64map_new(scope);
    trace->ignores_usage = true;
    env->stored = true;
    env->view = definition->view;
    if (env->variable_refs) /* binding grows the list in this scope */
        env->variable_refs = scope_new(scope, VariableRefs);
    *root = definition->statement;
    if (definition->view)
        TRY(stored_parse_query(ctx, scope, definition->sql, root));
    if (*root)
        return sql_bind(ctx, scope, env, *root, &query);
    TRY(sql_parse_expr(ctx, scope, definition->sql, root));
    TRY(sql_bind_expr(ctx, scope, env, *root, definition->table, definition->target, &expr));
done:
    return st;
}

Status stored_edit(Ctx *ctx, Scope *scope, const BindEnv *env, StoredDefinition *definition,
                   DefinitionEditor *editor, bool (*visit)(void *editor, AstNode **node))
{
    Status st = OK;
    /* A statement is edited in place, so its new nodes must last. */
    Scope *own = definition->statement ? scope : scope_open(scope, "stored definition");

    *editor = (DefinitionEditor){.ctx = ctx, .scope = own, .env = *env};
    TRY(stored_bind_traced(ctx, own, &editor->env, &editor->trace, definition, &editor->root));
    ast_walk(&editor->root, visit, editor);
    TRY(editor->status);
    if (!editor->is_edited)
        goto done;
    if (definition->statement)
        definition->statement = editor->root;
    else
        definition->sql = stored_text(scope, editor->root);
    definition->is_edited = true;
done:
    if (own != scope)
        scope_close(own);
    return st;
}
