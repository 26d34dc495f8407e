// SPDX-License-Identifier: Apache-2.0
//
// A preloaded library that changes one process's clocks as the file that CLOCK_OFFSET_FILE names
// says, so that a test can make the wall clock jump, or the boot clock stand still.
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

/* The file's contents. */
static const volatile struct {
    int64_t wall_offset_ns;
    int64_t frozen_boot_ns; /* 0: it runs */
} * clocks;

__attribute__((constructor)) static void map_offset(void)
{
    const char *path = getenv("CLOCK_OFFSET_FILE");
    int fd = path ? open(path, O_RDONLY) : -1;
    void *mapped = mmap(NULL, sizeof *clocks, PROT_READ, MAP_SHARED, fd, 0);

    if (mapped == MAP_FAILED)
        abort();
    clocks = mapped;
    close(fd);
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's are reserved */
__attribute__((visibility("default"))) int clock_gettime(clockid_t clock, struct timespec *now)
{
    int result = (int)syscall(SYS_clock_gettime, clock, now);

    if (clock == CLOCK_REALTIME && clocks) {
        int64_t ns = now->tv_sec * 1000000000 + now->tv_nsec + clocks->wall_offset_ns;

        *now = (struct timespec){ns / 1000000000, ns % 1000000000};
    }
    int64_t frozen_ns = clock == CLOCK_BOOTTIME && clocks ? clocks->frozen_boot_ns : 0;
    if (frozen_ns)
        *now = (struct timespec){frozen_ns / 1000000000, frozen_ns % 1000000000};
    return result;
}
