// SPDX-License-Identifier: Apache-2.0
//
// Derives a recheck (sql/plan/recheck.h) from the nodes between a lock and the scans of its tables.
// Going up from each scan, it lists what depends on the scan's columns. Going down again, it drops
// the steps whose results nobody reads, and carries the columns of the others up to the lock.
#include "sql/optimise/locking/locking.h"

#include "sql/optimise/carry.h"
#include "sql/plan/ctid.h"
#include "sql/plan/effects.h"

typedef struct Deriver {
    Optimiser *o;
    const Table *const *tables;
    uint32_t tables_count;
    Recheck all;
    IdSet changed; /* columns that may differ from those of the first evaluation */
    /* On the nullable side of an outer join, as MERGE's target is: the conditions found there. A
       row that fails them is not dropped, but no longer matches. */
    ExprList *of_match;
    uint32_t found;
    bool failed;
} Deriver;

/* By table: the column that has its key at the node at hand; 0: it does not come from there. */
typedef struct Keys {
    ColumnId *ids;
    uint32_t count;
} Keys;

static bool works_by_row(const Plan *plan)
{
    return plan_can_carry(plan) && plan->kind != PLAN_WINDOW &&
           (plan->kind != PLAN_JOIN || plan->join.type != JOIN_FULL);
}

static void add_step(Deriver *d, RecheckStep step, const PlanColumn *column)
{
    if (column)
        step.column = plan_column_expr(d->o->scope, column);
    if (column && step.kind != RECHECK_KEEP)
        idset_add(d->o->scope, &d->changed, column->id);
    array_push(d->o->scope, &d->all.steps, step);
}

static bool is_affected(const Deriver *d, const Expr *expr)
{
    if (expr->kind == EXPR_COLUMN)
        return idset_has(&d->changed, expr->column.id);
    return expr_uses(d->o, expr, &d->changed);
}

// --- the steps ----------------------------------------------------------------------------------

/* A scan, or the partitions of a table, gives the table's columns, maybe the stamp, and the key.
 * Returns the key's position, or UINT32_MAX if the plan is no such source. */
static uint32_t source_key_at(const Plan *plan, const Table *table, ColumnId key)
{
    uint32_t at = table->columns_count;

    at += at < plan->columns_count && plan->columns[at].id != key;
    if (at >= plan->columns_count || plan->columns[at].id != key)
        return UINT32_MAX;
    bool is_source =
        plan->kind == PLAN_SCAN || (plan->kind == PLAN_SETOP && plan->setop.of_partitions) ||
        (plan->kind == PLAN_PROJECT && plan->project.exprs.data[at]->kind != EXPR_COLUMN);
    return is_source ? at : UINT32_MAX;
}

static void load_table(Deriver *d, const Plan *source, uint32_t at, uint32_t key_at)
{
    uint32_t count = d->tables[at]->columns_count;

    for (uint32_t i = 0; i <= key_at; i++) {
        uint32_t position = i < count ? i : count + (i != key_at);
        add_step(d, (RecheckStep){.kind = RECHECK_LOAD, .table = at, .position = position},
                 &source->columns[i]);
    }
    d->found++;
}

static bool is_uncorrelated(const Expr *expr)
{
    return expr->kind == EXPR_SUBQUERY && expr->subquery.outer_count == 0;
}

static bool is_equal_sign(const OperatorInfo *op)
{
    return op->means.compare == COMPARE_EQ;
}

/* The operand of `x IN (subquery)` or `x = (subquery)`, if it is a column; else NULL. */
static const Expr *column_matched(const Expr *condition)
{
    const Expr *operand = NULL;

    if (is_uncorrelated(condition) && condition->subquery.kind == SUBQUERY_ANY &&
        condition->args_count == 1 && is_equal_sign(condition->subquery.compare[0]))
        operand = condition->args[0];
    else if (predicate_compare(condition) == COMPARE_EQ &&
             is_uncorrelated(expr_uncast(condition->args[1])))
        operand = condition->args[0];
    operand = operand ? expr_uncast(operand) : NULL;
    return operand && operand->kind == EXPR_COLUMN ? operand : NULL;
}

