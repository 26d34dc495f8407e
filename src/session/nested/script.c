// SPDX-License-Identifier: Apache-2.0
//
// The script is parsed as a whole, and each statement is bound when its turn comes. The role and
// the settings go back afterwards. See script.h.
#include "session/nested/script.h"

#include "session/feature/feature.h"
#include "session/session_int.h"
#include "sql/parse/parse.h"

typedef struct ScriptRun {
    Session *session;
    Scope *scope;
    const DdlScript *script;
} ScriptRun;

static uint32_t line_at(Str text, size_t offset)
{
    uint32_t line = 1;

    for (size_t i = 0; i < offset; i++)
        line += text.ptr[i] == '\n';
    return line;
}

/* It is parsed again by itself, so that logs and errors show only its own text. */
static Status run_statement(const ScriptRun *run, const AstStatement *statement)
{
    Status st = OK;
    Session *session = run->session;
    Scope *scope = scope_open(run->scope, "script statement");
    Str whole = run->script->text;
    Str text = str_copy(scope, str_make(whole.ptr + statement->start, statement->length));
    NestedQuery *query = scope_new(scope, NestedQuery);
    Arguments none = routine_arguments(NULL, NULL, 0);
    AstList parsed;

    if (ast_is(statement->body, AST_TRANSACTION))
        FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED,
             "transaction control statements are not allowed within an extension script");
    TRY(sql_parse(&session->ctx, scope, text, &parsed));
    nested_query_init(query, scope, text, ((const AstStatement *)parsed.items[0])->body);
    TRY(nested_run(session, query, &none.variables, &(NestedResult){.scope = scope}));
done:
    if (session->ctx.error.status != OK)
        error_add_context(&session->ctx, "extension script, near line %u",
                          line_at(whole, statement->start));
    scope_close(scope);
    return st;
}

static Status run_statements(void *arg)
{
    Status st = OK;
    const ScriptRun *run = arg;
    Session *session = run->session;
    AstList statements;

    TRY(session_set(session, STR("search_path"), run->script->search_path, true));
    TRY(session_set(session, STR("check_function_bodies"), STR("off"), true));
    if (!str_is(settings_show(session->settings, run->scope, SETTING_CLIENT_MIN_MESSAGES), "error"))
        TRY(session_set(session, STR("client_min_messages"), STR("warning"), true));
    TRY(sql_parse(&session->ctx, run->scope, run->script->text, &statements));
    for (uint32_t i = 0; i < statements.count; i++)
        TRY(run_statement(run, (const AstStatement *)statements.items[i]));
done:
    return st;
}

Status nested_run_script(void *arg, Scope *scope, const DdlScript *script)
{
    Status st = OK;
    Session *session = arg;
    NestedFrame frame = {0};

    TRY(nested_enter(session, &frame));
    st =
        session_run_as(session, script->role, run_statements, &(ScriptRun){session, scope, script});
    nested_leave(session);
    session->ctx.error.position = 0; /* it would point into the script */
done:
    return st;
}
