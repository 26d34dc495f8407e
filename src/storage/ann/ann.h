// SPDX-License-Identifier: Apache-2.0
//
// Approximate nearest-neighbour (ANN) search. Each column file can have an HNSW graph over one of
// its vector columns, in a file beside it. A graph is derived data: rows that it does not cover are
// read exactly, and a search asks for the graphs that it misses. Any thread.
#ifndef DBASPOT_STORAGE_ANN_ANN_H
#define DBASPOT_STORAGE_ANN_ANN_H

#include "base/array.h"
#include "storage/row.h"
#include "storage/table/table.h"

/* Identifies a graph among those of a column file. */
typedef struct AnnSpec {
    uint32_t column_id;
    uint32_t metric;     /* an EmbeddingMetric */
    uint32_t dimensions; /* values with another number of them are left out */
    uint32_t m, ef_construction;
} AnnSpec;

/* Whether the fields are in their ranges. */
bool ann_spec_is_valid(const AnnSpec *spec);
/* Builds the graphs that the relation's committed files lack, on up to `threads` threads. */
Status ann_build(Ctx *ctx, Storage *storage, RelationId relation, const AnnSpec *spec,
                 uint32_t threads);
/* Asks the background thread for them, if any is missing, and does not wait. It is meant to be
   called periodically: the thread gives such builds at most a fifth of its time. */
void ann_prepare(Storage *storage, RelationId relation, const AnnSpec *spec);
/* Removes them. */
void ann_drop(Storage *storage, RelationId relation, const AnnSpec *spec);

typedef struct AnnQuery {
    RelationId relation; /* not sharded */
    AnnSpec spec;
    const RowCodec *codec; /* decodes the indexed column alone */
    Str vector;            /* floats */
    uint32_t count;        /* of nearest rows that are wanted */
    uint32_t breadth;      /* ef_search */
    bool wants_ties;       /* all rows with the vector of a wanted one are wanted too */
    bool is_forced; /* missing graphs are built first, and graphs are used whatever the cost */
    bool on_loop;   /* STATUS_TO_POOL instead of reading a graph from its file */
    /* Keeps, in their order, those of up to ANN_FILTER_KEYS keys whose rows are wanted. NULL: all.
     */
    Status (*filter)(void *arg, Str *keys, uint32_t *count);
    void *arg;
} AnnQuery;
#define ANN_FILTER_KEYS 64

/* Each row is in it at most once. */
typedef struct AnnResult {
    ARRAY(Str) keys;        /* candidates from graphs, and from rows newer than their files */
    ARRAY(KeyRange) ranges; /* to be scanned */
    uint64_t ranges_rows;   /* an estimate */
    uint64_t work;          /* of the search, in rows of a scan */
} AnnResult;

/* Adds to `out`, in `scope`, rows of the range among which the nearest wanted ones very likely are.
   At least query->count of them pass the filter, or else all that do (ANN-2). */
Status ann_search(Ctx *ctx, Scope *scope, const Snapshot *snapshot, const AnnQuery *query,
                  KeyRange range, AnnResult *out);

#endif
