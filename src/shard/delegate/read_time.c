// SPDX-License-Identifier: Apache-2.0
//
// The timestamps of a follower's snapshots, which must be at or above every acknowledged commit in
// the sets that they read.
//
// A plain READ COMMITTED statement that can be retried lets its first set choose, and is retried if
// a later set is ahead. Any other asks first: the leader, or its sets if they are nearer.
// A statement that runs routines has several snapshots. Each takes this node's clock, which covers
// the sets that the node leads. If another set is ahead, it is retried with the leader's clock.
// After a wait for a row, some set is usually ahead. So a waiter asks for the leader's clock while
// it keeps its place in the queue. If it must be retried, that is with the lock and at this
// timestamp. A REPEATABLE READ transaction takes the leader's clock once (exact_time.c), or asks
// the set that has all rows of its database. Each check or action of a constraint asks that set or
// the leader, for a snapshot of its own.
#include "shard/delegate/exact_time.h"

/* A statement whose routines are retried more often moves to the leader, which never is behind. */
#define BEHIND_MAX           8u
/* Fewer, since the whole calling statement runs again. */
#define INHERITED_BEHIND_MAX 3u

static bool has_one_snapshot(const RemoteTxn *self)
{
    return txn_isolation(self->txn) != ISOLATION_READ_COMMITTED;
}

static bool has_several_snapshots(const RemoteTxn *self)
{
    return self->delegated.statement.nests_snapshots && !has_one_snapshot(self);
}

/* Fails if a definition may have changed at or below a timestamp that was chosen before the call.
 */
static Status check_definitions(Ctx *ctx, RemoteTxn *self)
{
    if (delegated_is_current(self))
        return OK;
    Status st = delegated_await_renewal(ctx, self);
    if (st != OK || delegated_is_current(self))
        return st;
    return has_one_snapshot(self) || self->delegated.statement.nests_snapshots ||
                   self->delegated.statement.is_final
               ? txn_move(ctx, self->txn, 0)
               : STATUS_RETRY;
}

static Status fix(Ctx *ctx, RemoteTxn *self, Timestamp ts)
{
    Status st = check_definitions(ctx, self);

    if (st != OK)
        return st;
    shard_raise(&self->coordinator->holder->floor_ts, ts);
    self->delegated.read_ts = ts;
    self->delegated.is_fixed = true;
    return OK;
}

// --- asking -------------------------------------------------------------------------------------

static Status find_sets(Ctx *ctx, RemoteTxn *self, bool sets[SETS_MAX], bool *are_near)
{
    Status st = OK;
    Coordinator *coordinator = self->coordinator;
    const DelegatedStatement *statement = &self->delegated.statement;
    const ShardMap *map = NULL;

    *are_near = coordinator->is_far_from_home;
    for (uint32_t i = 0; *are_near && i < statement->relations_count; i++) {
        TRY(maps_at_snapshot(ctx, self, txn_profile(self->txn).snapshot, statement->relations[i],
                             &map));
        for (uint32_t k = 0; k < map->count; k++) {
            sets[map->shards[k].set] = true;
            *are_near &= coordinator->is_led_nearby[map->shards[k].set];
        }
    }
done:
    return st;
}

static Status ask_for_time(Ctx *ctx, RemoteTxn *self)
{
    Status st = OK;
    Timestamp ts = self->delegated.read_ts;
    bool sets[SETS_MAX] = {0}, are_near;

    TRY(find_sets(ctx, self, sets, &are_near));
    if (!are_near)
        TRY(exact_time_ask(ctx, self, &ts));
    for (SetId set = 1; are_near && set < SETS_MAX; set++) {
        if (sets[set])
            remote_request(self, set, CALL_LATEST, ts, NULL);
    }
    TRY(remote_exchange(ctx, self));
    for (SetId set = 1; are_near && set < SETS_MAX; set++) {
        Timestamp latest_ts = sets[set] ? bytes_take_u64(remote_reply(self, set)) : 0;
        ts = MAX(ts, latest_ts);
    }
    self->delegated.is_exact = true;
    TRY(fix(ctx, self, ts));
done:
    return st;
}

static Status ask_set(Ctx *ctx, RemoteTxn *self, SetId set, Timestamp *ts)
{
    Status st = OK;

    remote_request(self, set, CALL_LATEST, *ts, NULL);
    TRY(remote_exchange(ctx, self));
    Timestamp latest_ts = bytes_take_u64(remote_reply(self, set));
    *ts = MAX(*ts, latest_ts);
    TRY(call_check(ctx, remote_reply(self, set)));
done:
    return st;
}

