// SPDX-License-Identifier: Apache-2.0
//
// Maps the keys of a sharded relation to slots of the hash ring. The mapping is part of the disk
// format. Integers of all widths hash alike, so that tables keyed by them can be colocated.
// Pure functions.
#ifndef DBASPOT_STORAGE_SHARDED_SHARD_KEY_H
#define DBASPOT_STORAGE_SHARDED_SHARD_KEY_H

#include "base/bytes.h"
#include "storage/relation.h"
#include "types/key.h"

#define SHARD_SLOT_BITS       16
#define SHARD_SLOTS           (1u << SHARD_SLOT_BITS)
#define SHARDS_MAX            1024u
#define SHARD_REPLICAS_MAX    9u
/* An index's columns, then those of its table's key. */
#define SHARD_KEY_COLUMNS_MAX 64u

typedef struct ShardKey {
    uint32_t columns_count; /* leading columns of the key; 0: the whole key is hashed as bytes */
    KeyColumn columns[SHARD_KEY_COLUMNS_MAX];
    uint32_t hashed_count; /* 0: the last column is a row id whose low bits are the slot */
    uint8_t hashed[SHARD_KEY_COLUMNS_MAX]; /* positions in `columns` */
} ShardKey;

#define SHARD_REGIONS_BYTES 128u

/* Where the copies of a shard may be. Unused bytes are zeros, so that memcmp compares. */
typedef struct ShardPolicy {
    uint32_t replicas;
    /* Separated by blanks; leaders belong in the first. Empty: anywhere. */
    char regions[SHARD_REGIONS_BYTES];
    uint32_t is_log; /* only in the set table: these sets are commit logs, and take no shards */
} ShardPolicy;

static inline bool shard_policy_equal(const ShardPolicy *a, const ShardPolicy *b)
{
    return memcmp(a, b, sizeof *a) == 0;
}

/* How a relation should be distributed. */
typedef struct ShardSpec {
    ShardKey key;
    uint32_t shards; /* 0: as many as the cluster's size asks for */
    ShardPolicy policy;
    uint32_t database; /* that it follows if that is placed; 0: its options say where it is */
} ShardSpec;

uint32_t shard_key_slot(Scope *scratch, const ShardKey *spec, Str key);
/* The same for a shard key of one integer that is not NULL. */
uint32_t shard_key_slot_of_integer(int64_t value);
/* True if all keys of the range have the same slot. */
bool shard_key_range_slot(Scope *scratch, const ShardKey *spec, KeyRange range, uint32_t *out);
/* Whether equal values of the two types have the same slot. */
bool shard_key_types_match(SqlType a, SqlType b);

void shard_spec_encode(StrBuf *out, const ShardSpec *spec);
void shard_spec_decode(ByteReader *reader, ShardSpec *out);

void shard_policy_encode(StrBuf *out, const ShardPolicy *policy);
void shard_policy_decode(ByteReader *reader, ShardPolicy *out);

#endif
