// SPDX-License-Identifier: Apache-2.0
//
// What the process has used of the CPU, and what is left of a file system. Each call asks the
// kernel. Any thread.
#ifndef DBASPOT_OS_RESOURCES_H
#define DBASPOT_OS_RESOURCES_H

#include <stdint.h>

typedef struct DiskSpace {
    uint64_t total_bytes, available_bytes;
} DiskSpace;

/* User and system time of all threads. */
double resources_cpu_seconds(void);
/* Zeros if the path cannot be examined. */
DiskSpace resources_disk_space(const char *path);

#endif
