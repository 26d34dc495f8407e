// SPDX-License-Identifier: Apache-2.0
//
// MERGE's writing: each row comes with the number of its WHEN clause, its old row and key, and new
// rows. All rows are there before the first write, unless routines must see the earlier ones. Rows
// are written in their order, runs of one clause together. One thread.
#include "exec/modify/modify_int.h"
#include "exec/modify/row_claim.h"

typedef struct MergeStage {
    Stage stage;
    const Plan *plan;
    RowStore *returned; /* may be NULL */
} MergeStage;

typedef struct MergeState {
    const ModifyPlan *plan;
    RowWriter **writers;  /* by clause; NULL: DO NOTHING */
    AggTable *seen;       /* keys of rows updated or deleted */
    RowClaims *claims;    /* may be NULL */
    Returning *returning; /* may be NULL */
} MergeState;

static Status check_once(Worker *worker, MergeState *state, const struct PartitionRouting *routing,
                         const Batch *rows)
{
    Status st = OK;
    uint32_t *fresh = scope_new_array(worker->batch, uint32_t, rows->rows_count), count;
    const Vector *keys = &rows->columns[1 + state->plan->table->columns_count];

    TRY(keys_first_seen(worker, state->seen, keys, rows->rows_count, fresh, &count));
    Batch fresh_rows = {rows->rows_count, rows->columns_count - 1, rows->columns + 1};
    /* Another part of the statement may have written it. The key is where a DELETE has it. */
    TRY(rows_drop_rewritten(
        worker,
        &(ModifyPlan){.kind = MODIFY_DELETE, .table = state->plan->table, .routing = routing},
        &fresh_rows));
    if (count < rows->rows_count || fresh_rows.rows_count < rows->rows_count) {
        st = error_raise(worker->ctx, E_CARDINALITY_VIOLATION,
                         "MERGE command cannot affect row a second time");
        error_hint(worker->ctx,
                   "Ensure that not more than one source row matches any one target row.");
    }
done:
    return st;
}

/* Rows of one clause, as its writer wants them: new row, old row, key; then their numbers. */
static Status write_run(Worker *worker, MergeState *state, uint32_t action, const Batch *rows)
{
    Status st = OK;
    RowWriter *writer = state->writers[action];
    const MergeAction *plan = &state->plan->actions[action];
    uint32_t count = state->plan->table->columns_count;
    Vector *columns = scope_new_array(worker->batch, Vector, 2 * count + 2);
    Batch out = {rows->rows_count, count, columns};
    Applied applied = {.returning = state->returning};

    memcpy(columns, rows->columns + plan->first, count * sizeof *columns);
    if (plan->modify->kind != MODIFY_INSERT) {
        TRY(check_once(worker, state, plan->modify->routing, rows));
        TRY(row_writer_check_policies(writer, POLICY_OLD_ROW,
                                      &(Batch){rows->rows_count, count + 1, rows->columns + 1}));
        uint32_t old_at = plan->modify->kind == MODIFY_UPDATE ? count : 0;
        memcpy(columns + old_at, rows->columns + 1, (count + 1) * sizeof *columns);
        out.columns_count = old_at + count + 1;
    }
    if (state->returning) {
        Vector *numbers = &columns[out.columns_count++];
        vector_init_flat(numbers, worker->batch, sql_type(OID_INT4), rows->rows_count);
        for (uint32_t i = 0; i < rows->rows_count; i++)
            vector_flat(numbers, int32_t)[i] = (int32_t)i;
        state->returning->merged = rows;
    }
    TRY(row_writer_apply(writer, &out, &applied));
done:
    if (!state->plan->in_with)
        worker->query->rows_modified += applied.count;
    return st;
}

static Status write_runs(Worker *worker, void *arg, const Batch *in)
{
    Status st = OK;
    const Vector *actions = &in->columns[0];
    Batch run;

    for (uint32_t from = 0, to; from < in->rows_count; from = to) {
        int32_t action = vector_at(actions, int32_t, from);
        for (to = from + 1; to < in->rows_count && vector_at(actions, int32_t, to) == action;)
            to++;
        batch_range(&run, worker->batch, in, from, to - from);
        TRY(write_run(worker, arg, (uint32_t)action, &run));
    }
done:
    return st;
}

static Status merge_open(Worker *worker, Stage *stage, void **out)
{
    Status st = OK;
    const Plan *node = ((MergeStage *)stage)->plan;
    const ModifyPlan *plan = &node->modify;
    MergeState *state = scope_new(worker->scope, MergeState);
    SqlType bytea = sql_type(OID_BYTEA);

    state->plan = plan;
    state->writers = scope_new_array(worker->scope, RowWriter *, plan->actions_count + 1);
    state->seen = agg_table_new(worker->scope, &bytea, 1, 0);
    /* This is the order of the statement triggers. */
    for (ModifyKind kind = MODIFY_INSERT; kind < MODIFY_MERGE; kind++) {
        for (uint32_t i = 0; i < plan->actions_count; i++) {
            if (plan->actions[i].modify && plan->actions[i].modify->kind == kind)
                TRY(row_writer_new(worker, plan->actions[i].modify, &state->writers[i]));
        }
    }
    if (plan->has_returning)
        TRY(returning_new(worker, node, ((MergeStage *)stage)->returned, &state->returning));
    state->claims = row_claims_new(
        worker, node, &(ClaimSink){write_runs, state, state->writers, .may_repeat = false});
    *out = state;
done:
    return st;
}

static Status merge_push(Worker *worker, Stage *stage UNUSED, void *arg, const Batch *in)
{
    MergeState *state = arg;

    return state->claims ? row_claims_push(state->claims, in) : write_runs(worker, state, in);
}

static Status merge_finish(Query *query, void *arg)
{
    Status st = OK;
    MergeState *state = stage_state(arg, query->caller->id);

    for (uint32_t i = 0; i < state->plan->actions_count; i++) {
        if (state->writers[i])
            TRY(row_writer_finish(state->writers[i]));
    }
done:
    return st;
}

static Status merge_prepare(Query *query, void *arg)
{
    return stage_open(query->caller, arg);
}

static const StageOps merge_ops = {.name = "merge", .open = merge_open, .push = merge_push};

Status build_merge(Query *query, const Plan *plan, RowStore *buffer, RowStore *returned)
{
    Status st = OK;
    MergeStage *self = scope_new(query->scope, MergeStage);
    RowStore **rows = scope_new(query->scope, RowStore *);

    self->plan = plan;
    *rows = buffer;
    self->returned = returned;
    Stage *entry = stage_init(query, &self->stage, &merge_ops, NULL, true);
    query_add_step(query, merge_prepare, &self->stage);
    if (query->row_by_row && query_runs_routines(query)) {
        TRY(build_plan(query, plan->children[0], entry));
    } else {
        TRY(build_plan(query, plan->children[0], store_stage_new(query, buffer)));
        pipeline_add(query, store_source_new(query, rows), entry);
    }
    query_add_step(query, merge_finish, &self->stage);
done:
    return st;
}
