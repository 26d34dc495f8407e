// SPDX-License-Identifier: Apache-2.0
//
// A file is made under a name from a counter, and unlinked at once. The count of open ones is the
// process's, as the limit of descriptors is. See temp_file.h.
#include "exec/temp_file.h"

#include "base/memory.h"
#include "exec/node_time.h"
#include "os/sysinfo.h"

struct TempFile {
    File *file;
    TempSpace *space;
    QuotaSpill quota;
    uint64_t bytes;
};

static _Atomic uint64_t made_count, open_count;

Status temp_file_open(Ctx *ctx, const TempPlace *place, TempFile **out)
{
    Status st = OK;
    char *path = mem_printf("%s/spill-%llu", place->dir, (unsigned long long)made_count++);
    TempFile *file = mem_alloc(sizeof *file);

    *out = NULL;
    *file = (TempFile){.space = place->space, .quota = place->quota};
    if (open_count++ >= sysinfo_files_limit() / 2) {
        st = error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED,
                         "queries have too many temporary files open");
        error_hint(ctx, "Close cursors, or raise work_mem or the system's limit of open files.");
        goto done;
    }
    TRY(files_make_dir(ctx, place->files, place->dir));
    TRY(file_open(ctx, place->files, path, FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE, &file->file));
    TRY(files_unlink(ctx, place->files, path));
    if (file->space)
        usage_add(file->space->usage, 0, USAGE_TEMP_FILES, 1);
    *out = file;
done:
    if (st != OK)
        temp_file_close(file);
    mem_free(path);
    return st;
}

static Status grow_space(Ctx *ctx, TempSpace *space, size_t bytes)
{
    int64_t bytes_max = space->bytes_max;

    if (atomic_fetch_add(&space->bytes, (int64_t)bytes) + (int64_t)bytes > bytes_max &&
        bytes_max >= 0) {
        space->bytes -= (int64_t)bytes;
        return error_raise(ctx, E_CONFIGURATION_LIMIT_EXCEEDED,
                           "temporary file size exceeds temp_file_limit (%lldkB)",
                           (long long)(bytes_max / 1024));
    }
    space->written_bytes += bytes;
    usage_add(space->usage, 0, USAGE_TEMP_BYTES, bytes);
    return OK;
}

Status temp_file_append(Ctx *ctx, TempFile *file, Str bytes, uint64_t *at)
{
    Status st = OK;
    ExecCounter *node = node_time_current();

    *at = file->bytes;
    if (bytes.len == 0)
        return OK;
    if (file->space)
        TRY(grow_space(ctx, file->space, bytes.len));
    file->bytes += bytes.len;
    if (node)
        node->spilled_bytes += bytes.len;
    TRY(quota_spill_grow(ctx, &file->quota, bytes.len));
    TRY(file_write(ctx, file->file, bytes.ptr, bytes.len, *at));
done:
    return st;
}

Status temp_file_read(Ctx *ctx, const TempFile *file, uint64_t at, void *to, size_t bytes)
{
    Status st = OK;
    size_t got;

    TRY(file_read_some(ctx, file->file, to, bytes, at, &got));
    if (got < bytes)
        FAIL(ctx, E_DATA_CORRUPTED, "a temporary file ends before its time");
    if (file->space)
        file->space->read_bytes += bytes;
done:
    return st;
}

void temp_file_close(TempFile *file)
{
    if (file == NULL)
        return;
    file_close(file->file);
    open_count--;
    quota_spill_close(&file->quota);
    if (file->space)
        file->space->bytes -= (int64_t)file->bytes;
    mem_free(file);
}
