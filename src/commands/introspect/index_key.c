// SPDX-License-Identifier: Apache-2.0
//
// Prints the expression of an index key for pg_get_indexdef and pg_get_constraintdef.
// See describe_int.h.
#include "commands/introspect/describe_int.h"
#include "commands/stored/stored.h"
#include "sql/parse/parse.h"
#include "sql/stored/show.h"
#include "sql/stored/stored.h"

static bool is_call(const AstNode *ast)
{
    return ast_is(ast, AST_FUNC_CALL) || ast_is(ast, AST_COALESCE) || ast_is(ast, AST_NULLIF) ||
           ast_is(ast, AST_MIN_MAX);
}

Str describe_index_key(Scope *scope, const BindEnv *env, const Table *table, Str sql, bool pretty,
                       AstName *collation)
{
    AstNode *ast = NULL;
    bool is_column = false;
    Ctx ctx;

    env = ddl_display_env(scope, env);
    sql = ddl_display_expr(env, scope, sql);
    ctx_init(&ctx);
    if (sql_parse_expr(&ctx, scope, sql, &ast) != OK)
        ast = NULL;
    ctx_free(&ctx);
    if (collation && ast && ast->kind == AST_COLLATE) {
        *collation = ((AstCollate *)ast)->collation;
        ast = ((AstCollate *)ast)->arg;
        sql = stored_text(scope, ast);
        is_column = ast_is(ast, AST_COLUMN_REF);
    }
    Str text = show_expr(scope, env, table, sql, pretty);

    return is_column || is_call(ast) ? text
                                     : str_from(scope_printf(scope, "(%.*s)", STR_ARGS(text)));
}
