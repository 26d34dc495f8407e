// SPDX-License-Identifier: Apache-2.0
//
// What storage knows of a relation (a table's rows, or an index): an id and the row schemas. The
// catalog builds it; storage only reads it. Keys are order-preserving bytes (types/key.h); rows are
// compact binary (storage/row.h). Immutable once made; any thread.
#ifndef DBASPOT_STORAGE_RELATION_H
#define DBASPOT_STORAGE_RELATION_H

#include "types/datum.h"

/* Hybrid logical time: microseconds since 1970 in the upper 48+ bits' worth, strictly increasing.
 */
typedef uint64_t Timestamp;
#define TIMESTAMP_MAX          UINT64_MAX
/* A timestamp is microseconds << this, plus a counter of commits in one microsecond. */
#define TIMESTAMP_COUNTER_BITS 12

/* Names a set of keys on this node; never used again after a drop. 0 is invalid. Ids below
   RELATION_ID_USER_MIN are the system's (see below). */
typedef uint32_t RelationId;
#define RELATION_CATALOG        1u
#define RELATION_SEQUENCES      2u
#define RELATION_CATALOG_NAMES  3u
#define RELATION_TEMPORARY      4u
#define RELATION_PREPARED       5u
#define RELATION_LOADS          6u /* storage's notes in the log */
#define RELATION_DROPS          7u /* likewise; a key is the RelationId that the commit drops */
#define RELATION_TIMELINE       8u
#define RELATION_LARGE_OBJECTS  12u /* these two: catalog/large/large_object.h */
#define RELATION_LARGE_PAGES    13u
#define RELATION_HOT_KEYS       16u /* spot/spot.h */
#define RELATION_SHARD_MAP      20u /* these five are described in shard/README.md */
#define RELATION_SHARD_STATE    21u
#define RELATION_SHARD_OUTCOMES 22u
#define RELATION_SHARD_PIECES   23u
#define RELATION_SHARD_PREPARES 24u
#define RELATION_JOURNAL        25u /* these three are described in stream/README.md */
#define RELATION_SLOTS          26u
#define RELATION_PROGRESS       27u
#define RELATION_SYNC           28u /* these two: catalog/sync/versions.h */
#define RELATION_HINTS          29u
#define RELATION_AUDIT          40u /* txn/journal/audit.h */
#define RELATION_COMPLIANCE     41u /* whether the database is audited; requests to erase */
#define RELATION_EVENTS         45u /* monitor/events.h */
#define RELATION_FOLLOWED       46u /* shard/follow/follow.h */
#define RELATION_ID_USER_MIN    1000u
/* Set in the id of a relation whose rows are in shards, not in this storage. */
#define RELATION_SHARDED_BIT    0x80000000u
/* Set in the id of the relation that holds another's large values (overflow/overflow.h). */
#define RELATION_OVERFLOW_BIT   0x40000000u

static inline bool relation_can_overflow(RelationId relation)
{
    return relation >= RELATION_ID_USER_MIN && relation < RELATION_OVERFLOW_BIT;
}

static inline bool relation_is_sharded(RelationId relation)
{
    return UNLIKELY(relation & RELATION_SHARDED_BIT);
}

/* Keys in [low, high): an empty low is the start; has_high false = to the end. */
typedef struct KeyRange {
    Str low;
    Str high;
    bool has_high;
} KeyRange;

typedef struct RowColumn {
    uint32_t column_id; /* stable through renames and drops */
    SqlType type;
    /* The value for rows written before the column existed (ADD COLUMN … DEFAULT); NULL mostly. */
    Datum missing;
    bool is_unread; /* in a plan's copy: a large value may come as OVERFLOW_PLACEHOLDER */
} RowColumn;

/* One shape of row. A row carries the version of the schema that wrote it. */
typedef struct RowSchema {
    uint16_t version;
    uint32_t columns_count;
    const RowColumn *columns;
} RowSchema;

typedef struct Relation {
    RelationId id;
    /* Schemas by version, oldest first; the last one is current: positions in a scan's column list
       are positions in it. Older rows are read through their own schema, columns matched by id. */
    const RowSchema *const *schemas;
    uint32_t schemas_count;
} Relation;

static inline const RowSchema *relation_schema(const Relation *relation)
{
    return relation->schemas[relation->schemas_count - 1];
}

#endif
