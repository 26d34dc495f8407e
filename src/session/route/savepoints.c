// SPDX-License-Identifier: Apache-2.0
//
// Recognizes the statements that a relaying node may answer ahead of its twin.
// See route.h.
#include "session/session_int.h"

#define TEXT_BYTES_MAX 128u

bool session_allows_shortcuts(const Session *session, Str *savepoint)
{
    *savepoint = session->savepoints ? session->savepoints->name : STR("");
    return session->block == BLOCK_EXPLICIT && !session->audit &&
           settings_int(session->settings, SETTING_IDLE_IN_TRANSACTION_SESSION_TIMEOUT) == 0;
}

static bool describe(const AstStatement *statement, SavepointStep *out)
{
    if (!statement || !ast_is(statement->body, AST_TRANSACTION))
        return false;
    const AstTransaction *ast = (const AstTransaction *)statement->body;
    if ((ast->kind != AST_TX_SAVEPOINT && ast->kind != AST_TX_RELEASE) ||
        ast->savepoint.len >= sizeof out->name)
        return false;
    *out = (SavepointStep){.releases = ast->kind == AST_TX_RELEASE,
                           .tag = ast_command_tag(statement->body)};
    memcpy(out->name, ast->savepoint.ptr, ast->savepoint.len);
    return true;
}

/* Spares other statements the parser. ASCII is the same in every client encoding. */
static bool is_worth_parsing(Str text)
{
    Str start = str_make(text.ptr, MIN(text.len, 3));
    bool is_worth = text.len <= TEXT_BYTES_MAX &&
                    (str_equal_nocase(start, STR("sav")) || str_equal_nocase(start, STR("rel")));

    for (size_t at = 0; is_worth && at < text.len; at++)
        is_worth = (uint8_t)text.ptr[at] < 0x80;
    return is_worth;
}

bool session_text_is_savepoint(Session *session, Str text, SavepointStep *out)
{
    AstList statements;

    if (!is_worth_parsing(text))
        return false;
    Scope *scope = scope_open(session->scope, "routing");
    bool is_one = sql_parse_lazily(&session->ctx, scope, text, &statements) == OK &&
                  statements.count == 1 && describe((const AstStatement *)statements.items[0], out);
    error_clear(&session->ctx);
    scope_close(scope);
    return is_one;
}

bool session_statement_is_savepoint(Session *session, Str statement, SavepointStep *out)
{
    const Prepared *prepared = strmap_get(session->prepared, statement);

    if (!prepared || prepared->params_count || !is_worth_parsing(prepared->text))
        return false;
    prepared = route_find_prepared(session, statement);
    return prepared && describe(prepared->statement, out);
}
