// SPDX-License-Identifier: Apache-2.0
//
// GROUP BY and aggregates: a sink that finds each row's group in the worker's table and gives the
// arguments to the aggregates' kernels, a batch at a time; and a source that reads the groups.
#include "exec/agg/agg.h"
#include "base/scratch.h"
#include "base/vectorize.h"
#include "exec/builders.h"
#include "exec/fast_paths.h"
#include "func/analytics/sketch.h"

static AggStage *stage_of(Source *source)
{
    return (AggStage *)((char *)source - offsetof(AggStage, source));
}

// --- the worker's state -------------------------------------------------------------------------

static Status compile_item(Worker *worker, AggStage *self, AggState *state, uint32_t at)
{
    Status st = OK;
    const AggItem *item = &self->items[at];
    const Expr *expr = item->expr;
    Visible visible = visible_of(self->plan->children[0]);

    state->args[at] = scope_new_array(worker->scope, Eval *, expr->args_count + 1);
    for (uint32_t i = 0; i < expr->args_count; i++)
        TRY(eval_compile(worker, expr->args[i], &visible, &state->args[at][i]));
    if (item->info->state_kind == AGG_STATE_SUM && !item->deferred &&
        query_has_fast_paths(worker->query)) {
        eval_may_narrow(state->args[at][0]);
        TRY(agg_when_compile(worker, item, &visible, &state->whens[at]));
    }
    if (expr->agg.filter)
        TRY(eval_compile(worker, expr->agg.filter, &visible, &state->filters[at]));
    state->orders[at] = scope_new_array(worker->scope, Eval *, expr->agg.order_count + 1);
    for (uint32_t i = 0; item->late && !expr->agg.distinct && i < expr->agg.order_count; i++)
        TRY(eval_compile(worker, expr->agg.order[i].expr, &visible, &state->orders[at][i]));
    state->calls[at] = (AggCall){.ctx = worker->ctx,
                                 .scope = worker->scope,
                                 .agg = item->info,
                                 .arg_types = item->arg_types,
                                 .result_type = expr->type,
                                 .io = worker->query->env->io};
done:
    return st;
}

#define EXPECTED_MAX 1e9

/* What a worker will see, by the planner's estimates. */
static uint64_t groups_expected(const Worker *worker, const Plan *plan)
{
    double rows = plan->children[0]->rows_estimate / worker->query->workers_max;
    double groups = MIN(plan->rows_estimate, rows);

    return groups > 0 ? (uint64_t)MIN(groups, EXPECTED_MAX) : 0;
}

static Status compile_state(Worker *worker, AggStage *self, AggState **out)
{
    Status st = OK;
    Scope *scope = worker->scope;
    AggState *state = scope_new(scope, AggState);
    uint32_t items = self->items_count + 1;

    state->worker = worker;
    state->args = scope_new_array(scope, Eval **, items);
    state->filters = scope_new_array(scope, Eval *, items);
    state->whens = scope_new_array(scope, AggWhen *, items);
    state->orders = scope_new_array(scope, Eval **, items);
    state->calls = scope_new_array(scope, AggCall, items);
    if (self->has_deferred) {
        state->distinct = scope_new_array(scope, LocalGroups, items);
        state->grouped = scope_new_array(scope, RowParts *, items);
        state->ordered = scope_new_array(scope, Sorter *, items);
    }
    state->keys.columns = scope_new_array(scope, Vector, self->keys_count + 1);
    state->keys.columns_count = self->keys_count;
    for (uint32_t i = 0; i < self->items_count; i++)
        TRY(compile_item(worker, self, state, i));
    *out = state;
done:
    return st;
}

/* A DISTINCT item partitions its input itself, so it takes the rows before they are diverted. */
static bool takes_rows_first(const AggStage *self, const AggItem *item)
{
    return item->deferred && !self->diverts_all;
}

void agg_state_begin(AggState *state, const AggStage *self, Scope *scope, AggTable *table)
{
    state->scope = scope;
    state->table = table;
    state->local = (LocalGroups){.table = table};
    for (uint32_t i = 0; i < self->items_count; i++) {
        state->calls[i].scope = scope;
        if (self->items[i].deferred && state->is_final == self->diverts_all)
            agg_deferred_begin(state, self, i);
    }
}

