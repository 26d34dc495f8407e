// SPDX-License-Identifier: Apache-2.0
//
// A LIMIT over conditions on groups or windows, as in HAVING. No number of groups is sure to give
// enough rows, so the first few are tried, then some more, and only then all (SETOP_ENOUGH). Where
// the conditions are rarely true, this wastes a small share of the work, while reading everything
// in the order of an index could take many times as long.
//
// Likewise for a sort whose reader may take any number of rows, as a cursor or SKIP LOCKED does:
// its first rows come through indexes, and all are sorted only if those were too few (SETOP_HEAD).
// See early.h.
#include "sql/optimise/paths/early.h"

#include <math.h>

/* Of the cost of the whole plan. */
#define TRIAL_COST_SHARE_MAX 0.1
/* Below this, planning a trial costs more than it could save. */
#define WHOLE_COST_MIN       200.0
#define WANTED_ROWS_MAX      1e6
/* The rows of the first trial for each wanted row, and those of a trial for each of the last. */
#define FIRST_FACTOR         2.0
#define NEXT_FACTOR_MIN      3.0
#define NEXT_FACTOR_MAX      12.0
#define SCANS_MANY           8
#define TRIALS_MAX           4u
/* Of the rows. Each partition gives as many as the head has. */
#define HEAD_READ_SHARE_MAX  0.025
#define HEAD_COST_SHARE_MAX  0.5
/* A head that streams takes time only as far as it is read, so it may cost more than the rest. */
#define STREAM_COST_FACTOR   2.5
/* Of the rows. Looking up more of them in shards takes about as long as sorting all. */
#define HEAD_LOOKUP_SHARE    0.05
/* For rows that others have locked. Tests have few rows, and should read beyond the head. */
#define HEAD_SPARE_ROWS      32.0
#define HEAD_FORCED_ROWS     2.0

static void note_mutable(void *found, Expr **expr)
{
    *(bool *)found |= !expr_is_immutable(*expr);
}

/* Below a join, keys are not traced to their columns: no column may be mutable. Rows that a LIMIT
   or DISTINCT ON picks could differ between the copies. */
static bool suits_copy(Plan *plan, bool is_joined)
{
    bool is_mutable = false;

    if (plan == NULL)
        return true;
    switch (plan->kind) {
    case PLAN_SCAN: return true;
    case PLAN_JOIN: is_joined = true; break;
    case PLAN_FILTER: break;
    case PLAN_SETOP: is_mutable = !plan->setop.of_partitions; break;
    case PLAN_LIMIT: is_mutable = !plan->limit.is_barrier; break;
    case PLAN_PROJECT:
    case PLAN_AGGREGATE:
    case PLAN_WINDOW:
        if (is_joined)
            plan_each_expr(plan, note_mutable, &is_mutable);
        break;
    default: return false;
    }
    return !is_mutable && suits_copy(plan->children[0], is_joined) &&
           suits_copy(plan->children[1], is_joined);
}

bool early_reads_shards(const Plan *plan)
{
    if (plan && plan->kind == PLAN_SCAN)
        return relation_is_sharded(plan->scan.table->relation_id);
    return plan && (early_reads_shards(plan->children[0]) || early_reads_shards(plan->children[1]));
}

uint32_t early_count_scans(const Plan *plan)
{
    if (plan == NULL)
        return 0;
    return (plan->kind == PLAN_SCAN) + early_count_scans(plan->children[0]) +
           early_count_scans(plan->children[1]);
}

