// SPDX-License-Identifier: Apache-2.0
//
// The cache's state, shared by the files that implement cache.h. The room's mutex guards all of it,
// and is not held while a block's bytes are read or written.
#ifndef DBASPOT_BUCKET_FILES_CACHE_INT_H
#define DBASPOT_BUCKET_FILES_CACHE_INT_H

#include "base/map.h"
#include "bucket/files/cache.h"
#include "os/file.h"
#include "os/thread.h"

#define FETCHERS_MAX 16u

typedef enum BlockState {
    BLOCK_FOUND, /* on disk from an earlier run, and not checked yet */
    BLOCK_WANTED,
    BLOCK_READY,
    BLOCK_FAILED,
} BlockState;

/* Most recent first. */
typedef struct BlockList {
    struct Block *first, *last;
    uint64_t bytes;
} BlockList;

typedef struct Block {
    struct Block *next, *previous;
    BlockList *list; /* NULL: in none */
    RemoteObject *object;
    uint32_t index, bytes;
    uint32_t users; /* it stays while it has any */
    BlockState state;
    bool is_on_disk;
    bool is_detached;      /* its object no longer has it */
    int64_t first_read_ns; /* 0: not yet */
    uint64_t used_tick;    /* the room's clock when it entered, or was last read */
    File *file;
    char *memory; /* instead, if the disk did not take it */
    char *failure;
} Block;

struct CacheRoom {
    uint64_t bytes_max;
    _Atomic uint64_t limit; /* the same, or less on a small disk */
    Mutex mutex;
    uint32_t caches_count;
    BlockList probation, proven; /* blocks that were read at one time, and at several */
    uint64_t hits, misses;
    uint64_t ticks; /* a logical clock, which each miss of a range advances */
};

struct BlockCache {
    BlockCacheOptions options;
    Scope *scope;
    _Atomic bool is_halted;
    CacheRoom *room;
    StrMap *objects; /* by id */
    ObjectId next_id;
    Condition queued, fetched;
    BlockList queue;
    Thread fetchers[FETCHERS_MAX];
    uint32_t fetchers_count, idle_count, queued_count;
};

/* blocks.c. Those that end in _locked need the mutex. */
void block_move_locked(Block *block, BlockList *list, bool is_first);
/* REQUIRES: the object lacks it. It has no users. */
Block *block_new_locked(RemoteObject *object, uint32_t index);
Block *block_find_locked(const RemoteObject *object, uint32_t index);
/* It goes at once, or with its last user. */
void block_detach_locked(Block *block);
void block_release_locked(Block *block);
void block_note_read_locked(Block *block);
/* The block that a full cache evicts once so many bytes have entered; NULL: all are in use. */
Block *block_next_victim_locked(const CacheRoom *room, uint64_t entering_bytes);
/* To be freed by the caller. */
char *block_path(const Block *block);
/* For the one user who fills it. These return false if it is not on disk afterwards. */
bool block_store(Block *block, Str bytes);
bool block_check_stored(Block *block, StrBuf *buffer);

/* fetch.c: replaces the buffer's contents. E_DATA_CORRUPTED unless it has the object's checksum. */
Status block_download(Ctx *ctx, const RemoteObject *object, uint32_t index, StrBuf *buffer);
/* Starts to fetch or check the block unless it is ready. NULL: it cannot be fetched any more. */
Block *block_want_locked(RemoteObject *object, uint32_t index, bool is_urgent);
/* Waits for a wanted block, and reads from it at `offset` of its object. It releases the mutex
   meanwhile, and returns an errno value. */
int block_read_locked(Block *block, void *out, size_t bytes, uint64_t offset, size_t *done);

/* ranges.c. NULL allowed. */
void ranges_free(struct Ranges *ranges);

#endif
