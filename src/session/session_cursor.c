// SPDX-License-Identifier: Apache-2.0
//
// Cursors: DECLARE, FETCH, MOVE, CLOSE. A cursor is a portal whose rows are computed as they are
// fetched (open_query.h). They are kept, in a temporary file if they are many, so that each cursor
// can scroll. One thread at a time.
#include "session/session_cursor.h"
#include "session/binary_cursor.h"
#include "session/open_query.h"
#include "session/route/cursors.h"
#include "session/session_int.h"

#include <stdio.h>

Portal *session_cursor_find(Session *session, Str name)
{
    Portal *portal = strmap_get(session->portals, name);

    if (portal == NULL)
        error_raise(&session->ctx, E_INVALID_CURSOR_NAME, "cursor \"%.*s\" does not exist",
                    (int)name.len, name.ptr);
    return portal;
}

/* --- DECLARE --- */

static Status check_declare(Session *session, const AstDeclareCursor *ast)
{
    Status st = OK;

    if (session->block == BLOCK_NONE && !ast->hold)
        FAIL(&session->ctx, E_NO_ACTIVE_TRANSACTION,
             "DECLARE CURSOR can only be used in transaction blocks");
    if (ast->scroll && ast->no_scroll)
        FAIL(&session->ctx, E_INVALID_CURSOR_DEFINITION,
             "cannot specify both SCROLL and NO SCROLL");
    if (ast->insensitive && ast->asensitive)
        FAIL(&session->ctx, E_INVALID_CURSOR_DEFINITION,
             "cannot specify both INSENSITIVE and ASENSITIVE");
    if ((ast->scroll || ast->hold) && ((const AstSelect *)ast->query)->locking.count) {
        st = error_raise(&session->ctx, E_FEATURE_NOT_SUPPORTED,
                         "DECLARE %s ... FOR UPDATE is not supported",
                         ast->hold ? "CURSOR WITH HOLD" : "SCROLL CURSOR");
        error_detail(&session->ctx, "%s cursors must be READ ONLY.",
                     ast->hold ? "Holdable" : "Scrollable");
    }
done:
    return st;
}

/* The text of the statement that is run, without what stands before and behind it. */
static Str statement_text(const Session *session, const Run *run)
{
    const Request *request = &session->request;

    if (request->kind != REQUEST_QUERY || request->statements.count == 1)
        return str_trim(run->text);
    const AstStatement *statement = (const AstStatement *)request->statements.items[request->at];
    size_t start = MIN(statement->start, run->text.len);
    size_t length = statement->length ? statement->length : run->text.len - start;
    return str_trim((Str){run->text.ptr + start, MIN(length, run->text.len - start)});
}

Status session_declare_cursor(Session *session, Run *run)
{
    Status st = OK;
    const AstDeclareCursor *ast = (const AstDeclareCursor *)run->ast;
    Prepared *prepared = NULL;
    SqlType *types = scope_new_array(run->scope, SqlType, run->params_count + 1);

    TRY(check_declare(session, ast));
    if (strmap_get(session->portals, ast->name))
        FAIL(&session->ctx, E_DUPLICATE_CURSOR, "cursor \"%.*s\" already exists",
             (int)ast->name.len, ast->name.ptr);
    for (uint32_t i = 0; i < run->params_count; i++)
        types[i] = run->params[i].type;
    TRY(session_txn_ensure(session));
    TRY(session_prepare_inner(session, run, ast->name, types, run->params_count, &prepared));
    if (prepared->params_count > run->params_count)
        FAIL(&session->ctx, E_UNDEFINED_PARAMETER, "there is no parameter $%u",
             prepared->params_count);
    Portal *portal = session_portal_new(session, ast->name, prepared);
    for (uint32_t i = 0; i < run->params_count; i++)
        portal->params[i] = datum_copy(portal->scope, &run->params[i]);
    portal->cursor = scope_new(portal->scope, Cursor);
    *portal->cursor = (Cursor){.statement = str_copy(portal->scope, statement_text(session, run)),
                               .hold = ast->hold,
                               .binary = ast->binary,
                               .scroll = !ast->no_scroll,
                               .created_us = session->info.transaction_start_us};
    portal->savepoint = session->savepoints;
    run->declared = run->portal = portal;
    run->rows_max = 1; /* rows are kept, none is sent */
    run->prepared = prepared;
    run->ast = prepared->statement->body;
    run->text = prepared->text;
    run->params = portal->params;
    snprintf(run->tag, sizeof run->tag, "DECLARE CURSOR");
done:
    if (prepared)
        session_prepared_unref(prepared); /* the portal's reference is enough */
    return st;
}

