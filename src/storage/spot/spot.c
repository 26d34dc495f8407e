// SPDX-License-Identifier: Apache-2.0
//
// The cache's share of memory, the figures of each relation, and the decision whether a relation
// gains from the cache. One that does not keeps using it for a sixteenth of its keys, which compete
// for a sixteenth of the memory and so still show the hit rate that all would have.
#include "base/hash.h"
#include "base/memory.h"
#include "os/clock.h"
#include "storage/spot/spot_int.h"
#include "storage/storage_core.h"

#define REPORT_SHARE   64
#define JUDGED_LOOKUPS 512u
/* A table is sampled once losing periods outnumber the others by so many. */
#define LOSSES_MAX     128u
/* Roughly what a lookup costs, with its share of admissions. */
#define LOOKUP_NS      700u
/* A row that took this long is worth keeping from its first read on. */
#define SLOW_MISS_NS   10000u
/* A preempted read must not dominate the average. */
#define MISS_NS_MAX    200000
#define MISS_SMOOTHING 32u
#define IDLE_MINUTES   10

/* What hot rows may take of the memory for caches. */
static size_t share_of(size_t room)
{
    return room / 4;
}

Spot *spot_new(size_t room)
{
    Spot *spot = mem_alloc_zero(sizeof *spot);

    spot->cache = row_cache_new(share_of(room));
    mutex_init(&spot->mutex);
    condition_init(&spot->requested);
    return spot;
}

void spot_free(Spot *spot)
{
    row_cache_free(spot->cache);
    for (uint32_t i = 0; i < SPOT_RELATION_BUCKETS; i++) {
        for (SpotRelation *relation = spot->relations[i], *next; relation; relation = next) {
            next = relation->next;
            mem_free(relation);
        }
    }
    condition_free(&spot->requested);
    mutex_free(&spot->mutex);
    mem_free(spot);
}

size_t spot_share_room(Spot *spot, size_t room)
{
    row_cache_limit(spot->cache, share_of(room));
    size_t bytes = row_cache_bytes(spot->cache);
    spot->reported_bytes = bytes;
    return MIN(bytes, share_of(room));
}

/* Makes storage call spot_share_room, and give the other caches what is left. */
static void report_size(Storage *storage)
{
    if (storage->pool.changed)
        storage->pool.changed(storage->pool.changed_arg);
}

void spot_expire(Storage *storage)
{
    ColumnCacheStats columns;

    column_cache_stats(storage->ros.cache, &columns);
    if (columns.misses == storage->spot->column_misses)
        return;
    storage->spot->column_misses = columns.misses;
    row_cache_expire(storage->spot->cache, IDLE_MINUTES);
    report_size(storage);
}

SpotRelation *spot_relation(Spot *spot, RelationId id)
{
    SpotRelation *relation = spot->relations[id % SPOT_RELATION_BUCKETS];

    while (relation && relation->counters.relation != id)
        relation = relation->next;
    return relation;
}

static SpotRelation *add_relation(Spot *spot, RelationId id)
{
    mutex_lock(&spot->mutex);
    SpotRelation *relation = spot_relation(spot, id);
    if (relation == NULL) {
        relation = mem_alloc_zero(sizeof *relation);
        relation->counters.relation = id;
        relation->next = spot->relations[id % SPOT_RELATION_BUCKETS];
        spot->relations[id % SPOT_RELATION_BUCKETS] = relation;
    }
    mutex_unlock(&spot->mutex);
    return relation;
}

void spot_add_stats(Storage *storage, RelationId relation, SpotStats *sum)
{
    const SpotRelation *self = spot_relation(storage->spot, relation);

    if (self == NULL)
        return;
    uint64_t hits = self->hits;
    sum->hits += hits;
    sum->misses += self->lookups - hits;
    sum->rows += self->counters.rows;
    sum->bytes += self->counters.bytes;
    sum->warmed += self->counters.added[SPOT_WARMING];
    for (int i = SPOT_STRIDE; i < SPOT_ORIGINS; i++) {
        sum->prefetch_hits += self->counters.used[i];
        sum->prefetched += self->counters.added[i];
    }
}

