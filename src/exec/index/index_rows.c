// SPDX-License-Identifier: Apache-2.0
//
// Reads the indexed columns, or all columns if the index has expressions or a predicate.
// See index_rows.h.
#include "exec/index/index_rows.h"

static void choose_columns(IndexRows *self, Scope *scope)
{
    const Table *table = self->writer.table;
    const Index *index = self->index.index;
    uint32_t *columns = scope_new_array(scope, uint32_t, table->columns_count + 1), count = 0;
    bool all = self->index.predicate != NULL;

    for (uint32_t i = 0; i < index->columns_count; i++)
        all |= self->index.column_at[i] == UINT32_MAX;
    for (uint32_t i = 0; i < table->columns_count; i++) {
        bool used = all;
        for (uint32_t k = 0; k < index->columns_count; k++)
            used |= self->index.column_at[k] == i;
        if (used)
            columns[count++] = i;
    }
    self->scan = (ScanSpec){
        .relation = &table->relation, .columns = columns, .columns_count = count, .with_key = true};
}

Status index_rows_init(Worker *worker, const IndexBuild *spec, IndexRows *out)
{
    Status st = OK;
    IndexExprs source = {.index = spec->index, .exprs = spec->exprs, .predicate = spec->predicate};

    *out = (IndexRows){
        .writer = {.worker = worker, .table = spec->table, .txn = worker->query->env->txn},
        .columns = scope_new_array(worker->scope, Vector, spec->table->columns_count + 1)};
    strbuf_init_in(&out->keys.bytes, worker->scope);
    TRY(index_writer_init(&out->writer, &source, &out->index));
    choose_columns(out, worker->scope);
done:
    return st;
}

Batch index_rows_take(IndexRows *rows, const Batch *scanned)
{
    const Vector *keys = &scanned->columns[rows->scan.columns_count];

    for (uint32_t i = 0; i < rows->scan.columns_count; i++)
        rows->columns[rows->scan.columns[i]] = scanned->columns[i];
    byte_list_clear(&rows->keys, rows->writer.worker->scope, scanned->rows_count);
    for (uint32_t row = 0; row < scanned->rows_count; row++) {
        strbuf_append_str(&rows->keys.bytes, strview_str(&vector_at(keys, StrView, row)));
        rows->keys.ends[row] = rows->keys.bytes.len;
    }
    return (Batch){scanned->rows_count, rows->writer.table->columns_count, rows->columns};
}

Status index_rows_scan(const IndexRows *rows, KeyRange range, IndexRowsEach each, void *arg)
{
    Status st = OK;
    Worker *worker = rows->writer.worker;
    Scope *scope = scope_open(worker->scope, "index scan");
    ScanSpec spec = rows->scan;
    TableScan *scan;
    Batch batch;

    spec.range = range;
    TRY(table_scan_open(worker->ctx, scope, worker->query->env->snapshot, &spec, &scan));
    while (!query_stops(worker->query)) {
        TRY(ctx_check_cancel(worker->ctx));
        TRY(table_scan_next(worker->ctx, scan, &batch));
        if (batch.rows_count == 0)
            break;
        TRY(each(arg, &batch));
        scope_reset(worker->batch);
    }
done:
    scope_close(scope);
    return st;
}
