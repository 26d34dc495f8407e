// SPDX-License-Identifier: Apache-2.0
//
// POSIX TZ strings such as "CET-1CEST,M3.5.0,M10.5.0/3", with the extensions of RFC 8536 and
// PostgreSQL's lenient abbreviations. They are zone names in SQL and the footers of TZif files. Any
// thread.
#ifndef DBASPOT_TYPES_TZ_POSIX_RULE_H
#define DBASPOT_TYPES_TZ_POSIX_RULE_H

#include "base/str.h"

#define ZONE_ABBREVIATION_MAX 10

/* The local time type in force from an instant on. */
typedef struct ZoneTransition {
    int64_t at_s;     /* seconds since 2000-01-01 UTC */
    int32_t offset_s; /* east of UTC */
    bool is_dst;
    char abbreviation[ZONE_ABBREVIATION_MAX + 1];
} ZoneTransition;

typedef struct PosixDate {
    char form; /* 'M': month.week.weekday; 'J': day 1..365 without leap days; 0: day 0..365 */
    int32_t month, week, day;
    int32_t time_s; /* local time */
} PosixDate;

typedef struct PosixRule {
    bool has_dst;
    ZoneTransition standard, daylight; /* at_s is unused */
    PosixDate dst_start, dst_end;
} PosixRule;

/* The time type at an instant, and when it next changes (INT64_MAX: never). */
typedef struct ZonePeriod {
    const ZoneTransition *type;
    int64_t end_s;
} ZonePeriod;

/* False if the text is malformed. */
bool posix_rule_parse(Str text, PosixRule *out);
ZonePeriod posix_rule_period(const PosixRule *rule, int64_t at_s);

#endif
