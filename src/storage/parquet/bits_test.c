// SPDX-License-Identifier: Apache-2.0
//
// The kernels that unpack groups of values give what reading each value alone gives, those that add
// up differences give the values that were written, and none reads further than its padding.
#include "storage/parquet/bits.h"

#include "base/memory.h"
#include "os/random.h"
#include "storage/parquet/delta.h"
#include "storage/parquet/pack.h"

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

static void packed_groups_have_their_values(void **state UNUSED)
{
    uint32_t values[VALUES_MAX];
    Random random;

    random_seed(&random, 3);
    for (uint32_t width = 1; width <= 32; width++) {
        StrBuf bytes = {0};

        for (uint32_t i = 0; i < VALUES_MAX; i++)
            values[i] = (uint32_t)(random_u64(&random) >> (64 - width));
        pack_groups(&bytes, values, VALUES_MAX / 8, width);
        assert_int_equal(bytes.len, VALUES_MAX / 8 * width);
        memset(strbuf_reserve(&bytes, PACKED_PADDING), 0, PACKED_PADDING);
        for (uint32_t i = 0; i < VALUES_MAX; i++)
            assert_int_equal(bits_get((const uint8_t *)bytes.ptr, width, i), values[i]);
        strbuf_free(&bytes);
    }
}

/* Steps of up to `width` bits around a drift, which may be negative and far larger. */
static void make_walk(Random *random, uint32_t width, int64_t *values, uint32_t count)
{
    uint64_t drift = (uint64_t)((int64_t)random_u64(random) >> (32 + random_below(random, 32)));
    uint64_t value = random_u64(random);

    for (uint32_t i = 0; i < count; i++) {
        values[i] = (int64_t)value;
        value += drift + (width ? random_u64(random) >> (64 - width) : 0);
    }
}

static void differences_add_up_to_what_was_written(void **state UNUSED)
{
    int64_t values[VALUES_MAX];
    uint64_t wide[VALUES_MAX], told;
    uint32_t narrow[VALUES_MAX];
    DeltaReader reader;
    Random random;

    random_seed(&random, 2);
    for (uint32_t round = 0; round < 13000; round++) {
        uint32_t count = (uint32_t)random_below(&random, VALUES_MAX);
        bool is_narrow = round % 2;
        StrBuf bytes;

        make_walk(&random, round % 65, values, count);
        strbuf_init(&bytes);
        int32_t narrow_values[ARRAY_COUNT(values)];
        for (uint32_t i = 0; i < count; i++)
            narrow_values[i] = (int32_t)values[i];
        if (is_narrow)
            delta_write_32(&bytes, narrow_values, count);
        else
            delta_write_64(&bytes, values, count);
        uint8_t *packed = memcpy(mem_alloc_zero(bytes.len + PACKED_PADDING), bytes.ptr, bytes.len);
        assert_true(delta_read_init(&reader, packed, packed + bytes.len, &told));
        for (uint32_t at = 0, step; at < count; at += step) {
            step = 1 + (uint32_t)random_below(&random, count - at);
            assert_true(is_narrow ? delta_read_32(&reader, step, narrow + at)
                                  : delta_read_64(&reader, step, wide + at));
        }
        for (uint32_t i = 0; i < count; i++)
            assert_true(is_narrow ? narrow[i] == (uint32_t)values[i]
                                  : wide[i] == (uint64_t)values[i]);
        assert_false(delta_read_64(&reader, 1, wide));
        mem_free(packed);
        strbuf_free(&bytes);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(groups_unpack_as_single_values_do),
                                       cmocka_unit_test(packed_groups_have_their_values),
                                       cmocka_unit_test(differences_add_up_to_what_was_written)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
