// SPDX-License-Identifier: Apache-2.0
//
// GROUP BY and aggregates: a sink that finds each row's group in the worker's table and gives the
// arguments to the aggregates' kernels, a batch at a time; and a source that reads the groups.
#include "exec/agg/agg.h"
#include "base/scratch.h"
#include "base/vectorize.h"
#include "exec/builders.h"
#include "exec/fast_paths.h"

static AggStage *stage_of(Source *source)
{
    return (AggStage *)((char *)source - offsetof(AggStage, source));
}

// --- the worker's state -------------------------------------------------------------------------

/* Grouping sets are derived by a scan of the table that they are added to. */
static bool is_merged_by_parts(const Worker *worker, const AggStage *self)
{
    return worker->query->workers_max > 1 && !self->stage.key_prefix && !self->has_late &&
           !agg_order_matters(self) && self->plan->aggregate.sets_count == 0;
}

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
    for (uint32_t i = 0; i < expr->agg.order_count && !expr->agg.distinct; i++)
        TRY(eval_compile(worker, expr->agg.order[i].expr, &visible, &state->orders[at][i]));
    state->calls[at] = (AggCall){.ctx = worker->ctx,
                                 .scope = worker->scope,
                                 .agg = item->info,
                                 .arg_types = item->arg_types,
                                 .result_type = expr->type,
                                 .io = worker->query->env->io};
    if (item->deferred && expr->agg.distinct)
        state->distinct[at] = agg_table_new(scope_open(worker->scope, "distinct"), item->sort.types,
                                            item->sort.columns_count, 0);
    else if (item->deferred)
        state->ordered[at] = sorter_new(worker->scope, &item->sort);
    if (state->distinct[at])
        state->distinct[at]->separates_parts = is_merged_by_parts(worker, self);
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