static void allow_diverting(AggState *state, const AggStage *self)
{
    Worker *worker = state->worker;

    state->local.shape = self->shape;
    if (self->diverts_all)
        state->local.mode = LOCAL_SEALED;
    /* Grouping sets are derived by a scan of the table that they are added to. */
    state->table->separates_parts =
        worker->query->workers_max > 1 && self->plan->aggregate.sets_count == 0;
    if (!self->has_ordered_set)
        return;
    Scope *states = scope_open(worker->scope, "states");
    state->local.states_scope = states;
    for (uint32_t i = 0; i < self->items_count; i++)
        state->calls[i].scope = states;
}

Status agg_state_new(Worker *worker, AggStage *self, AggState **out)
{
    Status st = OK;
    Scope *scope = worker->scope;
    Visible visible = visible_of(self->plan->children[0]);
    AggState *state;

    TRY(compile_state(worker, self, &state));
    TRY(eval_compile_list(worker, &self->plan->aggregate.groups, &visible, &state->groups));
    *out = state;
    if (self->plain) {
        state->one = scope_alloc(scope, self->states_bytes + 16);
        agg_state_begin(state, self, scope, NULL);
        goto done;
    }
    agg_state_begin(state, self, scope,
                    agg_table_new(scope, self->key_types, self->keys_count, self->states_bytes));
    local_groups_expect(&state->local, groups_expected(worker, self->plan));
    if (self->shape)
        allow_diverting(state, self);
done:
    return st;
}

Status agg_final_state_new(Worker *worker, AggStage *self, AggState **out)
{
    Status st = OK;
    const Plan *child = self->plan->children[0];
    Vector *input = scope_new_array(worker->scope, Vector, child->columns_count + 1);

    for (uint32_t i = 0; i < child->columns_count; i++)
        vector_init_const(&input[i], worker->scope, child->columns[i].type, NULL);
    TRY(compile_state(worker, self, out));
    (*out)->is_final = true;
    (*out)->input = input;
done:
    return st;
}

static Status agg_open(Worker *worker, Stage *stage, void **out)
{
    return agg_state_new(worker, (AggStage *)stage, (AggState **)out);
}

// --- input --------------------------------------------------------------------------------------

static void reserve_rows(AggState *state)
{
    if (state->states)
        return;
    state->states = scope_new_scratch(state->worker->scope, void *, BATCH_ROWS_MAX);
    state->tuples = scope_new_scratch(state->worker->scope, Tuple, BATCH_ROWS_MAX);
    state->few = scope_new_scratch(state->worker->scope, AggGroups, 1);
    state->few->few = (AggFew){0};
    state->few->misses = 0;
}

Status agg_update(AggState *state, const AggStage *self, uint32_t at, const Vector *const *args,
                  uint32_t rows)
{
    const AggItem *item = &self->items[at];
    AggCall *call = &state->calls[at];

    call->ctx = state->worker->ctx;
    if (self->plain && item->info->update_one)
        return item->info->update_one(call, args, rows, agg_item_state(self, at, state->one));
    return item->info->update(call, args, rows, state->states);
}

VECTORIZED static void offset_tuples(const Tuple *tuples, const uint8_t *codes,
                                     const uint32_t *rows, size_t count, size_t offset,
                                     void **restrict out)
{
    for (size_t i = 0; i < count; i++) {
        size_t row = rows ? rows[i] : i;

        out[i] = tuples[codes ? codes[row] : row] + offset;
    }
}

/* The states of the batch's rows, or of some of them. */
static void point_states(AggState *state, const AggStage *self, uint32_t at, const uint32_t *rows,
                         uint32_t count)
{
    uint32_t offset = self->items[at].state_at;

    if (self->plain) {
        for (uint32_t i = 0; i < count && self->items[at].info->update_one == NULL; i++)
            state->states[i] = state->one + offset;
        return;
    }
    offset += state->table->layout.extra_at;
    if (state->few->few.groups_count)
        offset_tuples(state->few->tuples, state->few->codes, rows, count, offset, state->states);
    else
        offset_tuples(state->tuples, NULL, rows, count, offset, state->states);
}

