// SPDX-License-Identifier: Apache-2.0
//
// An outbox holds a fragment's rows until the fragments that need them have pulled them. Its writer
// never waits for its readers, so an exchange cannot deadlock. Chunks beyond work_mem go to a
// temporary file. Thread-safe.
#include "exec/fragment/fragment_int.h"
#include "exec/spill.h"
#include "exec/temp_file.h"

#define CHUNK_BYTES_MIN ((size_t)4 << 10)
#define CHUNK_BYTES_MAX ((size_t)256 << 10)

/* Whole batches. */
typedef struct Chunk {
    const char *bytes; /* NULL: it is in the file */
    uint64_t offset;
    size_t length;
} Chunk;

typedef struct ChunkList {
    ARRAY(Chunk) chunks;
    StrBuf open;
} ChunkList;

struct FragmentOutbox {
    Mutex mutex; /* guards the rest */
    Scope *scope;
    ChunkList *lists;
    uint32_t lists_count;
    uint64_t rows, held_bytes, file_bytes;
    TempFile *file;
};

static void outbox_close(void *arg)
{
    FragmentOutbox *outbox = arg;

    for (uint32_t i = 0; i < outbox->lists_count; i++)
        strbuf_free(&outbox->lists[i].open);
    temp_file_close(outbox->file);
    mutex_free(&outbox->mutex);
}

FragmentOutbox *fragment_outbox_new(Scope *scope, uint32_t lists_count)
{
    Scope *own = scope_open(scope, "outbox");
    FragmentOutbox *outbox = scope_new(own, FragmentOutbox);

    *outbox = (FragmentOutbox){.scope = own,
                               .lists = scope_new_array(own, ChunkList, lists_count),
                               .lists_count = lists_count};
    mutex_init(&outbox->mutex);
    scope_defer(own, outbox_close, outbox);
    return outbox;
}

/* Half for the chunks that it holds, and half for the open ones. */
static size_t bytes_max(const Query *query)
{
    return spill_threshold(query) * query->workers_max / 2;
}

static Status seal_locked(Worker *worker, FragmentOutbox *outbox, ChunkList *list)
{
    Status st = OK;
    Chunk chunk = {.length = list->open.len};
    void *copy;

    if (spill_is_possible(worker->query) &&
        outbox->held_bytes + chunk.length > bytes_max(worker->query)) {
        if (!outbox->file)
            TRY(spill_open_unnamed(worker, &outbox->file));
        TRY(temp_file_append(worker->ctx, outbox->file, strbuf_str(&list->open), &chunk.offset));
        outbox->file_bytes += chunk.length;
    } else {
        TRY(scope_alloc_data(worker->ctx, outbox->scope, chunk.length, &copy));
        chunk.bytes = memcpy(copy, list->open.ptr, chunk.length);
        outbox->held_bytes += chunk.length;
    }
    array_push(outbox->scope, &list->chunks, chunk);
    strbuf_clear(&list->open);
done:
    return st;
}

Status fragment_outbox_put(Worker *worker, void *arg, uint32_t list, Str batch, uint32_t rows)
{
    FragmentOutbox *outbox = arg;
    size_t share = bytes_max(worker->query) / outbox->lists_count;
    StrBuf *open = &outbox->lists[list].open;

    mutex_lock(&outbox->mutex);
    outbox->rows += rows;
    strbuf_append_str(open, batch);
    Status st = open->len >= MIN(MAX(share, CHUNK_BYTES_MIN), CHUNK_BYTES_MAX)
                    ? seal_locked(worker, outbox, &outbox->lists[list])
                    : OK;
    mutex_unlock(&outbox->mutex);
    return st;
}

Status fragment_outbox_finish(Worker *worker, FragmentOutbox *outbox, StrBuf *out)
{
    Status st = OK;

    mutex_lock(&outbox->mutex);
    for (ChunkList *list = outbox->lists; list < outbox->lists + outbox->lists_count; list++) {
        if (list->open.len)
            TRY(seal_locked(worker, outbox, list));
        strbuf_free(&list->open);
    }
    bytes_put_u64(out, outbox->rows);
    bytes_put_u64(out, outbox->held_bytes + outbox->file_bytes);
    for (uint32_t i = 0; i < outbox->lists_count; i++)
        bytes_put_u32(out, outbox->lists[i].chunks.count);
done:
    mutex_unlock(&outbox->mutex);
    return st;
}

Status fragment_outbox_read(Ctx *ctx, FragmentOutbox *outbox, uint32_t list, uint32_t index,
                            StrBuf *out)
{
    Status st = OK;

    mutex_lock(&outbox->mutex);
    TRY(fragment_check(ctx, &(ByteReader){.bad = list >= outbox->lists_count ||
                                                 index >= outbox->lists[list].chunks.count}));
    const Chunk *chunk = &outbox->lists[list].chunks.data[index];
    if (chunk->bytes) {
        strbuf_append(out, chunk->bytes, chunk->length);
    } else {
        TRY(temp_file_read(ctx, outbox->file, chunk->offset, strbuf_reserve(out, chunk->length),
                           chunk->length));
        out->len += chunk->length;
    }
done:
    mutex_unlock(&outbox->mutex);
    return st;
}
