// SPDX-License-Identifier: Apache-2.0
//
// A scan through a vector index. The search runs before the first morsel, and gives keys to fetch
// and key ranges to scan. The ranges are morsels of the table scan that this one wraps, and without
// a usable vector that scan does everything. See nearest.h.
#include "exec/index/nearest.h"

#include "exec/eval/eval.h"
#include "exec/index/inverted.h"
#include "exec/index/key_cursor.h"
#include "func/datum_kernel.h"
#include "types/contrib/embedding.h"

#include <stdlib.h>

#define MORSEL_KEYS        512u
#define MORSELS_PER_WORKER 8u
#define SPLIT_ROWS_MIN     8192u
#define RANGES_MAX         8u
#define BREADTH_MAX        1000u
/* ivfflat is served by a graph too. */
#define BREADTH_OF_IVFFLAT 32u
#define BREADTH_PER_PROBE  8u
#define BUDGET_OF_VECTOR   20u

typedef struct NearestScan {
    Source source;
    ScanSource *table;
    Worker *caller;
    Filter *filter; /* the caller's */
    RowCodec *codec;
    AnnResult found;
    uint32_t key_morsels; /* they come first */
} NearestScan;

typedef struct NearestState {
    void *of_table;
    bool scans; /* the morsel is a range */
    Filter *filter;
    uint32_t next, end;
} NearestState;

// --- the search ---------------------------------------------------------------------------------

Status nearest_breadth(Worker *worker, const NearestPlan *plan, uint32_t *out)
{
    Status st = OK;
    FuncCall call = inverted_call(worker->ctx, worker->scope, worker->query->env);
    Str enabled, text;

    *out = plan->breadth;
    if (*out)
        return OK;
    TRY(kernel_setting(&call, "enable_indexscan", "on", &enabled));
    TRY(kernel_setting(&call, plan->lists ? "ivfflat.probes" : "hnsw.ef_search", "40", &text));
    *out = (uint32_t)strtoul(str_to_c(call.scope, text), NULL, 10);
    if (!str_is(enabled, "on") || (plan->lists && *out >= plan->lists))
        *out = NEAREST_EXACT;
    else if (plan->lists)
        *out = MIN(BREADTH_OF_IVFFLAT + BREADTH_PER_PROBE * *out, BREADTH_MAX);
done:
    return st;
}

static Status evaluate(Worker *worker, const Expr *expr, Datum *out)
{
    Eval *eval;
    Status st = eval_compile(worker, expr, NULL, &eval);

    return st == OK ? eval_datum(worker, eval, out) : st;
}

/* out->count stays 0 if the index is of no use. An operand that fails, or has other dimensions, is
   left for the sort, which raises the error if there is a row. */
static Status make_query(Query *query, const ScanPlan *scan, AnnQuery *out)
{
    Status st = OK;
    const NearestPlan *plan = scan_nearest(scan);
    Datum count, operand;

    *out = (AnnQuery){.relation = scan->table->relation_id,
                      .spec = plan->spec,
                      .wants_ties = plan->wants_ties,
                      .is_forced = plan->is_forced,
                      .on_loop = query->budget != NULL};
    TRY(nearest_breadth(query->caller, plan, &out->breadth));
    TRY(evaluate(query->caller, plan->count, &count));
    if (relation_is_sharded(out->relation) || out->breadth == NEAREST_EXACT || count.is_null)
        return OK;
    st = evaluate(query->caller, scan->terms->operand, &operand);
    if (st != OK && eval_is_value_error(st)) {
        error_clear(query->ctx);
        return OK;
    }
    if (st != OK || operand.is_null)
        return st;
    out->vector = embedding_floats(query->scope, operand.type.oid,
                                   str_copy(query->scope, datum_str(&operand)));
    if (embedding_dimensions(out->vector) == plan->spec.dimensions)
        out->count = (uint32_t)MAX(MIN(count.int64, INT32_MAX), 1);
done:
    return st;
}

/* `found` has room for `count`. */
static Status fetch(Worker *worker, const NearestScan *self, const Str *keys, uint32_t count,
                    bool *found, Batch *out)
{
    Status st = OK;
    const ScanPlan *scan = &self->table->plan->scan;

    TRY(budget_spend(worker->ctx, worker->query->budget, (uint64_t)count * BUDGET_OF_LOOKUP));
    scope_reset(worker->batch);
    TRY(table_get_many(worker->ctx, worker->batch, self->table->snapshot, &scan->table->relation,
                       self->codec, keys, count, found, out));
    if (scan->with_key)
        scan_add_key_column(worker->batch, keys, found, count, out);
done:
    return st;
}

static Status filter_keys(void *arg, Str *keys, uint32_t *count)
{
    Status st = OK;
    NearestScan *self = arg;
    bool found[ANN_FILTER_KEYS];
    const uint32_t *selected = NULL;
    uint32_t kept = 0;
    Batch batch;

    TRY(fetch(self->caller, self, keys, *count, found, &batch));
    for (uint32_t i = 0; i < *count; i++) {
        if (found[i])
            keys[kept++] = keys[i];
    }
    if (kept)
        TRY(filter_run(self->caller, self->filter, &batch, &batch, &selected));
    *count = batch.rows_count;
    for (uint32_t i = 0; selected && i < *count; i++)
        keys[i] = keys[selected[i]];
done:
    return st;
}

