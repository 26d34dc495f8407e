// SPDX-License-Identifier: Apache-2.0
//
// Creating, changing and dropping the shards of a relation. These are ordinary writes of the
// statement's transaction: to the shard map here, and to the rows of the pieces in their sets.
#include "node/piece.h"
#include "shard/balance/placed.h"
#include "shard/coord/remote_txn.h"
#include "txn/lock.h"

void remote_new_pieces(RemoteTxn *self, Shard *shards, uint32_t count)
{
    Catalog *catalog = catalog_open(self->coordinator->node->catalogs, self->scratch, 0, self->txn);

    for (uint32_t i = 0; i < count; i++)
        shards[i].piece = catalog_new_relation_id(catalog);
}

static Status lock_placement(Ctx *ctx, RemoteTxn *self)
{
    bool is_granted;

    remote_block(self);
    return txn_lock_here(ctx, self->txn, &PLACEMENT_LOCK, BULK_INTENT, INT64_MAX, &is_granted);
}

void remote_drop_piece(RemoteTxn *self, SetId set, RelationId piece)
{
    remote_put(self, set, RELATION_DROPS, relation_key(&piece), &STR(""));
    remote_put(self, set, RELATION_SHARD_PIECES, relation_key(&piece), NULL);
}

Status remote_drop_pieces(Ctx *ctx, RemoteTxn *self, const Shard *shards, uint32_t count)
{
    Status st = OK;

    for (const Shard *shard = shards; shard < shards + count; shard++) {
        if (self->coordinator->service->is_down[shard->set]) {
            TRY(lock_placement(ctx, self));
            self->coordinator->may_have_orphans[shard->set] = true;
        } else {
            remote_drop_piece(self, shard->set, shard->piece);
        }
    }
done:
    return st;
}

/* The mover takes such shards to where they belong when their sets are back. */
static void avoid_sets_that_are_down(const ShardService *service, const SetTable *table,
                                     ShardMap *map)
{
    SetId others[SETS_MAX];
    uint32_t count = 0;

    for (SetId id = 1; id <= table->last; id++) {
        if (set_takes_shards(&table->sets[id]) && !service->is_down[id] &&
            shard_policy_equal(&table->sets[id].policy, &map->spec.policy))
            others[count++] = id;
    }
    for (uint32_t i = 0; count && i < map->count; i++) {
        if (service->is_down[map->shards[i].set])
            map->shards[i].set = others[i % count];
    }
}

static Status place(Ctx *ctx, RemoteTxn *self, const ShardCommand *command, const ShardMap *old)
{
    Status st = OK;
    const ShardMap *seen = NULL;
    StrBuf row = {0};
    ShardMap map;

    TRY(lock_placement(ctx, self));
    TRY(director_provide_sets(ctx, self->coordinator, &command->spec->policy));
    if (old) { /* from here on the transaction reads through the map that it writes */
        TRY(maps_at_snapshot(ctx, self, txn_profile(self->txn).snapshot, command->relation, &seen));
        if (seen->count != old->count ||
            memcmp(seen->shards, old->shards, old->count * sizeof(Shard)) != 0)
            TRY(maps_moved(ctx, self));
        map = *old;
    } else {
        const SetTable *table = coordinator_table(self->coordinator, self->scratch);
        const Catalog *catalog =
            catalog_open(self->coordinator->node->catalogs, self->scratch, 0, self->txn);
        SetId placed;

        TRY(placed_find_set(ctx, self->coordinator, catalog, command->spec, &placed));
        map = *shard_map_wanted(self->scratch, table, command->spec, placed);
        ASSERT(map.count > 0); /* SHARD-13 */
        avoid_sets_that_are_down(self->coordinator->service, table, &map);
        remote_new_pieces(self, map.shards, map.count);
    }
    map.version++;
    map.spec.shards = command->spec->shards;
    map.spec.policy = command->spec->policy;
    map.spec.database = command->spec->database;
    TRY(maps_put(ctx, self, command->relation, &map));
    piece_row_encode(&row, command->relation, command->table);
    for (uint32_t i = 0; i < map.count && (!old || command->table.len); i++)
        remote_put(self, map.shards[i].set, RELATION_SHARD_PIECES,
                   relation_key(&map.shards[i].piece), &(Str){row.ptr, row.len});
done:
    strbuf_free(&row);
    return st;
}

static Status settle(Ctx *ctx, RemoteTxn *self, const ShardMap *map)
{
    Status st = OK;
    bool is_new;

    remote_block(self);
    TRY(coordinator_tick(ctx, self->coordinator, 0));
    director_inform(self->coordinator, storage_durable_ts(self->coordinator->node->storage));
    for (uint32_t i = 0; i < map->count; i++) {
        StrBuf *body = remote_request(self, map->shards[i].set, CALL_SETTLE, 0, &is_new);
        if (is_new)
            bytes_put_u64(body, self->coordinator->horizon);
        bytes_put_u32(body, map->shards[i].piece);
    }
    TRY(remote_exchange(ctx, self));
done:
    return st;
}

Status remote_command(Ctx *ctx, RemoteTxn *self, const ShardCommand *command)
{
    Status st = OK;
    const ShardMap *map = NULL;

    TRY(remote_enter(ctx, self));
    TRY(coordinator_check(ctx, self->coordinator));
    if (command->kind != SHARD_MEASURE)
        TRY(maps_lock(ctx, self, command->relation, &map));
    if (command->kind == SHARD_PLACE) {
        TRY(place(ctx, self, command, map));
    } else if (command->kind == SHARD_DROP && map) {
        TRY(maps_put(ctx, self, command->relation, NULL));
        TRY(remote_drop_pieces(ctx, self, map->shards, map->count));
    } else if ((command->kind == SHARD_MARK_FILLING || command->kind == SHARD_MARK_FILLED) && map) {
        ShardMap marked = *map;
        marked.origin = command->kind == SHARD_MARK_FILLING ? MAP_FILLING : MAP_FILLED;
        TRY(maps_put(ctx, self, command->relation, &marked));
    } else if (command->kind == SHARD_SETTLE || command->kind == SHARD_MEASURE) {
        if (map)
            TRY(settle(ctx, self, map));
        remote_block(self);
        status_measure(self->coordinator, ctx->cancel);
        director_inform(self->coordinator, 0);
    }
done:
    return remote_leave(self, st);
}