static bool names_version(const Deriver *d, const Expr *condition);

static bool any_names_version(const Deriver *d, Expr *const *conditions, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (names_version(d, conditions[i]))
            return true;
    }
    return false;
}

/* Whether such a condition leaves the subquery without rows. */
static bool requires_version(const Deriver *d, const Plan *plan)
{
    const ExprList *conditions = NULL;

    if (plan->kind == PLAN_FILTER)
        conditions = &plan->filter.conditions;
    else if (plan->kind == PLAN_JOIN && plan->join.type == JOIN_INNER)
        conditions = &plan->join.conditions;
    else if (plan->kind != PLAN_PROJECT && plan->kind != PLAN_LIMIT && plan->kind != PLAN_SORT)
        return false;
    return (conditions && any_names_version(d, conditions->data, conditions->count)) ||
           requires_version(d, plan->children[0]) ||
           (plan->children[1] && requires_version(d, plan->children[1]));
}

/* Whether the condition holds only if this operand equals some value. */
static bool is_equated(const Expr *condition, uint32_t at)
{
    switch (condition->kind) {
    case EXPR_IN: return at == 0 && !condition->test.negated;
    case EXPR_ANY: return at == 0 && is_equal_sign(condition->func.op);
    case EXPR_DISTINCT: return condition->test.negated;
    case EXPR_SUBQUERY:
        return condition->subquery.kind == SUBQUERY_ANY &&
               is_equal_sign(condition->subquery.compare[at]);
    default: return predicate_compare(condition) == COMPARE_EQ;
    }
}

/* In PostgreSQL a ctid names one version of a row, so it matches no newer one. */
static bool names_version(const Deriver *d, const Expr *condition)
{
    if (condition->kind == EXPR_AND)
        return any_names_version(d, condition->args, condition->args_count);
    for (uint32_t i = 0; i < condition->args_count; i++) {
        const Expr *operand = condition->args[i];
        while (operand->kind == EXPR_CAST)
            operand = operand->args[0];
        if (ctid_is_call(operand) && is_affected(d, operand) && is_equated(condition, i))
            return true;
    }
    return condition->kind == EXPR_SUBQUERY &&
           (condition->subquery.kind == SUBQUERY_EXISTS ||
            condition->subquery.kind == SUBQUERY_ANY) &&
           requires_version(d, condition->subquery.plan);
}

/* Under NOT the key is compared: a row that a statement means to keep is kept. */
static Expr *for_newer_version(const Deriver *d, Expr *condition)
{
    if (names_version(d, condition))
        return expr_bool(d->o->scope, false);
    if (condition->kind != EXPR_OR && condition->kind != EXPR_AND)
        return condition;
    Expr *copy = expr_new(d->o->scope, condition->kind, condition->type, condition->args_count);
    for (uint32_t i = 0; i < copy->args_count; i++)
        copy->args[i] = for_newer_version(d, condition->args[i]);
    return memcmp(copy->args, condition->args, copy->args_count * sizeof(Expr *)) != 0 ? copy
                                                                                       : condition;
}

static void add_condition(Deriver *d, RecheckStep step)
{
    Expr *first = step.value;

    step.value = d->tables_count == 1 ? for_newer_version(d, first) : first;
    step.is_rewritten = step.value != first;
    add_step(d, step, NULL);
}

/* PostgreSQL compares with the same row of the subquery again, so the subquery need not run. */
static void add_test(Deriver *d, Expr *condition)
{
    const Expr *column = column_matched(condition);

    if (d->of_match) {
        array_push(d->o->scope, d->of_match, condition);
        return;
    }
    if (column)
        add_step(d, (RecheckStep){.kind = RECHECK_KEEP},
                 &(PlanColumn){column->column.id, column->type, column->column.name});
    else
        add_condition(d, (RecheckStep){.kind = RECHECK_TEST, .value = condition});
}

