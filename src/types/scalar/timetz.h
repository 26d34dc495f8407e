// SPDX-License-Identifier: Apache-2.0
//
// time with time zone. A value is 12 bytes whose memcmp order is the type's: the time in UTC, then
// the offset west of UTC, both biased and big-endian. Any thread.
#ifndef DBASPOT_TYPES_SCALAR_TIMETZ_H
#define DBASPOT_TYPES_SCALAR_TIMETZ_H

#include "types/datetime.h"

/* Offsets are below 16 hours. */
#define TIMETZ_OFFSET_END (16 * 3600)

typedef struct TimeTz {
    int64_t time;     /* local */
    int32_t offset_s; /* east of UTC */
} TimeTz;

StrView timetz_pack(TimeTz value);
TimeTz timetz_unpack(Str bytes);
void timetz_round(StrView *value, int32_t typmod);

#endif
