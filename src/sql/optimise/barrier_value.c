// SPDX-License-Identifier: Apache-2.0
//
// Most values can be computed again for each row, with the same result and without a trace. That
// does not hold for a routine, which can tell that it is called, nor for a setting, which can
// change between two fetches. Such a value becomes a subquery whose copies all share one run. See
// barrier_value.h.
#include "sql/optimise/barrier_value.h"

#include "sql/plan/leakproof.h"
#include "sql/plan/partition.h"

typedef struct Calls {
    uint32_t depth; /* of subqueries */
    /* Whether a call may leave a trace or give another result when it is repeated. */
    bool is_unsteady, is_unsteady_in_subquery;
} Calls;

static bool note_call(void *arg, Expr *expr);

static void note_calls_of_expr(void *arg, Expr **expr)
{
    expr_walk(*expr, note_call, arg);
}

static void note_calls_of_plan(Calls *calls, Plan *plan)
{
    plan_each_expr(plan, note_calls_of_expr, calls);
    for (int i = 0; i < 2 && plan->children[i]; i++)
        note_calls_of_plan(calls, plan->children[i]);
}

static bool note_call(void *arg, Expr *expr)
{
    Calls *calls = arg;
    const FuncInfo *info = expr->kind == EXPR_FUNC ? expr->func.info : NULL;

    if (expr->kind == EXPR_SUBQUERY) {
        calls->depth++;
        note_calls_of_plan(calls, expr->subquery.plan);
        calls->depth--;
    }
    if (!info || !(info->is_routine || info->is_session_constant || info->volatility == VOLATILE))
        return true;
    if (calls->depth)
        calls->is_unsteady_in_subquery = true;
    else
        calls->is_unsteady = true;
    return true;
}

static bool is_key_part(const ScanPlan *scan, uint32_t position)
{
    const Table *table = scan->table;

    for (uint32_t i = 0; i < table->indexes_count; i++) {
        for (uint32_t part = 0; part < key_parts_count(table, table->indexes[i]); part++) {
            if (key_part_position(table, table->indexes[i], part) == position)
                return true;
        }
    }
    for (const ScanPartition *level = scan->partition; level; level = level->above) {
        if (level->surveyed) /* its keys are not known, and the survey must prune all it can */
            return true;
        for (uint32_t i = 0; i < level->key->columns_count; i++) {
            if (level->keys[i]->kind == EXPR_PARAM && level->keys[i]->param.at == position)
                return true;
        }
    }
    return false;
}

/* Whether the expression is a column that an index or a partition key below the plan contains. */
static bool is_searchable(Optimiser *o, const Plan *plan, const Expr *expr)
{
    uint32_t at = 0;

    while (expr->kind == EXPR_CAST)
        expr = expr->args[0];
    while (at < plan->columns_count && !expr_is_column(expr, plan->columns[at].id))
        at++;
    if (at == plan->columns_count)
        return false;
    if (plan->kind == PLAN_SCAN)
        return at < plan->columns_count - plan->scan.with_key &&
               is_key_part(&plan->scan, plan->scan.column_at[at]);
    if (plan->kind == PLAN_PROJECT)
        expr = plan->project.exprs.data[at];
    for (int i = 0; i < 2 && plan->children[i]; i++) {
        if (plan->kind == PLAN_SETOP)
            expr = plan_column_expr(o->scope, &plan->children[i]->columns[at]);
        if (is_searchable(o, plan->children[i], expr))
            return true;
    }
    return false;
}

/* VALUES (value) */
static Plan *as_row(Optimiser *o, Expr *value)
{
    Plan *row = plan_new(o->scope, PLAN_VALUES, 1);

    row->columns[0] = (PlanColumn){.id = column_new(o), .type = value->type, .name = "value"};
    row->values.rows_count = 1;
    row->values.rows = scope_new(o->scope, ExprList);
    array_push(o->scope, row->values.rows, value);
    return row;
}

/* (SELECT value) */
static Expr *as_subquery(Optimiser *o, Expr *value)
{
    Plan *row = as_row(o, value);
    Expr *subquery = expr_new(o->scope, EXPR_SUBQUERY, value->type, 0);

    subquery->subquery.kind = SUBQUERY_SCALAR;
    subquery->subquery.plan = row;
    subquery->subquery.is_stable = !expr_is_volatile(value);
    subquery->subquery.outputs = scope_new(o->scope, ColumnId);
    subquery->subquery.outputs[0] = row->columns[0].id;
    subquery->subquery.outputs_count = 1;
    return subquery;
}

Expr *barrier_value_of(Optimiser *o, const Plan *barrier, Expr **condition)
{
    int side = leakproof_but_for_value(*condition);
    Calls calls = {0};

    if (side < 0 || expr_varies(*condition))
        return NULL;
    Expr *value = (*condition)->args[side];
    expr_walk(value, note_call, &calls);
    if (!calls.is_unsteady && !calls.is_unsteady_in_subquery)
        return value;
    /* As in PostgreSQL, a stable call is made only once if it bounds a search. */
    if (calls.is_unsteady && !is_searchable(o, barrier, (*condition)->args[!side]))
        return NULL;
    if (value->kind != EXPR_SUBQUERY || value->args_count) {
        value = as_subquery(o, value);
        *condition = expr_copy(o->scope, *condition);
        (*condition)->args[side] = value;
    }
    if (o->run_once == NULL)
        o->run_once = u64map_new(o->scope);
    u64map_put(o->run_once, (uintptr_t)value->subquery.plan, value);
    return value;
}

static bool find_correlated(void *found, Expr *expr)
{
    *(bool *)found |= expr->kind == EXPR_SUBQUERY && expr->subquery.outer_count > 0;
    return true;
}

Plan *barrier_value_as_row(Optimiser *o, const Plan *barrier, Expr **condition)
{
    if ((*condition)->kind != EXPR_FUNC && (*condition)->kind != EXPR_ANY)
        return NULL;
    IdSet own = idset_of_plan(o->scope, barrier);

    for (uint32_t side = 0; (*condition)->args_count == 2 && side < 2; side++) {
        Expr *value = (*condition)->args[side];
        bool is_correlated = false;

        expr_walk(value, find_correlated, &is_correlated);
        if (!is_correlated || expr_uses(o, value, &own) || expr_is_volatile(value) ||
            !is_searchable(o, barrier, (*condition)->args[!side]))
            continue;
        Plan *row = as_row(o, value);
        Expr *compared = expr_copy(o->scope, *condition);

        compared->args[side] = plan_column_expr(o->scope, row->columns);
        if (!expr_is_leakproof(compared))
            return NULL;
        estimate_node(o, row);
        *condition = compared;
        return row;
    }
    return NULL;
}
