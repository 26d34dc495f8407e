// SPDX-License-Identifier: Apache-2.0
//
// Scans that fetch rows by key: through an index, from a list of keys, or from the candidates of
// several indexes. Batches are as small as a LIMIT above allows. With too many candidates, the
// table scan that this one wraps runs instead.
#include "exec/index/key_cursor.h"
#include "exec/limit.h"

#define FETCH_ROWS_MAX 512

typedef struct IndexScan {
    Source source;
    ScanSource *table;
    KeyCursor *cursor;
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

/* There is one morsel, so the calling thread reads it. */
static Status prepare(Query *query, Source *source, uint32_t *morsels)
{
    Status st = OK;
    IndexScan *self = (IndexScan *)source;

    TRY(scan_seek(query, self->table->plan, &self->cursor));
    if (key_cursor_overflowed(self->cursor))
        return self->table->source.ops->prepare(query, &self->table->source, morsels);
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

    return key_cursor_overflowed(self->cursor) ? table->ops->begin(worker, table, morsel, state)
                                               : OK;
}

static Status next(Worker *worker, Source *source, void *state, Batch *out)
{
    Status st = OK;
    IndexScan *self = (IndexScan *)source;
    ScanSource *table = self->table;

    if (key_cursor_overflowed(self->cursor))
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