/* FILTER: the rows that pass; `in` itself if all do. */
static Status filter_rows(AggState *state, uint32_t at, const Batch *in, Batch *out,
                          const uint32_t **rows)
{
    Status st = OK;
    Worker *worker = state->worker;
    const Vector *v;

    *out = *in;
    *rows = NULL;
    if (state->filters[at] == NULL)
        goto done;
    TRY(eval_run(worker, state->filters[at], in, &v));
    uint32_t *kept = scope_new_array(worker->batch, uint32_t, in->rows_count + 1);
    uint32_t count = eval_select_true(v, in->rows_count, kept);
    if (count == in->rows_count)
        goto done;
    batch_slice(out, worker->batch, in, kept, count);
    *rows = kept;
done:
    return st;
}

/* Few groups: true if the aggregate could use that. */
static bool update_few(AggState *state, const AggStage *self, uint32_t at,
                       const Vector *const *args)
{
    const AggItem *item = &self->items[at];
    AggGroups *few = state->few;

    if (item->info->update_few == NULL)
        return false;
    for (uint32_t i = 0; i < few->few.groups_count; i++)
        few->states[i] = agg_item_state(self, at, agg_tuple_states(state->table, few->tuples[i]));
    return item->info->update_few(args, &few->few, few->states);
}

/* Gives an item its arguments for the rows of state->keys. These are rows[] of those whose groups
   were found, or all of them. */
static Status take_arguments(AggState *state, AggStage *self, uint32_t at, const Batch *in,
                             const uint32_t *rows, const Vector *const *args)
{
    uint32_t count = in ? in->rows_count : state->keys.rows_count;
    bool is_late = self->items[at].late;

    if (!is_late && state->few->few.groups_count && rows == NULL &&
        update_few(state, self, at, args))
        return OK;
    point_states(state, self, at, rows, count);
    if (is_late)
        return agg_ordered_add(state, self, at, in, args);
    return agg_update(state, self, at, args, count);
}

static Status push_item(AggState *state, AggStage *self, uint32_t at, const Batch *in)
{
    Status st = OK;
    const AggItem *item = &self->items[at];
    const Expr *expr = item->expr;
    const Vector *args[AGG_ARGS_MAX + 1];
    const uint32_t *rows;
    Vector descending;
    Batch passed;

    ASSERT(expr->args_count <= AGG_ARGS_MAX);
    if (item->follows)
        goto done;
    if (state->whens[at] && state->few->few.groups_count)
        return agg_when_push(state, self, at, in);
    TRY(filter_rows(state, at, in, &passed, &rows));
    if (passed.rows_count == 0)
        goto done;
    for (uint32_t i = 0; i < expr->args_count; i++)
        TRY(eval_run_argument(state->worker, state->args[at][i], &passed, &args[i]));
    if (item->info->ordered_set) { /* see func/agg_ordered.c */
        vector_init_const(&descending, state->worker->batch, sql_type(OID_BOOL),
                          &expr->agg.order[0].descending);
        args[expr->args_count] = &descending;
    }
    if (expr->agg.distinct) {
        Batch keys = state->keys;
        if (rows)
            batch_slice(&state->keys, state->worker->batch, &keys, rows, passed.rows_count);
        st = agg_distinct_add(state, self, at, args);
        state->keys = keys;
        goto done;
    }
    TRY(take_arguments(state, self, at, &passed, rows, args));
done:
    return st;
}

/* Pushes the items that take the rows first, or the others. */
static Status push_items(AggState *state, AggStage *self, const Batch *in, bool first)
{
    Status st = OK;

    for (uint32_t i = 0; i < self->items_count; i++) {
        if (takes_rows_first(self, &self->items[i]) == first)
            TRY(push_item(state, self, i, in));
    }
done:
    return st;
}

/* The keys of a morsel are thinly spread over their range, so a large array would not pay. */
#define FINAL_ARRAY_BYTES ((size_t)64 << 10)

