// SPDX-License-Identifier: Apache-2.0
//
// Independent parts, each a chained hash table under a mutex. The sketch counts the misses, an
// entry its own hits. A victim is the least frequent of a few entries at a rotating hand.
// Prefetched rows go through a small FIFO instead, so that wrong predictions cannot displace hot
// rows.
#include "storage/spot/row_cache.h"

#include "base/memory.h"
#include "os/thread.h"
#include "storage/spot/sketch.h"

#define BUCKETS_MIN         16u
#define REFUSALS_PER_VICTIM 8
#define VICTIM_SAMPLES      5
#define PREFETCHED_MAX      256u
/* Of a part, the most that all prefetched rows, or any one row, may take. */
#define SMALL_SHARE         8
#define SKETCH_SHARE        12
#define SKETCH_MAX          (1u << 20)
/* Buckets and the allocator's rounding, for each entry. */
#define OVERHEAD_BYTES      32

typedef struct Entry {
    struct Entry *next;
    RowCounters *counters;
    Timestamp since, through;
    uint64_t file_id;
    uint32_t hash, row_bytes, halvings;
    uint16_t key_bytes;
    uint16_t slot; /* in the FIFO, plus one; 0: not there */
    uint8_t frequency, idle;
    uint8_t origin; /* SPOT_DEMAND from its first hit on */
    bool is_in_file;
    char bytes[]; /* the key, then the row */
} Entry;

typedef struct Part {
    Mutex mutex;
    Entry **buckets;
    uint32_t buckets_count, count, hand;
    size_t bytes, prefetched_bytes;
    Sketch sketch;
    uint8_t victim_worth;    /* of the last victim that was chosen for an admission */
    uint8_t refusals;        /* since then */
    uint32_t oldest, newest; /* they only grow */
    Entry *prefetched[PREFETCHED_MAX];
} Part;

struct RowCache {
    _Atomic size_t part_bytes_max, bytes;
    Part parts[ROW_CACHE_PARTS];
};

static size_t entry_size(size_t key_bytes, size_t row_bytes)
{
    return sizeof(Entry) + OVERHEAD_BYTES + key_bytes + row_bytes;
}

static uint8_t aged_frequency(const Part *part, Entry *entry)
{
    entry->frequency >>= MIN(part->sketch.halvings - entry->halvings, 8u);
    entry->halvings = part->sketch.halvings;
    return entry->frequency;
}

static Entry **bucket_of(const Part *part, uint64_t hash)
{
    return &part->buckets[hash & (part->buckets_count - 1)];
}

static Entry *find(const Part *part, const RowProbe *probe)
{
    Entry *entry = *bucket_of(part, probe->hash);

    while (entry && !(entry->hash == (uint32_t)probe->hash && entry->counters == probe->counters &&
                      str_equal(str_make(entry->bytes, entry->key_bytes), probe->key)))
        entry = entry->next;
    return entry;
}

static void resize(Part *part, uint32_t count)
{
    Entry **old = part->buckets;
    uint32_t old_count = part->buckets_count;

    part->buckets = mem_alloc_zero(count * sizeof(Entry *));
    part->buckets_count = count;
    for (uint32_t i = 0; i < old_count; i++) {
        for (Entry *entry = old[i], *next; entry; entry = next) {
            next = entry->next;
            entry->next = *bucket_of(part, entry->hash);
            *bucket_of(part, entry->hash) = entry;
        }
    }
    mem_free(old);
}

static void leave_fifo(Part *part, Entry *entry)
{
    if (entry->slot == 0)
        return;
    part->prefetched[entry->slot - 1] = NULL;
    part->prefetched_bytes -= entry_size(entry->key_bytes, entry->row_bytes);
    entry->slot = 0;
}

static void evict(RowCache *cache, Part *part, Entry *entry)
{
    size_t size = entry_size(entry->key_bytes, entry->row_bytes);
    Entry **link = bucket_of(part, entry->hash);

    while (*link != entry)
        link = &(*link)->next;
    *link = entry->next;
    leave_fifo(part, entry);
    part->count--;
    part->bytes -= size;
    cache->bytes -= size;
    entry->counters->rows--;
    entry->counters->bytes -= size;
    mem_free(entry);
}

static uint8_t worth(const Part *part, Entry *entry)
{
    return entry->slot ? ROW_FREQUENCY_MAX : aged_frequency(part, entry);
}

/* REQUIRES: the part is not empty. */
static Entry *choose_victim(Part *part)
{
    Entry *victim = NULL;

    while (part->buckets_count > BUCKETS_MIN && part->count < part->buckets_count / 4)
        resize(part, part->buckets_count / 2);
    for (uint32_t seen = 0; seen < VICTIM_SAMPLES;) {
        for (Entry *entry = *bucket_of(part, part->hand++); entry; entry = entry->next, seen++) {
            if (victim == NULL || worth(part, entry) < worth(part, victim))
                victim = entry;
        }
    }
    return victim;
}