/* Where any rows will do: the cheapest cut by one of the keys of the groups or of the window. */
static Plan *cut_by_any_key(Optimiser *o, const Plan *plan, Goal *goal)
{
    uint32_t count = plan->kind == PLAN_AGGREGATE ? plan->aggregate.groups.count
                     : plan->kind == PLAN_WINDOW  ? MIN(plan->window.keys_count, 1)
                                                  : 0;
    SortKey *keys = scope_new_array(o->scope, SortKey, count + 1);
    Plan *best = NULL;
    Goal own = *goal;

    own.keys_count = 1;
    for (uint32_t i = 0; i < count; i++) {
        keys[i] = plan->kind == PLAN_WINDOW
                      ? plan->window.keys[i]
                      : (SortKey){.expr = plan_column_expr(o->scope, &plan->columns[i])};
        own.keys = &keys[i];
        Plan *few = early_cut_below(o, plan, &own);
        if (few && (best == NULL || few->cost < best->cost)) {
            best = few;
            *goal = own;
        }
    }
    return best;
}

static void want_rows(Optimiser *o, const Plan *plan, double rows, Goal *goal)
{
    goal->rows = rows;
    goal->share = MIN(rows / MAX(plan->rows_estimate, 1), 1);
    goal->limit =
        expr_const(o->scope, &(Datum){.type = sql_type(OID_INT8), .int64 = (int64_t)rows});
}

/* Copies the plan, and turns the goal into one for the copy. */
static Plan *copy_with_goal(Optimiser *o, const Plan *plan, Goal *goal)
{
    Plan *copy = plan_clone(o, plan, NULL);
    Plan both = {.columns = plan->columns, .columns_count = plan->columns_count};

    origins_note(o, copy);
    both.children[0] = copy;
    *goal = order_goal_of_arm(o, goal, &both, 0);
    return copy;
}

/* The wanted rows, if they are among the first `rows` of the filter's input; else fewer rows. */
static Plan *make_trial(Optimiser *o, const Plan *filter, const Goal *goal, double rows)
{
    Goal first = *goal;
    Plan *input = filter->children[0];

    want_rows(o, input, rows, &first);
    first.keeps_unions = first.may_merge = true;
    Plan *few =
        first.keys_count ? early_cut_below(o, input, &first) : cut_by_any_key(o, input, &first);
    /* A cut may give further rows, and promises no order. */
    few = few ? order_rebuild(o, filter, early_cut_by_sort(o, few, &first)) : NULL;
    if (few == NULL)
        return NULL;
    Plan *limit = plan_over(o->scope, PLAN_LIMIT, copy_with_goal(o, few, &first));
    limit->limit.limit = goal->limit;
    estimate_node(o, limit);
    return limit;
}

Plan *early_try_before(Optimiser *o, SetOp op, Plan *first, Plan *rest)
{
    Plan *either = plan_over(o->scope, PLAN_SETOP, rest);

    either->setop.op = op;
    either->children[0] = first;
    either->children[1] = rest;
    estimate_node(o, either);
    return either;
}

/* With a LIMIT of its own, each shard sends only its first rows. */
static Plan *first_rows_of(Optimiser *o, Plan *plan, const Goal *goal)
{
    if (goal->keys_count)
        return early_cut_by_sort(o, plan, goal);
    Plan *limit = plan_over(o->scope, PLAN_LIMIT, plan);
    limit->limit.limit = goal->limit;
    estimate_node(o, limit);
    return limit;
}

/* Partitions take long to plan, so they get one trial, of a middle size if that is cheap. */
static Plan *add_to_filter(Optimiser *o, Plan *filter, const Goal *goal)
{
    bool is_forced = paths_are_forced(o), is_single = early_count_scans(filter) >= SCANS_MANY;
    double budget = is_forced ? INFINITY : filter->cost * TRIAL_COST_SHARE_MAX;
    double factor = is_single && !is_forced ? FIRST_FACTOR * NEXT_FACTOR_MAX : FIRST_FACTOR;
    double rows = goal->rows;
    Plan *trials[TRIALS_MAX], *all = filter;
    uint32_t count = 0;

    while (count < (is_single ? 1 : TRIALS_MAX) && (count == 0 || factor >= NEXT_FACTOR_MIN)) {
        rows *= factor;
        Plan *trial = make_trial(o, filter, goal, rows);
        if (is_single && trial && trial->cost > budget)
            trial = make_trial(o, filter, goal, goal->rows * FIRST_FACTOR);
        if (trial == NULL || (count == 0 && trial->cost > budget))
            break;
        trials[count++] = trial;
        /* Tests have few rows, and their trials should fail too. */
        factor = is_forced ? NEXT_FACTOR_MIN : MIN(budget / trial->cost, NEXT_FACTOR_MAX);
    }
    if (count > 0 && early_reads_shards(filter))
        all = first_rows_of(o, filter, goal);
    while (count > 0)
        all = early_try_before(o, SETOP_ENOUGH, trials[--count], all);
    return all;
}

