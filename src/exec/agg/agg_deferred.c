// SPDX-License-Identifier: Apache-2.0
//
// DISTINCT and ORDER BY inside aggregate calls. Distinct arguments are grouped, with their group's
// keys, like the rows of SELECT DISTINCT. Each morsel of them then goes to the aggregate in the
// worker that has completed it. Ordered arguments are sorted with the address of their state, and
// are given to it in that order. With GROUP BY, one thread has all the rows of a group by then.
#include "exec/agg/agg.h"

#include "base/scratch.h"

#define ORDER_KEYS_MAX 16
#define SLICE_ROWS_MIN 16384

// --- describing ---------------------------------------------------------------------------------

/* The ORDER BY keys of an aggregate; DISTINCT values that reach one that minds their order come
   sorted by themselves, as PostgreSQL's do. */
static uint32_t order_keys(Query *query, const Expr *expr, KeyColumn **out)
{
    bool sorts = expr->agg.distinct && expr->agg.order_count == 0 && expr->agg.info->ordered;
    uint32_t count = sorts ? expr->args_count : expr->agg.order_count;
    KeyColumn *keys = scope_new_array(query->scope, KeyColumn, count + 2);

    for (uint32_t i = 0; i < count; i++) {
        const SortKey *key = &expr->agg.order[i];
        keys[i] = sorts ? (KeyColumn){.type = expr->args[i]->type}
                        : (KeyColumn){.type = key->expr->type,
                                      .descending = key->descending,
                                      .nulls_first = key->nulls_first};
    }
    *out = keys;
    return count;
}

/* A DISTINCT aggregate's ORDER BY keys are among its arguments: all, in order, if none is written.
 */
static Status find_order_args(Query *query, const Expr *expr, uint32_t *out)
{
    for (uint32_t i = 0; i < expr->args_count && expr->agg.order_count == 0; i++)
        out[i] = i;
    for (uint32_t i = 0; i < expr->agg.order_count; i++) {
        uint32_t at = 0;
        while (at < expr->args_count && !expr_equal(expr->args[at], expr->agg.order[i].expr))
            at++;
        if (at == expr->args_count)
            return error_raise(query->ctx, E_INVALID_COLUMN_REFERENCE,
                               "in an aggregate with DISTINCT, ORDER BY expressions must appear in "
                               "argument list");
        out[i] = at;
    }
    return OK;
}

/* Rows with equal keys stay in the order in which one thread would have seen them. */
static bool sorts_by_position(const Query *query, const AggStage *self)
{
    return self->plain && !self->is_serial && query->workers_max > 1;
}

static Status init_sort(Query *query, const AggStage *self, AggItem *item)
{
    const Expr *expr = item->expr;
    SqlType *types = scope_new_array(query->scope, SqlType, expr->args_count + 1);
    KeyColumn *keys;
    uint32_t keys_count = order_keys(query, expr, &keys), columns = 0;

    if (keys_count > ORDER_KEYS_MAX)
        return error_raise(query->ctx, E_PROGRAM_LIMIT_EXCEEDED,
                           "an aggregate cannot be ordered by more than %d expressions",
                           ORDER_KEYS_MAX);
    if (!self->plain)
        types[columns++] = sql_type(OID_INT8);
    for (uint32_t i = 0; i < expr->args_count; i++)
        types[columns++] = expr->args[i]->type;
    if (sorts_by_position(query, self))
        keys[keys_count++] = (KeyColumn){.type = sql_type(OID_INT4)};
    item->sort = (SorterSpec){
        .types = types, .columns_count = columns, .keys = keys, .keys_count = keys_count};
    if (!expr->agg.distinct)
        return OK;
    item->order_args = scope_new_array(query->scope, uint32_t, keys_count + expr->args_count);
    return find_order_args(query, expr, item->order_args);
}

Status agg_deferred_init(Query *query, const AggStage *self, AggItem *item)
{
    const Expr *expr = item->expr;
    uint32_t keys = self->keys_count, columns = keys + expr->args_count;

    if (expr->agg.distinct) {
        SqlType *types = item->distinct_types = scope_new_array(query->scope, SqlType, columns + 1);
        for (uint32_t i = 0; i < columns; i++)
            types[i] = i < keys ? self->key_types[i] : expr->args[i - keys]->type;
        item->distinct_shape = row_shape_new(query->scope, types, columns, columns, false);
        item->grouped_shape = row_shape_new(query->scope, types, columns, keys, false);
    }
    return item->late ? init_sort(query, self, item) : OK;
}

// --- collecting ---------------------------------------------------------------------------------

