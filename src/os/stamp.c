// SPDX-License-Identifier: Apache-2.0
//
// The stamp is the file's time of birth. An inode number would not do, because some network, FUSE
// and sandbox file systems assign new ones at each mount.
// See stamp.h.
#include "os/stamp.h"

#include "os/file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

Status os_file_stamp(Ctx *ctx, const char *path, uint64_t *out)
{
    struct statx info;

    if (statx(AT_FDCWD, path, 0, STATX_BTIME, &info) != 0)
        return error_raise(ctx, files_status(errno), "could not stat file \"%s\": %s", path,
                           strerror(errno));
    *out = info.stx_mask & STATX_BTIME
               ? (uint64_t)info.stx_btime.tv_sec * 1000000000 + info.stx_btime.tv_nsec
               : 0;
    return OK;
}
