// SPDX-License-Identifier: Apache-2.0
//
// The workers' states become the result. Few groups are merged by the caller at once. Many are
// completed by the workers that read them, a morsel at a time: the tables' tuples are merged, the
// diverted rows are aggregated, and the groups are pushed on while they are still in the cache.
#include "exec/agg/agg.h"

Status agg_combine(Worker *worker, const AggStage *self, AggCall *calls, Tuple *const pair[2],
                   uint32_t rows)
{
    Status st = OK;

    for (uint32_t i = 0; i < self->items_count; i++) {
        const AggItem *item = &self->items[i];
        if (item->late || item->follows)
            continue;
        calls[i].ctx = worker->ctx;
        for (uint32_t row = 0; row < rows; row++)
            TRY(item->info->combine(&calls[i], pair[0][row] + item->state_at,
                                    pair[1][row] + item->state_at));
    }
done:
    return st;
}

AggCall *agg_calls_new(Worker *worker, const AggStage *self)
{
    AggCall *calls = scope_new_array(worker->scope, AggCall, self->items_count + 1);

    for (uint32_t i = 0; i < self->items_count; i++)
        calls[i] = (AggCall){.ctx = worker->ctx,
                             .scope = worker->scope,
                             .agg = self->items[i].info,
                             .arg_types = self->items[i].arg_types,
                             .result_type = self->items[i].expr->type,
                             .shift = self->items[i].shift,
                             .io = worker->query->env->io};
    return calls;
}

/* A worker that adds up states of groups that several tables have. */
typedef struct Combining {
    Worker *worker;
    const AggStage *self;
    AggCall *calls;
    uint32_t states_at;
} Combining;

static Status combine_groups(void *arg, Tuple *into, Tuple *from, uint32_t rows)
{
    Combining *combining = arg;
    Tuple *pair[2] = {into, from};

    for (uint32_t i = 0; i < rows; i++) {
        into[i] += combining->states_at;
        from[i] += combining->states_at;
    }
    return agg_combine(combining->worker, combining->self, combining->calls, pair, rows);
}

static SameKeys same_groups(Worker *worker, const AggStage *self, const AggTable *table)
{
    Combining *combining = scope_new(worker->scope, Combining);

    *combining = (Combining){worker, self, agg_calls_new(worker, self), table->layout.extra_at};
    return (SameKeys){combine_groups, combining};
}

struct AggMerger {
    Worker *worker;
    AggStage *self;
    SameKeys same;
    MorselTable groups;
    AggState *state; /* NULL until rows are to be aggregated */
    PartsReader *diverted;
    PartsReader **grouped; /* by item; see AggState.grouped */
};

static void add_readers(AggMerger *merger, const AggState *state)
{
    const AggStage *self = merger->self;

    parts_reader_add(merger->diverted, state->local.rows);
    for (uint32_t i = 0; i < self->items_count && self->has_deferred; i++) {
        if (state->grouped[i] == NULL)
            continue;
        if (merger->grouped[i] == NULL)
            merger->grouped[i] =
                parts_reader_new(merger->worker->scope, self->items[i].grouped_shape);
        parts_reader_add(merger->grouped[i], state->grouped[i]);
    }
}

AggMerger *agg_merger_new(Worker *worker, AggStage *self)
{
    AggMerger *merger = scope_new(worker->scope, AggMerger);

    merger->worker = worker;
    merger->self = self;
    merger->groups.scope = scope_open(worker->scope, "morsel");
    merger->same = same_groups(worker, self, self->parts.locals.data[0]->table);
    for (uint32_t i = 0; i < self->items_count; i++)
        ((Combining *)merger->same.arg)->calls[i].scope = merger->groups.scope;
    if (self->parts.rows.count == 0)
        return merger;
    merger->diverted = parts_reader_new(worker->scope, self->shape);
    merger->grouped = scope_new_array(worker->scope, PartsReader *, self->items_count + 1);
    for (uint32_t i = 0; i < worker->query->workers_max; i++) {
        if (stage_state(&self->stage, i))
            add_readers(merger, stage_state(&self->stage, i));
    }
    return merger;
}

/* Aggregates the distinct arguments of item `at`, or, if that is no item, the diverted rows. */
static Status push_rows(AggMerger *merger, PartsReader *reader, uint32_t at, PartRange range)
{
    Status st = OK;
    Batch rows;

    parts_reader_seek(reader, range);
    for (;;) {
        TRY(parts_reader_next(merger->worker->ctx, reader, &rows));
        if (rows.rows_count == 0)
            break;
        if (at < merger->self->items_count)
            TRY(agg_push_distinct(merger->state, merger->self, at, &rows));
        else
            TRY(agg_push_diverted(merger->state, merger->self, &rows));
        scope_reset(merger->worker->batch);
    }
done:
    return st;
}

