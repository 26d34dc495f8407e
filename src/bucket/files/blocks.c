// SPDX-License-Identifier: Apache-2.0
//
// Cached blocks are files, which are never synced: one from an earlier run is compared with its
// object's checksum before it is used. A block starts on probation, and is proven when it is read
// again later. Probation keeps a quarter of the cache, and loses its oldest first. See cache_int.h.
#include "bucket/files/cache_int.h"

#include "base/crc32c.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/resources.h"

#include <inttypes.h>
#include <stdlib.h>

/* Reads that follow each other within this time are taken for one scan. */
#define SCAN_NS INT64_C(1000000000)

void block_move_locked(Block *block, BlockList *list, bool is_first)
{
    BlockList *old = block->list;

    if (old) {
        *(block->previous ? &block->previous->next : &old->first) = block->next;
        *(block->next ? &block->next->previous : &old->last) = block->previous;
        old->bytes -= block->bytes;
    }
    block->list = list;
    if (!list)
        return;
    block->previous = is_first ? NULL : list->last;
    block->next = is_first ? list->first : NULL;
    *(block->previous ? &block->previous->next : &list->first) = block;
    *(block->next ? &block->next->previous : &list->last) = block;
    list->bytes += block->bytes;
    block->used_tick = block->object->cache->room->ticks;
}

Block *block_find_locked(const RemoteObject *object, uint32_t index)
{
    return object->blocks ? object->blocks[index] : NULL;
}

Block *block_new_locked(RemoteObject *object, uint32_t index)
{
    Block *block = mem_alloc(sizeof *block);

    ASSERT(index < object->blocks_count && !block_find_locked(object, index));
    if (!object->blocks)
        object->blocks = mem_alloc_zero(object->blocks_count * sizeof(Block *));
    *block = (Block){
        .object = object,
        .index = index,
        .bytes = (uint32_t)MIN(OBJECT_BLOCK_BYTES, object->bytes - index * OBJECT_BLOCK_BYTES)};
    return object->blocks[index] = block;
}

char *block_path(const Block *block)
{
    const ObjectId *id = &block->object->id;

    return mem_printf("%s/%" PRIx32 "-%" PRIx32 "-%" PRIx64 "-%" PRIx32,
                      block->object->cache->options.dir, id->group, id->epoch, id->number,
                      block->index);
}

static void remove_file(const Block *block)
{
    char *path = block_path(block);

    (void)files_os()->ops->unlink(files_os(), path); /* else the next scan removes it */
    mem_free(path);
}

static void destroy(Block *block)
{
    file_close(block->file);
    mem_free(block->memory);
    mem_free(block->failure);
    mem_free(block);
}

void block_detach_locked(Block *block)
{
    if (block->is_detached)
        return;
    if (block->is_on_disk && !block->object->cache->is_halted)
        remove_file(block);
    block_move_locked(block, NULL, false);
    block->object->blocks[block->index] = NULL;
    block->is_detached = true;
    if (block->users == 0)
        destroy(block);
}

static Block *oldest_unused(const BlockList *list)
{
    Block *block = list->last;

    while (block && block->users)
        block = block->previous;
    return block;
}

Block *block_next_victim_locked(const CacheRoom *room, uint64_t entering_bytes)
{
    Block *on_probation = oldest_unused(&room->probation), *proven = oldest_unused(&room->proven);
    uint64_t probation_bytes_min = MAX(room->limit / 4, OBJECT_BLOCK_BYTES);

    if (proven && (!on_probation || room->probation.bytes + entering_bytes <= probation_bytes_min))
        return proven;
    return on_probation;
}

static void evict_locked(BlockCache *cache)
{
    const CacheRoom *room = cache->room;

    while (!cache->is_halted && room->probation.bytes + room->proven.bytes > room->limit) {
        Block *victim = block_next_victim_locked(room, 0);

        if (!victim)
            break;
        block_detach_locked(victim);
    }
}

void block_release_locked(Block *block)
{
    BlockCache *cache = block->object->cache;

    if (--block->users > 0)
        return;
    if (block->is_detached)
        destroy(block);
    else if (!block->is_on_disk && cache->options.dir)
        block_detach_locked(block);
    evict_locked(cache);
}

void block_note_read_locked(Block *block)
{
    BlockCache *cache = block->object->cache;

    if (!block->list)
        return;
    bool is_proven = block->list == &cache->room->proven;
    if (!is_proven) {
        int64_t now_ns = clock_mono_ns();

        is_proven = block->first_read_ns && now_ns - block->first_read_ns > SCAN_NS;
        if (!block->first_read_ns)
            block->first_read_ns = now_ns;
    }
    block_move_locked(block, is_proven ? &cache->room->proven : &cache->room->probation, true);
}

/* --- on disk -------------------------------------------------------------------------------- */

