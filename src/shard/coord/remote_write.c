// SPDX-License-Identifier: Apache-2.0
//
// Row operations on shards. Those that cannot be refused, and undos, are queued and travel with the
// next call to their set. A batch is sent one relation and one set at a time,
// so that equal statements take their locks in the same order; only bulk inserts go to all
// sets at once.
#include "cluster/protocol.h"
#include "shard/coord/lock_wait.h"
#include "shard/coord/piece_copies.h"
#include "shard/delegate/delegate.h"

#define BULK_BYTES_MIN ((size_t)16 << 10)

void remote_queue(RemoteTxn *self, SetId set, const RowOp *op, WriteMark mark)
{
    RemoteBranch *branch = remote_branch(self, set);
    bool is_undo = (int)op->kind >= BRANCH_OP_UNDO;
    bool is_certain =
        branch->certain_bytes == branch->ops.len && (row_op_is_certain(op->kind) || is_undo);

    if ((int)op->kind != BRANCH_OP_UNDO)
        branch->posted_fetch.len = 0;
    row_op_encode(&branch->ops, op, mark);
    if (is_certain)
        branch->certain_bytes = branch->ops.len;
    branch->last_op = MAX(branch->last_op, mark);
    if (op->kind <= ROW_OP_DELETE)
        copies_note_write(self, set, op->relation, mark);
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

static Status take_result(Ctx *ctx, RemoteTxn *self, SetId set, RowsResult *result)
{
    rows_result_decode(remote_reply(self, set), result);
    self->branches[set]->name = result->name;
    txn_note_remote_commit(self->txn, result->met_ts);
    if (self->role == REMOTE_DELEGATED) {
        shard_raise(&self->coordinator->holder->floor_ts, result->met_ts);
        if (!self->delegated.is_fixed)
            shard_raise(&self->delegated.read_ts, result->met_ts);
    }
    return call_check(ctx, remote_reply(self, set));
}

/* Sends one branch's queue and waits for its locks. What follows a refusal is dropped. */
static Status send_queue(Ctx *ctx, RemoteTxn *self, SetId set, RowsResult *result)
{
    Status st = OK;
    RemoteBranch *branch = self->branches[set];
    LockWait wait = lock_wait_new(ctx, self, set);

    for (;;) {
        size_t sent = branch->ops.len;
        TRY(lock_wait_exchange(ctx, &wait));
        TRY(take_result(ctx, self, set, result));
        if (result->stop != ROWS_WAIT)
            break;
        TRY(lock_wait_continue(ctx, &wait, result));
        branch->ops.len = sent - MIN(result->applied_bytes, sent);
        memmove(branch->ops.ptr, branch->ops.ptr + sent - branch->ops.len, branch->ops.len);
    }
    TRY(remote_check_drawn(ctx, self));
done:
    if (st != OK && wait.since_ns && branch->call->call.is_open) { /* leaves the lock's queue */
        remote_queue(self, set, &(RowOp){.kind = (RowOpKind)BRANCH_OP_UNDO},
                     txn_take_mark(self->txn));
        remote_request(self, set, CALL_ROWS, 0, NULL);
        exchange_quietly(self);
    }
    lock_wait_end(&wait);
    return st;
}

/* A lock wait counts as a refusal. */
static Status send_in_parallel(Ctx *ctx, RemoteTxn *self)
{
    Status st = OK;
    TxnProfile profile = txn_profile(self->txn);
    bool refuses_at_once =
        profile.only_tries &&
        cluster_protocol(*self->coordinator->service->home) >= PROTOCOL_DIRECTORY_FORMAT_6;
    RowsResult result;

    for (SetId set = 1; set <= self->last_set; set++) {
        if (!self->branches[set] || !self->branches[set]->ops.len)
            continue;
        StrBuf *body = remote_request(self, set, CALL_ROWS, profile.snapshot->cluster_ts, NULL);
        if (refuses_at_once) /* a try that waited would lose its place in the queue afterwards */
            bytes_put_u64(body, 0);
    }
    TRY(remote_exchange(ctx, self));
    for (SetId set = 1; set <= self->last_set; set++) {
        if (!self->branches[set] || !self->branches[set]->has_replied)
            continue;
        TRY(take_result(ctx, self, set, &result));
        self->batch_failed |= result.stop != ROWS_DONE;
    }
done:
    return st;
}

static bool is_bulk_batch(const RemoteTxn *self)
{
    size_t bytes = 0;

    if (!self->batch_relation || self->batch_failed)
        return false;
    for (SetId set = 1; set <= self->last_set; set++)
        bytes += self->branches[set] ? self->branches[set]->ops.len : 0;
    return (bytes >= BULK_BYTES_MIN && self->batch_only_adds) || txn_profile(self->txn).only_tries;
}

Status remote_settle_batch(Ctx *ctx, RemoteTxn *self)
{
    Status st = is_bulk_batch(self) ? send_in_parallel(ctx, self) : OK;

    for (SetId set = 1; self->batch_relation && set <= self->last_set; set++) {
        RemoteBranch *branch = self->branches[set];
        RowsResult result = {0};
        if (!branch || branch->ops.len == branch->certain_bytes)
            continue;
        if (st == OK && !self->batch_failed)
            st = send_queue(ctx, self, set, &result);
        self->batch_failed |= result.stop != ROWS_DONE;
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
    if (txn_offers_route(self->txn) && seen->spec.key.hashed_count) /* else a row id chooses */
        TRY(remote_steer(ctx, self, shard_map_at_key(self->scratch, seen, op->key)->set));
    txn_offer_route(self->txn, false);
    TRY(read_time_fix(ctx, self));
    TRY(maps_lock(ctx, self, op->relation, &newest));
    if (!newest)
        return remote_table_unreachable(ctx);
    *out = shard_map_at_key(self->scratch, newest, op->key);
    if (seen != newest && !is_blind && op->kind != ROW_OP_REFERENCE &&
        shard_map_at_key(self->scratch, seen, op->key)->piece != (*out)->piece)
        TRY(maps_moved(ctx, self));
    maps_entry(self, op->relation)->writes_count += op->kind <= ROW_OP_DELETE;
done:
    return st;
}

/* Whether the last call has answered this fetch, for an earlier attempt of the statement. */
static bool was_posted(const RemoteBranch *branch, const RowOp *op)
{
    StrBuf encoded = {0};

    if (!branch->posted_fetch.len)
        return false;
    row_op_encode(&encoded, op, 0);
    bool is_same = str_equal(strbuf_str(&encoded), strbuf_str(&branch->posted_fetch));
    strbuf_free(&encoded);
    return is_same;
}

static bool is_waiting(ByteReader reply)
{
    RowsResult result;

    rows_result_decode(&reply, &result);
    return !reply.bad && result.stop == ROWS_WAIT;
}

/* The lock of a parked fetch outlasts its attempt, so its row is still the newest in the next. Any
   other answer than the row is asked for again, on the pool. */
static Status fetch_row(Ctx *ctx, RemoteTxn *self, SetId set, const RowOp *op, RowsResult *result)
{
    Status st = OK;
    RemoteBranch *branch = remote_branch(self, set);
    bool has_reply = was_posted(branch, op);

    if (!has_reply && shard_on_event_loop() && !set_call_is_local(branch->call)) {
        remote_queue(self, set, op, txn_take_mark(self->txn));
        remote_request(self, set, CALL_ROWS, txn_profile(self->txn).snapshot->cluster_ts, NULL);
        st = remote_exchange_or_park(ctx, self);
        if (branch->is_parked || st == OK)
            row_op_encode(&branch->posted_fetch, op, 0);
        TRY(st);
        has_reply = true;
    }
    if (has_reply && is_waiting(*remote_reply(self, set))) {
        if (shard_on_event_loop())
            return shard_to_pool(ctx);
        branch->ops.len = branch->certain_bytes = 0; /* their undo would give up its place */
    }
    branch->posted_fetch.len = 0;
    if (has_reply)
        TRY(take_result(ctx, self, set, result));
    if (has_reply && result->stop == ROWS_DONE)
        return remote_check_drawn(ctx, self);
    remote_queue(self, set, op, txn_take_mark(self->txn));
    st = send_queue(ctx, self, set, result);
done:
    return st;
}

Status remote_fetch(Ctx *ctx, RemoteTxn *self, const RemoteRead *request, Str *row, bool *found)
{
    Status st = OK;
    RowOp op = txn_take_expected_row(self->txn), routed;
    RowsResult result = {0};
    const Shard *shard = NULL;

    *found = false;
    if (op.relation != request->relation || !op.kind)
        return OK;
    op.key = request->keys[0];
    TRY(route(ctx, self, &op, &shard));
    routed = op;
    routed.relation = shard->piece;
    TRY(fetch_row(ctx, self, shard->set, &routed, &result));
    *found = result.stop == ROWS_DONE;
    if (!*found)
        goto done;
    *row = str_copy(request->scope, result.row);
    strbuf_clear(&self->fetched_key);
    strbuf_append_str(&self->fetched_key, op.key);
    self->fetched = op;
    self->fetched.key = strbuf_str(&self->fetched_key);
done:
    return st;
}

/* What is left to do of an operation on the fetched row; 0: nothing. */
static RowOpKind after_fetch(const RemoteTxn *self, const RowOp *op)
{
    bool is_exclusive = op->kind == ROW_OP_DELETE || op->kind == ROW_OP_CLAIM;

    if (self->fetched.relation != op->relation || !str_equal(self->fetched.key, op->key) ||
        self->fetched.mode < (is_exclusive ? ROW_UPDATE : op->mode))
        return op->kind;
    switch (op->kind) {
    case ROW_OP_UPDATE: return ROW_OP_PUT;
    case ROW_OP_DELETE: return ROW_OP_ERASE;
    case ROW_OP_CLAIM:
    case ROW_OP_FOLLOW:
    case ROW_OP_LOCK: return 0;
    default: return op->kind;
    }
}

Status remote_row(Ctx *ctx, RemoteTxn *self, const RowOp *op, bool *flag, TxnVerdict *verdict)
{
    Status st = OK;
    TxnProfile profile = txn_profile(self->txn);
    RowsResult result = {0};
    const Shard *shard = NULL;
    RowOp routed = *op;

    TRY(remote_enter_briefly(ctx, self));
    TRY(writeset_check_size(ctx, op->key, op->row));
    routed.kind = after_fetch(self, op);
    if (!routed.kind)
        goto done;
    *flag = profile.is_batching && op->kind == ROW_OP_REFERENCE;
    routed.kind = *flag ? ROW_OP_REQUIRE : routed.kind;
    bool is_queued =
        *flag || row_op_is_certain(routed.kind) ||
        (profile.is_batching && routed.kind <= ROW_OP_DELETE) ||
        (profile.only_tries && (op->kind == ROW_OP_CLAIM || op->kind == ROW_OP_LOCK_SKIP));
    if (!is_queued || op->relation != self->batch_relation)
        TRY(remote_settle_batch(ctx, self));
    if (self->batch_failed) /* ends the attempt; the batch is repeated row by row */
        return remote_leave(self, STATUS_RETRY);
    TRY(route(ctx, self, op, &shard));
    routed.relation = shard->piece;
    remote_queue(self, shard->set, &routed, profile.mark);
    if (is_queued && !row_op_is_certain(routed.kind)) {
        self->batch_only_adds = (self->batch_only_adds || !self->batch_relation) &&
                                (*flag || routed.kind == ROW_OP_INSERT);
        self->batch_relation = op->relation;
    }
    if (is_queued && self->branches[shard->set]->ops.len < CALL_BYTES_TARGET)
        goto done;
    TRY(self->batch_relation ? remote_settle_batch(ctx, self)
                             : send_queue(ctx, self, shard->set, &result));
    *flag |= result.stop == ROWS_FLAGGED;
done:
    *verdict = st == STATUS_RETRY || result.stop == ROWS_RETRY ? TXN_RETRY : TXN_GRANTED;
    return remote_leave(self, st == STATUS_RETRY ? OK : st);
}

Status remote_follow(Ctx *ctx, RemoteTxn *self, const RowOp *op, Scope *scope, Str *answer)
{
    Status st = OK;
    RowsResult result = {0};
    const Shard *shard = NULL;
    RowOp routed = *op;

    *answer = STR("");
    TRY(remote_enter_briefly(ctx, self));
    if (!after_fetch(self, op))
        goto done;
    TRY(remote_settle_batch(ctx, self));
    if (self->batch_failed)
        return remote_leave(self, STATUS_RETRY);
    TRY(route(ctx, self, op, &shard));
    routed.relation = shard->piece;
    remote_queue(self, shard->set, &routed, txn_take_mark(self->txn));
    TRY(send_queue(ctx, self, shard->set, &result));
    if (result.stop == ROWS_FLAGGED)
        *answer = str_copy(scope, result.row);
done:
    return remote_leave(self, st);
}

Status remote_check_writes(Ctx *ctx, RemoteTxn *self, Timestamp ts)
{
    Status st = OK;

    TRY(remote_enter(ctx, self));
    TRY(remote_settle_batch(ctx, self));
    if (self->batch_failed) /* it is repeated row by row, and asks then */
        goto done;
    if (self->role == REMOTE_DELEGATED) { /* constraints have snapshots of their own */
        Timestamp seen_ts = self->coordinator->holder->floor_ts;
        ts = MAX(ts, seen_ts);
    }
    for (SetId set = 1; set <= self->last_set; set++) {
        const RemoteBranch *branch = self->branches[set];
        if (branch && branch->first_write && branch->call->call.is_open)
            bytes_put_u64(remote_request(self, set, CALL_CHECK_WRITES, 0, NULL), ts);
    }
    TRY(remote_exchange(ctx, self));
done:
    return remote_leave(self, st);
}

void remote_undo(RemoteTxn *self, WriteMark mark, bool releases_locks)
{
    RowOp op = {.kind = (RowOpKind)(releases_locks ? BRANCH_OP_ROLLBACK : BRANCH_OP_UNDO)};

    self->fetched.relation = 0;
    if (releases_locks) /* the statement that was to run again may have failed instead */
        self->delegated.retry_ts = 0;
    if (self->has_changed_maps)
        maps_forget(self);
    if (releases_locks && mark == TXN_BEGINNING.writes) {
        remote_drop_copies(self);
        remote_abort(self);
        return;
    }
    mutex_lock(&self->mutex);
    if (releases_locks && !shard_on_event_loop())
        remote_collect_quietly(self);
    copies_note_undo(self, mark);
    for (SetId set = 1; set <= self->last_set && !self->has_lost_branch; set++) {
        RemoteBranch *branch = self->branches[set];
        if (!branch || branch->last_op < mark)
            continue;
        if (!branch->ops.len && !branch->call->call.is_open &&
            !branch->is_parked) { /* they never reached the set */
            branch->first_write = 0;
            continue;
        }
        remote_queue(self, set, &op, mark);
        if (releases_locks && !self->batch_relation && !branch->is_parked &&
            (!shard_on_event_loop() || set_call_is_local(branch->call)))
            remote_request(self, set, CALL_ROWS, 0, NULL);
    }
    exchange_quietly(self);
    (void)remote_leave(self, OK);
}
