// SPDX-License-Identifier: Apache-2.0
//
// The auto policy against simulated devices: it must never keep using one that is slower.
#include "exec/offload/choice.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ROWS   1e7
#define CPU_NS (5 * ROWS)
#define RUNS   100

static const GpuCosts fast = {
    .compile = 2e8, .launch = 2e4, .per_byte = 0.1, .per_operation = 0.01};

/* How many of the runs the device gets, if they really take `device_ns` there. */
static int device_runs(GpuCosts costs, double streamed_bytes, double device_ns, bool table_changes)
{
    PipelineHistory history = {0};
    PipelineWork work = {ROWS, 5, 20, streamed_bytes, 16, 0, true, 1};
    int runs = 0;

    for (int i = 0; i < RUNS; i++) {
        bool on_device = choice_takes_device(&history, &costs, &work);

        assert_true(i > 0 || !on_device);
        choice_note_run(&history, &costs, &work, on_device, on_device ? device_ns : CPU_NS);
        runs += on_device;
        work.needs_compiling &= !on_device;
        work.missing_bytes = table_changes ? 16 : on_device ? 0 : work.missing_bytes;
        work.version += table_changes;
    }
    return runs;
}

static void a_fast_device_takes_over(void **state UNUSED)
{
    assert_in_range(device_runs(fast, 0, CPU_NS / 10, false), RUNS - 10, RUNS - 5);
}

static void measured_costs_rule_a_device_out(void **state UNUSED)
{
    GpuCosts slow = fast;

    slow.per_operation = 0.3;
    assert_int_equal(device_runs(slow, 0, CPU_NS / 10, false), 0);
    assert_int_equal(device_runs(fast, 16, CPU_NS / 10, false), 0);
    assert_int_equal(device_runs(fast, 0, CPU_NS / 10, true), 0);
}

static void a_wrong_estimate_is_corrected(void **state UNUSED)
{
    assert_int_equal(device_runs(fast, 0, CPU_NS * 1.01, false), 2);
    assert_int_equal(device_runs(fast, 0, INFINITY, false), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_fast_device_takes_over),
                                       cmocka_unit_test(measured_costs_rule_a_device_out),
                                       cmocka_unit_test(a_wrong_estimate_is_corrected)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
