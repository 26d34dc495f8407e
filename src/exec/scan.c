// SPDX-License-Identifier: Apache-2.0
//
// Scans of tables. Three forms: at most one row by its key (the point path: no cursor, no
// machinery); key ranges, each morsel a table scan; and an index, whose entries give row keys that
// are then fetched many at a time (index/index_scan.c). Filters are evaluated here, on the scan's
// own batch (but see scan_late.c). The ranges of a large table are cut so that workers can share
// them; their order is kept, except below a sort with a limit.
#include "exec/scan.h"

#include "exec/builders.h"
#include "exec/demand/producer.h"
#include "exec/fast_paths.h"
#include "exec/fragment/filtered_scan.h"
#include "exec/gate.h"
#include "exec/index/key_cursor.h"
#include "exec/index/nearest.h"
#include "exec/index/prefetch.h"
#include "exec/index/term_search.h"
#include "exec/limit.h"
#include "exec/scan_bounds.h"
#include "txn/hidden.h"

#define MORSELS_PER_WORKER 16
/* Rows that wait for a table's writer should stay in the processor's cache. */
#define FED_MORSEL_ROWS    65536
#define FED_MORSELS_MAX    4096
/* Smaller tables are read by one thread. */
#define SPLIT_ROWS_MIN     8192

typedef struct ScanState {
    const ScanPlan *plan;
    Filter *filter;
    Scope *scope; /* of the morsel's cursor */
    TableScan *scan;
    Prefetch prefetch;
} ScanState;

// --- codecs and key columns ---------------------------------------------------------------------

static const KeyColumn hidden_key = {.type = {OID_INT8, -1}};

KeyColumn *scan_index_columns(Scope *scope, const Index *index)
{
    KeyColumn *columns = scope_new_array(scope, KeyColumn, index->columns_count);

    for (uint32_t i = 0; i < index->columns_count; i++)
        columns[i] = index->columns[i].key;
    return columns;
}

BoundsSpec scan_key_spec(Scope *scope, const Table *table, const Index *index)
{
    uint32_t count = key_sorted_count(table, index);

    if (index == NULL)
        return (BoundsSpec){.columns = count ? table->key_columns : &hidden_key,
                            .columns_count = MAX(count, 1)};
    KeyColumn *columns = scope_new_array(scope, KeyColumn, count);
    for (uint32_t i = 0; i < count; i++)
        columns[i] = *key_part_column(table, index, i);
    return (BoundsSpec){.columns = columns, .columns_count = count};
}

BoundsSpec scan_bounds_spec(Scope *scope, const ScanPlan *scan, const Visible *visible)
{
    BoundsSpec spec = scan_key_spec(scope, scan->table, scan_uses_index(scan) ? scan->index : NULL);

    spec.bounds = &scan->bounds;
    spec.visible = visible;
    return spec;
}

bool scan_uses_index(const ScanPlan *scan)
{
    return scan->method == SCAN_INDEX && !scan->index->clustered;
}

Status scan_check_indexes(const Query *query, const ScanPlan *scan)
{
    const Snapshot *snapshot = query->env->snapshot;
    uint64_t relations = relation_bit(scan->table->relation_id);

    if (!snapshot->hidden || !(scan_uses_index(scan) || (scan->terms && !scan_nearest(scan)) ||
                               (scan->method == SCAN_FULL && scan->branches.count)))
        return OK;
    for (uint32_t i = 0; i < scan->table->indexes_count; i++)
        relations |= relation_bit(scan->table->indexes[i]->relation_id);
    return hidden_check(query->ctx, snapshot, relations);
}

Oid scan_index_oid(const ScanPlan *scan)
{
    if (scan->method == SCAN_FULL || scan->method == SCAN_METHOD_NONE)
        return 0;
    const Index *index = scan_uses_index(scan) ? scan->index : key_clustered_index(scan->table);
    return index ? index->object.oid : 0;
}

void scan_count_usage(const Query *query, const ScanPlan *scan, uint64_t scans, uint64_t rows)
{
    Oid index = scan_index_oid(scan);
    Oid object = index ? index : scan->table->object.oid;

    usage_add(query->env->usage, object, index ? USAGE_INDEX_SCANS : USAGE_SEQ_SCANS, scans);
    usage_add(query->env->usage, object, index ? USAGE_INDEX_ROWS : USAGE_SEQ_ROWS, rows);
}

