// SPDX-License-Identifier: Apache-2.0
//
// The readers of both formats get a read-only file system that paces and cancels their reads, since
// RocksDB verifies a file in one call. See verify.h.
#include "storage/verify.h"

#include "base/memory.h"
#include "os/incident.h"
#include "storage/ros/file.h"
#include "storage/wos/wos.h"

#include <errno.h>

typedef struct PacedFiles {
    Files files; /* first */
    Files *below;
    VerifyPace pace;
    Ctx ctx; /* why the pace has ended the reading */
} PacedFiles;

typedef struct PacedFile {
    File file; /* first */
    File *below;
} PacedFile;

static int paced_open(Files *files, const char *path, uint32_t flags, File **out)
{
    Files *below = ((PacedFiles *)files)->below;
    File *opened;
    int error = below->ops->open(below, path, flags, &opened);

    if (error)
        return error;
    PacedFile *file = mem_alloc(sizeof *file);
    *file = (PacedFile){.file = {files, opened->path}, .below = opened};
    *out = &file->file;
    return 0;
}

static void paced_close(File *file)
{
    file_close(((PacedFile *)file)->below);
    mem_free(file);
}

static int paced_read(File *file, void *out, size_t bytes, uint64_t offset, size_t *done)
{
    PacedFiles *self = (PacedFiles *)file->files;
    File *below = ((PacedFile *)file)->below;

    if (self->ctx.error.status != OK || ctx_check_cancel(&self->ctx) != OK ||
        (self->pace.advance && self->pace.advance(&self->ctx, self->pace.arg, bytes) != OK))
        return ECANCELED;
    return below->files->ops->read(below, out, bytes, offset, done);
}

static int paced_size(File *file, uint64_t *out)
{
    File *below = ((PacedFile *)file)->below;

    return below->files->ops->size(below, out);
}

static bool has_suffix(const char *path, const char *suffix)
{
    return str_is(str_from(strrchr(path, '.')), suffix);
}

bool verify_is_table_file(const char *path)
{
    return has_suffix(path, ".parquet") || has_suffix(path, ".sst");
}

static Status verify_column_file(Ctx *ctx, Files *files, const char *path, const RosFile *listed)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "verify");
    ParquetFile *parquet;
    File *file = NULL;

    TRY(file_open(ctx, files, path, FILE_READ, &file));
    if (listed)
        TRY(ros_file_check_tail(ctx, listed, file));
    TRY(parquet_open(ctx, scope, file, PARQUET_TRUST_TEXTS, &parquet));
    TRY(parquet_verify(ctx, parquet));
done:
    scope_close(scope);
    file_close(file);
    return st;
}

bool verify_is_damage(const Error *error)
{
    return error->status == E_DATA_CORRUPTED ||
           (error->status == E_IO && strstr(error->message, "Input/output error"));
}

Status verify_blame_file(Ctx *ctx, const char *path)
{
    Status st = ctx->error.status;

    /* A damaged page header can name an encoding that we never write. */
    if (st == E_BAD_COPY_FORMAT || st == E_FEATURE_NOT_SUPPORTED || st == E_UNDEFINED_FILE)
        st = ctx->error.status = E_DATA_CORRUPTED;
    if (!verify_is_damage(&ctx->error))
        return st;
    if (!strstr(ctx->error.message, path)) {
        char *reason = ctx->error.message;

        ctx->error.message = mem_printf("file \"%s\" is damaged: %s", path, reason);
        mem_free(reason);
    }
    incident_note(INCIDENT_DAMAGED_FILE, path, ctx->error.message);
    return st;
}

Status verify_read_file(Ctx *ctx, Files *files, const char *path, const RosFile *listed,
                        VerifyPace pace)
{
    static const FilesOps ops = {
        .open = paced_open, .close = paced_close, .read = paced_read, .size = paced_size};
    PacedFiles paced = {.files = {&ops}, .below = files, .pace = pace, .ctx.cancel = ctx->cancel};
    Status st = has_suffix(path, ".sst") ? wos_verify_file(ctx, &paced.files, path)
                                         : verify_column_file(ctx, &paced.files, path, listed);

    if (paced.ctx.error.status != OK) {
        error_clear(ctx);
        error_adopt(ctx, &paced.ctx);
        st = ctx->error.status;
    }
    return st;
}

Status verify_table_file(Ctx *ctx, Files *files, const char *path, const RosFile *listed,
                         VerifyPace pace)
{
    return verify_read_file(ctx, files, path, listed, pace) == OK ? OK
                                                                  : verify_blame_file(ctx, path);
}
