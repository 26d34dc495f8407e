// SPDX-License-Identifier: Apache-2.0
//
// A scan through inverted indexes: fetches the candidates in key order and applies the scan's
// filters. If the search is not selective, the table scan that it wraps runs instead.
#include "exec/index/term_search.h"
#include "exec/scan.h"
#include "sql/plan/nearest.h"

#define MORSEL_ROWS      512
/* A table scan is cheaper than fetching more than this share of the rows, or this many. */
#define CANDIDATES_SHARE 0.125
#define CANDIDATES_MIN   4096
/* A sweep has fetched its rows by the time that it gives up, so it does that sooner. */
#define SWEEP_SHARE      0.05

typedef struct TermScan {
    Source source;
    ScanSource *table;
    Candidates candidates;
    uint32_t morsel_rows;
} TermScan;

typedef struct TermState {
    Filter *filter;
    RowCodec *codec;
    uint32_t next, end;
} TermState;

static bool find_costly(void *found, Expr *expr)
{
    *(bool *)found |= expr->kind == EXPR_FUNC && expr->type.oid == OID_TSVECTOR;
    return true;
}

static uint32_t candidates_limit(const ScanPlan *scan)
{
    bool costly = false; /* parsing documents outweighs fetching them */

    for (uint32_t i = 0; i < scan->filters.count; i++)
        expr_walk(scan->filters.data[i], find_costly, &costly);
    return costly
               ? INT32_MAX
               : (uint32_t)MIN(MAX(scan->rows_read * CANDIDATES_SHARE, CANDIDATES_MIN), INT32_MAX);
}

static uint32_t sweep_limit(const ScanPlan *scan)
{
    return (uint32_t)MIN(MAX(scan->rows_read * SWEEP_SHARE, CANDIDATES_MIN), INT32_MAX);
}

static Status prepare(Query *query, Source *source, uint32_t *morsels)
{
    TermScan *self = (TermScan *)source;
    const ScanPlan *scan = &self->table->plan->scan;
    Status st;

    if (scan_sweep(scan))
        st = cell_sweep_run(query, self->table, sweep_limit(scan), &self->candidates);
    else
        st = term_search_run(query, self->table->plan, candidates_limit(scan), &self->candidates);
    if (st != OK)
        return st;
    if (self->candidates.overflow) {
        scan_count_usage(query, scan, 1, 0);
        return scan_prepare_for(query, self->table, source, morsels);
    }
    Str *keys = self->candidates.keys.data;
    uint32_t count = self->candidates.keys.count;
    for (uint32_t i = 0; scan->descending && i < count / 2; i++) {
        Str key = keys[i];
        keys[i] = keys[count - 1 - i];
        keys[count - 1 - i] = key;
    }
    /* A stage that groups by a key prefix needs each group within one morsel. */
    self->morsel_rows = self->table->to->key_prefix ? MAX(count, 1) : MORSEL_ROWS;
    *morsels = (count + self->morsel_rows - 1) / self->morsel_rows;
    return OK;
}

static Status begin(Worker *worker, Source *source, uint32_t morsel, void **arg)
{
    Status st = OK;
    TermScan *self = (TermScan *)source;
    const Plan *plan = self->table->plan;
    TermState *state = *arg;

    if (self->candidates.overflow)
        return self->table->source.ops->begin(worker, &self->table->source, morsel, arg);
    if (state == NULL) {
        state = *arg = scope_new(worker->scope, TermState);
        state->codec = row_codec_new(worker->scope, &plan->scan.table->relation,
                                     plan->scan.column_at, self->table->columns_count);
        st = scan_filter_new(worker, plan, &state->filter);
    }
    state->next = morsel * self->morsel_rows;
    state->end = MIN(state->next + self->morsel_rows, self->candidates.keys.count);
    return st;
}

static Status next(Worker *worker, Source *source, void *arg, Batch *out)
{
    Status st = OK;
    TermScan *self = (TermScan *)source;
    const ScanPlan *scan = &self->table->plan->scan;
    TermState *state = arg;
    bool found[MORSEL_ROWS];

    if (self->candidates.overflow)
        return self->table->source.ops->next(worker, &self->table->source, arg, out);
    for (out->rows_count = 0; out->rows_count == 0 && state->next < state->end;) {
        const Str *keys = self->candidates.keys.data + state->next;
        uint32_t count = MIN(state->end - state->next, MORSEL_ROWS);
        state->next += count;
        TRY(budget_spend(worker->ctx, worker->query->budget, (uint64_t)count * BUDGET_OF_LOOKUP));
        scope_reset(worker->batch);
        TRY(table_get_many(worker->ctx, worker->batch, self->table->snapshot,
                           &scan->table->relation, state->codec, keys, count, found, out));
        if (scan->with_key)
            scan_add_key_column(worker->batch, keys, found, count, out);
        if (out->rows_count && state->filter)
            TRY(filter_run(worker, state->filter, out, out, NULL));
    }
done:
    return st;
}

Source *term_scan_new(Query *query, Source *table_scan)
{
    static const SourceOps ops = {
        .name = "inverted index scan", .prepare = prepare, .begin = begin, .next = next};
    TermScan *self = scope_new(query->scope, TermScan);

    *self = (TermScan){.source.ops = &ops, .table = (ScanSource *)table_scan};
    return &self->source;
}
