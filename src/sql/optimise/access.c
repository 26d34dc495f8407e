// SPDX-License-Identifier: Apache-2.0
//
// Access paths: what reading a table through each of its keys costs (paths/ finds the bounds), and
// the choice among them. A conjunct that the bounds say in full is no filter any more.
#include "catalog/types/collation.h"
#include "sql/optimise/condition_order.h"
#include "sql/optimise/index_match.h"
#include "sql/optimise/paths/paths.h"
#include "sql/optimise/paths/steering.h"
#include "sql/plan/leakproof.h"

#include <math.h>

#define GROWN_ROWS        1000.0
#define GROWN_DISTINCT    200.0
/* Of the rows, for each byte of a prefix. */
#define PREFIX_BYTE_SHARE 0.2
#define RIVAL_ROWS_MIN    256.0 /* a shorter scan would not try them */
#define TRIALS_MAX        8
/* Of tenant_share, over the average's share: the commonest value has 16 times its rows. */
#define HIDDEN_SKEW_MIN   3.0
#define CANDIDATES_MIN    16
#define CANDIDATES_MAX    100000
#define COST_CANDIDATE    1.0 /* fetched in key order */

// --- costs -------------------------------------------------------------------------------------

/* One of many rows that are read. */
static double row_cost(Optimiser *o, const Plan *scan)
{
    double columnar = table_size(o, scan->scan.table)->columnar;
    double of_rows = COST_SCAN_ROW + scan->columns_count * COST_SCAN_COLUMN;
    double of_columns = COST_COLUMNAR_ROW + scan->columns_count * COST_COLUMNAR_COLUMN;

    return columnar * of_columns + (1 - columnar) * of_rows;
}

double access_lookup_cost(Optimiser *o, const Plan *scan)
{
    return COST_LOOKUP + table_size(o, scan->scan.table)->columnar * COST_COLUMNAR_LOOKUP;
}

static bool reads_others(const AccessSearch *s, const Expr *expr)
{
    IdSet used = idset_of_expr(s->o->scope, expr);

    return !idset_within(&used, &s->own);
}

/* A pattern that is not known yet may have no prefix at all. */
static double prefix_share(const AccessSearch *s, const KeyBounds *bounds, const Expr *cond)
{
    if (bounds->prefix->kind != EXPR_CONST)
        return s->is_hopeful ? 0 : 1;
    Str prefix =
        key_pattern_prefix(s->o->scope, bounds->prefix_kind, datum_str(&bounds->prefix->constant));
    return sample_correct(sample_try(s->o, cond), pow(PREFIX_BYTE_SHARE, (double)prefix.len));
}

/* The share of rows within the bounds. An equality with a column of another relation is with one of
   its values. Plans outlive a table's first rows: tiny tables count as if they had grown. */
static double bounds_share(const AccessSearch *s, const AccessPath *path, double rows, bool grown)
{
    const KeyBounds *bounds = &path->bounds;
    ExprList rest = {0};
    double share = 1;

    for (uint32_t i = 0; i < s->conjuncts->count; i++) {
        Expr *cond = s->conjuncts->data[i], *inner, *outer;
        if (!path->served[i])
            continue;
        if (condition_separates(s->o, cond, &s->own, &inner, &outer)) {
            double own =
                1 / expr_distinct(s->o, inner, table_size(s->o, s->scan->scan.table)->rows);
            if (!reads_others(s, outer))
                own = inner->kind == EXPR_COLUMN ? selectivity_of(s->o, cond)
                                                 : sample_correct(sample_try(s->o, cond), own);
            share *= grown ? MIN(own, 1 / GROWN_DISTINCT) : own;
        } else if (bounds->prefix && !path->used[i]) {
            share *= prefix_share(s, bounds, cond);
        } else {
            array_push(s->o->scope, &rest, cond);
        }
    }
    double of_rest = selectivity_of_list(s->o, &rest);
    /* Histograms are in byte order, so only the sample tells how narrow a collated range is. */
    if (bounds->low && bounds->high && path->index && index_is_collated(path->index))
        of_rest = sample_selectivity(s->o, &rest, of_rest);
    /* The bands of a range join are narrow, or its result would be quadratic. */
    if (bounds->low && bounds->high && reads_others(s, bounds->low) &&
        reads_others(s, bounds->high))
        of_rest = MIN(of_rest, cbrt(rows) / rows);
    return share * of_rest;
}