static void add_tests(Deriver *d, const ExprList *conditions)
{
    ExprList conjuncts = {0};

    for (uint32_t i = 0; i < conditions->count; i++)
        expr_conjuncts(d->o->scope, conditions->data[i], &conjuncts);
    for (uint32_t i = 0; i < conjuncts.count; i++) {
        if (is_affected(d, conjuncts.data[i]))
            add_test(d, conjuncts.data[i]);
    }
}

/* `inner`: the conditions of the nullable side, if any of it was repeated. They come first, since
   policies may be among them. */
static void add_outer_join(Deriver *d, const Plan *join, const ExprList *inner)
{
    const Plan *nullable = join->children[join->join.type == JOIN_LEFT];
    ExprList all = {0};

    if (inner)
        list_append(d->o->scope, &all, inner);
    list_append(d->o->scope, &all, &join->join.conditions);
    Expr *condition = expr_and(d->o->scope, all.data, all.count);
    if (condition == NULL || (!inner && !is_affected(d, condition)))
        return;
    add_condition(d, (RecheckStep){.kind = RECHECK_MATCH, .value = condition});
    for (uint32_t i = 0; i < nullable->columns_count; i++)
        add_step(d, (RecheckStep){.kind = RECHECK_NULLIFY}, &nullable->columns[i]);
}

static void add_projection(Deriver *d, const Plan *project)
{
    for (uint32_t i = 0; i < project->columns_count; i++) {
        Expr *value = project->project.exprs.data[i];
        if (expr_is_column(value, project->columns[i].id))
            continue;
        if (is_affected(d, value) || (expr_is_volatile(value) && !expr_has_subquery(value)))
            add_step(d, (RecheckStep){.kind = RECHECK_ASSIGN, .value = value},
                     &project->columns[i]);
    }
}

/* PostgreSQL merges such a subquery into its parent, and so evaluates it again. Of any other it
   keeps the row. */
static bool is_merged(const Plan *plan)
{
    switch (plan->kind) {
    case PLAN_VALUES: return plan->values.rows_count == 1;
    case PLAN_PROJECT:
    case PLAN_FILTER: return !plan_follows_summary(plan);
    case PLAN_JOIN: return plan->join.type == JOIN_INNER;
    default: return false;
    }
}

/* Repeats what a LATERAL subquery without locked tables computes from the changed columns, and
   lists its conditions. */
static void add_lateral(Deriver *d, const Plan *plan, ExprList *conditions)
{
    if (!is_merged(plan))
        return;
    for (int i = 0; i < 2 && plan->children[i]; i++)
        add_lateral(d, plan->children[i], conditions);
    if (plan->kind == PLAN_PROJECT)
        add_projection(d, plan);
    else if (plan->kind != PLAN_VALUES)
        list_append(d->o->scope, conditions,
                    plan->kind == PLAN_JOIN ? &plan->join.conditions : &plan->filter.conditions);
    for (uint32_t i = 0; plan->kind == PLAN_VALUES && i < plan->columns_count; i++) {
        Expr *value = plan->values.rows[0].data[i];
        if (is_affected(d, value))
            add_step(d, (RecheckStep){.kind = RECHECK_ASSIGN, .value = value}, &plan->columns[i]);
    }
}

static bool any_is_affected(const Deriver *d, const ExprList *exprs)
{
    for (uint32_t i = 0; i < exprs->count; i++) {
        if (is_affected(d, exprs->data[i]))
            return true;
    }
    return false;
}

/* The keys as the child knows them. False if it has none of them. */
static bool keys_below(Deriver *d, const Plan *plan, const Plan *child, const Keys *keys, Keys *out)
{
    bool has_any = false;

    *out = (Keys){scope_new_array(d->o->scope, ColumnId, keys->count), keys->count};
    for (uint32_t i = 0; i < keys->count; i++) {
        ColumnId id = keys->ids[i];
        if (id && plan->kind == PLAN_PROJECT) {
            const Expr *value = plan->project.exprs.data[plan_column(plan, id) - plan->columns];
            id = value->kind == EXPR_COLUMN ? value->column.id : 0;
        }
        out->ids[i] = id && plan_column(child, id) ? id : 0;
        has_any |= out->ids[i] != 0;
    }
    return has_any;
}

