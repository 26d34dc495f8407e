// SPDX-License-Identifier: Apache-2.0
//
// Moves a follower's transaction to the leader between two statements. Its rows and row locks stay
// in the sets, where the leader's channels take the branches over from the follower's.
#include "shard/delegate/delegate.h"

Timestamp transfer_depart(RemoteTxn *self, StrBuf *out)
{
    uint64_t relation;
    void *entry;
    StrBuf state = {0}, locks = {0};

    if (self->arrival.len) { /* the client's node passes it on */
        bytes_put_str(out, self->arrival);
        return 0;
    }
    remote_collect_quietly(self);
    remote_unblock(self);
    bool has_snapshot =
        txn_isolation(self->txn) != ISOLATION_READ_COMMITTED && self->delegated.is_fixed;
    Claim claim = self->delegated.claim;
    delegated_list_locks(self, &locks);
    claim.locks = strbuf_str(&locks);
    claim_encode(&state, &claim);
    strbuf_free(&locks);
    bytes_put_u8(&state, self->has_lost_branch);
    for (uint32_t at = 0; u64map_next(self->maps, &at, &relation, &entry);) {
        if (((const MapEntry *)entry)->writes_count)
            bytes_put_u32(&state, (RelationId)relation);
    }
    bytes_put_u32(&state, 0);
    for (SetId set = 1; set <= self->last_set; set++) {
        const RemoteBranch *branch = self->branches[set];
        if (!branch)
            continue;
        ASSERT(branch->certain_bytes == branch->ops.len);
        bytes_put_u32(&state, set);
        bytes_put_u32(&state, branch->call->call.is_open ? branch->call->call.node : 0);
        bytes_put_u64(&state, branch->first_write);
        bytes_put_u64(&state, branch->last_op);
        bytes_put_str(&state, strbuf_str(&branch->ops));
    }
    bytes_put_str(out, strbuf_str(&state));
    strbuf_free(&state);
    self->txn = NULL;
    return has_snapshot ? self->delegated.read_ts : 0;
}

void transfer_arrive(RemoteTxn *self, ByteReader *state)
{
    self->arrival = str_copy(self->scope, bytes_take_str(state));
    self->has_lost_branch = true; /* until it is adopted */
}

static bool adopt_branch(Ctx *ctx, RemoteTxn *self, const Claim *claim, ByteReader *state)
{
    SetId set = bytes_take_u32(state);
    NodeId node = bytes_take_u32(state);

    if (!set_id_is_valid(set))
        return false;
    RemoteBranch *branch = remote_branch(self, set);
    branch->first_write = bytes_take_u64(state);
    branch->last_op = bytes_take_u64(state);
    strbuf_append_str(&branch->ops, bytes_take_str(state));
    branch->certain_bytes = branch->ops.len;
    if (node == 0)
        return true;
    set_call_begin(branch->call, CALL_ADOPT,
                   (SetHeader){.pid = claim->pid, .owner = claim->number});
    branch->call->is_pending = false;
    remote_block(self);
    call_send(&branch->call->call, node);
    return call_receive(ctx, &branch->call->call) == CALL_OK;
}

Status transfer_adopt(Ctx *ctx, RemoteTxn *self, bool has_snapshot)
{
    Grantor *grantor = self->coordinator->grantor;
    ByteReader state = {.rest = self->arrival};
    Claim claim;

    mutex_lock(&self->mutex);
    mutex_lock(&grantor->mutex);
    bool is_whole = has_snapshot && self->coordinator->is_leading && self->role == REMOTE_LEADER &&
                    claim_decode(&state, &claim) && !bytes_take_u8(&state) &&
                    proxies_take_locks_locked(grantor, &claim, txn_lock_owner(self->txn));
    mutex_unlock(&grantor->mutex);
    for (RelationId relation; is_whole && (relation = bytes_take_u32(&state)) != 0;)
        maps_entry(self, relation)->writes_count = 1;
    while (is_whole && state.rest.len && !state.bad)
        is_whole = adopt_branch(ctx, self, &claim, &state);
    self->has_lost_branch = !is_whole || state.bad;
    self->may_have_journaled = true; /* the state does not tell */
    self->arrival.len = 0;
    error_clear(ctx);
    return remote_leave(self, self->has_lost_branch ? storage_leader_changed(ctx) : OK);
}
