// SPDX-License-Identifier: Apache-2.0
//
// Reading in the order of an index is fast if the wanted rows come soon, and very slow if they do
// not. Estimates often cannot tell: they take conditions to be independent, and under a policy they
// know no values. So where the order did not seem to pay, it is attempted all the same, with a
// budget that is a small share of the other plan's cost (SETOP_ATTEMPT). Where it was chosen on a
// guess, it gets a budget too. See early.h.
#include "sql/optimise/paths/early.h"

#include "sql/optimise/access.h"
#include "sql/optimise/condition_order.h"
#include "sql/plan/effects.h"

#include <math.h>

/* Work is in the units of exec/budget.h. This many are about a seventh of a unit of cost. */
#define WORK_PER_COST       5.0
#define WORK_OF_ROW         100.0  /* from one relation, if no row is rejected */
#define WORK_OF_SCAN        400.0  /* of starting one */
#define WORK_OF_BATCH       2048.0 /* which a scan in no order may read at once */
#define WORK_PER_GUESS      25.0   /* about twice what a guessed unit of cost should take */
#define WORK_MAX            1e8
/* Of the rows, which an attempt may read to spare calls of routines. */
#define ROUTINE_READ_SHARE  0.125
/* Work in shards also waits for round trips. */
#define REMOTE_WORK_DIVISOR 4.0
/* Under a policy, a dearer plan may gather far more rows from shards than it expects. */
#define REMOTE_DOUBT_COST   400.0
/* Estimates from statistics are seldom further off. */
#define DOUBT_MAX           30.0
/* With so many times the average's rows, a value is common. One row in so many may then match. */
#define SKEW_FACTOR         20.0
#define SKEW_READ_FACTOR    10.0
/* A plan that takes so many times its guessed work has met a common value. */
#define COMMON_FACTOR       2.0
/* A search gives up after so many times the rows that should precede a value that exists. */
#define SEARCH_FACTOR       4.0
#define GUESS_ROWS_MIN      1000.0
/* A few milliseconds: what look-ups may waste for a tenant that turns out to be small. */
#define TENANT_DOUBT_MAX    4000.0
/* Of a join that may reject all rows. Below it, a second plan is not worth its planning. */
#define RUINOUS_COST        1e7
#define ATTEMPT_ROWS_MAX    10000.0
/* Tests have few rows, and some of their attempts should fail too. */
#define FORCED_WORK         2500.0

typedef struct Inventory {
    Optimiser *o;
    double scans, relations;
    double routine_work;  /* that an attempt may take because it could spare calls of routines */
    double tenant_factor; /* a large tenant has roughly so many times the average's rows */
    bool is_protected, is_remote, is_skewed;
} Inventory;

static bool find_skewed(void *arg, Expr *expr)
{
    Inventory *all = arg;
    const ColumnOrigin *origin =
        expr->kind == EXPR_COLUMN ? column_origin(all->o, expr->column.id) : NULL;

    if (origin == NULL || origin->hidden_skew <= SKEW_FACTOR)
        return true;
    all->is_skewed = true;
    all->tenant_factor = MAX(all->tenant_factor, tenant_share(origin) * origin->distinct);
    return true;
}

/* A budget does not count the calls, so it must end well before the order does. */
static void note_routines(Inventory *all, const ExprList *conditions, double rows)
{
    double each = conditions_routines_cost(all->o, conditions, NULL) * WORK_PER_GUESS;

    all->routine_work += rows * MIN(each, WORK_OF_ROW * ROUTINE_READ_SHARE);
}

static void take_inventory(Inventory *all, const Plan *plan)
{
    all->relations += plan->kind == PLAN_JOIN;
    for (int i = 0; i < 2 && plan->children[i]; i++)
        take_inventory(all, plan->children[i]);
    if (plan->kind == PLAN_FILTER)
        note_routines(all, &plan->filter.conditions, plan->children[0]->rows_estimate);
    if (plan->kind != PLAN_SCAN)
        return;
    if (all->o->statement->runs_routines && access_reads_all(all->o, plan))
        note_routines(all, &plan->scan.filters, table_size(all->o, plan->scan.table)->rows);
    all->scans++;
    all->is_protected |= plan->scan.is_protected;
    all->is_remote |= relation_is_sharded(plan->scan.table->relation_id);
    for (uint32_t i = 0; plan->scan.is_protected && i < plan->scan.filters.count; i++)
        expr_walk(plan->scan.filters.data[i], find_skewed, all);
    if (!plan->scan.is_protected || plan->scan.bounds.equal_count != 1)
        return;
    /* An index join looks up this column, as for a policy with a table of members. */
    uint32_t position = key_part_position(plan->scan.table, plan->scan.index, 0);
    for (uint32_t i = 0; i + plan->scan.with_key < plan->columns_count; i++) {
        if (plan->scan.column_at[i] == position)
            find_skewed(all, plan_column_expr(all->o->scope, &plan->columns[i]));
    }
}