/* The states of a larger table are likely to be outside the cache. */
#define CACHED_TUPLES_BYTES ((uint64_t)1 << 20)
#define CACHE_LINE_BYTES    64

/* The aggregates' loops would wait for them one after the other. */
static void fetch_states(const AggTable *table, Tuple const *tuples, uint32_t rows)
{
    size_t first = table->layout.extra_at, last = first + table->states_bytes - 1;

    for (uint32_t row = 0; row < rows; row++) {
        for (size_t at = first; at < last; at += CACHE_LINE_BYTES)
            prefetch_far(tuples[row] + at);
        prefetch_far(tuples[row] + last);
    }
}

/* Each row's group into state->few or state->tuples. */
static Status find_groups(AggState *state)
{
    Status st = OK;
    Worker *worker = state->worker;
    size_t array_bytes = state->is_final ? FINAL_ARRAY_BYTES : spill_threshold(worker->query) / 4;

    if (!query_has_fast_paths(worker->query))
        return agg_table_find(worker->ctx, state->table, &state->keys, NULL, state->tuples);
    TRY(agg_groups_find(worker->ctx, worker->batch, state->few, state->table, &state->keys));
    if (state->few->few.groups_count)
        goto done;
    TRY(agg_table_find_direct(worker->ctx, worker->batch, state->table, &state->keys, array_bytes,
                              state->tuples));
    if (state->table->tuples.bytes > CACHED_TUPLES_BYTES && state->table->states_bytes &&
        !state->is_final)
        fetch_states(state->table, state->tuples, state->keys.rows_count);
done:
    return st;
}

/* Takes the keys from the first columns of rows that were partitioned. */
static void set_keys(AggState *state, const Batch *rows)
{
    reserve_rows(state);
    state->few->few.groups_count = 0;
    state->keys.rows_count = rows->rows_count;
    for (uint32_t i = 0; i < state->keys.columns_count; i++)
        state->keys.columns[i] = rows->columns[i];
}

Status agg_push_diverted(AggState *state, AggStage *self, const Batch *rows)
{
    Status st = OK;
    Batch in = {rows->rows_count, self->plan->children[0]->columns_count, state->input};

    set_keys(state, rows);
    for (uint32_t i = 0; i < self->diverted_count; i++)
        in.columns[self->diverted_slots[i]] = rows->columns[self->keys_count + i];
    TRY(find_groups(state));
    TRY(push_items(state, self, &in, false));
done:
    return st;
}

Status agg_push_distinct(AggState *state, AggStage *self, uint32_t at, const Batch *rows)
{
    Status st = OK;
    Worker *worker = state->worker;
    const AggItem *item = &self->items[at];
    const Vector *args[AGG_ARGS_MAX];

    if (state->local.mode != LOCAL_OPEN) {
        if (state->grouped[at] == NULL)
            state->grouped[at] = row_parts_new(state->scope, item->grouped_shape);
        TRY(row_parts_add_batch(worker, state->grouped[at], rows));
        return row_parts_limit(worker, state->grouped[at],
                               local_groups_room(worker->query, &state->local));
    }
    set_keys(state, rows);
    for (uint32_t i = 0; i < item->expr->args_count; i++)
        args[i] = &rows->columns[self->keys_count + i];
    if (!self->plain)
        TRY(find_groups(state));
    TRY(take_arguments(state, self, at, NULL, NULL, args));
    if (state->local.shape)
        local_groups_review(worker->query, &state->local, rows->rows_count);
done:
    return st;
}

/* True while only the widest grouping set is pushed. */
static bool pushes_widest(const AggState *state, const AggStage *self)
{
    return self->widest_set < self->plan->aggregate.sets_count && !state->sets_derived;
}

