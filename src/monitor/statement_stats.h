// SPDX-License-Identifier: Apache-2.0
//
// What pg_stat_statements shows: how often each kind of statement ran, for how long, and its rows.
// Kept in memory, by role, database and text without constants. Any thread.
#ifndef DBASPOT_API_STATEMENT_STATS_H
#define DBASPOT_API_STATEMENT_STATS_H

#include "monitor/activity.h"

/* Of a node. */
typedef struct StatementStats StatementStats;

/* `statements_max`: the least used make room for others. */
StatementStats *statement_stats_new(uint32_t statements_max);
void statement_stats_free(StatementStats *stats);

/* Runs of one statement, and for how long. */
typedef struct StatementTally {
    uint64_t hash; /* of the text */
    Oid role, database;
    bool is_nested; /* it ran inside a routine */
    uint64_t calls, rows;
    uint64_t temp_read_bytes, temp_written_bytes;
    double total_ms, least_ms, most_ms;
    double mean_ms, squares; /* of the distances from the mean: Welford's way */
} StatementTally;

/* Counts one run of a statement. One that follows itself is counted in `tally`, which is the
   session's own, until statement_stats_tell. */
void statement_stats_note(StatementStats *stats, StatementTally *tally, const StatementTally *run,
                          Str text);
/* Counts one run, or with `is_plan` one planning of the statement, for all to see at once. */
void statement_stats_add(StatementStats *stats, const StatementTally *run, bool is_plan, Str text);
/* What the session has counted is for all to see. */
void statement_stats_tell(StatementStats *stats, StatementTally *tally);
/* The rows of pg_stat_statements. */
Status statement_stats_write(Ctx *ctx, StatementStats *stats, const Observer *asks,
                             RowWriter *writer);
/* The row of pg_stat_statements_info. */
void statement_stats_write_info(StatementStats *stats, RowWriter *writer);

/* Which statements are meant. A field that is 0 matches all. */
typedef struct StatementFilter {
    Oid role, database;
    uint64_t hash;
} StatementFilter;

void statement_stats_reset(StatementStats *stats, StatementFilter filter);

#endif
