// SPDX-License-Identifier: Apache-2.0
//
// Time zones: those of the system's tzdata, POSIX TZ strings, fixed offsets and PostgreSQL's
// abbreviations. A zone never changes once it is made. Any thread.
#ifndef DBASPOT_TYPES_TIMEZONE_H
#define DBASPOT_TYPES_TIMEZONE_H

#include "types/tz/posix_rule.h"

typedef struct TimeZone {
    const char *name;                  /* NULL for a zone in a caller's `space` */
    const ZoneTransition *transitions; /* ascending; [0].at_s is INT64_MIN */
    uint32_t count;
    PosixRule rule; /* in force from the last transition on */
} TimeZone;

const TimeZone *timezone_utc(void);
/* By IANA name (case ignored) or POSIX TZ string ("UTC+3" and "+3:00" are west of Greenwich), which
   is built in `space`. NULL if there is no such zone. */
const TimeZone *timezone_lookup(Str name, TimeZone *space);
/* A fixed offset east of UTC, built in `space`. */
const TimeZone *timezone_at_offset(int32_t offset_s, TimeZone *space);
/* The zone of a TimeZone setting, kept for the life of the process: as timezone_lookup, or a number
   of hours east, or "INTERVAL '...'". NULL if there is no such zone. */
const TimeZone *timezone_find(Str name);
/* As timezone_find for an offset, named as PostgreSQL does: "<+02>-02". */
const TimeZone *timezone_fixed(int32_t offset_s);
/* As SHOW timezone prints it. */
const char *timezone_name(const TimeZone *zone);

/* Seconds east of UTC at an instant (microseconds since 2000-01-01 UTC). NULL zone: UTC. */
int32_t timezone_offset(const TimeZone *zone, int64_t utc_us);
/* True if the zone has one offset for all times. */
bool timezone_is_fixed(const TimeZone *zone);
/* Offset of a local time; in a gap the time before it counts on, an ambiguous time is the later one
   (standard time), as in PostgreSQL. */
int32_t timezone_offset_local(const TimeZone *zone, int64_t local_us);
/* True if daylight saving time is in force. */
bool timezone_is_dst(const TimeZone *zone, int64_t utc_us);

/* "CEST", "+03"; lives as long as the zone. */
const char *timezone_abbreviation_at(const TimeZone *zone, int64_t utc_us);

/* An abbreviation of PostgreSQL's default set ("PST", "MSK"; case ignored) as a zone, which is not
   fixed if the abbreviation's meaning has changed over time. NULL if there is none. */
const TimeZone *timezone_abbreviation(Str name);
/* All of them in turn; NULL past the last. */
const TimeZone *timezone_abbreviation_row(uint32_t index);

#endif
