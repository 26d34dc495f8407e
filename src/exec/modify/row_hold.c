// SPDX-License-Identifier: Apache-2.0
//
// The held rows are tried all at once. If a key is taken or locked, they take turns instead, so the
// first of them fails or waits as if it had never been held. See row_hold.h.
#include "exec/modify/row_hold.h"

#include "catalog/table_reach.h"
#include "exec/modify/row_shards.h"
#include "exec/row_store.h"
#include "sql/plan/partition.h"
#include "sql/plan/recheck.h"
#include "sql/plan/routine_call.h"
#include "sql/plan/row_order.h"
#include "sql/plan/traits.h"
#include "txn/undo.h"

#define HELD_BYTES_MAX    ((size_t)4 << 20)
/* After a trigger has needed the held rows, so many are written at once. It may well need them
   again, and each time its work so far is repeated. */
#define UNHELD_ROWS       2048u
/* A statement writes its first rows at once, so that a short one draws no values from sequences for
   the rows that follow a duplicate key. */
#define FIRST_UNHELD_ROWS 16u

/* Consecutive rows of one table. */
typedef struct Run {
    RowWriter *writer;
    RowStore rows;
    ARRAY(uint32_t) positions;
} Run;

struct RowHolder {
    RowWriter *root;
    const uint32_t *position;
    Scope *scope; /* of the runs */
    /* The second has one row at most, since `held` can name only one table. */
    Run runs[2];
    uint32_t runs_count;
    HeldRows held;
    uint32_t unheld_count; /* of the next rows */
    bool is_due;
    Scope *row_scope; /* NULL for COPY; an INSERT has its input in the worker's batch scope */
};

static bool reaches_shards(const Catalog *catalog, const ModifyPlan *plan)
{
    if (plan->routing && plan->routing->root && plan->routing->root->is_late)
        return catalog_has_shards(catalog) &&
               table_is_distributed(catalog, plan->table->object.oid);
    for (uint32_t i = 0; plan->routing && i < plan->routing->leaves.count; i++) {
        if (relation_is_sharded(plan->routing->leaves.data[i].table->relation_id))
            return true;
    }
    return !plan->routing && plan->table->object.kind == OBJECT_TABLE &&
           relation_is_sharded(plan->table->relation_id);
}

RowHolder *row_holder_new(RowWriter *writer, const uint32_t *position)
{
    if (!modify_has_before_row(writer->plan) ||
        !reaches_shards(writer->worker->query->env->catalog, writer->plan))
        return NULL;
    RowHolder *self = scope_new(writer->worker->scope, RowHolder);
    *self = (RowHolder){.root = writer,
                        .position = position,
                        .scope = scope_open(writer->worker->scope, "held rows"),
                        .held.table = writer->table->object.oid};
    return self;
}

// --- holding ------------------------------------------------------------------------------------

static void begin_run(RowHolder *self, RowWriter *writer, const Batch *like)
{
    SqlType *types = scope_new_array(self->scope, SqlType, like->columns_count + 1);

    ASSERT(self->runs_count < ARRAY_COUNT(self->runs));
    Run *run = &self->runs[self->runs_count++];
    *run = (Run){.writer = writer};
    for (uint32_t i = 0; i < like->columns_count; i++)
        types[i] = like->columns[i].type;
    row_store_init(&run->rows, self->scope, types, like->columns_count);
    self->held.table = writer->table->object.oid;
    self->is_due |=
        self->runs_count > 1 || !row_shards_may_try(writer, &(Batch){.rows_count = TRIED_ROWS_MIN});
}

Status row_holder_add(RowHolder *self, RowWriter *writer, const Batch *row)
{
    ASSERT(row->rows_count == 1);
    if (self->held.are_needed && self->held.are_waiting) /* a routine has caught the error */
        return STATUS_RETRY;
    if (self->runs_count == 0 || self->runs[self->runs_count - 1].writer != writer)
        begin_run(self, writer, row);
    Run *run = &self->runs[self->runs_count - 1];
    Status st = row_store_append(writer->worker->ctx, &run->rows, row);
    if (st == OK)
        array_push(self->scope, &run->positions, *self->position);
    self->is_due |= scope_data_bytes(self->scope) > HELD_BYTES_MAX;
    return st;
}

Status row_holder_apply(RowHolder *self, const Batch *row, Applied *applied)
{
    Worker *worker = self->root->worker;
    const SessionInfo *session = worker->query->env->session;

    ASSERT(!self->is_due);
    if (self->unheld_count) {
        self->unheld_count--;
        return row_writer_apply(self->root, row, applied);
    }
    self->held.are_waiting = self->runs_count > 0;
    self->held.are_needed = false;
    applied->holder = self;
    HeldRows *outer = session->routines->mind_rows(session->session, &self->held);
    Status st = row_writer_apply(self->root, row, applied);
    session->routines->mind_rows(session->session, outer);
    if (!self->held.are_needed)
        return st;
    self->is_due = true;
    self->unheld_count = UNHELD_ROWS;
    if (!self->held.are_waiting)
        return st;
    error_clear(worker->ctx);
    return STATUS_RETRY;
}

bool row_holder_is_due(const RowHolder *self)
{
    return self->is_due;
}

// --- writing ------------------------------------------------------------------------------------

