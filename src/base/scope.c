// SPDX-License-Identifier: Apache-2.0
//
// Arena of growing blocks (the first lies in the scope itself, the others have 8 KiB to 1 MiB;
// larger requests get a block of their own; much data goes on huge pages), a stack of cleanups, and
// a data counter that every ancestor shares (atomic, as tasks charge in parallel). One thread a
// scope at a time; only the counters are shared between threads.
#include "base/scope.h"

#include "base/memory.h"
#include "base/memory_pool.h"
#include "base/pages.h"
#include "base/scratch.h"

#include <stdio.h>

#define BLOCK_BYTES_MIN ((size_t)8 << 10)
#define BLOCK_BYTES_MAX ((size_t)1 << 20)
/* Of a scope with its first block: many live for one small statement. */
#define SCOPE_BYTES     ((size_t)1 << 10)

#define PREPAID_BYTES       ((size_t)4 << 10)
/* A pool with less cannot spare the unused end of a huge page for each scope. */
#define HUGE_POOL_BYTES_MIN ((size_t)256 << 20)

typedef struct Block {
    struct Block *next;
    size_t used;
    size_t size;
    MemoryHome home;
    alignas(16) char bytes[];
} Block;

typedef struct Cleanup {
    struct Cleanup *next;
    ScopeCleanup fn;
    void *arg;
} Cleanup;

struct Scope {
    Scope *parent;
    Scope *payer; /* whose budget its data also counts against: mostly the parent */
    Scope *first_child;
    Scope *next_sibling;
    Scope **link; /* where the parent's list points at us */
    Block *block; /* newest first */
    Cleanup *cleanups;
    const char *name;
    MemoryPool *pool; /* NULL: blocks are not counted */
    size_t next_block_bytes;
    size_t own_data_bytes; /* what this scope itself charged */
    size_t prepaid_bytes;  /* of those, for small requests to come */
    _Atomic size_t data_bytes;
    _Atomic size_t data_bytes_max;
};

/* Where the scope's first block lies. */
#define FIRST_AT align_up(sizeof(Scope), alignof(Block))

static Block *first_block(Scope *scope)
{
    return (Block *)((char *)scope + FIRST_AT);
}

static void use_first_block(Scope *scope)
{
    Block *block = first_block(scope);

    *block = (Block){.size = SCOPE_BYTES - FIRST_AT - sizeof(Block)};
    scope->block = block;
}

Scope *scope_open(Scope *parent, const char *name)
{
    Scope *scope = mem_alloc(SCOPE_BYTES);

    *scope = (Scope){
        .name = name, .parent = parent, .payer = parent, .next_block_bytes = BLOCK_BYTES_MIN};
    use_first_block(scope);
    if (parent) {
        scope->pool = parent->pool;
        scope->next_sibling = parent->first_child;
        if (scope->next_sibling)
            scope->next_sibling->link = &scope->next_sibling;
        scope->link = &parent->first_child;
        parent->first_child = scope;
    }
    return scope;
}

static void run_cleanups(Scope *scope)
{
    while (scope->first_child)
        scope_close(scope->first_child);
    while (scope->cleanups) {
        Cleanup *cleanup = scope->cleanups;
        scope->cleanups = cleanup->next;
        cleanup->fn(cleanup->arg);
    }
    scope_uncharge(scope, scope->own_data_bytes);
    scope->prepaid_bytes = 0;
}

static void free_blocks(Scope *scope, Block *block)
{
    while (block) {
        Block *next = block->next;
        if (block != first_block(scope))
            memory_pool_free(block, sizeof *block + block->size, block->home);
        block = next;
    }
}

void scope_close(Scope *scope)
{
    if (scope == NULL)
        return;
    run_cleanups(scope);
    free_blocks(scope, scope->block);
    if (scope->parent) {
        *scope->link = scope->next_sibling;
        if (scope->next_sibling)
            scope->next_sibling->link = scope->link;
    }
    mem_free(scope);
}

void scope_reset(Scope *scope)
{
    if (scope->block == first_block(scope) && !scope->block->used && !scope->block->next &&
        !scope->first_child && !scope->cleanups && !scope->own_data_bytes)
        return; /* unused, as in most steps of a PL/pgSQL loop */
    run_cleanups(scope);
    scope->next_block_bytes = MIN(scope->next_block_bytes, BLOCK_BYTES_MAX);
    Block *keep = scope->block;
    free_blocks(scope, keep->next);
    keep->next = NULL;
    keep->used = 0;
    if (keep->size > BLOCK_BYTES_MAX || memory_home_is_backing(keep->home)) {
        free_blocks(scope, keep);
        use_first_block(scope);
    }
}

void scope_use_largest_blocks(Scope *scope)
{
    scope->next_block_bytes = BLOCK_BYTES_MAX;
}

void scope_set_pool(Scope *scope, MemoryPool *pool)
{
    scope->pool = pool;
}

