// SPDX-License-Identifier: Apache-2.0
//
// Replaces the call of a set-returning SQL function in FROM by its query, so that the conditions,
// joins and LIMIT around it reach its tables. As in PostgreSQL, the function must be one SELECT,
// not VOLATILE, STRICT or SECURITY DEFINER, and without settings. Errors are left for the call to
// raise.
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/bind/types/bind_domain_of.h"

static bool find_routine(void *found, Expr *expr)
{
    *(bool *)found |= expr->kind == EXPR_FUNC && expr->func.info->is_routine;
    return true;
}

static bool may_inline(Binder *b, const Expr *call)
{
    const RoutineCall *called = (const RoutineCall *)call->func.info;
    const Routine *routine = called->routine;
    const BindEnv *env = b->env;

    for (uint32_t i = 0; i < call->args_count; i++) {
        if (expr_is_volatile(call->args[i]) || expr_has_subquery(call->args[i]))
            return false;
    }
    Oid collation = bind_input_collation(b, call->args, call->args_count).collation;

    if (routine->body_path_count && collation && collation != OID_COLLATION_DEFAULT)
        return false; /* such a body does not take its arguments' collation */
    return routine->language == LANGUAGE_SQL && routine->volatility != VOLATILE &&
           !routine->strict && !routine->security_definer && !called->role &&
           !routine->settings_count && call->type.oid != OID_VOID &&
           !(called->result.domain && type_is_row(call->type.oid)) && !env->defines &&
           !env->trace && !env->planner.as_written && env->planner.fast_paths != FAST_PATHS_OFF &&
           !b->keeps_calls && !b->is_expression && !b->policies &&
           env->inline_depth < INLINE_DEPTH_MAX;
}

/* The body sees what it would in a call: not the views, triggers or variables around it. */
static Status bind_body(Binder *b, const Expr *call, BoundQuery *out)
{
    Status st = OK;
    const RoutineCall *called = (const RoutineCall *)call->func.info;
    Arguments args = routine_null_arguments(b->scope, called);
    const Binder outer = *b;
    BindEnv env = *b->env;
    AstList body;

    env.role = env.view ? env.view->object.owner : env.role;
    env.search_path += b->views_depth;
    env.search_path_count -= b->views_depth;
    env.view = NULL;
    env.trigger = NULL;
    env.named = NULL;
    env.named_column = NULL;
    env.stored = env.is_referential = false;
    env.inline_depth++;
    args.variables.inlined = call->args;
    routine_use_variables(&env, &args.variables, NULL);
    b->env = &env;
    b->role = env.role;
    b->view = NULL;
    b->known_view = NULL;
    b->next_lock = NULL;
    b->stored = false;
    b->views_depth = b->stored_depth = 0;
    TRY(routine_parse_body(b->ctx, b->scope, called->routine, &env.text, &body));
    if (body.count == 1 && ast_is(body.items[0], AST_SELECT))
        TRY(bind_query(b, NULL, body.items[0], false, out));
done:
    b->env = outer.env;
    b->role = outer.role;
    b->view = outer.view;
    b->known_view = outer.known_view;
    b->next_lock = outer.next_lock;
    b->stored = outer.stored;
    b->views_depth = outer.views_depth;
    b->stored_depth = outer.stored_depth;
    return st;
}

/* The body's columns as those of the call. *out stays NULL if they do not fit. */
static Status project(Binder *b, const BoundQuery *body, const BoundQuery *query, Plan **out)
{
    Status st = OK;
    Plan *plan = plan_new(b->scope, PLAN_PROJECT, query->columns_count);

    if (body->plan == NULL || body->columns_count != query->columns_count)
        return OK;
    for (uint32_t i = 0; i < query->columns_count; i++) {
        const BoundColumn *from = &body->columns[i], *to = &query->columns[i];
        Expr *value = expr_column(b->scope, from->id, from->type, bind_c(b, from->name));
        Oid domain = bind_column_info(b, to->id)->domain;
        if (!bind_can_coerce(from->type.oid, to->type.oid, CAST_ASSIGNMENT) ||
            (type_is_row(from->type.oid) && from->type.oid != to->type.oid) ||
            (domain && domain != bind_domain_of(b, value)))
            return OK;
        TRY(bind_coerce(b, value, to->type, CAST_ASSIGNMENT, -1, &value));
        if (to->type.oid == OID_NUMERIC && to->type.typmod < 0)
            TRY(bind_plain_numeric(b, &value));
        plan->columns[i] = (PlanColumn){to->id, value->type, bind_c(b, to->name)};
        array_push(b->scope, &plan->project.exprs, value);
    }
    plan->children[0] = body->plan;
    *out = plan;
done:
    return st;
}

Status bind_inline_table(Binder *b, const Expr *call, BoundQuery *query)
{
    const Binder before = *b;
    BoundQuery body = {0};
    Plan *plan = NULL;

    if (call->kind != EXPR_FUNC || !call->func.info->is_routine || !call->func.info->set ||
        (type_is_row(call->type.oid) && query->plan->kind == PLAN_FUNCTION) || !may_inline(b, call))
        return OK;
    b->writes = b->runs_routines = false;
    Status st = bind_body(b, call, &body);
    if (st == OK && !b->writes)
        st = project(b, &body, query, &plan);
    b->writes = before.writes;
    if (st == STATUS_TO_POOL)
        return st;
    if (plan == NULL) {
        error_clear(b->ctx);
        b->runs_routines = before.runs_routines;
        b->depth = before.depth;
        b->sublinks = before.sublinks;
        b->in_with = before.in_with;
        b->accesses.count = before.accesses.count;
        b->tables.count = b->table_modes.count = b->table_depths.count = before.tables.count;
        return ctx_check_cancel(b->ctx);
    }
    for (uint32_t i = 0; i < call->args_count; i++)
        expr_walk(call->args[i], find_routine, &b->runs_routines);
    for (uint32_t i = 0; i < query->columns_count; i++) {
        /* The body's length or scale, if the function declares none, stays unknown to the client.
         */
        query->columns[i].declared &= type_equal(query->columns[i].type, plan->columns[i].type);
        query->columns[i].type = plan->columns[i].type;
    }
    query->plan = plan;
    return OK;
}
