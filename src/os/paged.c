// SPDX-License-Identifier: Apache-2.0
//
// Each piece is a shared mapping of a file of its own, which has lost its name and descriptor by
// the time that it is used. While there are pieces a thread looks, every few milliseconds, how much
// of the process's memory is pages of files, and takes pieces out of its page tables, oldest first
// and round and round, until that is little enough. That loses nothing: the pages stay in the
// kernel's cache or go to the file, and the next access finds them there. Any thread.
#include "os/paged.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/incident.h"
#include "os/sysinfo.h"
#include "os/thread.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define LOOK_NS            INT64_C(5000000)
/* Looking costs more than taking out a piece that is not there. */
#define LOOK_PIECES        16
#define HEAD_BYTES         64
/* As much stays whatever else takes memory: less would go out and in again all the time. */
#define RESIDENT_MIN       ((uint64_t)8 << 20)
/* Left for what is mapped or allocated between two looks. */
#define HEADROOM_SHARE     8
#define PATH_BYTES         4096
/* Left free on the disk. */
#define ROOM_SHARE         64
#define ROOM_BYTES_MAX     ((uint64_t)1 << 30)
/* A file system in memory clears the space that it reserves, so a cancel is checked in between. */
#define RESERVE_STEP_BYTES ((size_t)16 << 20)

typedef struct Piece {
    struct Piece *next, *prev;
    void *at;
    size_t bytes;
} Piece;

struct Paged {
    Paged *next; /* of all in the process */
    char *dir;
    _Atomic size_t resident_max;
    uint64_t process_max;
    Mutex mutex;
    Condition changed;
    Piece *hand; /* of the ring: the next to be taken out */
    size_t bytes;
    uint64_t others; /* pages of files that are not ours */
    bool stopping;
    Thread thread;
};

static Mutex all_mutex = MUTEX_INIT;
static Paged *all_paged;

void paged_set_resident_max(Paged *paged, size_t bytes)
{
    atomic_store_explicit(&paged->resident_max, bytes, memory_order_relaxed);
}

void paged_close(Paged *paged)
{
    if (paged == NULL)
        return;
    ASSERT(paged->hand == NULL);
    mutex_lock(&all_mutex);
    Paged **link = &all_paged;
    while (*link != paged)
        link = &(*link)->next;
    *link = paged->next;
    mutex_unlock(&all_mutex);
    mutex_lock(&paged->mutex);
    paged->stopping = true;
    condition_broadcast(&paged->changed);
    mutex_unlock(&paged->mutex);
    thread_join(&paged->thread);
    condition_free(&paged->changed);
    mutex_free(&paged->mutex);
    mem_free(paged->dir);
    mem_free(paged);
}

size_t paged_bytes(const Paged *paged)
{
    Paged *open = (Paged *)paged;

    mutex_lock(&open->mutex);
    size_t bytes = open->bytes;
    mutex_unlock(&open->mutex);
    return bytes;
}

/* --- the part that is resident --------------------------------------------------------------- */

static bool is_too_much(const Paged *paged, uint64_t max)
{
    return sysinfo_resident_file_bytes() > paged->others + max;
}

/* What the rest of the process leaves, if that is less than the part that is theirs. */
static uint64_t room_for_pages(const Paged *paged)
{
    uint64_t files = sysinfo_resident_file_bytes(), all = sysinfo_resident_bytes();
    uint64_t rest = all - MIN(files, all) + paged->others + paged->process_max / HEADROOM_SHARE;
    uint64_t left = paged->process_max - MIN(rest, paged->process_max);

    return MIN(paged->resident_max, MAX(left, RESIDENT_MIN));
}

static void trim_locked(Paged *paged)
{
    const Piece *first = paged->hand;
    uint32_t turn = 0;

    if (!first)
        return;
    uint64_t max = room_for_pages(paged);
    if (!is_too_much(paged, max))
        return;
    do {
        (void)!madvise(paged->hand->at, paged->hand->bytes, MADV_DONTNEED);
        paged->hand = paged->hand->next;
    } while (paged->hand != first && (++turn % LOOK_PIECES || is_too_much(paged, max / 2)));
}

void paged_count_visit(size_t bytes)
{
    static _Thread_local size_t visited;

    visited += bytes;
    if (visited < RESIDENT_MIN)
        return;
    visited = 0;
    mutex_lock(&all_mutex);
    for (Paged *paged = all_paged; paged; paged = paged->next) {
        mutex_lock(&paged->mutex);
        trim_locked(paged);
        mutex_unlock(&paged->mutex);
    }
    mutex_unlock(&all_mutex);
}

static void trimmer_main(void *arg)
{
    Paged *paged = arg;

    mutex_lock(&paged->mutex);
    while (!paged->stopping) {
        trim_locked(paged);
        if (paged->hand)
            condition_wait_until(&paged->changed, &paged->mutex, clock_mono_ns() + LOOK_NS);
        else
            condition_wait(&paged->changed, &paged->mutex);
    }
    mutex_unlock(&paged->mutex);
}

