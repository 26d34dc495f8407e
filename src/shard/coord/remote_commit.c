// SPDX-License-Identifier: Apache-2.0
//
// Committing the branches. One that is alone commits in one phase. Otherwise all that hold writes
// or locks prepare, the transaction's local commit logs the outcome, and the branches are told.
// tests/shard/commit.pml is the model of this protocol.
#include "shard/coord/remote_txn.h"

typedef struct SetList {
    uint32_t count;
    uint8_t ids[SETS_MAX];
} SetList;

static void failpoint(const RemoteTxn *self, const char *name)
{
    shard_failpoint(self->coordinator->service, name, &self->coordinator->is_leading);
}

/* SHARD-3: the branch was opened before this node's leadership is confirmed, and commits below the
 * ceiling, so a later coordinator either sees the commit or prevents it by reading. */
static Status commit_alone(Ctx *ctx, RemoteTxn *self, SetId set, bool *has_committed)
{
    Status st = OK;
    Coordinator *coordinator = self->coordinator;
    Storage *storage = coordinator->node->storage;
    CommitWindow window = {.floor_ts = txn_manager_cluster_ts(coordinator->node->txns),
                           .now_ts = shard_wall_ts()};

    /* What it has read here, and the sequence values that it has used, must be durable first. */
    bool leads = storage_wait_durable(ctx, storage, storage_installed_ts(storage)) == OK;
    error_clear(ctx);
    if (!leads || !shard_confirm_leadership(coordinator->service, *coordinator->service->home))
        return storage_leader_changed(ctx);
    window.limit_ts = storage_durable_ts(storage) + CEILING_TS;
    if (window.now_ts > window.limit_ts) /* after a pause; the commit record raises the ceiling */
        return OK;
    static_assert(sizeof window == 3 * sizeof(uint64_t), "sent as it is");
    strbuf_append(remote_request(self, set, CALL_COMMIT, 0, NULL), &window, sizeof window);
    st = remote_exchange(ctx, self);
    if (st == E_OUTCOME_UNKNOWN || self->branches[set]->call->result == CALL_LOST) {
        txn_manager_publish(coordinator->node->txns, window.limit_ts);
        error_clear(ctx);
        return outbox_outcome_unknown(ctx);
    }
    Timestamp commit_ts = st == OK ? bytes_take_u64(remote_reply(self, set)) : 0;
    txn_manager_publish(coordinator->node->txns, commit_ts);
    *has_committed = commit_ts != 0;
    return st;
}

static Status prepare_all(Ctx *ctx, RemoteTxn *self, const SetList *sets)
{
    Status st = OK;

    outcomes_open(self->coordinator, &self->commit);
    self->phase = COMMIT_PREPARING;
    for (uint32_t i = 0; i < sets->count; i++)
        strbuf_append_str(remote_request(self, sets->ids[i], CALL_PREPARE, 0, NULL),
                          txn_name_key(&self->commit.name));
    st = remote_exchange(ctx, self);
    for (uint32_t i = 0; i < sets->count; i++)
        self->branches[sets->ids[i]]->is_prepared =
            self->branches[sets->ids[i]]->call->result == CALL_OK;
    for (uint32_t i = 0; st == OK && i < sets->count; i++) {
        ByteReader *reply = remote_reply(self, sets->ids[i]);
        storage_raise_clock(self->coordinator->node->storage, bytes_take_u64(reply));
        st = call_check(ctx, reply);
    }
    if (st != OK)
        return st;
    failpoint(self, "all-prepared");
    return outcomes_record(ctx, self->txn, self->commit.name,
                           str_make((const char *)sets->ids, sets->count));
}

Status remote_prepare(Ctx *ctx, RemoteTxn *self)
{
    Status st = OK;
    bool commits_locally = txn_profile(self->txn).commits_locally;
    bool has_written = commits_locally, has_committed = false;
    SetList sets = {0};

    for (SetId set = 1; set <= self->last_set; set++) {
        const RemoteBranch *branch = self->branches[set];
        if (branch && (branch->first_write || branch->call->call.is_open)) {
            sets.ids[sets.count++] = (uint8_t)set;
            has_written |= branch->first_write != 0;
        }
    }
    if (!self->has_lost_branch && (!has_written || sets.count == 0))
        return OK;
    TRY(remote_enter(ctx, self));
    remote_block(self);
    for (uint32_t i = 0; i < sets.count; i++) { /* so that the next call is never repeated */
        if (!self->branches[sets.ids[i]]->call->call.is_open)
            remote_request(self, sets.ids[i], CALL_ROWS, 0, NULL);
    }
    TRY(remote_exchange(ctx, self));
    if (sets.count == 1 && !commits_locally)
        TRY(commit_alone(ctx, self, sets.ids[0], &has_committed));
    if (!has_committed)
        TRY(prepare_all(ctx, self, &sets));
done:
    return remote_leave(self, st);
}

/* One attempt each: a set that misses the decision asks for it. */
static void end_branches(RemoteTxn *self, Timestamp commit_ts)
{
    Ctx ctx;

    ctx_init(&ctx);
    for (SetId set = 1; set <= self->last_set; set++) {
        RemoteBranch *branch = self->branches[set];
        if (!branch || shard_on_event_loop() ||
            !(branch->is_prepared || branch->call->call.is_open))
            continue;
        StrBuf *body = set_call_begin(branch->call, branch->is_prepared ? CALL_DECIDE : CALL_END,
                                      (SetHeader){0});
        strbuf_append_str(body, txn_name_key(&self->commit.name));
        bytes_put_u64(body, commit_ts);
        remote_block(self);
        call_send(&branch->call->call, branch->call->call.node);
    }
    for (SetId set = 1; set <= self->last_set; set++) {
        RemoteBranch *branch = self->branches[set];
        if (!branch)
            continue;
        if (branch->call->is_pending)
            call_receive(&ctx, &branch->call->call);
        call_close(&branch->call->call);
        branch->call->is_pending = false;
        strbuf_clear(&branch->ops);
        *branch = (RemoteBranch){.call = branch->call, .ops = branch->ops};
    }
    ctx_free(&ctx);
}

Status remote_complete(Ctx *ctx, RemoteTxn *self, Timestamp commit_ts)
{
    Status st = OK;

    if (self->has_changed_maps)
        self->coordinator->may_need_moves = true;
    if (self->phase != COMMIT_PREPARING)
        return OK;
    self->phase = COMMIT_RECORDED;
    outcomes_close(self->coordinator, &self->commit);
    mutex_lock(&self->mutex);
    remote_block(self);
    TRY(storage_wait_durable(ctx, self->coordinator->node->storage, commit_ts)); /* SHARD-6 */
    failpoint(self, "decision-logged");
    end_branches(self, commit_ts);
done:
    return remote_leave(self, st);
}

void remote_abort(RemoteTxn *self)
{
    if (self->phase == COMMIT_RECORDED) /* even if the record's fate is unknown */
        return;
    if (self->phase == COMMIT_PREPARING)
        outcomes_close(self->coordinator, &self->commit);
    mutex_lock(&self->mutex);
    end_branches(self, 0);
    self->phase = COMMIT_NONE;
    self->has_lost_branch = false;
    (void)remote_leave(self, OK);
}
