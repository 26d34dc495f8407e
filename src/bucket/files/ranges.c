// SPDX-License-Identifier: Apache-2.0
//
// Small reads at random places of an object, as lookups make in a row file or in the row store.
// A cached block serves them. Otherwise the reader's own thread requests only its bytes, and the
// block is fetched in the background once it has proved worth a place in the cache. An event loop
// never sends a request: it reads only a directory on a local disk, and only from the page cache.
// See cache.h.
#include "bucket/files/cache_int.h"

#include "base/memory.h"
#include "os/file_wait.h"

#include <errno.h>

/* A block enters a cache that has room after so many misses. */
#define MISSES_FOR_ROOM   4u
/* It enters a full one after so many during which the next victim was not read. Uniform reads
   practically never get there, so they evict nothing. */
#define MISSES_FOR_VICTIM 32u
/* A read of the row store is part of a scan if it is larger, or continues so many others. */
#define LOOKUP_BYTES_MAX  ((size_t)32 << 10)
#define SCAN_READS_MIN    3u
#define RECENT_BYTES_MAX  ((size_t)9 << 10)

typedef struct Misses {
    uint64_t first_tick;
    uint32_t count;
    uint32_t run_count; /* of the reads in sequence that end at `run_end` */
    uint64_t run_end;
} Misses;

typedef struct Ranges {
    _Atomic(File *) file;  /* the object itself, in a store on a local disk */
    _Atomic bool is_tried; /* somebody has tried to open that */
    /* The last range that was requested. An index probe reads its range twice in a row. */
    uint64_t recent_offset;
    StrBuf recent;
    Misses misses[]; /* by block */
} Ranges;

typedef struct Range {
    void *out;
    size_t bytes;
    uint64_t offset;
} Range;

void ranges_free(Ranges *ranges)
{
    if (!ranges)
        return;
    file_close(ranges->file);
    strbuf_free(&ranges->recent);
    mem_free(ranges);
}

static void prepare_locked(RemoteObject *object)
{
    if (!object->ranges)
        object->ranges = mem_alloc_zero(sizeof(Ranges) + object->blocks_count * sizeof(Misses));
}

/* --- the cache ------------------------------------------------------------------------------ */

static uint32_t block_of(uint64_t offset)
{
    return (uint32_t)(offset / OBJECT_BLOCK_BYTES);
}

/* A block from an earlier run counts, although it must be checked first. */
static bool is_cached_locked(const RemoteObject *object, Range range)
{
    for (uint32_t i = block_of(range.offset); i <= block_of(range.offset + range.bytes - 1); i++) {
        const Block *block = block_find_locked(object, i);

        if (!block || (block->state != BLOCK_READY && !block->is_on_disk))
            return false;
    }
    return true;
}

/* ENODATA: the store must be asked. */
static int read_cached_locked(RemoteObject *object, Range range, size_t *done)
{
    const Ranges *ranges = object->ranges;

    if (ranges->recent_offset == range.offset && ranges->recent.len == range.bytes) {
        memcpy(range.out, ranges->recent.ptr, range.bytes);
        *done = range.bytes;
        object->cache->room->hits++;
        return 0;
    }
    if (!is_cached_locked(object, range))
        return ENODATA;
    Block *block = block_want_locked(object, block_of(range.offset), true);
    int error =
        block ? block_read_locked(block, range.out, range.bytes, range.offset, done) : ENODATA;
    return !error || error == EINPROGRESS || error == ECANCELED ? error : ENODATA;
}

static bool has_room_locked(const CacheRoom *room)
{
    return room->probation.bytes + room->proven.bytes + OBJECT_BLOCK_BYTES <= room->limit;
}

/* Blocks are admitted one at a time, since the victim is known only after the last has entered. */
static void consider_block_locked(RemoteObject *object, uint32_t index)
{
    const BlockCache *cache = object->cache;
    CacheRoom *room = cache->room;
    Misses *misses = &object->ranges->misses[index];
    bool has_room = has_room_locked(room);
    const Block *victim = has_room ? NULL : block_next_victim_locked(room, OBJECT_BLOCK_BYTES);

    if (!has_room && (!victim || victim->used_tick >= misses->first_tick))
        misses->count = 0;
    room->ticks++;
    if (misses->count++ == 0)
        misses->first_tick = room->ticks;
    bool is_fetching = cache->queued_count > 0 || cache->idle_count < cache->fetchers_count;
    if (is_fetching || misses->count < (has_room ? MISSES_FOR_ROOM : MISSES_FOR_VICTIM))
        return;
    misses->count = 0;
    (void)block_want_locked(object, index, false);
}

static void note_miss(RemoteObject *object, Range range, bool remembers)
{
    BlockCache *cache = object->cache;
    Ranges *ranges = object->ranges;

    if (cache->options.on_miss)
        cache->options.on_miss();
    mutex_lock(&cache->room->mutex);
    cache->room->misses++;
    if (remembers && range.bytes <= RECENT_BYTES_MAX) {
        ranges->recent_offset = range.offset;
        strbuf_clear(&ranges->recent);
        strbuf_append(&ranges->recent, range.out, range.bytes);
    }
    consider_block_locked(object, block_of(range.offset));
    mutex_unlock(&cache->room->mutex);
}

