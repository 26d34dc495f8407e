// SPDX-License-Identifier: Apache-2.0
//
// A RemoteTxn's life cycle, and rounds of calls to its branches.
// See remote_txn.h.
#include "shard/coord/remote_txn.h"

#include "catalog/sequence.h"
#include "cluster/protocol.h"
#include "shard/coord/piece_copies.h"
#include "shard/delegate/delegate.h"
#include "txn/replica.h"

static RemoteTxn *start(void *coordinator, Txn *txn)
{
    Scope *scope = scope_open(NULL, "distributed transaction");
    RemoteTxn *self = scope_new(scope, RemoteTxn);

    self->coordinator = coordinator;
    self->txn = txn;
    self->scope = scope;
    self->scratch = scope_open(scope, "operation");
    self->maps = u64map_new(scope);
    self->notes_moves =
        cluster_protocol(*self->coordinator->service->home) >= PROTOCOL_DIRECTORY_FORMAT_6;
    if (self->notes_moves) /* the same protocol has LINK_LOOP_CALLS */
        self->waker = txn_waker(txn);
    mutex_init(&self->mutex);
    strbuf_init_in(&self->fetched_key, scope);
    self->role = txn_is_delegated(txn) ? REMOTE_DELEGATED
                 : txn_is_pinned(txn) || txn_manager_is_replica(self->coordinator->node->txns)
                     ? REMOTE_REPLICA_READER
                     : REMOTE_LEADER;
    if (self->role == REMOTE_DELEGATED) {
        self->delegated.call = coordinator_call(coordinator, 0);
        holder_add(self->coordinator->holder, self);
    }
    return self;
}

static void end(RemoteTxn *self)
{
    remote_abort(self);
    if (self->role == REMOTE_DELEGATED)
        holder_remove(self->coordinator->holder, self);
    call_close(&self->delegated.call);
    strbuf_free(&self->delegated.locks);
    self->txn = NULL;
    if (!self->tail_ts)
        remote_free(self);
}

void remote_free(RemoteTxn *self)
{
    mutex_free(&self->mutex);
    scope_close(self->scope);
}

static bool has_channel(const RemoteTxn *self, bool counts_loop_lines)
{
    for (SetId set = 1; set <= self->last_set; set++) {
        const Channel *channel =
            self->branches[set] ? self->branches[set]->call->call.channel : NULL;

        if (channel && (counts_loop_lines || !channel_loop(channel)))
            return true;
    }
    return false;
}

static bool is_tied_elsewhere(const RemoteTxn *self)
{
    return self->role == REMOTE_REPLICA_READER || self->arrival.len || self->delegated.has_proxy;
}

bool remote_is_spread(const RemoteTxn *self)
{
    return is_tied_elsewhere(self) || self->phase == COMMIT_PREPARING || has_channel(self, true);
}

static bool needs_pool(const RemoteTxn *self)
{
    return is_tied_elsewhere(self) || has_channel(self, false);
}

static BranchCalls count_calls(const RemoteTxn *self)
{
    return self->calls;
}

static bool can_follow(const RemoteTxn *self)
{
    return self->notes_moves;
}

const RemoteOps remote_txn_ops = {
    .reads = {.get = remote_get,
              .scan = remote_scan,
              .start_scans = remote_start_scans,
              .is_far = remote_is_far,
              .has_copies = remote_has_copies,
              .split = remote_split,
              .changes = remote_changes,
              .scan_sets = remote_scan_sets,
              .fragments = &remote_fragment_ops},
    .delegation = &delegation_ops,
    .start = start,
    .end = end,
    .is_spread = remote_is_spread,
    .needs_pool = needs_pool,
    .count_calls = count_calls,
    .drop_copies = remote_drop_copies,
    .row = remote_row,
    .follow = remote_follow,
    .can_follow = can_follow,
    .flush = remote_flush,
    .check_writes = remote_check_writes,
    .command = remote_command,
    .undo = remote_undo,
    .prepare = remote_prepare,
    .complete = remote_complete,
    .hold = remote_hold,
    .resume = remote_resume,
    .release = remote_release,
    .journal = remote_journal,
    .trim_journals = remote_trim_journals,
    .store_audit = remote_store_audit,
    .is_leading = remote_is_leading,
    .trim_audit = remote_trim_audit,
    .erase_sets = remote_erase_sets,
    .blockers = deadlock_blockers,
    .find_leader = maps_find_leader,
    .monitor = &status_monitor_ops,
};