Status session_cursor_ready(Session *session, Run *run)
{
    run->declared->cursor->opened = txn_moment(session->txn);
    strmap_put(session->portals, run->declared->name, run->declared);
    run->declared = NULL;
    return OK;
}

/* --- FETCH and MOVE --- */

/* Rows first, first + step, … of the cursor, counted from 1, and where it stands then: 0 before the
   first row, rows + 1 behind the last. */
typedef struct Fetch {
    uint64_t first;
    uint64_t count;
    bool backward;
    uint64_t end;
} Fetch;

/* One row, or none if there is no such. */
static Fetch fetch_position(uint64_t rows, int64_t at)
{
    if (at < 1)
        return (Fetch){.end = 0};
    if ((uint64_t)at > rows)
        return (Fetch){.end = rows + 1};
    return (Fetch){.first = (uint64_t)at, .count = 1, .end = (uint64_t)at};
}

static Fetch fetch_forward(uint64_t rows, uint64_t at, uint64_t count)
{
    uint64_t left = at < rows ? rows - at : 0;

    if (count > left)
        return (Fetch){.first = at + 1, .count = left, .end = rows + 1};
    return (Fetch){.first = at + 1, .count = count, .end = at + count};
}

static Fetch fetch_backward(uint64_t at, uint64_t count)
{
    uint64_t left = at > 0 ? at - 1 : 0;

    if (count > left)
        return (Fetch){.first = left, .count = left, .backward = true, .end = 0};
    return (Fetch){.first = left, .count = count, .backward = true, .end = at - count};
}

static Fetch plan_fetch(const AstFetch *ast, uint64_t rows, uint64_t at)
{
    int64_t count = ast->count;
    bool backward = ast->direction == AST_FETCH_BACKWARD;

    switch (ast->direction) {
    case AST_FETCH_ABSOLUTE:
        return fetch_position(rows, count < 0 ? (int64_t)rows + 1 + count : count);
    case AST_FETCH_RELATIVE: return fetch_position(rows, (int64_t)at + count);
    default: break;
    }
    if (!ast->all && count == 0) { /* the row where it stands, once more */
        bool on_row = at >= 1 && at <= rows;
        return (Fetch){.first = at, .count = on_row, .end = at};
    }
    if (!ast->all && count < 0) {
        backward = !backward;
        count = -count;
    }
    uint64_t wanted = ast->all ? UINT64_MAX : (uint64_t)count;
    return backward ? fetch_backward(at, wanted) : fetch_forward(rows, at, wanted);
}

static Status check_scroll(Session *session, const Portal *portal, const Fetch *fetch)
{
    bool back = fetch->backward || fetch->end < portal->row_at ||
                (fetch->count && fetch->first <= portal->row_at);

    if (!back || (portal->cursor && portal->cursor->scroll))
        return OK;
    error_raise(&session->ctx, E_NOT_IN_PREREQUISITE_STATE, "cursor can only scan forward");
    error_hint(&session->ctx, "Declare it with SCROLL option to enable backward scan.");
    return E_NOT_IN_PREREQUISITE_STATE;
}

static Status send_rows(Session *session, Run *run, const Portal *portal, const Fetch *fetch)
{
    Status st = OK;
    const SessionSink *sink = &session->options.sink;
    const PlannedStatement *plan = &portal->prepared->plan;
    uint64_t row = fetch->first, left = fetch->count;

    if (sink->columns && run->want_columns)
        TRY(sink->columns(sink->arg, &session->ctx, plan));
    while (left) {
        Batch part;
        TRY(result_store_read(&session->ctx, run->scope, portal->rows, row - 1, &part));
        part.rows_count = fetch->backward ? 1 : (uint32_t)MIN(left, part.rows_count);
        if (sink->batch)
            TRY(sink->batch(sink->arg, &session->ctx, &part, plan->result_columns_count));
        TRY(ctx_check_cancel(&session->ctx));
        left -= part.rows_count;
        row = fetch->backward ? row - 1 : row + part.rows_count;
    }
done:
    return st;
}

