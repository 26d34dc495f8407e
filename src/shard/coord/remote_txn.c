// SPDX-License-Identifier: Apache-2.0
//
// A RemoteTxn's life cycle, and rounds of calls to its branches.
// See remote_txn.h.
#include "shard/coord/remote_txn.h"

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
    mutex_init(&self->mutex);
    return self;
}

static void end(RemoteTxn *self)
{
    remote_abort(self);
    mutex_free(&self->mutex);
    scope_close(self->scope);
}

const RemoteOps remote_txn_ops = {
    .reads = {.get = remote_get,
              .scan = remote_scan,
              .split = remote_split,
              .fragments = &remote_fragment_ops},
    .start = start,
    .end = end,
    .row = remote_row,
    .flush = remote_flush,
    .command = remote_command,
    .undo = remote_undo,
    .prepare = remote_prepare,
    .complete = remote_complete,
    .blockers = deadlock_blockers,
};

Status remote_enter(Ctx *ctx, RemoteTxn *self)
{
    mutex_lock(&self->mutex);
    if (self->has_lost_branch || (txn_is_pinned(self->txn) && self->coordinator->is_leading))
        return storage_leader_changed(ctx);
    return coordinator_check(ctx, self->coordinator);
}

Status remote_leave(RemoteTxn *self, Status st)
{
    if (self->is_waiting)
        exec_pool_wait_end(self->coordinator->node->pool);
    self->is_waiting = false;
    scope_reset(self->scratch);
    mutex_unlock(&self->mutex);
    return st;
}

void remote_block(RemoteTxn *self)
{
    if (!self->is_waiting)
        exec_pool_wait_begin(self->coordinator->node->pool);
    self->is_waiting = true;
}

RemoteBranch *remote_branch(RemoteTxn *self, SetId set)
{
    if (!self->branches[set]) {
        RemoteBranch *branch = self->branches[set] = scope_new(self->scope, RemoteBranch);
        branch->call = set_call_new(self->scope, self->coordinator, set);
        strbuf_init_in(&branch->ops, self->scope);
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
    ASSERT(kind == CALL_ROWS || branch->certain_bytes == branch->ops.len);
    TxnProfile profile = txn_profile(self->txn);
    return set_call_begin(
        branch->call, kind,
        (SetHeader){.pid = profile.pid,
                    .keeps_snapshot = txn_isolation(self->txn) != ISOLATION_READ_COMMITTED,
                    .late_max = profile.late_max,
                    .read_ts = read_ts,
                    .ops = strbuf_str(&branch->ops)});
}

static bool finish(Ctx *ctx, RemoteTxn *self, RemoteBranch *branch)
{
    bool is_ok = set_call_finish(ctx, branch->call) == OK;

    self->has_lost_branch |=
        !is_ok && !branch->call->call.is_open && (branch->call->was_open || branch->certain_bytes);
    branch->ops.len = branch->certain_bytes = 0;
    return is_ok;
}

Status remote_exchange(Ctx *ctx, RemoteTxn *self)
{
    RemoteBranch *pending[SETS_MAX];
    uint32_t count = 0;
    bool is_ok = true;

    for (SetId set = 1; set <= self->last_set; set++) {
        RemoteBranch *branch = self->branches[set];
        if (!branch || !branch->call->is_pending)
            continue;
        remote_block(self);
        set_call_send(branch->call);
        pending[count++] = branch;
        if (!branch->call->call.channel) { /* local work goes on while the others' replies come */
            pending[count - 1] = pending[0];
            pending[0] = branch;
        }
    }
    for (uint32_t i = 0; i < count; i++)
        is_ok &= finish(ctx, self, pending[i]);
    return is_ok ? OK : ctx->error.status;
}