Status read_time_fix(Ctx *ctx, RemoteTxn *self)
{
    Status st = OK;
    Delegated *delegated = &self->delegated;

    if (self->role != REMOTE_DELEGATED || delegated->is_fixed || !has_one_snapshot(self))
        return OK;
    Timestamp ts = txn_profile(self->txn).snapshot->read_ts;
    delegated->read_ts = ts;
    SetId set = holder_hold_for_set(self->coordinator->holder, self, &ts);
    if (set)
        TRY(ask_set(ctx, self, set, &ts));
    else
        TRY(exact_time_hold(ctx, self, &ts));
    TRY(fix(ctx, self, ts));
    delegated->is_exact = true;
done:
    return st;
}

Status delegated_fix_snapshot(Ctx *ctx, RemoteTxn *self)
{
    Status st = remote_enter_briefly(ctx, self);

    return remote_leave(self, st == OK ? read_time_fix(ctx, self) : st);
}

/* The pin is right for the tables that were locked before the leader vouched for it. */
static Status check_vouched(Ctx *ctx, RemoteTxn *self)
{
    const Delegated *delegated = &self->delegated;

    if (delegated->statement.is_final)
        return OK;
    if (has_one_snapshot(self) || delegated->statement.nests_snapshots)
        return txn_move(ctx, self->txn, 0);
    return delegated->leader_ts && delegated->vouched_bytes == delegated->locks.len ? OK
                                                                                    : STATUS_RETRY;
}

Status delegated_confirm_definitions(Ctx *ctx, RemoteTxn *self)
{
    Status st = OK;

    if (delegated_is_current(self))
        return OK;
    TRY(remote_enter_briefly(ctx, self));
    TRY(delegated_await_renewal(ctx, self));
    if (!delegated_is_current(self))
        TRY(check_vouched(ctx, self));
done:
    return remote_leave(self, st);
}

static Status ask_under_lease(Ctx *ctx, RemoteTxn *self, Timestamp *ts)
{
    Holder *holder = self->coordinator->holder;

    mutex_lock(&holder->mutex);
    const HeldLease *lease = delegated_lease_locked(self);
    SetId set = lease ? lease->only_set : 0;
    *ts = holder_now_locked(holder);
    mutex_unlock(&holder->mutex);
    return set ? ask_set(ctx, self, set, ts) : exact_time_ask(ctx, self, ts);
}

/* Requests are told apart by their timestamp, so it is above that of the pin. */
Status delegated_exact_snapshot(Ctx *ctx, RemoteTxn *self, Timestamp *ts)
{
    Status st = OK;
    Delegated *delegated = &self->delegated;

    TRY(remote_enter_briefly(ctx, self));
    TRY(remote_settle_batch(ctx, self));
    TRY(delegated_await_renewal(ctx, self));
    bool has_lease = delegated_is_current(self);
    if (has_lease)
        TRY(ask_under_lease(ctx, self, ts));
    if (!has_lease || !delegated_is_current(self)) {
        TRY(check_vouched(ctx, self));
        TRY(delegated_catch_up(ctx, self, ts));
    }
    Timestamp pin_ts = txn_profile(self->txn).snapshot->cluster_ts, read_ts = delegated->read_ts;
    *ts = MAX(MAX(*ts, read_ts), pin_ts + 1);
    if (has_several_snapshots(self) || !delegated->exact_ts)
        delegated->exact_ts = *ts;
    shard_raise(&self->coordinator->holder->floor_ts, *ts);
done:
    return remote_leave(self, st);
}

// --- beginning a statement ----------------------------------------------------------------------

Timestamp delegated_next_snapshot(RemoteTxn *self)
{
    Holder *holder = self->coordinator->holder;
    Timestamp local_ts = self->coordinator->service->local_ts;

    mutex_lock(&holder->mutex);
    Timestamp ts = holder_now_locked(holder);
    mutex_unlock(&holder->mutex);
    ts = MAX(ts, local_ts);
    ts += ts == self->delegated.exact_ts;
    shard_raise(&holder->floor_ts, ts);
    self->delegated.statements_count++;
    return ts;
}