double early_tenant_doubt(Optimiser *o, const Plan *plan)
{
    Inventory all = {.o = o};

    if (plan->rows_estimate < GUESS_ROWS_MIN)
        return 0;
    take_inventory(&all, plan);
    if (!all.is_protected || !(all.is_skewed || all.is_remote))
        return 0;
    double each = all.is_remote ? COST_REMOTE_ROW : SKEW_READ_FACTOR * COST_SCAN_ROW;
    return MIN(plan->rows_estimate * each, TENANT_DOUBT_MAX);
}

static double least_work(const Inventory *all, const Goal *goal)
{
    return goal->rows * all->relations * WORK_OF_ROW + all->scans * WORK_OF_SCAN;
}

/* An extreme or else any row of its group (early_extreme.c), which is no larger than their union.
 */
static bool looks_for_any_row(const Plan *plan)
{
    return plan->setop.op == SETOP_ENOUGH && plan->children[1]->kind == PLAN_LIMIT &&
           !early_reads_shards(plan);
}

bool early_can_repeat(const Plan *plan)
{
    if (plan == NULL)
        return true;
    switch (plan->kind) {
    case PLAN_SCAN:
    case PLAN_VALUES:
    case PLAN_FILTER:
    case PLAN_PROJECT:
    case PLAN_JOIN:
    case PLAN_AGGREGATE:
    case PLAN_DISTINCT:
    case PLAN_WINDOW:
    case PLAN_SORT:
    case PLAN_LIMIT: break;
    case PLAN_SETOP: /* alternatives within alternatives would double at each level */
        if (setop_chooses(plan->setop.op) && !looks_for_any_row(plan))
            return false;
        break;
    default: return false;
    }
    return early_can_repeat(plan->children[0]) && early_can_repeat(plan->children[1]);
}

static void expect_early_end(Plan *plan)
{
    if (plan->kind == PLAN_SCAN)
        plan->scan.stops_early |= plan->scan.is_ordered;
    for (int i = 0; i < 2 && plan->children[i]; i++)
        expect_early_end(plan->children[i]);
}

static Plan *attempt_before(Optimiser *o, Plan *first, double work, Plan *otherwise)
{
    Plan *copy = plan_clone(
        o, plan_shaped(o->scope, first, otherwise->columns, otherwise->columns_count), NULL);

    origins_note(o, copy);
    columns_note_read(o, copy);
    expect_early_end(copy);
    Plan *either = early_try_before(o, SETOP_ATTEMPT, copy, otherwise);
    either->setop.work = (uint32_t)MIN(work, WORK_MAX);
    return either;
}

/* Whether a policy's table is read through an index, so that the cost depends on the tenant. */
static bool searches_tenant(Optimiser *o, const Plan *plan)
{
    if (plan == NULL)
        return false;
    if (plan->kind == PLAN_SCAN)
        return plan->scan.is_protected && !access_reads_all(o, plan);
    return searches_tenant(o, plan->children[0]) || searches_tenant(o, plan->children[1]);
}

/* The plan for a tenant that has proved larger than estimated. */
static Plan *for_common_value(Optimiser *o, Plan *plan)
{
    Plan *changed = NULL;

    if (plan->kind == PLAN_SCAN && plan->scan.is_protected)
        changed = access_adaptive_copy(o, plan);
    if (plan->children[0] && !plan->children[1]) {
        Plan *input = for_common_value(o, plan->children[0]);
        changed = input == plan->children[0] ? NULL : order_rebuild(o, plan, input);
    }
    return changed ? changed : plan;
}

/* The plan is as cheap as estimated unless a value is common, and then the order is likely to
   serve. So the plan is attempted too. If it fails, the order gets the budget of a tenant halfway,
   by ratio, between the average and the largest. */
static Plan *order_if_common(const Inventory *all, Plan *plan, Plan *few, double least, Plan *whole)
{
    double work = least * SKEW_READ_FACTOR;
    double of_plan = MAX(work / 2, plan->cost * WORK_PER_GUESS * COMMON_FACTOR);
    double of_order = MAX(work, plan->cost * all->tenant_factor * WORK_PER_COST);

    if (!all->is_remote)
        whole = for_common_value(all->o, whole);
    return attempt_before(all->o, plan, of_plan, attempt_before(all->o, few, of_order, whole));
}

