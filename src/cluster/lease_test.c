// SPDX-License-Identifier: Apache-2.0
//
//
// A lease ends before the promises that back it, and late messages revive neither.
#include "cluster/lease.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define NOW_NS  (100 * LEASE_NS)
#define WALL_US INT64_C(1800000000000000)

static void lease_ends_before_promise_on_a_faster_clock(void **state)
{
    Lease leader, follower;

    (void)state;
    lease_init(&leader, 0);
    lease_init(&follower, 0);
    lease_promise(&follower, 1, leader.epoch, NOW_NS);
    lease_extend(&leader, leader.epoch, NOW_NS, WALL_US);
    int64_t length_ns = leader.until_ns - NOW_NS;
    assert_true(length_ns > 0);
    assert_false(lease_allows_vote(&follower, NOW_NS + length_ns * 110 / 100));
    assert_true(lease_allows_vote(&follower, NOW_NS + LEASE_NS));
}

static void lease_ends_by_either_clock(void **state)
{
    Lease lease;

    (void)state;
    lease_init(&lease, 0);
    assert_false(lease_is_held(&lease, NOW_NS, WALL_US));
    lease_extend(&lease, lease.epoch, NOW_NS, WALL_US);
    assert_true(lease_is_held(&lease, NOW_NS + LEASE_NS / 2, WALL_US + LEASE_NS / 2000));
    assert_false(lease_is_held(&lease, NOW_NS, WALL_US + LEASE_NS / 1000));
    assert_false(lease_is_held(&lease, NOW_NS + LEASE_NS, WALL_US - LEASE_NS / 1000));
    /* The next round repairs it, wherever the wall clock has stepped. */
    lease_extend(&lease, lease.epoch, NOW_NS + 1, 2 * WALL_US);
    assert_true(lease_is_held(&lease, NOW_NS + 1, 2 * WALL_US));
    lease_extend(&lease, lease.epoch, NOW_NS + 2, WALL_US);
    assert_false(lease_is_held(&lease, NOW_NS + 2, WALL_US + LEASE_NS / 1000));
}

static void restart_keeps_a_possible_promise(void **state)
{
    Lease lease;

    (void)state;
    lease_init(&lease, NOW_NS);
    assert_false(lease_allows_vote(&lease, NOW_NS + LEASE_NS - 1));
}

static void late_messages_of_an_abandoned_transfer_are_ignored(void **state)
{
    Lease leader, follower;

    (void)state;
    lease_init(&leader, 0);
    lease_init(&follower, NOW_NS);
    uint64_t before = leader.epoch;
    lease_revoke(&leader, true);
    uint64_t released = leader.epoch;
    lease_extend(&leader, released, NOW_NS, WALL_US);
    assert_int_equal(leader.until_ns, 0);
    lease_promise(&follower, 2, released, NOW_NS);
    assert_true(lease_allows_vote(&follower, NOW_NS));

    lease_revoke(&leader, false);
    lease_extend(&leader, before, NOW_NS, WALL_US);
    lease_extend(&leader, released, NOW_NS, WALL_US);
    assert_int_equal(leader.until_ns, 0);
    lease_promise(&follower, 2, leader.epoch, NOW_NS);
    lease_promise(&follower, 2, released, NOW_NS);
    lease_promise(&follower, 1, released + 100, NOW_NS);
    assert_false(lease_allows_vote(&follower, NOW_NS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lease_ends_before_promise_on_a_faster_clock),
        cmocka_unit_test(lease_ends_by_either_clock),
        cmocka_unit_test(restart_keeps_a_possible_promise),
        cmocka_unit_test(late_messages_of_an_abandoned_transfer_are_ignored),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
