// SPDX-License-Identifier: Apache-2.0
//
// DISTINCT and ORDER BY inside aggregate calls. Input is collected with its group's keys: distinct
// rows in a table, ordered ones in a sorter. Distinct rows are then merged and given to the
// aggregate like any other input, each part of them by one worker. What must come in order waits
// until the groups are merged.
#include "exec/agg/agg.h"
#include "exec/agg/agg_parts.h"

#include "base/array.h"

static Status limit_sorter(Worker *worker, Sorter *sorter)
{
    if (!spill_is_possible(worker->query) || sorter_bytes(sorter) <= spill_threshold(worker->query))
        return OK;
    return sorter_spill(worker, sorter);
}

Status agg_deferred_add(AggState *state, const AggStage *self, uint32_t at, const Batch *in,
                        const Vector *const *args)
{
    Status st = OK;
    Worker *worker = state->worker;
    const AggItem *item = &self->items[at];
    uint32_t columns = item->sort.columns_count;
    Batch rows = {in->rows_count, columns, scope_new_array(worker->batch, Vector, columns + 1)};
    const Vector *keys[16];

    for (uint32_t i = 0; i < self->keys_count; i++)
        rows.columns[i] = state->keys.columns[i];
    for (uint32_t i = 0; i < item->expr->args_count; i++)
        rows.columns[self->keys_count + i] = *args[i];
    if (state->distinct[at]) {
        TRY(agg_table_add(worker->ctx, state->distinct[at], &rows));
        TRY(agg_distinct_limit(state, self, at));
        goto done;
    }
    if (item->sort.keys_count > ARRAY_COUNT(keys))
        FAIL(worker->ctx, E_PROGRAM_LIMIT_EXCEEDED,
             "an aggregate cannot be ordered by more than %zu expressions", ARRAY_COUNT(keys));
    for (uint32_t i = 0; i < item->sort.keys_count; i++)
        TRY(eval_run(worker, state->orders[at][i], in, &keys[i]));
    TRY(sorter_add(worker->ctx, state->ordered[at], &rows, keys));
    TRY(limit_sorter(worker, state->ordered[at]));
done:
    return st;
}

// --- giving the input ---------------------------------------------------------------------------

/* Tuples of an item's input on their way to the aggregate. */
typedef struct Feed {
    Worker *worker;
    AggStage *self;
    AggCall *call;
    uint32_t at;
    AggTable *into; /* the groups; NULL: plain */
    Tuple one;
    const TupleLayout *layout;
    Tuple tuples[BATCH_ROWS_MAX];
    uint32_t count;
    Vector *columns;
    VectorBuffer *buffers;
    Tuple groups[BATCH_ROWS_MAX];
    void *states[BATCH_ROWS_MAX];
} Feed;

static Feed *feed_new(Worker *worker, AggStage *self, uint32_t at, const AggState *state)
{
    Feed *feed = scope_new(worker->scope, Feed);
    uint32_t columns = self->items[at].sort.columns_count;

    feed->worker = worker;
    feed->self = self;
    feed->at = at;
    feed->call = &state->calls[at];
    feed->into = state->table;
    feed->one = state->one;
    feed->columns = scope_new_array(worker->scope, Vector, columns + 1);
    feed->buffers = vector_buffers_new(worker->scope, columns);
    return feed;
}

static Status feed_flush(Feed *feed)
{
    Status st = OK;
    AggStage *self = feed->self;
    const AggItem *item = &self->items[feed->at];
    const Vector *args[16];
    uint32_t rows = feed->count;

    feed->count = 0;
    if (rows == 0)
        goto done;
    for (uint32_t i = 0; i < item->sort.columns_count; i++)
        tuple_gather(feed->layout, i, feed->tuples, rows, &feed->buffers[i], &feed->columns[i]);
    for (uint32_t i = 0; i < item->expr->args_count; i++)
        args[i] = &feed->columns[self->keys_count + i];
    feed->call->ctx = feed->worker->ctx;
    TRY(ctx_check_cancel(feed->worker->ctx));
    if (self->plain && item->info->update_one) {
        TRY(item->info->update_one(feed->call, args, rows,
                                   agg_item_state(self, feed->at, feed->one)));
        goto done;
    }
    if (!self->plain) {
        Batch keys = {rows, self->keys_count, feed->columns};
        TRY(agg_table_find(feed->worker->ctx, feed->into, &keys, NULL, feed->groups));
    }
    for (uint32_t i = 0; i < rows; i++) {
        Tuple states = self->plain ? feed->one : agg_tuple_states(feed->into, feed->groups[i]);
        feed->states[i] = agg_item_state(self, feed->at, states);
    }
    TRY(item->info->update(feed->call, args, rows, feed->states));
done:
    return st;
}

