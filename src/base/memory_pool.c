// SPDX-License-Identifier: Apache-2.0
//
// One counter of bytes. A home is the pool's address; its lowest bit says that the block is the
// backing's. Blocks that are kept stand in slots that are filled and emptied by an exchange. Any
// thread.
#include "base/memory_pool.h"

#include "base/memory.h"

#include <errno.h>

#define TOLD_SHARE 16

static_assert(alignof(MemoryPool) > 1, "a pool's address has a bit to spare");

static MemoryPool *pool_of(MemoryHome home)
{
    return (MemoryPool *)(home & ~(MemoryHome)1);
}

#ifdef __SANITIZE_ADDRESS__
#define KEPT_MAX 0 /* it has to see what is given back */
#else
#define KEPT_MAX 64
#endif

static _Atomic(void *) kept[KEPT_MAX + 1];
static _Atomic int32_t kept_max; /* the slots before it may be filled */

static void *take_kept(void)
{
    int32_t max = MIN(atomic_load_explicit(&kept_max, memory_order_relaxed), KEPT_MAX);

    for (int32_t i = 0; i < max; i++) {
        if (atomic_load_explicit(&kept[i], memory_order_relaxed) == NULL)
            continue;
        void *at = atomic_exchange_explicit(&kept[i], NULL, memory_order_acquire);
        if (at)
            return at;
    }
    return NULL;
}

/* False: there is no room. */
static bool keep(void *at)
{
    int32_t max = MIN(atomic_load_explicit(&kept_max, memory_order_relaxed), KEPT_MAX);

    for (int32_t i = 0; i < max; i++) {
        void *none = NULL;
        if (atomic_load_explicit(&kept[i], memory_order_relaxed) == NULL &&
            atomic_compare_exchange_strong_explicit(&kept[i], &none, at, memory_order_release,
                                                    memory_order_relaxed))
            return true;
    }
    return false;
}

void memory_keep_blocks(int32_t change)
{
    int32_t max = atomic_fetch_add(&kept_max, change) + change;

    ASSERT(max >= 0);
    for (int32_t i = max; i < KEPT_MAX; i++)
        mem_free(atomic_exchange(&kept[i], NULL));
}

static bool is_kept_size(const void *at, size_t bytes)
{
    return bytes == MEMORY_KEPT_BLOCK && (uintptr_t)at % MEMORY_KEPT_BLOCK == 0;
}

static void *heap_alloc(size_t align, size_t bytes)
{
    void *at = align == MEMORY_KEPT_BLOCK && bytes == MEMORY_KEPT_BLOCK ? take_kept() : NULL;

    if (at)
        return at;
    if (bytes >= MEMORY_POOL_BLOCK_MIN)
        mem_note_taken(bytes);
    return align > alignof(max_align_t) ? mem_try_alloc_aligned(align, bytes)
                                        : mem_try_alloc(bytes);
}

/* After a change. */
static void tell(MemoryPool *pool)
{
    size_t now = memory_pool_taken(pool);
    size_t told = atomic_load_explicit(&pool->told, memory_order_relaxed);
    size_t moved = now > told ? now - told : told - now;

    if (LIKELY(moved < pool->bytes_max / TOLD_SHARE) || !pool->changed ||
        !atomic_compare_exchange_strong(&pool->told, &told, now))
        return;
    pool->changed(pool->changed_arg);
}

static _Thread_local bool has_lacked_disk;

Status memory_pool_refusal(void)
{
    bool lacks_disk = has_lacked_disk;

    has_lacked_disk = false;
    return lacks_disk ? E_DISK_FULL : E_OUT_OF_MEMORY;
}

Status memory_pool_raise(Ctx *ctx, Status refusal)
{
    return error_raise(ctx, refusal, "%s",
                       refusal == E_DISK_FULL
                           ? "could not extend a temporary file: No space left on device"
                           : "out of memory");
}

static void *backing_alloc(MemoryPool *pool, size_t bytes, const _Atomic bool *cancel)
{
    errno = 0;
    void *at = pool->backing.alloc ? pool->backing.alloc(pool->backing.arg, bytes, cancel) : NULL;

    has_lacked_disk = !at && errno == ENOSPC;
    if (at)
        atomic_fetch_add_explicit(&pool->use->backing_bytes, bytes, memory_order_relaxed);
    return at;
}

void *memory_pool_alloc(MemoryPool *pool, size_t align, size_t bytes, size_t held,
                        const _Atomic bool *cancel, MemoryHome *home)
{
    *home = 0;
    if (pool == NULL || bytes < MEMORY_POOL_BLOCK_MIN)
        return heap_alloc(align, bytes);
    size_t now = atomic_fetch_add_explicit(&pool->use->bytes, bytes, memory_order_relaxed) + bytes;
    bool fits = now <= pool->bytes_max && held + bytes <= memory_pool_share(pool);
    void *at = NULL;

    if (fits || !pool->backing.alloc) {
        *home = (MemoryHome)pool;
        at = heap_alloc(align, bytes);
    }
    if (!at) {
        atomic_fetch_sub_explicit(&pool->use->bytes, bytes, memory_order_relaxed);
        *home = (MemoryHome)pool | 1;
        at = backing_alloc(pool, bytes, cancel);
    }
    tell(pool);
    return at;
}

void memory_pool_free(void *at, size_t bytes, MemoryHome home)
{
    MemoryPool *pool = pool_of(home);

    if (!memory_home_is_backing(home)) {
        if (!is_kept_size(at, bytes) || !keep(at))
            mem_free(at);
        (void)memory_pool_release(home, bytes);
        return;
    }
    pool->backing.free(pool->backing.arg, at);
    atomic_fetch_sub_explicit(&pool->use->backing_bytes, bytes, memory_order_relaxed);
    tell(pool);
}

MemoryHome memory_pool_release(MemoryHome home, size_t bytes)
{
    MemoryPool *pool = pool_of(home);

    if (pool == NULL || memory_home_is_backing(home))
        return home;
    size_t before = atomic_fetch_sub_explicit(&pool->use->bytes, bytes, memory_order_relaxed);
    ASSERT(before >= bytes);
    tell(pool);
    return 0;
}

bool memory_pool_is_short(const MemoryPool *pool)
{
    return pool && atomic_load_explicit(&pool->use->bytes, memory_order_relaxed) >
                       pool->bytes_max - memory_pool_share(pool);
}
