// SPDX-License-Identifier: Apache-2.0
//
// The hot-row cache under memory pressure that arises while it is locked.
#include "storage/spot/row_cache.h"

#include <setjmp.h>

#include <cmocka.h>

static void limit_to_nothing(void *cache, const KeyPlace *at UNUSED, uint8_t frequency UNUSED)
{
    row_cache_limit(cache, 0);
}

static void shrinking_during_a_visit_does_not_deadlock(void **state UNUSED)
{
    RowCache *cache = row_cache_new((size_t)1 << 20);
    RowCounters counters = {0};

    row_cache_put(cache, &(RowProbe){.counters = &counters, .key = STR("key")}, 1, STR("row"));
    row_cache_each(cache, limit_to_nothing, cache);
    assert_int_equal(counters.rows, 1);
    row_cache_limit(cache, 0);
    assert_int_equal(counters.rows, 0);
    row_cache_free(cache);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(shrinking_during_a_visit_does_not_deadlock),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