static void shrink(RowCache *cache, Part *part, size_t bytes_max)
{
    while (part->count && part->bytes > bytes_max)
        evict(cache, part, choose_victim(part));
}

RowCache *row_cache_new(size_t bytes_most)
{
    RowCache *cache = mem_alloc_zero(sizeof *cache);
    uint32_t counters = 1024;

    while (counters < SKETCH_MAX &&
           2 * (size_t)counters <= bytes_most / ROW_CACHE_PARTS / SKETCH_SHARE)
        counters *= 2;
    for (Part *part = cache->parts; part < cache->parts + ROW_CACHE_PARTS; part++) {
        mutex_init(&part->mutex);
        resize(part, BUCKETS_MIN);
        part->sketch.size = counters;
    }
    cache->part_bytes_max = bytes_most / ROW_CACHE_PARTS;
    return cache;
}

void row_cache_free(RowCache *cache)
{
    row_cache_expire(cache, 0);
    for (Part *part = cache->parts; part < cache->parts + ROW_CACHE_PARTS; part++) {
        mutex_free(&part->mutex);
        mem_free(part->buckets);
        sketch_free(&part->sketch);
    }
    mem_free(cache);
}

void row_cache_limit(RowCache *cache, size_t bytes_max)
{
    cache->part_bytes_max = bytes_max / ROW_CACHE_PARTS;
    for (uint32_t i = 0; i < ROW_CACHE_PARTS && cache->bytes > bytes_max; i++) {
        /* Any allocation can lead here, also one under this lock. The part then shrinks later. */
        if (!mutex_try_lock(&cache->parts[i].mutex))
            continue;
        shrink(cache, &cache->parts[i], bytes_max / ROW_CACHE_PARTS);
        mutex_unlock(&cache->parts[i].mutex);
    }
}

size_t row_cache_bytes(const RowCache *cache)
{
    return cache->bytes;
}

/* SPOT-1. What the reader knows of the time since extends the entry. */
static bool validate(Entry *entry, const RowProbe *probe)
{
    if (probe->is_in_file ? !entry->is_in_file || entry->file_id != probe->file_id
                          : entry->since > probe->read_ts || entry->through < probe->stored_ts)
        return false;
    if (probe->read_ts > entry->through) {
        if (entry->through < probe->stored_ts)
            entry->since = probe->stored_ts;
        entry->through = probe->read_ts;
    }
    return true;
}

bool row_cache_get(RowCache *cache, Scope *scope, const RowProbe *probe, Str *row)
{
    Part *part = &cache->parts[row_cache_part(probe->hash)];
    char small[1024], *copy = small;

    mutex_lock(&part->mutex);
    Entry *entry = find(part, probe);
    bool is_hit = entry && validate(entry, probe);
    if (is_hit && probe->origin == SPOT_DEMAND) {
        uint8_t frequency = aged_frequency(part, entry);
        entry->frequency = frequency + (frequency < ROW_FREQUENCY_MAX);
        entry->idle = 0;
        if (entry->origin != SPOT_DEMAND)
            entry->counters->used[entry->origin]++;
        entry->origin = SPOT_DEMAND;
    }
    /* Allocating from a scope can make the memory pool shrink this cache: not under its lock. */
    size_t length = is_hit ? entry->row_bytes : 0;
    if (length > sizeof small)
        copy = mem_alloc(length);
    if (is_hit)
        memcpy(copy, entry->bytes + entry->key_bytes, length);
    mutex_unlock(&part->mutex);
    if (is_hit)
        *row = str_copy(scope, str_make(copy, length));
    if (copy != small)
        mem_free(copy);
    return is_hit;
}

/* The margin allows for this very read, and for the sketch's overestimates. */
static bool outweighs(const RowProbe *probe, uint8_t victim_worth)
{
    return probe->frequency > victim_worth + 1;
}

