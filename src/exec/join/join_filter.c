// SPDX-License-Identifier: Apache-2.0
//
// The way from a join down to the scans that its keys come from leads through filters, projections
// that pass columns on, set operations, groups and partitions by the keys, and other joins:
// whatever makes its rows with some keys of rows that have the same ones. The test itself is the
// one that the probe begins with: the 16-bit filter in the bucket of the row's hash.
#include "exec/join/join_filter.h"

#include "base/scratch.h"
#include "exec/agg/agg_table.h"
#include "exec/demand/pace.h"
#include "exec/fast_paths.h"
#include "exec/join/hash_join.h"
#include "sql/plan/leakproof.h"

#define ROWS_TO_JUDGE 16384
#define STRICT_SHARE  0.125

/* A join whose keys are looked for further and further down. */
typedef struct FilterSearch {
    Query *query;
    const HashJoin *join;
} FilterSearch;

static int32_t column_slot(const Plan *plan, ColumnId id)
{
    for (uint32_t i = 0; i < plan->columns_count; i++) {
        if (plan->columns[i].id == id)
            return (int32_t)i;
    }
    return -1;
}

static void search_scans(const FilterSearch *search, const Plan *plan, const ColumnId *ids);

static void add_filter(const FilterSearch *search, const Plan *scan, const ColumnId *ids)
{
    Query *query = search->query;
    JoinFilter *filter = scope_new(query->scope, JoinFilter);

    filter->scan = scan;
    filter->join = search->join;
    filter->keys_count = search->join->keys_count;
    filter->slots = scope_new_array(query->scope, uint32_t, filter->keys_count);
    for (uint32_t i = 0; i < filter->keys_count; i++)
        filter->slots[i] = (uint32_t)column_slot(scan, ids[i]);
    filter->next = query->join_filters;
    query->join_filters = filter;
}

/* The keys under the names that they have below: `exprs` are what the first columns are made of. */
static void search_below(const FilterSearch *search, const Plan *plan, const ColumnId *ids,
                         const ExprList *exprs)
{
    uint32_t count = search->join->keys_count;
    ColumnId *below = scope_new_array(search->query->scope, ColumnId, count);

    for (uint32_t i = 0; i < count; i++) {
        uint32_t at = (uint32_t)column_slot(plan, ids[i]);
        if (at >= exprs->count || exprs->data[at]->kind != EXPR_COLUMN)
            return;
        below[i] = exprs->data[at]->column.id;
    }
    search_scans(search, plan->children[0], below);
}

/* Both sides' columns stand where the operation has them. */
static void search_setop(const FilterSearch *search, const Plan *plan, const ColumnId *ids)
{
    uint32_t count = search->join->keys_count;

    for (int side = 0; side < 2; side++) {
        ColumnId *below = scope_new_array(search->query->scope, ColumnId, count);
        for (uint32_t i = 0; i < count; i++)
            below[i] = plan->children[side]->columns[column_slot(plan, ids[i])].id;
        search_scans(search, plan->children[side], below);
    }
}

static bool are_partitioned(const FilterSearch *search, const Plan *plan, const ColumnId *ids)
{
    for (uint32_t i = 0; i < search->join->keys_count; i++) {
        bool found = false;
        for (uint32_t k = 0; k < plan->window.partition_count; k++) {
            const Expr *key = plan->window.keys[k].expr;
            found |= key->kind == EXPR_COLUMN && key->column.id == ids[i];
        }
        if (!found)
            return false;
    }
    return true;
}

static bool are_leakproof(const HashJoin *join)
{
    for (uint32_t i = 0; i < join->keys_count; i++) {
        if (!type_is_leakproof(join->probe_keys[i]->type.oid))
            return false;
    }
    return true;
}

/* The keys of one side under the names of the columns that the join equates them with; NULL unless
   each has such a column. */
static const ColumnId *equal_columns(const FilterSearch *search, const ExprList *own,
                                     const ExprList *other, const ColumnId *ids)
{
    uint32_t count = search->join->keys_count;
    ColumnId *equal = scope_new_array(search->query->scope, ColumnId, count);

    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t k = 0; k < own->count; k++) {
            const Expr *a = own->data[k], *b = other->data[k];
            if (a->kind == EXPR_COLUMN && a->column.id == ids[i] && b->kind == EXPR_COLUMN &&
                type_equal(a->type, b->type))
                equal[i] = b->column.id;
        }
        if (equal[i] == 0)
            return NULL;
    }
    return equal;
}

