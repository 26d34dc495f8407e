// SPDX-License-Identifier: Apache-2.0
//
// Calls about a set's pieces as a whole: their sizes, VACUUM, and what they leave behind.
// The calls are listed in rpc/calls.def.
#include "features/retention/retention.h"
#include "monitor/replication.h"
#include "node/piece.h"
#include "shard/set/participant.h"
#include "storage/compaction/storage_vacuum.h"
#include "storage/relation_bytes.h"

Status upkeep_serve_settle(Ctx *ctx, Served *call)
{
    Status st = OK;
    Storage *storage = call->participant->node->storage;

    ctx->cancel = &call->participant->is_stopping;
    shard_raise(&call->service->horizon, bytes_take_u64(&call->body));
    while (call->body.rest.len >= sizeof(RelationId))
        TRY(storage_settle(ctx, storage, bytes_take_u32(&call->body)));
    TRY(storage_vacuum(ctx, storage));
done:
    return st;
}

static Status put_size(Ctx *ctx UNUSED, void *arg, Str key, Str row)
{
    Served *call = arg;
    RelationId piece = bytes_take_u32(&(ByteReader){.rest = key});
    StorageTiers tiers;

    storage_relation_tiers(call->participant->node->storage, piece, &tiers);
    uint64_t bytes = storage_relation_bytes(call->participant->node->storage, piece);
    bytes_put_u32(call->reply, piece);
    bytes_put_u32(call->reply, piece_row_relation(row));
    bytes_put_u64(call->reply, MAX(tiers.memory.rows, tiers.store.rows));
    bytes_put_u64(call->reply, bytes - MIN(bytes, tiers.files.bytes));
    bytes_put_u64(call->reply, tiers.files.rows);
    bytes_put_u64(call->reply, tiers.files.bytes);
    return OK;
}

Status upkeep_serve_measure(Ctx *ctx, Served *call)
{
    return rows_each(ctx, call->participant->node->storage,
                     &(KeyPlace){.relation = RELATION_SHARD_PIECES}, put_size, call);
}

static Status note_row(Ctx *ctx UNUSED, void *found, Str key UNUSED, Str row UNUSED)
{
    *(bool *)found = true;
    return STATUS_ENOUGH;
}

Status upkeep_serve_leftovers(Ctx *ctx, Served *call)
{
    static const RelationId kept[] = {RELATION_JOURNAL, RELATION_AUDIT, RELATION_SHARD_OUTCOMES,
                                      RELATION_SHARD_PREPARES};
    Status st = OK;
    Participant *self = call->participant;
    ReplicationLink *archive = &node_replication(self->node)->archive;
    Timestamp ts = bytes_take_u64(&call->body);

    mutex_lock(&archive->mutex);
    bool has_leftovers = archive->state && archive->commit_ts < ts;
    mutex_unlock(&archive->mutex);
    has_leftovers |= call->service->standby_ts && call->service->standby_ts < ts;
    for (size_t i = 0; ts && !has_leftovers && i < ARRAY_COUNT(kept); i++)
        TRY(rows_each(ctx, self->node->storage, &(KeyPlace){.relation = kept[i]}, note_row,
                      &has_leftovers));
    mutex_lock(&self->mutex);
    for (const Branch *branch = self->branches; branch; branch = branch->next)
        has_leftovers |=
            branch != call->branch && (branch->is_in_call || branch->backup || branch->number);
    bytes_put_u8(call->reply, has_leftovers);
    for (const OrderEntry *entry = self->order.entries; entry; entry = entry->next)
        bytes_put_u8(call->reply, (uint8_t)txn_name_anchor(entry->name));
    for (SetId log = 1; log < SETS_MAX; log++) {
        if (self->listings[log].exists)
            bytes_put_u8(call->reply, (uint8_t)log);
    }
    mutex_unlock(&self->mutex);
done:
    return st;
}

static Status trim(Ctx *ctx, Served *call, bool is_of_audit)
{
    Status st = OK;
    Participant *self = call->participant;
    Timestamp floor_ts = bytes_take_u64(&call->body), ts;
    _Atomic bool *is_trimming = is_of_audit ? &self->is_trimming_audit : &self->is_trimming;
    JournalMeter *meter = is_of_audit ? &self->audit : &self->journal;

    if (atomic_exchange(is_trimming, true)) /* an earlier call is still at it */
        return storage_leader_changed(ctx);
    WriteSet *deletions = writeset_new();
    meter->is_of_audit = is_of_audit;
    ctx->cancel = &self->is_stopping;
    while ((st = journal_trim(ctx, self->node->storage, meter, floor_ts, deletions)) == OK &&
           !writeset_is_empty(deletions))
        TRY(participant_write(ctx, self, deletions, NULL, &ts));
done:
    if (st != OK)
        *meter = (JournalMeter){0};
    bytes_put_u64(call->reply, meter->bytes);
    *is_trimming = false;
    writeset_free(deletions);
    return st;
}

Status upkeep_serve_trim(Ctx *ctx, Served *call)
{
    return trim(ctx, call, false);
}

Status upkeep_serve_trim_audit(Ctx *ctx, Served *call)
{
    return trim(ctx, call, true);
}

/* The request follows whatever the set may still install at or below its timestamp. */
Status upkeep_serve_erase(Ctx *ctx, Served *call)
{
    Status st = OK;
    Participant *self = call->participant;
    Timestamp erase_ts = bytes_take_u64(&call->body), ts;
    WriteSet *set = writeset_new();

    ctx->cancel = &self->is_stopping;
    TRY(call_check(ctx, &call->body));
    TRY(erase_put_request(ctx, self->node->storage, (EraseRequest){.ts = erase_ts}, set));
    TRY(participant_write(ctx, self, set, NULL, &ts));
    TRY(storage_wait_durable(ctx, self->node->storage, ts));
done:
    writeset_free(set);
    return st;
}
