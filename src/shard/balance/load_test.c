// SPDX-License-Identifier: Apache-2.0
//
// Where the tasks of a query go, for three sets with a replica on each of three nodes.
// Node 1 coordinates.
#include "shard/balance/load.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* The nodes of the tasks, as the digits of a number. */
static uint32_t place_tasks(NodeLoads loads, bool wants_device)
{
    NodeList all = {3, {1, 2, 3}};
    TaskPlace tasks[] = {{all, 1, wants_device}, {all, 2, wants_device}, {all, 3, wants_device}};

    load_place(&loads, 1, tasks, 3);
    return 100 * tasks[0].node + 10 * tasks[1].node + tasks[2].node;
}

static uint32_t place(NodeLoads loads)
{
    return place_tasks(loads, false);
}

static void tasks_prefer_a_device_until_it_is_busy(void **state UNUSED)
{
    assert_int_equal(place_tasks((NodeLoads){3, {{1, 0, 0, 0}, {2, 0, 0, 1}, {3, 0, 0, 0}}}, false),
                     123);
    assert_int_equal(place_tasks((NodeLoads){3, {{1, 0, 0, 0}, {2, 0, 0, 1}, {3, 0, 0, 0}}}, true),
                     222);
    assert_int_equal(
        place_tasks((NodeLoads){3, {{1, 0, 0, 0}, {2, 100, 0, 1}, {3, 0, 0, 0}}}, true), 223);
}

static void tasks_leave_busy_and_distant_leaders(void **state UNUSED)
{
    assert_int_equal(place((NodeLoads){3, {{1, 0, 0, 0}, {2, 100, 0, 0}, {3, 30, 0, 0}}}), 123);
    assert_int_equal(place((NodeLoads){3, {{1, 40, 0, 0}, {2, 300, 0, 0}, {3, 0, 0, 0}}}), 133);
    assert_int_equal(place((NodeLoads){3, {{1, 40, 0, 0}, {2, 0, 0, 0}, {3, 0, 1, 0}}}), 122);
    assert_int_equal(place((NodeLoads){3, {{1, 300, 0, 0}, {2, 300, 0, 0}, {3, 0, 1, 0}}}), 123);
    assert_int_equal(place((NodeLoads){2, {{1, 900, 0, 0}, {2, 900, 0, 0}}}),
                     123); /* node 3 is silent */
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(tasks_prefer_a_device_until_it_is_busy),
                                       cmocka_unit_test(tasks_leave_busy_and_distant_leaders)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
