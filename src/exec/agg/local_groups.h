// SPDX-License-Identifier: Apache-2.0
//
// LocalGroups: one worker's pre-aggregation, for GROUP BY, DISTINCT arguments and set operations.
// Rows go into a hash table while that pays. When the table outgrows the cache without reducing
// the rows, or outgrows the memory, it takes no more groups. Rows of other groups are then diverted
// to partitions, which agg_parts.h brings together with the tables. One thread at a time.
#ifndef DBASPOT_EXEC_AGG_LOCAL_GROUPS_H
#define DBASPOT_EXEC_AGG_LOCAL_GROUPS_H

#include "exec/agg/row_parts.h"

typedef enum LocalMode {
    LOCAL_OPEN,     /* the owner finds and adds groups in the table */
    LOCAL_BYPASSED, /* most rows made a new group; the table opens again if keys turn out to repeat
                     */
    LOCAL_FULL,     /* the table has no memory for new groups */
    LOCAL_SEALED,   /* all rows are diverted, also those of the table's groups */
} LocalMode;

typedef struct LocalGroups {
    AggTable *table;
    const RowShape *shape;     /* of diverted rows; NULL: the table stays open */
    const Scope *states_scope; /* of states that grow with each row; NULL: there are none */
    uint64_t keys_expected;    /* by the planner; 0: unknown */
    LocalMode mode;
    RowParts *rows;      /* NULL: none were diverted */
    uint64_t rows_taken; /* by the open table */
    /* Private: */
    uint64_t sampled_rows, sampled_groups; /* the counts when the current sample began */
    uint64_t rows_sketched;
    uint8_t *sketch; /* HyperLogLog of the keys since the bypass; NULL: there was no bypass */
    uint32_t batches_unprobed;
} LocalGroups;

/* Rows of a batch whose group the closed table has, and the tuple of each: tuples[i] of rows[i]. */
typedef struct KeptRows {
    uint32_t count;
    uint32_t rows[BATCH_ROWS_MAX];
    Tuple *tuples; /* the caller's, with room for a batch */
} KeptRows;

/* Sets the planner's estimate of the groups that this worker will see. */
void local_groups_expect(LocalGroups *self, uint64_t keys);
/* Whether the table or its growing states have passed the worker's share of work_mem. */
bool local_groups_is_crowded(const Query *query, const LocalGroups *self);
/* To be called after the open table has taken `rows` rows. May close it. */
void local_groups_review(const Query *query, LocalGroups *self, uint32_t rows);
/* Takes a batch of the shape's columns while the table is not open. The caller must aggregate the
   rows that are left in *kept. */
Status local_groups_divert(Worker *worker, LocalGroups *self, const Batch *batch, KeptRows *kept);
/* For rows that are only keys: finds or adds their groups while the table is open, and diverts them
   otherwise. Sets kept->count and kept->tuples. */
Status local_groups_take(Worker *worker, LocalGroups *self, const Batch *keys, KeptRows *kept);
/* The memory that is left for diverted rows. */
size_t local_groups_room(const Query *query, const LocalGroups *self);

#endif