void agg_deferred_begin(AggState *state, const AggStage *self, uint32_t at)
{
    const AggItem *item = &self->items[at];

    if (item->late)
        state->ordered[at] = sorter_new(state->scope, &item->sort);
    if (!item->expr->agg.distinct)
        return;
    AggTable *table = agg_table_new(scope_open(state->scope, "distinct"), item->distinct_types,
                                    item->distinct_shape->keys_count, 0);
    table->separates_parts = state->worker->query->workers_max > 1 && !state->is_final;
    state->distinct[at] = (LocalGroups){.table = table, .shape = item->distinct_shape};
}

Status agg_distinct_add(AggState *state, const AggStage *self, uint32_t at,
                        const Vector *const *args)
{
    Worker *worker = state->worker;
    LocalGroups *seen = &state->distinct[at];
    uint32_t keys = self->keys_count, columns = seen->shape->keys_count;
    Batch rows = {state->keys.rows_count, columns,
                  scope_new_array(worker->batch, Vector, columns + 1)};
    Tuple tuples[BATCH_ROWS_MAX];
    KeptRows kept;

    kept.tuples = tuples;
    for (uint32_t i = 0; i < columns; i++)
        rows.columns[i] = i < keys ? state->keys.columns[i] : *args[i - keys];
    return local_groups_take(worker, seen, &rows, &kept);
}

Status agg_ordered_add(AggState *state, const AggStage *self, uint32_t at, const Batch *in,
                       const Vector *const *args)
{
    Status st = OK;
    Worker *worker = state->worker;
    const AggItem *item = &self->items[at];
    Sorter *sorter = state->ordered[at];
    Vector columns[AGG_ARGS_MAX + 1], position;
    Batch rows = {in ? in->rows_count : state->keys.rows_count, 0, columns};
    const Vector *keys[ORDER_KEYS_MAX + 1];
    uint32_t keys_count = item->sort.keys_count;

    static_assert(sizeof(void *) == sizeof(int64_t), "an address is kept as a bigint");
    if (!self->plain)
        columns[rows.columns_count++] =
            (Vector){.type = sql_type(OID_INT8), .phys = PHYS_INT64, .values = state->states};
    for (uint32_t i = 0; i < item->expr->args_count; i++)
        columns[rows.columns_count++] = *args[i];
    if (sorts_by_position(worker->query, self)) {
        vector_init_const(&position, worker->batch, sql_type(OID_INT4), &worker->position);
        keys[--keys_count] = &position;
    }
    for (uint32_t i = 0; i < keys_count; i++) {
        if (in)
            TRY(eval_run(worker, state->orders[at][i], in, &keys[i]));
        else
            keys[i] = args[item->order_args[i]];
    }
    TRY(sorter_add(worker->ctx, sorter, &rows, keys));
    if (spill_is_possible(worker->query) && sorter_bytes(sorter) > spill_threshold(worker->query))
        TRY(sorter_spill(worker, sorter));
done:
    return st;
}

// --- distinct rows ------------------------------------------------------------------------------

/* The states whose input for one item is being completed. */
typedef struct Completion {
    AggStage *self;
    uint32_t at;
    AggState *states[QUERY_WORKERS_MAX];
    uint32_t count;
    AggParts parts;
    _Atomic uint32_t next;
} Completion;

static Status push_table(AggState *state, const Completion *work, const AggTable *table,
                         Scope *scope)
{
    Status st = OK;
    uint32_t columns = table->layout.fields_count;
    Batch rows = {0, columns, scope_new_array(scope, Vector, columns + 1)};
    VectorBuffer *buffers = vector_buffers_new(scope, columns);
    AggScan scan = agg_scan(table);
    Tuple tuples[BATCH_ROWS_MAX];

    while ((rows.rows_count = agg_scan_next(&scan, tuples, BATCH_ROWS_MAX)) > 0) {
        for (uint32_t i = 0; i < columns; i++)
            tuple_gather(&table->layout, i, tuples, rows.rows_count, &buffers[i], &rows.columns[i]);
        TRY(ctx_check_cancel(state->worker->ctx));
        TRY(agg_push_distinct(state, work->self, work->at, &rows));
        scope_reset(state->worker->batch);
    }
done:
    return st;
}

/* Removes the duplicates of the morsels that are left, and gives their rows to the state. */
static Status push_morsels(AggState *state, Completion *work)
{
    Status st = OK;
    Ctx *ctx = state->worker->ctx;
    const AggParts *parts = &work->parts;
    Scope *scope = scope_open(state->scope, "distinct");
    MorselTable seen = {.scope = scope_open(scope, "morsel")};
    PartsReader *reader = parts_reader_new(scope, work->self->items[work->at].distinct_shape);
    uint32_t morsel;
    Batch rows;

    for (uint32_t i = 0; i < parts->rows.count; i++)
        parts_reader_add(reader, parts->rows.data[i]);
    while ((morsel = atomic_fetch_add(&work->next, 1)) < parts->morsels &&
           !query_stops(state->worker->query)) {
        TRY(agg_parts_merge(ctx, parts, morsel, &(SameKeys){0}, &seen));
        parts_reader_seek(reader, agg_parts_range(parts, morsel));
        do {
            TRY(parts_reader_next(ctx, reader, &rows));
            if (rows.rows_count)
                TRY(agg_table_add(ctx, seen.table, &rows));
        } while (rows.rows_count);
        TRY(push_table(state, work, seen.table, seen.scope));
    }
done:
    scope_close(scope);
    return st;
}

