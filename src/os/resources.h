// SPDX-License-Identifier: Apache-2.0
//
// What the process has used of the CPU, and what is left of a file system. Each call asks the
// kernel. Any thread.
#ifndef DBASPOT_OS_RESOURCES_H
#define DBASPOT_OS_RESOURCES_H

#include <stdbool.h>
#include <stdint.h>

typedef struct DiskSpace {
    uint64_t total_bytes, available_bytes;
} DiskSpace;

/* User and system time of all threads. */
double resources_cpu_seconds(void);
/* Zeros if the path cannot be examined. */
DiskSpace resources_disk_space(const char *path);
/* True if the path's file system is known to need no network. */
bool resources_is_local_disk(const char *path);
/* The disk space that a directory and all below it take; what cannot be examined counts as 0. */
uint64_t resources_tree_bytes(const char *path);

/* Less than a tenth is left, and less than 20 GiB: time to warn. */
static inline bool disk_space_is_low(DiskSpace disk)
{
    return disk.available_bytes < disk.total_bytes / 10 && disk.available_bytes < (uint64_t)20
                                                                                      << 30;
}

/* Whether data that is kept for others, and takes `held_bytes`, has nearly filled the disk. Little
   such data is not to blame for a disk that is full anyway. */
static inline bool disk_space_is_taken_by(DiskSpace disk, uint64_t held_bytes)
{
    const uint64_t reserve_max = (uint64_t)256 << 20;
    uint64_t reserve = held_bytes < reserve_max ? held_bytes : reserve_max;

    return disk.total_bytes && disk.available_bytes < reserve + held_bytes / 8;
}

#endif
