// SPDX-License-Identifier: Apache-2.0
//
// Row operations on shards. Those that cannot be refused, and undos, are queued and travel with the
// next call to their set. A batch is sent one relation and one set at a time,
// so that equal statements take their locks in the same order.
#include "shard/coord/remote_txn.h"

void remote_queue(RemoteTxn *self, SetId set, const RowOp *op, WriteMark mark)
{
    RemoteBranch *branch = remote_branch(self, set);
    bool is_undo = (int)op->kind >= BRANCH_OP_UNDO;
    bool is_certain =
        branch->certain_bytes == branch->ops.len && (op->kind <= ROW_OP_ERASE || is_undo);

    row_op_encode(&branch->ops, op, mark);
    if (is_certain)
        branch->certain_bytes = branch->ops.len;
    branch->last_op = MAX(branch->last_op, mark);
    if (is_undo && branch->first_write >= mark)
        branch->first_write = 0;
    else if (op->kind <= ROW_OP_DELETE && !branch->first_write)
        branch->first_write = mark;
}

void remote_put(RemoteTxn *self, SetId set, RelationId relation, Str key, const Str *row)
{
    RowOp op = {.kind = row ? ROW_OP_PUT : ROW_OP_ERASE,
                .relation = relation,
                .key = key,
                .row = row ? *row : STR("")};

    remote_queue(self, set, &op, txn_take_mark(self->txn));
}

/* A failure here shows at the next call. */
static void exchange_quietly(RemoteTxn *self)
{
    Ctx ctx;

    ctx_init(&ctx);
    if (remote_exchange(&ctx, self) != OK)
        error_clear(&ctx);
}

