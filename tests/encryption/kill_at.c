// SPDX-License-Identifier: Apache-2.0
//
// A preloaded library that kills its process in the middle of a key rotation or a conversion. Those
// begin by renaming a keyring into place, and every later step ends with a rename too. From then on
// the moments before and after each rename of that thread are counted, up to KILL_AT.
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static _Thread_local long moments;

static void count_moment(void)
{
    const char *wanted = getenv("KILL_AT");

    if (wanted && ++moments == strtol(wanted, NULL, 10))
        (void)raise(SIGKILL);
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): libc's are reserved */
__attribute__((visibility("default"))) int rename(const char *from, const char *to)
{
    const char *name = strrchr(to, '/');

    if (moments || (name && strncmp(name, "/key", 4) == 0))
        count_moment();
    int result = renameat(AT_FDCWD, from, AT_FDCWD, to);
    if (moments)
        count_moment();
    return result;
}
