// SPDX-License-Identifier: Apache-2.0
//
// Concurrent readers may each store a field. Any of their values is a valid one, so no lock is
// needed. See steady_clock.h.
#include "os/steady_clock.h"

#include "os/clock.h"

#include <stdlib.h>

/* Smaller changes are not stored, so that readers do not contend for the cache line. */
#define DRIFT_US 1000

static SteadyClock process_clock;

static bool agree(int64_t a_us, int64_t b_us)
{
    return llabs(a_us - b_us) <= STEADY_TOLERANCE_US;
}

int64_t steady_clock_read(SteadyClock *clock, int64_t wall_us, int64_t boot_us)
{
    int64_t own_us = wall_us - boot_us, offset_us = clock->offset_us;
    int64_t agreed_us = clock->agreed_us, since_us = clock->differs_since_us;
    int64_t wanted_us = !agreed_us || agree(own_us, agreed_us) ? own_us : agreed_us;

    if (offset_us && !agree(wanted_us, offset_us)) {
        if (!since_us)
            clock->differs_since_us = boot_us;
        if (!since_us || boot_us - since_us < STEADY_HOLD_US)
            return boot_us + offset_us;
    }
    if (since_us)
        clock->differs_since_us = 0;
    if (llabs(wanted_us - offset_us) > DRIFT_US)
        clock->offset_us = wanted_us;
    return boot_us + wanted_us;
}

int64_t clock_steady_us(void)
{
    if (clock_is_simulated())
        return clock_wall_us();
    return steady_clock_read(&process_clock, clock_wall_us(), clock_boot_ns() / 1000);
}

void clock_steady_agree(int64_t offset_us, bool at_once)
{
    process_clock.agreed_us = offset_us;
    if (at_once)
        process_clock.offset_us = offset_us;
}
