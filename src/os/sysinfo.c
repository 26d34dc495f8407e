// SPDX-License-Identifier: Apache-2.0
//
// Cores and memory from sched_getaffinity, sysconf and the cgroup files (version 2, then 1),
// whichever is the smallest: a container that is allowed half a core must not start sixteen
// threads. Read when asked, nothing is kept. Any thread.
#include "os/sysinfo.h"
#include "os/cgroup.h"

#include <dirent.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

/* The first bytes of a small file, terminated; false if it cannot be read. */
static bool read_small(const char *path, char *out, size_t bytes)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t got = fd < 0 ? -1 : read(fd, out, bytes - 1);

    if (fd >= 0)
        close(fd);
    out[got > 0 ? got : 0] = 0;
    return got > 0;
}

static CgroupLimits own_limits(void)
{
    char membership[4096];

    read_small("/proc/self/cgroup", membership, sizeof membership);
    return cgroup_limits("/sys/fs/cgroup", membership);
}

uint32_t sysinfo_cores(void)
{
    cpu_set_t set;
    uint32_t cores = 0;
    uint64_t quota = own_limits().cores;

    if (sched_getaffinity(0, sizeof set, &set) == 0)
        cores = (uint32_t)CPU_COUNT(&set);
    if (cores == 0) {
        long online = sysconf(_SC_NPROCESSORS_ONLN);

        cores = online > 0 ? (uint32_t)online : 1;
    }
    return (uint32_t)MIN(quota, cores);
}

uint64_t sysinfo_memory_bytes(void)
{
    uint64_t bytes = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    uint64_t limit = own_limits().memory_bytes;

    return MIN(bytes, limit);
}

/* The number at a place of statm, in bytes. */
static uint64_t own_memory(int place)
{
    char text[128];
    char *at = text;

    if (!read_small("/proc/self/statm", text, sizeof text))
        return 0;
    for (; place > 0; place--)
        (void)strtoull(at, &at, 10);
    return strtoull(at, NULL, 10) * sysinfo_page_bytes();
}

uint64_t sysinfo_resident_bytes(void)
{
    return own_memory(1);
}

uint64_t sysinfo_resident_file_bytes(void)
{
    return own_memory(2);
}

uint64_t sysinfo_process_id(void)
{
    return (uint64_t)getpid();
}

uint64_t sysinfo_page_bytes(void)
{
    return (uint64_t)sysconf(_SC_PAGESIZE);
}

uint64_t sysinfo_raise_files_limit(uint64_t files)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return files;
    if (limit.rlim_cur >= files)
        return limit.rlim_cur;
    limit.rlim_cur = MIN(files, limit.rlim_max);
    if (setrlimit(RLIMIT_NOFILE, &limit) != 0 && getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return files;
    return limit.rlim_cur;
}

uint64_t sysinfo_files_limit(void)
{
    struct rlimit limit;

    return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : 1024;
}

int64_t sysinfo_queued_ns(void)
{
    DIR *threads = opendir("/proc/self/task");
    int64_t sum_ns = 0;

    for (const struct dirent *entry; threads && (entry = readdir(threads)) != NULL;) {
        char path[sizeof entry->d_name + 32], line[96];

        snprintf(path, sizeof path, "/proc/self/task/%s/schedstat", entry->d_name);
        if (entry->d_name[0] != '.' && read_small(path, line, sizeof line))
            sum_ns += strtoll(line + strcspn(line, " "), NULL, 10);
    }
    if (threads)
        closedir(threads);
    return sum_ns;
}

CpuTicks sysinfo_cpu_ticks(void)
{
    enum { FIELD_IDLE = 3, FIELD_IO_WAIT = 4, FIELDS = 8 };
    char line[256], *at = line + strlen("cpu");
    CpuTicks ticks = {0};

    if (!read_small("/proc/stat", line, sizeof line))
        return ticks;
    for (int i = 0; i < FIELDS; i++) {
        uint64_t field = strtoull(at, &at, 10);
        ticks.all += field;
        ticks.busy += i == FIELD_IDLE || i == FIELD_IO_WAIT ? 0 : field;
    }
    return ticks;
}
