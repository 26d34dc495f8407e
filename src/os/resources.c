// SPDX-License-Identifier: Apache-2.0
//
// CPU time from the process clock, and disk space from statvfs.
// See resources.h.
#include "os/resources.h"

#include <fts.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>

double resources_cpu_seconds(void)
{
    struct timespec used = {0};

    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
    return (double)used.tv_sec + (double)used.tv_nsec / 1e9;
}

DiskSpace resources_disk_space(const char *path)
{
    struct statvfs disk;

    if (statvfs(path, &disk) != 0)
        return (DiskSpace){0};
    return (DiskSpace){disk.f_blocks * disk.f_frsize, disk.f_bavail * disk.f_frsize};
}

uint64_t resources_tree_bytes(const char *path)
{
    FTS *walk = fts_open((char *[]){(char *)path, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    uint64_t bytes = 0;

    if (!walk)
        return 0;
    for (const FTSENT *entry; (entry = fts_read(walk)) != NULL;) {
        if (entry->fts_info == FTS_F)
            bytes += (uint64_t)entry->fts_statp->st_blocks * S_BLKSIZE;
    }
    (void)fts_close(walk);
    return bytes;
}