/* Diverts the rows, and aggregates those whose group the closed table has. */
static Status divert_rows(AggState *state, AggStage *self, const Batch *in)
{
    Status st = OK;
    Worker *worker = state->worker;
    uint32_t columns = self->keys_count + self->diverted_count;
    Batch rows = {in->rows_count, columns, scope_new_array(worker->batch, Vector, columns)};
    KeptRows *kept = scope_new_scratch(worker->batch, KeptRows, 1);

    memcpy(rows.columns, state->keys.columns, self->keys_count * sizeof(Vector));
    for (uint32_t i = 0; i < self->diverted_count; i++)
        rows.columns[self->keys_count + i] = in->columns[self->diverted_slots[i]];
    kept->tuples = state->tuples;
    TRY(local_groups_divert(worker, &state->local, &rows, kept));
    if (kept->count == 0)
        goto done;
    batch_slice(&rows, worker->batch, in, kept->rows, kept->count);
    TRY(push_items(state, self, &rows, false));
done:
    return st;
}

static Status push_grouped(AggState *state, AggStage *self, const Batch *in)
{
    Status st = OK;

    state->keys.rows_count = in->rows_count;
    state->few->few.groups_count = 0;
    if (state->local.mode != LOCAL_OPEN) {
        TRY(push_items(state, self, in, true));
        return divert_rows(state, self, in);
    }
    if (self->has_sorted_keys)
        TRY(agg_table_find_sorted(state->worker->ctx, state->table, &state->keys, state->tuples));
    else if (!self->plain && !self->groups_deferred)
        TRY(find_groups(state));
    for (uint32_t i = 0; i < self->items_count && in->rows_count; i++)
        TRY(push_item(state, self, i, in));
    if (!self->plain && !self->groups_deferred && !pushes_widest(state, self))
        local_groups_review(state->worker->query, &state->local, in->rows_count);
done:
    return st;
}

/* The group columns into state->keys; *all: a copy, of which grouping sets take theirs. */
static Status eval_groups(AggState *state, const AggStage *self, const Batch *in, Vector **all)
{
    Status st = OK;
    const ExprList *groups = &self->plan->aggregate.groups;
    const Vector *v;

    reserve_rows(state);
    for (uint32_t i = 0; i < groups->count; i++) {
        TRY(eval_run(state->worker, state->groups[i], in, &v));
        state->keys.columns[i] = *v;
    }
    *all = NULL;
    if (self->plan->aggregate.sets_count == 0)
        goto done;
    *all = scope_new_array(state->worker->batch, Vector, groups->count + 1);
    memcpy(*all, state->keys.columns, groups->count * sizeof **all);
done:
    return st;
}

static Status push_set(AggState *state, AggStage *self, const Batch *in, const Vector *all,
                       uint32_t set)
{
    agg_set_keys(self, state->worker->batch, set, all, state->keys.columns);
    return push_grouped(state, self, in);
}

Status agg_push_batch(AggState *state, AggStage *self, const Batch *in)
{
    Status st = OK;
    uint32_t sets = self->plan->aggregate.sets_count;
    bool widest = pushes_widest(state, self);
    Vector *all;

    TRY(eval_groups(state, self, in, &all));
    if (sets == 0)
        TRY(push_grouped(state, self, in));
    for (uint32_t set = 0; set < sets; set++) {
        if (!widest || set == self->widest_set)
            TRY(push_set(state, self, in, all, set));
    }
    if (widest && local_groups_is_crowded(state->worker->query, &state->local))
        TRY(agg_derive_early(state, self));
done:
    return st;
}

static Status agg_push(Worker *worker UNUSED, Stage *stage, void *state, const Batch *in)
{
    return agg_push_batch(state, (AggStage *)stage, in);
}

static const StageOps agg_ops = {.name = "aggregate", .open = agg_open, .push = agg_push};

// --- output -------------------------------------------------------------------------------------

struct GroupReader {
    AggStage *self;
    Worker *worker;
    AggCall *calls;
    Vector *columns;
    VectorBuffer *buffers;
    void **states;
};

GroupReader *group_reader_new(Worker *worker, AggStage *self)
{
    GroupReader *reader = scope_new(worker->scope, GroupReader);
    uint32_t columns = self->plan->columns_count;

    reader->self = self;
    reader->worker = worker;
    reader->columns = scope_new_array(worker->scope, Vector, columns + 1);
    reader->buffers = vector_buffers_new(worker->scope, columns);
    reader->states = scope_new_scratch(worker->scope, void *, self->plain ? 1 : BATCH_ROWS_MAX);
    reader->calls = agg_calls_new(worker, self);
    for (uint32_t i = 0; i < self->items_count; i++)
        reader->calls[i].scope = worker->batch;
    return reader;
}

