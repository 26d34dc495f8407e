// SPDX-License-Identifier: Apache-2.0
//
// A branch: the part of a distributed transaction in one set, an ordinary Txn with its writes and
// locks. It ends with its connection or with the leader's term, and is never reopened. A call that
// only reads leaves nothing behind.
#include "shard/set/lent_writes.h"
#include "shard/set/promises.h"
#include "storage/export/cursor.h"
#include "storage/overflow/overflow.h"
#include "storage/replica/replica.h"
#include "txn/hidden.h"
#include "txn/lock.h"
#include "txn/rows/follow.h"

Branch *branch_new(void)
{
    Branch *branch = mem_alloc_zero(sizeof *branch);

    branch->scope = scope_open(NULL, "call");
    mutex_init(&branch->mutex);
    condition_init(&branch->granted);
    return branch;
}

void branch_reset(Branch *branch)
{
    scope_close(branch->backup_scope);
    branch->backup_scope = NULL;
    branch->backup = NULL;
    log_cursor_free(branch->log);
    branch->log = NULL;
    branch->log_records = 0;
    fragment_run_end(branch);
    lent_writes_drop(branch);
    if (branch->txn)
        txn_abort(branch->txn);
    branch->txn = NULL;
    branch->participant->transactions -= branch->number != 0;
    branch->number = 0;
    strbuf_free(&branch->savepoints);
}

static void list_locked(Participant *self, Branch *branch)
{
    branch->next = self->branches;
    branch->link = &self->branches;
    if (branch->next)
        branch->next->link = &branch->next;
    self->branches = branch;
}

Status branch_enter(Ctx *ctx, Served *call)
{
    Participant *self = call->participant;
    Branch *branch = call->branch;

    if (branch->participant && branch->participant != self)
        return error_raise(ctx, E_PROTOCOL_VIOLATION, "a branch was called for another set");
    mutex_lock(&self->mutex);
    while (branch->is_listed && !self->is_serving) /* participant_stop resets it */
        condition_wait(&self->changed, &self->mutex);
    if (!branch->participant && self->is_serving && !self->is_draining && !self->is_recovering) {
        ClusterRole role = self->is_reader ? CLUSTER_FOLLOWING : cluster_view(self->group).role;
        branch->is_listed = call->header.ops.len ? role == CLUSTER_LEADING
                                                 : self->is_reader || cluster_role_leads(role);
        branch->pid = call->header.pid;
        branch->owner = call->header.owner;
        branch->home_term = call->header.home_term;
        if (branch->is_listed)
            list_locked(self, branch);
    }
    branch->participant = branch->is_listed ? self : NULL;
    branch->is_in_call = true;
    self->calls += branch->is_listed;
    mutex_unlock(&self->mutex);
    return branch->participant ? OK : storage_leader_changed(ctx);
}

void branch_leave(Served *call, bool aborts)
{
    Participant *self = call->participant;
    Branch *branch = call->branch;
    bool ends = aborts || !(branch->number || branch->watch || branch->fragment || branch->backup ||
                            branch->log || branch->turn != TURN_NOT_AWAITED);

    scope_reset(branch->scope);
    if (ends)
        branch_reset(branch);
    else if (branch->txn && !branch->fragment)
        txn_branch_unpin(branch->txn);
    mutex_lock(&self->mutex);
    if (ends) {
        ASSERT(*branch->link == branch);
        *branch->link = branch->next;
        if (branch->next)
            branch->next->link = branch->link;
        watch_end_locked(branch);
        turns_leave_locked(self, branch);
        branch->is_listed = false;
        branch->participant = NULL;
    }
    branch->is_in_call = false;
    branch->met_ts = self->met_ts;
    if (--self->calls == 0 && !self->is_serving)
        condition_broadcast(&self->changed);
    mutex_unlock(&self->mutex);
}

void branch_free(Branch *branch)
{
    Ctx ctx;

    if (!branch)
        return;
    Served call = {.branch = branch, .participant = branch->participant};
    ctx_init(&ctx);
    if (branch->participant && branch_enter(&ctx, &call) == OK)
        branch_leave(&call, true);
    ctx_free(&ctx);
    scope_close(branch->scope);
    condition_free(&branch->granted);
    mutex_free(&branch->mutex);
    mem_free(branch);
}

