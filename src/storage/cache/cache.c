// SPDX-License-Identifier: Apache-2.0
//
// The entries stand in a ring with a clock's hand, which rests on the next victim: an entry that
// has not been used since the hand last passed it, or for several rounds if it is costly. Time is a
// tick that each miss advances. An empty slot adds up its uses for as long as the victim stays
// unused, and is admitted once they weigh DISPLACING_WEIGHT. In a repeated scan every victim is
// used before a slot gets that far, so nothing is displaced; after a change of workload the victims
// stay unused, and go.
//
// Queries that need memory lower the limit. The room that they give back counts as a victim that
// they have used, so it is not refilled after each large join only to be emptied by the next.
//
// Slots are guarded by one of a few locks each, so that pinning does not meet at one place;
// unpinning takes none. Order of locks: the ring's, then a slot's. None is held across a load.
#include "storage/cache/cache.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/file_wait.h"
#include "os/thread.h"

/* Parallel scans vary in order, so only a third use proves that a whole scan lay in between. */
#define DISPLACING_WEIGHT (3 * CACHE_WEIGHT_WHOLE)
/* Beside the pins: no slot has the entry, so who unpins it last frees it. */
#define FORGOTTEN         (1u << 31)
#define COSTLY_LIVES      8u
#define SHARDS            64
#define CACHE_LINE        64

typedef struct CacheEntry {
    Chunk chunk; /* first: a pinned chunk is its entry */
    struct CacheEntry *next, *prev;
    CacheSlot *slot;
    Scope *scope;
    size_t bytes;
    _Atomic uint32_t pins; /* from 0 up only under the slot's lock */
    _Atomic uint32_t used_tick;
    _Atomic uint8_t lives; /* the hand must pass so often before it is a victim */
    bool loading;          /* guarded by the slot's lock */
} CacheEntry;

typedef struct Shard {
    alignas(CACHE_LINE) Mutex mutex;
    Condition loaded;
    uint64_t hits, loads;
} Shard;