static Status check_role(Ctx *ctx, const RemoteTxn *self)
{
    const Coordinator *coordinator = self->coordinator;

    if (!coordinator->is_active || coordinator->is_leading != (self->role == REMOTE_LEADER) ||
        (self->role == REMOTE_DELEGATED &&
         self->delegated.claim.term != coordinator_term(coordinator)))
        return storage_leader_changed(ctx);
    return OK;
}

Status remote_enter_briefly(Ctx *ctx, RemoteTxn *self)
{
    mutex_lock(&self->mutex);
    Status st = self->has_lost_branch ? storage_leader_changed(ctx) : check_role(ctx, self);
    return st == OK && self->parked_count ? remote_collect(ctx, self) : st;
}

Status remote_enter(Ctx *ctx, RemoteTxn *self)
{
    Status st = remote_enter_briefly(ctx, self);

    return st == OK && shard_on_event_loop() ? STATUS_TO_POOL : st;
}

Status remote_steer(Ctx *ctx, RemoteTxn *self, SetId set)
{
    if (!txn_offers_route(self->txn))
        return OK;
    const ShardService *service = self->coordinator->service;
    NodeId node = self->coordinator->leaders[set];
    txn_offer_route(self->txn, false);
    /* A retry would give up the lock that it has waited for, and the snapshot of that wait. */
    if (self->role == REMOTE_DELEGATED && self->delegated.has_waited)
        return OK;
    if (!node || node == shard_own_id(service) || service->is_down[set] ||
        !cluster_is_reachable(*service->home, node))
        return OK;
    if (node == shard_home_view(service).leader && shard_failpoint_is_set(service, EAGER_LEASES))
        return OK;
    if (!sequences_are_durable(self->coordinator->node->catalogs)) /* SHARD-20 */
        return OK;
    return txn_move(ctx, self->txn, node);
}

Status remote_check_drawn(Ctx *ctx, RemoteTxn *self)
{
    Node *node = self->coordinator->node;

    if (LIKELY(sequences_are_durable(node->catalogs)))
        return OK;
    if (cluster_leads_under_lease(shard_home_view(self->coordinator->service)))
        return OK;
    if (shard_on_event_loop())
        return shard_to_pool(ctx);
    remote_block(self);
    if (storage_wait_durable(ctx, node->storage, storage_installed_ts(node->storage)) == OK)
        return OK;
    error_clear(ctx);
    return storage_leader_changed(ctx);
}

Status remote_leave(RemoteTxn *self, Status st)
{
    remote_unblock(self);
    scope_reset(self->scratch);
    mutex_unlock(&self->mutex);
    return st;
}

