// SPDX-License-Identifier: Apache-2.0
//
// Passes on runs of rows that are locked and current. A rechecked row is written alone, under a
// snapshot that shows the version it replaces. See row_claim.h.
#include "exec/modify/row_claim.h"

#include "exec/modify/recheck.h"
#include "exec/modify/row_shards.h"
#include "txn/frame.h"

struct RowClaims {
    Worker *worker;
    const ModifyPlan *plan;
    ClaimSink sink;
    Rechecker *rechecker;
    bool one_by_one; /* each row is written before the next is locked */
};

RowClaims *row_claims_new(Worker *worker, const Plan *modify, const ClaimSink *sink)
{
    const ModifyPlan *plan = &modify->modify;
    Txn *txn = worker->query->env->txn;

    if (plan->recheck == NULL)
        return NULL;
    bool has_triggers = modify_has_before_row(plan);
    if (!has_triggers && (txn_isolation(txn) != ISOLATION_READ_COMMITTED || txn_locks_late(txn)))
        return NULL;
    RowClaims *self = scope_new(worker->scope, RowClaims);
    *self = (RowClaims){
        .worker = worker,
        .plan = plan,
        .sink = *sink,
        .rechecker = rechecker_new(worker, plan->recheck, modify->children[0], &plan->table, 1),
        .one_by_one = has_triggers};
    return self;
}

static RowWriter *writer_of(const RowClaims *self, const Batch *in, uint32_t row)
{
    bool merges = self->plan->kind == MODIFY_MERGE;

    return self->sink.writers[merges ? vector_at(&in->columns[0], int32_t, row) : 0];
}

/* A BEFORE trigger may still change the new row, so what counts then is what SET names. */
static RowLock mode_of(const RowClaims *self, const Batch *in, uint32_t row)
{
    const RowWriter *writer = writer_of(self, in, row);
    const Vector *new_row = in->columns;

    if (writer->plan->kind == MODIFY_DELETE)
        return ROW_UPDATE;
    if (modify_has_before_row(writer->plan))
        return writer->plan->assignment_lock;
    if (self->plan->kind == MODIFY_MERGE)
        new_row += self->plan->actions[vector_at(&in->columns[0], int32_t, row)].first;
    return row_writer_update_mode(writer, new_row, in->columns + modify_old_row_at(self->plan),
                                  row);
}

/* False if the row needs no lock, because MERGE inserts it. */
static bool make_request(const RowClaims *self, const Batch *in, uint32_t row, RowWait wait,
                         RowRequest *out)
{
    const ModifyPlan *plan = self->plan;
    const Vector *keys = &in->columns[modify_old_row_at(plan) + plan->table->columns_count];

    if (vector_is_null(keys, row))
        return false;
    *out = (RowRequest){
        .place = rechecker_place(self->rechecker, 0, strview_str(&vector_at(keys, StrView, row))),
        .mode = mode_of(self, in, row),
        .wait = wait,
        .will_write = !self->one_by_one};
    return true;
}

static Status claim(RowClaims *self, const Batch *in, uint32_t row, RowWait wait, RowState *out)
{
    RowRequest request;

    *out = ROW_CURRENT;
    return make_request(self, in, row, wait, &request)
               ? rechecker_lock(self->rechecker, 0, &request, out)
               : OK;
}

/* Each sharded row would take a round trip, so they are first tried at once. */
static Status try_all(RowClaims *self, const Batch *in, bool *is_done)
{
    RowRequest *requests = scope_new_array(self->worker->batch, RowRequest, in->rows_count);
    uint32_t count = 0;

    for (uint32_t row = 0; row < in->rows_count; row++)
        count += make_request(self, in, row, ROW_SKIP_LOCKED, &requests[count]);
    return row_shards_try_locks(self->worker, requests, count, is_done);
}

static Status write_current(RowClaims *self, const Batch *in, uint32_t from, uint32_t end)
{
    const ModifyPlan *plan = self->plan;
    RowWriter *writer = plan->kind == MODIFY_MERGE ? NULL : self->sink.writers[0];
    Batch rows = *in;

    if (from == end)
        return OK;
    if (end - from < in->rows_count)
        batch_range(&rows, self->worker->batch, in, from, end - from);
    if (writer)
        writer->has_locks = !self->one_by_one && !relation_is_sharded(plan->table->relation_id);
    Status st = self->sink.write(self->worker, self->sink.arg, &rows);
    if (writer)
        writer->has_locks = false;
    return st;
}

static Status write_changed(RowClaims *self, const Batch *in, uint32_t row)
{
    Status st = OK;
    Txn *txn = self->worker->query->env->txn;
    TxnNewerRow newer;
    Batch now;

    TRY(rechecker_run(self->rechecker, in, row, self->plan->kind == MODIFY_MERGE, &now));
    if (now.rows_count == 0)
        goto done;
    RowWriter *writer = writer_of(self, &now, 0);
    Snapshot seen = *txn_newer_row_begin(txn, &newer);
    seen.own_mark = seen.own ? writeset_mark(seen.own) : 0;
    writer->rechecked_at = &seen;
    st = self->sink.write(self->worker, self->sink.arg, &now);
    writer->rechecked_at = NULL;
    txn_newer_row_end(txn, &newer);
done:
    return st;
}

/* Each row's memory is released before the next, as in row_writer_apply. */
static Status push_one_by_one(RowClaims *self, const Batch *in)
{
    Status st = OK;
    Worker *worker = self->worker;
    Scope *batch_scope = worker->batch;
    RowState state;

    if (in->rows_count > 1)
        worker->batch = scope_open(batch_scope, "triggered row");
    for (uint32_t row = 0; row < in->rows_count; row++) {
        if (row > 0)
            scope_reset(worker->batch);
        TRY(claim(self, in, row, ROW_WAIT, &state));
        TRY(state == ROW_CURRENT ? write_current(self, in, row, row + 1)
                                 : write_changed(self, in, row));
    }
done:
    if (worker->batch != batch_scope)
        scope_close(worker->batch);
    worker->batch = batch_scope;
    return st;
}

Status row_claims_push(RowClaims *self, const Batch *in)
{
    Status st = OK;
    uint32_t from = 0; /* the first row that is locked and not yet written */
    RowState state;

    if (self->one_by_one)
        return push_one_by_one(self, in);
    bool is_done = false;
    if (in->rows_count >= TRIED_ROWS_MIN && txn_can_shard(self->worker->query->env->txn))
        TRY(try_all(self, in, &is_done));
    for (uint32_t row = 0; !is_done && row < in->rows_count; row++) {
        TRY(claim(self, in, row, row > from ? ROW_SKIP_LOCKED : ROW_WAIT, &state));
        if (state == ROW_CURRENT)
            continue;
        TRY(write_current(self, in, from, row));
        if (state == ROW_BUSY)
            TRY(claim(self, in, row, ROW_WAIT, &state));
        from = row;
        if (state == ROW_CURRENT)
            continue;
        TRY(write_changed(self, in, row));
        from = row + 1;
    }
    TRY(write_current(self, in, from, in->rows_count));
done:
    return st;
}