Status branch_serve_adopt(Ctx *ctx, Served *call)
{
    Participant *self = call->participant;
    Branch *branch = call->branch;

    mutex_lock(&self->mutex);
    Branch *old = branch->txn ? NULL : self->branches;
    while (old && (old->is_in_call || old->fragment || !old->number || old->pid != branch->pid ||
                   old->owner != branch->owner))
        old = old->next;
    if (old) {
        branch->txn = old->txn;
        branch->savepoints = old->savepoints;
        branch->number = old->number;
        old->txn = NULL;
        old->savepoints = (StrBuf){0};
        old->number = 0;
        txn_cancel_wait(branch->txn);
        txn_branch_set_wake_arg(branch->txn, branch);
    }
    mutex_unlock(&self->mutex);
    return old ? OK : storage_leader_changed(ctx);
}

// --- snapshots and row operations ---------------------------------------------------------------

static void on_granted(void *arg)
{
    Branch *branch = arg;

    mutex_lock(&branch->mutex);
    branch->is_granted = true;
    condition_signal(&branch->granted);
    mutex_unlock(&branch->mutex);
}

void branch_wake(Branch *branch)
{
    mutex_lock(&branch->mutex);
    branch->is_woken = true;
    condition_signal(&branch->granted);
    mutex_unlock(&branch->mutex);
}

Status branch_serve_wake(Ctx *ctx UNUSED, Served *call)
{
    Participant *self = call->participant;

    mutex_lock(&self->mutex);
    for (Branch *branch = self->branches; branch; branch = branch->next) {
        if (branch->pid == call->header.pid && branch->number)
            branch_wake(branch);
    }
    mutex_unlock(&self->mutex);
    return OK;
}

static bool await_grant(Branch *branch, int64_t wait_ns)
{
    int64_t deadline_ns = clock_mono_ns() + wait_ns;
    bool in_time = !shard_on_event_loop();

    while (txn_is_waiting(branch->txn)) {
        if (!in_time)
            return false;
        shard_note_wait();
        mutex_lock(&branch->mutex);
        if (!branch->is_granted && !branch->is_woken)
            in_time = condition_wait_until(&branch->granted, &branch->mutex, deadline_ns);
        in_time &= !branch->is_woken;
        branch->is_granted = branch->is_woken = false;
        mutex_unlock(&branch->mutex);
    }
    return true;
}

static Status ensure_txn(Ctx *ctx, Served *call)
{
    TxnOptions options = {
        .isolation =
            call->header.keeps_snapshot ? ISOLATION_REPEATABLE_READ : ISOLATION_READ_COMMITTED,
        .wake = on_granted,
        .wake_arg = call->branch,
        .pid = call->header.pid,
    };

    return call->branch->txn
               ? OK
               : txn_begin(ctx, call->participant->node->txns, &options, &call->branch->txn);
}

Status branch_snapshot(Ctx *ctx, Served *call, WriteMark own_mark, const Snapshot **out)
{
    Status st = OK;
    Timestamp ts = call->header.read_ts, founded_ts = call->participant->founded_ts;

    if (ts >= call->participant->restored_ts) /* no row has changed in between */
        ts = MAX(ts, founded_ts);
    TRY(ensure_txn(ctx, call));
    *out = txn_branch_pin(call->branch->txn, ts, own_mark);
    if (*out)
        return hidden_refresh(ctx, call->branch->txn);
    st = error_raise(ctx, E_SERIALIZATION_FAILURE,
                     "a shard no longer keeps the transaction's snapshot");
    error_hint(ctx, "The transaction might succeed if retried.");
done:
    return st;
}

static TxnSavepoint *last_savepoint(const Branch *branch)
{
    const StrBuf *all = &branch->savepoints;

    return all->len ? (TxnSavepoint *)(void *)(all->ptr + all->len) - 1 : NULL;
}

/* The coordinator may have set a savepoint before any mark. */
static void note_savepoint(Branch *branch, WriteMark mark)
{
    TxnSavepoint now = {.writes = mark, .locks = txn_savepoint(branch->txn).locks};
    TxnSavepoint *last = last_savepoint(branch);

    if (last && (last->writes >= mark || last->locks == now.locks))
        last->writes = MAX(last->writes, mark);
    else
        strbuf_append(&branch->savepoints, &now, sizeof now);
}

static void undo(Branch *branch, WriteMark mark, bool releases_locks)
{
    txn_cancel_wait(branch->txn);
    TxnSavepoint to = {.writes = mark, .locks = txn_savepoint(branch->txn).locks};
    while (releases_locks && branch->savepoints.len && last_savepoint(branch)->writes >= mark) {
        to.locks = last_savepoint(branch)->locks;
        branch->savepoints.len -= sizeof to;
    }
    txn_rollback_to(branch->txn, to);
}