static bool admits_locked(RowCache *cache, Part *part, RowProbe *probe)
{
    Entry *outdated = find(part, probe);

    if (outdated) {
        probe->frequency = aged_frequency(part, outdated);
        return probe->read_ts >= outdated->through;
    }
    bool is_full = part->count && part->bytes + part->bytes / part->count > cache->part_bytes_max;
    if (probe->origin != SPOT_DEMAND) {
        probe->frequency = probe->origin == SPOT_WARMING ? 2 : 0;
        return probe->origin != SPOT_WARMING || !is_full;
    }
    if (part->sketch.counters == NULL) {
        part->bytes += part->sketch.size;
        cache->bytes += part->sketch.size;
    }
    probe->frequency = sketch_add(&part->sketch, probe->hash, ROW_FREQUENCY_MAX);
    if (probe->frequency < probe->frequency_min || !is_full)
        return probe->frequency >= probe->frequency_min;
    /* Choosing a victim misses the processor's cache, so the last one mostly stands in for it. */
    if (!outweighs(probe, 0) ||
        (!outweighs(probe, part->victim_worth) && ++part->refusals < REFUSALS_PER_VICTIM))
        return false;
    Entry *victim = choose_victim(part);
    part->victim_worth = worth(part, victim);
    part->refusals = 0;
    if (!outweighs(probe, part->victim_worth))
        return false;
    evict(cache, part, victim);
    return true;
}

bool row_cache_admits(RowCache *cache, RowProbe *probe)
{
    Part *part = &cache->parts[row_cache_part(probe->hash)];

    mutex_lock(&part->mutex);
    bool admits = admits_locked(cache, part, probe);
    mutex_unlock(&part->mutex);
    return admits;
}

/* A row that leaves the FIFO stays cached if it was read more than once. */
static void enter_fifo(RowCache *cache, Part *part, Entry *entry, size_t bytes_max)
{
    part->prefetched_bytes += entry_size(entry->key_bytes, entry->row_bytes);
    while (part->newest - part->oldest == PREFETCHED_MAX || part->prefetched_bytes > bytes_max) {
        Entry *oldest = part->prefetched[part->oldest++ % PREFETCHED_MAX];
        if (oldest && oldest->frequency > 1)
            leave_fifo(part, oldest);
        else if (oldest)
            evict(cache, part, oldest);
    }
    entry->slot = (uint16_t)(part->newest++ % PREFETCHED_MAX + 1);
    part->prefetched[entry->slot - 1] = entry;
}

void row_cache_put(RowCache *cache, const RowProbe *probe, Timestamp since, Str row)
{
    Part *part = &cache->parts[row_cache_part(probe->hash)];
    size_t size = entry_size(probe->key.len, row.len), bytes_max = cache->part_bytes_max;

    if (size > bytes_max / SMALL_SHARE || probe->key.len > UINT16_MAX || row.len == 0)
        return;
    Entry *entry = mem_alloc(size - OVERHEAD_BYTES);
    *entry = (Entry){.counters = probe->counters,
                     .since = since,
                     .through = probe->read_ts,
                     .file_id = probe->file_id,
                     .hash = (uint32_t)probe->hash,
                     .row_bytes = (uint32_t)row.len,
                     .key_bytes = (uint16_t)probe->key.len,
                     .frequency = probe->frequency,
                     .origin = probe->origin,
                     .is_in_file = probe->is_in_file};
    memcpy(entry->bytes, probe->key.ptr, probe->key.len);
    memcpy(entry->bytes + probe->key.len, row.ptr, row.len);
    mutex_lock(&part->mutex);
    Entry *old = find(part, probe);
    if (old)
        evict(cache, part, old);
    if (probe->origin >= SPOT_STRIDE)
        enter_fifo(cache, part, entry, bytes_max / SMALL_SHARE);
    shrink(cache, part, bytes_max - size);
    if (++part->count > part->buckets_count)
        resize(part, 2 * part->buckets_count);
    entry->halvings = part->sketch.halvings;
    entry->next = *bucket_of(part, entry->hash);
    *bucket_of(part, entry->hash) = entry;
    part->bytes += size;
    cache->bytes += size;
    probe->counters->rows++;
    probe->counters->bytes += size;
    probe->counters->added[probe->origin]++;
    mutex_unlock(&part->mutex);
}

void row_cache_expire(RowCache *cache, uint8_t calls)
{
    for (Part *part = cache->parts; part < cache->parts + ROW_CACHE_PARTS; part++) {
        mutex_lock(&part->mutex);
        for (uint32_t i = 0; i < part->buckets_count; i++) {
            for (Entry *entry = part->buckets[i], *next; entry; entry = next) {
                next = entry->next;
                if (entry->idle++ >= calls)
                    evict(cache, part, entry);
            }
        }
        mutex_unlock(&part->mutex);
    }
}

void row_cache_each(RowCache *cache, RowVisitor visit, void *arg)
{
    for (Part *part = cache->parts; part < cache->parts + ROW_CACHE_PARTS; part++) {
        mutex_lock(&part->mutex);
        for (uint32_t i = 0; i < part->buckets_count; i++) {
            for (Entry *entry = part->buckets[i]; entry; entry = entry->next)
                visit(arg, &(KeyPlace){entry->counters->relation, {entry->bytes, entry->key_bytes}},
                      aged_frequency(part, entry));
        }
        mutex_unlock(&part->mutex);
    }
}
