// SPDX-License-Identifier: Apache-2.0
//
// Conditions pushed into what is no block of joins: through projections, aggregates (where they are
// about groups), set operations, sorts; into scans; and what cannot go further is a filter.
#include "sql/optimise/barrier_value.h"
#include "sql/optimise/one_time.h"
#include "sql/optimise/paths/early.h"
#include "sql/optimise/unnest/lateral_asof.h"
#include "sql/plan/effects.h"
#include "sql/plan/leakproof.h"
#include "sql/plan/row_order.h"
#include "types/compare.h"

#define BARRIER_GATES_MAX 8u

typedef struct LeafPush {
    Optimiser *o;
    Plan *plan;
    ExprList below[2]; /* for the children */
    ExprList above;
    ExprList gates;     /* values to compute before the node runs */
    ARRAY(Plan *) rows; /* the same for values that the node reads as columns of a lateral join */
} LeafPush;

static void push_above(LeafPush *p, const ExprList *conds)
{
    list_append(p->o->scope, &p->above, conds);
}

static void push_all_below(LeafPush *p, const ExprList *conds)
{
    for (uint32_t i = 0; i < conds->count; i++) {
        bool stays = expr_is_volatile(conds->data[i]);
        array_push(p->o->scope, stays ? &p->above : &p->below[0], conds->data[i]);
    }
}

/* A table with its partitions, children or policies, or a projection of one. */
static bool is_of_table(const Plan *plan)
{
    while (plan->kind == PLAN_PROJECT && !node_is_volatile(plan) && !node_is_partial(plan))
        plan = plan->children[0];
    return plan->kind == PLAN_SCAN || (plan->kind == PLAN_SETOP && plan->setop.of_partitions) ||
           (plan->kind == PLAN_LIMIT && plan->limit.is_barrier);
}

/* Columns given under other names or computed: conditions in terms of what is below. `pure`: the
   columns that may be replaced so. */
static void push_substituted(LeafPush *p, const ExprList *conds, const U64Map *map,
                             const IdSet *pure, int child)
{
    IdSet fixed = idset_of_plan(p->o->scope, p->plan);

    idset_subtract(&fixed, pure);
    for (uint32_t i = 0; i < conds->count; i++) {
        Expr *cond = conds->data[i];
        IdSet used = idset_of_expr(p->o->scope, cond);
        /* Partitions share the one run of a locking subquery. */
        bool moves = !expr_is_volatile(cond) || (!expr_varies(cond) && is_of_table(p->plan));
        if (moves && !idset_overlaps(&used, &fixed))
            array_push(p->o->scope, &p->below[child], expr_substitute(p->o, cond, map));
        else if (child == 0)
            array_push(p->o->scope, &p->above, cond);
    }
}

static void push_through_exprs(LeafPush *p, const ExprList *conds, const ExprList *exprs)
{
    U64Map *map = u64map_new(p->o->scope);
    IdSet pure = {0};

    for (uint32_t i = 0; i < exprs->count; i++) {
        Expr *expr = exprs->data[i];
        bool set = expr->kind == EXPR_FUNC && expr->func.info->set;
        if (expr_is_volatile(expr) || expr_has_subquery(expr) || set)
            continue;
        u64map_put(map, p->plan->columns[i].id, expr);
        idset_add(p->o->scope, &pure, p->plan->columns[i].id);
    }
    push_substituted(p, conds, map, &pure, 0);
}

static void push_through_setop(LeafPush *p, const ExprList *conds)
{
    IdSet pure = idset_of_plan(p->o->scope, p->plan);

    for (int child = 0; child < 2; child++) {
        U64Map *map = u64map_new(p->o->scope);
        const Plan *side = p->plan->children[child];
        for (uint32_t i = 0; i < p->plan->columns_count; i++)
            u64map_put(map, p->plan->columns[i].id,
                       plan_column_expr(p->o->scope, &side->columns[i]));
        push_substituted(p, conds, map, &pure, child);
    }
}