static Status feed_table(Feed *feed, const AggTable *table)
{
    Status st = OK;
    AggScan scan = agg_scan(table);

    feed->layout = &table->layout;
    while ((feed->count = agg_scan_next(&scan, feed->tuples, BATCH_ROWS_MAX)) > 0)
        TRY(feed_flush(feed));
done:
    return st;
}

static Status feed_entries(Feed *feed, const TupleLayout *layout, const SortEntry *entries,
                           uint64_t count)
{
    Status st = OK;

    feed->layout = layout;
    for (uint64_t i = 0; i < count; i++) {
        feed->tuples[feed->count++] = entries[i].tuple;
        if (feed->count == BATCH_ROWS_MAX || i + 1 == count)
            TRY(feed_flush(feed));
    }
done:
    return st;
}

// --- distinct rows ------------------------------------------------------------------------------

typedef struct DistinctMerge {
    AggStage *self;
    uint32_t at;
    AggParts parts;
    uint32_t parts_count;
    AggFiles **files; /* where the parts lie; NULL: in memory */
    _Atomic uint32_t next;
} DistinctMerge;

/* Each part of the rows into the groups of the worker that takes it. */
static Status feed_parts(Worker *worker, void *arg)
{
    Status st = OK;
    DistinctMerge *merge = arg;
    AggStage *self = merge->self;
    const SorterSpec *rows = &self->items[merge->at].sort;
    SameKeys same = {0};
    Scope *scope = scope_open(worker->scope, "distinct");
    uint32_t part;

    if (stage_state(&self->stage, worker->id) == NULL)
        TRY(stage_open(worker, &self->stage));
    Feed *feed = feed_new(worker, self, merge->at, stage_state(&self->stage, worker->id));
    while ((part = atomic_fetch_add(&merge->next, 1)) < merge->parts_count) {
        AggTable *all = agg_table_new(scope, rows->types, rows->columns_count, 0);
        if (merge->files)
            TRY(agg_distinct_load(worker, merge->files, part, all));
        else
            TRY(agg_parts_merge(worker->ctx, &merge->parts, part, all, &same));
        TRY(feed_table(feed, all));
        scope_reset(scope);
    }
done:
    scope_close(scope);
    return st;
}

Status agg_distinct_complete(Query *query, AggStage *self, uint32_t at)
{
    Status st = OK;
    DistinctMerge merge = {.self = self, .at = at, .parts_count = AGG_PARTS};
    AggTable *tables[QUERY_WORKERS_MAX];
    uint32_t count = 0;
    uint64_t rows = 0;
    SameKeys same = {0};

    TRY(agg_distinct_gather(query, self, at, &merge.files));
    if (merge.files) {
        merge.parts_count = SPILL_PARTITIONS;
        TRY(query_parallel(query, query->workers_max, feed_parts, &merge));
        goto done;
    }
    for (uint32_t i = 0; i < query->workers_max; i++) {
        const AggState *state = stage_state(&self->stage, i);
        if (state == NULL)
            continue;
        tables[count++] = state->distinct[at];
        rows += agg_table_count(state->distinct[at]);
    }
    if (query->workers_max > 1 && rows > AGG_SERIAL_ROWS_MAX) {
        for (uint32_t i = 0; i < count; i++)
            agg_table_seal(tables[i]);
        TRY(agg_parts_split(query, tables, count, &merge.parts));
        TRY(query_parallel(query, query->workers_max, feed_parts, &merge));
        goto done;
    }
    for (uint32_t i = 1; i < count; i++)
        TRY(agg_merge_table(query->ctx, tables[0], tables[i], &same));
    TRY(feed_table(feed_new(query->caller, self, at, stage_state(&self->stage, 0)), tables[0]));
done:
    return st;
}

// --- rows in order ------------------------------------------------------------------------------

