// SPDX-License-Identifier: Apache-2.0
//
// Takes a backup. Chunks are fetched from the source one at a time and stored in parallel. An
// interrupted backup leaves only chunks, which the next one reuses. See backup.h.
#include "backup/backup.h"

#include "base/map.h"
#include "storage/verify.h"

/* Under a rate limit a chunk is fetched in pieces of about a tenth of a second. */
#define PIECES_PER_SECOND 10

typedef struct Creation {
    Store *store; /* holds the lock */
    BackupSource *source;
    Meter *meter;
    StrMap *stored; /* name -> StoreObject, for the chunks that the repository has */
    _Atomic uint64_t written_bytes;
} Creation;

static bool is_compressed(const BackupChunk *chunk)
{
    return !verify_is_table_file(chunk->path);
}

/* BACKUP-6. S3 has checksums of its own and charges for downloads, so there the size has to do
   wherever it is known. */
static Status find_sound_chunk(Ctx *ctx, const Creation *creation, TransferItem *item, bool *found)
{
    const BackupChunk *chunk = item->chunk;
    const StoreObject *object =
        strmap_get(creation->stored, str_from(repository_chunk_name(chunk).text));
    Str contents;

    *found =
        object && (is_compressed(chunk) || object->bytes == FRAME_OVERHEAD_BYTES + chunk->bytes);
    if (!*found || (object->etag && !is_compressed(chunk)))
        return OK;
    Status st = repository_get_chunk(ctx, item->repository, chunk, &contents);
    *found = st == OK;
    if (st != E_DATA_CORRUPTED && st != E_UNDEFINED_FILE)
        return st;
    error_clear(ctx); /* it is stored again */
    return OK;
}

static Status fetch_chunk(Ctx *ctx, void *arg, TransferItem *item)
{
    Status st = OK;
    Creation *creation = arg;
    BackupChunk *chunk = item->chunk;
    uint64_t rate = creation->meter->bytes_per_second;
    uint64_t piece = rate ? rate / PIECES_PER_SECOND + 1 : BACKUP_CHUNK_BYTES;
    bool is_stored;

    TRY(creation->store->ops->lock(ctx, creation->store, false));
    TRY(creation->source->hash(ctx, creation->source, chunk));
    TRY(find_sound_chunk(ctx, creation, item, &is_stored));
    if (is_stored)
        return meter_advance(ctx, creation->meter, chunk->bytes, 0);
    strbuf_clear(&item->buffer);
    for (uint32_t offset = 0, bytes; offset < chunk->bytes; offset += bytes) {
        bytes = (uint32_t)MIN(chunk->bytes - offset, piece);
        TRY(creation->source->fetch(ctx, creation->source, chunk, offset, bytes, &item->buffer));
        TRY(meter_advance(ctx, creation->meter, bytes, bytes));
        TRY(creation->store->ops->lock(ctx, creation->store, false));
    }
    item->contents = chunk->bytes ? strbuf_str(&item->buffer) : STR("");
done:
    return st;
}

static Status store_chunk(Ctx *ctx, void *arg, TransferItem *item)
{
    Status st = OK;
    Creation *creation = arg;
    FrameStream *stream = item->repository->objects;

    if (!item->contents.ptr)
        return OK;
    TRY(backup_source_check(ctx, item->chunk, item->contents));
    frames_begin(stream, CHUNKS_FOLDER "/%s", repository_chunk_name(item->chunk).text);
    TRY(frames_write(ctx, stream, item->contents,
                     FRAME_LAST | (is_compressed(item->chunk) ? FRAME_COMPRESSED : 0)));
    creation->written_bytes += stream->offset;
done:
    return st;
}

/* BACKUP-8. The copy's timeline is the newest, so a restore would prefer it to the original's. */
Status backup_check_destination(Ctx *ctx, Repository *repository, const BackupSource *source)
{
    Status st = OK;
    const TimelineHistory *own = &source->manifest.history;
    TimelineHistories histories;

    if (!source->is_detached)
        return OK;
    st = repository_check_owner(ctx, repository, own);
    if (st == E_UNDEFINED_FILE) {
        error_clear(ctx); /* it is new */
        return OK;
    }
    TRY(st);
    TRY(repository_list_timelines(ctx, repository, &histories));
    for (uint32_t i = 0; i < histories.count; i++) {
        if (timeline_current(&histories.data[i])->id == timeline_current(own)->id)
            continue;
        st = error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                         "a detached copy cannot be backed up to \"%s\", which holds its original",
                         repository->store->location);
        error_hint(ctx, "Choose another location. If this database replaces its original, run "
                        "\"dbaspot attach\" first.");
        break;
    }
done:
    return st;
}

Status backup_create(Ctx *ctx, Repository *repository, BackupSource *source, bool full,
                     Meter *meter, const char **id)
{
    Status st = OK;
    Store *store = repository->store;
    BackupManifest *manifest = &source->manifest;
    Creation creation = {
        .store = store, .source = source, .meter = meter, .stored = strmap_new(repository->scope)};
    StoreObjects objects = {0};

    TRY(store->ops->lock(ctx, store, false));
    TRY(repository_claim(ctx, repository, &manifest->history));
    if (!full)
        TRY(store->ops->list_tree(ctx, repository->scope, store, CHUNKS_FOLDER, &objects));
    for (uint32_t i = 0; i < objects.count; i++)
        strmap_put(creation.stored, str_from(objects.data[i].key + strlen(CHUNKS_FOLDER "/")),
                   &objects.data[i]);
    meter->total_bytes = manifest->checkpoint.bytes;
    TRY(transfer_run(ctx, &(Transfer){.location = store->location,
                                      .chunks = manifest->chunks,
                                      .chunks_count = manifest->chunks_count,
                                      .before = fetch_chunk,
                                      .parallel = store_chunk,
                                      .arg = &creation}));
    manifest->written_bytes = creation.written_bytes;
    TRY(store->ops->lock(ctx, store, false));
    TRY(repository_put_manifest(ctx, repository, manifest, id)); /* BACKUP-1 */
done:
    return st;
}

Status backup_create_locally(Ctx *ctx, const char *location, Storage *storage, Timestamp *end_ts)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "base backup"); /* the repository's lock ends with it */
    Repository *repository;
    BackupSource *source;
    const char *id;

    TRY(repository_open(ctx, scope, location, &repository));
    TRY(backup_source_open(ctx, scope, storage, &source));
    TRY(backup_create(ctx, repository, source, false, &(Meter){0}, &id));
    *end_ts = source->manifest.checkpoint.end_ts;
done:
    scope_close(scope);
    return st;
}
