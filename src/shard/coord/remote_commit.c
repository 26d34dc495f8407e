// SPDX-License-Identifier: Apache-2.0
//
// Committing the branches. One that is alone commits in one phase. If one can be the anchor, the
// others prepare, and it commits with the record. Otherwise all that hold writes or locks prepare,
// and the home leader logs the record; an anchor whose window has passed commits in that way too,
// and so does a transaction with changes for a stream. tests/shard/commit.pml and anchor.pml are
// the models.
#include "shard/coord/remote_txn.h"
#include "shard/delegate/delegate.h"
#include "shard/set/participant.h"
#include "txn/serial.h"

static void failpoint(const RemoteTxn *self, const char *name)
{
    shard_failpoint(self->coordinator->service, name, &self->coordinator->is_active);
}

/* One attempt each: a set that misses the decision asks for it. Until then a follower's read there
 * could miss the commit, so the client waits until the followers' clocks have passed it. */
static void end_branches(RemoteTxn *self, Timestamp commit_ts, Str news)
{
    bool is_known = true;
    Ctx ctx;

    ctx_init(&ctx);
    for (SetId set = 1; set <= self->last_set; set++) {
        RemoteBranch *branch = self->branches[set];
        if (!branch || shard_on_event_loop() || (self->is_held && !commit_ts) ||
            !(branch->is_prepared || branch->call->call.is_open))
            continue;
        StrBuf *body = set_call_begin(branch->call, branch->is_prepared ? CALL_DECIDE : CALL_END,
                                      (SetHeader){0});
        strbuf_append_str(body, txn_name_key(&branch->name));
        ASSERT(!branch->is_prepared || branch->name.parts[1] != 0);
        bytes_put_u64(body, commit_ts);
        strbuf_append_str(body, news);
        remote_block(self);
        call_send(&branch->call->call, branch->call->call.node);
    }
    for (SetId set = 1; set <= self->last_set; set++) {
        RemoteBranch *branch = self->branches[set];
        if (!branch)
            continue;
        if (branch->call->is_pending)
            is_known &= call_receive(&ctx, &branch->call->call) == CALL_OK;
        call_close(&branch->call->call);
        branch->call->is_pending = false;
        strbuf_clear(&branch->ops);
        strbuf_clear(&branch->reads);
        *branch = (RemoteBranch){.call = branch->call, .ops = branch->ops, .reads = branch->reads};
    }
    ctx_free(&ctx);
    if (commit_ts && !is_known &&
        (self->role == REMOTE_DELEGATED ||
         txn_manager_is_delegating(self->coordinator->node->txns)))
        shard_sleep(DELEGATION_NS);
}

/* SHARD-3: the branch was opened before this node's leadership is confirmed, and commits below the
 * ceiling, so a later coordinator either sees the commit or prevents it by reading. */
static Status open_window(Ctx *ctx, Coordinator *coordinator, CommitWindow *window)
{
    Storage *storage = coordinator->node->storage;

    window->floor_ts = txn_manager_cluster_ts(coordinator->node->txns);
    window->now_ts = delegation_clock(coordinator, window->floor_ts);
    /* What it has read here, and the sequence values that it has used, must be durable first. */
    Timestamp installed_ts = storage_installed_ts(storage);
    bool is_on_loop = shard_on_event_loop();
    if (is_on_loop && storage_durable_ts(storage) < installed_ts)
        return shard_to_pool(ctx);
    bool leads = storage_wait_durable(ctx, storage, installed_ts) == OK;
    error_clear(ctx);
    Timestamp ceiling_ts = storage_durable_ts(storage) + CEILING_TS;
    window->limit_ts = MIN(ceiling_ts, window->now_ts + WINDOW_TS);
    if (is_on_loop) {
        ClusterView view = shard_home_view(coordinator->service);
        return leads && cluster_leads_under_lease(view) ? OK : shard_to_pool(ctx);
    }
    return leads && coordinator_confirm(coordinator) ? OK : storage_leader_changed(ctx);
}

