// SPDX-License-Identifier: Apache-2.0
//
// Where a join runs. Colocated sides are joined in place. Otherwise one side stays on its shards
// and the other is shuffled or broadcast to it, or both are shuffled by the join's keys, or both
// are gathered: whichever moves the fewest values over the network.
#include <math.h>

#include "sql/optimise/distribute/distribute.h"

#include "sql/optimise/paced.h"

/* The copies of a broadcast; a plan outlives changes of the cluster's size. */
#define BROADCAST_COPIES 3.0
/* An input from the coordinator is held in its memory. */
#define INPUT_VALUES_MAX 2e7
/* What is shuffled costs less than what is gathered, since all nodes share the work on it. */
#define SHUFFLE_COST     0.75

typedef struct JoinPlacement {
    double cost;
    int stays;         /* the side; -1: neither */
    ExprList keys;     /* by which the other is shuffled; empty: it is broadcast */
    ExprList own_keys; /* by which the side is shuffled first; empty: it is not */
} JoinPlacement;

static double values_of(const Plan *plan)
{
    return plan->rows_estimate * MAX(plan->columns_count, 1);
}

/* Whether a row of the side can be in the result without a match. */
static bool is_preserved(JoinType type, int side)
{
    return type == JOIN_FULL ||
           (side ? type == JOIN_RIGHT : type != JOIN_INNER && type != JOIN_RIGHT);
}

/* A NULL on any shard matters. */
static bool depends_on_all_rows(JoinType type)
{
    return type == JOIN_ANTI_NULL || type == JOIN_MARK;
}

static const ExprList *keys_of(const JoinPlan *join, int side)
{
    return side ? &join->right_keys : &join->left_keys;
}

/* What the other side has where this one has the shard key; empty: it is not among the join keys.
 */
static ExprList partners(Optimiser *o, const JoinPlan *join, int side, const ColumnId *key,
                         uint32_t length)
{
    const ExprList *own = keys_of(join, side), *other = keys_of(join, !side);
    ExprList found = {0};

    if (depends_on_all_rows(join->type))
        return found;
    for (uint32_t i = 0; i < length && found.count == i && key[i]; i++) {
        for (uint32_t k = 0; k < own->count && found.count == i; k++) {
            if (distribute_column(own->data[k]) == key[i] &&
                shard_key_types_match(own->data[k]->type, other->data[k]->type))
                array_push(o->scope, &found, other->data[k]);
        }
    }
    return found.count == length ? found : (ExprList){0};
}

ExprList distribute_implied_key(Optimiser *o, const Plan *join, int side)
{
    Plan *scan = join->children[side];
    Spread spread = scan->kind == PLAN_SCAN ? distribute_scan(o, scan) : (Spread){0};

    if (!spread.keys.count || spread.pinned.count || is_preserved(join->join.type, side) ||
        join->join.null_safe)
        return (ExprList){0};
    return partners(o, &join->join, side, spread.keys.data[0], spread.key_length);
}

/* A side that is filled up with NULLs says nothing about the rows of the result. */
static Spread joined(Optimiser *o, JoinType type, const Spread sides[2], int stays)
{
    Spread spread = {.table = sides[stays].table,
                     .key_length = sides[stays].key_length,
                     .is_whole = sides[stays].is_whole};

    for (int side = 0; side < 2; side++) {
        if (is_preserved(type, !side))
            continue;
        for (uint32_t k = 0; k < sides[side].keys.count; k++)
            array_push(o->scope, &spread.keys, sides[side].keys.data[k]);
        if (sides[side].pinned.count)
            spread.pinned = sides[side].pinned;
    }
    return spread;
}

static bool share_a_shard(const Spread sides[2])
{
    return sides[0].is_whole && sides[1].is_whole &&
           table_shards_match(sides[0].table, sides[1].table);
}

