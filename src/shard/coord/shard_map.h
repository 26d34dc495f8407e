// SPDX-License-Identifier: Apache-2.0
//
// The shard map of a relation: its ranges of the hash ring, and the set and piece of each. It is a
// row of RELATION_SHARD_MAP in the home group, so a snapshot sees the map of its time. Plain data.
#ifndef DBASPOT_SHARD_COORD_SHARD_MAP_H
#define DBASPOT_SHARD_COORD_SHARD_MAP_H

#include "shard/balance/set_table.h"

typedef struct Shard {
    uint32_t end_slot; /* exclusive; it begins where the one before ends */
    SetId set;
    RelationId piece;
} Shard;

/* How the relation got its first rows. Snapshots from before it was filled cannot read it. */
typedef enum MapOrigin { MAP_CREATED = 0, MAP_FILLING = 1, MAP_FILLED = 2 } MapOrigin;

typedef struct ShardMap {
    Str encoded;
    uint64_t version; /* changes with the table's definition too */
    ShardSpec spec;
    MapOrigin origin;
    uint32_t count;
    Shard *shards;
} ShardMap;

typedef struct Storage Storage;

void shard_map_encode(StrBuf *out, const ShardMap *map);
Status shard_map_decode(Ctx *ctx, Scope *scope, Str encoded, ShardMap **out);
/* rows.c: the relation's newest map, outside transactions. *out is NULL if it has none. */
Status rows_read_map(Ctx *ctx, Scope *scope, Storage *home, RelationId relation, ShardMap **out);
const Shard *shard_map_at_slot(const ShardMap *map, uint32_t slot);
const Shard *shard_map_at_key(Scope *scratch, const ShardMap *map, Str key);
/* Where its shards belong, without pieces; count 0: no set is ready. `placed`: the set of its
 * database, or 0. */
ShardMap *shard_map_wanted(Scope *scope, const SetTable *table, const ShardSpec *spec,
                           SetId placed);
/* Whether shard `at` of the map is one of the wanted ones. */
bool shard_map_is_placed(const ShardMap *map, uint32_t at, const ShardMap *wanted);

static inline uint32_t shard_map_first_slot(const ShardMap *map, uint32_t at)
{
    return at ? map->shards[at - 1].end_slot : 0;
}

#endif
