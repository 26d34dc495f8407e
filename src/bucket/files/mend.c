// SPDX-License-Identifier: Apache-2.0
//
// A cached block and its object repair each other. A block is verified when it enters the cache,
// and afterwards only here. An object is written again under its own name and with its own bytes,
// so everybody who refers to it profits. See cache.h.
#include "bucket/files/cache_int.h"

#include "base/crc32c.h"
#include "os/incident.h"

/* False if the cache lacks the block, or has just dropped it as damaged. */
static bool read_cached(RemoteObject *object, uint32_t index, StrBuf *out)
{
    Mutex *mutex = &object->cache->room->mutex;
    Ctx ctx = {0};

    mutex_lock(mutex);
    Block *block = block_find_locked(object, index);
    bool is_cached = block && block->state == BLOCK_READY && block->is_on_disk;
    if (is_cached)
        block->users++;
    mutex_unlock(mutex);
    if (!is_cached)
        return false;
    strbuf_clear(out);
    bool is_sound =
        file_read(&ctx, block->file, strbuf_reserve(out, block->bytes), block->bytes, 0) == OK &&
        crc32c(0, out->ptr, block->bytes) == object->checksums[index];
    out->len = block->bytes;
    ctx_free(&ctx);
    mutex_lock(mutex);
    if (!is_sound)
        block_detach_locked(block);
    block_release_locked(block);
    mutex_unlock(mutex);
    return is_sound;
}

static Status upload_again(Ctx *ctx, Scope *scope, RemoteObject *object, StrBuf *buffer)
{
    StoreKey key = key_of_object(FOLDER_OBJECTS, object->id, "");
    Store *store;
    Status st = stores_borrow(ctx, scope, object->cache->options.stores, &store);

    if (st != OK)
        return st;
    for (uint32_t i = 0; i < object->blocks_count; i++) {
        TRY(ctx_check_cancel(ctx));
        if (!read_cached(object, i, buffer))
            TRY(block_download(ctx, object, i, buffer));
        TRY(store->ops->put(ctx, store, key.text, strbuf_str(buffer),
                            i + 1 == object->blocks_count));
    }
done:
    if (st != OK)
        store->ops->discard(store);
    return st;
}

Status object_mend(Ctx *ctx, RemoteObject *object, const char *path)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "mend");
    StrBuf buffer;

    strbuf_init_in(&buffer, scope);
    for (uint32_t i = 0; st == OK && i < object->blocks_count; i++) {
        TRY(ctx_check_cancel(ctx));
        if (read_cached(object, i, &buffer))
            st = block_download(ctx, object, i, &buffer);
    }
    if (st != E_DATA_CORRUPTED && st != E_UNDEFINED_FILE)
        goto done;
    const char *notice =
        scope_printf(scope, "%s; it has been uploaded again from the cache", ctx->error.message);
    error_clear(ctx);
    TRY(upload_again(ctx, scope, object, &buffer));
    incident_note(INCIDENT_NOTICE, path, notice);
done:
    scope_close(scope);
    return st;
}
