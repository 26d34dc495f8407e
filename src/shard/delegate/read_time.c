// SPDX-License-Identifier: Apache-2.0
//
// The timestamp of a follower's statement, which must be at or above every acknowledged commit in
// the sets that it reads. A statement that can be retried lets its first set choose, and is retried
// if a later set is ahead. Any other asks first: the leader, or its sets if they are nearer.
#include "shard/delegate/delegate.h"

static Status fix(RemoteTxn *self, Timestamp ts)
{
    Holder *holder = self->coordinator->holder;

    mutex_lock(&holder->mutex);
    bool is_covered = delegated_is_covered_locked(self);
    mutex_unlock(&holder->mutex);
    if (!is_covered) /* a definition may have changed at or below `ts` */
        return STATUS_RETRY;
    shard_raise(&holder->floor_ts, ts);
    self->delegated.read_ts = ts;
    self->delegated.is_fixed = true;
    return OK;
}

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
    if (!are_near) {
        call_begin(&self->delegated.call, CALL_CLOCK);
        TRY(delegated_call(ctx, self, NULL));
        Timestamp clock_ts = bytes_take_u64(&self->delegated.call.reply);
        ts = MAX(ts, clock_ts);
    }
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
    TRY(fix(self, ts));
done:
    return st;
}

Status delegated_begin_statement(Ctx *ctx, RemoteTxn *self, const DelegatedStatement *statement)
{
    Status st = OK;
    Holder *holder = self->coordinator->holder;
    Delegated *delegated = &self->delegated;
    Timestamp pinned_ts = txn_profile(self->txn).snapshot->read_ts;

    TRY(remote_enter(ctx, self));
    delegated->statement = *statement;
    delegated->statements_count++;
    delegated->is_fixed = delegated->is_exact = delegated->leader_ts != 0;
    if (delegated->leader_ts) {
        delegated->read_ts = MAX(delegated->leader_ts, pinned_ts);
        shard_raise(&holder->floor_ts, delegated->leader_ts);
        goto done;
    }
    mutex_lock(&holder->mutex);
    delegated->read_ts = holder_now_locked(holder);
    st = delegated_is_covered_locked(self) ? OK : STATUS_RETRY;
    mutex_unlock(&holder->mutex);
    if (st == OK && statement->relations_count && (!statement->can_retry || delegated->was_behind))
        st = ask_for_time(ctx, self);
    delegated->was_behind = false;
done:
    return remote_leave(self, st);
}

Status read_time_prepare(Ctx *ctx, RemoteTxn *self, ReadSpread spread)
{
    Delegated *delegated = &self->delegated;

    if (self->role != REMOTE_DELEGATED || delegated->is_exact || spread == READ_ONE_SET)
        return OK;
    if (!delegated->is_fixed)
        return ask_for_time(ctx, self);
    delegated->was_behind |= spread == READ_UNCHECKED;
    return spread == READ_UNCHECKED ? STATUS_RETRY : OK;
}

void read_time_stamp(const RemoteTxn *self, SetId set, SetHeader *header)
{
    const Delegated *delegated = &self->delegated;

    if (self->role == REMOTE_REPLICA_READER)
        header->flags |= HEADER_ANY_REPLICA;
    if (self->role != REMOTE_DELEGATED)
        return;
    header->flags |= HEADER_DELEGATED;
    header->home_term = delegated->claim.term;
    header->owner = delegated->claim.number;
    header->read_ts = delegated->read_ts;
    if (!delegated->is_exact &&
        (!self->branches[set] || self->branches[set]->checked_in != delegated->statements_count))
        header->flags |= HEADER_LATEST;
}

Status read_time_accept_reply(Ctx *ctx, RemoteTxn *self, SetId set, ByteReader *reply)
{
    Status st = OK;
    Delegated *delegated = &self->delegated;
    Timestamp ts = bytes_take_u64(reply);

    TRY(call_check(ctx, reply));
    if (self->role != REMOTE_DELEGATED || delegated->is_exact)
        return OK;
    if (!delegated->is_fixed)
        TRY(fix(self, ts));
    delegated->was_behind |= ts != delegated->read_ts;
    if (delegated->was_behind)
        return STATUS_RETRY;
    remote_branch(self, set)->checked_in = delegated->statements_count;
done:
    return st;
}

Status read_time_accept(Ctx *ctx, RemoteTxn *self)
{
    Status st = OK;

    for (SetId set = 1; st == OK && set <= self->last_set; set++) {
        if (self->branches[set] && self->branches[set]->has_replied)
            st = read_time_accept_reply(ctx, self, set, remote_reply(self, set));
    }
    return st;
}
