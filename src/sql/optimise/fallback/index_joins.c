// SPDX-License-Identifier: Apache-2.0
//
// An index join is chosen for few left rows. If it gets so many that hashing them and scanning the
// table would have been cheaper, it does that with the rest. The hash join is made from the scan's
// bounds, which must all be equalities on plain columns. See fallbacks.h.
#include "sql/optimise/fallback/fallbacks.h"

#include "sql/optimise/access.h"
#include "sql/optimise/join_order.h"
#include "sql/plan/effects.h"

/* The look-ups may cost so many times the scan, since the two estimates are rough. */
#define SCANS_OF_PATIENCE 2.0
#define LOOKUPS_MIN       256.0
#define FORCED_LOOKUPS    2.0
/* A semijoin that builds on its left side tests all pairs, where look-ups stop at the first. */
#define TESTED_PAIRS_MAX  16.0

/* Whether the order of the plan's rows may be relied on. */
static bool has_order(const Plan *plan)
{
    while (plan->children[0] && plan->kind != PLAN_SORT)
        plan = plan->children[plan->kind == PLAN_CTE];
    return plan->kind == PLAN_SORT || (plan->kind == PLAN_SCAN && plan->scan.is_ordered);
}

/* The hash join evaluates them on rows that no look-up would find. */
static bool are_harmless(const ExprList *conditions)
{
    for (uint32_t i = 0; i < conditions->count; i++) {
        const Expr *condition = conditions->data[i];
        if (expr_is_partial(condition) || expr_is_costly(condition) ||
            expr_is_volatile(condition) || expr_has_subquery(condition))
            return false;
    }
    return true;
}

static bool has_only_equalities(const ScanPlan *scan)
{
    const KeyBounds *bounds = &scan->bounds;

    return bounds->equal_count > 0 && !bounds->null_safe && !key_bounds_has_list(bounds) &&
           !bounds->low && !bounds->high && !bounds->prefix && !bounds->not_null &&
           scan->branches.count == 0 && !scan->terms &&
           (scan->index == NULL || scan->index->predicate_sql.len == 0);
}

static bool can_hash(const Plan *plan)
{
    const JoinPlan *join = &plan->join;
    const Plan *right = plan->children[1];
    const ScanPlan *scan = &right->scan;
    bool stops_at_match = join->type == JOIN_SEMI || join->type == JOIN_ANTI;

    if (!stops_at_match && join->type != JOIN_INNER && join->type != JOIN_LEFT)
        return false;
    if (stops_at_match && join->residual.count && right->rows_estimate > TESTED_PAIRS_MAX)
        return false;
    return has_only_equalities(scan) && !scan->is_ordered && !scan->is_protected &&
           !scan->with_key && !scan->guard && !relation_is_sharded(scan->table->relation_id) &&
           !has_order(plan->children[0]) && are_harmless(&scan->filters) &&
           are_harmless(&join->residual) &&
           are_harmless(&(ExprList){.data = scan->bounds.equal, .count = scan->bounds.equal_count});
}

/* NULL if a part of the key cannot be hashed. */
static Plan *as_hash_join(Optimiser *o, const Plan *plan)
{
    const ScanPlan *lookup = &plan->children[1]->scan;
    const Table *table = lookup->table;
    Plan *join = fallback_copy_node(o, plan), *scan = fallback_copy_node(o, plan->children[1]);

    scan->scan = (ScanPlan){.table = table,
                            .column_at = lookup->column_at,
                            .filters = lookup->filters,
                            .partition = lookup->partition,
                            .method = SCAN_FULL,
                            .rows_read = table_size(o, table)->rows};
    scan->rows_estimate = scan->scan.rows_read;
    join->children[1] = scan;
    join->join = (JoinPlan){.type = plan->join.type,
                            .method = JOIN_HASH,
                            .build_left = true,
                            .residual = plan->join.residual};
    for (uint32_t part = 0; part < lookup->bounds.equal_count; part++) {
        Expr *outer = lookup->bounds.equal[part],
             *inner = fallback_key_column(o, scan, lookup->index, part);
        if (inner == NULL || !join_key_types(o, &outer, &inner))
            return NULL;
        array_push(o->scope, &join->join.left_keys, outer);
        array_push(o->scope, &join->join.right_keys, inner);
    }
    join_set_columns(o, join);
    return join;
}

static void add_fallback(Optimiser *o, Plan *plan)
{
    const Plan *lookup = plan->children[1], *join = as_hash_join(o, plan);
    AccessPath full;

    if (join == NULL)
        return;
    access_choose(o, join->children[1], &(ExprList){0}, &full);
    double each = MAX(lookup->cost, COST_LOOKUP) + lookup_jump_cost(o, lookup);
    double lookups = SCANS_OF_PATIENCE * (full.cost + full.rows * COST_CONDITION) / each;
    fallback_set(
        o, plan,
        (Fallback){.kind = FALLBACK_HASH_REST,
                   .join = join,
                   .patience = paths_are_forced(o) ? FORCED_LOOKUPS : MAX(lookups, LOOKUPS_MIN)});
}

void fallbacks_for_index_joins(Optimiser *o, Plan *plan)
{
    if (plan->kind == PLAN_EXCHANGE)
        return;
    if (plan->kind == PLAN_JOIN && plan->join.method == JOIN_INDEX && can_hash(plan))
        add_fallback(o, plan);
    if (plan->children[0])
        fallbacks_for_index_joins(o, plan->children[0]);
    if (plan->children[1] && plan->kind != PLAN_RECURSIVE &&
        !(plan->kind == PLAN_JOIN && plan->join.dependent))
        fallbacks_for_index_joins(o, plan->children[1]);
}
