// SPDX-License-Identifier: Apache-2.0
//
// The buckets of time_bucket with its default origin, one time at a time. `zone` is NULL for a time
// that is bucketed as it stands. Private to this folder; any thread.
#ifndef DBASPOT_FUNC_ANALYTICS_TIME_BUCKET_H
#define DBASPOT_FUNC_ANALYTICS_TIME_BUCKET_H

#include "types/datetime.h"

/* Moves a finite time back to the start of its bucket. */
Status time_bucket_find(Ctx *ctx, Interval width, const TimeZone *zone, int64_t *at);
/* Moves the start of a bucket on to that of the next. */
Status time_bucket_step(Ctx *ctx, Interval width, const TimeZone *zone, int64_t *at);
Status integer_bucket_find(Ctx *ctx, int64_t width, int64_t *value);

#endif