/* A call that validates the branch. */
static void request_end(RemoteTxn *self, SetId set, CallKind kind, Str head)
{
    const RemoteBranch *branch = self->branches[set];
    StrBuf *body = remote_request(
        self, set, kind, branch->has_reads ? txn_profile(self->txn).snapshot->cluster_ts : 0, NULL);

    strbuf_append_str(body, head);
    strbuf_append_str(body, strbuf_str(&branch->reads));
}

static Status commit_alone(Ctx *ctx, RemoteTxn *self, SetId set, bool *has_committed)
{
    Status st = OK;
    Coordinator *coordinator = self->coordinator;
    bool is_delegated = self->role == REMOTE_DELEGATED;
    CommitWindow window = {0};

    TRY(is_delegated ? delegated_await_renewal(ctx, self) : open_window(ctx, coordinator, &window));
    /* After a pause the window has passed; the commit record then raises the ceiling. */
    if (is_delegated ? !delegated_begin_commit(self, &window) : window.now_ts > window.limit_ts)
        return OK;
    window.floor_ts = MAX(window.floor_ts, self->bound_ts);
    window.anchor = self->bound_ts ? set : 0;
    static_assert(sizeof window == 4 * sizeof(uint64_t), "sent as it is");
    request_end(self, set, CALL_COMMIT, str_make((const char *)&window, sizeof window));
    Branch *local = self->branches[set]->call->call.local;
    if (local)
        local->waiter = txn_profile(self->txn).waiter;
    st = remote_exchange(ctx, self);
    bool is_in_doubt = st == E_OUTCOME_UNKNOWN || self->branches[set]->call->result == CALL_LOST;
    Timestamp commit_ts = st == OK ? bytes_take_u64(remote_reply(self, set)) : 0;
    *has_committed = commit_ts != 0;
    if (is_delegated) {
        shard_raise(&coordinator->holder->floor_ts, commit_ts);
        delegated_end_commit(self, is_in_doubt);
    } else {
        txn_manager_publish(coordinator->node->txns, is_in_doubt ? window.limit_ts : commit_ts);
    }
    if (window.anchor && (is_in_doubt || commit_ts))
        self->phase = COMMIT_RECORDED;
    if (window.anchor && commit_ts) {
        failpoint(self, "decision-received");
        end_branches(self, commit_ts, remote_reply(self, set)->rest);
    }
    if (is_in_doubt) {
        error_clear(ctx);
        return outbox_outcome_unknown(ctx);
    }
done:
    return st;
}

static Status prepare_all(Ctx *ctx, RemoteTxn *self, const SetList *sets, TxnName name)
{
    self->phase = COMMIT_PREPARING;
    for (uint32_t i = 0; i < sets->count; i++)
        request_end(self, sets->ids[i], CALL_PREPARE, txn_name_key(&name));
    Status st = remote_exchange(ctx, self);
    for (uint32_t i = 0; i < sets->count; i++) {
        RemoteBranch *branch = self->branches[sets->ids[i]];
        branch->is_prepared = branch->call->result == CALL_OK;
        branch->name = name;
    }
    for (uint32_t i = 0; st == OK && i < sets->count; i++) {
        ByteReader *reply = remote_reply(self, sets->ids[i]);
        Timestamp ts = bytes_take_u64(reply);
        self->bound_ts = MAX(self->bound_ts, ts);
        st = call_check(ctx, reply);
    }
    if (st == OK)
        failpoint(self, "all-prepared");
    return st;
}

/* An anchor without a quorum stops the other participants, so it must be as available as they are,
 * and survive the loss of a node. */
static bool can_anchor(Coordinator *coordinator, const SetList *sets)
{
    const SetInfo *all = coordinator->table.sets;

    mutex_lock(&coordinator->mutex);
    bool can = all[sets->ids[0]].policy.replicas >= 3;
    for (uint32_t i = 1; i < sets->count; i++)
        can &= shard_policy_equal(&all[sets->ids[0]].policy, &all[sets->ids[i]].policy);
    mutex_unlock(&coordinator->mutex);
    return can;
}

