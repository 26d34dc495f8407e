// SPDX-License-Identifier: Apache-2.0
//
// What the machine, or the container that we are in, gives us: cores, memory, the process's own
// share of it. Read from the system at each call, so not for hot paths: callers ask once, when
// they size their pools and caches. Any thread.
#ifndef DBASPOT_OS_SYSINFO_H
#define DBASPOT_OS_SYSINFO_H

#include "base/base.h"

/* Cores this process may run on (affinity and cgroup quota), at least 1. */
uint32_t sysinfo_cores(void);
/* Memory this process may use: the machine's or the cgroup's limit, whichever is smaller. */
uint64_t sysinfo_memory_bytes(void);
/* Bytes of memory this process has resident now, 0 if unknown. */
uint64_t sysinfo_resident_bytes(void);
/* Those of them that are pages of files, the program's own among them. */
uint64_t sysinfo_resident_file_bytes(void);
uint64_t sysinfo_process_id(void);
/* Asks for this many open files at once, or as many as the system allows; returns how many may be
   open now. */
uint64_t sysinfo_raise_files_limit(uint64_t files);
/* How many files the process may have open. */
uint64_t sysinfo_files_limit(void);
uint64_t sysinfo_page_bytes(void);

/* How long this process's present threads have waited for a core, together; 0 if unknown. */
int64_t sysinfo_queued_ns(void);

/* Time of all the machine's cores since it started; zero if unknown. */
typedef struct CpuTicks {
    uint64_t busy, all;
} CpuTicks;
CpuTicks sysinfo_cpu_ticks(void);

#endif
