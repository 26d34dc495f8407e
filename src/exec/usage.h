// SPDX-License-Identifier: Apache-2.0
//
// Cumulative usage counters of tables, indexes and databases, behind the pg_stat_* views. They are
// kept in memory, per node, and include work that was rolled back. Sessions are spread over shards
// with a mutex each. Any thread.
#ifndef DBASPOT_EXEC_USAGE_H
#define DBASPOT_EXEC_USAGE_H

#include "catalog/catalog.h"

/* From USAGE_SEQ_SCANS on, in the order of the columns of dbaspot.usage. */
typedef enum UsageCounter {
    USAGE_CALLS,
    USAGE_CALL_NS,
    USAGE_CALL_SELF_NS, /* without the calls that it makes */
    USAGE_SEQ_SCANS,
    USAGE_SEQ_ROWS,
    USAGE_INDEX_SCANS,
    USAGE_INDEX_ROWS,
    USAGE_INSERTED,
    USAGE_UPDATED,
    USAGE_DELETED,
    USAGE_VACUUMS,
    USAGE_ANALYZES,
    USAGE_AUTO_ANALYZES,
    USAGE_COMMITS,
    USAGE_ROLLBACKS,
    USAGE_DEADLOCKS,
    USAGE_SESSIONS,
    USAGE_CHECKPOINTS,
    USAGE_TEMP_FILES,
    USAGE_TEMP_BYTES,
    /* Timestamps, of which the latest is kept. */
    USAGE_LAST_VACUUM,
    USAGE_LAST_ANALYZE,
    USAGE_LAST_AUTO_ANALYZE,
    USAGE_LAST_RESET,
    USAGE_COUNTERS
} UsageCounter;

typedef struct UsageStats UsageStats;

/* Where one session counts. */
typedef struct UsageHandle {
    struct UsageShard *shard;
    struct UsageEntry *database;
    struct UsageTransaction *transaction; /* what its current transaction has counted */
} UsageHandle;

/* Lives as long as `scope`. */
UsageStats *usage_stats_new(Scope *scope);
/* The handle is valid as long as `scope`. */
UsageHandle usage_open(UsageStats *stats, Scope *scope, Oid database);
/* Counts for the object (0: none) and for the database. A NULL `usage` counts nothing. */
void usage_add(const UsageHandle *usage, Oid object, UsageCounter counter, uint64_t amount);
/* Counts index reads and the end of their transaction under one lock. */
void usage_end_transaction(const UsageHandle *usage, bool committed, Oid index, uint64_t scans,
                           uint64_t rows);
/* Once there are many entries, forgets those of objects that are no longer in the catalog. */
void usage_prune(const UsageHandle *usage, const Catalog *catalog);
void usage_read(UsageStats *stats, Oid object, uint64_t out[USAGE_COUNTERS]);
/* The part of the handle's current transaction. REQUIRES: counter <= USAGE_DELETED. */
uint64_t usage_read_transaction(const UsageHandle *usage, Oid object, UsageCounter counter);
/* Zeroes the counters of one object of the database; for 0, of all and of the database itself. */
void usage_reset(UsageStats *stats, Oid database, Oid object);

#endif