/* A row of the build side can only match rows that have its keys. Keys that come from the build
   side reach the probe side through the join's own filter. */
static void search_build_side(const FilterSearch *search, const Plan *plan, const ColumnId *ids)
{
    const JoinPlan *join = &plan->join;
    bool is_left = hash_join_builds_left(plan);
    const Plan *built = plan->children[!is_left];
    const ColumnId *equal = is_left
                                ? equal_columns(search, &join->right_keys, &join->left_keys, ids)
                                : equal_columns(search, &join->left_keys, &join->right_keys, ids);

    if (equal && !pace_plan_has_effects(built))
        search_scans(search, built, equal);
}

static void search_join(const FilterSearch *search, const Plan *plan, const ColumnId *ids)
{
    JoinType type = plan->join.type;

    if (plan->join.dependent || type == JOIN_RIGHT || type == JOIN_FULL || type == JOIN_SINGLE)
        return;
    search_scans(search, plan->children[0], ids);
    if (type == JOIN_INNER && plan->join.method != JOIN_INDEX)
        search_scans(search, plan->children[1], ids);
    if ((type == JOIN_INNER || type == JOIN_SEMI) && plan->join.method == JOIN_HASH)
        search_build_side(search, plan, ids);
}

static void search_scans(const FilterSearch *search, const Plan *plan, const ColumnId *ids)
{
    for (uint32_t i = 0; i < search->join->keys_count; i++) {
        if (column_slot(plan, ids[i]) < 0)
            return;
    }
    switch (plan->kind) {
    case PLAN_SCAN: add_filter(search, plan, ids); break;
    case PLAN_VIRTUAL:
        if (plan->virtual_table.files)
            add_filter(search, plan, ids);
        break;
    case PLAN_FILTER: search_scans(search, plan->children[0], ids); break;
    case PLAN_EXCHANGE:
        if (plan->children[0])
            search_scans(search, plan->children[0], ids);
        break;
    case PLAN_SORT:
        if (plan->sort.limit == NULL && plan->sort.offset == NULL)
            search_scans(search, plan->children[0], ids);
        break;
    case PLAN_LIMIT:
        if (plan->limit.is_barrier && are_leakproof(search->join))
            search_scans(search, plan->children[0], ids);
        break;
    case PLAN_DISTINCT:
        if (plan->distinct.on.count == 0)
            search_scans(search, plan->children[0], ids);
        break;
    case PLAN_WINDOW:
        if (are_partitioned(search, plan, ids))
            search_scans(search, plan->children[0], ids);
        break;
    case PLAN_PROJECT: search_below(search, plan, ids, &plan->project.exprs); break;
    case PLAN_AGGREGATE:
        if (plan->aggregate.sets_count == 0)
            search_below(search, plan, ids, &plan->aggregate.groups);
        break;
    case PLAN_SETOP: search_setop(search, plan, ids); break;
    case PLAN_JOIN: search_join(search, plan, ids); break;
    default: break;
    }
}

void join_filter_register(Query *query, const HashJoin *join)
{
    FilterSearch search = {.query = query, .join = join};
    ColumnId *ids = scope_new_array(query->scope, ColumnId, join->keys_count);

    if (!query_has_fast_paths(query) || !hash_join_drops_unmatched(join) ||
        join->plan->join.null_safe)
        return;
    for (uint32_t i = 0; i < join->keys_count; i++) {
        if (join->probe_keys[i]->kind != EXPR_COLUMN)
            return;
        ids[i] = join->probe_keys[i]->column.id;
    }
    search_scans(&search, join->probe_plan, ids);
}

JoinFilterState *join_filters_of(Worker *worker, const Plan *scan, uint32_t *count)
{
    const JoinFilter *first = worker->query->join_filters;
    JoinFilterState *states = NULL;

    *count = 0;
    for (const JoinFilter *filter = first; filter; filter = filter->next)
        *count += filter->scan == scan;
    if (*count == 0)
        return NULL;
    states = scope_new_array(worker->scope, JoinFilterState, *count);
    uint32_t at = 0;
    for (const JoinFilter *filter = first; filter; filter = filter->next) {
        if (filter->scan != scan)
            continue;
        JoinFilterState *state = &states[at++];
        state->filter = filter;
        state->off = filter->join->table.buckets == NULL;
        state->keys = scope_new_array(worker->scope, Vector, filter->keys_count);
        state->hashes = scope_new_scratch(worker->scope, uint64_t, BATCH_ROWS_MAX);
    }
    return states;
}

