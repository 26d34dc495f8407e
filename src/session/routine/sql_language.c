// SPDX-License-Identifier: Apache-2.0
//
// LANGUAGE sql: runs the body's statements in order as nested statements, and returns the result of
// the last one.
#include "session/routine/routine_int.h"
#include "sql/parse/parse.h"

typedef struct SqlBody {
    const Routine *routine;
    NestedQuery *queries;
    uint32_t count;
} SqlBody;

static Status compile(Session *session, Scope *scope, const Routine *routine, void **out)
{
    Status st = OK;
    SqlBody *body = scope_new(scope, SqlBody);
    AstList statements;
    Str text;

    TRY(routine_parse_body(&session->ctx, scope, routine, &text, &statements));
    *body = (SqlBody){routine, scope_new_array(scope, NestedQuery, statements.count + 1),
                      statements.count};
    for (uint32_t i = 0; i < body->count; i++)
        nested_query_init(&body->queries[i], scope, text, statements.items[i]);
    *out = body;
done:
    return st;
}

static Status return_rows(Invocation *invocation, const NestedResult *result)
{
    Status st = OK;
    RoutineCall call = *invocation->call;
    Scope *scratch = invocation->set ? scope_open(invocation->scope, "row") : invocation->scope;
    Datum *row = result->first;
    BindEnv env;

    call.columns = invocation->columns;
    session_bind_env(invocation->session, &env, NULL, 0);
    TRY(routine_check_result(invocation->ctx, scratch, &env, &call, result->shape));
    bool is_column = routine_returns_column(&call, result->shape);
    for (uint64_t i = 0; i < (invocation->set ? result->count : row != NULL); i++) {
        if (invocation->set) {
            scope_reset(scratch);
            TRY(nested_row(invocation->ctx, scratch, result, i, &row));
        }
        TRY(is_column ? routine_return_value(invocation, scratch, row[0])
                      : routine_return_row(invocation, scratch, result->shape, row));
    }
done:
    return st;
}

static Status run(Invocation *invocation, void *compiled)
{
    Status st = OK;
    const SqlBody *body = compiled;
    const Routine *routine = body->routine;
    Datum *values = scope_new_array(invocation->scope, Datum, routine->params_count + 1);
    Arguments args = routine_arguments(routine, values, 0);
    NestedResult result = {.scope = invocation->scope};

    args.variables.collation = invocation->call->collation;
    for (uint32_t i = 0, at = 0; i < routine->params_count; i++) {
        if (param_is_input(&routine->params[i]))
            values[args.count++] = invocation->args[at];
        at += param_is_passed(routine, &routine->params[i]);
    }
    for (uint32_t i = 0; i < body->count; i++) {
        if (i + 1 == body->count && routine->result != OID_VOID) {
            result.keep = invocation->set ? KEEP_ALL : KEEP_FIRST;
            result.enough = (uint64_t)invocation->call->info.variant; /* set by limit_sources */
        }

        st = nested_run(invocation->session, &body->queries[i], &args.variables, &result);
        if (st != OK) {
            error_add_context(invocation->ctx, "SQL function \"%s\" statement %u",
                              routine->head.object.name.ptr, i + 1);
            return st;
        }
    }
    if (routine->result != OID_VOID)
        TRY(return_rows(invocation, &result));
done:
    return st;
}

const Language sql_language = {.compile = compile, .run = run};
