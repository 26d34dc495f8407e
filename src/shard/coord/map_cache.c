// SPDX-License-Identifier: Apache-2.0
//
// A relation has one slot, which it may have to take from another. Maps are counted references, so
// one that has lost its slot lasts while a transaction uses it. See map_cache.h.
#include "shard/coord/map_cache.h"

#include "os/thread.h"

#define SLOTS_COUNT 256u

typedef struct SharedMap {
    _Atomic uint32_t refs;
    Scope *scope;
    ShardMap *map;
} SharedMap;

struct MapCache {
    Mutex mutex;
    SharedMap *slots[SLOTS_COUNT];
};

static void release(void *arg)
{
    SharedMap *shared = arg;

    if (shared && atomic_fetch_sub(&shared->refs, 1) == 1)
        scope_close(shared->scope);
}

static void cache_free(void *arg)
{
    MapCache *cache = arg;

    for (uint32_t i = 0; i < SLOTS_COUNT; i++)
        release(cache->slots[i]);
    mutex_free(&cache->mutex);
}

MapCache *map_cache_new(Scope *scope)
{
    MapCache *cache = scope_new(scope, MapCache);

    mutex_init(&cache->mutex);
    scope_defer(scope, cache_free, cache);
    return cache;
}

static SharedMap *take_known(MapCache *cache, uint32_t slot, Str encoded)
{
    mutex_lock(&cache->mutex);
    SharedMap *shared = cache->slots[slot];
    bool is_same = shared && str_equal(shared->map->encoded, encoded);
    if (is_same)
        shared->refs++;
    mutex_unlock(&cache->mutex);
    return is_same ? shared : NULL;
}

static void keep(MapCache *cache, uint32_t slot, SharedMap *shared)
{
    shared->refs++;
    mutex_lock(&cache->mutex);
    SharedMap *old = cache->slots[slot];
    cache->slots[slot] = shared;
    mutex_unlock(&cache->mutex);
    release(old);
}

Status map_cache_decode(Ctx *ctx, MapCache *cache, Scope *holder, RelationId relation, Str encoded,
                        const ShardMap **out)
{
    Status st = OK;
    SharedMap *shared = take_known(cache, relation % SLOTS_COUNT, encoded);

    if (!shared) {
        Scope *scope = scope_open(NULL, "shard map");

        shared = scope_new(scope, SharedMap);
        shared->refs = 1;
        shared->scope = scope;
        st = shard_map_decode(ctx, scope, encoded, &shared->map);
        if (st == OK)
            keep(cache, relation % SLOTS_COUNT, shared);
    }
    scope_defer(holder, release, shared);
    *out = shared->map;
    return st;
}
