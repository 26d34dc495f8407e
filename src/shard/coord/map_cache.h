// SPDX-License-Identifier: Apache-2.0
//
// The shard maps that a node has decoded last, which its transactions share. A map is found by its
// stored bytes, so nothing has to be invalidated. Any thread.
#ifndef DBASPOT_SHARD_COORD_MAP_CACHE_H
#define DBASPOT_SHARD_COORD_MAP_CACHE_H

#include "shard/coord/shard_map.h"

typedef struct MapCache MapCache;

MapCache *map_cache_new(Scope *scope);
/* shard_map_decode for the relation's row. The map lasts until `holder` is closed. */
Status map_cache_decode(Ctx *ctx, MapCache *cache, Scope *holder, RelationId relation, Str encoded,
                        const ShardMap **out);

#endif