/* --- the store ------------------------------------------------------------------------------ */

/* ENODATA: a request must tell what is wrong. */
static int read_local(const RemoteObject *object, File *file, Range range)
{
    for (size_t total = 0, got; total < range.bytes; total += got) {
        int error = file->files->ops->read(file, (char *)range.out + total, range.bytes - total,
                                           range.offset + total, &got);

        if (error == EINPROGRESS || error == ECANCELED)
            return error;
        if (error || got == 0)
            return ENODATA;
    }
    stores_count_read(object->cache->options.stores, range.bytes);
    return 0;
}

static int request(const RemoteObject *object, const char *key, Range range)
{
    BlockCache *cache = object->cache;
    Ctx ctx = {.cancel = file_wait.cancel ? (_Atomic bool *)file_wait.cancel : &cache->is_halted};
    Scope *scope = scope_open(NULL, "range");
    StrBuf buffer = {0};
    Store *store;
    int error = 0;

    file_waiters_add(1);
    Status st = stores_borrow(&ctx, scope, cache->options.stores, &store);
    if (st == OK)
        st = store->ops->get(&ctx, store, key, range.offset, range.bytes, &buffer);
    file_waiters_add(-1);
    if (st == E_UNDEFINED_FILE)
        error = ENOENT;
    else if (st == E_QUERY_CANCELED)
        error = ECANCELED;
    else if (st != OK)
        error = file_wait_fail(ctx.error.message);
    else if (buffer.len != range.bytes)
        error = EBADMSG;
    else
        memcpy(range.out, buffer.ptr, range.bytes);
    strbuf_free(&buffer);
    scope_close(scope);
    ctx_free(&ctx);
    return error;
}

static int read_store(const RemoteObject *object, Range range)
{
    Ranges *ranges = object->ranges;
    File *file = ranges->file;
    int error = file ? read_local(object, file, range) : ENODATA;

    if (error != ENODATA || (error = file_wait_check()) != 0)
        return error;
    if (object->cache->is_halted)
        return file_wait_fail("the database is being closed");
    StoreKey key = key_of_object(FOLDER_OBJECTS, object->id, "");
    error = request(object, key.text, range);
    if (!error && !atomic_exchange(&ranges->is_tried, true))
        ranges->file = stores_open_local(object->cache->options.stores, key.text);
    return error;
}

/* --- readers -------------------------------------------------------------------------------- */

int object_read_range(RemoteObject *object, void *out, size_t bytes, uint64_t offset, size_t *done)
{
    Mutex *mutex = &object->cache->room->mutex;

    *done = 0;
    if (offset >= object->bytes || bytes == 0)
        return 0;
    Range range = {out, MIN(bytes, object->bytes - offset), offset};
    mutex_lock(mutex);
    prepare_locked(object);
    int error = read_cached_locked(object, range, done);
    mutex_unlock(mutex);
    if (error != ENODATA)
        return error;
    error = read_store(object, range);
    if (error)
        return error;
    /* Copying each range would cost more than reading a few of a local file twice. */
    note_miss(object, range, object->ranges->file == NULL);
    *done = range.bytes;
    return 0;
}

/* Encrypted reads are widened to pages, so those of a scan may overlap. */
static bool continues_scan_locked(RemoteObject *object, Range range)
{
    Misses *misses = &object->ranges->misses[block_of(range.offset)];
    uint64_t end = range.offset + range.bytes;

    if (range.offset > misses->run_end || end < misses->run_end)
        misses->run_count = 0;
    else if (end > misses->run_end)
        misses->run_count++;
    misses->run_end = end;
    return misses->run_count >= SCAN_READS_MIN;
}

/* A read that reaches the end is of the footer or of a copy, which RocksDB does not verify. */
static bool bypasses_cache(RemoteObject *object, Range range)
{
    CacheRoom *room = object->cache->room;

    if (file_wait.is_patient || range.bytes == 0 || range.bytes > LOOKUP_BYTES_MAX ||
        range.offset + range.bytes >= object->bytes)
        return false;
    mutex_lock(&room->mutex);
    prepare_locked(object);
    bool is_present = block_find_locked(object, block_of(range.offset)) &&
                      block_find_locked(object, block_of(range.offset + range.bytes - 1));
    bool bypasses = !is_present && !has_room_locked(room) && !continues_scan_locked(object, range);
    mutex_unlock(&room->mutex);
    return bypasses;
}

int object_read_row_store(RemoteObject *object, void *out, size_t bytes, uint64_t offset,
                          size_t *done)
{
    Range range = {out, bytes, offset};

    *done = 0;
    if (!bypasses_cache(object, range))
        return object_read(object, out, bytes, offset, done);
    int error = read_store(object, range);
    if (error == ENOENT || error == EBADMSG) /* that error names the object */
        return object_read(object, out, bytes, offset, done);
    if (error)
        return error;
    note_miss(object, range, false);
    *done = bytes;
    return 0;
}
