// SPDX-License-Identifier: Apache-2.0
//
// A timer for an event loop's waits of less than a millisecond, which libuv's timers cannot
// express: a file that becomes readable when it is due. One thread.
#ifndef DBASPOT_OS_ALARM_H
#define DBASPOT_OS_ALARM_H

#include "base/base.h"

typedef struct Alarm {
    int fd; /* to be polled for reading */
} Alarm;

/* False: the process has too many files open. */
bool alarm_open(Alarm *self);
void alarm_close(Alarm *self);
/* Replaces the earlier time, also one that is due. `at_ns` is by clock_mono_ns; 0: never. */
void alarm_set(Alarm *self, int64_t at_ns);

#endif
