// SPDX-License-Identifier: Apache-2.0
//
// A hash join whose build side exceeds its memory. The rows are divided into partitions by their
// hash. The first partitions stay in memory and are probed as usual; the others go to files, and
// are joined after the probe side has ended. A Bloom filter of all its keys keeps most probe
// rows without a match out of the files.
#ifndef DBASPOT_EXEC_JOIN_HASH_SPILL_H
#define DBASPOT_EXEC_JOIN_HASH_SPILL_H

#include "exec/join/key_bloom.h"
#include "exec/spill.h"

struct HashJoin;
struct KeyEval;

/* What one worker has spilled. */
typedef struct WorkerSpill {
    SpillSet build, probe;
    KeyBloom bloom;
    uint32_t resident; /* its tuples in memory belong to so many partitions */
} WorkerSpill;

typedef struct HashSpill {
    WorkerSpill *workers; /* NULL: the join cannot spill */
    _Atomic bool is_spilled;
    _Atomic uint32_t resident; /* partitions below this one are in memory; it only falls */
    bool is_replaying;         /* the probe stage gets rows from the files */
    bool has_number_marks;     /* the key is one whole number */
    TupleLayout probe_layout;
    KeyBloom bloom;     /* of all workers, once the build side is complete */
    Scope *table_scope; /* of the buckets over the partitions that are in memory */
} HashSpill;

/* --- hash_spill.c ----------------------------------------------------------------------------- */

void hash_spill_init(Query *query, struct HashJoin *self);
/* Writes the build rows of spilled partitions to their files, and removes them from `keys`. */
Status hash_spill_build_rows(Worker *worker, struct HashJoin *self, const Batch *in,
                             struct KeyEval *keys);
/* Spills half of the partitions that are in memory if the worker's tuples exceed their share. */
Status hash_spill_if_full(Worker *worker, struct HashJoin *self);
/* After the build side of a spilled join has ended. In the calling thread. */
Status hash_spill_end_build(Query *query, struct HashJoin *self);
/* Writes the probe rows that may match a spilled tuple to their files; *out has the others. */
Status hash_spill_probe_rows(Worker *worker, struct HashJoin *self, const Batch *in,
                             const struct KeyEval *keys, Batch *out);

/* --- hash_replay.c ---------------------------------------------------------------------------- */

/* The step that joins what was spilled, when the probe side has ended. */
Status hash_join_replay(Query *query, void *arg);

#endif