static Status begin_plain(Ctx *ctx, RemoteTxn *self)
{
    Holder *holder = self->coordinator->holder;
    Delegated *delegated = &self->delegated;
    const DelegatedStatement *statement = &delegated->statement;

    delegated->statements_count++;
    delegated->is_fixed = delegated->is_exact = delegated->leader_ts != 0;
    if (delegated->leader_ts) {
        Timestamp pinned_ts = txn_profile(self->txn).snapshot->read_ts;

        delegated->read_ts = MAX(delegated->leader_ts, pinned_ts);
        shard_raise(&holder->floor_ts, delegated->leader_ts);
        return OK;
    }
    if (delegated->retry_ts) {
        delegated->is_exact = true;
        return fix(ctx, self, delegated->retry_ts);
    }
    mutex_lock(&holder->mutex);
    delegated->read_ts = holder_now_locked(holder);
    mutex_unlock(&holder->mutex);
    Status st = check_definitions(ctx, self);
    if (st == OK && statement->relations_count && (!statement->can_retry || delegated->was_behind))
        st = ask_for_time(ctx, self);
    return st;
}

/* `read_ts` stays at the oldest of the snapshots, for the horizon. */
static Status begin_with_routines(Ctx *ctx, RemoteTxn *self, Timestamp *ts)
{
    Status st = OK;
    Delegated *delegated = &self->delegated;

    /* It does not use the snapshot that was just taken, so the sets' checks of its own still hold.
     */
    if (delegated->statement.inherits)
        delegated->statements_count--;
    if (!delegated->statement.is_nested) {
        *ts = delegated_next_snapshot(self);
        delegated->read_ts = delegated->retry_ts ? delegated->retry_ts : *ts;
        delegated->is_fixed = true;
        delegated->is_exact = false;
        delegated->behind_count = delegated->was_behind ? delegated->behind_count : 0;
        delegated->was_behind |=
            delegated->statement.relations_count && !delegated->statement.can_retry;
    }
    Timestamp continues_ts = delegated->statement.continues_ts;
    if (delegated->retry_ts) {
        delegated->exact_ts = delegated->retried_ts = *ts = delegated->retry_ts;
    } else if (continues_ts && continues_ts == delegated->retried_ts) {
        /* The wait lay in the rest of the statement, so that is what must keep the snapshot. */
        delegated->exact_ts = *ts = continues_ts;
    } else if (delegated->was_behind ||
               (continues_ts && (delegated->has_waited || delegated->behind_count))) {
        TRY(exact_time_ask(ctx, self, ts));
        delegated->exact_ts = *ts;
        shard_raise(&self->coordinator->holder->floor_ts, *ts);
    }
    if (delegated->was_behind && !delegated->statement.is_nested) {
        delegated->read_ts = *ts;
        delegated->is_exact = true;
    }
    TRY(check_definitions(ctx, self));
done:
    return st;
}

/* The snapshot can wait while the statement may still move to the node of its rows. */
static Status begin_repeatable(Ctx *ctx, RemoteTxn *self)
{
    const DelegatedStatement *statement = &self->delegated.statement;
    bool may_wait =
        txn_offers_route(self->txn) && (statement->relations_count || statement->nests_snapshots);

    return self->delegated.is_fixed || may_wait ? check_definitions(ctx, self)
                                                : read_time_fix(ctx, self);
}

Status delegated_begin_statement(Ctx *ctx, RemoteTxn *self, const DelegatedStatement *statement,
                                 Timestamp *ts)
{
    Status st = OK;

    TRY(remote_enter_briefly(ctx, self));
    self->delegated.statement = *statement;
    self->delegated.has_waited &= statement->is_nested || self->delegated.was_behind;
    if (!statement->is_nested)
        self->delegated.waited_ts = self->delegated.retried_ts = 0;
    if (!self->delegated.was_behind)
        self->delegated.retry_ts = 0;
    if (!has_several_snapshots(self) && !statement->is_nested)
        self->delegated.exact_ts = 0;
    if (has_one_snapshot(self))
        st = begin_repeatable(ctx, self);
    else
        st = statement->nests_snapshots ? begin_with_routines(ctx, self, ts)
                                        : begin_plain(ctx, self);
    self->delegated.was_behind &= st == STATUS_TO_POOL;
done:
    return remote_leave(self, st);
}

// --- reading ------------------------------------------------------------------------------------

/* Snapshots that are taken after a wait are at or above `waited_ts`. */
static Status retry_behind(Ctx *ctx, RemoteTxn *self, Timestamp ts)
{
    Delegated *delegated = &self->delegated;
    bool inherits = delegated->statement.inherits;

    if (has_several_snapshots(self) &&
        ++delegated->behind_count > (inherits ? INHERITED_BEHIND_MAX : BEHIND_MAX))
        return txn_move(ctx, self->txn, 0);
    delegated->was_behind = true;
    delegated->retry_ts = ts < delegated->waited_ts ? delegated->waited_ts : 0;
    return inherits ? txn_ask_for_retry(ctx, self->txn) : STATUS_RETRY;
}

