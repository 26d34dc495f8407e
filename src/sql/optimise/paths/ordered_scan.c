// SPDX-License-Identifier: Apache-2.0
//
// Finds the key of a table that gives a wanted order, or its first keys, at the least cost for the
// wanted rows. Parts and sort keys that the filters fix to one value do not count.
#include "catalog/table_shards.h"
#include "sql/optimise/index_match.h"
#include "sql/optimise/paths/early.h"
#include "sql/optimise/paths/nearest.h"
#include "sql/optimise/paths/paths.h"
#include "sql/plan/collation_key.h"
#include "sql/plan/shard_filter.h"

/* A scan that is expected to read more is worth several threads. */
#define EARLY_ROWS_MAX 8192

typedef struct KeyOrder {
    uint32_t sorted;
    bool backward;
    ExprList varying; /* the sorted keys that are not fixed */
} KeyOrder;

static bool is_fixed_part(const AccessSearch *s, KeyInfo *key, uint32_t part, const ExprList *fixed)
{
    for (uint32_t i = 0; i < fixed->count; i++) {
        if (key_part_matches(s, key, part, fixed->data[i]))
            return true;
    }
    return false;
}

static bool is_never_null(const AccessSearch *s, KeyInfo *key, uint32_t part)
{
    const Table *table = s->scan->scan.table;
    uint32_t position = key_part_position(table, key->index, part);

    if (key->index == NULL || (position != UINT32_MAX && table->columns[position].not_null))
        return true;
    for (uint32_t i = 0; i < s->conjuncts->count; i++) {
        const Expr *cond = s->conjuncts->data[i];
        bool rejects = cond->kind == EXPR_IS_NULL
                           ? cond->test.negated
                           : cond->kind == EXPR_IN || (cond->kind == EXPR_FUNC &&
                                                       cond->args_count && cond->func.info->strict);
        if (rejects && (key_part_matches(s, key, part, cond->args[0]) ||
                        key_part_orders(s, key, part, cond->args[0])))
            return true;
    }
    return false;
}

/* No two rows agree in all parts. */
static bool is_total(const AccessSearch *s, KeyInfo *key)
{
    for (uint32_t part = 0; key->unique && part < key->count; part++) {
        if (!is_never_null(s, key, part))
            return false;
    }
    return key->unique || s->scan->scan.table->key_columns_count > 0;
}

static KeyOrder key_order(const AccessSearch *s, KeyInfo *key, const ExprList *fixed,
                          const Goal *goal)
{
    KeyOrder order = {0};

    for (uint32_t part = 0; order.sorted < goal->keys_count; order.sorted++) {
        const SortKey *wanted = &goal->keys[order.sorted];
        const Expr *value =
            collation_key_order(wanted->expr).len ? wanted->expr->args[0] : wanted->expr;
        if (list_has(fixed, expr_uncast(value)) || list_has(&order.varying, wanted->expr))
            continue;
        while (part < key->count && is_fixed_part(s, key, part, fixed))
            part++;
        if (part == key->count && is_total(s, key))
            continue;
        if (part == key->count || !key_part_orders(s, key, part, wanted->expr))
            break;
        const KeyColumn *column = key_part_column(s->scan->scan.table, key->index, part);
        bool backward = column->descending != wanted->descending;
        if ((order.varying.count && backward != order.backward) ||
            ((column->nulls_first != backward) != wanted->nulls_first &&
             !is_never_null(s, key, part)))
            break;
        order.backward = backward;
        array_push(s->o->scope, &order.varying, wanted->expr);
        part++;
    }
    return order;
}

/* Of the rows that the shards' filters pass, and of index entries that do not lie with their rows.
 */
static double transfer_cost(const AccessSearch *s, const KeyInfo *key, const AccessPath *path)
{
    const Plan *scan = s->scan;
    ExprList pushed = shard_filters_of(s->o->scope, scan, false);
    double rows = scan->rows_estimate;

    if (pushed.count < scan->scan.filters.count)
        rows = table_size(s->o, scan->scan.table)->rows * selectivity_of_list(s->o, &pushed);
    rows = MIN(rows, path->rows);
    if (key->index && !table_index_is_local(scan->scan.table, key->index))
        rows += path->rows;
    return rows * COST_REMOTE_ROW;
}

static Stream stream_by_key(const AccessSearch *s, KeyInfo *key, const KeyOrder *order,
                            const Goal *goal)
{
    Optimiser *o = s->o;
    Stream stream = {plan_copy(o, s->scan), order->sorted, goal->share};
    ScanPlan *scan = &stream.plan->scan;
    AccessPath path;

    if (!access_by_key(s, key, &path) && key->index == NULL)
        path.terms = index_plan_terms(o, s->scan, s->conjuncts, &(double){0});
    if (path.terms)
        path.cost = MIN(path.cost, s->scan->cost);
    if (goal->needs_ties || order->sorted < goal->keys_count) {
        double group = 1 / estimate_groups(o, &order->varying, s->scan->rows_estimate);
        stream.share =
            MIN(MAX(stream.share, goal->counts_groups ? goal->rows * group : 0) + group, 1);
    }
    if (relation_is_sharded(scan->table->relation_id) && o->env->planner.fragment_rows >= 0 &&
        path.cost * stream.share > COST_FRAGMENT)
        path.cost += transfer_cost(s, key, &path);
    access_apply(o, stream.plan, s->conjuncts, &path);
    scan->descending = order->backward;
    scan->is_ordered = true;
    access_add_rivals(o, stream.plan, s->conjuncts, &path);
    scan->stops_early = stream.share < 1 && path.rows * stream.share < EARLY_ROWS_MAX;
    return stream;
}

ExprList ordered_fixed_exprs(Optimiser *o, const Plan *scan)
{
    AccessSearch s = access_search(o, scan, &scan->scan.filters);
    ExprList fixed = {0};

    for (uint32_t i = 0; i < s.conjuncts->count; i++) {
        const Expr *expr = bounds_fixed_expr(&s, s.conjuncts->data[i]);
        if (expr)
            array_push(o->scope, &fixed, (Expr *)expr);
    }
    return fixed;
}

Stream ordered_scan(Optimiser *o, const Plan *scan, const Goal *goal)
{
    Stream best = {0};

    if (scan->scan.method != SCAN_METHOD_NONE)
        return best;
    if (goal->keys_count == 0) {
        best = (Stream){.plan = plan_copy(o, scan), .share = goal->share};
        best.plan->scan.stops_early =
            table_size(o, scan->scan.table)->rows * goal->share < EARLY_ROWS_MAX;
        return best;
    }
    AccessSearch s = access_search(o, scan, &scan->scan.filters);
    ExprList fixed = ordered_fixed_exprs(o, scan);
    for (KeyInfo *key = s.keys; key < s.keys + s.keys_count; key++) {
        KeyOrder order = key_is_usable(&s, key) ? key_order(&s, key, &fixed, goal) : (KeyOrder){0};
        if (order.sorted < (goal->needs_all_keys ? goal->keys_count : 1))
            continue;
        Stream stream = stream_by_key(&s, key, &order, goal);
        if (order_stream_cost(&stream) < order_stream_cost(&best))
            best = stream;
    }
    return !best.plan && goal->is_joined ? nearest_stream(o, scan, goal) : best;
}
