// SPDX-License-Identifier: Apache-2.0
//
// The time of commits: the wall clock, except that a step of it counts only once it has lasted.
// Commit timestamps never go back, so following a clock that is wrong for a moment would leave them
// wrong for as long as the step was large. In a cluster it follows the majority's clocks. Any
// thread.
#ifndef DBASPOT_OS_STEADY_CLOCK_H
#define DBASPOT_OS_STEADY_CLOCK_H

#include "base/base.h"

/* Clocks that differ by less agree, and a smaller step is followed at once. */
#define STEADY_TOLERANCE_US INT64_C(500000)
#define STEADY_HOLD_US      INT64_C(60000000)

/* An offset is a wall time less the time since the machine started, in microseconds. */
typedef struct SteadyClock {
    _Atomic int64_t offset_us;        /* in force; 0: none yet */
    _Atomic int64_t agreed_us;        /* the cluster's; 0: none */
    _Atomic int64_t differs_since_us; /* since the machine started; 0: it does not differ */
} SteadyClock;

/* The pure rule. Returns the steady time for a reading of both clocks. */
int64_t steady_clock_read(SteadyClock *clock, int64_t wall_us, int64_t boot_us);

/* Microseconds since 1970 on the process's steady clock; a simulated clock is taken as it is. */
int64_t clock_steady_us(void);

/* Tells the process's steady clock its cluster's offset. `at_once`: it does not hold the old one.
 */
void clock_steady_agree(int64_t offset_us, bool at_once);

#endif
