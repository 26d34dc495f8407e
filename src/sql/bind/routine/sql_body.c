// SPDX-License-Identifier: Apache-2.0
//
// Parses and checks the bodies of SQL-language functions. A body that is one expression replaces
// its call, and so runs vectorized and in parallel.
#include "sql/bind/routine/routine_int.h"
#include "sql/parse/parse.h"

#define INLINE_NODES_MAX 500

Status routine_parse_body(Ctx *ctx, Scope *scope, const Routine *routine, Str *text, AstList *out)
{
    Status st = OK;

    *text = routine->body_path_count
                ? str_from(scope_printf(scope, "CREATE FUNCTION f() %.*s", STR_ARGS(routine->body)))
                : routine->body;
    TRY(sql_parse(ctx, scope, *text, out));
    for (uint32_t i = 0; i < out->count; i++)
        out->items[i] = ((AstStatement *)out->items[i])->body;
    if (routine->body_path_count)
        *out = ((const AstCreateRoutine *)out->items[0])->statements;
done:
    return st;
}

RowShape routine_result_shape(Scope *scope, const PlannedStatement *statement)
{
    Column *columns = scope_new_array(scope, Column, statement->result_columns_count + 1);

    for (uint32_t i = 0; i < statement->result_columns_count; i++) {
        const PlanColumn *column = &statement->result_columns[i];
        columns[i] = (Column){
            .name = str_copy(scope, str_from(column->name)),
            .type = column->type,
            .collation = statement->result_collations ? statement->result_collations[i] : 0};
    }
    return (RowShape){OID_RECORD, statement->result_columns_count, columns};
}

bool routine_returns_column(const RoutineCall *call, const RowShape *result)
{
    Oid wanted = call->result.base.oid;

    if (!type_is_row(wanted))
        return true;
    return result->count == 1 && call->routine->kind != ROUTINE_PROCEDURE &&
           type_is_row(result->columns[0].type.oid) &&
           bind_can_coerce(result->columns[0].type.oid, wanted, CAST_ASSIGNMENT);
}

static bool is_assignable(Scope *scope, const BindEnv *env, Oid from, Oid to)
{
    if (bind_can_coerce(from, to, CAST_ASSIGNMENT))
        return true;
    const UserCast *cast = catalog_cast(env->catalog, scope, from, to);

    return cast && cast->context != 'e';
}

static const char *result_mismatch(Scope *scope, const BindEnv *env, const RoutineCall *call,
                                   const RowShape *result)
{
    const RowShape *wanted = call->columns;

    if (result == NULL)
        return "Function's final statement must be SELECT or INSERT/UPDATE/DELETE RETURNING.";
    if (routine_returns_column(call, result)) {
        if (result->count != 1)
            return "Final statement must return exactly one column.";
        Oid type = result->columns[0].type.oid;
        return is_assignable(scope, env, type, call->result.base.oid)
                   ? NULL
                   : scope_printf(scope, "Actual return type is %s.",
                                  sql_type_format(env, scope, sql_type(type)));
    }
    for (uint32_t i = 0; wanted && i < MIN(wanted->count, result->count); i++) {
        Oid from = result->columns[i].type.oid, to = wanted->columns[i].type.oid;
        if (!is_assignable(scope, env, from, to))
            return scope_printf(scope, "Final statement returns %s instead of %s at column %u.",
                                sql_type_format(env, scope, sql_type(from)),
                                sql_type_format(env, scope, sql_type(to)), i + 1);
    }
    if (wanted && wanted->count != result->count)
        return scope_printf(scope, "Final statement returns too %s columns.",
                            result->count > wanted->count ? "many" : "few");
    return NULL;
}

Status routine_check_result(Ctx *ctx, Scope *scope, const BindEnv *env, const RoutineCall *call,
                            const RowShape *result)
{
    const char *detail =
        call->result.base.oid == OID_VOID ? NULL : result_mismatch(scope, env, call, result);

    if (detail == NULL)
        return OK;
    error_raise(ctx, E_INVALID_FUNCTION_DEFINITION,
                "return type mismatch in function declared to return %s",
                sql_type_format(env, scope, call->result.base));
    error_detail(ctx, "%s", detail);
    return E_INVALID_FUNCTION_DEFINITION;
}

const ExprList *routine_simple_exprs(const Plan *plan)
{
    bool projects = plan->kind == PLAN_PROJECT;
    const Plan *source = projects ? plan->children[0] : plan;

    if (source->kind != PLAN_VALUES || source->values.rows_count != 1 ||
        (projects && source->columns_count))
        return NULL;
    const ExprList *exprs = projects ? &plan->project.exprs : source->values.rows;
    for (uint32_t i = 0; exprs && i < exprs->count; i++) {
        if (expr_has_subquery(exprs->data[i]))
            return NULL;
    }
    return exprs;
}

typedef struct Inlining {
    Binder *b;
    const Expr *call;
    VariableRefs refs;
    PlannedStatement body;
    uint32_t nodes;
    bool refused;
    bool tolerates_null; /* the body may be non-NULL although an argument is NULL */
} Inlining;

