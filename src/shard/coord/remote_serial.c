// SPDX-License-Identifier: Apache-2.0
//
// SERIALIZABLE across sets. The coordinator notes what its statements read. At the commit each set
// gets the ranges in its pieces, and checks them against its own recent commits (txn/serial.h). A
// set that was only read takes part too, so that they stay as they are until the commit (SHARD-16).
// tests/shard/serial.pml is the model.
#include "shard/coord/remote_txn.h"
#include "txn/serial.h"

typedef struct Sharing {
    RemoteTxn *remote;
    KeyRanges *by_set[SETS_MAX];
} Sharing;

static bool is_one_key(KeyRange range)
{
    return range.has_high && range.high.len == range.low.len + 1 &&
           range.high.ptr[range.low.len] == 0 &&
           str_equal(range.low, str_make(range.high.ptr, range.low.len));
}

/* Later writes to a shard that has moved go to a piece that was not read. */
static Status add_shard(Ctx *ctx, Sharing *sharing, const Shard *shard, const Shard *newest,
                        KeyRange range)
{
    if (newest->piece != shard->piece)
        return maps_moved(ctx, sharing->remote);
    if (!sharing->by_set[shard->set])
        sharing->by_set[shard->set] = key_ranges_new();
    key_ranges_add(sharing->by_set[shard->set], shard->piece, range);
    return OK;
}

static Status add_range(Ctx *ctx, Sharing *sharing, RelationId relation, KeyRange range)
{
    Status st = OK;
    RemoteTxn *self = sharing->remote;
    const ShardMap *map = NULL, *newest = NULL;
    uint32_t slot;

    TRY(maps_of_reads(ctx, self, relation, &map));
    TRY(maps_lock(ctx, self, relation, &newest));
    map = map ? map : newest;
    newest = newest ? newest : map;
    if (!map) /* it has made the relation and dropped it */
        return OK;
    if (is_one_key(range))
        slot = shard_key_slot(self->scratch, &map->spec.key, range.low);
    if (is_one_key(range) || shard_key_range_slot(self->scratch, &map->spec.key, range, &slot))
        return add_shard(ctx, sharing, shard_map_at_slot(map, slot),
                         shard_map_at_slot(newest, slot), range);
    for (uint32_t i = 0; i < map->count; i++)
        TRY(add_shard(ctx, sharing, &map->shards[i],
                      shard_map_at_slot(newest, shard_map_first_slot(map, i)), range));
done:
    return st;
}

static void give_reads(RemoteTxn *self, SetId set, const KeyRanges *ranges)
{
    RemoteBranch *branch = remote_branch(self, set);

    strbuf_clear(&branch->reads);
    if (!ranges) {
        bytes_put_u32(&branch->reads, 0);
        return;
    }
    key_ranges_write(ranges, &branch->reads);
    branch->has_reads = true;
    if (!branch->call->call.is_open && !branch->ops.len) /* only an operation opens it */
        remote_queue(self, set, &(RowOp){.kind = (RowOpKind)BRANCH_OP_UNDO},
                     txn_take_mark(self->txn));
}

Status remote_share_reads(Ctx *ctx, RemoteTxn *self)
{
    Status st = OK;
    const KeyRanges *reads = serial_ranges(txn_profile(self->txn).serial);
    Sharing sharing = {.remote = self};

    for (uint32_t i = 0; st == OK && i < key_ranges_count(reads); i++) {
        RelationId relation;
        KeyRange range = key_ranges_at(reads, i, &relation);

        if (relation_is_sharded(relation))
            st = add_range(ctx, &sharing, relation, range);
    }
    for (SetId set = 1; set < SETS_MAX; set++) {
        if (st == OK && (sharing.by_set[set] || self->branches[set]))
            give_reads(self, set, sharing.by_set[set]);
        key_ranges_free(sharing.by_set[set]);
    }
    return st;
}
