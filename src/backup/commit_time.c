// SPDX-License-Identifier: Apache-2.0
//
// Converts between commit timestamps, which count from 1970, and the SQL type timestamptz, which
// counts from 2000. See commit_time.h.
#include "backup/commit_time.h"

#include "monitor/activity.h"
#include "os/clock.h"
#include "types/datetime.h"

#include <stdio.h>
#include <stdlib.h>

/* Of every commit timestamp from 1978 to 2047; later ones have one more. */
#define DECIMAL_DIGITS 19

Timestamp commit_time_now(void)
{
    return (Timestamp)clock_wall_us() << TIMESTAMP_COUNTER_BITS;
}

static CommitTime format(Timestamp ts, bool compact)
{
    int64_t us = (int64_t)(ts >> TIMESTAMP_COUNTER_BITS);
    int seconds = (int)(us / 1000000 % 86400);
    CommitTime out;
    DateTime date;

    timestamp_split(us - EPOCH_2000_US, &date);
    snprintf(out.text, sizeof out.text,
             compact ? "%04d%02d%02dT%02d%02d%02d.%06dZ" : "%04d-%02d-%02d %02d:%02d:%02d.%06d+00",
             (int)date.year, (int)date.month, (int)date.day, seconds / 3600, seconds / 60 % 60,
             seconds % 60, (int)(us % 1000000));
    return out;
}

CommitTime commit_time_text(Timestamp ts)
{
    return format(ts, false);
}

CommitTime commit_time_compact(Timestamp ts)
{
    return format(ts, true);
}

Status commit_time_parse(Ctx *ctx, const char *text, Timestamp *out)
{
    Status st = OK;
    TypeIoContext io = {.now_us = clock_wall_us() - EPOCH_2000_US};
    size_t digits = strspn(text, "0123456789");
    int64_t us = 0;

    *out = 0;
    if (digits >= DECIMAL_DIGITS && !text[digits]) {
        *out = strtoull(text, NULL, 10);
    } else {
        TRY(timestamptz_parse(ctx, str_from(text), -1, &io, &us));
        if (us >= -EPOCH_2000_US &&
            us < (int64_t)(TIMESTAMP_MAX >> TIMESTAMP_COUNTER_BITS) - EPOCH_2000_US)
            *out = ((Timestamp)(us + EPOCH_2000_US + 1) << TIMESTAMP_COUNTER_BITS) - 1;
    }
    if (*out == 0 || *out == TIMESTAMP_MAX)
        FAIL(ctx, E_DATETIME_OVERFLOW, "timestamp out of range: \"%s\"", text);
done:
    return st;
}