/* The rows of files in order. */
static Status feed_runs(Feed *feed, Sorter *const *sorters, uint32_t count)
{
    Status st = OK;
    Worker *worker = feed->worker;
    ARRAY(SpillFile *) runs = {0};
    RunMerge *merge;

    for (uint32_t i = 0; i < count; i++) {
        TRY(sorter_spill(worker, sorters[i]));
        for (uint32_t k = 0; k < sorters[i]->runs.count; k++)
            array_push(worker->scope, &runs, sorters[i]->runs.data[k]);
    }
    feed->layout = &sorters[0]->layout;
    TRY(run_merge_open(worker->ctx, worker->scope, &sorters[0]->order, runs.data, runs.count,
                       &merge));
    do {
        TRY(run_merge_next(worker->ctx, merge, feed->tuples, BATCH_ROWS_MAX, &feed->count));
        count = feed->count;
        TRY(feed_flush(feed));
    } while (count);
done:
    return st;
}

static Status feed_sorters(Feed *feed, Sorter *const *sorters, uint32_t count)
{
    Status st = OK;
    Ctx *ctx = feed->worker->ctx;
    bool spilled = false;
    SortEntry *entries;
    uint64_t total;

    for (uint32_t i = 0; i < count; i++)
        spilled |= sorters[i]->runs.count > 0;
    if (spilled) {
        TRY(feed_runs(feed, sorters, count));
        goto done;
    }
    for (uint32_t i = 0; i < count; i++)
        TRY(sorter_sort(ctx, sorters[i]));
    TRY(sorters_merge(ctx, feed->worker->scope, sorters, count, &entries, &total));
    TRY(feed_entries(feed, &sorters[0]->layout, entries, total));
done:
    return st;
}

static Status add_distinct(Feed *feed, const AggTable *table, Sorter *sorter)
{
    Status st = OK;
    const AggItem *item = &feed->self->items[feed->at];
    uint32_t columns = table->layout.fields_count, rows;
    AggScan scan = agg_scan(table);
    const Vector *keys[16];

    for (uint32_t i = 0; i < item->sort.keys_count; i++)
        keys[i] = &feed->columns[feed->self->keys_count + item->order_args[i]];
    while ((rows = agg_scan_next(&scan, feed->tuples, BATCH_ROWS_MAX)) > 0) {
        for (uint32_t i = 0; i < columns; i++)
            tuple_gather(&table->layout, i, feed->tuples, rows, &feed->buffers[i],
                         &feed->columns[i]);
        Batch batch = {rows, columns, feed->columns};
        TRY(sorter_add(feed->worker->ctx, sorter, &batch, keys));
        TRY(limit_sorter(feed->worker, sorter));
    }
done:
    return st;
}

static Status complete_distinct(Feed *feed, AggState *const *states, uint32_t count)
{
    Status st = OK;
    Worker *worker = feed->worker;
    const SorterSpec *rows = &feed->self->items[feed->at].sort;
    Scope *scope = scope_open(worker->scope, "distinct");
    Sorter *sorter = sorter_new(worker->scope, rows);
    SameKeys same = {0};
    AggFiles **files;

    TRY(agg_distinct_gather(worker->query, feed->self, feed->at, &files));
    for (uint32_t part = 0; files && part < SPILL_PARTITIONS; part++) {
        AggTable *all = agg_table_new(scope, rows->types, rows->columns_count, 0);
        TRY(agg_distinct_load(worker, files, part, all));
        TRY(add_distinct(feed, all, sorter));
        scope_reset(scope);
    }
    if (files == NULL) {
        AggTable *all = states[0]->distinct[feed->at];
        for (uint32_t i = 1; i < count; i++)
            TRY(agg_merge_table(worker->ctx, all, states[i]->distinct[feed->at], &same));
        TRY(add_distinct(feed, all, sorter));
    }
    TRY(feed_sorters(feed, &sorter, 1));
done:
    scope_close(scope);
    return st;
}

static Status complete_ordered(Feed *feed, AggState *const *states, uint32_t count)
{
    Sorter *sorters[QUERY_WORKERS_MAX];

    for (uint32_t i = 0; i < count; i++)
        sorters[i] = states[i]->ordered[feed->at];
    return feed_sorters(feed, sorters, count);
}

Status agg_late_complete(Query *query, AggStage *self, AggState *const *states, uint32_t count)
{
    Status st = OK;

    for (uint32_t i = 0; i < self->items_count; i++) {
        if (!self->items[i].late)
            continue;
        Feed *feed = feed_new(query->caller, self, i, states[0]);
        if (states[0]->distinct[i])
            TRY(complete_distinct(feed, states, count));
        else
            TRY(complete_ordered(feed, states, count));
    }
done:
    return st;
}
