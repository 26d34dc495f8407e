// SPDX-License-Identifier: Apache-2.0
//
// The kernels that unpack groups of values give what reading each value alone gives, and read no
// further than their padding.
#include "storage/parquet/bits.h"

#include "base/memory.h"
#include "os/random.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { VALUES_MAX = 200 };

static void groups_unpack_as_single_values_do(void **state UNUSED)
{
    uint32_t out[VALUES_MAX];
    Random random;

    random_seed(&random, 1);
    for (uint32_t round = 0; round < 3200; round++) {
        uint32_t width = 1 + round % 32;
        uint32_t first = (uint32_t)random_below(&random, 20);
        uint32_t count = (uint32_t)random_below(&random, VALUES_MAX);
        size_t bytes = ((first + count) * width + 7) / 8 + PACKED_PADDING;
        uint8_t *packed = mem_alloc(bytes);

        for (size_t i = 0; i < bytes; i++)
            packed[i] = (uint8_t)random_below(&random, 256);
        bits_unpack(packed, width, first, count, out);
        for (uint32_t i = 0; i < count; i++)
            assert_int_equal(out[i], bits_get(packed, width, first + i));
        mem_free(packed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(groups_unpack_as_single_values_do)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