void scan_add_key_column(Scope *scope, const Str *keys, const bool *found, uint32_t count,
                         Batch *batch)
{
    Vector *columns = scope_new_array(scope, Vector, batch->columns_count + 1);
    StrView *views = scope_new_array(scope, StrView, batch->rows_count + 1);
    uint32_t row = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (found == NULL || found[i])
            views[row++] = strview_make(keys[i].ptr, keys[i].len);
    }
    ASSERT(row == batch->rows_count);
    if (batch->columns_count)
        memcpy(columns, batch->columns, batch->columns_count * sizeof *columns);
    columns[batch->columns_count] = (Vector){
        .type = sql_type(OID_BYTEA), .phys = PHYS_STRING, .form = VECTOR_FLAT, .values = views};
    batch->columns = columns;
    batch->columns_count++;
}

const Snapshot *scan_snapshot(const Query *query, const Plan *plan)
{
    const ExecCounters *counters = query->env->counters;

    if (!counters || plan->node_id >= counters->count)
        return query->env->snapshot;
    Snapshot *counted = scope_new(query->scope, Snapshot);
    *counted = *query->env->snapshot;
    counted->counts = &counters->nodes[plan->node_id].tiers;
    return counted;
}

Status scan_filter_new(Worker *worker, const Plan *plan, Filter **out)
{
    const ExprList *filters = &plan->scan.filters;
    Visible visible = visible_of(plan);

    if (filters->count == 0)
        return OK;
    return filter_new(worker, filters->data, filters->count, &visible, out);
}

static Status state_new(Worker *worker, const ScanSource *self, ScanState **out)
{
    Status st = OK;
    ScanState *state = scope_new(worker->scope, ScanState);

    state->plan = &self->plan->scan;
    TRY(scan_filter_new(worker, self->plan, &state->filter));
    *out = state;
done:
    return st;
}

static Status filter_batch(Worker *worker, ScanState *state, Batch *batch)
{
    scan_count_usage(worker->query, state->plan, 0, batch->rows_count);
    if (state->filter == NULL || batch->rows_count == 0)
        return OK;
    return filter_run(worker, state->filter, batch, batch, NULL);
}

// --- the point path -----------------------------------------------------------------------------

static Status point_prepare(Query *query, Source *source, uint32_t *morsels)
{
    Status st = OK;
    ScanSource *self = (ScanSource *)source;
    Batch one = {.rows_count = 1};
    BoundsRange range = {0};
    Bounds *bounds;

    BoundsSpec spec = scan_bounds_spec(query->scope, &self->plan->scan, NULL);
    TRY(bounds_new(query->caller, &spec, &bounds));
    TRY(bounds_eval(query->caller, bounds, &one));
    bounds_range(bounds, 0, 0, &range);
    *morsels = !range.empty;
    self->point_key = str_copy(query->scope, strbuf_str(&range.low));
done:
    bounds_range_free(&range);
    return st;
}

static Status point_begin(Worker *worker, Source *source, uint32_t morsel UNUSED, void **state)
{
    return *state ? OK : state_new(worker, (ScanSource *)source, (ScanState **)state);
}

static Status point_next(Worker *worker, Source *source, void *arg, Batch *out)
{
    Status st = OK;
    ScanSource *self = (ScanSource *)source;
    const ScanPlan *scan = &self->plan->scan;
    const Table *table = scan->table;
    ScanState *state = arg;
    Str key = self->point_key;
    bool found = true;

    out->rows_count = 0;
    if (scan_uses_index(scan))
        TRY(table_get(worker->ctx, worker->scope, worker->query->env->snapshot,
                      scan->index->relation_id, key, &key, &found));
    if (!found)
        goto done;
    RowCodec *codec =
        row_codec_new(worker->scope, &table->relation, scan->column_at, self->columns_count);
    TRY(table_get_many(worker->ctx, worker->scope, self->snapshot, &table->relation, codec, &key, 1,
                       &found, out));
    if (!found)
        goto done;
    if (scan->with_key)
        scan_add_key_column(worker->scope, &key, NULL, 1, out);
    TRY(filter_batch(worker, state, out));
done:
    return st;
}

static const SourceOps point_ops = {
    .name = "point", .prepare = point_prepare, .begin = point_begin, .next = point_next};

// --- ranges -------------------------------------------------------------------------------------

Status scan_seek(Query *query, const Plan *plan, KeyCursor **out)
{
    Status st = OK;

    TRY(key_cursor_new(query->caller, plan, NULL, out));
    TRY(key_cursor_eval(*out, &(Batch){.rows_count = 1}));
    TRY(key_cursor_seek(*out, 0));
done:
    return st;
}

