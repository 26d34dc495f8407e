// SPDX-License-Identifier: Apache-2.0
//
// malloc and its family, with the two policies of memory.h. Any thread.
// The contract, and which thread may call, stands in the header.
#include "base/memory.h"

#include <stdio.h>
#include <stdlib.h>

#define THREAD_CACHED_BYTES 1024

static _Atomic(FatalHook) fatal_hook;

void base_set_fatal_hook(FatalHook hook)
{
    atomic_store(&fatal_hook, hook);
}

_Noreturn void base_assert_failed(const char *expr, const char *file, int line)
{
    char text[512];
    FatalHook hook = atomic_load(&fatal_hook);

    snprintf(text, sizeof text, "broken invariant: %s (%s:%d)", expr, file, line);
    fprintf(stderr, "%s\n", text);
    if (hook)
        hook(text);
    abort();
}

void *mem_alloc(size_t bytes)
{
    void *ptr = malloc(bytes ? bytes : 1);
    ASSERT(ptr != NULL && "out of memory");
    return ptr;
}

void *mem_alloc_zero(size_t bytes)
{
    /* glibc's calloc does not use the thread's cache. The barrier keeps gcc from calling it. */
    if (bytes <= THREAD_CACHED_BYTES) {
        void *small = mem_alloc(bytes);

        __asm__("" : "+r"(small));
        return memset(small, 0, bytes);
    }
    void *ptr = calloc(1, bytes);
    ASSERT(ptr != NULL && "out of memory");
    return ptr;
}

void *mem_realloc(void *ptr, size_t bytes)
{
    void *grown = realloc(ptr, bytes ? bytes : 1);
    ASSERT(grown != NULL && "out of memory");
    return grown;
}

void *mem_try_alloc(size_t bytes)
{
    return malloc(bytes ? bytes : 1);
}

void *mem_try_realloc(void *ptr, size_t bytes)
{
    return realloc(ptr, bytes ? bytes : 1);
}

void *mem_try_alloc_aligned(size_t align, size_t bytes)
{
    void *at; /* aligned_alloc would need the size rounded up, by as much as a huge page */

    return posix_memalign(&at, MAX(align, sizeof at), bytes ? bytes : 1) == 0 ? at : NULL;
}

void mem_free(void *ptr)
{
    if (ptr) /* jemalloc takes its slow path for NULL */
        free(ptr);
}

/* jemalloc's door to its settings, where the program has it. */
extern int mallctl(const char *name, void *old, size_t *old_bytes, void *new, size_t new_bytes)
    __attribute__((weak));

/* jemalloc's thread looks for freed memory no more often. */
#define FREED_LOOK_MS 100
/* Below this, memory is returned at once, although each statement then faults its pages in again.
 */
#define FREED_MS_MIN  32

void mem_keep_freed_for(int64_t ms)
{
    unsigned arenas = 0;
    size_t bytes = sizeof arenas;
    ssize_t decay = ms < FREED_MS_MIN ? 0 : (ssize_t)MAX(ms, FREED_LOOK_MS);
    char name[64];

    if (!mallctl || mallctl("arenas.narenas", &arenas, &bytes, NULL, 0) != 0)
        return;
    (void)mallctl("arenas.dirty_decay_ms", NULL, NULL, &decay, sizeof decay);
    for (unsigned i = 0; i < arenas; i++) { /* those that are in use; the others refuse */
        snprintf(name, sizeof name, "arena.%u.dirty_decay_ms", i);
        (void)mallctl(name, NULL, NULL, &decay, sizeof decay);
    }
}

/* --- one limit ------------------------------------------------------------------------------- */

#define LOOKS_PER_LIMIT 64
#define LOOK_BYTES_MIN  ((size_t)4 << 20) /* a look takes time */

static _Atomic size_t held_max; /* 0: nobody looks */
static _Atomic size_t taken;    /* since the last look */
static _Atomic size_t surplus;
static _Atomic bool looking; /* somebody does, or changes who is told */
static MemoryTold told;      /* guarded by it */
static void *told_arg;

void mem_keep_within(size_t bytes)
{
    atomic_store(&held_max, mallctl ? bytes : 0);
}

size_t mem_surplus(void)
{
    return atomic_load_explicit(&surplus, memory_order_relaxed);
}

void mem_tell_surplus(MemoryTold fn, void *arg)
{
    while (atomic_exchange(&looking, true)) {
    }
    told = fn;
    told_arg = arg;
    atomic_store(&looking, false);
}

/* What the allocator has of the system: what is in use, and what was freed lately. */
static size_t held_bytes(void)
{
    uint64_t now = 1;
    size_t held = 0, bytes = sizeof held;

    (void)mallctl("epoch", NULL, NULL, &now, sizeof now);
    (void)mallctl("stats.resident", &held, &bytes, NULL, 0);
    return held;
}

/* The surplus follows what is in use, so that caches that shrink by it bring that to the limit. */
static void look(size_t max)
{
    size_t held = held_bytes(), before = mem_surplus();

    if (held > max) {
        (void)mallctl("arena.4096.purge", NULL, NULL, NULL, 0); /* of all arenas */
        held = held_bytes();
    }
    size_t now = held > max ? before + (held - max) : before - MIN(before, max - held);
    atomic_store_explicit(&surplus, MIN(now, max / 2), memory_order_relaxed);
    if (now > before && told)
        told(told_arg);
}

void mem_note_taken(size_t bytes)
{
    size_t max = atomic_load_explicit(&held_max, memory_order_relaxed);

    if (LIKELY(max == 0 || atomic_fetch_add_explicit(&taken, bytes, memory_order_relaxed) <
                               MAX(max / LOOKS_PER_LIMIT, LOOK_BYTES_MIN)) ||
        atomic_exchange(&looking, true))
        return;
    atomic_store_explicit(&taken, 0, memory_order_relaxed);
    look(max);
    atomic_store(&looking, false);
}

char *mem_strdup(const char *text)
{
    size_t bytes = strlen(text) + 1;
    return memcpy(mem_alloc(bytes), text, bytes);
}

char *mem_printf(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    char *text = mem_vprintf(format, args);
    va_end(args);
    return text;
}

char *mem_vprintf(const char *format, va_list args)
{
    va_list again;
    va_copy(again, args);
    int length = vsnprintf(NULL, 0, format, again);
    va_end(again);
    ASSERT(length >= 0);
    char *text = mem_alloc((size_t)length + 1);
    vsnprintf(text, (size_t)length + 1, format, args);
    return text;
}
