// SPDX-License-Identifier: Apache-2.0
//
// Where the tasks of a query go, for three sets with a replica on each of three nodes.
// Node 1 coordinates.
#include "shard/balance/load.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* The nodes of the tasks, as the digits of a number. */
static uint32_t place(NodeLoads loads)
{
    NodeList all = {3, {1, 2, 3}};
    TaskPlace tasks[] = {{all, 1}, {all, 2}, {all, 3}};

    load_place(&loads, 1, tasks, 3);
    return 100 * tasks[0].node + 10 * tasks[1].node + tasks[2].node;
}

static void tasks_leave_busy_and_distant_leaders(void **state UNUSED)
{
    assert_int_equal(place((NodeLoads){3, {{1, 0, 0}, {2, 100, 0}, {3, 30, 0}}}), 123);
    assert_int_equal(place((NodeLoads){3, {{1, 40, 0}, {2, 300, 0}, {3, 0, 0}}}), 133);
    assert_int_equal(place((NodeLoads){3, {{1, 40, 0}, {2, 0, 0}, {3, 0, 1}}}), 122);
    assert_int_equal(place((NodeLoads){3, {{1, 300, 0}, {2, 300, 0}, {3, 0, 1}}}), 123);
    assert_int_equal(place((NodeLoads){2, {{1, 900, 0}, {2, 900, 0}}}), 123); /* node 3 is silent */
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(tasks_leave_busy_and_distant_leaders)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