/* Conditions on the columns that rows are told apart by pass DISTINCT ON. */
static void push_through_distinct(LeafPush *p, const ExprList *conds)
{
    U64Map *map = u64map_new(p->o->scope);
    IdSet pure = {0};

    if (p->plan->distinct.on.count == 0) {
        push_all_below(p, conds);
        return;
    }
    for (uint32_t i = 0; i < p->plan->distinct.on.count; i++) {
        Expr *key = p->plan->distinct.on.data[i];
        if (key->kind != EXPR_COLUMN)
            continue;
        u64map_put(map, key->column.id, key);
        idset_add(p->o->scope, &pure, key->column.id);
    }
    push_substituted(p, conds, map, &pure, 0);
}

/* Conditions on columns that every window's rows share drop whole partitions. */
static void push_through_window(LeafPush *p, const ExprList *conds)
{
    U64Map *map = u64map_new(p->o->scope);
    IdSet pure = {0};

    for (uint32_t i = 0; i < p->plan->window.partition_count; i++) {
        Expr *key = p->plan->window.keys[i].expr;
        if (key->kind != EXPR_COLUMN)
            continue;
        u64map_put(map, key->column.id, key);
        idset_add(p->o->scope, &pure, key->column.id);
    }
    push_substituted(p, conds, map, &pure, 0);
}

/* As in PostgreSQL, rows that a condition outside a locking subquery rejects are not locked. The
   condition also stays above, where it tests the newer version of a row that was waited for. */
static void push_through_lock(LeafPush *p, const ExprList *conds)
{
    for (uint32_t i = 0; i < conds->count; i++) {
        if (!expr_is_volatile(conds->data[i]) && !expr_has_subquery(conds->data[i]))
            array_push(p->o->scope, &p->below[0], expr_copy(p->o->scope, conds->data[i]));
    }
    push_above(p, conds);
}

/* A value that failed only when a hidden row reached it would reveal that row. So a gate computes
   it first, unless a condition that reads no row may be there to prevent its failure. */
static void push_through_barrier(LeafPush *p, const ExprList *conds)
{
    IdSet own = idset_of_plan(p->o->scope, p->plan);
    bool may_gate = !paths_are_off(p->o);

    for (uint32_t i = 0; i < conds->count; i++)
        may_gate &= expr_uses(p->o, conds->data[i], &own);
    for (uint32_t i = 0; i < conds->count; i++) {
        Expr *cond = conds->data[i];
        bool passes = expr_is_leakproof(cond);
        Expr *value = !passes && may_gate && p->gates.count < BARRIER_GATES_MAX
                          ? barrier_value_of(p->o, p->plan, &cond)
                          : NULL;
        Plan *row = !passes && !value && may_gate && p->rows.count < BARRIER_GATES_MAX
                        ? barrier_value_as_row(p->o, p->plan, &cond)
                        : NULL;
        if (value)
            array_push(p->o->scope, &p->gates, value);
        if (row)
            array_push(p->o->scope, &p->rows, row);
        array_push(p->o->scope, passes || value || row ? &p->below[0] : &p->above, cond);
    }
}

// --- joins that are no part of a block ---------------------------------------------------------

/* FULL: NULLs of a side that nobody lets pass need not be made. */
static bool simplify_full(LeafPush *p, const ExprList *conds)
{
    Plan *plan = p->plan;
    IdSet left = idset_of_plan(p->o->scope, plan->children[0]);
    IdSet right = idset_of_plan(p->o->scope, plan->children[1]);
    bool needs_left = false, needs_right = false;

    if (plan->join.type != JOIN_FULL)
        return false;
    for (uint32_t i = 0; i < conds->count; i++) {
        needs_left |= condition_rejects_nulls(p->o, conds->data[i], &left);
        needs_right |= condition_rejects_nulls(p->o, conds->data[i], &right);
    }
    if (!needs_left && !needs_right)
        return false;
    plan->join.type = needs_left && needs_right ? JOIN_INNER : JOIN_LEFT;
    if (needs_right && !needs_left) {
        Plan *first = plan->children[0];
        plan->children[0] = plan->children[1];
        plan->children[1] = first;
    }
    return true;
}

