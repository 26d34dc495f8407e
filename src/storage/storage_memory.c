// SPDX-License-Identifier: Apache-2.0
//
// One limit for all memory. Half of it is the pool's, for transactions and queries; tier 3 has its
// block cache, generations that wait to be flushed a quarter at most. What is left now, and that is
// more while the pool is not used, goes to the caches: flushed generations and tier 2, which give
// way as the pool fills. The storages of one budget count their pools together, divide the room for
// writes equally, and divide the caches by the size of their data. Any thread.
#include "storage/storage_core.h"

#include "base/memory.h"
#include "os/cipher_paged.h"
#include "storage/rowfile/row_file.h"

#define POOL_SHARE            2
#define STORE_SHARE           8
#define UNFLUSHED_SHARE       4
#define BUFFERS_SHARE         8
#define RESIDENT_SHARE        16
#define GENERATION_SHARE      16
/* A row group: a scan of a sharded table holds one of each shard. */
#define GROUP_SHARE           32
#define KEPT_SHARE            64
#define LOG_SHARE             64
/* Files of this part of the limit fill the cache when they are decoded. */
#define FILES_CACHED_SHARE    4
/* Of a lookup in a row file, compared with one that decodes pages. */
#define ROW_FILE_COST         0.4
/* An empty storage counts as one with this part of the limit in data. */
#define EMPTY_SHARE           64
/* The threads, Raft log and other buffers of each further storage of a budget. */
#define MEMBER_BYTES          ((size_t)4 << 20)
#define GENERATION_BYTES_MIN  ((size_t)256 << 10)
#define GROUP_BYTES_MIN       ((size_t)4 << 20)
#define GROUP_BYTES_MAX       ((size_t)64 << 20)
/* Of its room a cache keeps this much, whatever else takes memory. */
#define ROOM_SHARE_MIN        8
/* Generations that may wait to be flushed, if the limit allows it. */
#define UNFLUSHED_GENERATIONS 8

struct StorageBudget {
    MemoryUse use;
    _Atomic uint32_t count; /* of its storages, also those that are closing */
    _Atomic uint64_t data_bytes, row_file_bytes;
    Mutex mutex;
    Storage *members;
};

/* Of what lies in files as much may be resident as the pool has left, and a little in any case. */
static size_t resident_max(const Storage *storage)
{
    size_t all = storage->pool.bytes_max;
    size_t taken = atomic_load_explicit(&storage->budget->use.bytes, memory_order_relaxed);

    return MAX(all - MIN(taken, all), storage->options.memory_limit / RESIDENT_SHARE);
}

/* The backing of an encrypted directory: the rest of the pool first, as encrypted paging is slow.
 */
static void *give_the_rest(void *arg, size_t bytes, const _Atomic bool *cancel)
{
    const Storage *storage = arg;

    if (memory_pool_taken(&storage->pool) + bytes <= storage->pool.bytes_max)
        return mem_try_alloc(bytes);
    return cipher_paged_alloc(storage->cipher_paged, bytes, cancel);
}

static void take_back(void *arg UNUSED, void *at)
{
    if (!cipher_paged_free(at))
        mem_free(at);
}

/* Whoever holds the lock does it later. */
static void fit_caches(Storage *storage)
{
    ViewState *dead;

    if (storage->paged)
        paged_set_resident_max(storage->paged, resident_max(storage));
    if (!atomic_load(&storage->open) || !mutex_try_lock(&storage->structure_mutex))
        return;
    storage_evict_locked(storage, &dead);
    mutex_unlock(&storage->structure_mutex);
    storage_view_free(dead);
}

/* The pool has grown or shrunk: so do the caches. Freeing them can lead here again. */
static void yield_to_pool(void *arg)
{
    StorageBudget *budget = arg;

    if (!mutex_try_lock(&budget->mutex))
        return;
    for (Storage *member = budget->members; member; member = member->next_in_budget)
        fit_caches(member);
    mutex_unlock(&budget->mutex);
}

static void limit_writes(Storage *storage)
{
    size_t limit = storage->options.memory_limit / storage->budget->count;
    size_t generation_bytes =
        MIN(storage->options.generation_bytes, MAX(limit / GENERATION_SHARE, GENERATION_BYTES_MIN));

    storage->generation_bytes_max = generation_bytes;
    storage->unflushed_bytes_max =
        !storage->dir || storage->options.read_only
            ? SIZE_MAX
            : MAX(MIN(UNFLUSHED_GENERATIONS * generation_bytes, limit / UNFLUSHED_SHARE),
                  2 * generation_bytes);
}

static void divide(StorageBudget *budget)
{
    mutex_lock(&budget->mutex);
    for (Storage *member = budget->members; member; member = member->next_in_budget) {
        limit_writes(member);
        if (atomic_load(&member->open) && member->wos)
            wos_set_cache_bytes(member->wos, storage_store_room(member));
        fit_caches(member);
    }
    mutex_unlock(&budget->mutex);
}

// --- the budget ---------------------------------------------------------------------------------

StorageBudget *storage_budget_new(void)
{
    StorageBudget *budget = mem_alloc_zero(sizeof *budget);

    mutex_init(&budget->mutex);
    return budget;
}

