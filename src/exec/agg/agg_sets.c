// SPDX-License-Identifier: Apache-2.0
//
// Grouping sets. A batch is pushed once a set, with the columns outside the set NULL and the set's
// number as one more key. Where one set has the columns of all others (ROLLUP, CUBE), only that one
// is pushed: each worker adds its groups up for the others when all rows are there, or when its
// memory is full; from then on it pushes each.
#include "exec/agg/agg.h"

void agg_set_keys(const AggStage *self, Scope *scope, uint32_t set, const Vector *all, Vector *out)
{
    uint64_t mask = self->plan->aggregate.sets[set];
    uint32_t groups = self->keys_count - 1;
    int32_t number = (int32_t)set;

    for (uint32_t i = 0; i < groups; i++) {
        out[i] = all[i];
        if (!(mask >> i & 1))
            vector_init_const(&out[i], scope, all[i].type, NULL);
    }
    vector_init_const(&out[groups], scope, sql_type(OID_INT4), &number);
}

uint32_t agg_widest_set(const AggregatePlan *plan)
{
    uint64_t all = 0;
    uint32_t at = 0;

    for (uint32_t i = 0; i < plan->sets_count; i++)
        all |= plan->sets[i];
    while (at < plan->sets_count && plan->sets[at] != all)
        at++;
    return at;
}

typedef struct Deriving {
    Worker *worker;
    const AggStage *self;
    AggTable *table;
    AggCall *calls;
    Tuple from[BATCH_ROWS_MAX], into[BATCH_ROWS_MAX];
    Vector *all, *keys;
    VectorBuffer *buffers;
} Deriving;

/* Adds d->from[0..rows), groups of a wider set, to those of `set`. */
static Status add_groups(Deriving *d, uint32_t set, uint32_t rows)
{
    Status st = OK;
    const AggStage *self = d->self;
    uint32_t states_at = d->table->layout.extra_at;
    Batch keys = {rows, self->keys_count, d->keys};
    Tuple *pair[2] = {d->into, d->from};

    for (uint32_t i = 0; i + 1 < self->keys_count; i++) {
        d->all[i].type = self->key_types[i];
        if (self->plan->aggregate.sets[set] >> i & 1)
            tuple_gather(&d->table->layout, i, d->from, rows, &d->buffers[i], &d->all[i]);
    }
    agg_set_keys(self, d->worker->batch, set, d->all, d->keys);
    TRY(agg_table_find(d->worker->ctx, d->table, &keys, NULL, d->into));
    for (uint32_t i = 0; i < rows; i++) {
        d->into[i] += states_at;
        d->from[i] += states_at;
    }
    TRY(agg_combine(d->worker, self, d->calls, pair, rows));
    TRY(ctx_check_cancel(d->worker->ctx));
    scope_reset(d->worker->batch);
done:
    return st;
}

/* The groups of one set, which follow each other in the table. */
typedef struct SetGroups {
    AggScan first;
    uint64_t count;
} SetGroups;

/* Of the sets that are there and have all of its columns, the one with the fewest groups. */
static const SetGroups *smallest_source(const AggStage *self, const SetGroups *groups, uint32_t set)
{
    const uint64_t *sets = self->plan->aggregate.sets;
    const SetGroups *best = &groups[self->widest_set];

    for (uint32_t i = 0; i < set; i++) {
        if ((sets[set] & ~sets[i]) == 0 && groups[i].count < best->count)
            best = &groups[i];
    }
    return best;
}

static Status derive(Worker *worker, AggStage *self, AggState *state)
{
    Status st = OK;
    Deriving *d = scope_new(worker->scope, Deriving);

    state->sets_derived = true;
    d->worker = worker;
    d->self = self;
    d->table = state->table;
    d->calls = agg_calls_new(worker, self);
    d->all = scope_new_array(worker->scope, Vector, self->keys_count);
    d->keys = scope_new_array(worker->scope, Vector, self->keys_count);
    d->buffers = vector_buffers_new(worker->scope, self->keys_count);
    const TupleBuffer *tuples = &state->table->tuples;
    SetGroups *groups = scope_new_array(worker->scope, SetGroups, self->plan->aggregate.sets_count);
    groups[self->widest_set] = (SetGroups){agg_scan(state->table), tuples->count};
    for (uint32_t set = 0; tuples->count && set < self->plan->aggregate.sets_count; set++) {
        if (set == self->widest_set)
            continue;
        SetGroups from = *smallest_source(self, groups, set);
        AggScan end = {.table = state->table, .chunk = tuples->last, .at = tuples->last->count};
        uint64_t before = tuples->count;
        for (uint32_t rows; from.count; from.count -= rows) {
            rows = agg_scan_next(&from.first, d->from, (uint32_t)MIN(from.count, BATCH_ROWS_MAX));
            TRY(add_groups(d, set, rows));
        }
        groups[set] = (SetGroups){end, tuples->count - before};
    }
done:
    return st;
}

static Status derive_own(Worker *worker, void *self)
{
    AggState *state = stage_state(&((AggStage *)self)->stage, worker->id);

    return state && !state->sets_derived ? derive(worker, self, state) : OK;
}

/* What the rows at hand lie in must stay. */
Status agg_derive_early(AggState *state, AggStage *self)
{
    Worker *worker = state->worker;
    Scope *batch = worker->batch;

    worker->batch = scope_open(worker->scope, "derived sets");
    Status st = derive(worker, self, state);
    scope_close(worker->batch);
    worker->batch = batch;
    return st;
}

Status agg_derive_sets(Query *query, AggStage *self)
{
    Status st = OK;

    TRY(query_parallel(query, query->workers_max, derive_own, self));
    for (uint32_t i = 0; i < query->workers_max; i++) {
        AggState *state = stage_state(&self->stage, i);
        if (state && !state->sets_derived) /* no thread was free to begin */
            TRY(derive(query->caller, self, state));
    }
done:
    return st;
}
