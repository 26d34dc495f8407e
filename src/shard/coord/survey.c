// SPDX-License-Identifier: Apache-2.0
//
// Both sides of CALL_SURVEY. A set describes all its pieces. The coordinator keeps those that a
// shard map names, so a shard that is being moved counts once. See survey.h.
#include "shard/coord/survey.h"

#include "cluster/protocol.h"
#include "node/piece.h"
#include "shard/coord/shard_map.h"
#include "shard/set/participant.h"
#include "txn/remote_monitor.h"

// --- in a set -----------------------------------------------------------------------------------

static void put_tier(StrBuf *out, const StorageTier *tier)
{
    bytes_put_u64(out, tier->rows);
    bytes_put_u64(out, tier->bytes);
    bytes_put_u64(out, tier->generations);
    bytes_put_u64(out, tier->files);
}

static void put_file(void *out, const StorageFile *file)
{
    bytes_put_u8(out, true);
    bytes_put_str(out, file->name);
    bytes_put_str(out, file->low);
    bytes_put_str(out, file->high);
    bytes_put_u64(out, file->rows_count);
    bytes_put_u64(out, file->bytes);
    bytes_put_u32(out, file->groups_count);
    bytes_put_u64(out, file->blooms_asked);
    bytes_put_u64(out, file->blooms_denied);
    bytes_put_u64(out, file->row_file_bytes);
}

typedef struct PieceWalk {
    Storage *storage;
    bool lists_files;
    StrBuf *out;
} PieceWalk;

static Status put_piece(Ctx *ctx UNUSED, void *arg, Str key, Str row)
{
    const PieceWalk *self = arg;
    RelationId piece = bytes_take_u32(&(ByteReader){.rest = key});
    StorageTiers tiers;

    storage_relation_tiers(self->storage, piece, &tiers);
    bytes_put_u32(self->out, piece);
    bytes_put_u32(self->out, piece_row_relation(row));
    put_tier(self->out, &tiers.memory);
    put_tier(self->out, &tiers.store);
    put_tier(self->out, &tiers.files);
    if (self->lists_files)
        storage_each_file(self->storage, piece, put_file, self->out);
    bytes_put_u8(self->out, false);
    return OK;
}

Status survey_serve(Ctx *ctx, Served *call)
{
    PieceWalk walk = {call->participant->node->storage, bytes_take_u8(&call->body), call->reply};

    return rows_each(ctx, walk.storage, &(KeyPlace){.relation = RELATION_SHARD_PIECES}, put_piece,
                     &walk);
}

// --- on the coordinator -------------------------------------------------------------------------

typedef struct Survey {
    Ctx *ctx;
    Coordinator *coordinator;
    Scope *scope, *scratch;
    U64Map *maps, *relations; /* ShardMap and ShardedStorage, by relation */
} Survey;

static void add_tier(ByteReader *reader, StorageTier *to)
{
    to->rows += bytes_take_u64(reader);
    to->bytes += bytes_take_u64(reader);
    to->generations += bytes_take_u64(reader);
    to->files += bytes_take_u64(reader);
}

static StorageFile take_file(Scope *scope, ByteReader *reader, SetId set)
{
    Str name = bytes_take_str(reader);
    StorageFile file = {.name = str_from(scope_printf(scope, NODE_SETS_DIR "/%u/%.*s", set,
                                                      (int)name.len, name.ptr))};

    file.low = str_copy(scope, bytes_take_str(reader));
    file.high = str_copy(scope, bytes_take_str(reader));
    file.rows_count = bytes_take_u64(reader);
    file.bytes = bytes_take_u64(reader);
    file.groups_count = bytes_take_u32(reader);
    file.blooms_asked = bytes_take_u64(reader);
    file.blooms_denied = bytes_take_u64(reader);
    file.row_file_bytes = bytes_take_u64(reader);
    return file;
}

static Status is_mapped(Survey *self, RelationId relation, RelationId piece, bool *out)
{
    Status st = OK;
    ShardMap *map = u64map_get(self->maps, relation);
    bool found = false;
    Str row;

    *out = false;
    if (!map)
        TRY(rows_get(self->ctx, self->scratch, self->coordinator->node->storage,
                     &(KeyPlace){RELATION_SHARD_MAP, relation_key(&relation)}, &row, &found));
    if (found) {
        TRY(shard_map_decode(self->ctx, self->scratch, row, &map));
        u64map_put(self->maps, relation, map);
    }
    for (uint32_t i = 0; map && i < map->count; i++)
        *out |= map->shards[i].piece == piece;
done:
    return st;
}

static Status take_pieces(Survey *self, SetId set, ByteReader *reply)
{
    Status st = OK;

    TRY(scope_charge(self->ctx, self->scope, reply->rest.len));
    while (reply->rest.len && !reply->bad) {
        RelationId piece = bytes_take_u32(reply), relation = bytes_take_u32(reply);
        ShardedStorage unused = {0}, *to = &unused;
        bool counts;

        TRY(is_mapped(self, relation, piece, &counts));
        if (counts && !u64map_get(self->relations, relation))
            u64map_put(self->relations, relation, scope_new(self->scope, ShardedStorage));
        if (counts)
            to = u64map_get(self->relations, relation);
        add_tier(reply, &to->tiers.memory);
        add_tier(reply, &to->tiers.store);
        add_tier(reply, &to->tiers.files);
        while (bytes_take_u8(reply))
            array_push(self->scope, &to->files, take_file(self->scope, reply, set));
    }
    TRY(call_check(self->ctx, reply));
done:
    return st;
}

Status survey_shards(Ctx *ctx, Coordinator *self, Scope *scope, bool lists_files, U64Map *out)
{
    if (cluster_protocol(*self->service->home) < PROTOCOL_DIRECTORY_FORMAT_6)
        return OK;
    Status st = OK;
    Scope *scratch = scope_open(scope, "survey");
    Survey survey = {ctx, self, scope, scratch, u64map_new(scratch), out};
    const SetTable *table = coordinator_table(self, scratch);
    SetCall *calls[SETS_MAX] = {0};

    for (SetId id = 1; id <= table->last; id++) {
        if (!set_may_have_rows(&table->sets[id]) || self->service->is_down[id])
            continue;
        calls[id] = set_call_new(scratch, self, id);
        calls[id]->call.cancel = ctx->cancel;
        bytes_put_u8(set_call_begin(calls[id], CALL_SURVEY, (SetHeader){0}), lists_files);
        set_call_send(calls[id]);
    }
    for (SetId id = 1; id <= table->last; id++) {
        if (!calls[id])
            continue;
        TRY(set_call_finish(ctx, calls[id]));
        TRY(take_pieces(&survey, id, &calls[id]->call.reply));
    }
done:
    scope_close(scratch);
    return st;
}