/* A lateral right side does not run for the rows that ON rejects by the left side alone. */
static void push_own_conditions(LeafPush *p)
{
    ExprList *conditions = &p->plan->join.conditions, rest = {0};
    IdSet right = idset_of_plan(p->o->scope, p->plan->children[1]);

    for (uint32_t i = 0; i < conditions->count; i++) {
        Expr *cond = conditions->data[i];
        bool stays = expr_is_volatile(cond) || expr_uses(p->o, cond, &right);

        array_push(p->o->scope, stays ? &rest : &p->below[0], cond);
    }
    *conditions = rest;
}

typedef struct MergedColumn {
    const Expr *equality; /* of the join */
    int side;             /* the argument of it that replaces their COALESCE */
} MergedColumn;

static Expr *unmerge(void *arg, Expr *expr)
{
    const MergedColumn *merged = arg;
    Expr *const *keys = merged->equality->args;

    if (expr->kind != EXPR_COALESCE || expr->args_count != 2)
        return expr;
    for (int i = 0; i < 2; i++) {
        if (expr_equal(expr_without_text_cast(expr->args[0]), expr_without_text_cast(keys[i])) &&
            expr_equal(expr_without_text_cast(expr->args[1]), expr_without_text_cast(keys[!i])) &&
            type_equal(expr->args[0]->type, expr->type) &&
            type_equal(expr->args[1]->type, expr->type))
            return expr->args[i != merged->side];
    }
    return expr;
}

/* FULL JOIN … USING: two rows that match have the merged column's value both, and a row without a
   match has it alone. So a condition on nothing but that value holds for each side's own column. */
static void push_merged(LeafPush *p, Expr *cond, const Expr *equality)
{
    Optimiser *o = p->o;
    IdSet sides[] = {idset_of_plan(o->scope, p->plan->children[0]),
                     idset_of_plan(o->scope, p->plan->children[1])};
    Expr *inner, *outer, *own[2];

    if (predicate_compare(equality) != COMPARE_EQ || expr_is_volatile(equality) ||
        !condition_separates(o, equality, &sides[0], &inner, &outer) ||
        !expr_uses(o, outer, &sides[1]))
        return;
    /* Equal values such as 1.0 and 1.00 must not be told apart. */
    bool only_compares = (predicate_compare(cond) != COMPARE_NONE || cond->kind == EXPR_IN) &&
                         cond->args[0]->kind == EXPR_COALESCE;
    for (uint32_t i = 1; only_compares && i < cond->args_count; i++)
        only_compares = !expr_uses(o, cond->args[i], &sides[0]);
    if (!only_compares && !type_has_one_form(inner->type))
        return;
    for (int side = 0; side < 2; side++) {
        MergedColumn merged = {equality, (equality->args[0] == inner) == side};
        own[side] = expr_rewrite(o->scope, cond, unmerge, &merged);
        if (expr_uses(o, own[side], &sides[!side]) || !expr_uses(o, own[side], &sides[side]))
            return;
    }
    for (int side = 0; side < 2; side++)
        array_push(o->scope, &p->below[side], own[side]);
}

static void push_into_full_join(LeafPush *p, const ExprList *conds)
{
    const ExprList *equalities = &p->plan->join.conditions;

    push_above(p, conds);
    for (uint32_t i = 0; i < conds->count && !paths_are_off(p->o); i++) {
        Expr *cond = conds->data[i];
        if (expr_is_volatile(cond) || expr_is_partial(cond) || expr_is_costly(cond) ||
            expr_has_subquery(cond))
            continue;
        for (uint32_t k = 0; k < equalities->count; k++)
            push_merged(p, cond, equalities->data[k]);
    }
}

