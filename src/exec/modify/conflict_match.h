// SPDX-License-Identifier: Apache-2.0
//
// For INSERT … ON CONFLICT: finds the existing rows that a whole batch of proposed rows would meet.
// On shards that takes a round trip, and one for each secondary arbiter. It takes no lock.
#ifndef DBASPOT_EXEC_MODIFY_CONFLICT_MATCH_H
#define DBASPOT_EXEC_MODIFY_CONFLICT_MATCH_H

#include "exec/modify/row_writer.h"

/* In the worker's batch memory. */
typedef struct ConflictMatches {
    uint32_t met_count, new_count;
    uint32_t *met_at, *new_at; /* ascending positions of the proposed rows of each kind */
    Str *keys;                 /* of the existing rows, in the order of `met_at` */
    Batch existing;            /* those rows, if a codec was given */
} ConflictMatches;

/* False if an arbiter is an exclusion constraint or deferrable. */
bool conflict_match_is_possible(const RowWriter *writer);
/* Whether no arbiter is partial or on an expression. An update then keeps the entries of its row in
   them, unless it locks it FOR UPDATE. */
bool conflict_match_uses_keys_only(const RowWriter *writer);
/* `codec` may be NULL. For DO NOTHING, a row that would meet an earlier new one is of neither kind.
   It evaluates the expressions of all arbiters for all rows. */
Status conflict_match(RowWriter *writer, const Batch *rows, const RowCodec *codec,
                      ConflictMatches *out);

#endif
