// SPDX-License-Identifier: Apache-2.0
//
// Commit timestamps as users read and write them: a time in UTC with microseconds, or the number
// itself, which also tells the commits of one microsecond apart. Any thread.
#ifndef DBASPOT_BACKUP_COMMIT_TIME_H
#define DBASPOT_BACKUP_COMMIT_TIME_H

#include "storage/relation.h"

typedef struct CommitTime {
    char text[96];
} CommitTime;

Timestamp commit_time_now(void);
/* "2026-01-31 12:00:00.000000+00" */
CommitTime commit_time_text(Timestamp ts);
/* "20260131T120000.000000Z" */
CommitTime commit_time_compact(Timestamp ts);
/* A commit timestamp in decimal, or a timestamptz (UTC unless it names a zone), which includes all
   commits of its microsecond. */
Status commit_time_parse(Ctx *ctx, const char *text, Timestamp *out);

#endif
