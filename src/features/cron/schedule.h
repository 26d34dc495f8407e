// SPDX-License-Identifier: Apache-2.0
//
// Schedules as pg_cron writes them: the five fields of crontab(5), a name such as @daily, or an
// interval of seconds. Any thread.
#ifndef DBASPOT_FEATURES_CRON_SCHEDULE_H
#define DBASPOT_FEATURES_CRON_SCHEDULE_H

#include "types/timezone.h"

typedef enum ScheduleField {
    SCHEDULE_MINUTE,
    SCHEDULE_HOUR,
    SCHEDULE_DAY,
    SCHEDULE_MONTH,
    SCHEDULE_WEEKDAY,
    SCHEDULE_FIELDS
} ScheduleField;

typedef struct Schedule {
    bool is_at_start;                 /* @reboot */
    int32_t seconds;                  /* between runs; 0: the fields apply */
    uint64_t values[SCHEDULE_FIELDS]; /* a bit for each; day 0 is the last one of the month */
    bool has_star[SCHEDULE_FIELDS];   /* the field starts with one */
} Schedule;

/* 22023 if the text is no schedule. */
Status schedule_parse(Ctx *ctx, Str text, Schedule *out);
/* Its first time after `after`, both as timestamptz; infinity if there is none.
   REQUIRES: not is_at_start. */
int64_t schedule_next(const Schedule *schedule, int64_t after, const TimeZone *zone);

#endif