Plan *early_add_trials(Optimiser *o, Plan *plan, const Goal *goal)
{
    if (goal->needs_ties || goal->rows > WANTED_ROWS_MAX ||
        (plan->cost < WHOLE_COST_MIN && !paths_are_forced(o)))
        return plan;
    if (plan->kind != PLAN_PROJECT)
        return plan->kind == PLAN_FILTER && suits_copy(plan, false) ? add_to_filter(o, plan, goal)
                                                                    : plan;
    Goal below = order_goal_below(o, goal, plan, &plan->project.exprs);
    Plan *input = early_add_trials(o, plan->children[0], &below);
    return input == plan->children[0] ? plan : order_rebuild(o, plan, input);
}

static Plan *limit_with_ties(Optimiser *o, Plan *plan, const Goal *goal)
{
    Plan *limit = plan_over(o->scope, PLAN_LIMIT, plan);

    limit->limit.limit = goal->limit;
    limit->limit.with_ties = true;
    limit->limit.keys = early_copy_keys(o, goal);
    limit->limit.keys_count = goal->keys_count;
    estimate_node(o, limit);
    return limit;
}

/* Otherwise a row could move between the head and the rest when a cursor's settings change. */
static bool has_immutable_keys(Optimiser *o, const Plan *plan, Goal goal)
{
    uint32_t count = goal.keys_count;

    for (; plan && plan->kind != PLAN_JOIN; plan = plan->children[0]) {
        if (plan->kind == PLAN_PROJECT)
            goal = order_goal_below(o, &goal, plan, &plan->project.exprs);
        else if (plan->kind == PLAN_AGGREGATE)
            goal = order_goal_below(o, &goal, plan, &plan->aggregate.groups);
        else if (plan->kind == PLAN_WINDOW)
            goal = order_goal_below(o, &goal, plan, &(ExprList){0});
        else if (plan->kind == PLAN_SETOP)
            goal = order_goal_of_arm(o, &goal, plan, 0);
    }
    bool is_immutable = goal.keys_count == count;
    for (uint32_t i = 0; is_immutable && i < count; i++)
        is_immutable = expr_is_immutable(goal.keys[i].expr);
    return is_immutable;
}

static bool has_groups(const Plan *plan)
{
    return plan && (plan->kind == PLAN_AGGREGATE || has_groups(plan->children[0]) ||
                    has_groups(plan->children[1]));
}

/* The sort's rows from groups that are computed in order. It sets the goal to the rows after which
   hashing all groups is faster. NULL if that does not pay. */
static Plan *stream_of_groups(Optimiser *o, Plan *sort, double rows, Goal *goal, double *cost)
{
    Goal first = *goal;
    double all = MAX(sort->rows_estimate, 1);

    first.needs_ties = false;
    first.needs_all_keys = first.may_group = true;
    first.rows = rows;
    first.share = MIN(rows / all, 1);
    Stream stream = order_stream(o, sort->children[0], &first);
    if (stream.plan == NULL || early_is_guess(stream.plan) ||
        (order_stream_cost(&stream) > sort->cost && !paths_are_forced(o)))
        return NULL;
    double share = MIN(sort->cost * STREAM_COST_FACTOR / MAX(stream.plan->cost, 1), 1);
    want_rows(o, sort, paths_are_forced(o) ? rows : ceil(MAX(all * share, rows)), goal);
    *cost = order_stream_cost(&stream);
    return stream.plan;
}

