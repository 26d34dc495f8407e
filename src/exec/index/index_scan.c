// SPDX-License-Identifier: Apache-2.0
//
// Scans that fetch rows by key: through an index, from a list of keys, or from the candidates of
// several indexes. Batches are as small as a LIMIT above allows. With too many candidates, the
// table scan that this one wraps runs instead. Below a hash join, the span of its keys can give
// candidates too.
#include "catalog/row_stamp.h"
#include "catalog/statistics.h"
#include "exec/index/key_cursor.h"
#include "exec/join/join_filter.h"
#include "exec/limit.h"

#define FETCH_ROWS_MAX 512

typedef struct IndexScan {
    Source source;
    ScanSource *table;
    KeyCursor *cursor; /* NULL: the table scan runs */
    Filter *filter;
    RowKeys rows;
    uint64_t read;
} IndexScan;

/* Every index entry stands for a row, so an OFFSET need not fetch any. */
static Status skip_offset(Worker *worker, IndexScan *self)
{
    Status st = OK;

    for (uint64_t left = limit_take_offset(self->table->to); left; left -= self->rows.count) {
        TRY(ctx_check_cancel(worker->ctx));
        scope_reset(worker->batch);
        self->rows.count = 0;
        TRY(key_cursor_next(self->cursor, worker->batch, (uint32_t)MIN(left, FETCH_ROWS_MAX),
                            &self->rows));
        if (self->rows.count == 0)
            break;
    }
done:
    return st;
}

/* False unless an index serves the span of the join's keys, and few rows are expected in it. */
static bool span_branch(Query *query, const JoinFilter *filter, ScanBranch *out)
{
    const ScanPlan *scan = &filter->scan->scan;
    const Table *table = scan->table;
    uint32_t slot = filter->slots[0];
    Datum low, high;

    if (!join_filter_span(filter, filter->scan->columns[slot].type, &low, &high))
        return false;
    uint32_t id = table_stored_column(table, scan->column_at[slot])->id;
    const ColumnStatistics *column = statistics_column(table->statistics, id);
    double rows_each = column ? table->statistics->rows / MAX(column->distinct, 1) : 1;
    if ((double)join_filter_span_values(filter) * rows_each > scan->candidates_max)
        return false;
    for (uint32_t bits = scan->span_indexes; bits; bits &= bits - 1) {
        const Index *index = table->indexes[__builtin_ctz(bits)];
        index = index->clustered ? NULL : index;
        if (key_part_position(table, index, 0) != scan->column_at[slot])
            continue;
        *out = (ScanBranch){.index = index,
                            .bounds = {.low = expr_const(query->scope, &low),
                                       .high = expr_const(query->scope, &high),
                                       .low_inclusive = true,
                                       .high_inclusive = true}};
        return true;
    }
    return false;
}

/* The scan, or a copy that tries such a span before its own branches. */
static const Plan *with_span(Query *query, const Plan *plan)
{
    ScanBranch span;

    if (!plan->scan.span_indexes || query->env->snapshot->hidden)
        return plan;
    for (const JoinFilter *filter = query->join_filters; filter; filter = filter->next) {
        if (filter->scan != plan || !span_branch(query, filter, &span))
            continue;
        Plan *copy = scope_new(query->scope, Plan);
        *copy = *plan;
        copy->scan.branches = (ScanBranches){0};
        span.group = UINT32_MAX;
        array_push(query->scope, &copy->scan.branches, span);
        for (uint32_t i = 0; i < plan->scan.branches.count; i++)
            array_push(query->scope, &copy->scan.branches, plan->scan.branches.data[i]);
        return copy;
    }
    return plan;
}

/* There is one morsel, so the calling thread reads it. */
static Status prepare(Query *query, Source *source, uint32_t *morsels)
{
    Status st = OK;
    IndexScan *self = (IndexScan *)source;
    const Plan *plan = with_span(query, self->table->plan);

    if (plan->scan.method != SCAN_FULL || plan->scan.branches.count)
        TRY(scan_seek(query, plan, &self->cursor));
    if (self->cursor && key_cursor_overflowed(self->cursor))
        self->cursor = NULL;
    if (self->cursor == NULL)
        return scan_prepare_for(query, self->table, source, morsels);
    *morsels = 1;
    TRY(scan_filter_new(query->caller, self->table->plan, &self->filter));
    if (self->filter == NULL && scan_uses_index(&self->table->plan->scan))
        TRY(skip_offset(query->caller, self));
done:
    return st;
}

static Status begin(Worker *worker, Source *source, uint32_t morsel, void **state)
{
    IndexScan *self = (IndexScan *)source;
    Source *table = &self->table->source;

    return self->cursor == NULL ? table->ops->begin(worker, table, morsel, state) : OK;
}

static Status next(Worker *worker, Source *source, void *state, Batch *out)
{
    Status st = OK;
    IndexScan *self = (IndexScan *)source;
    ScanSource *table = self->table;

    if (self->cursor == NULL)
        return table->source.ops->next(worker, &table->source, state, out);
    for (out->rows_count = 0; out->rows_count == 0;) {
        scope_reset(worker->batch);
        self->rows.count = 0;
        TRY(key_cursor_next(self->cursor, worker->batch,
                            limit_batch_rows(worker, table->to, self->read, FETCH_ROWS_MAX),
                            &self->rows));
        if (self->rows.count == 0)
            break;
        self->read += self->rows.count;
        TRY(key_cursor_fetch(self->cursor, worker->batch, table->snapshot, &self->rows, out));
        scan_count_usage(worker->query, &table->plan->scan, 0, out->rows_count);
        if (self->filter && out->rows_count)
            TRY(filter_run(worker, self->filter, out, out, NULL));
    }
done:
    return st;
}

Source *index_scan_new(Query *query, ScanSource *table)
{
    static const SourceOps ops = {
        .name = "index scan", .prepare = prepare, .begin = begin, .next = next};
    IndexScan *self = scope_new(query->scope, IndexScan);

    *self = (IndexScan){.source.ops = &ops, .table = table};
    return &self->source;
}