/* Leaves only the anchor in the list: its first set (SHARD-10). */
static Status prepare_others(Ctx *ctx, RemoteTxn *self, SetList *sets)
{
    TxnName name = self->branches[sets->ids[0]]->name;
    SetList others = {.count = sets->count - 1};
    char bytes[SETS_MAX];

    memcpy(others.ids, sets->ids + 1, others.count);
    sets->count = 1;
    Status st = prepare_all(ctx, self, &others, name);
    Str row = outcomes_row(bytes, str_make((const char *)others.ids, others.count));
    remote_put(self, sets->ids[0], RELATION_SHARD_OUTCOMES, txn_name_key(&name), &row);
    return st;
}

/* So that the next call is never repeated, and an anchor's name is known. */
static Status open_branches(Ctx *ctx, RemoteTxn *self, const SetList *sets, bool is_anchored)
{
    RemoteBranch *first = self->branches[sets->ids[0]];
    bool needs_name = is_anchored && !txn_name_anchor(first->name);
    RowsResult result;

    for (uint32_t i = 0; i < sets->count; i++) {
        if (!self->branches[sets->ids[i]]->call->call.is_open || (i == 0 && needs_name))
            remote_request(self, sets->ids[i], CALL_ROWS, 0, NULL);
    }
    Status st = remote_exchange(ctx, self);
    if (st != OK || !needs_name)
        return st;
    rows_result_decode(&first->call->call.reply, &result);
    first->name = result.name;
    return call_check(ctx, &first->call->call.reply);
}

Status remote_prepare_branches(Ctx *ctx, RemoteTxn *self, const SetList *sets, TxnName name)
{
    Status st = open_branches(ctx, self, sets, false);

    return st == OK ? prepare_all(ctx, self, sets, name) : st;
}

static Status add_record(Ctx *ctx, RemoteTxn *self, const SetList *sets)
{
    return outcomes_record(ctx, self->coordinator, self->txn, &self->commit, self->bound_ts,
                           str_make((const char *)sets->ids, sets->count));
}

/* The transaction's local commit logs the record, and remote_complete follows. */
static Status prepare_on_leader(Ctx *ctx, RemoteTxn *self, const SetList *sets)
{
    outcomes_open(self->coordinator, &self->commit);
    Status st = prepare_all(ctx, self, sets, self->commit.name);
    return st == OK ? add_record(ctx, self, sets) : st;
}

/* Of reference tables. A lease would keep them unchanged, but a proxy does not. */
static void put_home_reads(const RemoteTxn *self, StrBuf *out)
{
    const SerialReads *serial = txn_profile(self->txn).serial;
    StrBuf reads = {0};

    if (serial_has_read_any(serial, false))
        serial_write(serial, &reads);
    bytes_put_u64(out, self->delegated.read_ts);
    bytes_put_str(out, strbuf_str(&reads));
    strbuf_free(&reads);
}

static Status commit_on_follower(Ctx *ctx, RemoteTxn *self, const SetList *sets)
{
    Status st = OK;
    Holder *holder = self->coordinator->holder;
    ByteReader *reply = &self->delegated.call.reply;
    Timestamp ts = 0;
    CallResult result;

    bytes_put_u64(delegated_request(self, CALL_OPEN_COMMIT),
                  writeset_mark(txn_profile(self->txn).writes));
    TRY(delegated_call(ctx, self, NULL));
    self->commit.name = txn_name_decode(reply);
    TRY(call_check(ctx, reply));
    TRY(prepare_all(ctx, self, sets, self->commit.name));
    StrBuf *request = delegated_request(self, CALL_RECORD);
    strbuf_append_str(request, txn_name_key(&self->commit.name));
    bytes_put_u64(request, self->bound_ts);
    put_home_reads(self, request);
    strbuf_append(request, sets->ids, sets->count);
    st = delegated_call(ctx, self, &result);
    if (result == CALL_REFUSED || (result == CALL_FAILED && st == E_SERIALIZATION_FAILURE))
        goto done;
    self->phase = COMMIT_RECORDED;
    ts = st == OK ? bytes_take_u64(reply) : 0;
    if (ts == 0) {
        error_clear(ctx);
        return outbox_outcome_unknown(ctx);
    }
    mutex_lock(&holder->mutex);
    self->delegated.has_proxy = false;
    self->delegated.claim.lease = 0;
    mutex_unlock(&holder->mutex);
    shard_raise(&holder->floor_ts, ts);
    failpoint(self, "decision-received");
    end_branches(self, ts, reply->rest);
done:
    return st;
}