static bool stops_early(const Query *query, const ScanSource *self)
{
    return self->plan->scan.stops_early || (query->producer && producer_rows_wanted(self->to));
}

uint32_t scan_first_rows(const Worker *worker, const ScanSource *self)
{
    const ScanPlan *scan = &self->plan->scan;
    uint32_t rows = worker == worker->query->caller && stops_early(worker->query, self)
                        ? limit_batch_rows(worker, self->to, 0, BATCH_ROWS_MAX)
                        : 0;

    return rows == BATCH_ROWS_MAX ? 0 : rows + (scan->filters.count ? rows / 4 : 0);
}

static Status base_ranges(Query *query, ScanSource *self)
{
    Status st = OK;
    const ScanPlan *scan = &self->plan->scan;
    KeyCursor *cursor;

    if (scan->method == SCAN_FULL || scan->method == SCAN_METHOD_NONE) {
        self->ranges = scope_new(query->scope, KeyRange);
        self->ranges_count = 1;
        goto done;
    }
    TRY(scan_seek(query, self->plan, &cursor));
    self->ranges = key_cursor_ranges(cursor, &self->ranges_count);
done:
    return st;
}

/* Moves a cut to where its first `columns` key columns begin. A cut inside of these columns already
   lies between two of their values. */
static Status align_cut(Query *query, const Table *table, uint32_t columns, Str *cut)
{
    Status st = OK;
    Scope *scope = scope_open(query->scope, "key");
    Str rest = *cut;
    Datum value;

    for (uint32_t i = 0; i < columns && st == OK; i++)
        st = key_decode(query->ctx, scope, &table->key_columns[i], &rest, &value);
    if (st == OK)
        cut->len -= rest.len;
    else if (st == E_DATA_CORRUPTED)
        error_clear(query->ctx);
    scope_close(scope);
    return st == E_DATA_CORRUPTED ? OK : st;
}

static Status align_ranges(Query *query, ScanSource *self)
{
    Status st = OK;

    for (uint32_t i = 1; i < self->ranges_count; i++) {
        TRY(align_cut(query, self->plan->scan.table, self->to->key_prefix, &self->ranges[i].low));
        self->ranges[i - 1].high = self->ranges[i].low;
    }
done:
    return st;
}

static void reverse_ranges(Query *query, ScanSource *self)
{
    KeyRange *ranges = scope_new_array(query->scope, KeyRange, self->ranges_count);

    for (uint32_t i = 0; i < self->ranges_count; i++)
        ranges[i] = self->ranges[self->ranges_count - 1 - i];
    self->ranges = ranges;
}

/* True if the next stage learns from a morsel what later ones can pass over. */
static bool learns_bound(const Stage *to)
{
    const uint32_t *columns;

    return to->ops->bound && to->ops->deciding(to, NULL, &columns) > 0;
}

static uint32_t count_morsels(const Query *query, const ScanSource *self)
{
    uint32_t usual = query->workers_max * MORSELS_PER_WORKER;
    double small = self->plan->scan.table->rows_estimate / FED_MORSEL_ROWS;

    if (!query_feeds_writer(query) || small <= usual || !gate_find(self->to))
        return usual;
    return (uint32_t)MIN(small, FED_MORSELS_MAX);
}

Status scan_prepare_ranges(Query *query, Source *source, uint32_t *morsels)
{
    Status st = OK;
    ScanSource *self = (ScanSource *)source;
    const ScanPlan *scan = &self->plan->scan;
    double rows = scan->table->rows_estimate;

    TRY(base_ranges(query, self));
    source->reads_ahead = relation_is_sharded(scan->table->relation_id);
    bool reads_little = producer_runs_ahead(query) ? scan->stops_early : stops_early(query, self);
    if ((query->workers_max > 1 || learns_bound(self->to)) && self->ranges_count == 1 &&
        !source->reads_ahead && !reads_little && (rows < 0 || rows >= SPLIT_ROWS_MIN))
        TRY(table_split(query->ctx, query->scope, query->env->snapshot, &scan->table->relation,
                        self->ranges[0], count_morsels(query, self), &self->ranges,
                        &self->ranges_count));
    if (self->to->key_prefix)
        TRY(align_ranges(query, self));
    if (self->ranges_count > 1 && !source->reads_ahead && scan_wants_last_first(query, self))
        reverse_ranges(query, self);
    *morsels = self->ranges_count;
done:
    return st;
}

