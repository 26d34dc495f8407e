// SPDX-License-Identifier: Apache-2.0
//
// A hash join whose build side exceeds its memory. The rows are divided into partitions by their
// hash. The first partitions stay in memory and are probed as usual; the others go to files, and
// are joined after the probe side has ended. A Bloom filter of the spilled keys keeps most probe
// rows without a match out of the files.
#ifndef DBASPOT_EXEC_JOIN_HASH_SPILL_H
#define DBASPOT_EXEC_JOIN_HASH_SPILL_H

#include "exec/spill.h"

struct HashJoin;
struct KeyEval;

typedef struct HashBloom {
    uint64_t *words;
    uint64_t mask; /* of a word's index */
} HashBloom;

/* What one worker has spilled. */
typedef struct WorkerSpill {
    SpillSet build, probe;
    HashBloom bloom;
    uint32_t resident; /* its tuples in memory belong to so many partitions */
} WorkerSpill;

typedef struct HashSpill {
    WorkerSpill *workers; /* NULL: the join cannot spill */
    _Atomic bool is_spilled;
    _Atomic uint32_t resident; /* partitions below this one are in memory; it only falls */
    bool is_replaying;         /* the probe stage gets rows from the files */
    TupleLayout probe_layout;
    HashBloom bloom;    /* of all workers, once the build side is complete */
    Scope *table_scope; /* of the buckets over the partitions that are in memory */
} HashSpill;

static inline uint64_t hash_bloom_bits(uint64_t hash)
{
    return UINT64_C(1) << (hash >> 46 & 63) | UINT64_C(1) << (hash >> 52 & 63) |
           UINT64_C(1) << (hash >> 58);
}

static inline bool hash_bloom_may_have(const HashBloom *bloom, uint64_t hash)
{
    uint64_t bits = hash_bloom_bits(hash);

    return (bloom->words[hash & bloom->mask] & bits) == bits;
}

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