void scope_set_budget(Scope *scope, size_t bytes_max)
{
    atomic_store_explicit(&scope->data_bytes_max, bytes_max, memory_order_relaxed);
}

void scope_set_payer(Scope *root, Scope *payer)
{
    size_t bytes = scope_data_bytes(root);

    ASSERT(root->parent == NULL);
    for (Scope *s = root->payer; s; s = s->payer)
        atomic_fetch_sub_explicit(&s->data_bytes, bytes, memory_order_relaxed);
    root->payer = payer;
    for (Scope *s = payer; s; s = s->payer)
        atomic_fetch_add_explicit(&s->data_bytes, bytes, memory_order_relaxed);
}

size_t scope_data_bytes(const Scope *scope)
{
    return atomic_load_explicit(&scope->data_bytes, memory_order_relaxed);
}

size_t scope_held_bytes(const Scope *scope)
{
    const Block *first = (const Block *)((const char *)scope + FIRST_AT);
    size_t bytes = SCOPE_BYTES;

    for (const Block *block = scope->block; block; block = block->next)
        bytes += block == first ? 0 : sizeof *block + block->size;
    for (const Scope *child = scope->first_child; child; child = child->next_sibling)
        bytes += scope_held_bytes(child);
    return bytes;
}

bool scope_fits(const Scope *scope, size_t bytes)
{
    for (const Scope *s = scope; s; s = s->payer) {
        if (s->data_bytes_max && scope_data_bytes(s) + bytes > s->data_bytes_max)
            return false;
    }
    return true;
}

/* BASE-1: what passes a limit is taken back before anyone else can see it as granted. */
Status scope_charge(Ctx *ctx, Scope *scope, size_t bytes)
{
    for (Scope *s = scope; s; s = s->payer) {
        size_t now = atomic_fetch_add_explicit(&s->data_bytes, bytes, memory_order_relaxed) + bytes;
        if (s->data_bytes_max == 0 || now <= s->data_bytes_max)
            continue;
        for (Scope *undo = scope;; undo = undo->payer) {
            atomic_fetch_sub_explicit(&undo->data_bytes, bytes, memory_order_relaxed);
            if (undo == s)
                break;
        }
        Status st = error_raise(ctx, E_OUT_OF_MEMORY, "out of memory");
        error_detail(ctx, "Failed on request of %zu bytes: \"%s\" may use %zu bytes.", bytes,
                     s->name, s->data_bytes_max);
        return st;
    }
    scope->own_data_bytes += bytes;
    return OK;
}

void scope_uncharge(Scope *scope, size_t bytes)
{
    ASSERT(bytes <= scope->own_data_bytes);
    scope->own_data_bytes -= bytes;
    for (Scope *s = scope; s && bytes; s = s->payer)
        atomic_fetch_sub_explicit(&s->data_bytes, bytes, memory_order_relaxed);
}

/* Hash tables and sorts read their data at random, which misses the TLB on small pages. */
static bool takes_huge_pages(const Scope *scope, const MemoryPool *pool)
{
    return scope->own_data_bytes >= BLOCK_BYTES_MAX && pool &&
           pool->bytes_max >= HUGE_POOL_BYTES_MIN && !memory_pool_is_short(pool);
}

/* The backing is very slow for hash tables. So a scope may exceed a holder's share of the pool
   while that leaves half of it to others. */
static size_t held_of_pool(const Scope *scope, const MemoryPool *pool, size_t more_bytes)
{
    bool is_roomy = pool && memory_pool_taken(pool) + more_bytes <= pool->bytes_max / 2;

    return is_roomy ? 0 : scope_data_bytes(scope);
}

static Block *block_new(const Scope *scope, MemoryPool *pool, size_t bytes,
                        const _Atomic bool *cancel)
{
    MemoryHome home;
    size_t whole = sizeof(Block) + bytes;
    bool is_huge = whole >= (takes_huge_pages(scope, pool) ? 1 : 2) * PAGES_HUGE_BYTES;
    Block *block = memory_pool_alloc(pool, is_huge ? PAGES_HUGE_BYTES : alignof(Block), whole,
                                     held_of_pool(scope, pool, whole), cancel, &home);

    if (block && is_huge && !memory_home_is_backing(home))
        pages_advise_huge(block, whole - whole % PAGES_HUGE_BYTES);
    if (block) {
        block->used = 0;
        block->size = bytes;
        block->home = home;
    }
    return block;
}

/* Puts a large block behind the current one, so that the current one keeps filling. */
static void link_block(Scope *scope, Block *block, bool as_current)
{
    if (as_current) {
        block->next = scope->block;
        scope->block = block;
    } else {
        block->next = scope->block->next;
        scope->block->next = block;
    }
}

