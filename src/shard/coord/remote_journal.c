// SPDX-License-Identifier: Apache-2.0
//
// The sets' change journals. An entry stays in the set where it was written, whatever becomes of
// its rows' shards, so the journals of all sets are read.
#include "os/clock.h"
#include "shard/balance/move.h"
#include "shard/coord/remote_txn.h"
#include "storage/journal/journal.h"

#define TRIM_NS     (2000 * SHARD_MS_NS)
#define FOUNDING_NS (10000 * SHARD_MS_NS)

Status remote_journal(Ctx *ctx, RemoteTxn *self, const KeyPlace *near, const RowOp *op)
{
    Status st = OK;
    char key[sizeof(JournalKey) + 1];
    const ShardMap *map = NULL;
    RowOp routed = *op;

    TRY(remote_enter_briefly(ctx, self));
    TRY(writeset_check_size(ctx, op->key, op->row));
    TRY(maps_lock(ctx, self, near->relation, &map));
    ASSERT(map && op->key.len == sizeof(JournalKey));
    SetId set = shard_map_at_key(self->scratch, map, near->key)->set;
    memcpy(key, op->key.ptr, op->key.len);
    key[op->key.len] = (char)set;
    routed.key = str_make(key, sizeof key);
    remote_queue(self, set, &routed, txn_profile(self->txn).mark); /* undone with the row */
    self->may_have_journaled = true;
done:
    return remote_leave(self, st);
}

Status remote_store_audit(Ctx *ctx, RemoteTxn *self, const RowOp *op, bool *is_stored)
{
    Status st = OK;
    char key[sizeof(JournalKey) + 1];

    TRY(remote_enter_briefly(ctx, self));
    ASSERT(op->key.len == sizeof(JournalKey));
    memcpy(key, op->key.ptr, op->key.len);
    for (SetId set = 1; set <= self->last_set && !*is_stored; set++) {
        *is_stored = self->branches[set] && self->branches[set]->first_write;
        key[op->key.len] = (char)set;
        if (*is_stored)
            remote_put(self, set, op->relation, str_make(key, sizeof key), &op->row);
    }
done:
    return remote_leave(self, st);
}

bool remote_is_leading(void *arg)
{
    return ((const Coordinator *)arg)->is_leading;
}

typedef enum SetKinds { SETS_OF_SHARDS = 1, SETS_OF_RECORDS = 2 } SetKinds;

static uint32_t list_sets(Coordinator *coordinator, SetKinds kinds, RelationId relation,
                          Shard out[SETS_MAX])
{
    uint32_t count = 0;

    mutex_lock(&coordinator->mutex);
    for (SetId id = 1; id <= coordinator->table.last; id++) {
        const SetInfo *set = &coordinator->table.sets[id];

        if (set_may_have_rows(set) &&
            (kinds & (set->policy.is_log ? SETS_OF_RECORDS : SETS_OF_SHARDS)))
            out[count++] = (Shard){.set = id, .piece = relation};
    }
    mutex_unlock(&coordinator->mutex);
    return count;
}

RemoteScan *remote_scan_sets(const RemoteRead *request)
{
    Shard sets[SETS_MAX];
    uint32_t count = list_sets(snapshot_remote(request->snapshot)->coordinator, SETS_OF_SHARDS,
                               request->relation, sets);

    return count ? remote_scan_of(request, sets, count) : NULL;
}

static uint64_t trim(Coordinator *coordinator, CallKind kind, Timestamp floor_ts)
{
    Scope *scope = scope_open(NULL, "journals");
    Shard sets[SETS_MAX];
    SetCall *calls[SETS_MAX];
    uint32_t count = coordinator->is_leading
                         ? list_sets(coordinator, SETS_OF_SHARDS, RELATION_JOURNAL, sets)
                         : 0;
    uint64_t bytes = 0;
    Ctx ctx;

    ctx_init(&ctx);
    for (uint32_t i = 0; i < count; i++) {
        calls[i] = set_call_new(scope, coordinator, sets[i].set);
        calls[i]->call.deadline_ns = clock_mono_ns() + TRIM_NS;
        bytes_put_u64(set_call_begin(calls[i], kind, (SetHeader){0}), floor_ts);
        set_call_send(calls[i]);
    }
    for (uint32_t i = 0; i < count; i++)
        bytes += call_receive(&ctx, &calls[i]->call) == CALL_OK
                     ? bytes_take_u64(&calls[i]->call.reply)
                     : 0;
    ctx_free(&ctx);
    scope_close(scope);
    return bytes;
}

