// SPDX-License-Identifier: Apache-2.0
//
// Dispatches the graph functions, and runs their nested statements. See graph.h.
// Each call gets a frame, which reads at the calling statement's snapshot unless it writes.
#include "session/graph/graph_int.h"

#include "sql/ident.h"
#include "sql/parse/parse.h"

Status graph_open(Session *session, Scope *scope, Str name, Graph *out)
{
    catalog_pin(session->catalog, scope);
    return graph_find(&session->ctx, scope, session->catalog, session->role, name, out);
}

const char *graph_quote(Scope *scope, Str name)
{
    StrBuf text = {0};

    ident_append(&text, name);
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
    Status st = sql_parse(&session->ctx, scope, str_from(sql), &statements);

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

    session->ctx.error.position = 0; /* it would refer to a text that the client has not seen */
    return st;
}

size_t graph_memory(Session *session)
{
    ExecEnv env;

    session_exec_env(session, NULL, NULL, 0, &env);
    return env.work_mem;
}

static Status prepare_cypher(Session *session, const Datum *arg, Datum *out)
{
    Status st = OK;

    if (arg[1].is_null)
        FAIL(&session->ctx, E_NULL_VALUE_NOT_ALLOWED, "a Cypher query cannot be null");
    TRY(session_set(session, STR(PREPARED_GRAPH), strview_str(&arg[0].string), false));
    TRY(session_set(session, STR(PREPARED_CYPHER), strview_str(&arg[1].string), false));
    out->boolean = true;
done:
    return st;
}

Status graph_call(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Str name = str_from(call->func->name);
    NestedFrame frame = {.read_only = call->func->volatility != VOLATILE};

    if (str_is(name, "cypher"))
        return error_raise(call->ctx, E_FEATURE_NOT_SUPPORTED,
                           "cypher() can only be called in FROM, with a column definition list");
    if (arg[0].is_null)
        return error_raise(call->ctx, E_NULL_VALUE_NOT_ALLOWED,
                           "the name of a graph cannot be null");
    bool prepares = str_is(name, "age_prepare_cypher");
    Status st = prepares ? prepare_cypher(session, arg, out) : nested_enter(session, &frame);
    if (st == OK && !prepares) {
        st = str_is(name, "cypher_traverse")        ? graph_traverse(session, call, arg)
             : str_is(name, "agtype_fetch_path")    ? graph_fetch_path(session, call, arg, out)
             : str_is(name, "agtype_labels_in_use") ? graph_labels(session, call, arg, out)
             : str_is(name, "cypher_update")        ? graph_update(session, call, arg)
                                                    : graph_define(session, call, arg);
        nested_leave(session);
    }
    if (st != OK && call->ctx != &session->ctx)
        error_adopt(call->ctx, &session->ctx);
    return st;
}
