// SPDX-License-Identifier: Apache-2.0
//
// Runs procedures and anonymous blocks. No statement is open while they run, so outside a
// transaction block they may commit and roll back.
#include "catalog/routine/language.h"
#include "session/route/delegation.h"
#include "session/routine/routine_int.h"

static Batch row_batch(Scope *scope, const Datum *fields, uint32_t count)
{
    Batch batch = {1, count, scope_new_array(scope, Vector, count + 1)};

    for (uint32_t i = 0; i < count; i++)
        datum_to_vector(&fields[i], scope, &batch.columns[i]);
    return batch;
}

static Invocation invocation_for(const Session *session, const NestedResult *result)
{
    return (Invocation){.result_scope = result->scope,
                        .frame.may_commit =
                            result->may_commit && session->nested.frame->may_commit};
}

Status routine_run_procedure(Session *session, NestedResult *result)
{
    Status st = OK;
    Invocation invocation = invocation_for(session, result);
    RowShape shape;

    invocation.call = result->procedure;
    invocation.args = result->first;
    invocation.columns = result->procedure->columns;
    TRY(routine_invoke(session, &invocation, NULL));
    nested_reset_result(session, result);
    result->shape = invocation.columns;
    if (result->shape == NULL)
        return OK;
    if (invocation.result.is_null)
        FAIL(&session->ctx, E_INTERNAL, "procedure returned null record");
    const Datum *fields =
        row_shape_unpack(session->catalog, result->scope, &invocation.result, &shape);
    Batch row = row_batch(result->scope, fields, shape.count);
    TRY(nested_keep_rows(result, &session->ctx, &row));
done:
    return st;
}

Status routine_run_block(Session *session, const AstDo *block, NestedResult *result)
{
    Status st = OK;
    Routine routine = {.head.object.name = STR("inline_code_block"),
                       .kind = ROUTINE_FUNCTION,
                       .language = LANGUAGE_PLPGSQL,
                       .result = OID_VOID,
                       .volatility = VOLATILE,
                       .body = block->body};
    Invocation invocation = invocation_for(session, result);
    Compiled compiled = {.language = routine_language(&routine),
                         .call = routine_plain_call(session->catalog, result->scope, &routine)};

    if (str_is(block->language, "sql"))
        FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED,
             "language \"sql\" does not support inline code execution");
    if (block->language.ptr && !str_is(block->language, "plpgsql"))
        FAIL(&session->ctx, E_UNDEFINED_OBJECT, "language \"%s\" does not exist",
             block->language.ptr);
    TRY(language_check_usage(&session->ctx, session->catalog, session->role, routine.language));
    TRY(compiled.language->compile(session, result->scope, &routine, &compiled.body));
    TRY(routine_invoke(session, &invocation, &compiled));
done:
    session->ctx.error.position = 0;
    return st;
}

static Status run_in_frame(Session *session, NestedQuery *query, Arguments *args,
                           NestedResult *result)
{
    Status st = OK;
    NestedFrame frame = {.may_commit = session->block == BLOCK_NONE};

    txn_lock_late(session->txn, 0);
    TRY(nested_enter(session, &frame));
    st = nested_run(session, query, &args->variables, result);
    nested_leave(session);
done:
    return st;
}

static Status run_in_cluster(Session *session, NestedQuery *query, Arguments *args,
                             NestedResult *result)
{
    TxnSavepoint start = txn_savepoint(session->txn);
    Status st = delegation_begin_call(session);

    return delegation_end_call(session, start,
                               st ? st : run_in_frame(session, query, args, result));
}

Status routine_run_statement(Session *session, Run *run)
{
    Status st = OK;
    const SessionSink *sink = &session->options.sink;
    NestedResult result = {.scope = run->scope, .keep = KEEP_FIRST, .may_commit = true};
    Arguments args = routine_arguments(NULL, run->params, run->params_count);
    NestedQuery *query = run->held ? run->held->call : NULL;
    PlannedStatement described = {0};

    if (query == NULL) {
        Scope *scope = run->held ? run->held->scope : run->scope;
        query = scope_new(scope, NestedQuery);
        nested_query_init(query, scope, run->text, run->ast);
    }
    if (run->held)
        run->held->call = query;
    TRY(session_txn_ensure(session));
    st = session->routing.context.enabled && run->ast->kind == AST_CALL
             ? run_in_cluster(session, query, &args, &result)
             : run_in_frame(session, query, &args, &result);
    if (st != OK || result.first == NULL)
        return st;
    Batch row = row_batch(run->scope, result.first, result.shape->count);
    nested_describe(run->scope, result.shape, &described);
    if (run->held && run->held->plan.result_columns_count != row.columns_count)
        return session_result_changed(session);
    if (sink->columns && run->want_columns)
        TRY(sink->columns(sink->arg, &session->ctx, &described));
    if (sink->batch)
        TRY(sink->batch(sink->arg, &session->ctx, &row, row.columns_count));
done:
    return st;
}

Status routine_describe_call(Session *session, Prepared *prepared)
{
    Status st = OK;
    PlannedStatement bound;
    BindEnv env;

    catalog_refresh(session->catalog);
    session_bind_env_for(session, &env, prepared);
    env.text = prepared->text;
    TRY(sql_bind(&session->ctx, prepared->scope, &env, prepared->statement->body, &bound));
    prepared->plan.params = prepared->params = bound.params;
    prepared->plan.params_count = prepared->params_count = bound.params_count;
    nested_describe(prepared->scope, bound.procedure->columns, &prepared->plan);
    prepared->plan.scope = scope_open(session->scope, "plan");
done:
    return st;
}
