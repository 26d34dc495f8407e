// SPDX-License-Identifier: Apache-2.0
//
// Passes on runs of rows that are locked and current. A rechecked row is written alone, under a
// snapshot that shows the version it replaces. See row_claim.h.
#include "exec/modify/row_claim.h"

#include "exec/modify/recheck.h"
#include "exec/modify/row_shards.h"
#include "exec/modify/try_window.h"
#include "txn/delegated.h"
#include "txn/frame.h"
#include "txn/rows/follow.h"

struct RowClaims {
    Worker *worker;
    const ModifyPlan *plan;
    ClaimSink sink;
    Rechecker *rechecker;
    bool one_by_one;   /* each row is written before the next is locked */
    bool tries_writes; /* a batch is first written without claims, which saves their round trip */
    TryWindow window;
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
    if (plan->recheck->is_optional && !follow_is_possible(txn))
        return NULL;
    RowClaims *self = scope_new(worker->scope, RowClaims);
    *self = (RowClaims){
        .worker = worker,
        .plan = plan,
        .sink = *sink,
        .rechecker = rechecker_new(worker, plan->recheck, modify->children[0], &plan->table, 1),
        .one_by_one = has_triggers,
        .tries_writes = plan->recheck->is_optional && sink->may_repeat && !plan->routing};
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

static Status write_rechecked(RowClaims *self, const Batch *in, uint32_t row)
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

/* A follower's statement with one timestamp must ask for another that shows the new version. */
static Status write_changed(RowClaims *self, const Batch *in, uint32_t row, RowState state)
{
    Txn *txn = self->worker->query->env->txn;
    const Snapshot *exact;
    Snapshot outer;

    if (state != ROW_CHANGED || txn_can_advance_snapshot(txn))
        return write_rechecked(self, in, row);
    Status st = txn_exact_consequence_begin(self->worker->ctx, txn, false, &outer, &exact);
    if (st != OK)
        return st;
    st = write_rechecked(self, in, row);
    txn_consequence_end(txn, &outer);
    return st;
}

/* *is_done false: a row is locked or has changed, and nothing was written. */
static Status try_writes(RowClaims *self, const Batch *in, bool *is_done)
{
    RowWriter *writer = self->sink.writers[0];

    writer->tries_rows = true;
    writer->has_met_change = false;
    Status st = self->sink.write(self->worker, self->sink.arg, in);
    writer->tries_rows = false;
    *is_done = !writer->has_met_change;
    return *is_done ? st : OK;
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
                                 : write_changed(self, in, row, state));
    }
done:
    if (worker->batch != batch_scope)
        scope_close(worker->batch);
    worker->batch = batch_scope;
    return st;
}

static Status claim_each(RowClaims *self, const Batch *in)
{
    Status st = OK;
    uint32_t from = 0; /* the first row that is locked and not yet written */
    RowState state;

    for (uint32_t row = 0; row < in->rows_count; row++) {
        TRY(claim(self, in, row, row > from ? ROW_SKIP_LOCKED : ROW_WAIT, &state));
        if (state == ROW_CURRENT)
            continue;
        TRY(write_current(self, in, from, row));
        if (state == ROW_BUSY)
            TRY(claim(self, in, row, ROW_WAIT, &state));
        from = row;
        if (state == ROW_CURRENT)
            continue;
        TRY(write_changed(self, in, row, state));
        from = row + 1;
    }
    TRY(write_current(self, in, from, in->rows_count));
done:
    return st;
}

static bool tries_writes(const RowClaims *self)
{
    return self->tries_writes &&
           txn_wants_batch(self->worker->query->env->txn, self->plan->table->relation_id);
}

/* False if a row of the batch must be locked in an unsharded table. */
static bool are_sharded(const RowClaims *self, const Batch *in)
{
    Txn *txn = self->worker->query->env->txn;
    bool all_are = txn_can_shard(txn);
    RowRequest request;

    for (uint32_t row = 0; all_are && row < in->rows_count; row++) {
        if (make_request(self, in, row, ROW_SKIP_LOCKED, &request))
            all_are = txn_wants_batch(txn, request.place.relation);
    }
    return all_are;
}

/* *is_done false: a row is locked or has changed, and nothing has happened. */
static Status try_span(RowClaims *self, const Batch *in, bool *is_done)
{
    if (tries_writes(self))
        return try_writes(self, in, is_done);
    Status st = try_all(self, in, is_done);
    return st == OK && *is_done ? write_current(self, in, 0, in->rows_count) : st;
}

static Status push_in_spans(RowClaims *self, const Batch *in)
{
    Status st = OK;

    for (uint32_t at = 0; at < in->rows_count;) {
        TrySpan span = try_window_next(&self->window, in->rows_count - at);
        bool is_done = true;
        Batch part = *in;

        if (span.count < in->rows_count)
            batch_range(&part, self->worker->batch, in, at, span.count);
        TRY(span.is_tried ? try_span(self, &part, &is_done) : claim_each(self, &part));
        if (span.is_tried)
            try_window_note(&self->window, span, is_done);
        at += is_done ? span.count : 0;
    }
done:
    return st;
}

Status row_claims_push(RowClaims *self, const Batch *in)
{
    Status st = OK;
    bool is_done = false;

    if (self->one_by_one)
        return push_one_by_one(self, in);
    if (in->rows_count >= TRIED_ROWS_MIN && (tries_writes(self) || are_sharded(self, in)))
        return push_in_spans(self, in);
    if (tries_writes(self))
        TRY(try_writes(self, in, &is_done));
    if (!is_done)
        TRY(claim_each(self, in));
done:
    return st;
}
