// SPDX-License-Identifier: Apache-2.0
//
// AggTable: distinct keys, each with room for states: GROUP BY, DISTINCT, set operations. Open
// addressing with linear probing; a slot holds a tuple's address and 16 bits of its hash. Found or
// inserted a batch at a time. A table can adopt another one's tuples, which then stay where they
// are. One thread at a time.
#ifndef DBASPOT_EXEC_AGG_AGG_TABLE_H
#define DBASPOT_EXEC_AGG_AGG_TABLE_H

#include "exec/tuple.h"

#define AGG_PARTS 256

typedef struct AggTable {
    TupleLayout layout; /* header: the 8-byte hash; extra: the states, zeroed in a new tuple */
    TupleBuffer tuples; /* its own */
    Tuple *adopted;
    uint64_t adopted_count, adopted_max;
    uint32_t parts[AGG_PARTS]; /* own tuples by agg_part */
    uint32_t states_bytes;
    uint64_t *slots;
    uint64_t mask;
    Scope *slots_scope;     /* of many slots: given back when they grow */
    uint64_t keys_expected; /* if there are many; 0: who knows */
    /* Once the tuples are many, each further chunk holds those of one part. A merge then reads them
       in sequence, but they are no longer in the order of their arrival. */
    bool separates_parts;
    TupleChunk **open_chunks;     /* by part; NULL: not yet */
    const TupleChunk *last_mixed; /* the last chunk before those */
    /* of a batch */
    uint64_t *hashes;
    uint64_t *at;
    uint32_t *rows, *fresh, *rejected;
    uint32_t batch_rows; /* room in these */
    uint32_t fresh_count;
    Tuple *found;             /* of agg_table_add */
    VectorBuffer *buffers;    /* of agg_table_adopt */
    struct AggDirect *direct; /* of agg_table_find_direct */
} AggTable;

/* Hashes fall into parts by bits that slots do not use. */
static inline uint32_t agg_part(uint64_t hash)
{
    return (uint32_t)(hash >> 40) % AGG_PARTS;
}

/* `types`: the keys. Memory is charged to `scope`. */
AggTable *agg_table_new(Scope *scope, const SqlType *types, uint32_t keys_count,
                        uint32_t states_bytes);
/* tuples[row] for each row of the batch, whose first columns are the keys. NULLs are equal.
   `hashes` NULL: they are computed. */
Status agg_table_find(Ctx *ctx, AggTable *table, const Batch *keys, const uint64_t *hashes,
                      Tuple *tuples);
/* The same for a batch of only the keys, faster for runs and integers. It may keep `bytes_max`
   more; `scope` is for the batch. */
Status agg_table_find_direct(Ctx *ctx, Scope *scope, AggTable *table, const Batch *keys,
                             size_t bytes_max, Tuple *tuples);
/* Whether that function finds the groups in an array. */
bool agg_table_is_direct(const AggTable *table);
/* As agg_table_find, for integer keys without NULLs that come in order. Nothing is hashed, so the
   table can only be scanned. */
Status agg_table_find_sorted(Ctx *ctx, AggTable *table, const Batch *keys, Tuple *tuples);
/* As agg_table_find, but nothing is added: NULL for a key that is not there. */
void agg_table_lookup(AggTable *table, const Batch *keys, const uint64_t *hashes, Tuple *tuples);
/* Adds the keys that are not there. */
Status agg_table_add(Ctx *ctx, AggTable *table, const Batch *keys);
/* The same; their rows into added[0..*count), in order. */
Status agg_table_add_new(Ctx *ctx, AggTable *table, const Batch *keys, uint32_t *added,
                         uint32_t *count);

/* Room in the slots for `rows` more keys, so that they need not grow step by step. */
Status agg_table_reserve(Ctx *ctx, AggTable *table, uint64_t rows);
/* Room for `rows` tuples to be adopted. */
Status agg_table_expect(Ctx *ctx, AggTable *table, uint64_t rows);
/* Takes in tuples of a table with the same layout, which must outlive this one: found[i] is
   tuples[i], or what was there with its key. REQUIRES: rows <= BATCH_ROWS_MAX, within what was
   expected. */
Status agg_table_adopt(Ctx *ctx, AggTable *table, Tuple *tuples, uint32_t rows, Tuple *found);

/* Gives back what only finding keys needs. */
void agg_table_seal(AggTable *table);

static inline uint64_t agg_table_count(const AggTable *table)
{
    return table->adopted_count + table->tuples.count;
}

/* A table's tuples, one after the other. */
typedef struct AggScan {
    const AggTable *table;
    uint64_t adopted;
    const TupleChunk *chunk;
    uint32_t at;
} AggScan;

static inline AggScan agg_scan(const AggTable *table)
{
    return (AggScan){.table = table, .chunk = table->tuples.first};
}

/* How many, up to `rows_max`; 0 at the end. */
uint32_t agg_scan_next(AggScan *scan, Tuple *out, uint32_t rows_max);

static inline uint64_t agg_tuple_hash(const uint8_t *tuple)
{
    uint64_t hash;

    memcpy(&hash, tuple, sizeof hash);
    return hash;
}

static inline void *agg_tuple_states(const AggTable *table, Tuple tuple)
{
    return tuple + table->layout.extra_at;
}

static inline void agg_clear_states(uint8_t *states, uint32_t bytes)
{
    if (bytes >= 16 && bytes <= 32) { /* two stores instead of a call */
        memset(states, 0, 16);
        memset(states + bytes - 16, 0, 16);
    } else if (bytes) {
        memset(states, 0, bytes);
    }
}

/* Hashes of the first `columns` columns of a batch. */
void batch_hash(const Batch *batch, uint32_t columns, uint64_t *hashes);

#endif
