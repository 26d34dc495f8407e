// SPDX-License-Identifier: Apache-2.0
//
// Encoding of shard maps, and look-ups in them.
// See shard_map.h.
#include "shard/coord/shard_map.h"

#include "shard/balance/planner.h"

/* Format 2 adds the database. */
#define FORMAT 2u
static_assert(sizeof(Shard) == 12, "stored as it is");

void shard_map_encode(StrBuf *out, const ShardMap *map)
{
    bytes_put_u8(out, FORMAT);
    bytes_put_u64(out, map->version);
    bytes_put_u8(out, (uint8_t)map->origin);
    shard_spec_encode(out, &map->spec);
    bytes_put_u32(out, map->count);
    strbuf_append(out, map->shards, map->count * sizeof *map->shards);
    bytes_put_u32(out, map->spec.database);
}

Status shard_map_decode(Ctx *ctx, Scope *scope, Str encoded, ShardMap **out)
{
    ShardMap *map = *out = scope_new(scope, ShardMap);
    ByteReader reader = {.rest = encoded};
    uint8_t format = bytes_take_u8(&reader);
    bool is_valid = format >= 1 && format <= FORMAT;

    map->encoded = str_copy(scope, encoded);
    map->version = bytes_take_u64(&reader);
    map->origin = (MapOrigin)bytes_take_u8(&reader);
    shard_spec_decode(&reader, &map->spec);
    map->count = bytes_take_count(&reader, sizeof(Shard));
    map->shards = scope_new_array(scope, Shard, map->count + 1);
    for (uint32_t i = 0; i < map->count; i++) {
        Shard *shard =
            memcpy(&map->shards[i], bytes_take(&reader, sizeof(Shard)).ptr, sizeof(Shard));
        is_valid = is_valid && set_id_is_valid(shard->set) &&
                   shard->end_slot > shard_map_first_slot(map, i);
    }
    map->spec.database = format >= 2 ? bytes_take_u32(&reader) : 0;
    if (!is_valid || reader.bad || shard_map_first_slot(map, map->count) != SHARD_SLOTS)
        return error_raise(ctx, E_DATA_CORRUPTED, "a shard map cannot be read");
    return OK;
}

const Shard *shard_map_at_slot(const ShardMap *map, uint32_t slot)
{
    uint32_t low = 0, high = map->count - 1;

    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (slot < map->shards[middle].end_slot)
            high = middle;
        else
            low = middle + 1;
    }
    return &map->shards[low];
}

const Shard *shard_map_at_key(Scope *scratch, const ShardMap *map, Str key)
{
    return map->count == 1 ? map->shards
                           : shard_map_at_slot(map, shard_key_slot(scratch, &map->spec.key, key));
}

ShardMap *shard_map_wanted(Scope *scope, const SetTable *table, const ShardSpec *spec, SetId placed)
{
    ShardMap *map = scope_new(scope, ShardMap);
    SetId sets[SHARDS_MAX] = {placed};

    map->spec = *spec;
    map->count = placed ? 1 : planner_assign(table, spec, sets);
    map->shards = scope_new_array(scope, Shard, map->count + 1);
    for (uint32_t i = 0; i < map->count; i++)
        map->shards[i] = (Shard){.end_slot = (i + 1) * SHARD_SLOTS / map->count, .set = sets[i]};
    return map;
}

bool shard_map_is_placed(const ShardMap *map, uint32_t at, const ShardMap *wanted)
{
    uint32_t first_slot = shard_map_first_slot(map, at);

    if (wanted->count == 0)
        return false;
    const Shard *other = shard_map_at_slot(wanted, first_slot);
    return other->set == map->shards[at].set && other->end_slot == map->shards[at].end_slot &&
           shard_map_first_slot(wanted, (uint32_t)(other - wanted->shards)) == first_slot;
}
