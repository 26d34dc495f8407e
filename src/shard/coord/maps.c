// SPDX-License-Identifier: Apache-2.0
//
// The shard maps of one transaction. Readers use the map of their snapshot and take no lock; the
// old piece of a shard stays until the horizon has passed its move. Writers lock the newest map.
#include "shard/coord/map_cache.h"
#include "shard/coord/remote_txn.h"
#include "txn/lock.h"

MapEntry *maps_entry(RemoteTxn *self, RelationId relation)
{
    MapEntry *entry = u64map_get(self->maps, relation);

    if (!entry) {
        entry = scope_new(self->scope, MapEntry);
        u64map_put(self->maps, relation, entry);
    }
    return entry;
}

void maps_forget(RemoteTxn *self)
{
    uint64_t relation;
    void *entry;

    for (uint32_t at = 0; u64map_next(self->maps, &at, &relation, &entry);) {
        ((MapEntry *)entry)->seen_ts = 0;
        ((MapEntry *)entry)->locked = NULL;
    }
}

static Status load(Ctx *ctx, RemoteTxn *self, RelationId relation, Timestamp ts,
                   const ShardMap **out)
{
    Status st = OK;
    const MapEntry *entry = maps_entry(self, relation);
    const ShardMap *known = entry->seen ? entry->seen : entry->locked;
    Snapshot snapshot = {.read_ts = ts,
                         .own = txn_profile(self->txn).writes,
                         .view = storage_view_pin(self->coordinator->node->storage)};
    const ShardMap *map = NULL;
    bool found;
    Str row;

    TRY(table_get(ctx, self->scratch, &snapshot, RELATION_SHARD_MAP, relation_key(&relation), &row,
                  &found));
    bool is_known = found && known && str_equal(known->encoded, row);
    if (found && !is_known)
        TRY(map_cache_decode(ctx, self->coordinator->maps, self->scope, relation, row, &map));
    *out = is_known ? known : map;
done:
    storage_view_unpin(snapshot.view);
    return st;
}

Status maps_at_snapshot(Ctx *ctx, RemoteTxn *self, const Snapshot *snapshot, RelationId relation,
                        const ShardMap **out)
{
    Status st = OK;
    MapEntry *entry = maps_entry(self, relation);

    if (entry->seen_ts != snapshot->read_ts)
        TRY(load(ctx, self, relation, snapshot->read_ts, &entry->seen));
    bool is_younger = !entry->seen; /* than the snapshot */
    entry->seen_ts = 0;
    if (is_younger)
        TRY(load(ctx, self, relation, TIMESTAMP_MAX, &entry->seen));
    if (!entry->seen)
        return remote_table_unreachable(ctx);
    const ShardMap *newest = entry->seen;
    if (newest->origin == MAP_FILLING) /* until it is filled, only its filler knows the relation */
        TRY(load(ctx, self, relation, TIMESTAMP_MAX, &newest));
    if (!newest ||
        (newest->origin == MAP_FILLED && (is_younger || entry->seen->origin == MAP_FILLING)))
        return maps_moved(ctx, self);
    entry->seen_ts = snapshot->read_ts;
    *out = entry->seen;
done:
    return st;
}

Status maps_of_reads(Ctx *ctx, RemoteTxn *self, RelationId relation, const ShardMap **out)
{
    *out = maps_entry(self, relation)->seen;
    return *out ? OK : load(ctx, self, relation, txn_profile(self->txn).snapshot->read_ts, out);
}

Status maps_lock(Ctx *ctx, RemoteTxn *self, RelationId relation, const ShardMap **out)
{
    Status st = OK;
    MapEntry *entry = maps_entry(self, relation);
    LockTag tag = {.kind = LOCK_BULK, .object = relation};
    bool is_granted;

    if (!entry->locked || entry->locked_releases != txn_releases(self->txn)) {
        TRY(txn_lock_here(ctx, self->txn, &tag, BULK_INTENT, 0, &is_granted));
        if (!is_granted && shard_on_event_loop())
            return shard_to_pool(ctx);
        if (!is_granted) {
            remote_block(self);
            TRY(txn_lock_here(ctx, self->txn, &tag, BULK_INTENT, INT64_MAX, &is_granted));
        }
        TRY(load(ctx, self, relation, TIMESTAMP_MAX, &entry->locked));
        entry->locked_releases = txn_releases(self->txn);
    }
    *out = entry->locked;
done:
    return st;
}

Status maps_put(Ctx *ctx, RemoteTxn *self, RelationId relation, const ShardMap *map)
{
    StrBuf row = {0};

    self->has_changed_maps = true;
    maps_forget(self);
    if (!map)
        return txn_delete_unlocked(ctx, self->txn, RELATION_SHARD_MAP, relation_key(&relation));
    shard_map_encode(&row, map);
    Status st = txn_put_unlocked(ctx, self->txn, RELATION_SHARD_MAP, relation_key(&relation),
                                 strbuf_str(&row));
    strbuf_free(&row);
    return st;
}

/* *out stays 0 if the relation's creator has not committed. */
static Status find_set_leader(Ctx *ctx, Coordinator *self, RelationId relation, uint32_t slot,
                              NodeId *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "shard map");
    const ShardMap *map;
    bool found;
    Str row;

    TRY(rows_get(ctx, scope, self->node->storage,
                 &(KeyPlace){RELATION_SHARD_MAP, relation_key(&relation)}, &row, &found));
    if (!found)
        goto done;
    TRY(map_cache_decode(ctx, self->maps, scope, relation, row, &map));
    SetId set = shard_map_at_slot(map, slot)->set;
    if (!self->service->is_down[set])
        *out = self->leaders[set];
done:
    scope_close(scope);
    return st;
}

Status maps_find_leader(Ctx *ctx, void *coordinator, RelationId relation, uint32_t slot,
                        ShardLeader *out)
{
    Coordinator *self = coordinator;
    ClusterView view = shard_home_view(self->service);
    NodeId node = relation_is_sharded(relation) ? 0 : view.leader;
    Status st =
        relation_is_sharded(relation) ? find_set_leader(ctx, self, relation, slot, &node) : OK;

    *out = (ShardLeader){.is_this_node = node == view.self};
    if (out->is_this_node || (node && cluster_is_reachable(*self->service->home, node)))
        out->node = node;
    return st;
}

Status maps_moved(Ctx *ctx, const RemoteTxn *self)
{
    if (txn_isolation(self->txn) == ISOLATION_READ_COMMITTED)
        return STATUS_RETRY;
    error_raise(ctx, E_SERIALIZATION_FAILURE,
                "could not serialize access due to a concurrent shard move");
    error_hint(ctx, "The transaction might succeed if retried.");
    return E_SERIALIZATION_FAILURE;
}