static Status push_morsels_in_worker(Worker *worker, void *arg)
{
    Status st = OK;
    Completion *work = arg;
    Stage *stage = &work->self->stage;

    if (stage_state(stage, worker->id) == NULL)
        TRY(stage_open(worker, stage));
    TRY(push_morsels(stage_state(stage, worker->id), work));
done:
    return st;
}

static Status complete_distinct(Worker *worker, Completion *work, bool is_shared)
{
    Status st = OK;
    AggState *first = work->states[0];
    AggParts *parts = &work->parts;

    parts->scope = first->distinct[work->at].table->tuples.scope;
    parts->key_types = work->self->items[work->at].distinct_types;
    for (uint32_t i = 0; i < work->count; i++)
        agg_parts_add(parts, &work->states[i]->distinct[work->at]);
    if (is_shared && work->count == 1)
        parts->more_work = agg_table_count(first->distinct[work->at].table);
    TRY(agg_parts_prepare(worker, parts, &(SameKeys){0}));
    if (parts->whole)
        TRY(push_table(first, work, parts->whole, parts->scope));
    else if (is_shared)
        TRY(query_parallel(worker->query, parts->morsels, push_morsels_in_worker, work));
    else
        TRY(push_morsels(first, work));
    for (uint32_t i = 0; i < work->count; i++)
        scope_close(work->states[i]->distinct[work->at].table->tuples.scope);
done:
    return st;
}

// --- rows in order ------------------------------------------------------------------------------

/* Sorted tuples on their way to the aggregate. */
typedef struct Feed {
    Worker *worker;
    const AggItem *item;
    AggCall *call;
    void *one; /* the state of a plain aggregate; NULL: each tuple has its state's address */
    Scope *scope;
    const TupleLayout *layout;
    VectorBuffer *buffers;
    Tuple *tuples;
} Feed;

static Feed feed_new(Worker *worker, Scope *scope, const Completion *work, AggCall *call)
{
    const AggItem *item = &work->self->items[work->at];

    return (Feed){.worker = worker,
                  .item = item,
                  .call = call,
                  .scope = scope,
                  .layout = &work->states[0]->ordered[work->at]->layout,
                  .buffers = vector_buffers_new(scope, item->sort.columns_count),
                  .tuples = scope_new_scratch(scope, Tuple, BATCH_ROWS_MAX)};
}

static Status feed_tuples(Feed *feed, uint32_t rows)
{
    Status st = OK;
    const AggInfo *info = feed->item->info;
    Vector columns[AGG_ARGS_MAX + 1];
    const Vector *args[AGG_ARGS_MAX];
    void *states[BATCH_ROWS_MAX];
    uint32_t first = feed->one ? 0 : 1;

    TRY(ctx_check_cancel(feed->worker->ctx));
    for (uint32_t i = first; i < feed->item->sort.columns_count; i++) {
        tuple_gather(feed->layout, i, feed->tuples, rows, &feed->buffers[i], &columns[i]);
        args[i - first] = &columns[i];
    }
    if (feed->one && info->update_one)
        return info->update_one(feed->call, args, rows, feed->one);
    for (uint32_t i = 0; i < rows; i++) {
        if (feed->one)
            states[i] = feed->one;
        else
            memcpy(&states[i], feed->tuples[i] + feed->layout->fields[0].offset, sizeof(void *));
    }
    TRY(info->update(feed->call, args, rows, states));
done:
    return st;
}

static Status feed_runs(Feed *feed, Sorter *const *sorters, uint32_t count)
{
    Status st = OK;
    Worker *worker = feed->worker;
    ARRAY(SpillFile *) runs = {0};
    RunMerge *merge;
    uint32_t rows;

    for (uint32_t i = 0; i < count; i++) {
        TRY(sorter_spill(worker, sorters[i]));
        for (uint32_t k = 0; k < sorters[i]->runs.count; k++)
            array_push(feed->scope, &runs, sorters[i]->runs.data[k]);
    }
    TRY(run_merge_open(worker->ctx, feed->scope, &sorters[0]->order, runs.data, runs.count,
                       &merge));
    do {
        TRY(run_merge_next(worker->ctx, merge, feed->tuples, BATCH_ROWS_MAX, &rows));
        if (rows)
            TRY(feed_tuples(feed, rows));
    } while (rows);
    for (uint32_t i = 0; i < runs.count; i++)
        spill_close(runs.data[i]);
done:
    return st;
}