static void list_participants(const RemoteTxn *self, SetList *out)
{
    out->count = 0;
    for (SetId set = 1; set <= self->last_set; set++) {
        const RemoteBranch *branch = self->branches[set];
        if (branch && (branch->first_write || branch->call->call.is_open || branch->has_reads ||
                       (self->is_held && branch->is_prepared)))
            out->ids[out->count++] = (uint8_t)set;
    }
}

static bool has_written(const RemoteTxn *self)
{
    bool has_written = txn_profile(self->txn).commits_locally;

    for (SetId set = 1; !has_written && set <= self->last_set; set++)
        has_written = self->branches[set] && self->branches[set]->first_write;
    return has_written;
}

Status remote_find_participants(Ctx *ctx, RemoteTxn *self, SetList *out)
{
    Status st =
        txn_profile(self->txn).serial && has_written(self) ? remote_share_reads(ctx, self) : OK;

    list_participants(self, out);
    return st;
}

Status remote_prepare(Ctx *ctx, RemoteTxn *self)
{
    Status st = OK;
    /* SHARD-22 */
    bool needs_home = txn_profile(self->txn).commits_locally || self->may_have_journaled;
    bool has_committed = false;
    SetList sets;

    list_participants(self, &sets);
    if (self->is_held)
        return add_record(ctx, self, &sets);
    if (!self->has_lost_branch &&
        (!has_written(self) ||
         (sets.count == 0 && !serial_has_read_any(txn_profile(self->txn).serial, true))))
        return OK;
    TRY(remote_enter_briefly(ctx, self));
    TRY(remote_find_participants(ctx, self, &sets));
    if (sets.count == 0)
        goto done;
    if (shard_on_event_loop() && (sets.count > 1 || needs_home || !txn_profile(self->txn).waiter))
        TRY(shard_to_pool(ctx));
    remote_block(self);
    bool is_anchored = sets.count > 1 && !needs_home && can_anchor(self->coordinator, &sets);
    TRY(open_branches(ctx, self, &sets, is_anchored));
    if (is_anchored)
        TRY(prepare_others(ctx, self, &sets));
    if (sets.count == 1 && !needs_home)
        TRY(commit_alone(ctx, self, sets.ids[0], &has_committed));
    if (!has_committed && shard_on_event_loop())
        TRY(shard_to_pool(ctx));
    if (!has_committed)
        TRY(self->role == REMOTE_DELEGATED ? commit_on_follower(ctx, self, &sets)
                                           : prepare_on_leader(ctx, self, &sets));
done:
    return remote_leave(self, st);
}

Status remote_complete(Ctx *ctx, RemoteTxn *self, Timestamp commit_ts)
{
    Status st = OK;

    if (self->has_changed_maps)
        self->coordinator->may_need_moves = true;
    if (self->phase != COMMIT_PREPARING)
        return OK;
    self->phase = COMMIT_RECORDED;
    mutex_lock(&self->mutex);
    remote_block(self);
    TRY(storage_wait_durable(ctx, self->coordinator->node->storage, commit_ts)); /* SHARD-6 */
    failpoint(self, "decision-logged");
    StrBuf news = {0};
    outcomes_put_news(self->coordinator, &news);
    end_branches(self, commit_ts, strbuf_str(&news));
    strbuf_free(&news);
done:
    outcomes_close(self->coordinator, &self->commit);
    return remote_leave(self, st);
}

void remote_abort(RemoteTxn *self)
{
    if (self->phase == COMMIT_RECORDED) /* even if the record's fate is unknown */
        return;
    if (self->phase == COMMIT_PREPARING)
        outcomes_close(self->coordinator, &self->commit);
    mutex_lock(&self->mutex);
    end_branches(self, 0, STR(""));
    self->phase = COMMIT_NONE;
    self->bound_ts = 0;
    self->has_lost_branch = false;
    (void)remote_leave(self, OK);
}
