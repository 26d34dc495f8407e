// SPDX-License-Identifier: Apache-2.0
//
// Reading objects through the cache. Threads of its own download the blocks, so a reader can stop
// waiting at any time and the block still arrives. Misses that move forward through an object make
// it read ahead. See cache.h.
#include "bucket/files/cache_int.h"

#include "base/crc32c.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/file_wait.h"
#include "os/host.h"

#include <errno.h>

#define AHEAD_BLOCKS_MAX 8u
/* Of the cache, the share that one reader may fetch ahead. */
#define AHEAD_SHARE      16u
#define DOWNLOADS_MAX    3
#define PATIENCE_NS      INT64_C(500000000)

/* --- the fetchers --------------------------------------------------------------------------- */

Status block_download(Ctx *ctx, const RemoteObject *object, uint32_t index, StrBuf *buffer)
{
    Status st = OK;
    size_t bytes = MIN(OBJECT_BLOCK_BYTES, object->bytes - index * OBJECT_BLOCK_BYTES);
    Scope *scope = scope_open(NULL, "download");
    StoreKey key = key_of_object(FOLDER_OBJECTS, object->id, "");
    Store *store;

    TRY(stores_borrow(ctx, scope, object->cache->options.stores, &store));
    for (int i = 0; i < DOWNLOADS_MAX; i++) {
        strbuf_clear(buffer);
        TRY(store->ops->get(ctx, store, key.text, index * OBJECT_BLOCK_BYTES, bytes, buffer));
        if (buffer->len == bytes && crc32c(0, buffer->ptr, buffer->len) == object->checksums[index])
            goto done;
    }
    FAIL(ctx, E_DATA_CORRUPTED, "block %u of \"%s/%s\" is not as it was written", index,
         store->location, key.text);
done:
    scope_close(scope);
    return st;
}

/* Is entered and left with the mutex held. */
static void fetch_locked(BlockCache *cache, Block *block)
{
    Ctx ctx = {.cancel = &cache->is_halted};
    RemoteObject *object = block->object;
    bool is_stored = block->is_on_disk;
    StrBuf buffer = {0};

    mutex_unlock(&cache->room->mutex);
    is_stored = is_stored && block_check_stored(block, &buffer);
    if (!is_stored &&
        (ctx_check_cancel(&ctx) != OK || block_download(&ctx, object, block->index, &buffer) != OK))
        block->failure = mem_strdup(ctx.error.message);
    else if (!is_stored)
        is_stored = block_store(block, strbuf_str(&buffer));
    if (!is_stored && !block->failure)
        block->memory = memcpy(mem_alloc(block->bytes), buffer.ptr, block->bytes);
    strbuf_free(&buffer);
    ctx_free(&ctx);
    mutex_lock(&cache->room->mutex);
    block->is_on_disk = is_stored;
    block->state = block->failure ? BLOCK_FAILED : BLOCK_READY;
    bool is_kept = is_stored || !cache->options.dir;
    block_move_locked(block, is_kept ? &cache->room->probation : NULL, true);
    if (block->failure)
        block_detach_locked(block);
    block_release_locked(block);
    condition_broadcast(&cache->fetched);
    mutex_unlock(&cache->room->mutex);
    object_unref(object);
    mutex_lock(&cache->room->mutex);
}

static void run_fetcher(void *arg)
{
    BlockCache *cache = arg;

    mutex_lock(&cache->room->mutex);
    while (cache->queue.first || !cache->is_halted) {
        Block *block = cache->queue.first;

        if (!block) {
            condition_wait(&cache->queued, &cache->room->mutex);
            continue;
        }
        block_move_locked(block, NULL, false);
        cache->queued_count--;
        cache->idle_count--;
        fetch_locked(cache, block);
        cache->idle_count++;
    }
    mutex_unlock(&cache->room->mutex);
}

static void add_fetcher_locked(BlockCache *cache)
{
    Ctx ctx = {0};

    if (thread_start(&ctx, &cache->fetchers[cache->fetchers_count], "fetch", run_fetcher, cache) ==
        OK) {
        cache->fetchers_count++;
        cache->idle_count++;
    }
    ctx_free(&ctx);
}

void cache_halt(BlockCache *cache)
{
    mutex_lock(&cache->room->mutex);
    cache->is_halted = true;
    condition_broadcast(&cache->queued);
    mutex_unlock(&cache->room->mutex);
    for (uint32_t i = 0; i < cache->fetchers_count; i++)
        thread_join(&cache->fetchers[i]);
}

/* --- readers -------------------------------------------------------------------------------- */