RowCache *spot_read_probe(SpotRead *read, const KeyPlace *at, RowProbe *out)
{
    const Snapshot *snapshot = read->snapshot;

    /* A manifest of its own holds the transaction's uncommitted loads. */
    if (!snapshot->spot || snapshot->manifest || read->keys_count > SPOT_KEYS_MAX ||
        at->relation < RELATION_ID_USER_MIN)
        return NULL;
    Spot *spot = snapshot->view->storage->spot;
    if (read->relation == NULL)
        read->relation = spot_relation(spot, at->relation);
    if (read->relation == NULL)
        read->relation = add_relation(spot, at->relation);
    uint64_t hash = hash_u64(hash_str(at->key) + at->relation);
    if (read->relation->is_sampled && row_cache_part(hash) != 0)
        return NULL;
    bool is_slow = read->keys_count == 1 && read->relation->miss_ns >= SLOW_MISS_NS;
    *out = (RowProbe){.counters = &read->relation->counters,
                      .key = at->key,
                      .hash = hash,
                      .read_ts = snapshot->read_ts,
                      .origin = snapshot->spot->origin,
                      .frequency_min = read->is_partial ? 3
                                       : is_slow        ? 1
                                                        : 2};
    read->lookups++;
    return spot->cache;
}

bool spot_read_may_widen(const SpotRead *read)
{
    const uint32_t keys_max = 512;
    _Atomic uint32_t *keys = &read->snapshot->spot->partial_keys;

    if (!read->is_partial)
        return true;
    /* Workers may lose each other's counts, which only admits a few more rows. */
    uint32_t before = atomic_load_explicit(keys, memory_order_relaxed);
    if (before < keys_max)
        atomic_store_explicit(keys, before + 1, memory_order_relaxed);
    return before < keys_max;
}

void spot_read_missed(SpotRead *read)
{
    if (read->miss_start_ns == 0)
        read->miss_start_ns = clock_mono_ns();
}

static void count_lookups(SpotRelation *relation, const SpotRead *read)
{
    uint64_t before = atomic_fetch_add(&relation->lookups, read->lookups);
    uint64_t hits = atomic_fetch_add(&relation->hits, read->hits) + read->hits;

    if (before % JUDGED_LOOKUPS + read->lookups < JUDGED_LOOKUPS)
        return;
    uint64_t recent = hits - atomic_exchange(&relation->judged_hits, hits);
    bool is_loss = recent * relation->miss_ns < (uint64_t)JUDGED_LOOKUPS * LOOKUP_NS;
    uint32_t losses = relation->losses;
    losses = is_loss ? MIN(losses + 1, LOSSES_MAX) : losses - (losses > 0);
    relation->losses = losses;
    relation->is_sampled = losses == LOSSES_MAX;
}

void spot_read_end(const SpotRead *read, RelationId relation, const Str *keys)
{
    const Snapshot *snapshot = read->snapshot;

    if (!snapshot->spot)
        return;
    if (read->lookups > read->hits) {
        Storage *storage = snapshot->view->storage;
        int64_t ns = (clock_mono_ns() - read->miss_start_ns) / (read->keys_count - read->hits);
        uint32_t sample = (uint32_t)MIN(ns, MISS_NS_MAX), mean = read->relation->miss_ns;
        atomic_store_explicit(&read->relation->miss_ns,
                              mean ? (mean * (MISS_SMOOTHING - 1) + sample) / MISS_SMOOTHING
                                   : sample,
                              memory_order_relaxed);
        if (row_cache_bytes(storage->spot->cache) >
            storage->spot->reported_bytes + storage->options.memory_limit / REPORT_SHARE)
            report_size(storage);
    }
    if (read->lookups && snapshot->spot->origin == SPOT_DEMAND)
        count_lookups(read->relation, read);
    if (read->keys_count)
        spot_note_get(snapshot, relation, keys, read->keys_count);
}