Status agg_state_new(Worker *worker, AggStage *self, AggState **out)
{
    Status st = OK;
    Scope *scope = worker->scope;
    AggState *state = scope_new(scope, AggState);
    uint32_t items = self->items_count + 1;
    Visible visible = visible_of(self->plan->children[0]);

    state->worker = worker;
    state->spilled.layout = &self->input_layout;
    state->args = scope_new_array(scope, Eval **, items);
    state->filters = scope_new_array(scope, Eval *, items);
    state->whens = scope_new_array(scope, AggWhen *, items);
    state->orders = scope_new_array(scope, Eval **, items);
    state->calls = scope_new_array(scope, AggCall, items);
    state->distinct = scope_new_array(scope, AggTable *, items);
    state->distinct_files = scope_new_array(scope, AggFiles *, items);
    state->ordered = scope_new_array(scope, Sorter *, items);
    state->keys.columns = scope_new_array(scope, Vector, self->keys_count + 1);
    state->keys.columns_count = self->keys_count;
    TRY(eval_compile_list(worker, &self->plan->aggregate.groups, &visible, &state->groups));
    for (uint32_t i = 0; i < self->items_count; i++)
        TRY(compile_item(worker, self, state, i));
    *out = state;
    if (self->plain) {
        state->one = scope_alloc(scope, self->states_bytes + 16);
        goto done;
    }
    state->table = agg_table_new(scope, self->key_types, self->keys_count, self->states_bytes);
    state->table->keys_expected = groups_expected(worker, self->plan);
    state->table->separates_parts = is_merged_by_parts(worker, self);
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

static Status push_item(AggState *state, AggStage *self, uint32_t at, const Batch *in)
{
    Status st = OK;
    const AggItem *item = &self->items[at];
    const Vector *args[16];
    const uint32_t *rows;
    Batch passed;

    ASSERT(item->expr->args_count <= ARRAY_COUNT(args));
    if (item->follows)
        goto done;
    if (state->whens[at] && state->few->few.groups_count)
        return agg_when_push(state, self, at, in);
    TRY(filter_rows(state, at, in, &passed, &rows));
    if (passed.rows_count == 0)
        goto done;
    for (uint32_t i = 0; i < item->expr->args_count; i++)
        TRY(eval_run_argument(state->worker, state->args[at][i], &passed, &args[i]));
    if (item->deferred) {
        Batch keys = state->keys;
        if (rows)
            batch_slice(&state->keys, state->worker->batch, &keys, rows, passed.rows_count);
        st = agg_deferred_add(state, self, at, &passed, args);
        state->keys = keys;
        goto done;
    }
    if (state->few->few.groups_count && rows == NULL && update_few(state, self, at, args))
        goto done;
    point_states(state, self, at, rows, passed.rows_count);
    TRY(agg_update(state, self, at, args, passed.rows_count));
done:
    return st;
}

/* Each row's group into state->few or state->tuples. */
static Status find_groups(AggState *state)
{
    Status st = OK;
    Ctx *ctx = state->worker->ctx;

    if (!query_has_fast_paths(state->worker->query))
        return agg_table_find(ctx, state->table, &state->keys, NULL, state->tuples);
    TRY(agg_groups_find(ctx, state->worker->batch, state->few, state->table, &state->keys));
    if (state->few->few.groups_count == 0)
        TRY(agg_table_find_direct(ctx, state->worker->batch, state->table, &state->keys,
                                  spill_threshold(state->worker->query) / 4, state->tuples));
done:
    return st;
}

/* True while only the widest grouping set is pushed. */
static bool pushes_widest(const AggState *state, const AggStage *self)
{
    return self->widest_set < self->plan->aggregate.sets_count && !state->sets_derived;
}

static bool is_crowded(const AggState *state, const AggStage *self)
{
    return self->can_spill && state->table->tuples.bytes > spill_threshold(state->worker->query);
}

static Status push_grouped(AggState *state, AggStage *self, const Batch *in)
{
    Status st = OK;
    Batch kept = *in;

    state->keys.rows_count = in->rows_count;
    state->few->few.groups_count = 0;
    if (state->full)
        TRY(agg_spill_rows(state, self, in, &kept));
    else if (self->has_sorted_keys)
        TRY(agg_table_find_sorted(state->worker->ctx, state->table, &state->keys, state->tuples));
    else if (!self->plain && !self->groups_deferred)
        TRY(find_groups(state));
    for (uint32_t i = 0; i < self->items_count && kept.rows_count; i++)
        TRY(push_item(state, self, i, &kept));
    state->full |= is_crowded(state, self) && !pushes_widest(state, self);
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
    state->set = set;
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
    if (widest && is_crowded(state, self))
        TRY(agg_derive_early(state, self));
done:
    return st;
}

Status agg_push_spilled(AggState *state, AggStage *self, const Batch *in)
{
    Status st = OK;
    Scope *scope = state->worker->batch;
    Batch rows = *in, some;
    uint32_t left = in->rows_count;
    Vector *all;

    if (self->plan->aggregate.sets_count == 0)
        return agg_push_batch(state, self, in);
    rows.columns_count--;
    const int32_t *sets = in->columns[rows.columns_count].values;
    uint32_t *picked = scope_new_array(scope, uint32_t, in->rows_count);
    bool *taken = scope_new_array(scope, bool, in->rows_count);
    for (uint32_t first = 0; left > 0; first++) {
        uint32_t count = 0;

        for (uint32_t row = first; row < in->rows_count && !taken[first]; row++) {
            if (sets[row] == sets[first])
                picked[count++] = row;
        }
        for (uint32_t i = 0; i < count; i++)
            taken[picked[i]] = true;
        if (count == 0)
            continue;
        left -= count;
        batch_slice(&some, scope, &rows, picked, count);
        TRY(eval_groups(state, self, &some, &all));
        TRY(push_set(state, self, &some, all, (uint32_t)sets[first]));
    }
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
    AggScan scan;
    Tuple *tuples;
    bool done;
} ReadState;

static Status read_prepare(Query *query UNUSED, Source *source, uint32_t *morsels)
{
    AggStage *self = stage_of(source);

    *morsels = self->plain ? 1 : self->tables_count;
    return OK;
}

static Status read_begin(Worker *worker, Source *source, uint32_t morsel, void **arg)
{
    AggStage *self = stage_of(source);
    ReadState *state = *arg;

    if (state == NULL) {
        *arg = state = scope_new(worker->scope, ReadState);
        state->reader = group_reader_new(worker, self);
        state->tuples = scope_new_scratch(worker->scope, Tuple, self->plain ? 1 : BATCH_ROWS_MAX);
    }
    if (!self->plain)
        state->scan = agg_scan(self->tables[morsel]);
    return OK;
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

/* The ORDER BY keys of an aggregate; DISTINCT values that reach one that minds their order come
   sorted by themselves, as PostgreSQL's do. */
static uint32_t order_keys(Query *query, const Expr *expr, KeyColumn **out)
{
    bool sorts = expr->agg.distinct && expr->agg.order_count == 0 && expr->agg.info->ordered;
    uint32_t count = sorts ? expr->args_count : expr->agg.order_count;
    KeyColumn *keys = scope_new_array(query->scope, KeyColumn, count + 1);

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

static Status init_deferred(Query *query, AggStage *self, AggItem *item)
{
    Status st = OK;
    const Expr *expr = item->expr;
    uint32_t columns = self->keys_count + expr->args_count;
    SqlType *types = scope_new_array(query->scope, SqlType, columns + 1);
    KeyColumn *keys;
    uint32_t keys_count = order_keys(query, expr, &keys);

    if (self->keys_count)
        memcpy(types, self->key_types, self->keys_count * sizeof *types);
    for (uint32_t i = 0; i < expr->args_count; i++)
        types[self->keys_count + i] = expr->args[i]->type;
    item->sort = (SorterSpec){
        .types = types, .columns_count = columns, .keys = keys, .keys_count = keys_count};
    item->order_args =
        scope_new_array(query->scope, uint32_t, MAX(keys_count, expr->args_count) + 1);
    if (expr->agg.distinct)
        TRY(find_order_args(query, expr, item->order_args));
done:
    return st;
}

static Status init_items(Query *query, AggStage *self)
{
    Status st = OK;
    const ExprList *aggs = &self->plan->aggregate.aggs;
    uint32_t at = 0;

    self->items_count = aggs->count;
    self->items = scope_new_array(query->scope, AggItem, aggs->count + 1);
    for (uint32_t i = 0; i < aggs->count; i++) {
        const Expr *expr = aggs->data[i];
        AggItem *item = &self->items[i];
        ASSERT(expr->kind == EXPR_AGG);
        item->expr = expr;
        item->info = expr->agg.info;
        item->arg_types = scope_new_array(query->scope, SqlType, expr->args_count + 1);
        for (uint32_t k = 0; k < expr->args_count; k++)
            item->arg_types[k] = expr->args[k]->type;
        item->deferred = expr->agg.distinct || expr->agg.order_count > 0;
        if (query_has_fast_paths(query) && agg_share_state(self, i))
            continue;
        item->state_at = at;
        at += (uint32_t)align_up(item->info->state_bytes(item->arg_types), 16);
        self->has_deferred |= item->deferred;
        if (item->deferred)
            TRY(init_deferred(query, self, item));
        item->late = item->sort.keys_count > 0;
        self->has_late |= item->late;
        self->groups_deferred |= item->deferred && !item->late && expr->agg.filter == NULL;
    }
    for (uint32_t i = 0; i < self->items_count; i++)
        self->groups_deferred &= self->items[i].deferred;
    self->states_bytes = at;
done:
    return st;
}

bool agg_order_matters(const AggStage *self)
{
    for (uint32_t i = 0; i < self->items_count; i++) {
        if (self->items[i].info->ordered)
            return true;
    }
    return false;
}

/* Input rows must be able to come again, to any of the groups' tables. */
static void init_spilling(Query *query, AggStage *self)
{
    const Plan *child = self->plan->children[0];

    uint32_t columns = child->columns_count;

    self->can_spill =
        spill_is_possible(query) && !self->plain && !self->has_deferred && !agg_order_matters(self);
    if (!self->can_spill)
        return;
    SqlType *types = scope_new_array(query->scope, SqlType, columns + 1);
    for (uint32_t i = 0; i < columns; i++)
        types[i] = child->columns[i].type;
    if (self->plan->aggregate.sets_count)
        types[columns++] = sql_type(OID_INT4);
    tuple_layout_init(&self->input_layout, query->scope, types, columns, 0, 0);
}

Status agg_stage_init(Query *query, const Plan *plan, AggStage *self)
{
    Status st = OK;
    const AggregatePlan *agg = &plan->aggregate;

    self->plan = plan;
    self->plain = agg->groups.count == 0 && agg->sets_count == 0;
    self->keys_count = agg->groups.count + (agg->sets_count > 0);
    self->key_types = scope_new_array(query->scope, SqlType, self->keys_count + 1);
    for (uint32_t i = 0; i < agg->groups.count; i++)
        self->key_types[i] = agg->groups.data[i]->type;
    if (agg->sets_count)
        self->key_types[agg->groups.count] = sql_type(OID_INT4);
    TRY(init_items(query, self));
    self->widest_set = self->has_deferred || agg_order_matters(self) || !query_has_fast_paths(query)
                           ? agg->sets_count
                           : agg_widest_set(agg);
done:
    return st;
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
    TRY(agg_stage_init(query, plan, self));
    self->source.ops = &read_ops;
    self->source.cheap = true;
    self->source.single_batch = self->plain;
    self->to = to;
    init_spilling(query, self);
    Stage *entry = stage_init(query, &self->stage, &agg_ops, NULL, agg_order_matters(self));
    entry->extremes = query_has_fast_paths(query) && wants_extremes(self);
    TRY(build_plan(query, plan->children[0], entry));
    query_add_step(query, agg_complete, self);
    if (self->can_spill)
        query_add_step(query, agg_replay, self);
    pipeline_add(query, &self->source, to);
done:
    return st;
}
