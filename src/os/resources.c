// SPDX-License-Identifier: Apache-2.0
//
// CPU time from the process clock, and disk space from statvfs.
// See resources.h.
#include "os/resources.h"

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
