// SPDX-License-Identifier: Apache-2.0
//
// The system's time zone database: TZif files (RFC 8536) under DBASPOT_TZDATA_DIR. The names are
// listed at first use; a zone is read once and kept for the life of the process. Any thread.
#ifndef DBASPOT_TYPES_TZ_TZDATA_H
#define DBASPOT_TYPES_TZ_TZDATA_H

#include "types/timezone.h"

/* Ignores case. NULL if there is no such zone. */
const TimeZone *tzdata_find(Str name);
uint32_t tzdata_count(void);
/* NULL if that file is not a usable zone. REQUIRES: index < tzdata_count(). */
const TimeZone *tzdata_zone(uint32_t index);

/* An unnamed zone in one block, to be released with mem_free. NULL if the file is malformed or
   counts leap seconds. */
TimeZone *tzif_parse(Str bytes);
/* The zone that an abbreviation's zone was derived from; NULL for all others. */
const TimeZone *tzdata_abbreviation_history(const TimeZone *zone);

#endif
