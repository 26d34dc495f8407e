// SPDX-License-Identifier: Apache-2.0
//
// A correlated subquery over sharded tables would take a round trip or more for each outer row.
// Instead it is rehearsed for the next rows, whose reads are then fetched together
// (storage/sharded/read_ahead.h). Rehearsals end once the coordinator has copies of those tables
// (shard/coord/piece_copies.h). Belongs to one worker.
#ifndef DBASPOT_EXEC_JOIN_LOOK_AHEAD_H
#define DBASPOT_EXEC_JOIN_LOOK_AHEAD_H

#include "exec/exec_int.h"

/* Zeros to begin with. */
typedef struct LookAhead {
    enum { LOOK_UNDECIDED, LOOK_WORTHWHILE, LOOK_NEVER } verdict;
    Scope *scope;
    struct ReadAhead *cache; /* for the rows before `end_row`; NULL: none */
    ExecEnv *env;
    uint32_t end_row, window_rows;
    ARRAY(RelationId) relations; /* the sharded tables and indexes that the plan reads */
    bool has_other_relations;    /* it reads further indexes */
    uint32_t rehearsals;         /* more than one if some reads depend on others */
} LookAhead;

/* Before each run, for the rows of a batch in order from the first. Sets the run's `env`. */
Status look_ahead_prepare(Worker *worker, LookAhead *self, NestedRun *run);
/* For a result that outlives the run for one row, and so must not come from a rehearsal's data. */
const ExecEnv *look_ahead_real_env(const Query *query);

#endif