/* NULL when there is no memory. */
static void *arena_take(Scope *scope, MemoryPool *pool, size_t bytes, const _Atomic bool *cancel)
{
    Block *block = scope->block;

    bytes = align_up(bytes ? bytes : 1, 16);
    if (LIKELY(block->size - block->used >= bytes)) {
        void *ptr = block->bytes + block->used;
        block->used += bytes;
        return ptr;
    }
    size_t usual = scope->next_block_bytes;
    if (takes_huge_pages(scope, pool))
        usual = MAX(usual, PAGES_HUGE_BYTES - sizeof(Block));
    bool large = bytes > usual / 4;
    block = block_new(scope, pool, large ? bytes : usual, cancel);
    if (block == NULL)
        return NULL;
    if (!large && memory_home_is_backing(block->home))
        scope->next_block_bytes = MEMORY_BACKING_BLOCK;
    else if (!large)
        scope->next_block_bytes = MIN(scope->next_block_bytes * 2, BLOCK_BYTES_MAX);
    link_block(scope, block, !large);
    block->used = bytes;
    return block->bytes;
}

static inline void *take_structure(Scope *scope, size_t bytes)
{
    void *ptr = arena_take(scope, scope->pool, bytes, NULL);

    if (!ptr)
        ptr = arena_take(scope, NULL, bytes, NULL);
    ASSERT(ptr != NULL && "out of memory");
    return ptr;
}

void *scope_alloc_scratch(Scope *scope, size_t bytes)
{
    void *ptr = take_structure(scope, bytes);

#if !defined(__OPTIMIZE__) || defined(__SANITIZE_ADDRESS__)
    memset(ptr, 0xa5, bytes); /* so that tests notice a read before the first write */
#endif
    return ptr;
}

static NOINLINE void *alloc_zeroed(Scope *scope, size_t bytes)
{
    return memset(take_structure(scope, bytes), 0, bytes);
}

void *scope_alloc(Scope *scope, size_t bytes)
{
    /* Most requests are small. Zeroing a fixed length, into the free space, needs no call. */
    enum { SMALL_BYTES = 64 };
    Block *block = scope->block;
    char *at = block->bytes + block->used;

    if (LIKELY(bytes - 1 < BLOCK_BYTES_MAX && block->size - block->used >= bytes + SMALL_BYTES)) {
        block->used += align_up(bytes, 16);
        return bytes <= SMALL_BYTES ? memset(at, 0, SMALL_BYTES) : memset(at, 0, bytes);
    }
    return alloc_zeroed(scope, bytes);
}

/* Workers would contend for their ancestors' counters with each string that a function makes. */
static Status charge_data(Ctx *ctx, Scope *scope, size_t bytes)
{
    if (bytes <= scope->prepaid_bytes) {
        scope->prepaid_bytes -= bytes;
        return OK;
    }
    bool prepays = bytes < PREPAID_BYTES / 8 && scope->own_data_bytes >= PREPAID_BYTES / 2 &&
                   scope_fits(scope, bytes + PREPAID_BYTES);
    Status st = scope_charge(ctx, scope, bytes + (prepays ? PREPAID_BYTES : 0));
    if (st == OK && prepays)
        scope->prepaid_bytes += PREPAID_BYTES;
    return st;
}

Status scope_alloc_data(Ctx *ctx, Scope *scope, size_t bytes, void **out)
{
    Status st = charge_data(ctx, scope, bytes);

    if (st != OK)
        return st;
    *out = arena_take(scope, scope->pool, bytes, ctx->cancel);
    if (*out)
        return OK;
    scope_uncharge(scope, bytes);
    if (ctx_check_cancel(ctx) != OK)
        return E_QUERY_CANCELED;
    return memory_pool_raise(ctx, memory_pool_refusal());
}

void scope_defer(Scope *scope, ScopeCleanup fn, void *arg)
{
    Cleanup *cleanup = scope_new(scope, Cleanup);

    cleanup->fn = fn;
    cleanup->arg = arg;
    cleanup->next = scope->cleanups;
    scope->cleanups = cleanup;
}

char *scope_strdup(Scope *scope, const char *text)
{
    return scope_strndup(scope, text, strlen(text));
}

char *scope_strndup(Scope *scope, const char *text, size_t length)
{
    char *copy = take_structure(scope, length + 1);

    memcpy(copy, text, length);
    copy[length] = 0;
    return copy;
}

char *scope_printf(Scope *scope, const char *format, ...)
{
    va_list args;
    va_list again;
    char buffer[256]; /* a text that fits is formatted only once */

    va_start(args, format);
    va_copy(again, args);
    int length = vsnprintf(buffer, sizeof buffer, format, again);
    va_end(again);
    ASSERT(length >= 0);
    char *text = scope_alloc(scope, (size_t)length + 1);
    if ((size_t)length < sizeof buffer)
        memcpy(text, buffer, (size_t)length);
    else
        vsnprintf(text, (size_t)length + 1, format, args);
    va_end(args);
    return text;
}