static Status apply_checked(Ctx *ctx, Served *call, const RowOp *op, RowsStop *stop)
{
    Status st = OK;
    Txn *txn = call->branch->txn;
    TxnVerdict verdict = TXN_WAIT;
    const Snapshot *snapshot;
    bool flag = false, is_pending = false;
    int64_t wait_ns = LOCK_WAIT_NS_MIN;

    if (call->body.rest.len) {
        uint64_t allowed_ns = bytes_take_u64(&(ByteReader){.rest = call->body.rest});

        if (*stop == ROWS_WAIT || allowed_ns == 0)
            wait_ns = (int64_t)MIN(allowed_ns, (uint64_t)LOCK_WAIT_NS_MAX);
    }
    if (*stop != ROWS_WAIT)
        TRY(unlocked_await(ctx, call->participant, op, LOCK_WAIT_NS_MIN, &is_pending));
    if (is_pending) {
        *stop = ROWS_WAIT;
        return OK;
    }
    if (!txn_profile(txn).snapshot->view)
        TRY(branch_snapshot(ctx, call, 0, &snapshot));
    while (verdict == TXN_WAIT && (*stop != ROWS_WAIT || await_grant(call->branch, wait_ns))) {
        TRY(txn_branch_row(ctx, txn, op, &flag, &verdict));
        *stop = verdict == TXN_WAIT    ? ROWS_WAIT
                : verdict == TXN_RETRY ? ROWS_RETRY
                : flag                 ? ROWS_FLAGGED
                                       : ROWS_DONE;
    }
done:
    return st;
}

/* After the lock, which keeps the newest version as it is. A missing row is unlocked again. */
static Status fetch(Ctx *ctx, Served *call, const RowOp *op, WriteMark mark, RowsResult *result)
{
    Status st = OK;
    KeyPlace place = {op->relation, op->key};
    Timestamp ts = storage_installed_ts(call->participant->node->storage);
    const Snapshot *snapshot = txn_branch_pin(call->branch->txn, TIMESTAMP_MAX, 0);
    bool found;

    TRY(table_get(ctx, call->scope, snapshot, op->relation, op->key, &result->row, &found));
    result->stop = found ? ROWS_DONE : ROWS_FLAGGED;
    if (!found) {
        result->row = STR("");
        undo(call->branch, mark, true);
    } else if (op->kind == ROW_OP_FETCH_DURABLE) {
        TRY(participant_await_reads(ctx, call->participant, ts, &place, 1));
    }
done:
    return st;
}

/* A ROW_OP_FOLLOW has not found its row as it was read. It keeps only the lock of a live one. */
static Status answer_follow(Ctx *ctx, Served *call, const RowOp *op, WriteMark mark,
                            RowsResult *result)
{
    Status st = OK;
    bool keeps_lock;

    TRY(follow_serve_answer(ctx, call->scope, call->branch->txn, op, &result->row, &keeps_lock));
    if (!keeps_lock)
        undo(call->branch, mark, true);
    TRY(participant_await_reads(ctx, call->participant,
                                storage_installed_ts(call->participant->node->storage),
                                &(KeyPlace){op->relation, op->key}, 1));
done:
    return st;
}

/* A write compares them with the installed ones. On an event loop its row is new or locked. */
static Status await_large_values(Ctx *ctx, Served *call, const RowOp *op)
{
    Status st = OK;
    bool is_pending = overflow_may_exist(op->relation) && !shard_on_event_loop();

    while (st == OK && is_pending)
        st = unlocked_await(ctx, call->participant, op, LOCK_WAIT_NS_MIN, &is_pending);
    return st;
}

/* Only operations that may be begun again after STATUS_TO_POOL. */
static bool suits_foreign_loop(const RowOp *op)
{
    if (op->kind <= ROW_OP_ERASE) /* with a mode, a fetch has locked the row */
        return op->mode || !overflow_may_exist(op->relation);
    return (int)op->kind >= BRANCH_OP_UNDO || op->kind == ROW_OP_FETCH ||
           op->kind == ROW_OP_FETCH_DURABLE || op->kind == ROW_OP_INSERT;
}

