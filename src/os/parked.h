// SPDX-License-Identifier: Apache-2.0
//
// Descriptors of files that are opened with FILE_PARKED: there may be more such files than a
// process may have open, so those that were not read for a while are closed, and opened again by
// the next read. For file_os.c. Any thread.
#ifndef DBASPOT_OS_PARKED_H
#define DBASPOT_OS_PARKED_H

#include <stdbool.h>
#include <stdint.h>

typedef struct Parked {
    const char *path;
    int fd;                       /* -1: closed */
    _Atomic uint32_t users;       /* reads that go on, and a bit that is set while it is open */
    _Atomic bool is_recent;       /* it was read since the hand came by */
    struct Parked *next, *before; /* in the ring of those that are open */
} Parked;

/* An open descriptor, until parked_end; errno's value if the file cannot be opened again. */
int parked_begin(Parked *parked, int *fd);
void parked_end(Parked *parked);
/* REQUIRES: no read goes on. */
void parked_close(Parked *parked);

#endif
