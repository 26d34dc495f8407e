// SPDX-License-Identifier: Apache-2.0
//
// Committing the branches. One that is alone commits in one phase. Several promise to a commit log,
// which commits their writes with the record. Without a log, one of them may be the anchor: the
// others prepare, and it commits with the record. Otherwise all that hold writes or locks prepare,
// and the home leader logs the record; an anchor or log whose window has passed commits in that way
// too, and so does a transaction with changes for a stream. tests/shard/commit.pml, anchor.pml and
// promise.pml are the models.
#include "shard/balance/commit_logs.h"
#include "shard/coord/commit_record.h"
#include "shard/coord/remote_txn.h"
#include "shard/delegate/delegate.h"
#include "shard/set/participant.h"
#include "shard/set/replicas.h"
#include "txn/serial.h"

static void failpoint(const RemoteTxn *self, const char *name)
{
    shard_failpoint(self->coordinator->service, name, &self->coordinator->is_active);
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
        remote_decide(self, commit_ts, remote_reply(self, set)->rest);
    }
    if (is_in_doubt) {
        error_clear(ctx);
        return outbox_outcome_unknown(ctx);
    }
done:
    return st;
}

/* With `promise_ts`, the sets may promise instead, at or above that. Their replies then keep the
   promises. */
static Status prepare_all(Ctx *ctx, RemoteTxn *self, const SetList *sets, TxnName name,
                          Timestamp promise_ts)
{
    struct {
        TxnName name;
        Timestamp ts;
    } head = {name, promise_ts};
    static_assert(sizeof head == sizeof name + sizeof promise_ts, "sent as it is");

    self->phase = COMMIT_PREPARING;
    for (uint32_t i = 0; i < sets->count; i++) {
        RemoteBranch *branch = self->branches[sets->ids[i]];

        if (branch->is_prepared) /* in an earlier attempt */
            continue;
        branch->is_preparing = true;
        branch->name = name;
        request_end(self, sets->ids[i], promise_ts ? CALL_PROMISE : CALL_PREPARE,
                    str_make((const char *)&head, promise_ts ? sizeof head : sizeof name));
    }
    Status st = remote_exchange_or_park(ctx, self);
    if (st == OK && shard_on_event_loop() &&
        shard_failpoint_is_set(self->coordinator->service, "all-prepared"))
        return shard_to_pool(ctx);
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

static bool can_anchor(Coordinator *coordinator, const SetList *sets)
{
    const SetInfo *all = coordinator->table.sets;
    bool can = true;

    mutex_lock(&coordinator->mutex);
    for (uint32_t i = 1; i < sets->count; i++)
        can &= set_can_anchor(&all[sets->ids[0]], &all[sets->ids[i]]);
    mutex_unlock(&coordinator->mutex);
    return can;
}

static bool can_log_locked(const Coordinator *coordinator, SetId log, const SetList *sets)
{
    const SetInfo *all = coordinator->table.sets;
    NodeId leader = coordinator->leaders[log];
    bool can = leader && !coordinator->service->is_down[log];

    for (uint32_t i = 0; can && i < sets->count; i++)
        can = commit_log_serves(&all[log], &all[sets->ids[i]]);
    return can;
}

/* The one that this node leads, or else one whose leader it reaches; 0: none. */
static SetId choose_log(Coordinator *coordinator, const SetList *sets)
{
    NodeId own = shard_own_id(coordinator->service);
    SetId ids[SETS_MAX];
    uint32_t count = 0;

    if (shard_failpoint_is_set(coordinator->service, "without-logs"))
        return 0;
    mutex_lock(&coordinator->mutex);
    for (SetId id = 1; id <= coordinator->table.last; id++) {
        if (can_log_locked(coordinator, id, sets))
            ids[count++] = id;
    }
    mutex_unlock(&coordinator->mutex);
    for (uint32_t i = 0; i < count; i++) {
        SetHeader header = {.set = ids[i]};

        if (replicas_participant(coordinator->service->replicas, &header)->is_serving) {
            coordinator->leaders[ids[i]] = own; /* the directives tell of a handover a round late */
            return ids[i];
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        SetId id = ids[(own + i) % count];

        if (cluster_is_reachable(*coordinator->service->home, coordinator->leaders[id]))
            return id;
    }
    return 0;
}

/* Leaves only the anchor in the list, which is its first set (SHARD-10). */
static Status prepare_others(Ctx *ctx, RemoteTxn *self, SetList *sets)
{
    TxnName name = self->branches[sets->ids[0]]->name;
    SetList others = {.count = sets->count - 1};
    StrBuf promises = {0}, row = {0};

    memcpy(others.ids, sets->ids + 1, others.count);
    sets->count = 1;
    if (self->has_record)
        return OK;
    Status st = prepare_all(ctx, self, &others, name, self->promise_ts);
    if (st != OK)
        return st;
    self->has_record = true;
    for (uint32_t i = 0; i < others.count; i++)
        strbuf_append_str(&promises, remote_reply(self, others.ids[i])->rest);
    commit_record_encode(&row, str_make((const char *)others.ids, others.count),
                         strbuf_str(&promises));
    remote_put(self, sets->ids[0], RELATION_SHARD_OUTCOMES, txn_name_key(&name),
               &(Str){row.ptr, row.len});
    strbuf_free(&promises);
    strbuf_free(&row);
    return OK;
}

/* So that the next call is never repeated, and an anchor's name is known. */
static Status open_branches(Ctx *ctx, RemoteTxn *self, const SetList *sets, bool is_anchored)
{
    RemoteBranch *first = self->branches[sets->ids[0]];
    bool needs_name = is_anchored && !txn_name_anchor(first->name);
    RowsResult result;

    for (uint32_t i = 0; i < sets->count; i++) {
        const RemoteBranch *branch = self->branches[sets->ids[i]];

        if ((!branch->call->call.is_open && !branch->is_prepared) || (i == 0 && needs_name))
            remote_request(self, sets->ids[i], CALL_ROWS, 0, NULL);
    }
    Status st = remote_exchange(ctx, self);
    if (st != OK || !needs_name)
        return st;
    rows_result_decode(&first->call->call.reply, &result);
    first->name = result.name;
    return call_check(ctx, &first->call->call.reply);
}

/* The time that a commit would prefer now; 0: it would need the home group. */
static Status peek_at_window(Ctx *ctx, RemoteTxn *self, Timestamp *out)
{
    Status st = OK;
    CommitWindow window = {0};
    bool is_open = true;

    if (self->role == REMOTE_DELEGATED) {
        TRY(delegated_await_renewal(ctx, self));
        is_open = delegated_begin_commit(self, &window);
        delegated_end_commit(self, false);
    } else {
        TRY(open_window(ctx, self->coordinator, &window));
    }
    *out = is_open && window.now_ts <= window.limit_ts ? window.now_ts : 0;
done:
    return st;
}

static void put_first(SetList *sets, SetId set)
{
    memmove(sets->ids + 1, sets->ids, sets->count++);
    sets->ids[0] = (uint8_t)set;
}

/* Opens a branch in a commit log. `promise_ts` stays 0 if there is none to use. */
static Status open_log(Ctx *ctx, RemoteTxn *self, const SetList *sets)
{
    Status st = OK;
    Coordinator *coordinator = self->coordinator;
    SetList all = *sets;
    Timestamp now_ts = 0;

    self->log = self->log ? self->log : choose_log(coordinator, sets);
    if (!self->log)
        return OK;
    put_first(&all, self->log);
    remote_queue(self, self->log, &(RowOp){.kind = (RowOpKind)BRANCH_OP_UNDO},
                 txn_take_mark(self->txn));
    TRY(open_branches(ctx, self, &all, true));
    TRY(peek_at_window(ctx, self, &now_ts));
    mutex_lock(&coordinator->mutex);
    self->promise_ts = can_log_locked(coordinator, self->log, sets) ? now_ts : 0; /* SHARD-24 */
    mutex_unlock(&coordinator->mutex);
done:
    return st;
}

Status remote_prepare_branches(Ctx *ctx, RemoteTxn *self, const SetList *sets, TxnName name)
{
    Status st = open_branches(ctx, self, sets, false);

    return st == OK ? prepare_all(ctx, self, sets, name, 0) : st;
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
    Status st = prepare_all(ctx, self, sets, self->commit.name, 0);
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
    TRY(prepare_all(ctx, self, sets, self->commit.name, 0));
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
    remote_decide(self, ts, reply->rest);
done:
    return st;
}

static void list_participants(const RemoteTxn *self, SetList *out)
{
    out->count = 0;
    for (SetId set = 1; set <= self->last_set; set++) {
        const RemoteBranch *branch = self->branches[set];
        if (branch && set != self->log &&
            (branch->first_write || branch->call->call.is_open || branch->has_reads ||
             branch->is_prepared || branch->is_parked))
            out->ids[out->count++] = (uint8_t)set;
    }
}

static bool has_written(const RemoteTxn *self)
{
    bool has_written = txn_commits_locally(self->txn);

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

/* With several sets it also needs a commit log that this node leads. */
static bool may_commit_on_loop(const RemoteTxn *self, const SetList *sets)
{
    TxnProfile profile = txn_profile(self->txn);

    if (sets->count == 1)
        return profile.waiter && set_call_is_local(self->branches[sets->ids[0]]->call);
    return profile.waiter && self->waker.wake && !profile.serial;
}

/* An event loop may call it several times, and a pool thread after that. */
Status remote_prepare(Ctx *ctx, RemoteTxn *self)
{
    Status st = OK;
    /* SHARD-22 */
    bool needs_home = txn_commits_locally(self->txn) || self->may_have_journaled;
    bool has_committed = false;
    SetList sets;

    list_participants(self, &sets);
    if (self->is_held)
        return add_record(ctx, self, &sets);
    if (!self->has_lost_branch &&
        (!has_written(self) ||
         (sets.count == 0 && !serial_has_read_any(txn_profile(self->txn).serial, true))))
        return shard_on_event_loop() && remote_is_spread(self) ? shard_to_pool(ctx) : OK;
    TRY(remote_enter_briefly(ctx, self));
    TRY(remote_find_participants(ctx, self, &sets));
    if (sets.count == 0)
        goto done;
    if (shard_on_event_loop() && (needs_home || !may_commit_on_loop(self, &sets)))
        TRY(shard_to_pool(ctx));
    remote_block(self);
    bool may_anchor = sets.count > 1 && !needs_home;
    if (may_anchor && !self->promise_ts)
        TRY(open_log(ctx, self, &sets));
    if (self->promise_ts)
        put_first(&sets, self->log);
    else if (may_anchor && shard_on_event_loop())
        TRY(shard_to_pool(ctx));
    bool is_anchored = self->promise_ts || (may_anchor && can_anchor(self->coordinator, &sets));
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
    remote_decide(self, commit_ts, strbuf_str(&news));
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
    remote_decide(self, 0, STR(""));
    self->phase = COMMIT_NONE;
    self->bound_ts = self->promise_ts = 0;
    self->log = 0;
    self->has_lost_branch = self->has_record = false;
    (void)remote_leave(self, OK);
}
