// SPDX-License-Identifier: Apache-2.0
//
// The rows of a bulk load whose keys do not ascend: a sorter takes them with their keys. When it
// holds too many, a thread of the pool writes them to a temporary file as a sorted run, while
// another sorter takes the next ones. In the end all come back in the keys' order. One thread.
#include "exec/modify/row_writer.h"
#include "exec/pool.h"
#include "exec/sorter.h"

struct LoadSort {
    Worker *worker;
    Scope *scope;
    uint32_t columns_count; /* with the key, which is the last */
    uint32_t key_column;
    Sorter *sorters[2];
    uint32_t filling; /* which of them takes rows */
    /* The other one, while it is written. */
    bool writing;
    bool written;
    Status status;
    PoolTask task;
    Worker writer;
    /* Reading. */
    bool sorted;
    RunMerge *merge; /* NULL: all is in memory */
    uint64_t next;   /* of the sorter's entries */
    Vector *columns;
    VectorBuffer *buffers;
};

/* Of a sorted run, if work_mem allows it: more is not faster, as memory is used again while the
   processor still has it. With many runs they grow, so that few files are read at once. */
#define RUN_BYTES ((size_t)32 << 20)
#define RUNS_GROW 8

static const KeyColumn key_column = {.type = {OID_BYTEA, -1}};

bool load_sort_is_possible(const RowWriter *writer)
{
    return spill_is_possible(writer->worker->query);
}

/* --- runs in the background ------------------------------------------------------------------ */

static void write_run(void *arg)
{
    LoadSort *self = arg;

    self->written = true;
    self->status = sorter_spill(&self->writer, self->sorters[!self->filling]);
}

static Status end_writing(LoadSort *self)
{
    if (!self->writing)
        return OK;
    pool_task_finish(self->worker->query->env->pool, &self->task);
    self->writing = false;
    if (!self->written) /* no thread was free */
        write_run(self);
    if (self->status != OK)
        error_adopt(self->worker->ctx, &self->writer.own_ctx);
    return self->status;
}

static void abandon(void *arg)
{
    LoadSort *self = arg;

    if (self->writing)
        pool_task_finish(self->worker->query->env->pool, &self->task);
    ctx_free(&self->writer.own_ctx);
}

static Status write_full(LoadSort *self)
{
    Status st = OK;
    const Query *query = self->worker->query;

    if (query->workers_max == 1)
        return sorter_spill(self->worker, self->sorters[self->filling]);
    TRY(end_writing(self));
    self->filling = !self->filling;
    self->writing = true;
    self->written = false;
    self->task = (PoolTask){0};
    pool_task_start(query->env->pool, &self->task, write_run, self);
done:
    return st;
}

/* --- rows in --------------------------------------------------------------------------------- */

LoadSort *load_sort_new(RowWriter *writer)
{
    const Table *table = writer->table;
    Worker *worker = writer->worker;
    Scope *scope = scope_open(worker->scope, "unsorted rows");
    LoadSort *self = scope_new(scope, LoadSort);
    SqlType *types = scope_new_array(scope, SqlType, table->columns_count + 1);
    SorterSpec spec = {.types = types,
                       .columns_count = table->columns_count + 1,
                       .keys = &key_column,
                       .key_columns = &self->key_column,
                       .keys_count = 1};

    for (uint32_t i = 0; i < table->columns_count; i++)
        types[i] = table->columns[i].type;
    types[table->columns_count] = key_column.type;
    self->key_column = table->columns_count;
    self->worker = worker;
    self->scope = scope;
    self->columns_count = spec.columns_count;
    self->columns = scope_new_array(scope, Vector, spec.columns_count);
    self->buffers = vector_buffers_new(scope, spec.columns_count);
    self->writer = (Worker){.query = worker->query, .scope = scope_open(scope, "sorted runs")};
    self->writer.ctx = &self->writer.own_ctx;
    ctx_init(&self->writer.own_ctx);
    self->writer.own_ctx.cancel = worker->ctx->cancel;
    for (uint32_t i = 0; i < 2; i++)
        self->sorters[i] = sorter_new(scope, &spec);
    /* The newest scope is closed first: then nobody writes any more. */
    scope_defer(scope_open(scope, "writing"), abandon, self);
    return self;
}

Status load_sort_add(LoadSort *self, const Batch *rows)
{
    Status st = OK;
    const Vector *key = &rows->columns[self->columns_count - 1];
    Sorter *sorter = self->sorters[self->filling];

    size_t run_bytes = RUN_BYTES * (1 + sorter->runs.count / RUNS_GROW);

    TRY(sorter_add(self->worker->ctx, sorter, rows, &key));
    if (sorter_bytes(sorter) > MIN(run_bytes, spill_threshold(self->worker->query)))
        TRY(write_full(self));
done:
    return st;
}

/* --- rows out -------------------------------------------------------------------------------- */

static Status begin_reading(LoadSort *self)
{
    Status st = OK;
    ARRAY(SpillFile *) runs = {0};

    self->sorted = true;
    TRY(end_writing(self));
    if (self->sorters[0]->runs.count + self->sorters[1]->runs.count == 0)
        return sorter_sort(self->worker->ctx, self->sorters[self->filling]);
    TRY(sorter_spill(self->worker, self->sorters[self->filling]));
    for (uint32_t i = 0; i < 2; i++) {
        for (uint32_t run = 0; run < self->sorters[i]->runs.count; run++)
            array_push(self->scope, &runs, self->sorters[i]->runs.data[run]);
    }
    TRY(run_merge_open(self->worker->ctx, self->scope, &self->sorters[0]->order, runs.data,
                       runs.count, &self->merge));
done:
    return st;
}

Status load_sort_next(LoadSort *self, Batch *out)
{
    Status st = OK;
    const Sorter *sorter = self->sorters[self->filling];
    Tuple tuples[BATCH_ROWS_MAX];
    uint32_t rows = BATCH_ROWS_MAX;

    if (!self->sorted)
        TRY(begin_reading(self));
    if (self->merge) {
        TRY(run_merge_next(self->worker->ctx, self->merge, tuples, BATCH_ROWS_MAX, &rows));
    } else {
        rows = (uint32_t)MIN(sorter->count - self->next, BATCH_ROWS_MAX);
        sort_entries_fetch(&sorter->layout, sorter->entries + self->next, rows, tuples);
        self->next += rows;
    }
    *out = (Batch){rows, self->columns_count, self->columns};
    for (uint32_t i = 0; i < self->columns_count && rows; i++)
        tuple_gather(&sorter->layout, i, tuples, rows, &self->buffers[i], &self->columns[i]);
done:
    return st;
}

void load_sort_close(LoadSort *self)
{
    scope_close(self->scope);
}
