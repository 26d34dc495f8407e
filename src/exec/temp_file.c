// SPDX-License-Identifier: Apache-2.0
//
// A file is made under a name from a counter, and unlinked at once. The count of open ones is the
// process's, as the limit of descriptors is. See temp_file.h.
#include "exec/temp_file.h"

#include "base/memory.h"
#include "os/sysinfo.h"

static _Atomic uint64_t made_count, open_count;

Status temp_file_open(Ctx *ctx, Files *files, const char *dir, File **out)
{
    Status st = OK;
    char *path = mem_printf("%s/spill-%llu", dir, (unsigned long long)made_count++);

    *out = NULL;
    if (open_count++ >= sysinfo_files_limit() / 2) {
        st = error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED,
                         "queries have too many temporary files open");
        error_hint(ctx, "Close cursors, or raise work_mem or the system's limit of open files.");
        goto done;
    }
    TRY(files_make_dir(ctx, files, dir));
    TRY(file_open(ctx, files, path, FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE, out));
    TRY(files_unlink(ctx, files, path));
done:
    if (st != OK) {
        file_close(*out);
        *out = NULL;
        open_count--;
    }
    mem_free(path);
    return st;
}

void temp_file_close(File *file)
{
    if (file == NULL)
        return;
    file_close(file);
    open_count--;
}