bool access_is_covered(const Plan *scan, const Index *index, const IdSet *columns)
{
    for (uint32_t i = 0; i < scan->columns_count - scan->scan.with_key; i++) {
        if ((!columns || idset_has(columns, scan->columns[i].id)) &&
            key_part_storing(scan->scan.table, index, scan->scan.column_at[i]) == UINT32_MAX)
            return false;
    }
    return true;
}

bool access_by_bounds(const AccessSearch *s, KeyInfo *key, AccessPath *out)
{
    const Table *table = s->scan->scan.table;
    double rows = table_size(s->o, table)->rows, lookup = access_lookup_cost(s->o, s->scan);
    bool grown = rows < GROWN_ROWS && table->statistics == NULL;
    bool is_bounded = bounds_match(s, key, out);

    rows = grown ? GROWN_ROWS : rows;
    out->rows =
        out->bounds.is_point ? out->ranges : MAX(rows * bounds_share(s, out, rows, grown), 1);
    out->cost =
        out->ranges * (out->index ? COST_LOOKUP : lookup) + out->rows * row_cost(s->o, s->scan);
    if (out->index)
        out->cost +=
            out->rows * (COST_INDEX_ENTRY +
                         (access_is_covered(s->scan, out->index, &s->o->referenced) ? 0 : lookup));
    return is_bounded;
}

static double full_cost(Optimiser *o, const Plan *scan)
{
    double rows = table_size(o, scan->scan.table)->rows;

    if (scan->scan.table->statistics == NULL)
        rows = MAX(rows, GROWN_ROWS);
    return rows * row_cost(o, scan) + (paths_are_forced(o) ? COST_FORCED : COST_LOOKUP);
}

static double filters_cost(Optimiser *o, const ExprList *conjuncts, const AccessPath *path)
{
    uint32_t left = 0;

    for (uint32_t i = 0; i < conjuncts->count; i++)
        left += path->used[i]                         ? 0
                : conjuncts->data[i]->kind == EXPR_OR ? conjuncts->data[i]->args_count
                                                      : 1;
    return path->rows * left * COST_CONDITION +
           path->rows * conditions_routines_cost(o, conjuncts, path->used);
}

// --- choosing ----------------------------------------------------------------------------------

static bool keep_better(const AccessPath *path, AccessPath *best)
{
    bool is_better = path->unique != best->unique ? path->unique : path->cost < best->cost;

    if (is_better)
        *best = *path;
    return is_better;
}

static bool try_branches(const AccessSearch *s, KeyInfo *key, AccessPath *best)
{
    bool found = false;
    AccessPath path;

    for (uint32_t i = 0; i < s->conjuncts->count && !best->unique; i++) {
        if (!branches_match(s, i, key, &path))
            continue;
        path.cost += filters_cost(s->o, s->conjuncts, &path);
        /* Through one key they read no more than without, whatever the estimates add up to. */
        if (key && !found && (path.rows >= best->rows || paths_are_forced(s->o)) && path.used[i])
            path.cost = MIN(path.cost, nextafter(best->cost, 0));
        found |= keep_better(&path, best);
    }
    return found;
}

bool access_by_key(const AccessSearch *s, KeyInfo *key, AccessPath *out)
{
    bool is_bounded = access_by_bounds(s, key, out);

    out->cost += filters_cost(s->o, s->conjuncts, out);
    return try_branches(s, key, out) || is_bounded;
}

