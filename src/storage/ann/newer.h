// SPDX-License-Identifier: Apache-2.0
//
// The rows of a segment that are newer than its file, as one search sees them. Private to this
// folder; one thread.
#ifndef DBASPOT_STORAGE_ANN_NEWER_H
#define DBASPOT_STORAGE_ANN_NEWER_H

#include "storage/ann/ann_int.h"

typedef struct RankedKey {
    float distance;
    uint32_t at; /* in NewerRows.keys */
} RankedKey;

typedef struct NewerRows {
    ARRAY(Str) keys;          /* ascending, with those of deleted rows */
    ARRAY(RankedKey) nearest; /* a heap of the live rows that have a distance */
    ARRAY(Str) unranked;      /* the other live rows, which the executor must see */
    bool is_complete;         /* false: there are more than NewerSpec.rows_max */
} NewerRows;

typedef struct NewerSpec {
    const Snapshot *snapshot;
    const AnnQuery *query;
    const float *target; /* from quantizer_prepare, padded as for codes_exact_distance */
    KeyRange range;
    Timestamp floor; /* of the file */
    uint32_t rows_max;
} NewerSpec;

/* Reads each row once. The result lives in `scope`. */
Status newer_rows_read(Ctx *ctx, Scope *scope, const NewerSpec *spec, NewerRows *out);
/* Whether the key has a newer version, which hides the file's row. */
bool newer_rows_hide(const NewerRows *self, Str key);
/* Removes the nearest ranked row. False if none is left. */
bool newer_rows_take(NewerRows *self, Str *out);

#endif
