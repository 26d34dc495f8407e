// SPDX-License-Identifier: Apache-2.0
//
// Blocks in a list, newest first. What does not fit the current block waits for the spin flag and
// makes the next one. A large request gets a block of its own, behind the current one unless the
// arena is ordered.
#include "storage/delta/arena.h"

#include "base/memory.h"
#include "base/pages.h"
#include "os/thread.h"

#define BLOCK_BYTES_MAX PAGES_HUGE_BYTES

void delta_arena_init(DeltaArena *arena, size_t first_bytes, bool ordered, MemoryPool *pool)
{
    *arena = (DeltaArena){
        .first_bytes = first_bytes, .next_bytes = first_bytes, .ordered = ordered, .pool = pool};
}

/* As new. */
static void forget(DeltaArena *arena)
{
    delta_arena_init(arena, arena->first_bytes, arena->ordered, arena->pool);
}

static void block_free(DeltaBlock *block)
{
    memory_pool_free(block, sizeof *block + block->size, block->home);
}

static void free_list(DeltaBlock *block)
{
    while (block) {
        DeltaBlock *next = block->next;
        block_free(block);
        block = next;
    }
}

void delta_arena_free(DeltaArena *arena)
{
    free_list(atomic_load_explicit(&arena->current, memory_order_relaxed));
    forget(arena);
}

void delta_arena_reset(DeltaArena *arena)
{
    DeltaBlock *block = atomic_load_explicit(&arena->current, memory_order_relaxed);
    DeltaBlock *keep = NULL;

    while (block) {
        DeltaBlock *next = block->next;
        if (keep == NULL && block->size == arena->first_bytes - sizeof *block)
            keep = block;
        else
            block_free(block);
        block = next;
    }
    forget(arena);
    if (keep) {
        keep->next = NULL;
        atomic_store_explicit(&keep->used, 0, memory_order_relaxed);
        atomic_store_explicit(&arena->bytes, sizeof *keep + keep->size, memory_order_relaxed);
        atomic_store_explicit(&arena->current, keep, memory_order_relaxed);
        arena->next_bytes = MIN(arena->first_bytes * 2, BLOCK_BYTES_MAX);
    }
}

/* Counts a block in, or out. */
static void count_block(DeltaArena *arena, const DeltaBlock *block, bool in)
{
    size_t bytes = sizeof *block + block->size, change = in ? bytes : 0 - bytes;

    atomic_fetch_add_explicit(&arena->bytes, change, memory_order_relaxed);
    if (memory_home_is_backing(block->home))
        atomic_fetch_add_explicit(&arena->backing_bytes, change, memory_order_relaxed);
}

/* `bytes` with the header. */
static DeltaBlock *block_new(DeltaArena *arena, size_t bytes)
{
    bool huge = bytes == BLOCK_BYTES_MAX;
    size_t align = huge ? PAGES_HUGE_BYTES : alignof(DeltaBlock);
    /* Half of a holder's share: a write set has two arenas, and after the commit what they have on
       the heap waits to be flushed. */
    size_t held = arena->pool ? memory_pool_share(arena->pool) / 2 + delta_arena_bytes(arena) : 0;
    MemoryHome home;
    DeltaBlock *block = memory_pool_alloc(arena->pool, align, bytes, held, NULL, &home);

    if (!block) {
        arena->starved = memory_pool_refusal();
        block = memory_pool_alloc(NULL, align, bytes, 0, NULL, &home);
    }
    ASSERT(block != NULL && "out of memory");
    if (huge && !memory_home_is_backing(home))
        pages_advise_huge(block, bytes);
    block->home = home;
    block->next = NULL;
    block->size = bytes - sizeof *block;
    atomic_store_explicit(&block->used, 0, memory_order_relaxed);
    count_block(arena, block, true);
    return block;
}

static void grow_lock(DeltaArena *arena)
{
    for (uint32_t spins = 1; atomic_exchange_explicit(&arena->growing, true, memory_order_acquire);
         spins++) {
        if (spins % 64)
            thread_pause();
        else
            thread_yield();
    }
}