uint64_t remote_trim_journals(void *arg, Timestamp floor_ts)
{
    return trim(arg, CALL_TRIM, floor_ts);
}

void remote_trim_audit(void *arg, Timestamp floor_ts)
{
    trim(arg, CALL_TRIM_AUDIT, floor_ts);
}

/* Records hold rows. Those of all earlier commits must be deleted before the erasure's timestamp.
 */
static Status drain_logs(Ctx *ctx, Scope *scope, Coordinator *coordinator)
{
    Status st = OK;
    Shard logs[SETS_MAX];
    uint32_t count = list_sets(coordinator, SETS_OF_RECORDS, 0, logs);
    Timestamp ts = txn_manager_cluster_ts(coordinator->node->txns), drained_ts = ts;

    for (uint32_t i = 0; i < count; i++) {
        SetCall *call = set_call_new(scope, coordinator, logs[i].set);

        bytes_put_u64(set_call_begin(call, CALL_DRAIN, (SetHeader){0}), ts);
        TRY(set_call_run(ctx, call));
        Timestamp last_ts = bytes_take_u64(&call->call.reply);
        drained_ts = MAX(drained_ts, last_ts);
    }
    if (count)
        TRY(coordinator_tick(ctx, coordinator, drained_ts));
done:
    return st;
}

static bool has_founding_set(Coordinator *coordinator)
{
    bool has = false;

    mutex_lock(&coordinator->mutex);
    for (SetId id = 1; id <= coordinator->table.last; id++)
        has |= coordinator->table.sets[id].phase == SET_FOUNDING;
    mutex_unlock(&coordinator->mutex);
    return has;
}

/* A set that is being founded has no rows. But if it is older than the erasure and takes no part,
   later branches are reported as not erased. */
static Status choose_erasure_ts(Ctx *ctx, Coordinator *coordinator, Timestamp *ts)
{
    int64_t deadline_ns = clock_mono_ns() + FOUNDING_NS;

    for (;; coordinator_rest(coordinator, 10 * SHARD_MS_NS)) {
        *ts = txn_manager_cluster_ts(coordinator->node->txns);
        if (!has_founding_set(coordinator) || clock_mono_ns() > deadline_ns)
            return OK;
        if (ctx_check_cancel(ctx) != OK)
            return ctx->error.status;
    }
}

Status remote_erase_sets(Ctx *ctx, void *arg, Timestamp *ts, StrBuf *ids)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "erase");
    Coordinator *coordinator = arg;
    Shard sets[SETS_MAX];

    coordinator->erasures_count++;
    TRY(coordinator_check(ctx, arg));
    TRY(move_await_none(ctx, coordinator));
    TRY(drain_logs(ctx, scope, coordinator));
    TRY(choose_erasure_ts(ctx, coordinator, ts)); /* above what a move has just deleted */
    uint32_t count = list_sets(arg, SETS_OF_SHARDS | SETS_OF_RECORDS, RELATION_COMPLIANCE, sets);
    for (uint32_t i = 0; i < count; i++) {
        SetCall *call = set_call_new(scope, arg, sets[i].set);
        bytes_put_u64(set_call_begin(call, CALL_ERASE, (SetHeader){0}), *ts);
        TRY(set_call_run(ctx, call));
        bytes_put_u8(ids, (uint8_t)sets[i].set);
    }
done:
    coordinator->erasures_count--;
    scope_close(scope);
    return st;
}
