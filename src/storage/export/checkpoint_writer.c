// SPDX-License-Identifier: Apache-2.0
//
// Writes a checkpoint's files into a directory. Paths come from a peer or a backup, so only plain
// names in the engine's own subdirectories are accepted, and no existing file is overwritten.
// See checkpoint.h.
#include "storage/export/checkpoint.h"

#include "os/file.h"

enum { PATH_BYTES_MAX = 128 };

static const char *const subdirs[] = {"log/", "ros/", "wos/"};

struct CheckpointWriter {
    Scope *scope;
    const char *dir;
    File *file; /* being written; NULL before the first */
    Str path;
    uint64_t offset;
};

static bool is_plain_name(Str name)
{
    for (size_t i = 0; i < name.len; i++) {
        char c = name.ptr[i];
        bool alphanumeric =
            (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');

        if (!alphanumeric && (i == 0 || (c != '.' && c != '-')))
            return false;
    }
    return true;
}

bool checkpoint_path_is_valid(Str path)
{
    for (size_t i = 0; i < ARRAY_COUNT(subdirs); i++) {
        size_t prefix = strlen(subdirs[i]);

        if (path.len > prefix && memcmp(path.ptr, subdirs[i], prefix) == 0)
            return path.len <= PATH_BYTES_MAX &&
                   is_plain_name(str_make(path.ptr + prefix, path.len - prefix));
    }
    return str_is(path, "key");
}

static const char *path_in(const CheckpointWriter *writer, const char *name)
{
    return scope_printf(writer->scope, "%s/%s", writer->dir, name);
}

Status checkpoint_writer_open(Ctx *ctx, const char *dir, CheckpointWriter **out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "checkpoint writer");
    CheckpointWriter *writer = scope_new(scope, CheckpointWriter);
    bool exists;

    writer->scope = scope;
    writer->dir = scope_strdup(scope, dir);
    TRY(files_make_dir(ctx, files_os(), dir));
    for (size_t i = 0; i < ARRAY_COUNT(subdirs); i++) {
        TRY(files_exists(ctx, files_os(), path_in(writer, subdirs[i]), &exists));
        if (exists)
            FAIL(ctx, E_DUPLICATE_FILE, "directory \"%s\" already holds a database", dir);
        TRY(files_make_dir(ctx, files_os(), path_in(writer, subdirs[i])));
    }
    *out = writer;
done:
    if (st != OK)
        scope_close(scope);
    return st;
}

static Status end_file(Ctx *ctx, CheckpointWriter *writer)
{
    Status st = writer->file ? file_sync(ctx, writer->file) : OK;

    file_close(writer->file);
    writer->file = NULL;
    return st;
}

Status checkpoint_writer_put(Ctx *ctx, CheckpointWriter *writer, Str path, uint64_t offset,
                             Str bytes)
{
    Status st = OK;
    bool continues = writer->file && str_equal(path, writer->path);

    if (!checkpoint_path_is_valid(path))
        FAIL(ctx, E_DATA_CORRUPTED, "the checkpoint has a file with an invalid path");
    if (offset != (continues ? writer->offset : 0))
        FAIL(ctx, E_DATA_CORRUPTED, "checkpoint file \"%.*s\" arrived out of order", (int)path.len,
             path.ptr);
    if (!continues) {
        TRY(end_file(ctx, writer));
        writer->path = str_from(str_to_c(writer->scope, path));
        TRY(file_open(ctx, files_os(), path_in(writer, writer->path.ptr),
                      FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE, &writer->file));
    }
    TRY(file_write(ctx, writer->file, bytes.ptr, bytes.len, offset));
    writer->offset = offset + bytes.len;
done:
    return st;
}

Status checkpoint_writer_finish(Ctx *ctx, CheckpointWriter *writer)
{
    Status st = OK;

    TRY(end_file(ctx, writer));
    /* Opening read-only does not create the lock file. */
    TRY(file_open(ctx, files_os(), path_in(writer, STORAGE_LOCK_NAME), FILE_WRITE | FILE_CREATE,
                  &writer->file));
    TRY(end_file(ctx, writer));
    for (size_t i = 0; i < ARRAY_COUNT(subdirs); i++)
        TRY(files_sync_dir(ctx, files_os(), path_in(writer, subdirs[i])));
    TRY(files_sync_dir(ctx, files_os(), writer->dir));
    TRY(files_sync_dir(ctx, files_os(), path_in(writer, "..")));
done:
    return st;
}

void checkpoint_writer_close(CheckpointWriter *writer)
{
    if (!writer)
        return;
    file_close(writer->file);
    scope_close(writer->scope);
}
