// SPDX-License-Identifier: Apache-2.0
//
// A ring of open descriptors and a clock's hand over it (second chance): O(1) a read but when one
// must go. The process has one table of descriptors, so there is one ring. Reading an open file
// takes no lock. See parked.h.
#include "os/parked.h"

#include "os/sysinfo.h"
#include "os/thread.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

/* The rest is for connections, the log, and whatever else the program has open. */
#define PART_OF_LIMIT 4
#define IS_OPEN       (1u << 31)

static struct {
    Mutex mutex;
    Parked *hand;
    uint32_t open_count;
} ring = {.mutex = MUTEX_INIT};

static void leave_ring_locked(Parked *parked)
{
    if (ring.hand == parked)
        ring.hand = parked->next == parked ? NULL : parked->next;
    parked->next->before = parked->before;
    parked->before->next = parked->next;
    ring.open_count--;
    close(parked->fd);
    parked->fd = -1;
}

/* Closes what was not read of late; nothing if all are being read. */
static void make_room_locked(void)
{
    uint64_t open_max = sysinfo_files_limit() / PART_OF_LIMIT;

    for (uint32_t looked = 0; ring.open_count >= open_max && looked < 2 * ring.open_count;
         looked++) {
        Parked *parked = ring.hand;
        ring.hand = parked->next;
        uint32_t idle = IS_OPEN;
        if (!atomic_exchange(&parked->is_recent, false) &&
            atomic_compare_exchange_strong(&parked->users, &idle, 0))
            leave_ring_locked(parked);
    }
}

static int open_locked(Parked *parked)
{
    make_room_locked();
    do
        parked->fd = open(parked->path, O_RDONLY | O_CLOEXEC);
    while (parked->fd < 0 && errno == EINTR);
    if (parked->fd < 0)
        return errno;
    if (ring.hand == NULL)
        ring.hand = parked->next = parked->before = parked;
    parked->next = ring.hand;
    parked->before = ring.hand->before;
    parked->next->before = parked->before->next = parked;
    ring.open_count++;
    atomic_fetch_or(&parked->users, IS_OPEN);
    return 0;
}

int parked_begin(Parked *parked, int *fd)
{
    int error = 0;

    if (!(atomic_fetch_add(&parked->users, 1) & IS_OPEN)) {
        mutex_lock(&ring.mutex);
        if (parked->fd < 0)
            error = open_locked(parked);
        mutex_unlock(&ring.mutex);
    }
    if (error) {
        parked_end(parked);
        return error;
    }
    atomic_store_explicit(&parked->is_recent, true, memory_order_relaxed);
    *fd = parked->fd;
    return 0;
}

void parked_end(Parked *parked)
{
    atomic_fetch_sub(&parked->users, 1);
}

void parked_close(Parked *parked)
{
    mutex_lock(&ring.mutex);
    if (parked->fd >= 0)
        leave_ring_locked(parked);
    mutex_unlock(&ring.mutex);
}