static Status apply(Ctx *ctx, Served *call, ByteReader *ops, RowsResult *result)
{
    Status st = OK;
    Branch *branch = call->branch;
    TxnVerdict verdict;
    WriteMark mark;
    bool flag;
    RowOp op;

    row_op_decode(ops, &op, &mark);
    TRY(call_check(ctx, ops));
    if (branch_is_on_foreign_loop(branch) && !suits_foreign_loop(&op))
        return STATUS_TO_POOL;
    txn_branch_skip_to(branch->txn, mark);
    if ((int)op.kind == BRANCH_OP_UNDO || (int)op.kind == BRANCH_OP_ROLLBACK) {
        undo(branch, mark, (int)op.kind == BRANCH_OP_ROLLBACK);
        result->stop = ROWS_DONE;
    } else if (op.kind == ROW_OP_NOTE_MOVE) {
        TRY(txn_branch_row(ctx, branch->txn, &op, &flag, &verdict));
    } else if (op.kind <= ROW_OP_ERASE) {
        TRY(await_large_values(ctx, call, &op));
        TRY(txn_branch_row(ctx, branch->txn, &op, &flag, &verdict));
    } else {
        if (result->stop != ROWS_WAIT) /* else it is noted, and a grant may be adding a lock */
            note_savepoint(branch, mark);
        st = apply_checked(ctx, call, &op, &result->stop);
        if (st == OK && op.kind == ROW_OP_FOLLOW)
            return result->stop == ROWS_FLAGGED ? answer_follow(ctx, call, &op, mark, result) : OK;
        bool fetches = op.kind == ROW_OP_FETCH || op.kind == ROW_OP_FETCH_DURABLE;
        return st == OK && fetches && result->stop != ROWS_WAIT
                   ? fetch(ctx, call, &op, mark, result)
                   : st;
    }
done:
    if (st != OK && (st != STATUS_TO_POOL || branch->is_local))
        branch_reset(branch); /* its statement may have been acknowledged */
    return st;
}

Status branch_open(Ctx *ctx, Served *call)
{
    Status st = ensure_txn(ctx, call);

    if (st != OK || call->branch->number)
        return st;
    mutex_lock(&call->participant->mutex);
    call->participant->transactions++;
    call->branch->number = ++call->participant->branches_count;
    mutex_unlock(&call->participant->mutex);
    /* It is counted before the role is read, so a transfer cannot miss it. */
    return cluster_view(call->participant->group).role == CLUSTER_LEADING
               ? OK
               : storage_leader_changed(ctx);
}

static Status apply_all(Ctx *ctx, Served *call, RowsResult *result)
{
    Status st = OK;
    Branch *branch = call->branch;
    ByteReader ops = {.rest = call->header.ops};

    bytes_take(&ops, branch->applied_bytes);
    if (ops.rest.len == 0)
        goto done;
    TRY(branch_open(ctx, call));
    if (!(call->header.flags & HEADER_NOTES_MOVES))
        txn_branch_may_miss_moves(branch->txn);
    txn_lock_late(branch->txn, call->header.late_max);
    result->stop = txn_is_waiting(branch->txn) ? ROWS_WAIT : ROWS_DONE;
    do {
        branch->applied_bytes = result->applied_bytes = call->header.ops.len - ops.rest.len;
        TRY(apply(ctx, call, &ops, result));
    } while (ops.rest.len && result->stop == ROWS_DONE);
    if (result->stop == ROWS_WAIT && branch_is_on_foreign_loop(branch))
        return STATUS_TO_POOL;
    branch->applied_bytes = call->header.ops.len;
done:
    return st;
}

Status branch_apply_queued(Ctx *ctx, Served *call)
{
    return apply_all(ctx, call, &(RowsResult){0});
}

Status branch_serve_rows(Ctx *ctx, Served *call)
{
    RowsResult result = {0};
    Status st = apply_all(ctx, call, &result);

    if (result.stop == ROWS_WAIT)
        result.blockers_count = lock_blockers(txn_manager_locks(call->participant->node->txns),
                                              call->header.pid, result.blockers, BLOCKERS_MAX);
    result.met_ts = call->participant->met_ts;
    result.name = anchor_name(call->participant, call->branch->number);
    rows_result_encode(call->reply, &result);
    return st;
}

/* The winner may be visible in another set while it is still prepared in this one. */
Status branch_serve_check_writes(Ctx *ctx, Served *call)
{
    Status st = OK;
    Timestamp ts = bytes_take_u64(&call->body);

    call->body.bad |= !call->branch->number;
    TRY(call_check(ctx, &call->body));
    TRY(participant_await_installed(ctx, call->participant, ts, &(KeyPlace){0}, 1));
    TRY(txn_check_late_writes(ctx, call->branch->txn));
done:
    return st;
}

