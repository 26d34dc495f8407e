// SPDX-License-Identifier: Apache-2.0
//
// sort_array against the C library's qsort, around the sizes at which it begins to merge, and when
// it is cancelled in the middle.
#include "base/sort.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { ITEMS_MAX = 50001 };

static uint32_t items[ITEMS_MAX], expected[ITEMS_MAX];
static _Atomic bool is_cancelled;
static uint64_t comparisons, cancel_at;

static int compare(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

    if (++comparisons == cancel_at)
        is_cancelled = true;
    return (x > y) - (x < y);
}

static Status sort(size_t count, uint64_t cancel_after)
{
    Ctx ctx = {.cancel = &is_cancelled};

    for (uint32_t i = 0; i < count; i++)
        items[i] = expected[i] = i * 2654435761u % 10007;
    cancel_at = 0;
    qsort(expected, count, sizeof *expected, compare);
    comparisons = 0;
    cancel_at = cancel_after;
    is_cancelled = false;
    Status st = sort_array(&ctx, items, count, sizeof *items, compare);
    ctx_free(&ctx);
    return st;
}

static void sorts_as_qsort(void **state UNUSED)
{
    static const size_t counts[] = {0, 1, 2, 4096, 4097, 8193, ITEMS_MAX};

    for (size_t i = 0; i < ARRAY_COUNT(counts); i++) {
        assert_int_equal(sort(counts[i], 0), OK);
        assert_memory_equal(items, expected, counts[i] * sizeof *items);
    }
}

static void a_cancel_ends_it_and_loses_no_item(void **state UNUSED)
{
    for (uint64_t at = 1; at < 600000; at += 49999) {
        assert_int_equal(sort(ITEMS_MAX, at), E_QUERY_CANCELED);
        assert_true(comparisons < at + 60000);
        qsort(items, ITEMS_MAX, sizeof *items, compare);
        assert_memory_equal(items, expected, sizeof items);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(sorts_as_qsort),
                                       cmocka_unit_test(a_cancel_ends_it_and_loses_no_item)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