bool session_fetches_binary(const Session *session)
{
    const AstNode *ast = session->request.run.ast;
    const Portal *portal = ast_is(ast, AST_FETCH)
                               ? strmap_get(session->portals, ((const AstFetch *)ast)->cursor)
                               : NULL;

    return portal && portal->cursor && portal->cursor->binary;
}

void session_cursor_make_executable(Portal *portal)
{
    Scope *scope = portal->prepared->scope;
    AstStatement *statement = ast_new(scope, AST_STATEMENT, AstStatement, -1);
    AstFetch *fetch = ast_new(scope, AST_FETCH, AstFetch, -1);

    fetch->cursor = str_copy(scope, portal->name);
    fetch->direction = AST_FETCH_FORWARD;
    statement->body = &fetch->node;
    portal->prepared->statement = statement;
}

Status session_fetch(Session *session, Run *run)
{
    Status st = OK;
    const AstFetch *ast = (const AstFetch *)run->ast;
    Portal *portal = session_cursor_find(session, ast->cursor);

    if (portal == NULL)
        return E_INVALID_CURSOR_NAME;
    bool is_execute = portal == run->portal; /* see session_cursor_make_executable */
    AstFetch next = {
        .direction = AST_FETCH_FORWARD, .all = !run->rows_max, .count = (int64_t)run->rows_max};
    ast = is_execute ? &next : ast;
    if (portal->cursor == NULL && !portal->complete)
        FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED,
             "FETCH from a portal that is not an open query is not supported");
    TRY(cursors_unpack_rows(session, &session->ctx, portal));
    /* Where the fetch would end in an endless result tells how many rows it needs. */
    portal->fetching = true;
    st = open_query_fill(portal->query, plan_fetch(ast, INT64_MAX / 2, portal->row_at).end);
    portal->fetching = false;
    TRY(st);
    Fetch fetch = plan_fetch(ast, result_store_rows(portal->rows), portal->row_at);
    TRY(check_scroll(session, portal, &fetch));
    if (!ast->move)
        TRY(send_rows(session, run, portal, &fetch));
    portal->row_at = fetch.end;
    run->suspended = is_execute && run->rows_max && fetch.count == run->rows_max;
    snprintf(run->tag, sizeof run->tag, "%s %llu",
             is_execute ? "SELECT" : ast_command_tag(run->ast), (unsigned long long)fetch.count);
done:
    return st;
}

/* --- the end --- */

Status session_close_cursor(Session *session, const AstClose *ast)
{
    if (ast->cursor.ptr == NULL) {
        session_close_portals(session, true);
        return OK;
    }
    if (session_cursor_find(session, ast->cursor) == NULL)
        return E_INVALID_CURSOR_NAME;
    session_close_portal(session, ast->cursor);
    return OK;
}

void session_keep_cursors(Session *session)
{
    uint32_t at = 0;
    Str name;
    void *value;

    while (strmap_next(session->portals, &at, &name, &value)) {
        Cursor *cursor = ((Portal *)value)->cursor;
        if (cursor && cursor->hold)
            cursor->kept = true;
    }
}

bool portal_is_within(const Portal *portal, const Savepoint *savepoint)
{
    const Savepoint *at = portal->savepoint;

    while (at && at != savepoint)
        at = at->outer;
    return at != NULL;
}

void session_close_cursors_since(Session *session, const Savepoint *savepoint)
{
    uint32_t at = 0;
    Str name;
    void *value;

    while (strmap_next(session->portals, &at, &name, &value)) {
        const Portal *portal = value;
        /* The portal of the ROLLBACK TO itself is still in use. */
        bool stays = portal->cursor ? portal->cursor->kept
                                    : !portal->query && portal == session->request.run.portal;
        if (stays || !portal_is_within(portal, savepoint))
            continue;
        session_close_portal(session, portal->name);
        at = 0;
    }
}
