// SPDX-License-Identifier: Apache-2.0
//
// LANGUAGE sql: runs the body's statements in order as nested statements, and returns the result of
// the last one. If that is a query whose reader may stop, its rows are computed on demand.
#include "features/sqlfunc/sqlfunc.h"

#include "catalog/sync/versions.h"
#include "session/feature/feature.h"
#include "session/open_query.h"
#include "sql/deparse.h"
#include "sql/parse/parse.h"

typedef struct SqlBody {
    const Routine *routine;
    NestedQuery *queries;
    uint32_t count;
} SqlBody;

/* The last statement of a call. */
typedef struct SqlResult {
    NestedResult nested;
    uint64_t returned; /* rows so far */
} SqlResult;

/* The values of the row that a SELECT gives; NULL if they are not listed one by one. */
static AstList *listed_values(AstNode *statement)
{
    if (!ast_is(statement, AST_SELECT) || ((AstSelect *)statement)->targets.count == 0)
        return NULL;
    AstList *list = &((AstSelect *)statement)->targets;
    if (list->count == 1) {
        AstNode *row = ((AstTarget *)list->items[0])->value;
        row = ast_is(row, AST_CAST) ? ((AstCast *)row)->arg : row;
        list = ast_is(row, AST_ROW) ? &((AstRow *)row)->args : NULL;
    }
    for (uint32_t i = 0; list && i < list->count; i++) {
        const AstNode *value = list->items[i];
        value = ast_is(value, AST_TARGET) ? ((const AstTarget *)value)->value : value;
        if ((ast_is(value, AST_COLUMN_REF) && ((const AstColumnRef *)value)->star) ||
            (ast_is(value, AST_INDIRECTION) &&
             ast_is(((const AstIndirection *)value)
                        ->steps.items[((const AstIndirection *)value)->steps.count - 1],
                    AST_STAR)))
            return NULL;
    }
    return list;
}

/* A conflict function may be older than the last columns of its table. Those take the newer row's
   values, since an error would reject offline work. */
static Status complete_conflict_row(Session *session, Scope *scope, const Routine *routine,
                                    AstList statements)
{
    Status st = OK;
    const Table *table = versioned_by_function(session_catalog(session), &routine->head.object);
    AstList *list =
        table && statements.count ? listed_values(statements.items[statements.count - 1]) : NULL;

    if (list == NULL || list->count == 0 || list->count >= table->columns_count)
        return OK;
    AstNode **items = scope_new_array(scope, AstNode *, table->columns_count);
    memcpy(items, list->items, list->count * sizeof *items);
    for (uint32_t i = list->count; i < table->columns_count; i++) {
        StrBuf *field = scope_new(scope, StrBuf);
        strbuf_init_in(field, scope);
        strbuf_append_c(field, "($2).");
        sql_quote_identifier(field, table->columns[i].name);
        TRY(sql_parse_expr(session_ctx(session), scope, strbuf_str(field), &items[i]));
        if (!ast_is(items[0], AST_TARGET))
            continue;
        AstTarget *target = ast_new(scope, AST_TARGET, AstTarget, -1);
        target->value = items[i];
        items[i] = &target->node;
    }
    *list = (AstList){items, table->columns_count};
done:
    return st;
}

static Status compile(Session *session, Scope *scope, const Routine *routine, void **out)
{
    Status st = OK;
    SqlBody *body = scope_new(scope, SqlBody);
    AstList statements;
    Str text;

    TRY(routine_parse_body(session_ctx(session), scope, routine, &text, &statements));
    TRY(complete_conflict_row(session, scope, routine, statements));
    *body = (SqlBody){routine, scope_new_array(scope, NestedQuery, statements.count + 1),
                      statements.count};
    for (uint32_t i = 0; i < body->count; i++)
        nested_query_init(&body->queries[i], scope, text, statements.items[i]);
    *out = body;
done:
    return st;
}

