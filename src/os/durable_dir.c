// SPDX-License-Identifier: Apache-2.0
//
// A name is durable only once its parent is synced, which is done for a new directory alone.
// See durable_dir.h.
#include "os/durable_dir.h"

#include "base/memory.h"
#include "os/file.h"

Status durable_dir_make(Ctx *ctx, const char *path)
{
    Status st = OK;
    char *parent = mem_printf("%s/..", path);
    bool existed;

    TRY(files_exists(ctx, files_os(), path, &existed));
    TRY(files_make_dir(ctx, files_os(), path));
    if (!existed)
        TRY(files_sync_dir(ctx, files_os(), parent));
done:
    mem_free(parent);
    return st;
}