void storage_budget_free(StorageBudget *budget)
{
    ASSERT(budget->count == 0);
    mem_tell_surplus(NULL, NULL);
    mutex_free(&budget->mutex);
    mem_free(budget);
}

static void join_budget(Storage *storage)
{
    StorageBudget *budget = storage->budget;

    mutex_lock(&budget->mutex);
    storage->next_in_budget = budget->members;
    budget->members = storage;
    mutex_unlock(&budget->mutex);
}

void storage_leave_budget(Storage *storage)
{
    Storage **at = &storage->budget->members;

    mutex_lock(&storage->budget->mutex);
    while (*at && *at != storage)
        at = &(*at)->next_in_budget;
    if (*at)
        *at = storage->next_in_budget;
    mutex_unlock(&storage->budget->mutex);
}

static void set_data_bytes(Storage *storage, uint64_t bytes)
{
    atomic_fetch_add(&storage->budget->data_bytes,
                     bytes - atomic_exchange(&storage->data_bytes, bytes));
}

void storage_weigh(Storage *storage)
{
    StorageStats stats;

    if (!storage->options.budget)
        return;
    storage_stats(storage, &stats);
    set_data_bytes(storage, storage->options.memory_limit / EMPTY_SHARE + stats.wos_bytes +
                                stats.files_bytes);
    divide(storage->budget);
}

// --- one storage --------------------------------------------------------------------------------

void storage_share_memory(Storage *storage)
{
    const StorageOptions *set = &storage->options;
    size_t limit = set->memory_limit;
    StorageBudget *budget = storage->budget = set->budget ? set->budget : storage_budget_new();

    if (budget->count++ == 0)
        storage->kept_blocks = (int32_t)MIN(limit / KEPT_SHARE / MEMORY_KEPT_BLOCK, 64);
    memory_keep_blocks(storage->kept_blocks);
    set_data_bytes(storage, limit / EMPTY_SHARE);
    limit_writes(storage);
    storage->ros.group_bytes_max = MIN(MAX(limit / GROUP_SHARE, GROUP_BYTES_MIN), GROUP_BYTES_MAX);
    storage->pool.bytes_max = limit / POOL_SHARE;
    storage->pool.use = &budget->use;
    if (!storage->dir || set->read_only)
        return;
    storage->pool.changed = yield_to_pool;
    storage->pool.changed_arg = budget;
    mem_tell_surplus(yield_to_pool, budget);
    char *dir = mem_printf("%s/tmp", storage->dir);
    if (set->keys.unwrap) {
        storage->cipher_paged = cipher_paged_new(dir, limit / RESIDENT_SHARE);
        storage->pool.backing = (MemoryBacking){give_the_rest, take_back, storage};
    } else {
        storage->paged = paged_new(dir, resident_max(storage), limit);
        storage->pool.backing = (MemoryBacking){paged_alloc, paged_free, storage->paged};
    }
    mem_free(dir);
    join_budget(storage);
}

void storage_unshare_memory(Storage *storage)
{
    memory_keep_blocks(-storage->kept_blocks);
    set_data_bytes(storage, 0);
    storage->budget->count--;
    if (storage->options.budget)
        divide(storage->budget);
    else
        storage_budget_free(storage->budget);
}

MemoryPool *storage_pool(Storage *storage)
{
    return &storage->pool;
}

_Atomic uint64_t *storage_node_row_file_bytes(const Storage *storage)
{
    return &storage->budget->row_file_bytes;
}

/* Its part of the budget's `bytes`. */
static size_t part_of(const Storage *storage, size_t bytes)
{
    uint64_t own = storage->data_bytes, all = storage->budget->data_bytes;

    return own >= all ? bytes : (size_t)((double)bytes * (double)own / (double)all);
}

size_t storage_store_room(const Storage *storage)
{
    return part_of(storage, storage->options.memory_limit / STORE_SHARE);
}

size_t storage_log_room(const Storage *storage)
{
    return storage->options.memory_limit / LOG_SHARE / storage->budget->count;
}

double storage_relation_paged_share(Storage *storage, RelationId relation)
{
    StorageView *view = storage_view_pin(storage);
    const RosTable *table = manifest_table(view->manifest, relation);
    /* Not the room of the moment, which would make plans depend on other queries. */
    double room = (double)storage->options.memory_limit / FILES_CACHED_SHARE, share = 0;

    if (table && (double)table->bytes > room) {
        double paged = 0;

        for (uint32_t i = 0; i < table->segments_count; i++) {
            if (table->segments[i].file)
                paged += row_file_exists(table->segments[i].file) ? ROW_FILE_COST : 1;
        }
        share = (1 - room / (double)table->bytes) * paged / table->segments_count;
    }
    storage_view_unpin(view);
    return share;
}

size_t storage_cache_room(const Storage *storage)
{
    size_t limit = storage->options.memory_limit;
    size_t left =
        limit - limit / STORE_SHARE - limit / BUFFERS_SHARE - memory_pool_taken(&storage->pool);

    left -= MIN(mem_surplus() + (storage->budget->count - 1) * MEMBER_BYTES,
                left - left / ROOM_SHARE_MIN);
    return part_of(storage,
                   storage->options.cache_limit ? MIN(storage->options.cache_limit, left) : left);
}