static Status feed_entries(Feed *feed, const SortEntry *entries, uint64_t count)
{
    Status st = OK;

    for (uint64_t first = 0; first < count; first += BATCH_ROWS_MAX) {
        uint32_t rows = (uint32_t)MIN(count - first, BATCH_ROWS_MAX);
        sort_entries_fetch(feed->layout, entries + first, rows, feed->tuples);
        TRY(feed_tuples(feed, rows));
    }
done:
    return st;
}

/* The sorted rows of a plain aggregate, of which each worker takes a slice. */
typedef struct Slices {
    const Completion *work;
    const SortEntry *entries;
    uint64_t entries_count;
    uint32_t count;
    void *states[QUERY_WORKERS_MAX];
    _Atomic uint32_t next;
} Slices;

static Status feed_slices(Worker *worker, void *arg)
{
    Status st = OK;
    Slices *slices = arg;
    const Completion *work = slices->work;
    Feed feed = feed_new(worker, worker->scope, work, &agg_calls_new(worker, work->self)[work->at]);
    uint32_t at;

    while ((at = atomic_fetch_add(&slices->next, 1)) < slices->count) {
        uint64_t first = slices->entries_count * at / slices->count;
        uint64_t end = slices->entries_count * (at + 1) / slices->count;
        feed.one = slices->states[at];
        TRY(feed_entries(&feed, slices->entries + first, end - first));
    }
done:
    return st;
}

/* A list that is joined from consecutive slices is the same list. A sum of floats is not, so only
   the built-in aggregates that collect their values are fed in slices. */
static Status feed_sorted(Feed *feed, const Completion *work, const SortEntry *entries,
                          uint64_t count)
{
    Status st = OK;
    Query *query = feed->worker->query;
    const AggInfo *info = feed->item->info;
    Slices slices = {
        .work = work, .entries = entries, .entries_count = count, .states = {feed->one}};

    slices.count = (uint32_t)MIN(count / SLICE_ROWS_MIN, query->workers_max);
    if (slices.count < 2 || !work->self->plain || work->self->is_serial || !info->ordered ||
        info->extension)
        return feed_entries(feed, entries, count);
    for (uint32_t i = 1; i < slices.count; i++)
        slices.states[i] = scope_alloc(query->scope, info->state_bytes(feed->item->arg_types));
    TRY(query_parallel(query, slices.count, feed_slices, &slices));
    for (uint32_t i = 1; i < slices.count; i++)
        TRY(info->combine(feed->call, feed->one, slices.states[i]));
done:
    return st;
}

static Status complete_ordered(Worker *worker, Completion *work)
{
    Status st = OK;
    AggState *first = work->states[0];
    Scope *scope = scope_open(first->scope, "sorted arguments");
    Feed feed = feed_new(worker, scope, work, &first->calls[work->at]);
    Sorter *sorters[QUERY_WORKERS_MAX];
    bool spilled = false;
    SortEntry *entries;
    uint64_t count;

    for (uint32_t i = 0; i < work->count; i++) {
        sorters[i] = work->states[i]->ordered[work->at];
        spilled |= sorters[i]->runs.count > 0;
    }
    if (work->self->plain)
        feed.one = agg_item_state(work->self, work->at, first->one);
    if (spilled) {
        TRY(feed_runs(&feed, sorters, work->count));
        goto done;
    }
    if (work->self->plain)
        TRY(sorters_sort(worker->query, scope, (Sorters){sorters, work->count}, SORT_WANTS_ALL,
                         &entries, &count));
    else
        TRY(sorters_merge(worker->ctx, scope, sorters, work->count, &entries, &count));
    TRY(feed_sorted(&feed, work, entries, count));
done:
    scope_close(scope);
    return st;
}

static void begin_completion(const Query *query, AggStage *self, uint32_t at, AggState *alone,
                             Completion *out)
{
    *out = (Completion){.self = self, .at = at};
    if (alone) {
        out->states[out->count++] = alone;
        return;
    }
    for (uint32_t i = 0; i < query->workers_max; i++) {
        if (stage_state(&self->stage, i))
            out->states[out->count++] = stage_state(&self->stage, i);
    }
}

Status agg_deferred_complete(Worker *worker, AggStage *self, AggState *alone)
{
    Status st = OK;
    Completion work;

    for (uint32_t i = 0; i < self->items_count; i++) {
        if (self->items[i].expr->agg.distinct) {
            begin_completion(worker->query, self, i, alone, &work);
            TRY(complete_distinct(worker, &work, alone == NULL));
        }
        if (self->items[i].late) {
            begin_completion(worker->query, self, i, alone, &work);
            TRY(complete_ordered(worker, &work));
        }
    }
done:
    return st;
}
