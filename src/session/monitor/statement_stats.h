// SPDX-License-Identifier: Apache-2.0
//
// What pg_stat_statements shows: how often each kind of statement ran, for how long, and its rows.
// Kept in memory, by role, database and text without constants. Private to this room; any thread.
#ifndef DBASPOT_API_STATEMENT_STATS_H
#define DBASPOT_API_STATEMENT_STATS_H

#include "catalog/system_views.h"

typedef struct Session Session;
/* Of a node. */
typedef struct StatementStats StatementStats;

/* `statements_max`: the least used make room for others. */
StatementStats *statement_stats_new(uint32_t statements_max);
void statement_stats_free(StatementStats *stats);

/* Runs of one statement, and for how long. */
typedef struct StatementTally {
    uint64_t hash; /* of the text */
    Oid role, database;
    uint64_t calls, rows;
    double total_ms, least_ms, most_ms;
    double mean_ms, squares; /* of the distances from the mean: Welford's way */
} StatementTally;

/* The session's request has run a statement to its end, in so many nanoseconds. One that follows
   itself is counted by the session, until that rests. */
void statement_stats_note(Session *session, int64_t ns);
/* What the session has counted is for all to see. */
void statement_stats_tell(Session *session);

#endif