/* The sort over a cut of its input. It sets the goal to the rows that are sure to be there. */
static Plan *sort_of_cut(Optimiser *o, Plan *sort, double rows, Goal *goal, double *cost)
{
    bool is_forced = paths_are_forced(o);
    Plan *input = sort->children[0];
    uint32_t scans = early_count_scans(sort);

    if (!is_forced && scans >= SCANS_MANY)
        rows = MIN(rows, ceil(MAX(sort->rows_estimate, 1) * HEAD_READ_SHARE_MAX / scans));
    want_rows(o, input, rows, goal);
    Plan *few = early_cut(o, input, goal);
    if (few == NULL || (few->cost > sort->cost * HEAD_COST_SHARE_MAX && !is_forced))
        few = early_add_attempt(o, input, goal);
    few = order_rebuild(o, sort, few);
    if (few)
        *cost = few->cost;
    return few;
}

/* Sets *first to the sort's order, if its first rows may come from a copy of its input. */
static bool admits_head(Optimiser *o, Plan *sort, Goal *first)
{
    Goal all = {.keys = sort->sort.keys, .keys_count = sort->sort.keys_count, .needs_ties = true};
    Plan *input = sort->children[0];

    if (!suits_copy(input, false) || plan_is_volatile(sort) || !has_immutable_keys(o, sort, all))
        return false;
    IdSet columns = idset_of_plan(o->scope, input);
    *first = order_goal_within(o, &all, &columns);
    return first->keys_count == all.keys_count;
}

/* The head has all ties of its last row, so the rest is what comes after that row's keys. */
static Plan *head_before(Optimiser *o, Plan *few, Goal first, Plan *sort)
{
    Goal all = {.keys = sort->sort.keys, .keys_count = sort->sort.keys_count};

    few = copy_with_goal(o, few, &first);
    Plan *top = limit_with_ties(
        o, early_try_before(o, SETOP_HEAD, limit_with_ties(o, few, &first), sort), &all);
    top->limit.drops_repeats = true;
    return top;
}

Plan *early_add_head(Optimiser *o, Plan *sort, double rows, double *cost)
{
    bool is_forced = paths_are_forced(o);
    Goal first;

    if (rows > WANTED_ROWS_MAX || (sort->cost < WHOLE_COST_MIN && !is_forced) ||
        !admits_head(o, sort, &first))
        return sort;
    rows = is_forced ? HEAD_FORCED_ROWS : rows + HEAD_SPARE_ROWS;
    Plan *few =
        has_groups(sort->children[0]) ? stream_of_groups(o, sort, rows, &first, cost) : NULL;
    if (few == NULL)
        few = sort_of_cut(o, sort, rows, &first, cost);
    return few ? head_before(o, few, first, sort) : sort;
}

/* Whether each row of the stream takes a look-up in a shard. */
static bool looks_up_shards(const Plan *plan)
{
    if (plan == NULL)
        return false;
    if (plan->kind == PLAN_SCAN)
        return early_reads_shards(plan) && plan->scan.method == SCAN_INDEX;
    if (plan->kind == PLAN_JOIN && (plan->join.method == JOIN_INDEX || plan->join.dependent) &&
        early_reads_shards(plan->children[1]))
        return true;
    return looks_up_shards(plan->children[0]) || looks_up_shards(plan->children[1]);
}

Plan *early_bound_lookups(Optimiser *o, Plan *sort, Plan *stream, double rows)
{
    Goal first;

    if (!looks_up_shards(stream) || sort->rows_estimate < 2 * rows || !admits_head(o, sort, &first))
        return stream;
    want_rows(o, sort, ceil(MAX(sort->rows_estimate * HEAD_LOOKUP_SHARE, rows)), &first);
    return head_before(o, stream, first, sort);
}
