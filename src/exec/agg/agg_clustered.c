// SPDX-License-Identifier: Apache-2.0
//
// GROUP BY columns that a table is sorted by: rows of a group come one after the other, and the
// scan keeps them in one morsel (Stage.key_prefix). So a worker's groups are complete when its
// morsel ends, or, if they have become many, where the sorted columns change; they are pushed on at
// once, and nothing has to be merged or kept.
#include "catalog/row_stamp.h"
#include "catalog/statistics.h"
#include "exec/agg/agg.h"
#include "exec/scan.h"
#include "types/compare.h"

/* What a worker holds before it looks for such a place. */
#define HELD_BYTES_MAX ((uint64_t)1 << 20)
/* With fewer groups morsels would be few and uneven, and merging costs nothing. */
#define DISTINCT_MIN   20000

typedef struct ClusteredStage {
    AggStage agg;
    uint32_t *sorted; /* the scan's columns that lead the key, key_prefix of them */
} ClusteredStage;

typedef struct ClusteredState {
    Worker own;       /* the worker, with memory for the groups held */
    AggState *groups; /* NULL: none */
    GroupReader *reader;
    Tuple tuples[BATCH_ROWS_MAX];
} ClusteredState;

static Status clustered_open(Worker *worker, Stage *stage UNUSED, void **out)
{
    ClusteredState *state = scope_new(worker->scope, ClusteredState);

    state->own = *worker;
    state->own.scope = scope_open(worker->scope, "groups");
    *out = state;
    return OK;
}

static Status push_groups(Worker *worker, ClusteredStage *self, ClusteredState *state)
{
    Status st = OK;
    uint32_t rows;
    Batch out;

    if (state->groups == NULL)
        goto done;
    AggScan scan = agg_scan(state->groups->table);
    while ((rows = agg_scan_next(&scan, state->tuples, BATCH_ROWS_MAX)) > 0) {
        TRY(group_reader_batch(state->reader, scan.table, state->tuples, rows, &out));
        TRY(stage_emit(worker, &self->agg.stage, &out));
    }
    state->groups = NULL;
    scope_reset(state->own.scope);
done:
    return st;
}

static Status add_rows(ClusteredStage *self, ClusteredState *state, const Batch *in)
{
    Status st = OK;

    if (state->groups == NULL) {
        TRY(agg_state_new(&state->own, &self->agg, &state->groups));
        state->reader = group_reader_new(&state->own, &self->agg);
    }
    TRY(agg_push_batch(state->groups, &self->agg, in));
done:
    return st;
}

/* The first row that differs from the one before in a sorted column; 0: none. */
static uint32_t find_change(const ClusteredStage *self, const Batch *in)
{
    for (uint32_t row = 1; row < in->rows_count; row++) {
        for (uint32_t i = 0; i < self->agg.stage.key_prefix; i++) {
            const Vector *v = &in->columns[self->sorted[i]];
            if (!vector_equal(v, row - 1, v, row))
                return row;
        }
    }
    return 0;
}

static Status clustered_push(Worker *worker, Stage *stage, void *arg, const Batch *in)
{
    Status st = OK;
    ClusteredStage *self = (ClusteredStage *)stage;
    ClusteredState *state = arg;
    uint32_t change = 0;
    Batch before, after;

    if (state->groups && state->groups->table->tuples.bytes > HELD_BYTES_MAX)
        change = find_change(self, in);
    if (change == 0) {
        TRY(add_rows(self, state, in));
        goto done;
    }
    batch_range(&before, worker->batch, in, 0, change);
    batch_range(&after, worker->batch, in, change, in->rows_count - change);
    TRY(add_rows(self, state, &before));
    TRY(push_groups(worker, self, state));
    TRY(add_rows(self, state, &after));
done:
    return st;
}

static Status clustered_flush(Worker *worker, Stage *stage, void *state)
{
    return push_groups(worker, (ClusteredStage *)stage, state);
}

static const StageOps clustered_ops = {.name = "clustered aggregate",
                                       .open = clustered_open,
                                       .push = clustered_push,
                                       .flush = clustered_flush};

/* The scan's output column that holds a column of the table and is a group; -1: there is none. */
static int32_t group_slot(const Plan *plan, uint32_t column_id)
{
    const ScanPlan *scan = &plan->children[0]->scan;
    const ExprList *groups = &plan->aggregate.groups;

    for (uint32_t i = 0; i < groups->count; i++) {
        const Expr *group = groups->data[i];
        if (group->kind != EXPR_COLUMN || group->column.slot < 0)
            continue;
        uint32_t at = scan->column_at[group->column.slot];
        if (table_stored_column(scan->table, at)->id == column_id)
            return group->column.slot;
    }
    return -1;
}

static bool has_many_values(const Table *table, uint32_t column_id)
{
    const ColumnStatistics *column = statistics_column(table->statistics, column_id);

    return column && column->distinct >= DISTINCT_MIN;
}

/* How many columns of the table's key, from the first, are groups. */
static uint32_t sorted_groups(const Plan *plan, uint32_t *slots)
{
    const Plan *child = plan->children[0];
    const Index *key = NULL;
    uint32_t count = 0;

    if (child->kind != PLAN_SCAN || plan->aggregate.sets_count ||
        key_bounds_has_list(&child->scan.bounds) || child->scan.branches.count ||
        child->scan.with_key || scan_uses_index(&child->scan))
        return 0;
    const Table *table = child->scan.table;
    for (uint32_t i = 0; i < table->indexes_count; i++)
        key = table->indexes[i]->clustered ? table->indexes[i] : key;
    if (key == NULL || !has_many_values(table, key->columns[0].column))
        return 0;
    for (; count < MIN(key->columns_count, plan->aggregate.groups.count); count++) {
        int32_t slot = group_slot(plan, key->columns[count].column);
        if (slot < 0)
            break;
        slots[count] = (uint32_t)slot;
    }
    return count;
}

static bool has_integer_keys(const AggStage *agg)
{
    for (uint32_t i = 0; i < agg->keys_count; i++) {
        PhysType phys = type_phys(agg->key_types[i]);
        if (phys < PHYS_INT16 || phys > PHYS_INT64)
            return false;
    }
    return true;
}

Status agg_build_clustered(Query *query, const Plan *plan, Stage *to, bool *built)
{
    Status st = OK;
    uint32_t *slots = scope_new_array(query->scope, uint32_t, plan->aggregate.groups.count + 1);
    uint32_t sorted = sorted_groups(plan, slots);
    ClusteredStage *self;

    *built = false;
    if (sorted == 0)
        goto done;
    self = scope_new(query->scope, ClusteredStage);
    agg_stage_init(query, plan, &self->agg);
    if (self->agg.has_deferred || agg_order_matters(&self->agg))
        goto done;
    self->sorted = slots;
    self->agg.has_sorted_keys = sorted == self->agg.keys_count && has_integer_keys(&self->agg);
    Stage *entry = stage_init(query, &self->agg.stage, &clustered_ops, to, false);
    self->agg.stage.key_prefix = sorted;
    TRY(build_plan(query, plan->children[0], entry));
    *built = true;
done:
    return st;
}
