// SPDX-License-Identifier: Apache-2.0
//
// The controller against a model of a machine that divides its cores by the number of runnable
// threads, as an operating system does.
#include "exec/share/cpu_share.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define CORES 4

typedef struct Load {
    double threads, share, used;
    uint32_t limit;
} Load;

static double demand(const Load *load)
{
    return load->limit ? MIN(load->threads, load->limit / 1000.0) : load->threads;
}

/* Leaves the mean use of the last 100 of 150 periods in `used`. */
static void simulate(Load *a, Load *b)
{
    double sums[2] = {0, 0};

    for (int period = 0; period < 150; period++) {
        double of_a = CORES * a->threads / (a->threads + b->threads);
        a->used = MIN(demand(a), MAX(of_a, CORES - demand(b)));
        b->used = MIN(demand(b), CORES - a->used);
        for (int i = 0; i < 2; i++) {
            Load *own = i ? b : a, *other = i ? a : b;
            CpuRound round = {.used = own->used,
                              .share = own->share,
                              .least = other->used > 0 ? other->used / other->share : -1,
                              .shares = a->share + b->share,
                              .cores = CORES,
                              .is_saturated = a->used + b->used > 0.9 * CORES};
            own->limit = cpu_share_next_limit(&round, own->limit);
            sums[i] += period < 50 ? 0 : own->used / 100;
        }
    }
    a->used = sums[0];
    b->used = sums[1];
}

static void shares_count_not_threads(void **state UNUSED)
{
    Load many = {.threads = 64, .share = 100}, few = {.threads = 4, .share = 100};

    simulate(&many, &few);
    assert_true(few.used > 0.42 * CORES && many.used > 0.42 * CORES);
    few.share = 300;
    simulate(&many, &few);
    assert_true(few.used > 0.67 * CORES && many.used > 0.2 * CORES);
}

static void idle_cores_are_not_withheld(void **state UNUSED)
{
    Load busy = {.threads = 64, .share = 1}, light = {.threads = 0.01, .share = 100};

    simulate(&busy, &light);
    assert_true(busy.used > 0.75 * CORES);
    light.threads = 0;
    simulate(&busy, &light);
    assert_int_equal(busy.limit, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(shares_count_not_threads),
                                       cmocka_unit_test(idle_cores_are_not_withheld)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
