// SPDX-License-Identifier: Apache-2.0
//
// A timerfd of Linux. Setting it resets its count of expirations, so it is never read.
// See alarm.h.
#include "os/alarm.h"

#include <sys/timerfd.h>
#include <unistd.h>

bool alarm_open(Alarm *self)
{
    self->fd = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
    return self->fd >= 0;
}

void alarm_close(Alarm *self)
{
    close(self->fd);
}

void alarm_set(Alarm *self, int64_t at_ns)
{
    struct itimerspec due = {.it_value = {at_ns / 1000000000, at_ns % 1000000000}};
    int failed = timerfd_settime(self->fd, TFD_TIMER_ABSTIME, &due, NULL);

    ASSERT(!failed);
}