Status remote_keep_waiting(Ctx *ctx, const RemoteTxn *self, int64_t since_ns)
{
    Status st = OK;
    int64_t timeout_ms = txn_profile(self->txn).lock_timeout_ms;

    TRY(ctx_check_cancel(ctx));
    TRY(check_role(ctx, self));
    if (timeout_ms && clock_mono_ns() - since_ns >= timeout_ms * SHARD_MS_NS)
        FAIL(ctx, E_LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout");
done:
    return st;
}

void remote_unblock(RemoteTxn *self)
{
    if (self->is_waiting)
        exec_pool_wait_end(self->coordinator->node->pool);
    self->is_waiting = false;
}

void remote_block(RemoteTxn *self)
{
    if (!self->is_waiting)
        exec_pool_wait_begin(self->coordinator->node->pool);
    self->is_waiting = true;
}

/* Local calls seldom wait, and each replacement of a pool thread costs several context switches. */
static _Thread_local RemoteTxn *exchanging;

void shard_note_wait(void)
{
    if (exchanging)
        remote_block(exchanging);
}

RemoteBranch *remote_branch(RemoteTxn *self, SetId set)
{
    if (!self->branches[set]) {
        txn_offer_route(self->txn, false);
        RemoteBranch *branch = self->branches[set] = scope_new(self->scope, RemoteBranch);
        branch->call = set_call_new(self->scope, self->coordinator, set);
        strbuf_init_in(&branch->ops, self->scope);
        strbuf_init_in(&branch->reads, self->scope);
        strbuf_init_in(&branch->posted_fetch, self->scope);
        self->last_set = MAX(self->last_set, set);
    }
    return self->branches[set];
}

StrBuf *remote_request(RemoteTxn *self, SetId set, CallKind kind, Timestamp read_ts, bool *is_new)
{
    RemoteBranch *branch = remote_branch(self, set);

    if (is_new)
        *is_new = !branch->call->is_pending;
    if (branch->call->is_pending)
        return &branch->call->call.request;
    ASSERT(!branch->is_parked);
    branch->posted_fetch.len = 0;
    ASSERT(kind == CALL_ROWS || branch->certain_bytes == branch->ops.len);
    TxnProfile profile = txn_profile(self->txn);
    SetHeader header = {.pid = profile.pid,
                        .flags = self->notes_moves ? HEADER_NOTES_MOVES : 0,
                        .keeps_snapshot = txn_isolation(self->txn) != ISOLATION_READ_COMMITTED,
                        .late_max = profile.late_max,
                        .read_ts = read_ts,
                        .ops = strbuf_str(&branch->ops)};
    read_time_stamp(self, set, &header);
    return set_call_begin(branch->call, kind, header);
}

void remote_withdraw(RemoteBranch *branch)
{
    branch->call->is_pending = branch->has_replied = branch->is_preparing = false;
    branch->ops.len = branch->certain_bytes;
}

void remote_note_result(RemoteTxn *self, RemoteBranch *branch, Status st, bool had_writes)
{
    const SetCall *call = branch->call;

    if (call->call.local)
        self->calls.local_count++;
    else
        self->calls.remote_count++;
    self->has_lost_branch |= st != OK && !call->call.is_open && (call->was_open || had_writes);
    if (branch->is_preparing)
        branch->is_prepared = call->result == CALL_OK;
    else if (!call->call.is_open)
        branch->name = (TxnName){0};
    branch->is_preparing = false;
}

static bool finish(Ctx *ctx, RemoteTxn *self, RemoteBranch *branch)
{
    Status st = set_call_finish(ctx, branch->call);

    if (st == STATUS_TO_POOL && branch->call->result == CALL_REFUSED) {
        remote_withdraw(branch);
        return false;
    }
    remote_note_result(self, branch, st, branch->certain_bytes != 0);
    branch->ops.len = branch->certain_bytes = 0;
    return st == OK;
}

/* SHARD-14. */
static Status check_loop(Ctx *ctx, RemoteTxn *self)
{
    bool is_local = true;

    for (SetId set = 1; set <= self->last_set; set++) {
        const RemoteBranch *branch = self->branches[set];
        is_local &= !branch || !branch->call->is_pending || set_call_is_local(branch->call);
    }
    for (SetId set = 1; !is_local && set <= self->last_set; set++) {
        if (self->branches[set] && self->branches[set]->call->is_pending)
            remote_withdraw(self->branches[set]);
    }
    return is_local ? OK : shard_to_pool(ctx);
}

Status remote_exchange(Ctx *ctx, RemoteTxn *self)
{
    RemoteBranch *pending[SETS_MAX];
    uint32_t count = 0;
    bool is_ok = true;

    if (shard_on_event_loop() && check_loop(ctx, self) != OK)
        return STATUS_TO_POOL;
    for (SetId set = 1; set <= self->last_set; set++) {
        RemoteBranch *branch = self->branches[set];
        if (branch)
            branch->has_replied = branch->call->is_pending;
        if (!branch || !branch->has_replied)
            continue;
        if (!set_call_is_local(branch->call))
            remote_block(self);
        set_call_send(branch->call);
        pending[count++] = branch;
        if (!branch->call->call.channel) { /* local work goes on while the others' replies come */
            pending[count - 1] = pending[0];
            pending[0] = branch;
        }
    }
    RemoteTxn *outer = exchanging;
    exchanging = self;
    for (uint32_t i = 0; i < count; i++)
        is_ok &= finish(ctx, self, pending[i]);
    exchanging = outer;
    return is_ok ? OK : ctx->error.status;
}
