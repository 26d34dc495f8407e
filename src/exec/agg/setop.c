// SPDX-License-Identifier: Apache-2.0
//
// Set operations. UNION ALL is two children with one consumer, UNION the same below a DISTINCT.
// INTERSECT and EXCEPT count each row's appearances on both sides, as GROUP BY would: each worker
// has a LocalGroups for each side. Morsel by morsel, the counts are then added up, and each row is
// given as often as it is due. Diverted rows of the right side are only looked up.
#include "exec/agg/agg_parts.h"
#include "exec/agg/distinct.h"
#include "exec/builders.h"
#include "exec/demand/pace.h"
#include "exec/guard.h"

typedef struct Counts {
    uint64_t side[2];
} Counts;

typedef struct Setop Setop;

typedef struct SideStage {
    Stage stage;
    Setop *setop;
    uint32_t side;
} SideStage;

struct Setop {
    SideStage sides[2];
    Source source;
    const Plan *plan;
    SqlType *types;
    const RowShape *shape;
    AggParts parts;
    uint32_t counts_at; /* in a tuple */
};

static Status side_open(Worker *worker, Stage *stage, void **out)
{
    const Setop *self = ((SideStage *)stage)->setop;
    LocalGroups *local = scope_new(worker->scope, LocalGroups);

    local->shape = self->shape;
    local->table =
        agg_table_new(worker->scope, self->types, self->plan->columns_count, sizeof(Counts));
    *out = local;
    return OK;
}

/* Tuples may be NULL. */
static void count_rows(const AggTable *table, Tuple const *tuples, uint32_t rows, uint32_t side)
{
    for (uint32_t i = 0; i < rows; i++) {
        if (tuples[i])
            ((Counts *)agg_tuple_states(table, tuples[i]))->side[side]++;
    }
}

static Status side_push(Worker *worker, Stage *stage, void *state, const Batch *in)
{
    Status st = OK;
    const SideStage *side = (SideStage *)stage;
    LocalGroups *local = state;
    Batch keys = {in->rows_count, side->setop->plan->columns_count, in->columns};
    Tuple tuples[BATCH_ROWS_MAX];
    KeptRows kept;

    kept.tuples = tuples;
    TRY(local_groups_take(worker, local, &keys, &kept));
    count_rows(local->table, tuples, kept.count, side->side);
done:
    return st;
}

static const StageOps side_ops = {.name = "set operation", .open = side_open, .push = side_push};

/* How often a row is in the result. */
static uint64_t copies(SetOp op, const Counts *counts)
{
    uint64_t left = counts->side[0], right = counts->side[1];

    switch (op) {
    case SETOP_INTERSECT: return left && right;
    case SETOP_INTERSECT_ALL: return MIN(left, right);
    case SETOP_EXCEPT: return left && !right;
    case SETOP_EXCEPT_ALL: return left > right ? left - right : 0;
    default: return 0;
    }
}

// --- reading ------------------------------------------------------------------------------------

typedef struct ReadState {
    MorselTable counted;
    PartsReader *readers[2]; /* by side; NULL: no rows were diverted */
    AggScan scan;
    Tuple from[BATCH_ROWS_MAX];
    uint32_t from_count, at;
    uint64_t given; /* copies of from[at] */
    Vector *columns;
    VectorBuffer *buffers;
    Tuple tuples[BATCH_ROWS_MAX];
} ReadState;

static Setop *setop_of(Source *source)
{
    return (Setop *)((char *)source - offsetof(Setop, source));
}

static Status add_counts(void *arg, Tuple *into, Tuple *from, uint32_t rows)
{
    const Setop *self = arg;

    for (uint32_t i = 0; i < rows; i++) {
        Counts *to = (Counts *)(into[i] + self->counts_at);
        const Counts *more = (const Counts *)(from[i] + self->counts_at);
        to->side[0] += more->side[0];
        to->side[1] += more->side[1];
    }
    return OK;
}

static Status read_prepare(Query *query, Source *source, uint32_t *morsels)
{
    Status st = OK;
    Setop *self = setop_of(source);
    AggParts *parts = &self->parts;

    *morsels = 0;
    for (uint32_t side = 0; side < 2; side++) {
        for (uint32_t i = 0; i < query->workers_max; i++) {
            if (stage_state(&self->sides[side].stage, i))
                agg_parts_add(parts, stage_state(&self->sides[side].stage, i));
        }
        if (parts->locals.count == 0) /* the left side is empty, and so is the result */
            return OK;
    }
    self->counts_at = parts->locals.data[0]->table->layout.extra_at;
    TRY(agg_parts_prepare(query->caller, parts, &(SameKeys){add_counts, self}));
    *morsels = parts->morsels;
    source->cheap = parts->whole != NULL;
done:
    return st;
}

