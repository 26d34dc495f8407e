// SPDX-License-Identifier: Apache-2.0
//
// Arbitrary bytes as a TZif file and as a POSIX TZ string. A zone that is accepted must give a
// bounded offset for any instant.
#include "base/memory.h"
#include "types/datetime.h"
#include "types/tz/tzdata.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static void probe(const TimeZone *zone)
{
    static const int64_t instants[] = {TIMESTAMP_FIRST, -US_PER_DAY, 0, 180 * US_PER_DAY,
                                       TIMESTAMP_END};

    for (size_t i = 0; i < ARRAY_COUNT(instants); i++) {
        ASSERT(abs(timezone_offset(zone, instants[i])) < 170 * 3600);
        ASSERT(abs(timezone_offset_local(zone, instants[i])) < 170 * 3600);
        ASSERT(strlen(timezone_abbreviation_at(zone, instants[i])) <= ZONE_ABBREVIATION_MAX);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    Str text = str_make((const char *)bytes, count);
    TimeZone *zone = tzif_parse(text);
    TimeZone posix = {0};

    if (zone)
        probe(zone);
    mem_free(zone);
    if (posix_rule_parse(text, &posix.rule))
        probe(&posix);
    return 0;
}
