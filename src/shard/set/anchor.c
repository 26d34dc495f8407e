// SPDX-License-Identifier: Apache-2.0
//
// A set as the anchor of two-phase commits: the other participants prepare under the name of its
// branch, which then commits with the record among its writes (SHARD-6). A push is a snapshot read
// of that record. tests/shard/anchor.pml is the model.
#include "shard/coord/coordinator.h"
#include "shard/set/participant.h"

TxnName anchor_name(const Participant *self, uint64_t branch_number)
{
    return txn_name_anchored(self->set, self->term, branch_number);
}

void anchor_note_locked(Participant *self, const TxnName *name, Timestamp ts)
{
    RecentOutcome *slot = &self->outcomes[self->outcomes_count++ % RECENT_OUTCOMES];

    self->outcomes_after_ts = MAX(self->outcomes_after_ts, name ? slot->ts : ts);
    *slot = name ? (RecentOutcome){*name, ts} : (RecentOutcome){0};
}

void anchor_put_news(Participant *self, Timestamp durable_ts, StrBuf *out)
{
    mutex_lock(&self->mutex);
    bytes_put_u64(out, self->outcomes_after_ts);
    for (const RecentOutcome *slot = self->outcomes; slot < self->outcomes + RECENT_OUTCOMES;
         slot++) {
        if (slot->ts <= self->outcomes_after_ts)
            continue;
        strbuf_append_str(out, txn_name_key(&slot->name));
        bytes_put_u8(out, slot->ts <= durable_ts ? OUTCOME_COMMITTED : OUTCOME_OPEN);
        bytes_put_u64(out, slot->ts);
    }
    mutex_unlock(&self->mutex);
}

// --- pushes -------------------------------------------------------------------------------------

/* A branch keeps its number until its record is installed, or is part of a prepared transaction. */
static bool is_open(Participant *self, const KeyPlace *record)
{
    bool is_found = false;

    mutex_lock(&self->mutex);
    for (const Branch *branch = self->branches; branch && !is_found; branch = branch->next) {
        TxnName name = anchor_name(self, branch->number);
        is_found = str_equal(txn_name_key(&name), record->key);
    }
    is_found = is_found || participant_is_pending_locked(self, TIMESTAMP_MAX, record, 1);
    mutex_unlock(&self->mutex);
    return is_found;
}

static Status answer(Ctx *ctx, Served *call, const KeyPlace *record, Timestamp wanted_ts,
                     Timestamp bound_ts)
{
    Participant *self = call->participant;
    Outcome outcome = is_open(self, record) ? OUTCOME_OPEN : OUTCOME_ABORTED;

    if (txn_name_is_before(anchor_name(self, UINT64_MAX),
                           txn_name_decode(&(ByteReader){.rest = record->key})))
        return storage_leader_changed(ctx);
    return outcomes_answer(ctx, self->node->storage, record->key, (PushAnswer){outcome, bound_ts},
                           wanted_ts, call->reply);
}

Status anchor_serve_push(Ctx *ctx, Served *call)
{
    Status st = OK;
    Participant *self = call->participant;
    Timestamp wanted_ts = bytes_take_u64(&call->body),
              last_ts = storage_installed_ts(self->node->storage);
    Timestamp read_ts = MAX(wanted_ts, last_ts) + ORDER_ROOM;
    ARRAY(KeyPlace) records = {0};

    while (call->body.rest.len && !call->body.bad)
        array_push(call->scope, &records,
                   (KeyPlace){RELATION_SHARD_OUTCOMES, bytes_take(&call->body, sizeof(TxnName))});
    TRY(call_check(ctx, &call->body));
    TRY(participant_await_installed(ctx, self, read_ts, records.data, records.count));
    for (uint32_t i = 0; i < records.count; i++)
        TRY(answer(ctx, call, &records.data[i], wanted_ts, read_ts + 1));
done:
    return st;
}

static Status relay(Ctx *ctx, Served *call, CallKind kind)
{
    Status st = OK;
    SetId anchor = bytes_take_u32(&call->body);

    call->body.bad |= !set_id_is_valid(anchor);
    TRY(call_check(ctx, &call->body));
    SetCall *relayed = set_call_new(call->scope, call->coordinator, anchor);
    strbuf_append_str(set_call_begin(relayed, kind, (SetHeader){0}), call->body.rest);
    TRY(set_call_run(ctx, relayed));
    strbuf_append_str(call->reply, relayed->call.reply.rest);
done:
    return st;
}

Status anchor_serve_relay(Ctx *ctx, Served *call)
{
    return relay(ctx, call, CALL_PUSH_ANCHOR);
}

Status anchor_serve_relay_recover(Ctx *ctx, Served *call)
{
    return relay(ctx, call, CALL_RECOVER);
}

// --- collecting ---------------------------------------------------------------------------------

Status anchor_collect_locked(Ctx *ctx, Participant *self, TxnName *from)
{
    uint64_t oldest = self->branches_count + 1;
    Timestamp ts;

    for (const Branch *branch = self->branches; branch; branch = branch->next) {
        uint64_t number = branch->number;
        oldest = number ? MIN(oldest, number) : oldest;
    }
    bool may_gain_old = participant_is_pending_locked(
        self, TIMESTAMP_MAX, &(KeyPlace){.relation = RELATION_SHARD_OUTCOMES}, 1);
    TxnName kept = may_gain_old ? *from : anchor_name(self, oldest);
    mutex_unlock(&self->mutex);
    WriteSet *deletions = writeset_new();
    Status st =
        outcomes_find_obsolete(ctx, self->service, self->node->storage, from, &kept, deletions);
    if (st == OK && !writeset_is_empty(deletions))
        st = participant_write(ctx, self, deletions, NULL, &ts);
    if (st == OK)
        *from = kept;
    writeset_free(deletions);
    mutex_lock(&self->mutex);
    return st;
}
