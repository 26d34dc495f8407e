// SPDX-License-Identifier: Apache-2.0
//
// Row operations on shards. Those that cannot be refused, and undos, are queued and travel with the
// next call to their set. A batch is sent one relation and one set at a time,
// so that equal statements take their locks in the same order; only bulk inserts go to all
// sets at once.
#include "cluster/protocol.h"
#include "shard/coord/remote_txn.h"
#include "shard/delegate/delegate.h"

/* A report to a leader in another region would delay a short wait. */
#define FAR_REPORT_NS      (200 * SHARD_MS_NS)
/* A wait is reported at every poll. Beyond a few, that would load the leader in proportion to the
   whole cluster, so the others start later, as after PostgreSQL's deadlock_timeout. */
#define PROMPT_REPORTS_MAX 3u
#define LATE_REPORT_NS     (1000 * SHARD_MS_NS)
#define BULK_BYTES_MIN     ((size_t)16 << 10)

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

static void end_wait(RemoteTxn *self, RemoteWait *wait)
{
    Ctx ctx;

    deadlock_end_wait(self->coordinator, wait);
    if (!self->delegated.has_reported_wait)
        return;
    ctx_init(&ctx);
    if (delegated_report_wait(&ctx, self, 0, NULL) != OK)
        error_clear(&ctx); /* its proxy is gone, and the wait with it */
}

/* Fails if the wait closes a cycle. */
static Status note_wait(Ctx *ctx, RemoteTxn *self, RemoteWait *wait, const RowsResult *result,
                        int64_t since_ns, int64_t asked_ns)
{
    if (self->role == REMOTE_LEADER)
        return deadlock_note_wait(ctx, self->coordinator, wait, result, asked_ns);
    int64_t delay_ns = self->coordinator->is_far_from_home ? FAR_REPORT_NS : 0;
    if (self->coordinator->holder->reported_waits_count >= PROMPT_REPORTS_MAX)
        delay_ns = LATE_REPORT_NS;
    bool is_early = !self->delegated.has_reported_wait && asked_ns - since_ns < delay_ns;
    Status st = read_time_before_wait(ctx, self, !is_early);
    return is_early || st != OK ? st : delegated_report_wait(ctx, self, wait->set, result);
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
    TxnProfile profile = txn_profile(self->txn);
    RemoteWait wait = {.pid = profile.pid, .set = set};
    int64_t since_ns = 0;

    for (;;) {
        size_t sent = branch->ops.len;
        int64_t asked_ns = clock_mono_ns();
        remote_request(self, set, CALL_ROWS, profile.snapshot->cluster_ts, NULL);
        TRY(remote_exchange(ctx, self));
        TRY(take_result(ctx, self, set, result));
        if (result->stop != ROWS_WAIT)
            break;
        if (result->applied_bytes || !since_ns) { /* for another lock than before */
            end_wait(self, &wait);
            since_ns = asked_ns;
        }
        if (shard_on_event_loop())
            TRY(shard_to_pool(ctx));
        TRY(note_wait(ctx, self, &wait, result, since_ns, asked_ns));
        TRY(remote_keep_waiting(ctx, self, since_ns));
        branch->ops.len = sent - MIN(result->applied_bytes, sent);
        memmove(branch->ops.ptr, branch->ops.ptr + sent - branch->ops.len, branch->ops.len);
    }
    TRY(remote_check_drawn(ctx, self));
done:
    if (st != OK && since_ns && branch->call->call.is_open) { /* leaves the lock's queue */
        remote_queue(self, set, &(RowOp){.kind = (RowOpKind)BRANCH_OP_UNDO},
                     txn_take_mark(self->txn));
        remote_request(self, set, CALL_ROWS, 0, NULL);
        exchange_quietly(self);
    }
    end_wait(self, &wait);
    return st;
}

/* A lock wait counts as a refusal. */
static Status send_in_parallel(Ctx *ctx, RemoteTxn *self)
{
    Status st = OK;
    RowsResult result;

    for (SetId set = 1; set <= self->last_set; set++) {
        if (self->branches[set] && self->branches[set]->ops.len)
            remote_request(self, set, CALL_ROWS, txn_profile(self->txn).snapshot->cluster_ts, NULL);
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
    remote_queue(self, shard->set, &routed, txn_take_mark(self->txn));
    TRY(send_queue(ctx, self, shard->set, &result));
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
        *flag || routed.kind <= (profile.is_batching ? ROW_OP_DELETE : ROW_OP_ERASE) ||
        (profile.only_tries && (op->kind == ROW_OP_CLAIM || op->kind == ROW_OP_LOCK_SKIP));
    if (!is_queued || op->relation != self->batch_relation)
        TRY(remote_settle_batch(ctx, self));
    if (self->batch_failed) /* ends the attempt; the batch is repeated row by row */
        return remote_leave(self, STATUS_RETRY);
    TRY(route(ctx, self, op, &shard));
    routed.relation = shard->piece;
    remote_queue(self, shard->set, &routed, profile.mark);
    if (is_queued && routed.kind > ROW_OP_ERASE) {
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
    if (self->has_changed_maps)
        maps_forget(self);
    if (releases_locks && mark == TXN_BEGINNING.writes) {
        remote_abort(self);
        return;
    }
    mutex_lock(&self->mutex);
    for (SetId set = 1; set <= self->last_set && !self->has_lost_branch; set++) {
        RemoteBranch *branch = self->branches[set];
        if (!branch || branch->last_op < mark)
            continue;
        if (!branch->ops.len && !branch->call->call.is_open) { /* they never reached the set */
            branch->first_write = 0;
            continue;
        }
        remote_queue(self, set, &op, mark);
        if (releases_locks && !self->batch_relation &&
            (!shard_on_event_loop() || set_call_is_local(branch->call)))
            remote_request(self, set, CALL_ROWS, 0, NULL);
    }
    exchange_quietly(self);
    (void)remote_leave(self, OK);
}