static void push_into_join(LeafPush *p, const ExprList *conds)
{
    Plan *plan = p->plan;
    /* Without one of its right rows, an as-of join would choose another. */
    JoinType type = plan->kind == PLAN_ASOF_JOIN ? JOIN_LEFT : plan->join.type;
    IdSet left = idset_of_plan(p->o->scope, plan->children[0]);
    IdSet others = idset_of_plan(p->o->scope, plan);

    idset_subtract(&others, &left);
    for (uint32_t i = 0; i < conds->count; i++) {
        Expr *cond = conds->data[i];
        IdSet used = idset_of_expr(p->o->scope, cond);
        bool volatile_cond = expr_is_volatile(cond);
        if (!volatile_cond && !idset_overlaps(&used, &others))
            array_push(p->o->scope, &p->below[0], cond);
        else if (type == JOIN_INNER && !volatile_cond && !idset_overlaps(&used, &left))
            array_push(p->o->scope, &p->below[1], cond);
        else
            array_push(p->o->scope, &p->above, cond);
    }
    if (type == JOIN_INNER && plan->join.dependent)
        push_own_conditions(p);
}

// --- by kind -----------------------------------------------------------------------------------

static void split(LeafPush *p, const ExprList *conds)
{
    Plan *plan = p->plan;

    switch (plan->kind) {
    case PLAN_PROJECT: push_through_exprs(p, conds, &plan->project.exprs); break;
    case PLAN_PROJECT_SET: push_through_exprs(p, conds, &plan->project_set.exprs); break;
    case PLAN_AGGREGATE:
        if (plan->aggregate.groups.count && plan->aggregate.sets_count == 0)
            push_through_exprs(p, conds, &plan->aggregate.groups);
        else
            push_above(p, conds);
        break;
    case PLAN_DISTINCT: push_through_distinct(p, conds); break;
    case PLAN_SORT:
        if (plan->sort.limit || plan->sort.offset)
            push_above(p, conds);
        else
            push_all_below(p, conds);
        break;
    case PLAN_LIMIT:
        if (!plan->limit.offset && one_time_is_gate(plan->limit.limit)) {
            push_all_below(p, conds);
            break;
        }
        (plan->limit.is_barrier ? push_through_barrier : push_above)(p, conds);
        break;
    case PLAN_LOCK_ROWS: push_through_lock(p, conds); break;
    case PLAN_SETOP: push_through_setop(p, conds); break;
    case PLAN_WINDOW: push_through_window(p, conds); break;
    case PLAN_CTE: list_append(p->o->scope, &p->below[1], conds); break;
    case PLAN_ASOF_JOIN:
    case PLAN_JOIN:
        if (plan->join.type == JOIN_FULL)
            push_into_full_join(p, conds);
        else
            push_into_join(p, conds);
        break;
    case PLAN_SCAN:
        for (uint32_t i = 0; i < conds->count; i++) {
            bool stays = expr_varies(conds->data[i]) || /* BIND-4 */
                         (plan->scan.is_protected && !expr_may_join_policy(conds->data[i]));
            array_push(p->o->scope, stays ? &p->above : &plan->scan.filters, conds->data[i]);
        }
        break;
    case PLAN_VIRTUAL:
        for (uint32_t i = 0; i < conds->count; i++) {
            if ((predicate_compare(conds->data[i]) != COMPARE_NONE ||
                 conds->data[i]->kind == EXPR_IN) &&
                !expr_has_subquery(conds->data[i]) && !expr_is_volatile(conds->data[i]))
                array_push(p->o->scope, &plan->virtual_table.filters, conds->data[i]);
        }
        push_above(p, conds);
        break;
    default: push_above(p, conds); break;
    }
}

/* The empty grouping set has a row even if there is no input. */
static bool has_empty_set(const AggregatePlan *aggregate)
{
    for (uint32_t i = 0; i < aggregate->sets_count; i++) {
        if (aggregate->sets[i] == 0)
            return true;
    }
    return aggregate->groups.count == 0;
}

/* Rows that nobody needs to look at: an empty input makes these nodes empty. */
static bool is_emptied(const Plan *plan)
{
    if (plan->children[0] == NULL || !plan_is_empty(plan->children[0]))
        return false;
    switch (plan->kind) {
    case PLAN_PROJECT:
    case PLAN_PROJECT_SET:
    case PLAN_DISTINCT:
    case PLAN_SORT:
    case PLAN_LIMIT:
    case PLAN_WINDOW:
    case PLAN_LOCK_ROWS: return true;
    case PLAN_AGGREGATE: return !has_empty_set(&plan->aggregate);
    default: return false;
    }
}

