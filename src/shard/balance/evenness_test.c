// SPDX-License-Identifier: Apache-2.0
//
// The balancer of placed databases ends, and leaves the sets about equally loaded.
#include "shard/balance/evenness.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Their leaders are as busy as their work makes them, up to `limit`. */
static EvenSets four_sets(const DatabaseLoad *loads, uint32_t count, uint32_t limit)
{
    EvenSets sets = {.are_open = {false, true, true, true, true}};

    for (uint32_t i = 0; i < count; i++)
        sets.busy[loads[i].set] = MIN(sets.busy[loads[i].set] + (uint32_t)loads[i].work, limit);
    return sets;
}

/* Returns the number of moves. */
static uint32_t settle(DatabaseLoad *loads, uint32_t count)
{
    for (uint32_t moves = 0;; moves++) {
        EvenSets sets = four_sets(loads, count, UINT32_MAX);
        SetId to;
        const DatabaseLoad *moved = evenness_choose(loads, count, &sets, &to);

        if (!moved)
            return moves;
        assert_true(sets.are_open[to] && moves < 2 * count);
        loads[moved - loads].set = to;
    }
}

static void a_new_set_gets_its_share(void **state UNUSED)
{
    DatabaseLoad loads[12];
    uint32_t counts[5] = {0};

    for (uint32_t i = 0; i < 12; i++)
        loads[i] = (DatabaseLoad){.database = i, .set = 1 + i % 3};
    assert_int_equal(settle(loads, 12), 3);
    for (uint32_t i = 0; i < 12; i++)
        counts[loads[i].set]++;
    assert_memory_equal(counts, ((uint32_t[]){0, 3, 3, 3, 3}), sizeof counts);
}

static void busy_and_large_databases_part(void **state UNUSED)
{
    for (int is_large = 0; is_large < 2; is_large++) {
        DatabaseLoad loads[16];
        uint32_t sets = 0;

        for (uint32_t i = 0; i < 16; i++) {
            double weight = i < 4 ? 1000 : 1;

            loads[i] =
                (DatabaseLoad){i, 1 + i / 4, is_large ? 0 : weight, is_large ? weight * 1e7 : 0};
        }
        settle(loads, 16);
        for (uint32_t i = 0; i < 4; i++)
            sets |= 1u << loads[i].set;
        assert_int_equal(sets, 0x1e);
    }
}

static void nothing_moves_in_vain(void **state UNUSED)
{
    DatabaseLoad alone[] = {{1, 1, 5000, 1e12}}, closed[] = {{1, 9, 5000, 0}, {2, 9, 5000, 0}};
    DatabaseLoad uneven[] = {{1, 1, 0, 0}, {2, 1, 0, 0}, {3, 2, 0, 0}, {4, 3, 0, 0}, {5, 4, 0, 0}};

    assert_int_equal(settle(alone, 1) + settle(closed, 2) + settle(uneven, 5), 0);
}

static void a_slow_node_at_its_limit_gets_no_more(void **state UNUSED)
{
    DatabaseLoad loads[16];
    SetId to;

    for (uint32_t i = 0; i < 16; i++)
        loads[i] = (DatabaseLoad){i, 1 + i / 4, i < 4 ? 50 : 100, 0};
    EvenSets saturated = four_sets(loads, 16, 100), with_room = four_sets(loads, 16, 1000);
    assert_null(evenness_choose(loads, 16, &saturated, &to));
    assert_non_null(evenness_choose(loads, 16, &with_room, &to));
    assert_int_equal(to, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_set_gets_its_share),
        cmocka_unit_test(busy_and_large_databases_part),
        cmocka_unit_test(a_slow_node_at_its_limit_gets_no_more),
        cmocka_unit_test(nothing_moves_in_vain),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