Status agg_merger_run(AggMerger *merger, uint32_t morsel, const AggTable **out)
{
    Status st = OK;
    AggStage *self = merger->self;
    PartRange range = agg_parts_range(&self->parts, morsel);

    TRY(agg_parts_merge(merger->worker->ctx, &self->parts, morsel, &merger->same, &merger->groups));
    *out = merger->groups.table;
    if (merger->diverted == NULL)
        goto done;
    if (merger->state == NULL)
        TRY(agg_final_state_new(merger->worker, self, &merger->state));
    agg_state_begin(merger->state, self, merger->groups.scope, merger->groups.table);
    TRY(push_rows(merger, merger->diverted, self->items_count, range));
    for (uint32_t i = 0; i < self->items_count; i++) {
        if (merger->grouped[i])
            TRY(push_rows(merger, merger->grouped[i], i, range));
    }
    if (self->diverts_all)
        TRY(agg_deferred_complete(merger->worker, self, merger->state));
done:
    return st;
}

static Status prepare_parts(Query *query, AggStage *self, AggState *const *states, uint32_t count)
{
    AggParts *parts = &self->parts;
    SameKeys same = {0};

    parts->scope = query->scope;
    parts->key_types = self->key_types;
    for (uint32_t i = 0; i < count; i++) {
        agg_parts_add(parts, &states[i]->local);
        for (uint32_t k = 0; k < self->items_count && self->has_deferred; k++)
            agg_parts_add_rows(parts, states[i]->grouped[k]);
        if (states[i]->local.states_scope) /* each value is looked at again for the result */
            parts->more_work += scope_data_bytes(states[i]->local.states_scope) / sizeof(double);
    }
    if (count > 1)
        same = same_groups(query->caller, self, states[0]->table);
    return agg_parts_prepare(query->caller, parts, &same);
}

static Status merge_plain(Query *query, AggStage *self, AggState *const *states, uint32_t count)
{
    Status st = OK;
    AggCall *calls = agg_calls_new(query->caller, self);

    self->one = states[0]->one;
    for (uint32_t i = 1; i < count; i++) {
        Tuple into = self->one, from = states[i]->one;
        Tuple *pair[2] = {&into, &from};
        TRY(agg_combine(query->caller, self, calls, pair, 1));
    }
done:
    return st;
}

/* The empty grouping set has a group even if no row came. */
static Status add_empty_sets(AggStage *self, AggState *state)
{
    Status st = OK;
    const AggregatePlan *plan = &self->plan->aggregate;
    Vector *columns = scope_new_array(state->worker->scope, Vector, self->keys_count + 1);
    Batch batch = {1, self->keys_count, columns};
    Tuple found;

    for (uint32_t set = 0; set < plan->sets_count; set++) {
        int32_t number = (int32_t)set;
        if (plan->sets[set] != 0)
            continue;
        for (uint32_t i = 0; i < plan->groups.count; i++)
            vector_init_const(&columns[i], state->worker->scope, self->key_types[i], NULL);
        vector_init_const(&columns[plan->groups.count], state->worker->scope, sql_type(OID_INT4),
                          &number);
        TRY(agg_table_find(state->worker->ctx, state->table, &batch, NULL, &found));
    }
done:
    return st;
}

Status agg_complete(Query *query, void *arg)
{
    Status st = OK;
    AggStage *self = arg;
    AggState *states[QUERY_WORKERS_MAX];
    uint32_t count = 0;
    bool has_diverted = false;

    if (stage_state(&self->stage, 0) == NULL)
        TRY(stage_open(query->caller, &self->stage));
    if (self->widest_set < self->plan->aggregate.sets_count)
        TRY(agg_derive_sets(query, self));
    if (self->has_deferred && !self->diverts_all)
        TRY(agg_deferred_complete(query->caller, self,
                                  self->is_serial ? stage_state(&self->stage, 0) : NULL));
    states[count++] = stage_state(&self->stage, 0);
    for (uint32_t i = 1; i < query->workers_max; i++) {
        if (stage_state(&self->stage, i))
            states[count++] = stage_state(&self->stage, i);
    }
    if (self->plain)
        return merge_plain(query, self, states, count);
    for (uint32_t i = 0; i < count; i++)
        has_diverted |= states[i]->local.rows && row_parts_count(states[i]->local.rows) > 0;
    if (!has_diverted) /* else there were rows, and each of them was in every set */
        TRY(add_empty_sets(self, states[0]));
    TRY(prepare_parts(query, self, states, count));
done:
    return st;
}