Paged *paged_new(const char *dir, size_t resident_max, uint64_t process_max)
{
    Paged *paged = mem_alloc_zero(sizeof *paged);
    Ctx ctx;

    paged->dir = mem_strdup(dir);
    paged->resident_max = resident_max;
    paged->process_max = process_max;
    mutex_init(&paged->mutex);
    condition_init(&paged->changed);
    ctx_init(&ctx);
    if (thread_start(&ctx, &paged->thread, "paged memory", trimmer_main, paged) != OK)
        error_clear(&ctx); /* all works, with more memory */
    ctx_free(&ctx);
    mutex_lock(&all_mutex);
    paged->next = all_paged;
    all_paged = paged;
    mutex_unlock(&all_mutex);
    return paged;
}

static void link_locked(Paged *paged, Piece *piece)
{
    paged->bytes += piece->bytes;
    if (paged->hand) {
        piece->next = paged->hand;
        piece->prev = paged->hand->prev;
        piece->next->prev = piece->prev->next = piece;
        return;
    }
    paged->hand = piece->next = piece->prev = piece;
    paged->others = sysinfo_resident_file_bytes();
    condition_broadcast(&paged->changed);
}

static void unlink_locked(Paged *paged, Piece *piece)
{
    paged->bytes -= piece->bytes;
    piece->next->prev = piece->prev;
    piece->prev->next = piece->next;
    if (paged->hand == piece)
        paged->hand = piece->next == piece ? NULL : piece->next;
}

/* --- pieces ---------------------------------------------------------------------------------- */

/* The log and the tables need the disk, too. Returns 0 or an errno value. */
static int check_room(int fd, size_t bytes)
{
    struct statvfs disk;

    if (fstatvfs(fd, &disk) != 0)
        return 0;
    uint64_t all = (uint64_t)disk.f_blocks * disk.f_frsize;
    uint64_t left = (uint64_t)disk.f_bavail * disk.f_frsize;
    if (bytes > all)
        return EFBIG;
    return left >= bytes + MIN(all / ROOM_SHARE, ROOM_BYTES_MAX) ? 0 : ENOSPC;
}

int paged_open_file(const char *dir)
{
    char path[PATH_BYTES];

    (void)mkdir(dir, 0700);
    if (snprintf(path, sizeof path, "%s/paged-XXXXXX", dir) >= (int)sizeof path)
        return -1;
    int fd = mkostemp(path, O_CLOEXEC);
    if (fd >= 0)
        (void)unlink(path);
    return fd;
}

bool paged_reserve(const char *dir, int fd, uint64_t offset, size_t bytes,
                   const _Atomic bool *cancel)
{
    int error = check_room(fd, bytes);

    for (size_t done = 0; done < bytes && !error; done += RESERVE_STEP_BYTES) {
        if (done && cancel && atomic_load_explicit(cancel, memory_order_relaxed))
            return false;
        error = posix_fallocate(fd, (off_t)(offset + done),
                                (off_t)MIN(bytes - done, RESERVE_STEP_BYTES));
    }
    if (error == ENOSPC)
        incident_note(INCIDENT_DISK_FULL, dir, "no space is left for temporary files");
    errno = error;
    return !error;
}

/* A file without a name, whose room on the disk is taken; -1: there is none. */
static int make_file(const Paged *paged, size_t bytes, const _Atomic bool *cancel)
{
    int fd = paged_open_file(paged->dir);

    if (fd < 0 || paged_reserve(paged->dir, fd, 0, bytes, cancel))
        return fd;
    close(fd);
    return -1;
}

void *paged_alloc(void *arg, size_t bytes, const _Atomic bool *cancel)
{
    Paged *paged = arg;
    size_t all = align_up(bytes + HEAD_BYTES, sysinfo_page_bytes());
    int fd = make_file(paged, all, cancel);

    if (fd < 0)
        return NULL;
    void *at = mmap(NULL, all, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    close(fd);
    if (at == MAP_FAILED)
        return NULL;
    Piece *piece = mem_alloc(sizeof *piece);
    *piece = (Piece){.at = at, .bytes = all};
    *(Piece **)at = piece;
    mutex_lock(&paged->mutex);
    link_locked(paged, piece);
    trim_locked(paged); /* on a busy machine the thread may come too late */
    mutex_unlock(&paged->mutex);
    return (char *)at + HEAD_BYTES;
}

void paged_free(void *arg, void *at)
{
    Paged *paged = arg;
    Piece *piece = *(Piece **)((char *)at - HEAD_BYTES);

    /* Under the lock: what is unmapped must not be trimmed, nor counted as others'. */
    mutex_lock(&paged->mutex);
    unlink_locked(paged, piece);
    (void)munmap(piece->at, piece->bytes);
    mutex_unlock(&paged->mutex);
    mem_free(piece);
}