/* `penalty` is added to the cost of reading the whole table. */
static void choose_path(Optimiser *o, const Plan *scan, const ExprList *conjuncts, double penalty,
                        AccessPath *out)
{
    double share, rows = table_size(o, scan->scan.table)->rows;
    AccessPath full = {.method = SCAN_FULL, .rows = rows}, path;

    full.served = full.used = scope_new_array(o->scope, bool, conjuncts->count + 1);
    full.cost = full_cost(o, scan) + filters_cost(o, conjuncts, &full) + penalty;
    *out = full;
    if (conjuncts->count == 0 || paths_are_off(o))
        return;
    AccessSearch s = access_search(o, scan, conjuncts);
    for (uint32_t i = 0; i < s.keys_count && !out->unique; i++) {
        if (key_is_usable(&s, &s.keys[i]) && access_by_key(&s, &s.keys[i], &path))
            keep_better(&path, out);
    }
    if (s.keys_count > 2)
        try_branches(&s, NULL, out);
    full.terms = out->unique ? NULL : index_plan_terms(o, scan, conjuncts, &share);
    if (full.terms == NULL)
        return;
    double cost = (1 + MAX(rows, GROWN_ROWS) * share) * access_lookup_cost(o, scan);
    full.cost = MIN(cost, out->cost);
    if (out->method == SCAN_FULL || cost < out->cost)
        *out = full;
}

void access_choose(Optimiser *o, const Plan *scan, const ExprList *conjuncts, AccessPath *out)
{
    if (steering_avoids_full_scan(o, scan)) {
        choose_path(o, scan, conjuncts, COST_DISABLED, out);
        if (out->cost < COST_DISABLED / 2)
            return;
    }
    choose_path(o, scan, conjuncts, 0, out);
}

static void note_unknown(void *found, Expr **value)
{
    *(bool *)found |= (*value)->kind != EXPR_CONST;
}

/* The estimate decides where it rests on statistics. Near the limit it is too coarse for that. */
static void add_trial(Optimiser *o, ScanPlan *scan, const AccessPath *path)
{
    ScanPlan trial = {.branches = path->branches};
    uint32_t group = scan->branches.count ? array_last(&scan->branches).group + 1 : 0;
    bool may_pay = path->rows < scan->candidates_max;

    if (trial.branches.count == 0)
        array_push(o->scope, &trial.branches,
                   (ScanBranch){.index = path->index, .bounds = path->bounds});
    plan_each_bound(&trial, note_unknown, &may_pay);
    may_pay |= scan->table->statistics == NULL || scan->is_protected;
    for (uint32_t i = 0; may_pay && group < TRIALS_MAX && i < trial.branches.count; i++) {
        array_push(o->scope, &scan->branches, trial.branches.data[i]);
        array_last(&scan->branches).group = group;
    }
}

/* The indexes that may find the rows for the keys of a hash join. */
static uint32_t join_indexes(Optimiser *o, const Plan *scan, bool allows_own_key)
{
    const Table *table = scan->scan.table;
    uint32_t bits = 0;

    if (!o->statement->joins_tried || paths_are_off(o) || relation_is_sharded(table->relation_id))
        return 0;
    for (uint32_t i = 0; i < MIN(table->indexes_count, 32); i++) {
        const Index *index = table->indexes[i];
        if (!index_is_inverted(index) && index->predicate_sql.len == 0 &&
            steering_allows_key(o, scan, index) &&
            (index->clustered ? allows_own_key
                              : key_sorted_count(table, index) > 0 && index_is_readable(index)))
            bits |= 1u << i;
    }
    return bits;
}

/* Without the statistics of a table, a hash join may be chosen for keys that are few. */
static uint32_t list_indexes(Optimiser *o, const Plan *scan)
{
    return o->hides_statistics ? join_indexes(o, scan, true) : 0;
}

double access_hidden_skew(Optimiser *o, const Plan *scan, const AccessPath *path)
{
    double most = 1;

    for (uint32_t i = 0; i + scan->scan.with_key < scan->columns_count; i++) {
        const ColumnOrigin *origin = column_origin(o, scan->columns[i].id);

        for (uint32_t part = 0; origin && part < path->bounds.equal_count; part++) {
            if (key_part_position(scan->scan.table, path->index, part) == scan->scan.column_at[i])
                most = MAX(most, tenant_share(origin) * origin->distinct);
        }
    }
    return most >= HIDDEN_SKEW_MIN ? most : 1;
}

