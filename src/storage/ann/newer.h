// SPDX-License-Identifier: Apache-2.0
//
// The rows of a segment that are newer than its file, as one search sees them: codes from the
// cache, and what was written since those were made. Private to this folder; one thread.
#ifndef DBASPOT_STORAGE_ANN_NEWER_H
#define DBASPOT_STORAGE_ANN_NEWER_H

#include "storage/ann/ann_int.h"
#include "storage/ann/ranked.h"

/* So many cached rows cost a search as much as one that it reads. */
#define NEWER_CACHED_PER_READ 10u

typedef struct NewerSpec {
    const Snapshot *snapshot;
    const AnnQuery *query;
    RosFile *file;
    const AnnGraph *graph;
    KeyRange whole;  /* the segment */
    KeyRange range;  /* the part of it that is searched */
    Timestamp floor; /* versions at or below it are not read */
    uint32_t rows_max;
} NewerSpec;

/* --- newer_read.c ----------------------------------------------------------------------------- */

/* Both arguments last for the call. `vector` is padded as for codes_exact_distance and may be
   overwritten; it is NULL if the row is deleted or no graph would take its value. */
typedef Status (*NewerVisit)(void *arg, Str key, float *vector);

/* Visits the rows in key order. *is_complete is false if there are more than spec->rows_max. */
Status newer_read(Ctx *ctx, Scope *scope, const NewerSpec *spec, NewerVisit visit, void *arg,
                  bool *is_complete);

/* --- newer_cache.c ---------------------------------------------------------------------------- */

typedef struct CachedRow {
    Str key;
    const void *code; /* by the graph's quantizer; NULL if it is deleted or has no distances */
    bool is_in_file;
} CachedRow;

/* All committed newer rows of a segment as of a time, in key order. */
typedef struct NewerCache {
    Timestamp ts;
    KeyRange whole;
    uint32_t count;
    const CachedRow *rows;
} NewerCache;

/* Pinned until `scope` ends; NULL if the snapshot can use none. Makes a new one if that is due, or
   answers STATUS_TO_POOL on an event loop. */
Status newer_cache_open(Ctx *ctx, Scope *scope, const NewerSpec *spec, const NewerCache **out);
/* A search had to read so many rows. */
void newer_cache_note_read(const NewerSpec *spec, uint32_t rows);

/* --- newer.c ---------------------------------------------------------------------------------- */

typedef struct NewerRows {
    ARRAY(Str) keys;         /* of the rows that were read, ascending, with those of deleted rows */
    const CachedRow *cached; /* within the range; `keys` supersede them */
    uint32_t cached_count;
    uint32_t cached_in_file_count;
    /* A heap of the live rows that have a distance, numbered through `keys` and then `cached`. */
    ARRAY(Ranked) nearest;
    ARRAY(Str) unranked; /* live rows whose distance only the executor can compute */
    bool is_complete;    /* false: there are more than NewerSpec.rows_max */
} NewerRows;

/* The vector that is searched for. */
typedef struct NewerTarget {
    const float *vector; /* from quantizer_prepare, padded as for codes_exact_distance */
    const void *code;
} NewerTarget;

/* The result lives in `scope`. */
Status newer_rows_rank(Ctx *ctx, Scope *scope, const NewerSpec *spec, NewerTarget target,
                       NewerRows *out);
/* Whether the key has a newer version, which hides the file's row. */
bool newer_rows_hide(const NewerRows *self, Str key);
/* Removes the nearest ranked row. False if none is left. */
bool newer_rows_take(NewerRows *self, Str *out);

#endif
