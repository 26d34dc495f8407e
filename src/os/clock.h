// SPDX-License-Identifier: Apache-2.0
//
// Time: the wall clock (may jump) and a monotonic one (never goes back). A test or the simulator
// puts its own source in; everything above reads time through here. Any thread.
#ifndef DBASPOT_OS_CLOCK_H
#define DBASPOT_OS_CLOCK_H

#include "base/base.h"

/* The wall clock's value at 2000-01-01 UTC, where SQL timestamps begin. */
#define EPOCH_2000_US INT64_C(946684800000000)

/* Where time comes from. The functions may be called from any thread. */
typedef struct ClockSource {
    int64_t (*wall_us)(void *arg);
    int64_t (*mono_ns)(void *arg);
    void *arg;
} ClockSource;

/* Microseconds since 1970, UTC. */
int64_t clock_wall_us(void);
/* Nanoseconds since some moment; never goes back. */
int64_t clock_mono_ns(void);
/* Replaces the source for the whole process; NULL: the system's. It must live until replaced. */
void clock_set_source(const ClockSource *source);
bool clock_is_simulated(void);

/* The simulated twin: time stands still until it is moved. */
typedef struct SimClock {
    _Atomic int64_t wall_us;
    _Atomic int64_t mono_ns;
    ClockSource source; /* for clock_set_source */
} SimClock;

void sim_clock_init(SimClock *clock, int64_t wall_us);
void sim_clock_advance_us(SimClock *clock, int64_t us);
/* Moves the wall clock alone, as an administrator or NTP does. */
void sim_clock_jump_us(SimClock *clock, int64_t us);

/* As clock_mono_ns, but it also counts while the machine is suspended: for leases. */
int64_t clock_boot_ns(void);
/* The processor time that this process has used. */
int64_t clock_processor_ns(void);
/* The same of the calling thread. */
int64_t clock_thread_ns(void);

#endif
