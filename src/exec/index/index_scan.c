// SPDX-License-Identifier: Apache-2.0
//
// Scans that fetch rows by key: through an index, from a list of keys, or from the candidates of
// several indexes. Batches are as small as a LIMIT above allows. With too many candidates, the
// table scan that this one wraps runs instead. Below a hash join, its keys can give
// candidates too.
#include "exec/eval/own_error.h"
#include "exec/index/join_keys.h"
#include "exec/index/rivals.h"
#include "exec/limit.h"

#define FETCH_ROWS_MAX 512

typedef struct IndexScan {
    Source source;
    ScanSource *table;
    KeyCursor *cursor; /* NULL: the table scan runs */
    Filter *filter;
    Rivals *rivals; /* may be NULL */
    RowKeys rows;
    uint64_t read;
} IndexScan;

/* Every index entry stands for a row, so an OFFSET need not fetch any. */
static Status skip_offset(Worker *worker, IndexScan *self)
{
    Status st = OK;

    for (uint64_t left = limit_take_offset(self->table->to); left; left -= self->rows.count) {
        self->rivals = NULL; /* they would not know which rows were skipped */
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

/* The scan, or a copy that tries the keys of a hash join before its own branches. */
static const Plan *with_join_keys(Query *query, const Plan *plan)
{
    const ScanPlan *scan = &plan->scan;
    ScanBranch keys = {.group = UINT32_MAX};

    if (scan->method != SCAN_FULL || query->env->snapshot->hidden ||
        !(join_keys_as_span(query, plan, scan->candidates_max, &keys) ||
          join_keys_as_list(query, plan, scan->candidates_max, &keys)))
        return plan;
    Plan *copy = scope_new(query->scope, Plan);

    *copy = *plan;
    copy->scan.branches = (ScanBranches){0};
    array_push(query->scope, &copy->scan.branches, keys);
    for (uint32_t i = 0; i < scan->branches.count; i++)
        array_push(query->scope, &copy->scan.branches, scan->branches.data[i]);
    return copy;
}

/* As scan_seek. Under a policy, a tried index may have a value that fails. *out is then NULL, and
   the filter of the table scan raises the error if a row gets there. */
static Status seek(Query *query, const Plan *plan, KeyCursor **out)
{
    if (plan->scan.method != SCAN_FULL || !plan->scan.is_protected)
        return scan_seek(query, plan, out);
    Status st = key_cursor_new(query->caller, plan, NULL, out);

    if (st == OK)
        st = key_cursor_eval(*out, &(Batch){.rows_count = 1});
    if (!eval_is_own_error(st))
        return st == OK ? key_cursor_seek(*out, 0) : st;
    error_clear(query->ctx);
    *out = NULL;
    return OK;
}

/* There is one morsel, so the calling thread reads it. */
static Status prepare(Query *query, Source *source, uint32_t *morsels)
{
    Status st = OK;
    IndexScan *self = (IndexScan *)source;
    const Plan *plan = with_join_keys(query, self->table->plan);

    if (plan->scan.method != SCAN_FULL || plan->scan.branches.count)
        TRY(seek(query, plan, &self->cursor));
    if (self->cursor && key_cursor_overflowed(self->cursor))
        self->cursor = NULL;
    if (self->cursor == NULL)
        return scan_prepare_for(query, self->table, source, morsels);
    *morsels = 1;
    TRY(scan_filter_new(query->caller, self->table->plan, &self->filter));
    TRY(rivals_new(query, self->table->plan, &self->rivals));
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

/* Of self->rows. */
static Status fetch_and_filter(Worker *worker, IndexScan *self, Batch *out)
{
    Status st = OK;
    const uint32_t *selected = NULL;

    if (self->rivals)
        rivals_drop_given(self->rivals, &self->rows);
    if (self->rows.count == 0)
        return OK;
    TRY(key_cursor_fetch(self->cursor, worker->batch, self->table->snapshot, &self->rows, out));
    scan_count_usage(worker->query, &self->table->plan->scan, 0, out->rows_count);
    if (self->filter && out->rows_count)
        TRY(filter_run(worker, self->filter, out, out, self->rivals ? &selected : NULL));
    if (self->rivals)
        TRY(rivals_note_given(self->rivals, &self->rows, selected, out->rows_count));
done:
    return st;
}

static Status next(Worker *worker, Source *source, void *state, Batch *out)
{
    Status st = OK;
    IndexScan *self = (IndexScan *)source;
    ScanSource *table = self->table;

    if (self->cursor == NULL)
        return table->source.ops->next(worker, &table->source, state, out);
    for (out->rows_count = 0; out->rows_count == 0;) {
        if (self->rivals)
            TRY(rivals_try(self->rivals, self->read, &self->cursor, &self->filter));
        scope_reset(worker->batch);
        self->rows.count = 0;
        TRY(key_cursor_next(self->cursor, worker->batch,
                            limit_batch_rows(worker, table->to, self->read, FETCH_ROWS_MAX),
                            &self->rows));
        if (self->rows.count == 0)
            break;
        self->read += self->rows.count;
        TRY(fetch_and_filter(worker, self, out));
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