static void derive(Deriver *d, const Plan *plan, const Keys *keys)
{
    Keys below;
    ExprList inner = {0};
    bool repeats_inner = false;

    for (uint32_t i = 0; i < keys->count; i++) {
        uint32_t key_at =
            keys->ids[i] ? source_key_at(plan, d->tables[i], keys->ids[i]) : UINT32_MAX;
        if (key_at != UINT32_MAX) {
            load_table(d, plan, i, key_at);
            if (plan->kind == PLAN_SCAN) /* the conditions of its policies */
                add_tests(d, &plan->scan.filters);
            return;
        }
    }
    d->failed |= !works_by_row(plan);
    for (int i = 0; i < 2 && !d->failed; i++) {
        if (plan->children[i] && keys_below(d, plan, plan->children[i], keys, &below)) {
            ExprList *outer = d->of_match;
            if (plan->kind == PLAN_JOIN && join_side_is_optional(plan, i))
                d->of_match = &inner;
            derive(d, plan->children[i], &below);
            d->of_match = outer;
            repeats_inner |= inner.count > 0;
        } else if (i == 1 && plan->kind == PLAN_JOIN && !plan_is_volatile(plan->children[1])) {
            uint32_t steps = d->all.steps.count;
            add_lateral(d, plan->children[1], &inner);
            repeats_inner |= d->all.steps.count > steps || any_is_affected(d, &inner);
        }
    }
    if (plan->kind == PLAN_JOIN && plan->join.type == JOIN_INNER)
        add_tests(d, &inner);
    if (plan->kind == PLAN_PROJECT)
        add_projection(d, plan);
    else if (plan->kind == PLAN_FILTER)
        add_tests(d, &plan->filter.conditions);
    else if (plan->kind == PLAN_JOIN && plan->join.type == JOIN_INNER)
        add_tests(d, &plan->join.conditions);
    else if (plan->kind == PLAN_JOIN)
        add_outer_join(d, plan, repeats_inner ? &inner : NULL);
}

// --- their columns ------------------------------------------------------------------------------

static Recheck *keep_needed(Deriver *d, Plan *input)
{
    Scope *scope = d->o->scope;
    IdSet needed = idset_of_plan(scope, input);
    bool *keeps = scope_new_array(scope, bool, d->all.steps.count + 1), nullifies = false;
    Recheck *recheck = scope_new(scope, Recheck);

    for (uint32_t i = d->all.steps.count; i-- > 0;) {
        const RecheckStep *step = &d->all.steps.data[i];
        if (step->kind == RECHECK_MATCH)
            keeps[i] = nullifies;
        else
            keeps[i] = step->kind == RECHECK_TEST || step->kind == RECHECK_KEEP ||
                       idset_has(&needed, step->column->column.id);
        nullifies = step->kind == RECHECK_NULLIFY && (nullifies || keeps[i]);
        if (keeps[i] && step->column)
            idset_add(scope, &needed, step->column->column.id);
        if (keeps[i] && step->value)
            idset_add_expr(scope, &needed, step->value);
    }
    for (ColumnId id = idset_next(&needed, 0); id; id = idset_next(&needed, id))
        plan_carry(d->o, input, id);
    for (uint32_t i = 0; i < d->all.steps.count; i++) {
        RecheckStep step = d->all.steps.data[i];
        if (!keeps[i])
            continue;
        step.value = step.value ? expr_copy(scope, step.value) : NULL;
        array_push(scope, &recheck->steps, step);
    }
    return recheck;
}

Recheck *recheck_plan(Optimiser *o, Plan *node, const Table *const *tables, const ColumnId *keys,
                      uint32_t count)
{
    Deriver d = {.o = o, .tables = tables, .tables_count = count};

    derive(&d, node->children[0], &(Keys){(ColumnId *)keys, count});
    return d.failed || d.found != count ? NULL : keep_needed(&d, node->children[0]);
}
