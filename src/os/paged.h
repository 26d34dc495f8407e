// SPDX-License-Identifier: Apache-2.0
//
// Memory whose pages lie in temporary files: for what is too much for the heap and may be slower.
// The kernel keeps of it what the machine has room for; a thread sees to it that only a part counts
// as this process's. The files have no names, so a crash leaves nothing behind. A disk that cannot
// give back a page ends the process, as one with the swap area does. Any thread.
#ifndef DBASPOT_OS_PAGED_H
#define DBASPOT_OS_PAGED_H

#include "base/error.h"

typedef struct Paged Paged;

/* Files are made in `dir`, which is made when it is first needed. About `resident_max` bytes of the
   process's memory may be pages of files, fewer when that would make it more than `process_max`. */
Paged *paged_new(const char *dir, size_t resident_max, uint64_t process_max);
void paged_set_resident_max(Paged *paged, size_t bytes);
/* REQUIRES: everything was given back. NULL allowed. */
void paged_close(Paged *paged);
/* 64-byte aligned, zeroed. NULL: paged_reserve has failed. `arg` is a Paged. */
void *paged_alloc(void *arg, size_t bytes, const _Atomic bool *cancel);
void paged_free(void *arg, void *at);
/* Bytes that were handed out. */
size_t paged_bytes(const Paged *paged);

/* For os/cipher_paged.c too: the descriptor of a new file without a name, or -1; and space in it,
   unless that would leave the disk too little, or `cancel` (which may be NULL) is set on the way.
 */
int paged_open_file(const char *dir);
bool paged_reserve(const char *dir, int fd, uint64_t offset, size_t bytes,
                   const _Atomic bool *cancel);

void paged_count_visit(size_t bytes);
/* For a pass over items that may lie in such memory. With large ones it maps pages faster than the
   trimming thread releases them, so it takes a turn at trimming every few megabytes. */
static inline void paged_visit(size_t item_bytes)
{
    if (UNLIKELY(item_bytes >= 1024))
        paged_count_visit(item_bytes);
}

#endif