Block *block_want_locked(RemoteObject *object, uint32_t index, bool is_urgent)
{
    BlockCache *cache = object->cache;
    Block *block = block_find_locked(object, index);

    if (block && block->list == &cache->queue && is_urgent)
        block_move_locked(block, &cache->queue, true);
    if (block && block->state != BLOCK_FOUND)
        return block;
    if (!cache->is_halted && cache->queued_count >= cache->idle_count &&
        cache->fetchers_count < FETCHERS_MAX)
        add_fetcher_locked(cache);
    if (cache->is_halted || cache->fetchers_count == 0)
        return NULL;
    if (!block) {
        block = block_new_locked(object, index);
        cache->room->misses++;
        if (cache->options.on_miss)
            cache->options.on_miss();
    }
    block->state = BLOCK_WANTED;
    block->users++;
    object_ref(object);
    block_move_locked(block, &cache->queue, is_urgent);
    cache->queued_count++;
    condition_signal(&cache->queued);
    return block;
}

void object_prefetch(RemoteObject *object, uint32_t index)
{
    mutex_lock(&object->cache->room->mutex);
    (void)block_want_locked(object, index, false);
    mutex_unlock(&object->cache->room->mutex);
}

/* For a block that is read for the first time. The read goes on to the block `last`. */
static void read_ahead_locked(RemoteObject *object, uint32_t index, uint32_t last)
{
    uint64_t room = object->cache->room->bytes_max / AHEAD_SHARE / OBJECT_BLOCK_BYTES;
    uint32_t ahead_max = (uint32_t)MIN(room, AHEAD_BLOCKS_MAX);
    bool is_forward =
        index >= object->next_miss && index - object->next_miss <= 1 + object->ahead / 2;

    if (index + 1 == object->next_miss)
        return;
    object->ahead = is_forward ? MIN(2 * object->ahead + 1, ahead_max) : 0;
    object->next_miss = index + 1;
    last = index + MIN(MAX(last - index, object->ahead), ahead_max);
    while (++index <= last && index < object->blocks_count)
        (void)block_want_locked(object, index, false);
}

static int await_locked(Block *block)
{
    BlockCache *cache = block->object->cache;
    int error = 0;

    while (block->state == BLOCK_WANTED && (error = file_wait_check()) == 0) {
        file_waiters_add(1);
        condition_wait_until(&cache->fetched, &cache->room->mutex,
                             clock_mono_ns() + FILE_WAIT_POLL_NS);
        file_waiters_add(-1);
    }
    return error || block->state == BLOCK_READY ? error : file_wait_fail(block->failure);
}

static int copy_out(const Block *block, void *out, size_t bytes, size_t offset, size_t *done)
{
    if (!block->memory) {
        int error = block->file->files->ops->read(block->file, out, bytes, offset, done);

        return error || *done ? error : EIO;
    }
    memcpy(out, block->memory + offset, bytes);
    *done = bytes;
    return 0;
}

int block_read_locked(Block *block, void *out, size_t bytes, uint64_t offset, size_t *done)
{
    CacheRoom *room = block->object->cache->room;
    size_t within = offset % OBJECT_BLOCK_BYTES;

    block->users++;
    room->hits += block->state == BLOCK_READY;
    int error = await_locked(block);
    if (!error) {
        block_note_read_locked(block);
        mutex_unlock(&room->mutex);
        error = copy_out(block, out, MIN(bytes, block->bytes - within), within, done);
        mutex_lock(&room->mutex);
        if (error && error != EINPROGRESS && error != ECANCELED)
            block_detach_locked(block);
    }
    block_release_locked(block);
    return error;
}

static int read_once(RemoteObject *object, void *out, size_t bytes, uint64_t offset, size_t *done)
{
    BlockCache *cache = object->cache;
    uint32_t index = (uint32_t)(offset / OBJECT_BLOCK_BYTES);

    mutex_lock(&cache->room->mutex);
    Block *block = block_want_locked(object, index, true);
    if (block && !block->first_read_ns)
        read_ahead_locked(object, index, (uint32_t)((offset + bytes - 1) / OBJECT_BLOCK_BYTES));
    int error = block ? block_read_locked(block, out, bytes, offset, done)
                      : file_wait_fail("the database is being closed");
    mutex_unlock(&cache->room->mutex);
    return error;
}

int object_read(RemoteObject *object, void *out, size_t bytes, uint64_t offset, size_t *done)
{
    Ctx ctx = {.cancel = &object->cache->is_halted};

    *done = 0;
    if (offset >= object->bytes || bytes == 0)
        return 0;
    bytes = MIN(bytes, object->bytes - offset);
    int error = read_once(object, out, bytes, offset, done);
    if (error == ENOENT || error == EIO) /* somebody has emptied the cache */
        error = read_once(object, out, bytes, offset, done);
    while (error == EREMOTEIO && file_wait.is_patient &&
           host_sleep_until(&ctx, clock_mono_ns() + PATIENCE_NS) == OK && !object->cache->is_halted)
        error = read_once(object, out, bytes, offset, done);
    ctx_free(&ctx);
    return error;
}
