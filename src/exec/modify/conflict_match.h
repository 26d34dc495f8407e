// SPDX-License-Identifier: Apache-2.0
//
// For INSERT … ON CONFLICT on a sharded table: finds the existing rows that a whole batch of
// proposed rows would meet, with one or two round trips. It takes no lock.
#ifndef DBASPOT_EXEC_MODIFY_CONFLICT_MATCH_H
#define DBASPOT_EXEC_MODIFY_CONFLICT_MATCH_H

#include "exec/modify/row_writer.h"

/* In the worker's batch memory. */
typedef struct ConflictMatches {
    uint32_t met_count, new_count;
    uint32_t *met_at, *new_at; /* ascending positions of the proposed rows of each kind */
    Str *keys, *rows;          /* of the existing rows, in the order of `met_at` */
} ConflictMatches;

/* The index in which the rows can be looked up. NULL if DO UPDATE has several arbiters. */
const Index *conflict_match_index(const RowWriter *writer);
/* REQUIRES: row_shards_may_try. */
Status conflict_match(RowWriter *writer, const Index *index, const Batch *rows,
                      ConflictMatches *out);

#endif