Status scan_prepare_for(Query *query, ScanSource *self, Source *outer, uint32_t *morsels)
{
    Status st = self->source.ops->prepare(query, &self->source, morsels);

    outer->reads_ahead = self->source.reads_ahead;
    return st;
}

void scan_scope_begin(Worker *worker, Scope **scope)
{
    if (*scope)
        scope_reset(*scope);
    else
        *scope = scope_open(worker->scope, "scan");
}

void scan_scope_end(const ScanSource *self, Scope **scope)
{
    if (self->plan->scan.partition == NULL)
        return;
    scope_close(*scope);
    *scope = NULL;
}

static Status range_begin(Worker *worker, Source *source, uint32_t morsel, void **arg)
{
    Status st = OK;
    ScanSource *self = (ScanSource *)source;
    const ScanPlan *scan = &self->plan->scan;
    ScanState *state = *arg;

    if (state == NULL) {
        TRY(state_new(worker, self, &state));
        *arg = state;
    }
    scan_scope_begin(worker, &state->scope);
    TRY(prefetch_for_morsel(worker, &state->prefetch, self, morsel));
    ScanSpec spec = {.relation = &scan->table->relation,
                     .columns = scan->column_at,
                     .columns_count = self->columns_count,
                     .range = scan_range(self, morsel),
                     .with_key = scan->with_key,
                     .descending = scan->descending,
                     .first_rows = scan_first_rows(worker, self)};
    spec.zones = scan_zones_now(worker, self, state->scope, &spec.zones_count);
    TRY(table_scan_open(worker->ctx, state->scope,
                        prefetch_snapshot(&state->prefetch, self->snapshot), &spec, &state->scan));
done:
    return st;
}

static Status range_next(Worker *worker, Source *source UNUSED, void *arg, Batch *out)
{
    Status st = OK;
    ScanState *state = arg;

    for (;;) {
        TRY(table_scan_next(worker->ctx, state->scan, out));
        if (out->rows_count == 0)
            break;
        worker->rows_read += out->rows_count;
        TRY(budget_spend(worker->ctx, worker->query->budget, out->rows_count));
        TRY(filter_batch(worker, state, out));
        if (out->rows_count)
            break;
        scope_reset(worker->batch);
    }
done:
    return st;
}

static void range_end(Source *source, void *state)
{
    scan_scope_end((ScanSource *)source, &((ScanState *)state)->scope);
    prefetch_end_morsel(&((ScanState *)state)->prefetch);
}

static const SourceOps range_ops = {.name = "scan",
                                    .prepare = scan_prepare_ranges,
                                    .begin = range_begin,
                                    .next = range_next,
                                    .end = range_end};

// --- building -----------------------------------------------------------------------------------

Status build_scan(Query *query, const Plan *plan, Stage *to)
{
    const ScanPlan *scan = &plan->scan;
    ScanSource *self = scope_new(query->scope, ScanSource);

    self->plan = plan;
    self->to = to;
    self->snapshot = scan_snapshot(query, plan);
    self->columns_count = plan->columns_count - scan->with_key;
    const KeyBounds *first = scan->branches.count ? &scan->branches.data->bounds : &scan->bounds;
    Source *source = &self->source;
    if (scan->unique_match && scan->bounds.in_count == 0 && scan->method != SCAN_FULL) {
        self->source.ops = &point_ops;
        self->source.single_batch = true;
    } else if (scan_uses_index(scan) || (first->is_point && scan->method != SCAN_FULL)) {
        source = index_scan_new(query, self);
    } else {
        self->source.ops = query_has_fast_paths(query) && scan_split_columns(query, self)
                               ? &scan_late_ops
                               : &range_ops;
        scan_make_zones(query, self);
        if (scan_nearest(scan))
            source = nearest_scan_new(query, self);
        else if (scan->terms)
            source = term_scan_new(query, source);
        else if (scan->method == SCAN_FULL &&
                 (scan->branches.count ||
                  ((scan->span_indexes || scan->list_indexes) && query->join_filters)))
            source = index_scan_new(query, self);
    }
    if (relation_is_sharded(scan->table->relation_id))
        source = filtered_scan_new(query, self, source);
    scan_count_usage(query, scan, scan->terms == NULL, 0);
    pipeline_add(query, source, to);
    return scan_check_indexes(query, scan);
}
