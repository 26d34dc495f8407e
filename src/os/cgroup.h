// SPDX-License-Identifier: Apache-2.0
//
// Resource limits of the process's control group and its ancestors, for cgroup versions 1 and 2.
// Read on each call. Any thread.
#ifndef DBASPOT_OS_CGROUP_H
#define DBASPOT_OS_CGROUP_H

#include <stdint.h>

/* UINT64_MAX: no limit. */
typedef struct CgroupLimits {
    uint64_t memory_bytes; /* beyond which the kernel throttles or kills */
    uint64_t cores;        /* the CPU quota, rounded up */
} CgroupLimits;

/* `mount` is where the hierarchies are mounted; `membership` is the text of /proc/self/cgroup. */
CgroupLimits cgroup_limits(const char *mount, const char *membership);

#endif