struct ColumnCache {
    Shard shards[SHARDS];
    alignas(CACHE_LINE) _Atomic uint32_t tick;
    alignas(CACHE_LINE) Mutex mutex; /* of the rest, and of each slot's uses */
    CacheEntry *hand;                /* NULL: the ring is empty */
    size_t bytes, bytes_max;
    /* The limit when lowering it last evicted a chunk (or SIZE_MAX), and when it last fell so low.
     */
    size_t squeezed_bytes;
    uint32_t squeezed_tick;
    uint64_t chunks, refusals, evictions;
    _Atomic uint64_t streamed_bytes;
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
    cache->squeezed_bytes = SIZE_MAX;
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

static uint32_t now(const ColumnCache *cache)
{
    return atomic_load_explicit(&cache->tick, memory_order_relaxed);
}

/* --- the ring ------------------------------------------------------------------------------- */

/* Behind the hand: the last to be looked at. REQUIRES(mutex). */
static void link_locked(ColumnCache *cache, CacheEntry *entry)
{
    if (cache->hand) {
        entry->next = cache->hand;
        entry->prev = cache->hand->prev;
        entry->next->prev = entry->prev->next = entry;
    } else {
        cache->hand = entry->next = entry->prev = entry;
    }
    cache->bytes += entry->bytes;
    cache->chunks++;
}

/* REQUIRES(mutex). */
static void unlink_locked(ColumnCache *cache, CacheEntry *entry)
{
    if (cache->hand == entry)
        cache->hand = entry->next == entry ? NULL : entry->next;
    entry->next->prev = entry->prev;
    entry->prev->next = entry->next;
    cache->bytes -= entry->bytes;
    cache->chunks--;
}

/* Moves the hand to the next victim; NULL if all entries are in use. REQUIRES(mutex). */
static CacheEntry *find_victim_locked(ColumnCache *cache)
{
    for (uint64_t looks = (COSTLY_LIVES + 1) * cache->chunks; looks > 0; looks--) {
        CacheEntry *entry = cache->hand;
        uint8_t lives = atomic_load_explicit(&entry->lives, memory_order_relaxed);

        if (lives)
            atomic_store_explicit(&entry->lives, lives - 1, memory_order_relaxed);
        else if (atomic_load(&entry->pins) == 0)
            return entry;
        cache->hand = entry->next;
    }
    return NULL;
}

/* Takes it out of its slot, unless it has been pinned meanwhile. */
static bool release(ColumnCache *cache, CacheEntry *entry)
{
    Shard *shard = shard_of(cache, entry->slot);

    mutex_lock(&shard->mutex);
    bool goes = atomic_load(&entry->pins) == 0;
    if (goes)
        entry->slot->entry = NULL;
    mutex_unlock(&shard->mutex);
    return goes;
}

/* The entries that are too many, as a list by `next`. REQUIRES(mutex). */
static CacheEntry *evict_locked(ColumnCache *cache)
{
    CacheEntry *evicted = NULL;

    for (uint64_t tries = cache->chunks; cache->bytes > cache->bytes_max && tries > 0; tries--) {
        CacheEntry *entry = find_victim_locked(cache);

        if (!entry)
            break;
        if (!release(cache, entry))
            continue;
        unlink_locked(cache, entry);
        entry->next = evicted;
        evicted = entry;
        cache->evictions++;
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
    bool is_lower = bytes_max < cache->bytes_max;
    cache->bytes_max = bytes_max;
    CacheEntry *evicted = evict_locked(cache);
    if (evicted && is_lower)
        cache->squeezed_bytes = bytes_max;
    if (is_lower && bytes_max <= cache->squeezed_bytes)
        cache->squeezed_tick = now(cache);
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
    bool is_roomy = cache->bytes < cache->bytes_max / 2;
    mutex_unlock(&cache->mutex);
    return is_roomy;
}

uint64_t column_cache_streamed_bytes(const ColumnCache *cache)
{
    return atomic_load_explicit(&cache->streamed_bytes, memory_order_relaxed);
}

/* --- admission ------------------------------------------------------------------------------ */

/* Whether what the chunk would displace has been used since the tick. REQUIRES(mutex). */
static bool is_rival_used_locked(ColumnCache *cache, size_t bytes, uint32_t since)
{
    uint32_t used_tick = cache->squeezed_tick;

    if (cache->bytes + bytes > cache->bytes_max) {
        const CacheEntry *victim = bytes <= cache->bytes_max ? find_victim_locked(cache) : NULL;

        if (!victim)
            return true;
        used_tick = atomic_load_explicit(&victim->used_tick, memory_order_relaxed);
    }
    return (int32_t)(used_tick - since) >= 0;
}

CacheVerdict column_cache_ask(ColumnCache *cache, CacheSlot *slot, CacheUse use)
{
    uint32_t needed = use.weight_min;

    mutex_lock(&cache->mutex);
    uint32_t tick = atomic_fetch_add_explicit(&cache->tick, 1, memory_order_relaxed) + 1;
    size_t bytes = slot->kib ? (size_t)slot->kib << 10 : use.bytes;
    bool is_free = cache->bytes + bytes <= MIN(cache->bytes_max, cache->squeezed_bytes);
    if (!is_free) {
        needed = MAX(needed, DISPLACING_WEIGHT);
        if (is_rival_used_locked(cache, bytes, slot->since))
            slot->weight = 0;
    }
    if (slot->weight == 0)
        slot->since = tick;
    uint32_t weight = slot->weight + use.weight;
    bool admits = weight >= needed;
    slot->weight = (uint16_t)MIN(weight, needed); /* the load may be left to another thread */
    cache->refusals += !admits;
    if (!admits && !is_free)
        cache->streamed_bytes += bytes * use.weight / CACHE_WEIGHT_WHOLE;
    if (admits && !is_free && cache->bytes + bytes <= cache->bytes_max)
        cache->squeezed_bytes = SIZE_MAX; /* the queries have left that room alone */
    mutex_unlock(&cache->mutex);
    if (admits)
        return CACHE_ADMITS;
    return is_free ? CACHE_NOT_YET : CACHE_IS_FULL;
}

/* --- pins ----------------------------------------------------------------------------------- */

/* The slot's chunk, pinned, if it is there. REQUIRES(the slot's lock). */
static const Chunk *take_locked(const ColumnCache *cache, Shard *shard, const CacheSlot *slot)
{
    CacheEntry *entry = slot->entry;

    if (!entry || entry->loading)
        return NULL;
    atomic_fetch_add_explicit(&entry->pins, 1, memory_order_relaxed);
    atomic_store_explicit(&entry->used_tick, now(cache), memory_order_relaxed);
    atomic_store_explicit(&entry->lives, entry->chunk.is_costly ? COSTLY_LIVES : 1,
                          memory_order_relaxed);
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
    shard->loads++;
    return entry;
}

/* The load is over: the entry joins the ring, or is given up. */
static void settle(ColumnCache *cache, Shard *shard, CacheEntry *entry, bool loaded)
{
    CacheEntry *gone = loaded ? NULL : entry;

    if (loaded) {
        mutex_lock(&cache->mutex);
        entry->used_tick = now(cache);
        entry->lives = entry->chunk.is_costly ? COSTLY_LIVES : 0;
        entry->slot->weight = 0;
        entry->slot->kib = (uint16_t)MIN((entry->bytes + 1023) >> 10, (size_t)UINT16_MAX);
        link_locked(cache, entry);
        gone = evict_locked(cache);
        mutex_unlock(&cache->mutex);
    }
    mutex_lock(&shard->mutex);
    entry->loading = false;
    if (!loaded)
        entry->slot->entry = NULL;
    condition_broadcast(&shard->loaded);
    mutex_unlock(&shard->mutex);
    free_list(gone);
}

Status column_cache_pin(Ctx *ctx, ColumnCache *cache, CacheSlot *slot, ChunkLoad load, void *arg,
                        const Chunk **out)
{
    Shard *shard = shard_of(cache, slot);

    mutex_lock(&shard->mutex);
    for (const CacheEntry *other; (other = slot->entry) && other->loading;) {
        if (file_waiters_exist() && file_wait_for_other(ctx) != OK) {
            mutex_unlock(&shard->mutex);
            *out = NULL;
            return ctx->error.status;
        }
        condition_wait_until(&shard->loaded, &shard->mutex, clock_mono_ns() + FILE_WAIT_POLL_NS);
    }
    *out = take_locked(cache, shard, slot);
    CacheEntry *entry = *out ? NULL : reserve_locked(shard, slot);
    mutex_unlock(&shard->mutex);
    if (!entry)
        return OK;
    entry->scope = scope_open(NULL, "chunk");
    Status st = load(ctx, arg, entry->scope, &entry->chunk);
    entry->bytes =
        sizeof *entry + MAX(scope_held_bytes(entry->scope), scope_data_bytes(entry->scope));
    *out = st == OK ? &entry->chunk : NULL;
    settle(cache, shard, entry, st == OK);
    return st;
}

Status column_cache_load_private(Ctx *ctx, ChunkLoad load, void *arg, const Chunk **out)
{
    CacheEntry *entry = mem_alloc_zero(sizeof *entry);

    entry->pins = FORGOTTEN | 1;
    entry->scope = scope_open(NULL, "private chunk");
    Status st = load(ctx, arg, entry->scope, &entry->chunk);
    *out = st == OK ? &entry->chunk : NULL;
    if (st != OK)
        free_list(entry);
    return st;
}

const Chunk *column_cache_peek(ColumnCache *cache, CacheSlot *slot)
{
    Shard *shard = shard_of(cache, slot);

    if (!column_cache_has(slot))
        return NULL;
    mutex_lock(&shard->mutex);
    const Chunk *chunk = take_locked(cache, shard, slot);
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
        out->loads += cache->shards[i].loads;
        mutex_unlock(&cache->shards[i].mutex);
    }
    mutex_lock(&cache->mutex);
    out->bytes = cache->bytes;
    out->misses = out->loads + cache->refusals;
    out->evictions = cache->evictions;
    out->chunks = cache->chunks;
    mutex_unlock(&cache->mutex);
}