/* The conjuncts that the path's bounds replace. False unless each can run before the policies once
   its value is known. */
static bool find_rechecks(const AccessSearch *s, const AccessPath *path, ExprList *out)
{
    for (uint32_t i = 0; i < s->conjuncts->count; i++) {
        Expr *cond = s->conjuncts->data[i];

        if (!path->used[i])
            continue;
        if (cond->kind != EXPR_FUNC || leakproof_but_for_value(cond) < 0)
            return false;
        array_push(s->o->scope, out, expr_copy(s->o->scope, cond));
    }
    return true;
}

typedef struct RivalCheck {
    const AccessSearch *search;
    uint32_t values_count;
    bool are_known; /* before the scan, and the same each time */
} RivalCheck;

static void check_rival_value(void *arg, Expr **value)
{
    RivalCheck *check = arg;

    check->values_count++;
    check->are_known &= !reads_others(check->search, *value) && !expr_is_volatile(*value);
}

/* The bounds of another path, up to any list of values. False if they are of no use as a rival. */
static bool rival_bounds(const AccessSearch *s, const AccessPath *path, KeyBounds *out)
{
    RivalCheck check = {.search = s, .are_known = true};

    *out = path->bounds;
    if (key_bounds_has_list(out))
        *out = (KeyBounds){.equal_count = path->bounds.equal_count,
                           .equal = path->bounds.equal,
                           .null_safe = path->bounds.null_safe};
    key_bounds_each_expr(out, check_rival_value, &check);
    return check.values_count > 0 && check.are_known;
}

void access_add_rivals(Optimiser *o, Plan *scan, const ExprList *conjuncts, const AccessPath *path)
{
    ScanPlan *plan = &scan->scan;
    ScanRivals rivals = {0};
    AccessPath other;

    if (!plan->is_protected || path->method != SCAN_INDEX || path->index->clustered ||
        path->bounds.is_point || path->unique || path->branches.count ||
        key_bounds_has_list(&path->bounds) || path->index->predicate_sql.len ||
        o->env->planner.as_written)
        return;
    /* The shards run a longer scan themselves, and get no rivals. */
    if (relation_is_sharded(plan->table->relation_id) &&
        path->rows >= o->env->planner.fragment_rows)
        return;
    /* The rivals give their rows in the order of the table's key. */
    if (plan->is_ordered && path->bounds.equal_count < path->index->columns_count)
        return;
    if (!paths_are_forced(o) && path->rows < RIVAL_ROWS_MIN &&
        access_hidden_skew(o, scan, path) == 1)
        return;
    AccessSearch s = access_search(o, scan, conjuncts);
    if (!find_rechecks(&s, path, &rivals.rechecks))
        return;
    for (uint32_t i = 0; i < s.keys_count && rivals.branches.count < TRIALS_MAX; i++) {
        KeyInfo *key = &s.keys[i];
        ScanBranch rival = {.index = key->index, .group = rivals.branches.count};

        if (key->index != path->index && key_is_usable(&s, key) && bounds_match(&s, key, &other) &&
            rival_bounds(&s, &other, &rival.bounds))
            array_push(o->scope, &rivals.branches, rival);
    }
    plan->list_indexes = list_indexes(o, scan);
    if (rivals.branches.count == 0 && plan->list_indexes == 0)
        return;
    plan->rivals = scope_new(o->scope, ScanRivals);
    *plan->rivals = rivals;
}

static void add_index_trials(const AccessSearch *s, ScanPlan *scan, bool *is_tried)
{
    AccessPath path;

    for (uint32_t i = 1; i < s->keys_count; i++) {
        if (is_tried[i] || !key_is_usable(s, &s->keys[i]))
            continue;
        is_tried[i] = access_by_bounds(s, &s->keys[i], &path);
        if (is_tried[i])
            add_trial(s->o, scan, &path);
    }
}