static Status finish_item(GroupReader *reader, uint32_t at, uint32_t states_at, Tuple *tuples,
                          uint32_t rows)
{
    const AggStage *self = reader->self;
    AggCall *call = &reader->calls[at];
    uint32_t column = self->plan->aggregate.groups.count + at;
    uint32_t offset = states_at + self->items[at].state_at;
    Vector *out = &reader->columns[column];

    for (uint32_t i = 0; i < rows; i++)
        reader->states[i] = tuples[i] + offset;
    vector_buffer_flat(&reader->buffers[column], call->result_type, rows, out);
    return call->agg->finish(call, reader->states, rows, out);
}

Status group_reader_batch(GroupReader *reader, const AggTable *table, Tuple *tuples, uint32_t rows,
                          Batch *out)
{
    Status st = OK;
    const AggStage *self = reader->self;
    uint32_t groups = self->plan->aggregate.groups.count;

    *out = (Batch){rows, self->plan->columns_count, reader->columns};
    for (uint32_t i = 0; i < groups && rows; i++)
        tuple_gather(&table->layout, i, tuples, rows, &reader->buffers[i], &reader->columns[i]);
    if (groups + self->items_count < self->plan->columns_count && rows)
        tuple_gather(&table->layout, groups, tuples, rows, &reader->buffers[out->columns_count - 1],
                     &reader->columns[out->columns_count - 1]);
    for (uint32_t i = 0; i < self->items_count && rows; i++)
        TRY(finish_item(reader, i, table ? table->layout.extra_at : 0, tuples, rows));
done:
    return st;
}

typedef struct ReadState {
    GroupReader *reader;
    AggMerger *merger;
    AggScan scan;
    Tuple *tuples;
    bool done;
} ReadState;

static Status read_prepare(Query *query UNUSED, Source *source, uint32_t *morsels)
{
    AggStage *self = stage_of(source);

    *morsels = self->plain ? 1 : self->parts.morsels;
    source->cheap = self->plain || self->parts.whole;
    return OK;
}

static Status read_begin(Worker *worker, Source *source, uint32_t morsel, void **arg)
{
    Status st = OK;
    AggStage *self = stage_of(source);
    ReadState *state = *arg;
    const AggTable *table = self->parts.whole;

    if (state == NULL) {
        *arg = state = scope_new(worker->scope, ReadState);
        state->reader = group_reader_new(worker, self);
        state->tuples = scope_new_scratch(worker->scope, Tuple, self->plain ? 1 : BATCH_ROWS_MAX);
    }
    if (self->plain)
        goto done;
    if (table == NULL) {
        if (state->merger == NULL)
            state->merger = agg_merger_new(worker, self);
        TRY(agg_merger_run(state->merger, morsel, &table));
    }
    state->scan = agg_scan(table);
done:
    return st;
}

/* Drops the groups that the next stage would drop, before all of their columns are made. */
static Status admit_groups(Worker *worker, AggStage *self, ReadState *state, uint32_t *rows)
{
    Status st = OK;
    GroupReader *reader = state->reader;
    const AggTable *table = state->scan.table;
    uint32_t groups = self->plan->aggregate.groups.count, kept[BATCH_ROWS_MAX];
    const uint32_t *columns;
    uint32_t count = stage_deciding(worker, self->to, &columns);

    for (uint32_t i = 0; i < count; i++) {
        uint32_t at = columns[i];
        bool is_item = at >= groups && at < groups + self->items_count;
        if (is_item)
            TRY(finish_item(reader, at - groups, table->layout.extra_at, state->tuples, *rows));
        else
            tuple_gather(&table->layout, MIN(at, groups), state->tuples, *rows,
                         &reader->buffers[at], &reader->columns[at]);
    }
    if (count == 0)
        goto done;
    Batch batch = {*rows, self->plan->columns_count, reader->columns};
    *rows = self->to->ops->admit(worker, self->to, self->to->states[worker->id], &batch, kept);
    for (uint32_t i = 0; i < *rows; i++)
        state->tuples[i] = state->tuples[kept[i]];
done:
    return st;
}

