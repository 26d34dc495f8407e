// SPDX-License-Identifier: Apache-2.0
//
// One limit for all memory. Half of it is the pool's, for transactions and queries; tier 3 has its
// block cache, generations that wait to be flushed a quarter at most. What is left now, and that is
// more while the pool is not used, goes to the caches: flushed generations and tier 2, which give
// way as the pool fills. Any thread.
#include "storage/storage_core.h"

#include "base/memory.h"
#include "os/cipher_paged.h"

#define POOL_SHARE            2
#define STORE_SHARE           8
#define UNFLUSHED_SHARE       4
#define BUFFERS_SHARE         8
#define RESIDENT_SHARE        16
#define GENERATION_SHARE      16
#define KEPT_SHARE            64
/* Of its room a cache keeps this much, whatever else takes memory. */
#define ROOM_SHARE_MIN        8
/* Generations that may wait to be flushed, if the limit allows it. */
#define UNFLUSHED_GENERATIONS 8

/* Of what lies in files as much may be resident as the pool has left, and a little in any case. */
static size_t resident_max(const Storage *storage)
{
    size_t all = storage->pool.bytes_max;
    size_t taken = atomic_load_explicit(&storage->pool.bytes, memory_order_relaxed);

    return MAX(all - MIN(taken, all), storage->options.memory_limit / RESIDENT_SHARE);
}

/* The backing of an encrypted directory: the rest of the pool first, as encrypted paging is slow.
 */
static void *give_the_rest(void *arg, size_t bytes)
{
    const Storage *storage = arg;

    if (memory_pool_taken(&storage->pool) + bytes <= storage->pool.bytes_max)
        return mem_try_alloc(bytes);
    return cipher_paged_alloc(storage->cipher_paged, bytes);
}

static void take_back(void *arg UNUSED, void *at)
{
    if (!cipher_paged_free(at))
        mem_free(at);
}

/* The pool has grown or shrunk: so do the caches. Whoever holds the lock does it himself, later. */
static void yield_to_pool(void *arg)
{
    Storage *storage = arg;
    ViewState *dead;

    if (storage->paged)
        paged_set_resident_max(storage->paged, resident_max(storage));
    if (!atomic_load(&storage->open) || !mutex_try_lock(&storage->structure_mutex))
        return;
    storage_evict_locked(storage, &dead);
    mutex_unlock(&storage->structure_mutex);
    storage_view_free(dead);
}

void storage_share_memory(Storage *storage)
{
    StorageOptions *set = &storage->options;
    size_t limit = set->memory_limit;

    storage->pool.bytes_max = limit / POOL_SHARE;
    storage->store_bytes_max = limit / STORE_SHARE;
    set->generation_bytes = MIN(set->generation_bytes, limit / GENERATION_SHARE);
    storage->unflushed_bytes_max =
        MAX(MIN(UNFLUSHED_GENERATIONS * set->generation_bytes, limit / UNFLUSHED_SHARE),
            2 * set->generation_bytes);
    storage->kept_blocks = (int32_t)MIN(limit / KEPT_SHARE / MEMORY_KEPT_BLOCK, 64);
    memory_keep_blocks(storage->kept_blocks);
    if (!storage->dir || set->read_only) {
        storage->unflushed_bytes_max = SIZE_MAX;
        return;
    }
    storage->pool.changed = yield_to_pool;
    storage->pool.changed_arg = storage;
    mem_tell_surplus(yield_to_pool, storage);
    char *dir = mem_printf("%s/tmp", storage->dir);
    if (set->keys.unwrap) {
        storage->cipher_paged = cipher_paged_new(dir, limit / RESIDENT_SHARE);
        storage->pool.backing = (MemoryBacking){give_the_rest, take_back, storage};
    } else {
        storage->paged = paged_new(dir, resident_max(storage), limit);
        storage->pool.backing = (MemoryBacking){paged_alloc, paged_free, storage->paged};
    }
    mem_free(dir);
}

MemoryPool *storage_pool(Storage *storage)
{
    return &storage->pool;
}

size_t storage_cache_room(const Storage *storage)
{
    size_t limit = storage->options.memory_limit;
    size_t left = limit - storage->store_bytes_max - limit / BUFFERS_SHARE -
                  memory_pool_taken(&storage->pool);

    left -= MIN(mem_surplus(), left - left / ROOM_SHARE_MIN);
    return storage->options.cache_limit ? MIN(storage->options.cache_limit, left) : left;
}
