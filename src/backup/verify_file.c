// SPDX-License-Identifier: Apache-2.0
//
// The engine's own verification reads the file through a file system over its chunks, which keeps
// the last two that it has fetched. See verify_file.h.
#include "backup/verify_file.h"

#include "os/sealed_files.h"
#include "storage/verify.h"

#include <errno.h>

typedef struct KeptChunk {
    const BackupChunk *chunk;
    StrBuf contents;
} KeptChunk;

typedef struct ChunkFiles {
    Files files; /* first */
    File file;
    Repository *repository;
    const BackedUpFile *backed_up;
    bool *is_read; /* by chunk */
    bool is_incomplete;
    KeptChunk last, other; /* a table file's index is in its last chunk */
    Ctx ctx;               /* an error that ends the verification */
} ChunkFiles;

/* NULL after a failure. */
static const KeptChunk *fetch(ChunkFiles *self, uint32_t index)
{
    const BackedUpFile *file = self->backed_up;
    const BackupChunk *chunk = &file->chunks[index];
    KeptChunk *kept = index + 1 == file->chunks_count ? &self->last : &self->other;
    Str contents;

    if (kept->chunk == chunk)
        return kept;
    bool is_sound = repository_get_chunk(&self->ctx, self->repository, chunk, &contents) == OK;
    self->is_incomplete |= !is_sound;
    if (!self->is_read[index] && file->checked(&self->ctx, file->arg, chunk) != OK)
        is_sound = false;
    self->is_read[index] = true;
    if (!is_sound)
        return NULL;
    kept->chunk = chunk;
    strbuf_clear(&kept->contents);
    strbuf_append_str(&kept->contents, contents);
    return kept;
}

static int open_file(Files *files, const char *path UNUSED, uint32_t flags UNUSED, File **out)
{
    *out = &((ChunkFiles *)files)->file;
    return 0;
}

static void close_file(File *file UNUSED)
{
}

static int file_bytes(File *file, uint64_t *out)
{
    const BackedUpFile *backed_up = ((ChunkFiles *)file->files)->backed_up;
    const BackupChunk *last = &backed_up->chunks[backed_up->chunks_count - 1];

    *out = last->offset + last->bytes;
    return 0;
}

static int read_file(File *file, void *out, size_t bytes, uint64_t offset, size_t *done)
{
    ChunkFiles *self = (ChunkFiles *)file->files;
    uint64_t size, within = offset % BACKUP_CHUNK_BYTES;

    *done = 0;
    if (file_bytes(file, &size) != 0 || offset >= size)
        return 0;
    const KeptChunk *kept = self->is_incomplete || self->ctx.error.status != OK
                                ? NULL
                                : fetch(self, (uint32_t)(offset / BACKUP_CHUNK_BYTES));
    if (!kept)
        return EIO;
    *done = MIN(bytes, kept->contents.len - within);
    memcpy(out, kept->contents.ptr + within, *done);
    return 0;
}

static Status verify_contents(Ctx *ctx, ChunkFiles *self)
{
    const BackedUpFile *file = self->backed_up;
    Files *sealed = file->is_encrypted ? sealed_files_with_keys(&self->files, file->keys) : NULL;
    Status st = verify_table_file(ctx, sealed ? sealed : &self->files, self->file.path, NULL,
                                  (VerifyPace){0});

    sealed_files_free(sealed);
    if (self->is_incomplete ||
        self->ctx.error.status != OK) { /* the chunk's error says it better */
        error_clear(ctx);
        return OK;
    }
    if (st != E_DATA_CORRUPTED)
        return st;
    error_detail(ctx, "It was damaged before it was copied to \"%s\".",
                 self->repository->store->location);
    return file->checked(ctx, file->arg, NULL);
}

Status backup_verify_file(Ctx *ctx, Repository *repository, const BackedUpFile *file)
{
    static const FilesOps ops = {
        .open = open_file, .close = close_file, .read = read_file, .size = file_bytes};
    Status st = OK;
    Scope *scope = scope_open(NULL, "backed-up file");
    ChunkFiles self = {.files = {&ops},
                       .file = {&self.files, scope_strdup(scope, file->chunks->path)},
                       .repository = repository,
                       .backed_up = file,
                       .is_read = scope_new_array(scope, bool, file->chunks_count),
                       .ctx.cancel = ctx->cancel};

    if (verify_is_table_file(self.file.path) && (file->keys || !file->is_encrypted))
        TRY(verify_contents(ctx, &self));
    for (uint32_t i = 0; i < file->chunks_count && self.ctx.error.status == OK; i++) {
        if (!self.is_read[i])
            (void)fetch(&self, i);
    }
    error_adopt(ctx, &self.ctx);
    st = ctx->error.status;
done:
    ctx_free(&self.ctx);
    strbuf_free(&self.last.contents);
    strbuf_free(&self.other.contents);
    scope_close(scope);
    return st;
}