static Status keep_waiting(Ctx *ctx, RemoteTxn *self, RemoteWait *wait, const RowsResult *result,
                           int64_t asked_ns)
{
    Status st = OK;
    int64_t timeout_ms = txn_profile(self->txn).lock_timeout_ms;

    if (result->applied_bytes) /* for another lock than before */
        deadlock_end_wait(self->coordinator, wait);
    TRY(deadlock_note_wait(ctx, self->coordinator, wait, result, asked_ns));
    TRY(ctx_check_cancel(ctx));
    TRY(coordinator_check(ctx, self->coordinator));
    if (timeout_ms && clock_mono_ns() - wait->since_ns >= timeout_ms * SHARD_MS_NS)
        FAIL(ctx, E_LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout");
done:
    return st;
}

/* Sends one branch's queue and waits for its locks. What follows a refusal is dropped. */
static Status send_queue(Ctx *ctx, RemoteTxn *self, SetId set, RowsStop *stop)
{
    Status st = OK;
    RemoteBranch *branch = self->branches[set];
    TxnProfile profile = txn_profile(self->txn);
    RemoteWait wait = {.pid = profile.pid, .set = set};
    RowsResult result;

    for (;;) {
        size_t sent = branch->ops.len;
        int64_t asked_ns = clock_mono_ns();
        remote_request(self, set, CALL_ROWS, profile.snapshot->cluster_ts, NULL);
        TRY(remote_exchange(ctx, self));
        rows_result_decode(remote_reply(self, set), &result);
        remote_reply(self, set)->bad |= result.applied_bytes > sent;
        TRY(call_check(ctx, remote_reply(self, set)));
        if (result.stop != ROWS_WAIT)
            break;
        TRY(keep_waiting(ctx, self, &wait, &result, asked_ns));
        branch->ops.len = sent - result.applied_bytes;
        memmove(branch->ops.ptr, branch->ops.ptr + result.applied_bytes, branch->ops.len);
    }
    *stop = result.stop;
    txn_note_remote_commit(self->txn, result.met_ts);
done:
    if (st != OK && wait.since_ns && branch->call->call.is_open) { /* leaves the lock's queue */
        remote_queue(self, set, &(RowOp){.kind = (RowOpKind)BRANCH_OP_UNDO},
                     txn_take_mark(self->txn));
        remote_request(self, set, CALL_ROWS, 0, NULL);
        exchange_quietly(self);
    }
    deadlock_end_wait(self->coordinator, &wait);
    return st;
}

Status remote_settle_batch(Ctx *ctx, RemoteTxn *self)
{
    Status st = OK;

    for (SetId set = 1; self->batch_relation && set <= self->last_set; set++) {
        RemoteBranch *branch = self->branches[set];
        RowsStop stop = ROWS_DONE;
        if (!branch || branch->ops.len == branch->certain_bytes)
            continue;
        if (st == OK && !self->batch_failed)
            st = send_queue(ctx, self, set, &stop);
        self->batch_failed |= stop != ROWS_DONE;
        branch->ops.len = branch->certain_bytes;
    }
    self->batch_relation = 0;
    return st;
}

Status remote_flush(Ctx *ctx, RemoteTxn *self, bool discards, bool *is_clean)
{
    mutex_lock(&self->mutex);
    *is_clean = !self->batch_failed;
    self->batch_failed |= discards;
    Status st = remote_settle_batch(ctx, self);
    if (!discards)
        *is_clean = !self->batch_failed;
    self->batch_failed = false;
    return remote_leave(self, st);
}

/* A row that was read before its shard moved cannot be checked for newer versions. */
static Status route(Ctx *ctx, RemoteTxn *self, const RowOp *op, const Shard **out)
{
    Status st = OK;
    bool is_blind =
        op->kind <= ROW_OP_INSERT && txn_isolation(self->txn) == ISOLATION_READ_COMMITTED;
    const ShardMap *seen = NULL, *newest = NULL;

    TRY(maps_at_snapshot(ctx, self, txn_profile(self->txn).snapshot, op->relation, &seen));
    TRY(maps_lock(ctx, self, op->relation, &newest));
    if (!newest)
        return remote_table_unreachable(ctx);
    *out = shard_map_at_key(self->scratch, newest, op->key);
    if (seen != newest && !is_blind && op->kind != ROW_OP_REFERENCE &&
        shard_map_at_key(self->scratch, seen, op->key)->piece != (*out)->piece)
        TRY(maps_moved(ctx, self));
    maps_entry(self, op->relation)->is_written |= op->kind <= ROW_OP_DELETE;
done:
    return st;
}

Status remote_row(Ctx *ctx, RemoteTxn *self, const RowOp *op, bool *flag, TxnVerdict *verdict)
{
    Status st = OK;
    TxnProfile profile = txn_profile(self->txn);
    bool is_queued = op->kind <= (profile.is_batching ? ROW_OP_DELETE : ROW_OP_ERASE);
    RowsStop stop = ROWS_DONE;
    const Shard *shard = NULL;
    RowOp routed = *op;

    TRY(remote_enter(ctx, self));
    TRY(writeset_check_size(ctx, op->key, op->row));
    if (!is_queued || op->relation != self->batch_relation)
        TRY(remote_settle_batch(ctx, self));
    if (self->batch_failed) /* ends the attempt; the batch is repeated row by row */
        return remote_leave(self, STATUS_RETRY);
    TRY(route(ctx, self, op, &shard));
    routed.relation = shard->piece;
    remote_queue(self, shard->set, &routed, profile.mark);
    if (is_queued && op->kind > ROW_OP_ERASE)
        self->batch_relation = op->relation;
    if (is_queued && self->branches[shard->set]->ops.len < CALL_BYTES_TARGET)
        goto done;
    TRY(self->batch_relation ? remote_settle_batch(ctx, self)
                             : send_queue(ctx, self, shard->set, &stop));
    *flag = stop == ROWS_FLAGGED;
    if (stop == ROWS_RETRY || (*flag && op->kind == ROW_OP_INSERT))
        txn_catch_up(self->txn);
done:
    *verdict = st == STATUS_RETRY || stop == ROWS_RETRY ? TXN_RETRY : TXN_GRANTED;
    return remote_leave(self, st == STATUS_RETRY ? OK : st);
}

void remote_undo(RemoteTxn *self, WriteMark mark, bool releases_locks)
{
    RowOp op = {.kind = (RowOpKind)(releases_locks ? BRANCH_OP_ROLLBACK : BRANCH_OP_UNDO)};

    if (self->has_changed_maps)
        maps_forget(self);
    if (releases_locks && mark == TXN_BEGINNING.writes) {
        remote_abort(self);
        return;
    }
    mutex_lock(&self->mutex);
    for (SetId set = 1; set <= self->last_set && !self->has_lost_branch; set++) {
        const RemoteBranch *branch = self->branches[set];
        if (!branch || branch->last_op < mark || !(branch->ops.len || branch->call->call.is_open))
            continue;
        remote_queue(self, set, &op, mark);
        if (releases_locks && !self->batch_relation && !shard_on_event_loop())
            remote_request(self, set, CALL_ROWS, 0, NULL);
    }
    exchange_quietly(self);
    (void)remote_leave(self, OK);
}
