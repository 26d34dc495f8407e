// SPDX-License-Identifier: Apache-2.0
//
// A bound covers the fastest clock that the leader may have, and ends by either of the follower's.
#include "shard/delegate/clock_bound.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define MS_NS    INT64_C(1000000)
#define LASTS_NS (200 * MS_NS)

static Moment at(int64_t ms)
{
    return (Moment){(1000 + ms) * MS_NS, INT64_C(1800000000000000) + ms * 1000};
}

static Timestamp leader_at(int64_t ms)
{
    return ((Timestamp)1 << 60) + timestamp_span(ms * (MS_NS + MS_NS / DRIFT_PARTS));
}

/* The leader reads its clock as soon as the request is sent. */
static ClockBound renewed_at_zero(void)
{
    ClockBound bound = {0};

    clock_bound_renew(&bound, (ClockReport){at(0), leader_at(0), LASTS_NS}, at(1));
    return bound;
}

static void bound_covers_drift_and_leeway(void **state)
{
    ClockBound bound = renewed_at_zero();

    (void)state;
    for (int64_t ms = 1; ms < 200; ms++) {
        Timestamp most_ts = leader_at(ms) + LEEWAY_TS + timestamp_span(ms * MS_NS / CREEP_PARTS);

        assert_in_range(clock_bound_at(&bound, at(ms)), most_ts, most_ts + 2 * STEP_TS);
    }
    assert_int_equal(clock_bound_at(&bound, at(200)), 0);
    assert_int_equal(clock_bound_at(&(ClockBound){0}, at(0)), 0);
}

static void either_clock_advances_and_ends_it(void **state)
{
    ClockBound bound = renewed_at_zero();
    Timestamp wanted_ts = clock_bound_at(&bound, at(50));

    (void)state;
    assert_int_equal(clock_bound_at(&bound, (Moment){at(1).boot_ns, at(50).wall_us}), wanted_ts);
    assert_int_equal(clock_bound_at(&bound, (Moment){at(50).boot_ns, at(-9).wall_us}), wanted_ts);
    assert_int_equal(clock_bound_at(&bound, (Moment){at(1).boot_ns, at(200).wall_us}), 0);
    assert_int_equal(clock_bound_at(&bound, (Moment){at(200).boot_ns, at(1).wall_us}), 0);
}

static void slow_renewal_does_not_widen_it(void **state)
{
    ClockBound bound = renewed_at_zero();

    (void)state;
    clock_bound_renew(&bound, (ClockReport){at(100), leader_at(130), LASTS_NS}, at(140));
    assert_in_range(clock_bound_at(&bound, at(250)), leader_at(250), leader_at(251));
    assert_true(clock_bound_is_worth(&bound, MS_NS));
    assert_false(clock_bound_is_worth(&bound, 30 * MS_NS));
}

static void clock_may_have_jumped_after_a_gap(void **state)
{
    ClockBound bound = renewed_at_zero();

    (void)state;
    clock_bound_renew(&bound, (ClockReport){at(190), leader_at(900), LASTS_NS}, at(210));
    assert_true(clock_bound_at(&bound, at(210)) >= leader_at(920));
}

static void contradiction_suspends_it(void **state)
{
    ClockBound bound = renewed_at_zero();

    (void)state;
    clock_bound_renew(&bound, (ClockReport){at(100), leader_at(105), LASTS_NS}, at(101));
    assert_int_equal(clock_bound_at(&bound, at(101)), 0);
    clock_bound_renew(&bound, (ClockReport){at(20000), leader_at(20005), LASTS_NS}, at(20001));
    assert_true(clock_bound_at(&bound, at(20001)) >= leader_at(20006));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bound_covers_drift_and_leeway),
        cmocka_unit_test(either_clock_advances_and_ends_it),
        cmocka_unit_test(slow_renewal_does_not_widen_it),
        cmocka_unit_test(clock_may_have_jumped_after_a_gap),
        cmocka_unit_test(contradiction_suspends_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