void access_add_trials(Optimiser *o, Plan *scan)
{
    ScanPlan *plan = &scan->scan;
    AccessPath path;

    if (plan->method != SCAN_FULL || plan->terms || o->env->planner.as_written)
        return;
    if (plan->branches.count == 0) {
        /* In column files, zones serve a span of the table's own key better. */
        bool is_in_rows = table_size(o, plan->table)->columnar < 0.5;

        plan->span_indexes = join_indexes(o, scan, is_in_rows);
        plan->list_indexes = list_indexes(o, scan);
    }
    if (!plan->filters.count && !plan->span_indexes && !plan->list_indexes)
        return;
    double cost = table_size(o, plan->table)->rows * (row_cost(o, scan) + COST_CONDITION);
    plan->candidates_max = (uint32_t)MIN(cost / COST_CANDIDATE, CANDIDATES_MAX);
    if (plan->branches.count || paths_are_forced(o))
        plan->candidates_max = MAX(plan->candidates_max, CANDIDATES_MIN);
    if (plan->branches.count)
        plan->candidates_max += (uint32_t)MIN(2 * plan->rows_read, CANDIDATES_MAX);
    if (plan->branches.count || plan->candidates_max < CANDIDATES_MIN || !plan->filters.count)
        return;
    AccessSearch s = access_search(o, scan, &plan->filters);
    s.is_optional = s.is_hopeful = true;
    for (uint32_t i = 0; i < plan->filters.count; i++) {
        if (branches_match(&s, i, NULL, &path))
            add_trial(o, plan, &path);
    }
    bool *is_tried = scope_new_array(o->scope, bool, s.keys_count);
    add_index_trials(&s, plan, is_tried);
    /* The tenant is often a cast of a setting. If that fails, the executor scans the table. Its
       index comes last, since the planner has taken the tenant to be large. */
    if (plan->is_protected && !relation_is_sharded(plan->table->relation_id)) {
        s.sure_count = plan->filters.count;
        add_index_trials(&s, plan, is_tried);
    }
}

void access_apply(Optimiser *o, Plan *scan, const ExprList *conjuncts, const AccessPath *path)
{
    ExprList rest = {0};

    for (uint32_t i = 0; i < conjuncts->count; i++) {
        if (!path->used[i])
            array_push(o->scope, &rest, conjuncts->data[i]);
    }
    scan->scan.method = path->method;
    scan->scan.index = path->index;
    scan->scan.terms = path->terms;
    scan->scan.bounds = path->bounds;
    scan->scan.branches = path->branches;
    scan->scan.candidates_max = UINT32_MAX;
    scan->scan.unique_match = path->unique;
    scan->scan.rows_read = path->rows;
    scan->scan.filters = rest;
    conditions_sort(o, &scan->scan.filters, scan->scan.is_protected);
    /* Shards are chosen by plain bounds. */
    if (rest.count && path->bounds.equal_count && !path->bounds.is_point &&
        !relation_is_sharded(scan->scan.table->relation_id))
        bounds_check_filters(o, scan, conjuncts);
    scan->cost = path->cost;
}

Plan *access_adaptive_copy(Optimiser *o, const Plan *scan)
{
    const ExprList *conjuncts = &scan->scan.filters;
    AccessPath path;

    if (scan->scan.method != SCAN_METHOD_NONE || steering_avoids_full_scan(o, scan))
        return NULL;
    access_choose(o, scan, conjuncts, &path);
    if (path.method != SCAN_INDEX || path.unique ||
        access_is_covered(scan, path.index, &o->referenced))
        return NULL;
    Plan *copy = plan_copy(o, scan);
    path = (AccessPath){.method = SCAN_FULL,
                        .used = scope_new_array(o->scope, bool, conjuncts->count + 1),
                        .rows = table_size(o, scan->scan.table)->rows,
                        .cost = scan->cost};
    access_apply(o, copy, conjuncts, &path);
    access_add_trials(o, copy);
    return copy->scan.branches.count ? copy : NULL;
}

bool access_reads_all(Optimiser *o, const Plan *scan)
{
    AccessPath path;

    if (scan->scan.method != SCAN_METHOD_NONE)
        return false;
    access_choose(o, scan, &scan->scan.filters, &path);
    return path.method == SCAN_FULL && !path.terms && !path.branches.count;
}
