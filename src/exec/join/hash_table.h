// SPDX-License-Identifier: Apache-2.0
//
// The build side of a hash join: tuples in chains behind an array of buckets. A bucket holds the
// address of its chain's first tuple and a 16-bit filter of the chain's hashes, so that most probes
// without a match touch nothing else. Workers fill buffers of their own; the buckets are made when
// all are full, by all workers at once. Where the keys are dense (key_span.h), the distance of a
// key from the least one stands for its hash, and each value has a bucket of its own. Where they
// have gaps, its rank among the keys does, so sorted keys are still found in sequence.
#ifndef DBASPOT_EXEC_JOIN_HASH_TABLE_H
#define DBASPOT_EXEC_JOIN_HASH_TABLE_H

#include "exec/exec_int.h"
#include "exec/join/key_span.h"
#include "exec/tuple.h"

typedef struct BuildTuple {
    Tuple next;
    uint64_t hash;
    uint8_t matched; /* set by any prober */
} BuildTuple;
#define BUILD_HEADER_BYTES 17

typedef struct HashTable {
    TupleLayout layout;
    _Atomic uint64_t *buckets;
    uint64_t buckets_count, mask;
    uint64_t count;      /* in the chains */
    uint64_t null_count; /* with a NULL key, in no chain */
    double probes;       /* expected */
    bool has_more_keys;  /* so that the span serves only as a filter */
    bool is_unique;      /* dense, and no chain has a second tuple */
    KeySpan span;        /* of the tuples' first key, if that was noted; else none */
    uint32_t key_field;  /* where they have it */
    bool dense;          /* a bucket for each value of the span, or for each present one */
    uint64_t *present;   /* a bit for each value of the span, set where a tuple has it; or NULL */
    uint32_t *ranks;     /* in the second case, by word of `present`: the bits set before it */
    uint32_t buffers_count;
    TupleBuffer **buffers; /* by worker; NULL where none */
    TupleBuffer **nulls;
} HashTable;

/* Links all tuples of the buffers; the buckets lie in `scope`. In the calling thread. */
Status hash_table_link(Query *query, Scope *scope, HashTable *table);
/* After one thread has linked the table, this puts each chain in the order in which it came. */
void hash_table_reverse_chains(HashTable *table);
/* What stands for the hashes of these keys in a dense table. */
void hash_table_places(const HashTable *table, const Vector *keys, uint32_t rows, uint64_t *out);

#define HASH_ADDRESS_MASK ((UINT64_C(1) << 48) - 1)

static inline uint64_t hash_table_tag(uint64_t hash)
{
    return UINT64_C(1) << (48 + (hash >> 60));
}

/* The chain that may hold the hash; NULL if none does. */
static inline Tuple hash_table_chain(const HashTable *table, uint64_t hash)
{
    uint64_t bucket =
        atomic_load_explicit(&table->buckets[hash & table->mask], memory_order_relaxed);
    uint64_t has_tag =
        -(uint64_t)((bucket & hash_table_tag(hash)) != 0); /* a branch would be mispredicted */

    return (Tuple)(uintptr_t)(bucket & HASH_ADDRESS_MASK & has_tag);
}

/* Whether a dense table has a tuple at a place from hash_table_places. */
static inline bool hash_table_has_place(const HashTable *table, uint64_t place)
{
    return table->ranks ? place != 0 : table->present[place / 64] >> place % 64 & 1;
}

static inline BuildTuple *build_tuple(Tuple tuple)
{
    return (BuildTuple *)tuple;
}

static inline bool build_tuple_is_matched(Tuple tuple)
{
    return __atomic_load_n(&build_tuple(tuple)->matched, __ATOMIC_RELAXED);
}

static inline void build_tuple_set_matched(Tuple tuple)
{
    /* A store would take the cache line from the other probers. */
    if (!build_tuple_is_matched(tuple))
        __atomic_store_n(&build_tuple(tuple)->matched, 1, __ATOMIC_RELAXED);
}

/* The same; true for exactly one of the callers. */
static inline bool build_tuple_claim_match(Tuple tuple)
{
    return !build_tuple_is_matched(tuple) &&
           !__atomic_exchange_n(&build_tuple(tuple)->matched, 1, __ATOMIC_RELAXED);
}

#endif
