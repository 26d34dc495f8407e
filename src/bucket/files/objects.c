// SPDX-License-Identifier: Apache-2.0
//
// The objects that a process knows, each once. Naming a new one and listing all of them exclude
// each other, so a checkpoint never settles an upload without also naming it. See cache.h.
#include "bucket/files/cache_int.h"

#include "base/memory.h"

static void free_room(void *room)
{
    ASSERT(((CacheRoom *)room)->caches_count == 0);
    mutex_free(&((CacheRoom *)room)->mutex);
}

CacheRoom *cache_room_new(Scope *scope, uint64_t bytes_max)
{
    CacheRoom *room = scope_new(scope, CacheRoom);

    room->limit = room->bytes_max = bytes_max;
    mutex_init(&room->mutex);
    scope_defer(scope, free_room, room);
    return room;
}

uint32_t cache_room_count_caches(CacheRoom *room)
{
    mutex_lock(&room->mutex);
    uint32_t count = room->caches_count;
    mutex_unlock(&room->mutex);
    return count;
}

BlockCache *cache_new(const BlockCacheOptions *options)
{
    Scope *scope = scope_open(NULL, "block cache");
    BlockCache *cache = scope_new(scope, BlockCache);

    cache->options = *options;
    cache->scope = scope;
    cache->objects = strmap_new(scope);
    cache->room = options->room;
    mutex_lock(&cache->room->mutex);
    cache->room->caches_count++;
    mutex_unlock(&cache->room->mutex);
    condition_init(&cache->queued);
    condition_init(&cache->fetched);
    return cache;
}

void cache_free(BlockCache *cache)
{
    if (!cache)
        return;
    ASSERT(cache->is_halted && strmap_count(cache->objects) == 0);
    condition_free(&cache->queued);
    condition_free(&cache->fetched);
    mutex_lock(&cache->room->mutex);
    cache->room->caches_count--;
    mutex_unlock(&cache->room->mutex);
    scope_close(cache->scope);
}

void cache_set_epoch(BlockCache *cache, uint32_t group, uint32_t epoch)
{
    mutex_lock(&cache->room->mutex);
    cache->next_id = (ObjectId){group, epoch, 0};
    mutex_unlock(&cache->room->mutex);
}

ObjectId cache_next_id(BlockCache *cache)
{
    mutex_lock(&cache->room->mutex);
    ObjectId id = cache->next_id;
    mutex_unlock(&cache->room->mutex);
    return id;
}

static RemoteObject *add_locked(BlockCache *cache, ObjectId id, uint64_t bytes)
{
    RemoteObject *object = mem_alloc(sizeof *object);
    uint32_t count = (uint32_t)object_blocks_count(bytes);

    *object = (RemoteObject){.cache = cache,
                             .references = 1,
                             .id = id,
                             .bytes = bytes,
                             .blocks_count = count,
                             .checksums = mem_alloc_zero((count + 1) * sizeof(uint32_t)),
                             .next_miss = UINT32_MAX};
    strmap_put(cache->objects, object_id_key(&object->id), object);
    return object;
}

RemoteObject *object_new(BlockCache *cache, uint64_t bytes)
{
    mutex_lock(&cache->room->mutex);
    ASSERT(cache->next_id.epoch > 0);
    RemoteObject *object = add_locked(cache, cache->next_id, bytes);
    cache->next_id.number++; /* OBJ-1 */
    mutex_unlock(&cache->room->mutex);
    return object;
}

RemoteObject *object_adopt(BlockCache *cache, const FileObject *described)
{
    mutex_lock(&cache->room->mutex);
    RemoteObject *object = strmap_get(cache->objects, object_id_key(&described->id));
    if (!object) {
        object = add_locked(cache, described->id, described->bytes);
        memcpy(object->checksums, described->checksums.ptr, described->checksums.len);
    } else if (object->bytes == described->bytes &&
               str_equal(object_describe(object).checksums, described->checksums)) {
        object->references++;
    } else {
        object = NULL;
    }
    mutex_unlock(&cache->room->mutex);
    return object;
}

RemoteObject *object_ref(RemoteObject *object)
{
    object->references++;
    return object;
}

void object_unref(void *arg)
{
    RemoteObject *object = arg;

    if (!object)
        return;
    BlockCache *cache = object->cache;
    mutex_lock(&cache->room->mutex);
    bool is_last = --object->references == 0;
    for (uint32_t i = 0; is_last && i < object->blocks_count; i++) {
        if (block_find_locked(object, i))
            block_detach_locked(object->blocks[i]);
    }
    if (is_last)
        strmap_remove(cache->objects, object_id_key(&object->id));
    mutex_unlock(&cache->room->mutex);
    if (!is_last)
        return;
    ranges_free(object->ranges);
    mem_free(object->blocks);
    mem_free(object->checksums);
    mem_free(object);
}

FileObject object_describe(const RemoteObject *object)
{
    return (FileObject){
        object->id, object->bytes,
        str_make((const char *)object->checksums, object->blocks_count * sizeof(uint32_t))};
}

void cache_keep_foreign_objects(BlockCache *cache, Scope *scope)
{
    void *object;
    Str key;

    mutex_lock(&cache->room->mutex);
    for (uint32_t at = 0; strmap_next(cache->objects, &at, &key, &object);) {
        if (((RemoteObject *)object)->id.group != cache->next_id.group)
            scope_defer(scope, object_unref, object_ref(object));
    }
    mutex_unlock(&cache->room->mutex);
}

void cache_list_objects(BlockCache *cache, Scope *scope, ObjectIds *out, ObjectId *settled)
{
    void *object;
    Str key;

    mutex_lock(&cache->room->mutex);
    for (uint32_t at = 0; strmap_next(cache->objects, &at, &key, &object);)
        array_push(scope, out, ((RemoteObject *)object)->id);
    *settled = cache->next_id;
    mutex_unlock(&cache->room->mutex);
}

void cache_list_required_objects(BlockCache *cache, Scope *scope, ObjectIds *out)
{
    void *object;
    Str key;

    mutex_lock(&cache->room->mutex);
    for (uint32_t at = 0; strmap_next(cache->objects, &at, &key, &object);) {
        if (!((RemoteObject *)object)->is_disposable)
            array_push(scope, out, ((RemoteObject *)object)->id);
    }
    mutex_unlock(&cache->room->mutex);
}

CacheStats cache_stats(BlockCache *cache)
{
    mutex_lock(&cache->room->mutex);
    CacheStats stats = {cache->room->probation.bytes + cache->room->proven.bytes, cache->room->hits,
                        cache->room->misses};
    mutex_unlock(&cache->room->mutex);
    return stats;
}