/* Returns those before `end` that have not been returned. */
static Status return_rows(Invocation *invocation, SqlResult *last, uint64_t end)
{
    Status st = OK;
    const NestedResult *result = &last->nested;
    RoutineCall call = *invocation->call;
    Scope *scratch = invocation->set ? scope_open(invocation->scope, "row") : invocation->scope;
    Datum *row = result->first;
    BindEnv env;

    call.columns = invocation->columns;
    if (last->returned == 0) {
        session_bind_env(invocation->session, &env, NULL, 0);
        TRY(routine_check_result(invocation->ctx, scratch, &env, &call, result->shape));
    }
    bool is_column = routine_returns_column(&call, result->shape);
    for (; last->returned < end; last->returned++) {
        if (invocation->set) {
            scope_reset(scratch);
            TRY(nested_row(invocation->ctx, scratch, result, last->returned, &row));
        }
        TRY(is_column ? routine_return_value(invocation, scratch, row[0])
                      : routine_return_row(invocation, scratch, result->shape, row));
    }
done:
    if (invocation->set)
        scope_close(scratch);
    return st;
}

static Status in_statement(const Invocation *invocation, const SqlBody *body, uint32_t number,
                           Status st)
{
    if (st != OK)
        error_add_context(invocation->ctx, "SQL function \"%s\" statement %u",
                          body->routine->head.object.name.ptr, number);
    return st;
}

/* Computes one more row, and returns those that came with it. */
static Status resume(Invocation *invocation, const SqlBody *body, SqlResult *last)
{
    Status st = OK;

    TRY(in_statement(invocation, body, body->count,
                     open_query_fill(last->nested.query, last->returned + 1)));
    uint64_t end = MIN(result_store_rows(last->nested.rows), last->returned + BATCH_ROWS_MAX - 1);
    invocation->paused = end > last->returned ? last : NULL;
    TRY(return_rows(invocation, last, end));
done:
    return st;
}

/* PostgreSQL runs such a query to its end, unlike in PL/pgSQL's SELECT INTO. */
static bool has_writing_with(const AstNode *ast)
{
    const AstWith *with = ast_is(ast, AST_SELECT) ? ((const AstSelect *)ast)->with : NULL;

    for (uint32_t i = 0; with && i < with->ctes.count; i++) {
        if (!ast_is(((const AstCte *)with->ctes.items[i])->query, AST_SELECT))
            return true;
    }
    return false;
}

static Status run(Invocation *invocation, void *compiled)
{
    Status st = OK;
    const SqlBody *body = compiled;
    const Routine *routine = body->routine;

    if (invocation->paused)
        return resume(invocation, body, invocation->paused);
    Datum *values = scope_new_array(invocation->scope, Datum, routine->params_count + 1);
    Arguments args = routine_arguments(routine, values, 0);
    SqlResult *last = scope_new(invocation->scope, SqlResult);
    NestedResult *result = &last->nested;

    result->scope = invocation->scope;
    args.variables.collation = invocation->call->collation;
    for (uint32_t i = 0, at = 0; i < routine->params_count; i++) {
        if (param_is_input(&routine->params[i]))
            values[args.count++] = invocation->args[at];
        at += param_is_passed(routine, &routine->params[i]);
    }
    for (uint32_t i = 0; i < body->count; i++) {
        if (i + 1 == body->count && routine->result != OID_VOID) {
            result->keep = invocation->set                          ? KEEP_ALL
                           : has_writing_with(body->queries[i].ast) ? KEEP_FIRST_OF_ALL
                                                                    : KEEP_FIRST;
            result->pace = invocation->may_pause ? PACE_ON_DEMAND : PACE_AT_ONCE;
        }
        TRY(in_statement(
            invocation, body, i + 1,
            nested_run(invocation->session, &body->queries[i], &args.variables, result)));
    }
    if (result->query)
        return resume(invocation, body, last);
    if (routine->result != OID_VOID)
        TRY(return_rows(invocation, last, invocation->set ? result->count : result->first != NULL));
done:
    return st;
}

const Language sql_language = {.compile = compile, .run = run};
