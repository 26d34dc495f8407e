// SPDX-License-Identifier: Apache-2.0
//
// The filter has every number that was added, also after folding, and few others at any stride.
#include "exec/join/key_bloom.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { WORDS = 1 << 16, KEYS = 20000 };

static void check_stride(int64_t first, int64_t stride)
{
    Scope *scope = scope_open(NULL, "test");
    KeyBloom own = {scope_new_array(scope, uint64_t, 2 * (size_t)WORDS), 2 * WORDS - 1};
    KeyBloom folded = {scope_new_array(scope, uint64_t, WORDS), WORDS - 1};
    uint32_t false_count = 0;

    for (int64_t i = 0; i < KEYS; i += 2)
        key_bloom_add(&own, key_bloom_number_mark(first + i * stride));
    key_bloom_merge(&folded, &own);
    for (int64_t i = 0; i < KEYS; i++) {
        bool may_have = key_bloom_may_have(&folded, key_bloom_number_mark(first + i * stride));

        assert_true(may_have || i % 2 == 1);
        false_count += may_have && i % 2 == 1;
    }
    assert_in_range(false_count, 0, KEYS / 2 / 20);
    scope_close(scope);
}

static void test_strides(void **state)
{
    static const int64_t strides[] = {1, 7, 64, 1000, INT64_C(1) << 25, INT64_C(1) << 40};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(strides); i++) {
        check_stride(-KEYS / 2 * strides[i], strides[i]);
        check_stride(INT64_MIN, strides[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_strides)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
