// SPDX-License-Identifier: Apache-2.0
//
// The entries stand in two rings, each with a hand. A new entry enters the small one; used again by
// the time that the hand comes by, it moves to the other, else it goes: what a scan reads once only
// passes through. In the large ring a use raises an entry's credit, the hand lowers it. Slots are
// guarded by one of a few locks each, so that pinning does not meet at one place; unpinning takes
// none. Order of locks: the rings', then a slot's. None is held across a load.
#include "storage/cache/cache.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/file_wait.h"
#include "os/thread.h"

#define CREDIT_MAX 3
/* Beside the pins: no slot has the entry, so who unpins it last frees it. */
#define FORGOTTEN  (1u << 31)
/* The new entries' share of the cache: one in so many bytes. */
#define NEW_SHARE  8
#define SHARDS     64
#define CACHE_LINE 64

typedef struct CacheEntry {
    Chunk chunk; /* first: a pinned chunk is its entry */
    struct CacheEntry *next, *prev;
    CacheSlot *slot;
    Scope *scope;
    size_t bytes;
    bool proven;           /* in the large ring */
    _Atomic uint32_t pins; /* from 0 up only under the slot's lock */
    uint8_t credit;        /* guarded by it, like `loading` */
    bool loading;
} CacheEntry;

typedef struct Shard {
    alignas(CACHE_LINE) Mutex mutex;
    Condition loaded;
    uint64_t hits, misses;
} Shard;

typedef struct Ring {
    CacheEntry *hand; /* NULL: it is empty */
    size_t bytes;
} Ring;

struct ColumnCache {
    Shard shards[SHARDS];
    Mutex mutex;   /* of the rings */
    Ring rings[2]; /* by entry->proven */
    size_t bytes_max;
    uint64_t chunks;
};

ColumnCache *column_cache_new(size_t bytes_max)
{
    ColumnCache *cache = mem_try_alloc_aligned(CACHE_LINE, sizeof *cache);

    ASSERT(cache != NULL && "out of memory");
    memset(cache, 0, sizeof *cache);
    mutex_init(&cache->mutex);
    for (uint32_t i = 0; i < SHARDS; i++) {
        mutex_init(&cache->shards[i].mutex);
        condition_init(&cache->shards[i].loaded);
    }
    cache->bytes_max = bytes_max;
    return cache;
}

void column_cache_free(ColumnCache *cache)
{
    if (!cache)
        return;
    ASSERT(cache->chunks == 0);
    for (uint32_t i = 0; i < SHARDS; i++) {
        mutex_free(&cache->shards[i].mutex);
        condition_free(&cache->shards[i].loaded);
    }
    mutex_free(&cache->mutex);
    mem_free(cache);
}

static Shard *shard_of(ColumnCache *cache, const CacheSlot *slot)
{
    uint64_t number = (uintptr_t)slot / sizeof *slot;

    return &cache->shards[(number * 0x9e3779b97f4a7c15ULL) >> 58];
}
static_assert(SHARDS == 64, "six bits of a hash");

/* --- the rings ------------------------------------------------------------------------------ */

/* Behind the hand: the last to be looked at. REQUIRES(mutex). */
static void link_locked(ColumnCache *cache, CacheEntry *entry)
{
    Ring *ring = &cache->rings[entry->proven];

    if (ring->hand) {
        entry->next = ring->hand;
        entry->prev = ring->hand->prev;
        entry->next->prev = entry->prev->next = entry;
    } else {
        ring->hand = entry->next = entry->prev = entry;
    }
    ring->bytes += entry->bytes;
    cache->chunks++;
}

/* REQUIRES(mutex). */
static void unlink_locked(ColumnCache *cache, CacheEntry *entry)
{
    Ring *ring = &cache->rings[entry->proven];

    if (ring->hand == entry)
        ring->hand = entry->next == entry ? NULL : entry->next;
    entry->next->prev = entry->prev;
    entry->prev->next = entry->next;
    ring->bytes -= entry->bytes;
    cache->chunks--;
}

