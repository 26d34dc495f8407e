// SPDX-License-Identifier: Apache-2.0
//
// A checkpoint of a local storage as a backup source. It keeps the last chunk that it read, since a
// chunk is usually fetched right after it is hashed. See source.h.
#include "backup/source.h"
#include "features/retention/retention.h"
#include "storage/export/attachment.h"

typedef struct LocalSource {
    BackupSource source; /* first */
    Checkpoint *checkpoint;
    const BackupChunk *loaded;
    void *contents;
} LocalSource;

static Status load(Ctx *ctx, LocalSource *local, const BackupChunk *chunk)
{
    if (local->loaded == chunk)
        return OK;
    Status st = checkpoint_read(ctx, local->checkpoint, chunk->file, chunk->offset, local->contents,
                                chunk->bytes);
    local->loaded = st == OK ? chunk : NULL;
    return st;
}

static Status hash(Ctx *ctx, BackupSource *source, BackupChunk *chunk)
{
    LocalSource *local = (LocalSource *)source;
    Status st = load(ctx, local, chunk);

    if (st == OK)
        chunk->hash = backup_chunk_hash(chunk, str_make(local->contents, chunk->bytes));
    return st;
}

static Status fetch(Ctx *ctx, BackupSource *source, const BackupChunk *chunk, uint32_t offset,
                    uint32_t bytes, StrBuf *out)
{
    LocalSource *local = (LocalSource *)source;
    Status st = load(ctx, local, chunk);

    ASSERT(offset + bytes <= chunk->bytes);
    if (st == OK)
        strbuf_append(out, (const char *)local->contents + offset, bytes);
    return st;
}

static void release(void *checkpoint)
{
    checkpoint_close(checkpoint);
}

Status backup_source_open(Ctx *ctx, Scope *scope, Storage *storage, BackupSource **out)
{
    Status st = OK;
    LocalSource *local = scope_new(scope, LocalSource);
    BackupManifest *manifest = &local->source.manifest;

    erase_note_copy(ctx, storage);
    TRY(checkpoint_open(ctx, storage, &local->checkpoint));
    scope_defer(scope, release, local->checkpoint);
    /* Read afterwards: a timeline that began meanwhile includes the checkpoint too. */
    TRY(timeline_read(ctx, scope, storage, &manifest->history));
    TRY(attachment_is_detached(ctx, storage, &local->source.is_detached));
    TRY(scope_alloc_data(ctx, scope, BACKUP_CHUNK_BYTES, &local->contents));
    manifest->checkpoint = *local->checkpoint;
    backup_manifest_cut(scope, manifest);
    local->source.hash = hash;
    local->source.fetch = fetch;
    *out = &local->source;
done:
    return st;
}

Status backup_source_check(Ctx *ctx, const BackupChunk *chunk, Str contents)
{
    if (backup_chunk_hash(chunk, contents) == chunk->hash)
        return OK;
    return error_raise(ctx, E_DATA_CORRUPTED, "file \"%s\" was damaged in transit", chunk->path);
}

Status backup_source_extend(Ctx *ctx, Scope *scope, BackupSource *source, Timestamp ts)
{
    LocalSource *local = (LocalSource *)source;
    Status st = checkpoint_extend(ctx, local->checkpoint, ts);

    source->manifest.checkpoint = *local->checkpoint;
    backup_manifest_cut(scope, &source->manifest);
    return st;
}
