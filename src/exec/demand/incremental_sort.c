// SPDX-License-Identifier: Apache-2.0
//
// The input is in the order of the first sort keys. It is cut into chunks: as many rows as are
// wanted, and then the ties of the last one. Each chunk goes through an ordinary sort in a query of
// its own, so a large group of ties can spill. If the sort is above an aggregate whose input has
// that order, this input is cut instead, and each chunk is grouped before it is sorted. See
// presorted.h.
#include "exec/demand/pace.h"
#include "exec/demand/presorted.h"
#include "exec/limit.h"
#include "sql/plan/sorted_input.h"

/* The source of a chunk's sort. */
typedef struct Cutter {
    Source source;
    const Plan *sort; /* whose input is cut */
    Worker *worker;   /* of the whole query, since the keys outlive a chunk */
    SortKeys keys;    /* the presorted ones */
    Puller input;
    Scope *scope;
    Batch pending; /* pulled, and from `first` on not yet in a chunk */
    uint32_t first;
    uint64_t missing;   /* of the chunk's rows before its ties */
    uint64_t ties, all; /* rows given: as ties of this chunk, and in all chunks */
    StrBuf last, key;
} Cutter;

typedef struct IncrementalSort {
    Source source;
    const Plan *sort;
    const Stage *to;
    Cutter cutter;
    Scope *scope; /* of the chunk */
    Puller chunk;
} IncrementalSort;

/* The rows at the start of the batch that belong to the chunk. */
static uint32_t count_own_rows(Cutter *self, const Batch *rows)
{
    uint32_t count = (uint32_t)MIN(self->missing, rows->rows_count);

    self->missing -= count;
    if (count)
        sort_keys_encode(&self->keys, count - 1, &self->last);
    for (; count < rows->rows_count; count++, self->ties++) {
        if (!str_equal(sort_keys_encode(&self->keys, count, &self->key), strbuf_str(&self->last)))
            break;
    }
    return count;
}

static Status cutter_next(Worker *worker, Source *source, void *state UNUSED, Batch *out)
{
    Status st = OK;
    Cutter *self = (Cutter *)source;
    Batch rest;

    if (self->first == self->pending.rows_count) {
        scope_reset(self->scope);
        self->first = 0;
        TRY(puller_next(&self->input, self->scope, self->missing + 1 + self->ties / 2,
                        BATCH_ROWS_MAX, &self->pending));
    }
    out->rows_count = 0;
    if (self->pending.rows_count == 0)
        return OK;
    batch_range(&rest, worker->batch, &self->pending, self->first,
                self->pending.rows_count - self->first);
    Scope *outer_batch = self->worker->batch;
    self->worker->batch = worker->batch;
    st = sort_keys_evaluate(self->worker, &self->keys, &rest);
    self->worker->batch = outer_batch;
    uint32_t count = st == OK ? count_own_rows(self, &rest) : 0;
    if (count)
        batch_range(out, worker->batch, &rest, 0, count);
    self->first += count;
    self->all += count;
done:
    return st;
}

static const SourceOps cutter_ops = {.name = "chunk",
                                     .prepare = source_one_morsel,
                                     .begin = source_begin_nothing,
                                     .next = cutter_next};

static Status build_chunk(Query *query, void *arg, Stage *to)
{
    IncrementalSort *self = arg;

    if (self->sort == self->cutter.sort)
        return build_sort_of(query, self->sort, &self->cutter.source, to);
    query->chunk = &self->cutter.source;
    return build_sort_of(query, self->sort, NULL, to);
}

static Status begin_chunk(Worker *worker, IncrementalSort *self)
{
    Query *whole = worker->query;
    const Plan *sort = self->sort;

    scope_reset(self->scope);
    Query *query = query_new(worker->ctx, self->scope, whole->env, whole, whole->outer);
    query->workers_max = 1;
    query->avoids_device = true;
    self->cutter.missing =
        MAX(limit_batch_rows(worker, self->to, self->cutter.all, BATCH_ROWS_MAX), 1);
    self->cutter.ties = 0;
    self->chunk = (Puller){0};
    row_store_init(&self->chunk.rows, scope_open(self->scope, "sorted rows"),
                   plan_column_types(self->scope, sort), sort->columns_count);
    return producer_new_built(query, build_chunk, self, row_store_sink(&self->chunk.rows),
                              &self->chunk.input);
}

static Status sorted_begin(Worker *worker, Source *source, uint32_t morsel UNUSED,
                           void **state UNUSED)
{
    Cutter *cutter = &((IncrementalSort *)source)->cutter;

    cutter->worker = worker;
    return sort_keys_compile(worker, cutter->sort->children[0], &cutter->keys);
}

static Status sorted_next(Worker *worker, Source *source, void *state UNUSED, Batch *out)
{
    Status st = OK;
    IncrementalSort *self = (IncrementalSort *)source;

    out->rows_count = 0;
    if (self->chunk.input)
        TRY(puller_next(&self->chunk, worker->batch, BATCH_ROWS_MAX, BATCH_ROWS_MAX, out));
    if (out->rows_count)
        return OK;
    TRY(begin_chunk(worker, self));
    TRY(puller_next(&self->chunk, worker->batch, BATCH_ROWS_MAX, BATCH_ROWS_MAX, out));
done:
    return st;
}

static const SourceOps sorted_ops = {.name = "incremental sort",
                                     .prepare = source_one_morsel,
                                     .begin = sorted_begin,
                                     .next = sorted_next};

Status build_incremental_sort(Query *query, const Plan *sort, Stage *to)
{
    ASSERT(sort->sort.presorted > 0 && !sort->sort.limit && !sort->sort.offset);
    if (query->chunk) {
        ASSERT(((const Cutter *)query->chunk)->sort == sort);
        pipeline_add(query, query->chunk, to);
        return OK;
    }
    if (sort_only_declares_order(sort))
        return build_plan(query, sort->children[0], to);
    const Plan *cut = sort_grouped_input(sort) ? sort_grouped_input(sort) : sort;
    IncrementalSort *self = scope_new(query->scope, IncrementalSort);
    Cutter *cutter = &self->cutter;

    self->source.ops = &sorted_ops;
    self->sort = sort;
    self->to = to;
    self->scope = scope_open(query->scope, "chunk");
    *cutter = (Cutter){.source.ops = &cutter_ops,
                       .sort = cut,
                       .keys = {.keys = cut->sort.keys, .count = cut->sort.presorted},
                       .scope = scope_open(query->scope, "pending rows")};
    strbuf_init_in(&cutter->last, query->scope);
    strbuf_init_in(&cutter->key, query->scope);
    pipeline_add(query, &self->source, to);
    return puller_init(query, cut->children[0], &cutter->input);
}
