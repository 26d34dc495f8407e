// SPDX-License-Identifier: Apache-2.0
//
// The memory that work may take (transactions' writes, sorts, tables of joins), shared by all of
// it. Only large blocks are counted. What would pass the limit comes from the pool's backing, which
// is slower but has more (temporary files, os/paged.h); so does what one holder wants beyond a
// quarter of the pool. A scope may take more while half of the pool stays free. Any thread.
#ifndef DBASPOT_BASE_MEMORY_POOL_H
#define DBASPOT_BASE_MEMORY_POOL_H

#include "base/error.h"

typedef struct MemoryBacking {
    /* 16-byte aligned. NULL: there is no room, or `cancel` (which may be NULL) was set. Then errno
       is ENOSPC if the disk is full. */
    void *(*alloc)(void *arg, size_t bytes, const _Atomic bool *cancel);
    void (*free)(void *arg, void *at);
    void *arg;
} MemoryBacking;

typedef struct MemoryUse {
    _Atomic size_t bytes;         /* of counted blocks on the heap */
    _Atomic size_t backing_bytes; /* of blocks in a backing */
} MemoryUse;

typedef struct MemoryPool {
    size_t bytes_max;
    MemoryUse *use;             /* pools that share it share the limit */
    MemoryBacking backing;      /* all zero: there is none, the heap gives everything */
    void (*changed)(void *arg); /* told when a sixteenth of the limit was taken or came back */
    void *changed_arg;
    _Atomic size_t told;
} MemoryPool;

#define MEMORY_POOL_BLOCK_MIN   ((size_t)64 << 10)
#define MEMORY_POOL_HOLDERS_MIN 4
/* A good size for blocks that lie in the backing: each costs system calls. */
#define MEMORY_BACKING_BLOCK    ((size_t)8 << 20)

/* Where a block lies: 0 on the heap, not counted. Kept by the block's owner. */
typedef uintptr_t MemoryHome;

/* A block for somebody who holds `held` bytes already; on the heap it is aligned to `align`, a
   power of two. `pool` and `cancel` may be NULL. NULL: there is no room, or `cancel` was set. */
void *memory_pool_alloc(MemoryPool *pool, size_t align, size_t bytes, size_t held,
                        const _Atomic bool *cancel, MemoryHome *home);
/* Why this thread's last block was refused: E_DISK_FULL or E_OUT_OF_MEMORY. */
Status memory_pool_refusal(void);
/* Raises one of those two. */
Status memory_pool_raise(Ctx *ctx, Status refusal);
void memory_pool_free(void *at, size_t bytes, MemoryHome home);
/* Blocks of MEMORY_KEPT_BLOCK, aligned to it, are kept when they are given back, and given out
   again: fresh pages must be cleared, and a virtual machine's host has to find them first. So many
   more (or, below 0, fewer) are kept from now on; at first none. */
#define MEMORY_KEPT_BLOCK ((size_t)2 << 20)
void memory_keep_blocks(int32_t change);
/* From now on the block is not counted: who has it now counts it himself. */
MemoryHome memory_pool_release(MemoryHome home, size_t bytes);
/* True if the block lies in the backing. */
static inline bool memory_home_is_backing(MemoryHome home)
{
    return home & 1;
}

/* What one holder gets of it on the heap. */
static inline size_t memory_pool_share(const MemoryPool *pool)
{
    return pool->bytes_max / MEMORY_POOL_HOLDERS_MIN;
}

/* What is taken of it; what lies in the backing takes memory, too, as far as there is any. */
static inline size_t memory_pool_taken(const MemoryPool *pool)
{
    size_t bytes = atomic_load_explicit(&pool->use->bytes, memory_order_relaxed) +
                   atomic_load_explicit(&pool->use->backing_bytes, memory_order_relaxed);

    return MIN(bytes, pool->bytes_max);
}

/* Little is left: who can do with less should. False for NULL. */
bool memory_pool_is_short(const MemoryPool *pool);

#endif
