// SPDX-License-Identifier: Apache-2.0
//
// The feature's table, and the nested statements of its functions. See graph.h.
// Each call gets a frame, which reads at the calling statement's snapshot unless it writes.
#include "features/graph/graph_int.h"

#include "exec/graph/cache.h"
#include "sql/ident.h"
#include "sql/parse/parse.h"

Status graph_open(Session *session, Scope *scope, Str name, Graph *out)
{
    catalog_pin(session_catalog(session), scope);
    return graph_find(session_ctx(session), scope, session_catalog(session), session_role(session),
                      name, out);
}

const char *graph_quote(Scope *scope, Str name)
{
    StrBuf text = {0};

    sql_quote_identifier(&text, name);
    const char *quoted = str_to_c(scope, strbuf_str(&text));
    strbuf_free(&text);
    return quoted;
}

NestedQuery *graph_query(Scope *scope, const AstNode *ast)
{
    NestedQuery *query = scope_new(scope, NestedQuery);

    nested_query_init(query, scope, STR(""), ast);
    return query;
}

Status graph_parse(Session *session, Scope *scope, const char *sql, NestedQuery **out)
{
    AstList statements;
    Status st = sql_parse(session_ctx(session), scope, str_from(sql), &statements);

    if (st != OK)
        return st;
    ASSERT(statements.count == 1);
    *out = graph_query(scope, ((const AstStatement *)statements.items[0])->body);
    (*out)->text = str_from(sql);
    return OK;
}

Status graph_run(Session *session, NestedQuery *query, const Datum *args, uint32_t count,
                 NestedResult *result)
{
    Arguments arguments = routine_arguments(NULL, args, count);
    Status st = nested_run(session, query, &arguments.variables, result);

    session_ctx(session)->error.position =
        0; /* it would refer to a text that the client has not seen */
    return st;
}

size_t graph_memory(Session *session)
{
    ExecEnv env;

    session_exec_env(session, NULL, NULL, 0, &env);
    return env.work_mem;
}

static Status check_graph_name(FuncCall *call, const Datum *name)
{
    if (!name->is_null)
        return OK;
    return error_raise(call->ctx, E_NULL_VALUE_NOT_ALLOWED, "the name of a graph cannot be null");
}

Status graph_prepare_cypher(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;

    TRY(check_graph_name(call, &arg[0]));
    if (arg[1].is_null)
        FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED, "a Cypher query cannot be null");
    TRY(session_set(session, STR(PREPARED_GRAPH), strview_str(&arg[0].string), false));
    TRY(session_set(session, STR(PREPARED_CYPHER), strview_str(&arg[1].string), false));
    out->boolean = true;
done:
    return session_pass_error(session, call, st);
}

Status graph_refuse_cypher(Session *session UNUSED, FuncCall *call, const Datum *arg UNUSED,
                           Datum *out UNUSED)
{
    return error_raise(call->ctx, E_FEATURE_NOT_SUPPORTED,
                       "cypher() can only be called in FROM, with a column definition list");
}

#define IN_FRAME(function)       \
    .data = &(const FuncHandler) \
    {                            \
        function                 \
    }

Status graph_call(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    NestedFrame frame = {.read_only = call->func->volatility != VOLATILE};

    TRY(check_graph_name(call, &arg[0]));
    TRY(nested_enter(session, &frame));
    st = (*(const FuncHandler *)call->func->data)(session, call, arg, out);
    nested_leave(session);
done:
    return session_pass_error(session, call, st);
}

Status graph_call_set(FuncCall *call, const Datum *args, uint32_t args_count UNUSED, Batch *out,
                      bool *done)
{
    Status st = call->state ? OK : func_check_session(call);

    if (st == OK && call->state == NULL)
        st = graph_call(call->session->session, call, args, &(Datum){0});
    GraphRows *rows = call->state;
    *done = rows == NULL;
    return st == OK && rows ? rows->next(rows, call, out, done) : st;
}

static Status open_node(Ctx *ctx UNUSED, Node *node, void **out)
{
    *out = adjacency_cache_new(node->scope);
    return OK;
}

static void close_node(void *cache)
{
    adjacency_cache_close(cache);
}

static void on_event(Session *session, void *state, FeatureEvent event)
{
    if (event == FEATURE_STATEMENT_ENDS)
        graph_end_statement(session, state);
}

static const Declaration declarations[] = {
#define DECLARATIONS "features/graph/graph.def"
#include "catalog/declare/rows.def"
};

Feature graph_feature = {.declarations = declarations,
                         .open_node = open_node,
                         .close_node = close_node,
                         .session_bytes = sizeof(GraphSession),
                         .on_event = on_event};
