// SPDX-License-Identifier: Apache-2.0
//
// See cgroup.h. The search ends at the top of the hierarchy, which is where a container finds its
// limits when its group's path is not visible inside it.
#include "os/cgroup.h"

#include "base/base.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The file's `index`-th number; 0 if it is missing or unlimited ("max", -1). */
static uint64_t read_number(const char *dir, const char *name, int index)
{
    char text[PATH_MAX];
    char *at = text;
    long long number = 0;
    FILE *file =
        snprintf(text, sizeof text, "%s/%s", dir, name) < PATH_MAX ? fopen(text, "re") : NULL;

    if (file == NULL)
        return 0;
    if (fgets(text, sizeof text, file)) {
        for (int i = 0; i <= index; i++)
            number = strtoll(at, &at, 10);
    }
    (void)fclose(file);
    return number > 0 ? (uint64_t)number : 0;
}

/* A directory has the files of one version only. */
static void apply_group(const char *dir, CgroupLimits *limits)
{
    uint64_t memory =
        read_number(dir, "memory.max", 0) + read_number(dir, "memory.limit_in_bytes", 0);
    uint64_t throttled = read_number(dir, "memory.high", 0);
    uint64_t quota = read_number(dir, "cpu.max", 0) + read_number(dir, "cpu.cfs_quota_us", 0);
    uint64_t period = read_number(dir, "cpu.max", 1) + read_number(dir, "cpu.cfs_period_us", 0);

    if (memory)
        limits->memory_bytes = MIN(limits->memory_bytes, memory);
    if (throttled)
        limits->memory_bytes = MIN(limits->memory_bytes, throttled);
    if (quota && period)
        limits->cores = MIN(limits->cores, (quota + period - 1) / period);
}

CgroupLimits cgroup_limits(const char *mount, const char *membership)
{
    CgroupLimits limits = {UINT64_MAX, UINT64_MAX};
    char dir[PATH_MAX];

    /* Lines are "id:controllers:path"; version 2 has no controllers. */
    for (const char *at = strchr(membership, ':'); at; at = strchr(at, ':')) {
        const char *controllers = at + 1;
        const char *path = strchr(controllers, ':');
        if (path == NULL)
            break;
        at = path + strcspn(path, "\n");
        if (snprintf(dir, sizeof dir, "%s/%.*s%.*s", mount, (int)(path - controllers), controllers,
                     (int)(at - path - 1), path + 1) >= PATH_MAX)
            continue;
        for (char *end = dir + strlen(dir); end && end > dir + strlen(mount);
             end = strrchr(dir, '/')) {
            *end = '\0';
            apply_group(dir, &limits);
        }
    }
    apply_group(mount, &limits);
    return limits;
}