/* Hands the ranges that the search left to the table scan, in parts for the workers. */
static Status share_ranges(Query *query, NearestScan *self)
{
    Status st = OK;
    const Relation *relation = &self->table->plan->scan.table->relation;
    ARRAY(KeyRange) all = {0};

    for (uint32_t i = 0; i < self->found.ranges.count; i++) {
        KeyRange *parts = &self->found.ranges.data[i];
        uint32_t count = 1;
        if (query->workers_max > 1 && self->found.ranges_rows >= SPLIT_ROWS_MIN)
            TRY(table_split(query->ctx, query->scope, query->env->snapshot, relation, *parts,
                            query->workers_max * MORSELS_PER_WORKER, &parts, &count));
        for (uint32_t k = 0; k < count; k++)
            array_push(query->scope, &all, parts[k]);
    }
    self->table->ranges = all.data;
    self->table->ranges_count = all.count;
done:
    return st;
}

static const RowCodec *codec_of_column(Scope *scope, const Relation *relation, uint32_t column_id)
{
    const RowSchema *schema = relation_schema(relation);
    uint32_t at = 0;

    while (at < schema->columns_count && schema->columns[at].column_id != column_id)
        at++;
    return row_codec_new(scope, relation, &at, 1);
}

static Status prepare(Query *query, Source *source, uint32_t *morsels)
{
    Status st = OK;
    NearestScan *self = (NearestScan *)source;
    const Plan *plan = self->table->plan;
    const KeyRange *ranges = &(KeyRange){0};
    uint32_t ranges_count = 1;
    KeyCursor *cursor;
    AnnQuery search;

    TRY(make_query(query, &plan->scan, &search));
    if (search.count && plan->scan.method == SCAN_KEY_RANGE) {
        TRY(scan_seek(query, plan, &cursor));
        ranges = key_cursor_ranges(cursor, &ranges_count);
    }
    if (search.count == 0 || ranges_count > RANGES_MAX) {
        scan_count_usage(query, &plan->scan, 1, 0);
        TRY(budget_spend(query->ctx, query->budget,
                         (uint64_t)plan->scan.rows_read * BUDGET_OF_VECTOR));
        return scan_prepare_for(query, self->table, source, morsels);
    }
    self->caller = query->caller;
    self->codec = row_codec_new(query->scope, &plan->scan.table->relation, plan->scan.column_at,
                                self->table->columns_count);
    TRY(scan_filter_new(query->caller, plan, &self->filter));
    search.codec =
        codec_of_column(query->scope, &plan->scan.table->relation, search.spec.column_id);
    search.filter = self->filter ? filter_keys : NULL;
    search.arg = self;
    for (uint32_t i = 0; i < ranges_count; i++)
        TRY(ann_search(query->ctx, query->scope, self->table->snapshot, &search, ranges[i],
                       &self->found));
    TRY(budget_spend(query->ctx, query->budget,
                     self->found.work + self->found.ranges_rows * BUDGET_OF_VECTOR));
    TRY(share_ranges(query, self));
    if (plan->scan.terms->index) {
        Oid index = plan->scan.terms->index->object.oid;
        usage_add(query->env->usage, index, USAGE_INDEX_SCANS, 1);
        usage_add(query->env->usage, index, USAGE_INDEX_ROWS, self->found.keys.count);
    }
    self->key_morsels = (self->found.keys.count + MORSEL_KEYS - 1) / MORSEL_KEYS;
    *morsels = self->key_morsels + self->table->ranges_count;
done:
    return st;
}

// --- reading ------------------------------------------------------------------------------------

static Status begin(Worker *worker, Source *source, uint32_t morsel, void **arg)
{
    NearestScan *self = (NearestScan *)source;
    Source *table = &self->table->source;

    if (*arg == NULL)
        *arg = scope_new(worker->scope, NearestState);
    NearestState *state = *arg;
    state->scans = morsel >= self->key_morsels;
    if (state->scans)
        return table->ops->begin(worker, table, morsel - self->key_morsels, &state->of_table);
    state->next = morsel * MORSEL_KEYS;
    state->end = MIN(state->next + MORSEL_KEYS, self->found.keys.count);
    return state->filter ? OK : scan_filter_new(worker, self->table->plan, &state->filter);
}

static Status next(Worker *worker, Source *source, void *arg, Batch *out)
{
    Status st = OK;
    NearestScan *self = (NearestScan *)source;
    NearestState *state = arg;
    bool found[MORSEL_KEYS];

    if (state->scans)
        return self->table->source.ops->next(worker, &self->table->source, state->of_table, out);
    out->rows_count = 0;
    if (state->next == state->end)
        return OK;
    TRY(fetch(worker, self, self->found.keys.data + state->next, state->end - state->next, found,
              out));
    state->next = state->end;
    if (out->rows_count && state->filter)
        TRY(filter_run(worker, state->filter, out, out, NULL));
done:
    return st;
}

Source *nearest_scan_new(Query *query, ScanSource *table)
{
    static const SourceOps ops = {
        .name = "vector index scan", .prepare = prepare, .begin = begin, .next = next};
    NearestScan *self = scope_new(query->scope, NearestScan);

    *self = (NearestScan){.source.ops = &ops, .table = table};
    return &self->source;
}
