// SPDX-License-Identifier: Apache-2.0
//
// Runs a utility statement for a routine through the session's ordinary code, with the request and
// the client's sink set aside, and opens cursors. See nested.h.
#include "session/audit/audit.h"
#include "session/open_query.h"
#include "session/route/cursors.h"
#include "session/route/move.h"
#include "session/session_cursor.h"
#include "session/session_int.h"
#include "sql/parse/parse.h"
#include "sql/statement.h"

#include <stdlib.h>

typedef struct Capture {
    SessionSink client;
    NestedResult *result;
} Capture;

static Status capture_columns(void *arg, Ctx *ctx UNUSED, const PlannedStatement *statement)
{
    NestedResult *result = ((Capture *)arg)->result;
    RowShape *shape = scope_new(result->scope, RowShape);

    *shape = routine_result_shape(result->scope, statement);
    result->shape = shape;
    return OK;
}

static Status capture_batch(void *arg, Ctx *ctx, const Batch *batch, uint32_t columns_count UNUSED)
{
    return nested_keep_rows(((Capture *)arg)->result, ctx, batch);
}

static void forward_notice(void *arg, NoticeLevel level, const char *sqlstate, const char *message,
                           const char *detail, const char *hint)
{
    const SessionSink *client = &((Capture *)arg)->client;

    if (client->notice)
        client->notice(client->arg, level, sqlstate, message, detail, hint);
}

static Status check_allowed(Session *session, const AstNode *ast)
{
    Status st = OK;
    const AstClose *close = (const AstClose *)ast;

    if (ast->kind == AST_TRANSACTION || (ast->kind == AST_CLOSE && close->cursor.ptr == NULL))
        FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED, "%s is not allowed in a function",
             ast_command_tag(ast));
    if (ast->kind == AST_COPY && ((const AstCopy *)ast)->filename.ptr == NULL)
        FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED, "cannot COPY to/from client in a function");
    if (ast->kind != AST_CLOSE && ast->kind != AST_FETCH)
        return OK;
    const Portal *portal = strmap_get(
        session->portals, ast->kind == AST_CLOSE ? close->cursor : ((const AstFetch *)ast)->cursor);
    if (portal && (!portal->complete || portal->fetching || portal == session->request.run.portal))
        FAIL(&session->ctx, E_INVALID_CURSOR_STATE, "portal \"%s\" is active", portal->name.ptr);
done:
    return st;
}

typedef ARRAY(const Object *) Objects;

static void add_relations(const Session *session, Scope *scope, const Oid *oids, uint32_t count,
                          Objects *out)
{
    for (uint32_t i = 0; i < count; i++) {
        const Object *object = catalog_by_oid(session->catalog, oids[i]);
        if (object)
            array_push(scope, out, object);
    }
}

/* The relations of the calling statements, if this statement could change how rows are stored. */
static Objects relations_in_use(Session *session, Scope *scope, const AstNode *statement)
{
    Objects used = {0};

    if (!statement_may_change_storage(statement))
        return used;
    catalog_refresh(session->catalog);
    catalog_pin(session->catalog, scope);
    for (const ActiveStatement *active = session->nested.active; active; active = active->outer) {
        add_relations(session, scope, active->statement->tables, active->statement->tables_count,
                      &used);
        add_relations(session, scope, active->late_tables.data, active->late_tables.count, &used);
    }
    return used;
}

/* Only the statements that contain a query see variables. */
static bool sees_variables(const AstNode *ast)
{
    return ast->kind == AST_EXPLAIN || ast->kind == AST_DECLARE_CURSOR ||
           (ast->kind == AST_CREATE_TABLE_AS &&
            !((const AstCreateTableAs *)ast)->materialized_view);
}

Status nested_run_utility(Session *session, const NestedQuery *query, Variables *variables,
                          NestedResult *result)
{
    Status st = OK;
    Request *request = &session->request;
    Capture capture = {session->options.sink, result};
    RequestKind kind = request->kind;
    Scope *request_scope = request->scope;
    bool want_columns = request->run.want_columns;
    Block block = session->block;

    TRY(check_allowed(session, query->ast));
    if (!cursors_is_own(session, query->ast))
        TRY(move_to_leader(session, &session->ctx));
    Objects used = relations_in_use(session, result->scope, query->ast);
    Run run = {.scope = scope_open(result->scope, "nested statement"),
               .text = query->text,
               .ast = query->ast,
               .want_columns = true};
    /* `parameter` only marks a network client; it is not called during a request. */
    session->options.sink = (SessionSink){.arg = &capture,
                                          .columns = capture_columns,
                                          .batch = capture_batch,
                                          .notice = forward_notice,
                                          .parameter = capture.client.parameter};
    request->kind = REQUEST_PREPARED;
    request->scope = result->scope;
    request->run.want_columns = true;
    session->block = block == BLOCK_NONE ? BLOCK_IMPLICIT : block;
    session->nested.frame->utility_variables = sees_variables(query->ast) ? variables : NULL;
    st = session_run_to_end(session, &run);
    if (st == OK)
        session_audit_nested(session, run.ast, run.text);
    session->nested.frame->utility_variables = NULL;
    session->block = block;
    request->kind = kind;
    request->scope = request_scope;
    request->run.want_columns = want_columns;
    session->options.sink = capture.client;
    session->waits_for_lock = false;
    if (result->shape == NULL && strrchr(run.tag, ' '))
        result->count = strtoull(strrchr(run.tag, ' '), NULL, 10);
    session_run_free(&run);
    for (uint32_t i = 0; st == OK && i < used.count; i++) {
        const Object *now = catalog_by_oid(session->catalog, used.data[i]->oid);
        if (now == NULL || (now != used.data[i] && now->version == UINT64_MAX))
            FAIL(&session->ctx, E_OBJECT_IN_USE,
                 "cannot %s \"%s\" because it is being used by active queries in this session",
                 ast_command_tag(query->ast), used.data[i]->name.ptr);
    }
done:
    return st;
}