static ReadState *read_state_new(const Worker *worker, const Setop *self)
{
    ReadState *state = scope_new(worker->scope, ReadState);

    state->counted.scope = scope_open(worker->scope, "morsel");
    state->columns = scope_new_array(worker->scope, Vector, self->plan->columns_count + 1);
    state->buffers = vector_buffers_new(worker->scope, self->plan->columns_count);
    for (uint32_t side = 0; side < 2 && self->parts.rows.count; side++) {
        state->readers[side] = parts_reader_new(worker->scope, self->shape);
        for (uint32_t i = 0; i < worker->query->workers_max; i++) {
            const LocalGroups *local = stage_state(&self->sides[side].stage, i);
            if (local)
                parts_reader_add(state->readers[side], local->rows);
        }
    }
    return state;
}

static Status count_diverted(Ctx *ctx, ReadState *state, uint32_t side, PartRange range)
{
    Status st = OK;
    AggTable *table = state->counted.table;
    uint64_t hashes[BATCH_ROWS_MAX];
    Batch rows;

    parts_reader_seek(state->readers[side], range);
    for (;;) {
        TRY(parts_reader_next(ctx, state->readers[side], &rows));
        if (rows.rows_count == 0)
            break;
        batch_hash(&rows, rows.columns_count, hashes);
        if (side == 0)
            TRY(agg_table_find(ctx, table, &rows, hashes, state->tuples));
        else
            agg_table_lookup(table, &rows, hashes, state->tuples);
        count_rows(table, state->tuples, rows.rows_count, side);
    }
done:
    return st;
}

static Status read_begin(Worker *worker, Source *source, uint32_t morsel, void **out)
{
    Status st = OK;
    Setop *self = setop_of(source);

    if (*out == NULL)
        *out = read_state_new(worker, self);
    ReadState *state = *out;
    TRY(agg_parts_merge(worker->ctx, &self->parts, morsel, &(SameKeys){add_counts, self},
                        &state->counted));
    for (uint32_t side = 0; side < 2 && state->readers[side]; side++)
        TRY(count_diverted(worker->ctx, state, side, agg_parts_range(&self->parts, morsel)));
    state->scan = agg_scan(state->counted.table);
    state->from_count = state->at = 0;
done:
    return st;
}

static Status read_next(Worker *worker UNUSED, Source *source, void *arg, Batch *out)
{
    Setop *self = setop_of(source);
    ReadState *state = arg;
    const AggTable *table = state->scan.table;
    uint32_t rows = 0;

    while (rows < BATCH_ROWS_MAX) {
        if (state->at == state->from_count) {
            state->from_count = agg_scan_next(&state->scan, state->from, BATCH_ROWS_MAX);
            state->at = 0;
            if (state->from_count == 0)
                break;
        }
        Tuple tuple = state->from[state->at];
        uint64_t due = copies(self->plan->setop.op, agg_tuple_states(table, tuple));
        for (; state->given < due && rows < BATCH_ROWS_MAX; state->given++)
            state->tuples[rows++] = tuple;
        if (state->given == due) {
            state->given = 0;
            state->at++;
        }
    }
    *out = (Batch){rows, self->plan->columns_count, state->columns};
    for (uint32_t i = 0; i < self->plan->columns_count && rows; i++)
        tuple_gather(&table->layout, i, state->tuples, rows, &state->buffers[i],
                     &state->columns[i]);
    return OK;
}

static const SourceOps read_ops = {
    .name = "set operation", .prepare = read_prepare, .begin = read_begin, .next = read_next};

// --- building -----------------------------------------------------------------------------------

static Status build_counted(Query *query, const Plan *plan, Stage *to)
{
    Status st = OK;
    Setop *self = scope_new(query->scope, Setop);

    self->types = scope_new_array(query->scope, SqlType, plan->columns_count + 1);
    for (uint32_t i = 0; i < plan->columns_count; i++)
        self->types[i] = plan->columns[i].type;
    self->plan = plan;
    self->shape =
        row_shape_new(query->scope, self->types, plan->columns_count, plan->columns_count, false);
    self->parts.scope = query->scope;
    self->parts.key_types = self->types;
    self->source.ops = &read_ops;
    for (uint32_t i = 0; i < 2; i++) {
        SideStage *side = &self->sides[i];
        side->setop = self;
        side->side = i;
        TRY(build_plan(query, plan->children[i],
                       stage_init(query, &side->stage, &side_ops, NULL, false)));
    }
    pipeline_add(query, &self->source, to);
done:
    return st;
}

Status build_setop(Query *query, const Plan *plan, Stage *to)
{
    Status st = OK;

    if (plan->setop.op == SETOP_UNION) {
        Plan *all = scope_new(query->scope, Plan);
        *all = *plan;
        all->setop.op = SETOP_UNION_ALL;
        all->node_id = UINT32_MAX;
        return build_distinct_rows(query, plan, all, to);
    }
    if (setop_chooses(plan->setop.op))
        return build_enough(query, plan, to);
    if (plan->setop.op != SETOP_UNION_ALL)
        return build_counted(query, plan, to);
    if (plan->setop.of_partitions) {
        TRY(build_unless_pruned(query, plan->children[0], to));
        return build_later_partitions(query, plan->children[1], to);
    }
    TRY(build_plan(query, plan->children[0], to));
    TRY(build_unless_satisfied(query, plan->children[1], to));
done:
    return st;
}
