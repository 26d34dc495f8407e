// SPDX-License-Identifier: Apache-2.0
//
// The build side of a dense hash table with unique keys, as columns that have a value for each
// bucket (a perfect hash join). A probe then reads neither buckets nor tuples: it passes the
// columns on as dictionary vectors, indexed by its keys' places. They are made by one of the
// probing workers, once the matches so far would have paid for the copy.
#ifndef DBASPOT_EXEC_JOIN_HASH_COLUMNS_H
#define DBASPOT_EXEC_JOIN_HASH_COLUMNS_H

#include "exec/exec_int.h"

struct HashJoin;

typedef struct HashColumns {
    _Atomic uint64_t matches;
    _Atomic bool is_tried;
    _Atomic(const Vector *) vectors; /* flat; NULL until they are complete */
} HashColumns;

/* Counts the matches of one batch, and makes the columns if they are due and have room. */
Status hash_columns_note_matches(Worker *worker, struct HashJoin *join, uint32_t count);

#endif