static Status read_next(Worker *worker, Source *source, void *arg, Batch *out)
{
    Status st = OK;
    AggStage *self = stage_of(source);
    ReadState *state = arg;
    uint32_t rows, found;

    if (self->plain) {
        rows = !state->done;
        state->done = true;
        state->tuples[0] = self->one;
        return group_reader_batch(state->reader, NULL, state->tuples, rows, out);
    }
    do {
        rows = found = agg_scan_next(&state->scan, state->tuples, BATCH_ROWS_MAX);
        if (found && query_has_fast_paths(worker->query))
            TRY(admit_groups(worker, self, state, &rows));
        scope_reset(worker->batch);
        TRY(ctx_check_cancel(worker->ctx));
    } while (rows == 0 && found);
    TRY(group_reader_batch(state->reader, state->scan.table, state->tuples, rows, out));
done:
    return st;
}

static const SourceOps read_ops = {
    .name = "groups", .prepare = read_prepare, .begin = read_begin, .next = read_next};

// --- building -----------------------------------------------------------------------------------

static void init_items(Query *query, AggStage *self)
{
    const ExprList *aggs = &self->plan->aggregate.aggs;
    uint32_t at = 0;

    self->items_count = aggs->count;
    self->items = scope_new_array(query->scope, AggItem, aggs->count + 1);
    for (uint32_t i = 0; i < aggs->count; i++) {
        const Expr *expr =
            query_has_fast_paths(query) ? agg_first_or_same(query, self->plan, i) : aggs->data[i];
        AggItem *item = &self->items[i];
        ASSERT(expr->kind == EXPR_AGG);
        item->expr = expr;
        item->info = expr->agg.info;
        item->arg_types = scope_new_array(query->scope, SqlType, expr->args_count + 1);
        for (uint32_t k = 0; k < expr->args_count; k++)
            item->arg_types[k] = expr->args[k]->type;
        item->late = !item->info->ordered_set &&
                     (expr->agg.order_count > 0 || (expr->agg.distinct && item->info->ordered));
        item->deferred = expr->agg.distinct || item->late;
        if (query_has_fast_paths(query) && agg_share_state(self, i))
            continue;
        item->state_at = at;
        at += (uint32_t)align_up(item->info->state_bytes(item->arg_types), 16);
        self->has_deferred |= item->deferred;
        self->has_ordered_set |=
            item->info->ordered_set || item->info->keeps_input || agg_is_sketch(item->info);
        self->has_late |= item->late;
        self->groups_deferred |= item->deferred && expr->agg.filter == NULL;
    }
    for (uint32_t i = 0; i < self->items_count; i++)
        self->groups_deferred &= self->items[i].deferred && !self->items[i].late;
    self->states_bytes = at;
}

bool agg_order_matters(const AggStage *self)
{
    for (uint32_t i = 0; i < self->items_count; i++) {
        if (self->items[i].info->ordered && !self->items[i].info->ordered_set)
            return true;
    }
    return false;
}

/* The child's columns that aggregates read. */
typedef struct UsedColumns {
    bool *is_used;
    bool are_all_used;
} UsedColumns;

static bool mark_column(void *arg, Expr *expr)
{
    UsedColumns *used = arg;

    used->are_all_used |= expr->kind == EXPR_SUBQUERY; /* it may refer to any */
    if (expr->kind == EXPR_COLUMN && expr->column.slot >= 0)
        used->is_used[expr->column.slot] = true;
    return true;
}

