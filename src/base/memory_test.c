// SPDX-License-Identifier: Apache-2.0
//
// Staying within one limit, with an allocator that says what the test wants.
#include "base/memory.h"

#include <setjmp.h>
#include <stdarg.h>
#include <sys/types.h>

#include <cmocka.h>

#define MIB ((size_t)1 << 20)

static size_t in_use, freed; /* together: what the allocator holds */

static ssize_t decay_ms;

int mallctl(const char *name, void *old, size_t *old_bytes, void *new, size_t new_bytes);

int mallctl(const char *name, void *old, size_t *old_bytes UNUSED, void *new,
            size_t new_bytes UNUSED)
{
    if (strcmp(name, "stats.resident") == 0)
        *(size_t *)old = in_use + freed;
    if (strcmp(name, "arena.4096.purge") == 0)
        freed = 0;
    if (strcmp(name, "arenas.dirty_decay_ms") == 0)
        decay_ms = *(ssize_t *)new;
    return 0;
}

static void count_call(void *arg)
{
    ++*(int *)arg;
}

static void look(size_t use, size_t free)
{
    in_use = use;
    freed = free;
    mem_note_taken(64 * MIB);
    mem_note_taken(64 * MIB);
}

static void caches_are_told_what_is_too_much(void **state)
{
    int calls = 0;

    (void)state;
    look(500 * MIB, 0); /* without a limit nobody looks */
    assert_int_equal(mem_surplus(), 0);
    mem_keep_within(100 * MIB);
    mem_tell_surplus(count_call, &calls);
    look(50 * MIB, 40 * MIB);
    assert_int_equal(freed, 40 * MIB); /* may stay */
    look(90 * MIB, 40 * MIB);
    assert_int_equal(freed, 0);
    assert_int_equal(mem_surplus(), 0);
    assert_int_equal(calls, 0);
    look(110 * MIB, 0);
    assert_true(mem_surplus() >= 10 * MIB);
    assert_true(calls > 0);
    look(20 * MIB, 0);
    assert_int_equal(mem_surplus(), 0);
    mem_tell_surplus(NULL, NULL);
    mem_keep_within(0);
}

/* With 0, each statement returns its pages to the system and faults them in again. */
static void only_tiny_limits_return_freed_memory_at_once(void **state)
{
    (void)state;
    mem_keep_freed_for(500);
    assert_int_equal(decay_ms, 500);
    mem_keep_freed_for(64);
    assert_int_equal(decay_ms, 100);
    mem_keep_freed_for(16);
    assert_int_equal(decay_ms, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(caches_are_told_what_is_too_much),
        cmocka_unit_test(only_tiny_limits_return_freed_memory_at_once)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