static void offer(JoinPlacement *best, const Plan *join, const Spread sides[2], int stays,
                  ExprList keys)
{
    const Plan *moved = join->children[!stays];
    double cost = values_of(moved) * (keys.count ? SHUFFLE_COST : BROADCAST_COPIES);

    if (share_a_shard(sides) || distribute_lies_by(&sides[!stays], sides[stays].table, &keys))
        cost = -1;
    else if ((!sides[!stays].table && values_of(moved) > INPUT_VALUES_MAX) ||
             plan_is_volatile(moved) || plan_is_paced(moved) ||
             (keys.count == 0 && is_preserved(join->join.type, !stays)))
        return;
    if (cost < best->cost)
        *best = (JoinPlacement){.cost = cost, .stays = stays, .keys = keys};
}

static void offer_both_shuffled(Optimiser *o, JoinPlacement *best, const Plan *plan,
                                const Spread sides[2])
{
    const JoinPlan *join = &plan->join;
    JoinPlacement both = {.cost = SHUFFLE_COST *
                                  (values_of(plan->children[0]) + values_of(plan->children[1]))};

    if (!sides[0].table || !sides[1].table || sides[0].is_whole || both.cost >= best->cost ||
        depends_on_all_rows(join->type))
        return;
    for (uint32_t i = 0; i < join->left_keys.count && both.keys.count < SHARD_KEY_COLUMNS_MAX;
         i++) {
        Expr *left = join->left_keys.data[i], *right = join->right_keys.data[i];

        if (!shard_key_types_match(left->type, right->type) || !exchange_can_shuffle_by(left->type))
            continue;
        array_push(o->scope, &both.own_keys, left);
        array_push(o->scope, &both.keys, right);
    }
    if (both.keys.count)
        *best = both;
}

static JoinPlacement place_lookups(Optimiser *o, Plan *join, Spread sides[2])
{
    const ScanPlan *scan = &join->children[1]->scan;
    double rows = join->children[0]->rows_estimate * (scan->unique_match ? 1 : ROUND_TRIP_ROWS);
    JoinPlacement best = {.cost = HUGE_VAL, .stays = -1};

    if (scan->method == SCAN_FULL) /* through several indexes */
        return best;
    sides[1] = distribute_scan(o, join->children[1]);
    sides[1].pinned = (ExprList){0}; /* its bounds are the other side's columns */
    if (sides[1].table && (sides[0].table || rows >= o->env->planner.fragment_rows))
        offer(&best, join, sides, 1,
              sides[1].is_whole ? (ExprList){0} : distribute_bound_key(o, scan));
    return best;
}

static JoinPlacement place_join(Optimiser *o, Plan *join, Spread sides[2])
{
    JoinPlacement best = {.stays = -1};

    sides[1] = distribute_plan(o, &join->children[1]);
    for (int side = 0; side < 2; side++)
        best.cost += sides[side].table ? values_of(join->children[side]) : 0;
    if (o->env->planner.fragment_rows == 0)
        best.cost = HUGE_VAL;
    for (int side = 0; side < 2; side++) {
        if (sides[side].table)
            offer(&best, join, sides, side, (ExprList){0});
        for (uint32_t k = 0; k < sides[side].keys.count; k++)
            offer(&best, join, sides, side,
                  partners(o, &join->join, side, sides[side].keys.data[k], sides[side].key_length));
    }
    offer_both_shuffled(o, &best, join, sides);
    return best;
}

Spread distribute_join(Optimiser *o, Plan *join)
{
    bool looks_up = join->join.method == JOIN_INDEX;
    Spread sides[2] = {distribute_plan(o, &join->children[0])};
    JoinPlacement best = looks_up ? place_lookups(o, join, sides) : place_join(o, join, sides);

    if (best.stays < 0 || join->join.keeps_order || !distribute_can_ship(join)) {
        for (int side = 0; side < 2 - looks_up; side++)
            distribute_gather(o, &join->children[side], &sides[side]);
        return (Spread){0};
    }
    int moves = !best.stays;
    if (best.own_keys.count)
        sides[best.stays] = distribute_bring(o, &join->children[best.stays], &sides[best.stays],
                                             sides[best.stays].table, best.own_keys);
    if (!share_a_shard(sides))
        sides[moves] = distribute_bring(o, &join->children[moves], &sides[moves],
                                        sides[best.stays].table, best.keys);
    return joined(o, join->join.type, sides, best.stays);
}
