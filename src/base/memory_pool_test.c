// SPDX-License-Identifier: Apache-2.0
//
// The pool's count, its backing, and who is told.
#include "base/memory_pool.h"

#include "base/scope.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define MIB ((size_t)1 << 20)

typedef struct Backing {
    size_t blocks;
    bool full;
} Backing;

static void *backing_alloc(void *arg, size_t bytes, const _Atomic bool *cancel UNUSED)
{
    Backing *backing = arg;

    if (backing->full)
        return NULL;
    backing->blocks++;
    return malloc(bytes);
}

static void backing_free(void *arg, void *at)
{
    ((Backing *)arg)->blocks--;
    free(at);
}

static void test_beyond_the_limit(void **state)
{
    Backing backing = {0};
    MemoryUse use = {0};
    MemoryPool pool = {
        .use = &use, .bytes_max = 8 * MIB, .backing = {backing_alloc, backing_free, &backing}};
    MemoryHome small, first, greedy, last;

    (void)state;
    void *a = memory_pool_alloc(&pool, 16, 100, 0, NULL, &small);
    assert_int_equal(use.bytes, 0); /* not worth counting */
    void *b = memory_pool_alloc(&pool, 16, 2 * MIB, 0, NULL, &first);
    assert_int_equal(use.bytes, 2 * MIB);
    void *c = memory_pool_alloc(&pool, 16, MIB, 2 * MIB, NULL, &greedy); /* he has his quarter */
    assert_true(memory_home_is_backing(greedy));
    assert_int_equal(use.bytes, 2 * MIB);
    backing.full = true;
    assert_null(memory_pool_alloc(&pool, 16, MIB, 2 * MIB, NULL, &last));
    memory_pool_free(a, 100, small);
    memory_pool_free(b, 2 * MIB, first);
    memory_pool_free(c, MIB, greedy);
    assert_int_equal(use.bytes, 0);
    assert_int_equal(backing.blocks, 0);
}

static void count_call(void *arg)
{
    ++*(int *)arg;
}

static void test_scopes(void **state)
{
    int calls = 0;
    MemoryUse use = {0};
    MemoryPool pool = {
        .use = &use, .bytes_max = 16 * MIB, .changed = count_call, .changed_arg = &calls};
    Scope *scope = scope_open(NULL, "test");
    Scope *children[3];

    (void)state;
    scope_set_pool(scope, &pool);
    for (int i = 0; i < 3; i++) {
        children[i] = scope_open(scope, "child");
        scope_alloc(children[i], 4 * MIB);
        assert_int_equal(memory_pool_is_short(&pool), i == 2);
    }
    assert_int_equal(calls, 3);
    scope_reset(children[0]);
    assert_false(memory_pool_is_short(&pool));
    scope_close(scope);
    assert_int_equal(use.bytes, 0);
}

static void test_a_scope_exceeds_its_share_of_an_idle_pool(void **state)
{
    Backing backing = {0};
    MemoryUse use = {0};
    MemoryPool pool = {
        .use = &use, .bytes_max = 64 * MIB, .backing = {backing_alloc, backing_free, &backing}};
    Scope *scope = scope_open(NULL, "test");
    Ctx ctx = {0};
    void *block;

    (void)state;
    scope_set_pool(scope, &pool);
    for (int i = 0; i < 4; i++) { /* its share is 16 MiB, and the fourth passes half of the pool */
        assert_int_equal(scope_alloc_data(&ctx, scope, 10 * MIB, &block), OK);
        assert_int_equal(backing.blocks, i == 3);
    }
    scope_close(scope);
    assert_int_equal(use.bytes + use.backing_bytes, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_beyond_the_limit), cmocka_unit_test(test_scopes),
        cmocka_unit_test(test_a_scope_exceeds_its_share_of_an_idle_pool)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
