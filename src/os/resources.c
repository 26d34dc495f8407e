// SPDX-License-Identifier: Apache-2.0
//
// CPU time from the process clock, and disk space from statvfs.
// See resources.h.
#include "os/resources.h"

#include "base/base.h"

#include <fts.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <time.h>

/* The kernel's headers lack it. */
#define ZFS_SUPER_MAGIC 0x2fc12fc1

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

bool resources_is_local_disk(const char *path)
{
    static const uint32_t local_types[] = {EXT4_SUPER_MAGIC,     XFS_SUPER_MAGIC, BTRFS_SUPER_MAGIC,
                                           F2FS_SUPER_MAGIC,     ZFS_SUPER_MAGIC, TMPFS_MAGIC,
                                           OVERLAYFS_SUPER_MAGIC};
    struct statfs disk;

    if (statfs(path, &disk) != 0)
        return false;
    for (size_t i = 0; i < ARRAY_COUNT(local_types); i++) {
        if ((uint32_t)disk.f_type == local_types[i])
            return true;
    }
    return false;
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