static bool count_node(void *arg, Expr *expr)
{
    Inlining *in = arg;

    in->refused |= ++in->nodes > INLINE_NODES_MAX || expr->kind == EXPR_SUBQUERY;
    return !in->refused;
}

static bool survey_body(void *arg, Expr *expr)
{
    Inlining *in = arg;

    if (expr->kind == EXPR_PARAM)
        expr_walk(in->call->args[in->refs.data[expr->param.at].slot], count_node, in);
    else if (expr->kind == EXPR_FUNC)
        in->tolerates_null |= !expr->func.info->strict;
    else
        in->tolerates_null |= expr->kind != EXPR_CONST && expr->kind != EXPR_CAST;
    /* Recursion stays a call. */
    in->refused |= expr->kind == EXPR_FUNC && expr->func.info->is_routine;
    return count_node(in, expr);
}

static Expr *substitute(void *arg, Expr *expr)
{
    const Inlining *in = arg;

    if (expr->kind == EXPR_PARAM)
        return expr_copy(in->b->scope, in->call->args[in->refs.data[expr->param.at].slot]);
    expr->location = in->call->location;
    return expr;
}

/* NULL if the body is not a single expression. Errors are left for the call to raise. */
static Expr *bind_body(Inlining *in, const RoutineCall *call)
{
    Binder *b = in->b;
    Arguments args = routine_null_arguments(b->scope, call);
    const BindEnv *outer = b->env;
    BindEnv env = {.catalog = outer->catalog,
                   .database = outer->database,
                   .role = outer->view ? outer->view->object.owner : outer->role,
                   .search_path = outer->search_path + b->views_depth,
                   .search_path_count = outer->search_path_count - b->views_depth,
                   .io = outer->io,
                   .session = outer->session,
                   .on_loop = outer->on_loop,
                   .inline_depth = outer->inline_depth + 1};
    const ExprList *exprs = NULL;
    AstList body;

    routine_use_variables(&env, &args.variables, &in->refs);
    if (routine_parse_body(b->ctx, b->scope, call->routine, &env.text, &body) == OK &&
        body.count == 1 && ast_is(body.items[0], AST_SELECT) &&
        ((const AstSelect *)body.items[0])->from.count == 0 &&
        sql_bind(b->ctx, b->scope, &env, body.items[0], &in->body) == OK)
        exprs = routine_simple_exprs(in->body.plan);
    error_clear(b->ctx);
    return exprs && exprs->count == 1 ? exprs->data[0] : NULL;
}

static Expr *inlinable_body(Inlining *in, const RoutineCall *call)
{
    const Routine *routine = call->routine;
    const BindEnv *env = in->b->env;

    if (routine->language != LANGUAGE_SQL || routine->returns_set || routine->security_definer ||
        call->role || routine->settings_count ||
        type_info(call->result.base.oid)->category == 'P' || call->result.domain || env->defines ||
        in->b->keeps_calls || env->inline_depth >= INLINE_DEPTH_MAX)
        return NULL;
    for (uint32_t i = 0; i < in->call->args_count; i++) {
        if (expr_is_volatile(in->call->args[i]))
            return NULL;
    }
    Expr *body = bind_body(in, call);
    if (body == NULL || !bind_can_coerce(body->type.oid, call->result.base.oid, CAST_ASSIGNMENT))
        return NULL;
    expr_walk(body, survey_body, in);
    in->refused |= routine->strict && (in->tolerates_null || in->refs.count != call->args_count);
    /* A check or an index depends on the columns in its bound tree, so none may vanish. Those in an
       aggregate tell which query it belongs to. */
    in->refused |=
        (in->b->is_expression || in->b->aggregates_depth > 0) && in->refs.count != call->args_count;
    in->refused |= routine->volatility != VOLATILE && expr_is_volatile(body);
    in->refused |= routine->volatility == IMMUTABLE &&
                   (!expr_is_immutable(body) ||
                    cast_find(body->type.oid, call->result.base.oid, CAST_IMPLICIT) == CAST_NONE);
    return in->refused ? NULL : body;
}

Status bind_inline(Binder *b, Expr **call)
{
    Status st = OK;
    const RoutineCall *called = (const RoutineCall *)(*call)->func.info;
    Inlining in = {.b = b, .call = *call};

    const Expr *body = inlinable_body(&in, called);
    if (body == NULL) {
        b->runs_routines = true;
        b->writes |= called->routine->volatility == VOLATILE;
        return ctx_check_cancel(b->ctx);
    }
    b->writes |= !in.body.reads_only;
    TRY(bind_coerce(b, expr_rewrite(b->scope, body, substitute, &in), called->result.base,
                    CAST_ASSIGNMENT, -1, call));
    if (called->result.base.oid == OID_NUMERIC)
        TRY(bind_plain_numeric(b, call));
done:
    return st;
}