static Datum number_datum(SqlType type, int64_t value)
{
    Datum datum = {.type = type};

    switch (type_phys(type)) {
    case PHYS_INT16: datum.int16 = (int16_t)value; break;
    case PHYS_INT32: datum.int32 = (int32_t)value; break;
    default: datum.int64 = value; break;
    }
    return datum;
}

uint64_t join_filter_span_values(const JoinFilter *filter)
{
    return key_span_values(&filter->join->table.span);
}

bool join_filter_span(const JoinFilter *filter, SqlType type, Datum *low, Datum *high)
{
    const HashJoin *join = filter->join;
    const KeySpan *span = &join->table.span;

    if (!join->notes_span || key_span_values(span) == 0)
        return false;
    *low = number_datum(type, span->low);
    *high = number_datum(type, span->high);
    return true;
}

/* Rows that may have a chain. */
static uint32_t select_chained(const HashTable *from, const uint64_t *hashes, uint32_t rows,
                               uint32_t *out)
{
    const HashTable table = *from;
    uint32_t kept = 0;

    for (uint32_t row = 0; row < rows; row++) {
        out[kept] = row;
        kept += hash_table_chain(&table, hashes[row]) != NULL;
    }
    return kept;
}

/* Rows that may have a match in any partition. `marks` has room for each row. */
static uint32_t select_of_spilled(const HashSpill *spill, const Batch *keys, uint64_t *marks,
                                  uint32_t *out)
{
    if (spill->has_number_marks)
        key_bloom_number_marks(keys->columns, keys->rows_count, marks);
    else
        batch_hash(keys, keys->columns_count, marks);
    return key_bloom_select(&spill->bloom, marks, keys->rows_count, out);
}

static bool tests_bits(const JoinFilterState *state)
{
    return state->filter->join->table.present && !state->hashes_keys;
}

JoinFilterState *join_filter_strictest(JoinFilterState *states, uint32_t count)
{
    JoinFilterState *best = NULL;
    double least = STRICT_SHARE;

    for (uint32_t i = 0; i < count; i++) {
        if (states[i].off || states[i].rows_in < BATCH_ROWS_MAX || !tests_bits(&states[i]))
            continue;
        double share = (double)states[i].rows_out / (double)states[i].rows_in;
        best = share < least ? &states[i] : best;
        least = MIN(least, share);
    }
    return best;
}

bool join_filter_select(JoinFilterState *state, const Batch *in, uint32_t *out, uint32_t *count)
{
    const JoinFilter *filter = state->filter;
    const HashTable *table = &filter->join->table;
    Batch keys = {in->rows_count, filter->keys_count, state->keys};
    uint64_t *hashes = state->hashes;
    uint32_t kept;

    if (state->off)
        return false;
    for (uint32_t i = 0; i < filter->keys_count; i++)
        state->keys[i] = in->columns[filter->slots[i]];
    bool uses_bits = tests_bits(state);
    if (uses_bits) {
        kept = key_span_select(&table->span, table->present, keys.columns, in->rows_count, out);
    } else if (hash_join_spilled(filter->join)) {
        kept = select_of_spilled(&filter->join->spill, &keys, hashes, out);
    } else {
        batch_hash(&keys, filter->keys_count, hashes);
        kept = select_chained(table, hashes, in->rows_count, out);
    }
    state->rows_in += in->rows_count;
    state->rows_out += kept;
    if (uses_bits && filter->keys_count > 1 && state->rows_in > ROWS_TO_JUDGE &&
        state->rows_out * 4 > state->rows_in) {
        state->hashes_keys = true;
        state->rows_in = state->rows_out = 0;
    }
    state->off = state->rows_in > ROWS_TO_JUDGE && state->rows_out * 4 > state->rows_in * 3;
    *count = kept;
    return kept < in->rows_count;
}
