// SPDX-License-Identifier: Apache-2.0
//
// The manifest: what tier 5 holds. A relation that has files is cut into segments that lie side by
// side in its key space. A segment's file has the newest version, at or below `through`, of each of
// its keys that is a row: a reader at or above `through` takes from tiers 1 and 3 only what is
// newer. Everything here is immutable and counted; a change makes new objects (storage_move.c).
#ifndef DBASPOT_STORAGE_ROS_MANIFEST_H
#define DBASPOT_STORAGE_ROS_MANIFEST_H

#include "storage/ros/file.h"

/* Keys from `low` to the next segment's. The first one's `low` is empty. */
typedef struct Segment {
    Str low;
    Timestamp through;
    Timestamp since; /* of the load that made the file: who reads below it finds nothing here; 0 */
    RosFile *file;   /* NULL: no row lives here */
    bool part;       /* a load lies among the file's keys: those beyond the segment do not count */
} Segment;

/* What a reader at `ts` finds of it. */
static inline RosFile *segment_file(const Segment *segment, Timestamp ts)
{
    return segment->since <= ts ? segment->file : NULL;
}

typedef struct RosTable {
    _Atomic uint32_t references;
    Scope *scope;
    RelationId relation;
    uint32_t segments_count;  /* at least one */
    Segment *segments;        /* each has a reference on its file */
    Timestamp least_through;  /* of all */
    Timestamp loaded_ts;      /* all loads at or below it are in here, or in what came of it */
    bool unsaved;             /* tier 3's meta says less; guarded by the storage's manifest_mutex */
    _Atomic bool looked_at;   /* storage_move.c has counted its files */
    _Atomic bool just_loaded; /* the rows written before the load began may follow it */
    uint64_t rows_count;
    uint64_t bytes;
    _Atomic uint64_t *news_met; /* what the tiers above have cost its readers, in merged rows */
} RosTable;

typedef struct Manifest {
    _Atomic uint32_t references;
    uint64_t number; /* grows by one with each change */
    uint32_t tables_count;
    RosTable **tables; /* by relation id; a reference each */
} Manifest;

/* Copies the segments, takes references on their files. */
RosTable *ros_table_new(RelationId relation, const Segment *segments, uint32_t count);
RosTable *ros_table_ref(RosTable *table);
void ros_table_unref(RosTable *table);
/* A new table: `table` (NULL: nothing) with the files of `loaded` that came after `after` laid over
   it, into keys among which it has no rows. They count from `since` on, as a load does; since 0:
   for a reader at `through`; both 0: as they do in `loaded`. */
typedef struct LoadTime {
    Timestamp after;
    Timestamp through;
    Timestamp since;
} LoadTime;
RosTable *ros_table_overlay(const RosTable *table, const RosTable *loaded, LoadTime time);
/* The number of the segment that a key belongs to. */
uint32_t ros_table_find(const RosTable *table, Str key);
/* The end of a segment: the next one's `low`; false: it is the last. */
bool ros_table_high(const RosTable *table, uint32_t segment, Str *high);

/* As it lies in tier 3's meta. */
void ros_table_encode(StrBuf *out, const RosTable *table);
Status ros_table_decode(Ctx *ctx, RosStore *store, RelationId relation, Str bytes, RosTable **out);

/* Without tables. */
Manifest *manifest_new(void);
Manifest *manifest_ref(Manifest *manifest);
void manifest_unref(Manifest *manifest);
/* NULL: the relation has nothing in tier 5. */
const RosTable *manifest_table(const Manifest *manifest, RelationId relation);
/* A copy with `table` (whose reference passes) in the place of the relation's; NULL: without it. */
Manifest *manifest_replace(const Manifest *manifest, RelationId relation, RosTable *table);

/* Walks a relation's keys upwards beside its segments. Zero, then set `table`. */
typedef struct SegmentWalk {
    const RosTable *table; /* NULL: nothing was moved */
    uint32_t segment;
} SegmentWalk;

/* What is at or below it of this key is in tier 5, or gone. Keys must ascend. */
static inline Timestamp segment_walk(SegmentWalk *walk, Str key)
{
    Str high;

    if (!walk->table)
        return 0;
    while (ros_table_high(walk->table, walk->segment, &high) && str_compare(key, high) >= 0)
        walk->segment++;
    return walk->table->segments[walk->segment].through;
}

#endif