Plan *early_add_attempt(Optimiser *o, Plan *plan, const Goal *goal)
{
    Inventory all = {.o = o, .relations = 1};
    bool is_forced = paths_are_forced(o);
    Goal hopeful = *goal;

    if (goal->rows > ATTEMPT_ROWS_MAX || !early_can_repeat(plan))
        return NULL;
    take_inventory(&all, plan);
    double least = least_work(&all, goal);
    double work = plan->cost * WORK_PER_COST / (all.is_remote ? REMOTE_WORK_DIVISOR : 1);
    work = MAX(work, all.routine_work);
    if (all.is_remote && all.is_protected && plan->cost > REMOTE_DOUBT_COST)
        work = MAX(work, 2 * least);
    bool seems_cheap = work < least && !is_forced;
    if (seems_cheap && !all.is_skewed)
        return NULL;
    hopeful.is_hopeful = true;
    Plan *few = early_cut(o, plan, &hopeful);
    if (few == NULL || !(is_forced || all.is_protected || few->cost < plan->cost * DOUBT_MAX))
        return NULL;
    /* With a sort of its own, each shard sends only its first rows. */
    Plan *top = all.is_remote ? early_cut_by_sort(o, plan, goal) : NULL, *whole = top ? top : plan;
    if (seems_cheap)
        return order_if_common(&all, plan, few, least, whole);
    if (is_forced)
        return attempt_before(o, few, FORCED_WORK, whole);
    if (all.is_skewed && !all.is_remote && searches_tenant(o, plan))
        whole = order_if_common(&all, plan, few, least, whole);
    else if (all.is_skewed) /* enough for the largest tenants, unless the plan takes less */
        work = MAX(work, MIN(least * SKEW_READ_FACTOR, plan->cost * WORK_PER_GUESS / 2));
    return attempt_before(o, few, work, whole);
}

bool early_doubts_tenant(Optimiser *o, const Plan *plan)
{
    Inventory all = {.o = o};

    take_inventory(&all, plan);
    return all.is_skewed && !all.is_remote && early_can_repeat(plan);
}

Plan *early_try_for_tenant(Optimiser *o, Plan *plan, Plan *few, double rows)
{
    Inventory all = {.o = o, .relations = 1};

    if (!early_can_repeat(few))
        return plan;
    take_inventory(&all, plan);
    double least = least_work(&all, &(Goal){.rows = rows}), work = plan->cost * WORK_PER_COST;
    Plan *whole = order_if_common(&all, plan, few, least, plan);

    /* For a very large tenant, the order ends long before the plan has spent its budget. */
    return work < least ? whole : attempt_before(o, few, work, whole);
}

bool early_is_guess(const Plan *stream)
{
    bool is_hidden = false, has_members = false;

    for (; stream->children[0]; stream = stream->children[0]) {
        is_hidden |= stream->kind == PLAN_LIMIT && stream->limit.is_barrier;
        has_members |= is_hidden && stream->kind == PLAN_JOIN && stream->join.type != JOIN_LEFT;
        if (stream->kind == PLAN_JOIN && stream->join.type != JOIN_LEFT &&
            stream->join.type != JOIN_SINGLE && stream->cost > RUINOUS_COST)
            return true;
    }
    return stream->kind == PLAN_SCAN && stream->scan.is_ordered &&
           stream->scan.rows_read > GUESS_ROWS_MIN &&
           (has_members || (stream->scan.is_protected && stream->scan.filters.count > 0));
}

Plan *early_bound_guess(Optimiser *o, Plan *few, Plan *plan, const Goal *goal)
{
    Inventory all = {.o = o, .relations = 1};

    if (goal->is_hopeful || goal->rows > ATTEMPT_ROWS_MAX || !early_is_guess(few) ||
        !early_can_repeat(plan))
        return few;
    take_inventory(&all, plan);
    Plan *top = early_cut_by_sort(o, plan, goal);
    double rows = plan->rows_estimate; /* unless they are cut, all are grouped or sorted above */
    double cost = top ? top->cost : plan->cost + rows * COST_SORT_ROW * log2(rows + 2);
    double work = least_work(&all, goal) + MAX(cost * WORK_PER_COST, few->cost * WORK_PER_GUESS);
    Plan *either = attempt_before(o, few, work, top ? top : plan);
    either->rows_estimate = few->rows_estimate;
    either->cost = few->cost;
    return either;
}

Plan *early_bound_search(Optimiser *o, Plan *few, double rows, Plan *otherwise)
{
    Inventory all = {.o = o, .relations = 1};

    take_inventory(&all, few);
    if (all.is_remote || !early_can_repeat(few))
        return NULL;
    double work = least_work(&all, &(Goal){.rows = rows * SEARCH_FACTOR}) + WORK_OF_BATCH;
    Plan *either = attempt_before(o, few, paths_are_forced(o) ? FORCED_WORK : work, otherwise);
    either->rows_estimate = few->rows_estimate;
    either->cost = least_work(&all, &(Goal){.rows = rows}) / WORK_PER_GUESS;
    return either;
}