bool plan_is_positional(const Plan *plan)
{
    return plan->kind == PLAN_SETOP || plan->kind == PLAN_CTE || plan->kind == PLAN_RECURSIVE ||
           plan->kind == PLAN_MODIFY || plan->kind == PLAN_DISTINCT;
}

bool plan_names_its_inputs(const Plan *plan)
{
    PlanKind kind = plan->kind;

    return kind == PLAN_FILTER || kind == PLAN_PROJECT || kind == PLAN_JOIN ||
           kind == PLAN_AGGREGATE || kind == PLAN_SORT || kind == PLAN_LIMIT || kind == PLAN_WINDOW;
}

/* DISTINCT over rows that are distinct already. */
static bool is_idle_distinct(Optimiser *o, const Plan *plan)
{
    IdSet all = idset_of_plan(o->scope, plan);

    return plan->kind == PLAN_DISTINCT && plan->distinct.on.count == 0 &&
           plan_is_unique(o, plan->children[0], &all);
}

/* The plan, which runs only once the values of push_through_barrier have been computed. */
static Plan *after_values(const LeafPush *p, Plan *plan)
{
    Optimiser *o = p->o;

    for (uint32_t i = 0; i < p->rows.count; i++) {
        Plan *join = plan_new(o->scope, PLAN_JOIN, 0);

        join->children[0] = p->rows.data[i];
        join->children[1] = plan;
        join->join = (JoinPlan){.type = JOIN_INNER, .dependent = true};
        join_set_columns(o, join);
        estimate_node(o, join);
        plan = plan_shaped(o->scope, join, plan->columns, plan->columns_count);
    }
    for (uint32_t i = 0; i < p->gates.count; i++)
        plan = one_time_unless_null(o, plan, p->gates.data[i]);
    return plan;
}

Status push_leaf(Optimiser *o, Plan **slot, const ExprList *conditions)
{
    Status st = OK;
    Plan *plan = *slot;
    LeafPush p = {.o = o, .plan = plan};

    if (plan->kind == PLAN_JOIN && simplify_full(&p, conditions)) {
        PlanColumn *columns = plan->columns;
        join_set_columns(o, plan);
        TRY(push_conditions(o, slot, conditions));
        *slot = plan_shaped(o->scope, *slot, columns, plan->columns_count);
        goto done;
    }
    split(&p, conditions);
    for (int i = 0; i < 2; i++) {
        if (i == 1 && p.below[1].count == 0)
            TRY(lateral_as_asof_join(o, plan));
        if (plan->children[i] == NULL)
            continue;
        const PlanColumn *columns = plan->children[i]->columns; /* joins give themselves new ones */
        uint32_t count = plan->children[i]->columns_count;
        TRY(push_conditions(o, &plan->children[i], &p.below[i]));
        if (plan_is_positional(plan))
            plan->children[i] = plan_shaped(o->scope, plan->children[i], columns, count);
        if (i == 0 && (plan->kind == PLAN_CTE || plan->kind == PLAN_RECURSIVE))
            u64map_put(o->ctes, plan->cte.id, plan->children[0]);
    }
    if (plan->kind == PLAN_JOIN || plan->kind == PLAN_ASOF_JOIN)
        join_set_columns(o, plan);
    if (plan->kind == PLAN_AGGREGATE)
        early_min_max(o, plan);
    if (is_idle_distinct(o, plan))
        plan = plan->children[0];
    else if (plan->kind == PLAN_LIMIT)
        early_limit(o, plan);
    else
        estimate_node(o, plan);
    if (plan->kind == PLAN_WINDOW)
        plan = early_numbered(o, plan, &p.above);
    plan = prune_partitions(o, plan);
    if (!is_emptied(plan))
        plan = after_values(&p, plan);
    *slot = is_emptied(plan) ? plan_empty(o->scope, plan) : plan_filter(o->scope, plan, &p.above);
    if (p.above.count)
        estimate_node(o, *slot);
done:
    return st;
}