void cache_fit_disk(BlockCache *cache)
{
    CacheRoom *room = cache->room;
    DiskSpace disk = cache->options.dir ? resources_disk_space(cache->options.dir) : (DiskSpace){0};

    if (disk.total_bytes == 0)
        return;
    mutex_lock(&room->mutex);
    uint64_t usable_bytes = room->probation.bytes + room->proven.bytes + disk.available_bytes;
    room->limit = MIN(room->bytes_max, usable_bytes / 2);
    evict_locked(cache);
    mutex_unlock(&room->mutex);
}

uint64_t cache_limit(const BlockCache *cache)
{
    return cache->room->limit;
}

bool block_store(Block *block, Str bytes)
{
    if (!block->object->cache->options.dir)
        return false;
    cache_fit_disk(block->object->cache);
    char *path = block_path(block);
    File *file = NULL;
    Ctx ctx = {0};

    remove_file(block);
    bool is_stored = file_open(&ctx, files_os(), path, FILE_WRITE | FILE_CREATE, &file) == OK &&
                     file_write(&ctx, file, bytes.ptr, bytes.len, 0) == OK &&
                     file_open(&ctx, files_os(), path, FILE_PARKED, &block->file) == OK;
    file_close(file);
    if (!is_stored)
        remove_file(block);
    ctx_free(&ctx);
    mem_free(path);
    return is_stored;
}

bool block_check_stored(Block *block, StrBuf *buffer)
{
    char *path = block_path(block), *bytes = strbuf_reserve(buffer, block->bytes);
    Ctx ctx = {0};
    bool is_right = file_open(&ctx, files_os(), path, FILE_PARKED, &block->file) == OK &&
                    file_read(&ctx, block->file, bytes, block->bytes, 0) == OK &&
                    crc32c(0, bytes, block->bytes) == block->object->checksums[block->index];

    if (!is_right) {
        file_close(block->file);
        block->file = NULL;
        remove_file(block);
    }
    ctx_free(&ctx);
    mem_free(path);
    return is_right;
}

void object_fill(RemoteObject *object, uint32_t index, Str bytes)
{
    BlockCache *cache = object->cache;

    object->checksums[index] = crc32c(0, bytes.ptr, bytes.len);
    mutex_lock(&cache->room->mutex);
    Block *block = block_new_locked(object, index);
    block->state = BLOCK_READY; /* nobody reads the object yet */
    block->users = 1;
    mutex_unlock(&cache->room->mutex);
    bool is_stored = block_store(block, bytes);
    mutex_lock(&cache->room->mutex);
    block->is_on_disk = is_stored;
    ASSERT(cache->options.dir);
    block_move_locked(block, is_stored ? &cache->room->probation : NULL, true);
    block_release_locked(block);
    mutex_unlock(&cache->room->mutex);
}

uint64_t object_missing_bytes(RemoteObject *object)
{
    uint64_t bytes = object->bytes;

    mutex_lock(&object->cache->room->mutex);
    for (uint32_t i = 0; i < object->blocks_count; i++) {
        const Block *block = block_find_locked(object, i);

        bytes -= block && block->is_on_disk ? block->bytes : 0;
    }
    mutex_unlock(&object->cache->room->mutex);
    return bytes;
}

static bool adopt_file_locked(BlockCache *cache, const char *name)
{
    uint64_t fields[4];
    char *end = (char *)name;

    for (size_t i = 0; i < ARRAY_COUNT(fields); i++) {
        fields[i] = strtoull(end + (i > 0), &end, 16);
        if (*end != (i + 1 < ARRAY_COUNT(fields) ? '-' : '\0'))
            return false;
    }
    ObjectId id = {(uint32_t)fields[0], (uint32_t)fields[1], fields[2]};
    RemoteObject *object = strmap_get(cache->objects, object_id_key(&id));
    if (!object || fields[3] >= object->blocks_count ||
        block_find_locked(object, (uint32_t)fields[3]))
        return false;
    Block *block = block_new_locked(object, (uint32_t)fields[3]);
    block->is_on_disk = true;
    block_move_locked(block, &cache->room->probation, true);
    return true;
}

Status cache_scan(Ctx *ctx, BlockCache *cache)
{
    if (!cache->options.dir)
        return OK;
    Status st = OK;
    Scope *scope = scope_open(NULL, "cache scan");
    const char *dir = cache->options.dir;
    char **names;
    uint32_t count;

    mutex_lock(&cache->room->mutex);
    TRY(files_make_dir(ctx, files_os(), dir));
    TRY(files_list(ctx, scope, files_os(), dir, &names, &count));
    for (uint32_t i = 0; i < count; i++) {
        if (!adopt_file_locked(cache, names[i]))
            TRY(files_remove_tree(ctx, files_os(), scope_printf(scope, "%s/%s", dir, names[i])));
    }
    evict_locked(cache);
done:
    mutex_unlock(&cache->room->mutex);
    cache_fit_disk(cache);
    scope_close(scope);
    return st;
}