void nested_describe(Scope *scope, const RowShape *shape, PlannedStatement *out)
{
    uint32_t count = shape ? shape->count : 0;

    out->result_columns_count = count;
    out->returns_rows = shape != NULL;
    out->result_columns = scope_new_array(scope, PlanColumn, count + 1);
    out->result_tables = scope_new_array(scope, Oid, count + 1);
    out->result_attnums = scope_new_array(scope, int16_t, count + 1);
    for (uint32_t i = 0; i < count; i++)
        out->result_columns[i] = (PlanColumn){.type = shape->columns[i].type,
                                              .name = str_to_c(scope, shape->columns[i].name)};
}

static Status run_for_cursor(Session *session, NestedQuery *query, Variables *variables,
                             NestedResult *result)
{
    if (ast_is(query->ast, AST_SELECT))
        ((AstSelect *)query->ast)->for_cursor = true;
    return nested_run(session, query, variables, result);
}

/* The cursor may outlive the routine and its syntax trees, so it parses the query for itself. */
static Status open_own_query(Session *session, Str text, Variables *variables, NestedResult *result)
{
    Status st = OK;
    NestedQuery *own = scope_new(result->scope, NestedQuery);
    AstList parsed;

    TRY(sql_parse(&session->ctx, result->scope, text, &parsed));
    ASSERT(parsed.count == 1);
    nested_query_init(own, result->scope, text, ((const AstStatement *)parsed.items[0])->body);
    result->pace = PACE_ON_DEMAND;
    TRY(run_for_cursor(session, own, variables, result));
done:
    return st;
}

static Str choose_cursor_name(Session *session, Scope *scope)
{
    Str name;

    do
        name =
            str_from(scope_printf(scope, "<unnamed portal %u>", ++session->nested.cursors_named));
    while (strmap_get(session->portals, name));
    return name;
}

Status nested_cursor_open(Session *session, NestedQuery *query, Variables *variables,
                          NestedCursor *cursor)
{
    Status st = OK;
    Prepared *prepared = session_prepared_new(session, STR(""), query->text);
    Str name = cursor->name.ptr ? cursor->name : choose_cursor_name(session, prepared->scope);
    Portal *portal = session_portal_new(session, name, prepared);
    NestedResult result = {.scope = portal->scope,
                           .keep = KEEP_ALL,
                           .pace = cursor->pinned ? PACE_ON_DEMAND_HELD : PACE_AT_ONCE_OR_NOT};

    session_prepared_unref(prepared);
    TRY(nested_need_held_rows(session));
    if (!ast_is(query->ast, AST_SELECT))
        TRY(move_to_leader(session, &session->ctx));
    TRY(run_for_cursor(session, query, variables, &result));
    if (result.rows == NULL)
        TRY(open_own_query(session, prepared->text, variables, &result));
    if (result.shape == NULL)
        FAIL(&session->ctx, E_INVALID_CURSOR_DEFINITION, "cannot open %s query as cursor",
             ast_command_tag(query->ast));
    if (strmap_get(session->portals, name))
        FAIL(&session->ctx, E_DUPLICATE_CURSOR, "cursor \"%.*s\" already in use", STR_ARGS(name));
    nested_describe(prepared->scope, result.shape, &prepared->plan);
    prepared->plan.cursor_keys = result.cursor_keys;
    prepared->plan.scope = scope_open(session->scope, "plan");
    session_cursor_make_executable(portal);
    portal->rows = result.rows;
    portal->query = result.query;
    portal->savepoint = session->savepoints;
    portal->complete = true;
    portal->cursor = scope_new(portal->scope, Cursor);
    *portal->cursor = (Cursor){.statement = prepared->text,
                               .scroll = cursor->scroll,
                               .kept = cursor->pinned,
                               .opener = move_is_possible(session) ? session->nested.frame : NULL,
                               .created_us = session->info.statement_start_us,
                               .opened = txn_moment(session->txn)};
    session->nested.frame->has_own_cursors |= portal->cursor->opener != NULL;
    strmap_put(session->portals, portal->name, portal);
    cursor->name = portal->name;
    return OK;
done:
    session_portal_free(portal);
    return st;
}
