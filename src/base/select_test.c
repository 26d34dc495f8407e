// SPDX-License-Identifier: Apache-2.0
//
// Each selection kernel against a loop over single rows. Fewer than 64 rows always take the
// portable code, and more take the widest that the processor has.
#include "base/select.h"

#include "base/hash.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { ROWS_MAX = 300, SET_MAX = 5000, ROUNDS = 6000 };

static uint64_t draw(void)
{
    static uint64_t drawn;

    return hash_u64(++drawn);
}

typedef struct Case {
    uint32_t rows;
    uint32_t indexes[ROWS_MAX], out[ROWS_MAX + 1];
    bool passes[ROWS_MAX];
} Case;

static Case new_case(void)
{
    Case c = {.rows = (uint32_t)(draw() % ROWS_MAX)};

    for (uint32_t row = 0; row < c.rows; row++)
        c.indexes[row] = (uint32_t)(draw() % c.rows);
    c.out[c.rows] = UINT32_MAX;
    return c;
}

static void expect_selected(const Case *c, uint32_t count)
{
    uint32_t at = 0;

    for (uint32_t row = 0; row < c->rows; row++) {
        if (c->passes[row])
            assert_int_equal(c->out[at++], row);
    }
    assert_int_equal(count, at);
    assert_int_equal(c->out[c->rows], UINT32_MAX);
}

static void bytes_are_selected(void **state UNUSED)
{
    for (uint32_t round = 0; round < ROUNDS; round++) {
        Case c = new_case();
        uint64_t validity[] = {draw(), draw(), UINT64_MAX, 0, draw()};
        uint8_t room[ROWS_MAX + 4] = {0}, *bytes = room + draw() % 4;

        for (uint32_t row = 0; row < c.rows; row++)
            bytes[row] = c.passes[row] = draw() % 4 < round % 5;
        expect_selected(&c, select_bytes(bytes, NULL, c.rows, c.out));
        for (uint32_t row = 0; row < c.rows; row++)
            c.passes[row] = bytes[c.indexes[row]];
        expect_selected(&c, select_indexed_bytes(bytes, c.indexes, c.rows, c.out));
        for (uint32_t row = 0; row < c.rows; row++) {
            bool is_valid = validity[row / 64] >> row % 64 & 1;
            c.passes[row] = is_valid && bytes[row];
            bytes[row] = is_valid ? bytes[row] : (uint8_t)draw();
        }
        expect_selected(&c, select_bytes(bytes, validity, c.rows, c.out));
    }
}

/* Around zero, or at a limit of one of the widths. */
static IntegerSet new_set(uint64_t *bits)
{
    int64_t count = 1 + (int64_t)(draw() % (draw() % 2 ? SET_MAX : 600));
    const int64_t lows[] = {0,
                            -count / 2,
                            INT32_MIN,
                            INT32_MAX - count,
                            INT32_MAX - count / 2,
                            INT64_C(1) << 32,
                            INT64_MIN,
                            INT64_MAX - count + 1};

    for (int64_t at = 0; at < count; at++)
        bits[at / 64] |= (draw() & 1) << at % 64;
    return (IntegerSet){lows[draw() % ARRAY_COUNT(lows)], (uint64_t)count, bits};
}

static void members_are_selected(void **state UNUSED)
{
    for (uint32_t round = 0; round < ROUNDS; round++) {
        Case c = new_case();
        uint64_t bits[SET_MAX / 64 + 1] = {0}, step = draw() % 40, sorted = draw() % ROWS_MAX;
        IntegerSet set = new_set(bits);
        int64_t values[ROWS_MAX] = {0}, packed[ROWS_MAX];
        Integers column = {packed, 2u << round % 3, round % 2 ? c.indexes : NULL};
        uint32_t unused = 64 - 8 * column.width;

        for (uint32_t row = 0; row < c.rows; row++) {
            uint64_t distance = row < sorted ? row * step : draw() % (set.count + 4) - 2;
            distance += draw() % 16 ? 0 : draw() << 32;
            values[row] = (int64_t)(((uint64_t)set.low + distance) << unused) >> unused;
            memcpy((char *)packed + (size_t)row * column.width, &values[row], column.width);
        }
        for (uint32_t row = 0; row < c.rows; row++) {
            int128_t at = (int128_t)values[column.indexes ? c.indexes[row] : row] - set.low;
            c.passes[row] = at >= 0 && at < set.count && (bits[at / 64] >> at % 64 & 1);
        }
        expect_selected(&c, select_members(set, column, c.rows, c.out));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(bytes_are_selected),
                                       cmocka_unit_test(members_are_selected)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