/* Takes it out of its slot if it may go now; *used: it was used since the hand last came by. */
static bool release(ColumnCache *cache, CacheEntry *entry, bool *used)
{
    Shard *shard = shard_of(cache, entry->slot);

    mutex_lock(&shard->mutex);
    *used = entry->credit > 0;
    bool goes = atomic_load(&entry->pins) == 0 && !*used;
    if (goes)
        entry->slot->entry = NULL;
    else if (*used)
        entry->credit--;
    mutex_unlock(&shard->mutex);
    return goes;
}

static size_t bytes_locked(const ColumnCache *cache)
{
    return cache->rings[0].bytes + cache->rings[1].bytes;
}

/* The entries that are too many, as a list by `next`. REQUIRES(mutex). */
static CacheEntry *evict_locked(ColumnCache *cache)
{
    CacheEntry *evicted = NULL;
    uint64_t looks = cache->chunks * (CREDIT_MAX + 2);
    size_t new_bytes_max = cache->bytes_max / NEW_SHARE;
    bool used;

    for (; bytes_locked(cache) > cache->bytes_max && looks > 0; looks--) {
        Ring *ring = &cache->rings[0];

        if (!ring->hand || (ring->bytes <= new_bytes_max && cache->rings[1].hand))
            ring = &cache->rings[1];
        CacheEntry *entry = ring->hand;
        ring->hand = entry->next;
        if (release(cache, entry, &used)) {
            unlink_locked(cache, entry);
            entry->next = evicted;
            evicted = entry;
        } else if (used && !entry->proven) {
            unlink_locked(cache, entry);
            entry->proven = true;
            link_locked(cache, entry);
        } else if (!entry->proven) {
            /* It is pinned, and must not keep the hand from the large ring. */
            new_bytes_max += entry->bytes;
        }
    }
    return evicted;
}

static void free_list(CacheEntry *entry)
{
    while (entry) {
        CacheEntry *next = entry->next;

        scope_close(entry->scope);
        mem_free(entry);
        entry = next;
    }
}

void column_cache_limit(ColumnCache *cache, size_t bytes_max)
{
    mutex_lock(&cache->mutex);
    cache->bytes_max = bytes_max;
    CacheEntry *evicted = evict_locked(cache);
    mutex_unlock(&cache->mutex);
    free_list(evicted);
}

size_t column_cache_room(ColumnCache *cache)
{
    mutex_lock(&cache->mutex);
    size_t bytes_max = cache->bytes_max;
    mutex_unlock(&cache->mutex);
    return bytes_max;
}

bool column_cache_is_roomy(ColumnCache *cache)
{
    mutex_lock(&cache->mutex);
    bool is_roomy = cache->rings[0].bytes + cache->rings[1].bytes < cache->bytes_max / 2;
    mutex_unlock(&cache->mutex);
    return is_roomy;
}

/* --- pins ----------------------------------------------------------------------------------- */

/* The slot's chunk, pinned, if it is there. REQUIRES(the slot's lock). */
static const Chunk *take_locked(Shard *shard, const CacheSlot *slot)
{
    CacheEntry *entry = slot->entry;

    if (!entry || entry->loading)
        return NULL;
    atomic_fetch_add_explicit(&entry->pins, 1, memory_order_relaxed);
    entry->credit = MIN(entry->credit + 1, CREDIT_MAX);
    shard->hits++;
    return &entry->chunk;
}

/* An entry that says "being loaded", in the slot. REQUIRES(the slot's lock). */
static CacheEntry *reserve_locked(Shard *shard, CacheSlot *slot)
{
    CacheEntry *entry = mem_alloc_zero(sizeof *entry);

    entry->slot = slot;
    entry->loading = true;
    entry->pins = 1;
    slot->entry = entry;
    shard->misses++;
    return entry;
}

/* The load is over: the entry joins the ring, or is given up. */
static void settle(ColumnCache *cache, Shard *shard, CacheEntry *entry, bool loaded)
{
    CacheEntry *gone = loaded ? NULL : entry;

    if (loaded) {
        mutex_lock(&cache->mutex);
        link_locked(cache, entry);
        gone = evict_locked(cache);
        mutex_unlock(&cache->mutex);
    }
    mutex_lock(&shard->mutex);
    entry->loading = false;
    if (!loaded)
        entry->slot->entry = entry->next = NULL;
    condition_broadcast(&shard->loaded);
    mutex_unlock(&shard->mutex);
    free_list(gone);
}