/* REQUIRES(growing). */
static void *alloc_in_new_block_locked(DeltaArena *arena, size_t bytes)
{
    DeltaBlock *current = atomic_load_explicit(&arena->current, memory_order_relaxed);
    bool large = bytes > arena->next_bytes / 4;
    size_t large_bytes = MAX(sizeof(DeltaBlock) + bytes, arena->first_bytes);
    DeltaBlock *block = block_new(arena, large ? large_bytes : arena->next_bytes);

    atomic_store_explicit(&block->used, bytes, memory_order_relaxed);
    /* The pool does not count small blocks: a series of them must lead to larger ones. */
    if (large && large_bytes < MEMORY_POOL_BLOCK_MIN)
        arena->next_bytes = MIN(arena->next_bytes * 2, BLOCK_BYTES_MAX);
    if (large && current && !arena->ordered) {
        block->next = current->next;
        current->next = block;
        return block->bytes;
    }
    if (!large && memory_home_is_backing(block->home))
        arena->next_bytes = MEMORY_BACKING_BLOCK;
    else if (!large)
        arena->next_bytes = MIN(arena->next_bytes * 2, BLOCK_BYTES_MAX);
    block->next = current;
    atomic_store_explicit(&arena->current, block, memory_order_release);
    return block->bytes;
}

/* NULL if it does not fit. */
static void *take(DeltaBlock *block, size_t bytes)
{
    size_t used = atomic_load_explicit(&block->used, memory_order_relaxed);

    while (block->size - used >= bytes) {
        if (atomic_compare_exchange_weak_explicit(&block->used, &used, used + bytes,
                                                  memory_order_relaxed, memory_order_relaxed))
            return block->bytes + used;
    }
    return NULL;
}

void *delta_arena_alloc(DeltaArena *arena, size_t bytes)
{
    bytes = align_up(bytes, 8);
    for (;;) {
        DeltaBlock *block = atomic_load_explicit(&arena->current, memory_order_acquire);
        void *ptr = block ? take(block, bytes) : NULL;
        if (LIKELY(ptr != NULL))
            return ptr;
        grow_lock(arena);
        if (atomic_load_explicit(&arena->current, memory_order_relaxed) == block)
            ptr = alloc_in_new_block_locked(arena, bytes);
        atomic_store_explicit(&arena->growing, false, memory_order_release);
        if (ptr)
            return ptr;
    }
}

void delta_arena_rewind(DeltaArena *arena, const void *at)
{
    DeltaBlock *block = atomic_load_explicit(&arena->current, memory_order_relaxed);
    const char *place = at;

    ASSERT(arena->ordered);
    while (block && !(place >= block->bytes && place < block->bytes + block->size)) {
        DeltaBlock *next = block->next;
        count_block(arena, block, false);
        block_free(block);
        block = next;
    }
    ASSERT(block != NULL);
    atomic_store_explicit(&block->used, (size_t)(place - block->bytes), memory_order_relaxed);
    atomic_store_explicit(&arena->current, block, memory_order_relaxed);
}

void delta_arena_adopt(DeltaArena *to, DeltaArena *from)
{
    DeltaBlock *first = atomic_load_explicit(&from->current, memory_order_relaxed);

    if (first == NULL)
        return;
    DeltaBlock *last = first;
    for (DeltaBlock *block = first; block; block = block->next) {
        block->home = memory_pool_release(block->home, sizeof *block + block->size);
        last = block;
    }
    grow_lock(to);
    DeltaBlock *current = atomic_load_explicit(&to->current, memory_order_relaxed);
    if (current) {
        last->next = current->next;
        current->next = first;
    } else {
        atomic_store_explicit(&to->current, first, memory_order_release);
    }
    atomic_store_explicit(&to->growing, false, memory_order_release);
    atomic_fetch_add_explicit(&to->bytes, delta_arena_bytes(from), memory_order_relaxed);
    atomic_fetch_add_explicit(&to->backing_bytes,
                              atomic_load_explicit(&from->backing_bytes, memory_order_relaxed),
                              memory_order_relaxed);
    forget(from);
}
