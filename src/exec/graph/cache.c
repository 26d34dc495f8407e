// SPDX-License-Identifier: Apache-2.0
//
// A few shared adjacency structures, most recently used first; see cache.h.
// Stale entries are dropped when a reader finds them. Any thread, under one mutex.
#include "exec/graph/cache.h"

#include "os/thread.h"

#include <stdatomic.h>

#define ENTRIES_MAX 32

typedef struct Entry {
    Adjacency *adjacency;
    Str name; /* in the adjacency's scope */
    Timestamp read_ts;
    size_t bytes;
} Entry;

struct AdjacencyCache {
    Mutex mutex;
    uint32_t count;
    Entry entries[ENTRIES_MAX + 1];
};

static Entry take(AdjacencyCache *cache, uint32_t at)
{
    Entry entry = cache->entries[at];

    memmove(&cache->entries[at], &cache->entries[at + 1], (--cache->count - at) * sizeof entry);
    return entry;
}

static void put_first(AdjacencyCache *cache, Entry entry)
{
    memmove(&cache->entries[1], &cache->entries[0], cache->count++ * sizeof entry);
    cache->entries[0] = entry;
}

static uint32_t find(const AdjacencyCache *cache, Str name)
{
    uint32_t at = 0;

    while (at < cache->count && !str_equal(cache->entries[at].name, name))
        at++;
    return at;
}

AdjacencyCache *adjacency_cache_new(Scope *scope)
{
    AdjacencyCache *cache = scope_new(scope, AdjacencyCache);

    mutex_init(&cache->mutex);
    return cache;
}

void adjacency_cache_close(AdjacencyCache *cache)
{
    if (cache == NULL)
        return;
    while (cache->count)
        adjacency_unref(take(cache, 0).adjacency);
    mutex_free(&cache->mutex);
}

Adjacency *adjacency_cache_get(AdjacencyCache *cache, Scope *scope, const AdjacencyKey *key)
{
    Adjacency *found = NULL;

    mutex_lock(&cache->mutex);
    uint32_t at = find(cache, key->name);
    if (at < cache->count && key->changed_ts > cache->entries[at].read_ts) {
        adjacency_unref(take(cache, at).adjacency);
    } else if (at < cache->count && key->changed_ts <= key->read_ts) {
        put_first(cache, take(cache, at));
        found = adjacency_ref(cache->entries[0].adjacency, scope);
    }
    mutex_unlock(&cache->mutex);
    return found;
}

void adjacency_cache_put(AdjacencyCache *cache, const AdjacencyKey *key, Adjacency *adjacency,
                         size_t bytes_max)
{
    Entry entry = {adjacency, str_copy(adjacency->scope, key->name), key->read_ts,
                   scope_data_bytes(adjacency->scope)};
    uint32_t kept = 0;

    if (key->changed_ts > key->read_ts || entry.bytes > bytes_max)
        return;
    atomic_fetch_add(&adjacency->refs, 1);
    mutex_lock(&cache->mutex);
    uint32_t at = find(cache, key->name);
    if (at < cache->count)
        adjacency_unref(take(cache, at).adjacency);
    put_first(cache, entry);
    for (; kept < MIN(cache->count, ENTRIES_MAX) && cache->entries[kept].bytes <= bytes_max; kept++)
        bytes_max -= cache->entries[kept].bytes;
    while (cache->count > kept)
        adjacency_unref(take(cache, kept).adjacency);
    mutex_unlock(&cache->mutex);
}