Status column_cache_pin(Ctx *ctx, ColumnCache *cache, CacheSlot *slot, ChunkLoad load, void *arg,
                        const Chunk **out)
{
    Shard *shard = shard_of(cache, slot);

    mutex_lock(&shard->mutex);
    while (slot->entry && slot->entry->loading) {
        if (file_waiters_exist() && file_wait_for_other(ctx) != OK) {
            mutex_unlock(&shard->mutex);
            *out = NULL;
            return ctx->error.status;
        }
        condition_wait_until(&shard->loaded, &shard->mutex, clock_mono_ns() + FILE_WAIT_POLL_NS);
    }
    *out = take_locked(shard, slot);
    CacheEntry *entry = *out ? NULL : reserve_locked(shard, slot);
    mutex_unlock(&shard->mutex);
    if (!entry)
        return OK;
    entry->scope = scope_open(NULL, "chunk");
    Status st = load(ctx, arg, entry->scope, &entry->chunk);
    entry->bytes = sizeof *entry + scope_held_bytes(entry->scope);
    *out = st == OK ? &entry->chunk : NULL;
    settle(cache, shard, entry, st == OK);
    return st;
}

const Chunk *column_cache_peek(ColumnCache *cache, CacheSlot *slot)
{
    Shard *shard = shard_of(cache, slot);

    mutex_lock(&shard->mutex);
    const Chunk *chunk = take_locked(shard, slot);
    mutex_unlock(&shard->mutex);
    return chunk;
}

void column_cache_unpin(const Chunk *chunk)
{
    CacheEntry *entry = (CacheEntry *)chunk;
    uint32_t before = atomic_fetch_sub_explicit(&entry->pins, 1, memory_order_acq_rel);

    ASSERT((before & ~FORGOTTEN) > 0); /* CACHE-1 */
    if (before == (FORGOTTEN | 1))
        free_list(entry);
}

bool column_cache_drop(ColumnCache *cache, CacheSlot *slot)
{
    Shard *shard = shard_of(cache, slot);

    mutex_lock(&cache->mutex);
    mutex_lock(&shard->mutex);
    CacheEntry *entry = slot->entry;
    bool free = !entry || (!entry->loading && atomic_load(&entry->pins) == 0);
    if (free)
        slot->entry = NULL;
    mutex_unlock(&shard->mutex);
    if (free && entry) {
        unlink_locked(cache, entry);
        entry->next = NULL;
    }
    mutex_unlock(&cache->mutex);
    if (free)
        free_list(entry);
    return free;
}

void column_cache_forget(ColumnCache *cache, CacheSlot *slots, uint32_t count)
{
    CacheEntry *gone = NULL;

    mutex_lock(&cache->mutex);
    for (uint32_t i = 0; i < count; i++) {
        CacheEntry *entry = slots[i].entry;

        if (!entry)
            continue;
        ASSERT(!entry->loading); /* CACHE-1 */
        slots[i].entry = NULL;
        unlink_locked(cache, entry);
        entry->next = NULL;
        if (atomic_fetch_or_explicit(&entry->pins, FORGOTTEN, memory_order_acq_rel) == 0) {
            entry->next = gone;
            gone = entry;
        }
    }
    mutex_unlock(&cache->mutex);
    free_list(gone);
}

void column_cache_stats(ColumnCache *cache, ColumnCacheStats *out)
{
    *out = (ColumnCacheStats){0};
    for (uint32_t i = 0; i < SHARDS; i++) {
        mutex_lock(&cache->shards[i].mutex);
        out->hits += cache->shards[i].hits;
        out->misses += cache->shards[i].misses;
        mutex_unlock(&cache->shards[i].mutex);
    }
    mutex_lock(&cache->mutex);
    out->bytes = bytes_locked(cache);
    out->chunks = cache->chunks;
    mutex_unlock(&cache->mutex);
}