/* Otherwise `ts` stands for the statement's or the transaction's one snapshot. */
static bool is_own_snapshot(const RemoteTxn *self, Timestamp ts)
{
    Timestamp exact_ts = self->delegated.exact_ts;

    return has_several_snapshots(self) || (exact_ts && ts >= exact_ts);
}

static bool is_exact(const RemoteTxn *self, Timestamp ts)
{
    const Delegated *delegated = &self->delegated;

    if (!has_several_snapshots(self))
        return delegated->is_exact || is_own_snapshot(self, ts);
    return ts == delegated->exact_ts || (delegated->is_exact && ts == delegated->read_ts);
}

Status read_time_note_wait(Ctx *ctx, RemoteTxn *self)
{
    Status st = OK;
    Delegated *delegated = &self->delegated;
    Timestamp snapshot_ts = txn_profile(self->txn).snapshot->cluster_ts;
    Timestamp ts = self->coordinator->holder->floor_ts, read_ts = delegated->read_ts;

    if (has_several_snapshots(self))
        read_ts = snapshot_ts;
    if (has_one_snapshot(self) || !txn_waits_in_place(self->txn) || is_exact(self, snapshot_ts) ||
        read_ts < delegated->waited_ts)
        return OK;
    ts = MAX(ts, read_ts + 1);
    TRY(exact_time_ask(ctx, self, &ts));
    shard_raise(&self->coordinator->holder->floor_ts, ts);
    delegated->waited_ts = ts;
    if (!delegated->is_fixed && delegated_is_current(self)) { /* it has read nothing yet */
        delegated->read_ts = ts;
        delegated->is_fixed = delegated->is_exact = true;
    }
done:
    return st;
}

Status read_time_prepare(Ctx *ctx, RemoteTxn *self, ReadSpread spread, Timestamp ts)
{
    if (self->role != REMOTE_DELEGATED || has_one_snapshot(self))
        return read_time_fix(ctx, self);
    if (is_exact(self, ts) || spread == READ_ONE_SET)
        return OK;
    if (!self->delegated.is_fixed)
        return ask_for_time(ctx, self);
    return spread == READ_UNCHECKED
               ? retry_behind(ctx, self, has_several_snapshots(self) ? ts : self->delegated.read_ts)
               : OK;
}

void read_time_stamp(const RemoteTxn *self, SetId set, SetHeader *header)
{
    const Delegated *delegated = &self->delegated;
    const RemoteBranch *branch = self->branches[set];

    if (self->role == REMOTE_REPLICA_READER)
        header->flags |= HEADER_ANY_REPLICA;
    if (self->role != REMOTE_DELEGATED)
        return;
    header->flags |= HEADER_DELEGATED;
    header->home_term = delegated->claim.term;
    header->owner = delegated->claim.number;
    bool needs_no_check = is_exact(self, header->read_ts);
    if (!is_own_snapshot(self, header->read_ts))
        header->read_ts = delegated->read_ts;
    if (needs_no_check || (branch && branch->checked_in == delegated->statements_count &&
                           branch->checked_ts == header->read_ts))
        return;
    header->flags |= HEADER_LATEST | (has_several_snapshots(self) ? HEADER_HAS_LOCAL : 0);
}

Status read_time_accept_reply(Ctx *ctx, RemoteTxn *self, SetCall *call)
{
    Status st = OK;
    Delegated *delegated = &self->delegated;
    Timestamp ts = bytes_take_u64(&call->call.reply);

    TRY(call_check(ctx, &call->call.reply));
    if (self->role != REMOTE_DELEGATED || !(call->flags & HEADER_LATEST))
        return OK;
    if (!delegated->is_fixed)
        TRY(fix(ctx, self, ts));
    Timestamp asked_ts = has_several_snapshots(self) ? call->read_ts : delegated->read_ts;
    if (ts != asked_ts)
        return retry_behind(ctx, self, asked_ts);
    RemoteBranch *branch = remote_branch(self, call->set);
    branch->checked_in = delegated->statements_count;
    branch->checked_ts = ts;
done:
    return st;
}

Status read_time_accept(Ctx *ctx, RemoteTxn *self)
{
    Status st = OK;

    for (SetId set = 1; st == OK && set <= self->last_set; set++) {
        if (self->branches[set] && self->branches[set]->has_replied)
            st = read_time_accept_reply(ctx, self, self->branches[set]->call);
    }
    return st;
}
