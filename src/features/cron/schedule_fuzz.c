// SPDX-License-Identifier: Apache-2.0
//
// Arbitrary text as a schedule. It is refused, or its next time is the same from any moment before
// that time.

#include "features/cron/schedule.h"
#include "types/datetime.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    const int64_t start = (int64_t)count * 37 * US_PER_HOUR;
    TimeZone space;
    const TimeZone *zone = timezone_lookup(STR("EST5EDT,M3.2.0,M11.1.0"), &space);
    Schedule schedule;
    Ctx ctx;

    ctx_init(&ctx);
    if (schedule_parse(&ctx, str_make((const char *)bytes, count), &schedule) == OK &&
        !schedule.is_at_start && !schedule.seconds) {
        int64_t next = schedule_next(&schedule, start, zone);

        ASSERT(next > start);
        if (timestamp_is_finite(next))
            ASSERT(schedule_next(&schedule, start + (next - start) / 2, zone) == next);
    }
    ctx_free(&ctx);
    return 0;
}