Status branch_serve_blockers(Ctx *ctx UNUSED, Served *call)
{
    int32_t pids[BLOCKERS_MAX];
    uint32_t count = lock_blockers(txn_manager_locks(call->participant->node->txns),
                                   call->header.pid, pids, BLOCKERS_MAX);

    strbuf_append(call->reply, pids, count * sizeof *pids);
    return OK;
}

// --- ending -------------------------------------------------------------------------------------

/* The rest of the body is empty unless the transaction is SERIALIZABLE. */
static Status validate(Ctx *ctx, Served *call)
{
    Status st = OK;

    call->body.bad |= !call->branch->number;
    TRY(call_check(ctx, &call->body));
    TRY(txn_branch_validate(ctx, call->branch->txn));
    if (call->body.rest.len)
        TRY(txn_branch_take_reads(ctx, call->branch->txn, call->header.read_ts, call->body.rest));
done:
    return st;
}

static bool commit_would_block(const Served *call)
{
    WriteSet *writes = call->branch->txn ? txn_branch_writes(call->branch->txn) : NULL;

    return (writes && storage_commit_blocks(call->participant->node->storage, writes)) ||
           shard_failpoint_is_set(call->service, "commit-received") ||
           shard_failpoint_is_set(call->service, "commit-logged");
}

static Status await_commit(Ctx *ctx, const Served *call, Timestamp ts)
{
    Storage *storage = call->participant->node->storage;
    DurableWaiter *waiter = call->branch->waiter;

    if (!waiter)
        return storage_wait_durable(ctx, storage, ts);
    waiter->ts = ts;
    if (storage_on_durable(storage, waiter))
        waiter->ts = 0;
    return OK;
}

Status branch_serve_commit(Ctx *ctx, Served *call)
{
    Status st = OK;
    Participant *self = call->participant;
    CommitWindow window = {.floor_ts = bytes_take_u64(&call->body)};
    Timestamp ts = 0;

    window.now_ts = bytes_take_u64(&call->body);
    window.limit_ts = bytes_take_u64(&call->body);
    window.anchor = bytes_take_u64(&call->body);
    call->body.bad |= window.anchor && window.anchor != self->set;
    if (call->branch->waiter && commit_would_block(call))
        return shard_to_pool(ctx);
    TxnName name = anchor_name(self, call->branch->number);
    TRY(validate(ctx, call));
    shard_failpoint(self->service, "commit-received", &self->is_serving);
    WriteSet *writes = txn_branch_writes(call->branch->txn);
    if (!stage_is_worthwhile(writes)) /* otherwise it is prepared, as after its window */
        TRY(participant_commit(ctx, self, call->branch->txn, &window, window.anchor ? &name : NULL,
                               &ts));
    bytes_put_u64(call->reply, ts);
    if (ts == 0)
        goto done;
    branch_reset(call->branch);
    TRY(await_commit(ctx, call, ts));
    if (window.anchor)
        anchor_put_news(self, ts, call->reply);
    shard_failpoint(self->service, "commit-logged", &self->is_serving);
done:
    return st;
}

/* `least_ts` 0: it must be prepared in the set's own log. */
static Status prepare(Ctx *ctx, Served *call, TxnName name, Timestamp least_ts)
{
    Status st = OK;
    Txn *txn = call->branch->txn;
    Timestamp bound_ts;

    call->body.bad |= txn_name_anchor(name) == call->participant->set;
    TRY(validate(ctx, call));
    TRY(txn_branch_promise(ctx, txn));
    call->branch->txn = NULL;
    if (least_ts && promise_fits(call->scope, txn_branch_writes(txn))) {
        st = promises_add(ctx, call, name, txn, least_ts);
    } else {
        st = prepares_add(ctx, call->participant, name, txn, &bound_ts);
        bytes_put_u64(call->reply, bound_ts);
    }
    branch_reset(call->branch);
done:
    return st;
}

Status branch_serve_prepare(Ctx *ctx, Served *call)
{
    return prepare(ctx, call, txn_name_decode(&call->body), 0);
}

Status branch_serve_promise(Ctx *ctx, Served *call)
{
    TxnName name = txn_name_decode(&call->body);

    call->body.bad |= !set_id_is_valid(txn_name_anchor(name));
    if (shard_on_event_loop() && (call->body.bad || promise_would_block(call, name)))
        return shard_to_pool(ctx);
    return prepare(ctx, call, name, bytes_take_u64(&call->body));
}

Status branch_serve_end(Ctx *ctx UNUSED, Served *call)
{
    branch_reset(call->branch);
    mutex_lock(&call->participant->mutex);
    watch_end_locked(call->branch);
    mutex_unlock(&call->participant->mutex);
    return OK;
}
