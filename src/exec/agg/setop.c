// SPDX-License-Identifier: Apache-2.0
//
// Set operations. UNION ALL is two children with one consumer, UNION the same below a DISTINCT.
// INTERSECT and EXCEPT count each row's appearances on both sides in one table, in the calling
// thread, and then give each row as often as it is due. A table beyond its memory goes to files and
// is begun anew; then the counts of a row are added up partition by partition.
#include "base/scratch.h"
#include "exec/agg/agg_files.h"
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
    Scope *scope; /* of the table */
    AggTable *table;
    AggFiles *files; /* NULL: all is in the table */
    Tuple *tuples;
};

static AggTable *new_table(const Setop *self, Scope *scope)
{
    return agg_table_new(scope, self->types, self->plan->columns_count, sizeof(Counts));
}

static Status spill_table(Worker *worker, Setop *self)
{
    Status st = OK;

    TRY(agg_files_add(worker, self->table, &self->files));
    scope_reset(self->scope);
    self->table = new_table(self, self->scope);
done:
    return st;
}

static Status side_push(Worker *worker, Stage *stage, void *state UNUSED, const Batch *in)
{
    Status st = OK;
    SideStage *side = (SideStage *)stage;
    Setop *self = side->setop;

    TRY(agg_table_find(worker->ctx, self->table, in, NULL, self->tuples));
    for (uint32_t i = 0; i < in->rows_count; i++) {
        Counts *counts = agg_tuple_states(self->table, self->tuples[i]);
        counts->side[side->side]++;
    }
    if (spill_is_possible(worker->query) &&
        scope_data_bytes(self->scope) > spill_threshold(worker->query))
        TRY(spill_table(worker, self));
done:
    return st;
}

static const StageOps side_ops = {.name = "set operation", .push = side_push};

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
    Scope *scope; /* of a partition's table */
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

static Status read_prepare(Query *query, Source *source, uint32_t *morsels)
{
    Status st = OK;
    Setop *self = setop_of(source);

    *morsels = 1;
    if (self->files == NULL)
        goto done;
    TRY(spill_table(query->caller, self));
    TRY(spill_set_finish(query->ctx, &self->files->set));
    *morsels = SPILL_PARTITIONS;
done:
    return st;
}

static Status add_counts(void *arg, Tuple *into, Tuple *from, uint32_t rows)
{
    const AggTable *table = arg;

    for (uint32_t i = 0; i < rows; i++) {
        Counts *to = agg_tuple_states(table, into[i]);
        const Counts *more = agg_tuple_states(table, from[i]);
        to->side[0] += more->side[0];
        to->side[1] += more->side[1];
    }
    return OK;
}

static Status read_begin(Worker *worker, Source *source, uint32_t morsel, void **out)
{
    Status st = OK;
    Setop *self = setop_of(source);
    ReadState *state = *out;
    AggTable *table = self->table;

    if (state == NULL) {
        *out = state = scope_new(worker->scope, ReadState);
        state->scope = scope_open(worker->scope, "partition");
        state->columns = scope_new_array(worker->scope, Vector, self->plan->columns_count + 1);
        state->buffers = vector_buffers_new(worker->scope, self->plan->columns_count);
    }
    if (self->files) {
        scope_reset(state->scope);
        table = new_table(self, state->scope);
        SameKeys same = {add_counts, table};
        TRY(agg_files_load(worker->ctx, self->files, morsel, table, &same));
    }
    state->scan = agg_scan(table);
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
    self->scope = scope_open(query->scope, "set operation");
    self->table = new_table(self, self->scope);
    self->tuples = scope_new_scratch(query->scope, Tuple, BATCH_ROWS_MAX);
    self->source = (Source){.ops = &read_ops, .cheap = true};
    for (uint32_t i = 0; i < 2; i++) {
        SideStage *side = &self->sides[i];
        side->setop = self;
        side->side = i;
        TRY(build_plan(query, plan->children[i],
                       stage_init(query, &side->stage, &side_ops, NULL, true)));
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
