// SPDX-License-Identifier: Apache-2.0
//
// The steady clock's rule, on readings that the test makes up.
#include "os/steady_clock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define SECOND INT64_C(1000000)
#define DAY    (86400 * SECOND)
#define START  (20000 * DAY)

/* How far the steady time is from the true one, at that second, with the wall clock off by `error`.
 */
static int64_t error_at(SteadyClock *clock, int64_t second, int64_t error)
{
    int64_t boot_us = second * SECOND;

    return steady_clock_read(clock, START + boot_us + error, boot_us) - (START + boot_us);
}

static void a_short_jump_is_ignored(void **state UNUSED)
{
    SteadyClock clock = {0};

    assert_int_equal(error_at(&clock, 1, 0), 0);
    for (int64_t second = 2; second < 60; second++)
        assert_int_equal(error_at(&clock, second, second % 2 ? DAY : -DAY), 0);
    assert_int_equal(error_at(&clock, 60, 0), 0);
    assert_int_equal(error_at(&clock, 70, DAY), 0); /* the earlier jump does not count */
}

static void a_lasting_step_is_followed(void **state UNUSED)
{
    SteadyClock clock = {0};

    assert_int_equal(error_at(&clock, 1, -DAY), -DAY);
    assert_int_equal(error_at(&clock, 2, 0), -DAY);
    assert_int_equal(error_at(&clock, 61, 0), -DAY);
    assert_int_equal(error_at(&clock, 62, 0), 0);
}

static void small_steps_are_followed_at_once(void **state UNUSED)
{
    SteadyClock clock = {0};

    for (int64_t second = 1; second < 10; second++)
        assert_int_equal(error_at(&clock, second, second * SECOND / 4), second * SECOND / 4);
}

static void the_cluster_outvotes_a_wrong_clock_for_good(void **state UNUSED)
{
    SteadyClock clock = {.agreed_us = START};

    assert_int_equal(error_at(&clock, 1, DAY), 0);
    assert_int_equal(error_at(&clock, 1000, DAY), 0);
    assert_int_equal(error_at(&clock, 1001, SECOND / 10), SECOND / 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_short_jump_is_ignored),
        cmocka_unit_test(a_lasting_step_is_followed),
        cmocka_unit_test(small_steps_are_followed_at_once),
        cmocka_unit_test(the_cluster_outvotes_a_wrong_clock_for_good),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