static Status finish_rows(RowWriter *writer, const Batch *rows)
{
    Status st = row_writer_check_views(writer, rows);

    return st == OK ? row_writer_after(writer, MODIFY_INSERT, rows) : st;
}

/* COPY cannot run again, so it repeats the row. */
static Status insert_until_done(RowWriter *writer, const Batch *row)
{
    TxnSavepoint before = txn_savepoint(writer->txn);
    Ctx *ctx = writer->worker->ctx;
    Status st;

    while ((st = row_writer_insert(writer, row)) == STATUS_RETRY) {
        txn_undo_writes(writer->txn, before);
        TRY(ctx_check_cancel(ctx));
    }
    ASSERT(st != STATUS_LOCK_WAIT); /* with triggers, it waits in place */
done:
    return st;
}

static Status write_batch(const RowHolder *self, RowWriter *writer, const Batch *rows,
                          const uint32_t *positions, uint32_t *failed)
{
    Status st = OK;
    Worker *worker = writer->worker;
    bool is_done = false;
    Batch row;

    *failed = positions[0];
    if (row_shards_may_try(writer, rows))
        TRY(row_writer_try_insert_all(writer, rows, &(ShardClaims){0}, &is_done));
    for (uint32_t i = 0; i < rows->rows_count; i++) {
        *failed = positions[i];
        TRY(ctx_check_cancel(worker->ctx));
        scope_reset(worker->batch);
        batch_range(&row, worker->batch, rows, i, 1);
        if (!is_done)
            TRY(self->row_scope ? row_writer_insert(writer, &row)
                                : insert_until_done(writer, &row));
        TRY(finish_rows(writer, &row));
    }
done:
    return st;
}

Status row_holder_write(RowHolder *self, uint32_t *failed)
{
    Status st = OK;

    for (const Run *run = self->runs; run < self->runs + self->runs_count; run++) {
        const uint32_t *positions = run->positions.data;

        for (uint32_t i = 0; i < run->rows.batches.count && run->rows.batches.data[i].rows_count;
             i++) {
            TRY(write_batch(self, run->writer, &run->rows.batches.data[i], positions, failed));
            positions += run->rows.batches.data[i].rows_count;
        }
    }
done:
    scope_reset(self->scope);
    self->runs_count = 0;
    self->is_due = false;
    return st;
}

// --- INSERT -------------------------------------------------------------------------------------

/* The source is computed between the triggers, and RETURNING once the row is held, so neither can
   be stopped and started again. */
static bool may_observe_rows(const Plan *modify)
{
    const Plan *source = modify->children[0];
    const ExprList *returning = &modify->modify.returning;

    for (uint32_t i = 0; i < returning->count; i++) {
        if (expr_traits(returning->data[i]).has_routine)
            return true;
    }
    return node_is_volatile(modify) || plan_may_change_settings(source) ||
           plan_traits(source).has_routine;
}

RowHolder *row_holder_for_statement(RowWriter *writer, const Plan *modify)
{
    static const uint32_t no_position;
    const ModifyPlan *plan = &modify->modify;

    if (plan->kind != MODIFY_INSERT || plan->conflict || writer->worker->query->env->has_parts)
        return NULL;
    RowHolder *self = row_holder_new(writer, &no_position);
    if (self == NULL || may_observe_rows(modify))
        return NULL;
    self->unheld_count = FIRST_UNHELD_ROWS;
    self->row_scope = scope_open(writer->worker->scope, "triggered row");
    return self;
}

/* A held row precedes the one that has failed, and may fail too. */
static Status fail_after_held(RowHolder *self, Status failure)
{
    Ctx *ctx = self->root->worker->ctx, later;

    if (failure == E_QUERY_CANCELED || failure == STATUS_MOVE || failure == STATUS_RETRY ||
        failure == STATUS_LOCK_WAIT)
        return failure;
    ctx_init(&later);
    error_adopt(&later, ctx);
    Status st = row_holder_finish(self);
    error_adopt(ctx, &later);
    ctx_free(&later);
    return st == OK ? failure : st;
}

static Status apply_at(RowHolder *self, const Batch *rows, uint32_t at, Applied *applied)
{
    Status st = OK;
    bool starts_again;
    Batch row;

    do {
        if (self->is_due)
            TRY(row_holder_finish(self));
        scope_reset(self->row_scope);
        batch_range(&row, self->row_scope, rows, at, 1);
        applied->holder = NULL;
        st = row_holder_apply(self, &row, applied);
        starts_again = st == STATUS_RETRY && self->is_due && self->held.are_waiting;
    } while (starts_again);
    if (st != OK)
        st = fail_after_held(self, st);
done:
    return st;
}

Status row_holder_apply_all(RowHolder *self, const Batch *rows, Applied *applied)
{
    Status st = OK;
    Worker *worker = self->root->worker;
    Scope *batch_scope = worker->batch;

    worker->batch = self->row_scope;
    for (uint32_t i = 0; i < rows->rows_count && st == OK; i++)
        st = apply_at(self, rows, i, applied);
    worker->batch = batch_scope;
    applied->last = (Batch){0};
    return st;
}

Status row_holder_finish(RowHolder *self)
{
    Worker *worker = self->root->worker;
    Scope *batch_scope = worker->batch;
    uint32_t failed;

    worker->batch = self->row_scope;
    Status st = row_holder_write(self, &failed);
    worker->batch = batch_scope;
    return st;
}