static void init_shape(Query *query, AggStage *self)
{
    const Plan *child = self->plan->children[0];
    uint32_t keys = self->keys_count;
    UsedColumns used = {.is_used = scope_new_array(query->scope, bool, child->columns_count + 1)};
    SqlType *types = scope_new_array(query->scope, SqlType, keys + child->columns_count);

    for (uint32_t i = 0; i < self->items_count; i++) {
        if (!takes_rows_first(self, &self->items[i]))
            expr_walk((Expr *)self->items[i].expr, mark_column, &used);
    }
    memcpy(types, self->key_types, keys * sizeof *types);
    self->diverted_slots = scope_new_array(query->scope, uint32_t, child->columns_count + 1);
    for (uint32_t i = 0; i < child->columns_count; i++) {
        if (!used.is_used[i] && !used.are_all_used)
            continue;
        types[keys + self->diverted_count] = child->columns[i].type;
        self->diverted_slots[self->diverted_count++] = i;
    }
    self->shape = row_shape_new(query->scope, types, keys + self->diverted_count, keys,
                                self->diverts_all && query->workers_max > 1);
}

/* With fewer rows, one thread aggregates them in their order without partitioning them first. */
#define DIVERTED_ROWS_MIN 10000

/* Decides how the rows reach the aggregates whose input order matters. */
static void choose_method(Query *query, AggStage *self)
{
    bool is_ordered = self->has_late || agg_order_matters(self);
    bool has_effects = false, needs_arrival = false;

    for (uint32_t i = 0; i < self->items_count && is_ordered; i++) {
        const AggItem *item = &self->items[i];
        has_effects |= item->info->is_routine || expr_is_volatile(item->expr);
        needs_arrival |= item->info->ordered && !item->info->ordered_set && !item->late;
    }
    if (self->plain) {
        self->is_serial = has_effects || needs_arrival;
        return;
    }
    bool is_small =
        query->workers_max == 1 && self->plan->children[0]->rows_estimate < DIVERTED_ROWS_MIN;
    self->is_serial = is_ordered && (has_effects || is_small);
    self->diverts_all = is_ordered && !self->is_serial;
    self->groups_deferred &= !self->diverts_all;
    if (!self->is_serial)
        init_shape(query, self);
}

void agg_stage_init(Query *query, const Plan *plan, AggStage *self)
{
    const AggregatePlan *agg = &plan->aggregate;

    self->plan = plan;
    self->plain = agg->groups.count == 0 && agg->sets_count == 0;
    self->keys_count = agg->groups.count + (agg->sets_count > 0);
    self->key_types = scope_new_array(query->scope, SqlType, self->keys_count + 1);
    for (uint32_t i = 0; i < agg->groups.count; i++)
        self->key_types[i] = agg->groups.data[i]->type;
    if (agg->sets_count)
        self->key_types[agg->groups.count] = sql_type(OID_INT4);
    init_items(query, self);
    self->widest_set = self->has_deferred || agg_order_matters(self) || !query_has_fast_paths(query)
                           ? agg->sets_count
                           : agg_widest_set(agg);
}

/* True if all that is asked of the rows is min(column) and max(column). */
static bool wants_extremes(const AggStage *self)
{
    bool extremes = self->plain && self->items_count > 0;

    for (uint32_t i = 0; i < self->items_count; i++) {
        const Expr *expr = self->items[i].expr;
        KnownAgg known = self->items[i].info->known;
        extremes &= (known == AGG_MIN || known == AGG_MAX) && expr->args[0]->kind == EXPR_COLUMN &&
                    expr->agg.filter == NULL;
    }
    return extremes;
}

Status build_aggregate(Query *query, const Plan *plan, Stage *to)
{
    Status st = OK;
    AggStage *self = scope_new(query->scope, AggStage);
    bool built = false;

    if (query_has_fast_paths(query))
        TRY(agg_build_clustered(query, plan, to, &built));
    if (built)
        goto done;
    agg_stage_init(query, plan, self);
    self->source.ops = &read_ops;
    self->source.single_batch = self->plain;
    self->to = to;
    choose_method(query, self);
    for (uint32_t i = 0; i < self->items_count; i++) {
        if (self->items[i].deferred)
            TRY(agg_deferred_init(query, self, &self->items[i]));
    }
    Stage *entry = stage_init(query, &self->stage, &agg_ops, NULL, self->is_serial);
    entry->extremes = query_has_fast_paths(query) && wants_extremes(self);
    TRY(build_plan(query, plan->children[0], entry));
    query_add_step(query, agg_complete, self);
    pipeline_add(query, &self->source, to);
done:
    return st;
}
