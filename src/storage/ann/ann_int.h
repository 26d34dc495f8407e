// SPDX-License-Identifier: Apache-2.0
//
// What storage itself needs of vector indexes: their files, the image that such a file holds, and
// the background thread that builds them. Any thread.
#ifndef DBASPOT_STORAGE_ANN_ANN_INT_H
#define DBASPOT_STORAGE_ANN_ANN_INT_H

#include "base/map.h"
#include "storage/ann/ann.h"
#include "storage/ann/signs.h"
#include "storage/ros/file.h"

/* --- image.c ---------------------------------------------------------------------------------- */

#define ANN_NO_ROW UINT32_MAX

/* An opened image. */
typedef struct AnnGraph {
    Quantizer quantizer;
    uint32_t rows_count;       /* that have distances */
    uint32_t members_count;    /* their distinct codes, other than the zero vector's */
    const uint32_t *next_copy; /* by row: the next with its code; NULL if none has one */
    uint32_t zero_row;         /* the first with the zero vector, or ANN_NO_ROW */
    const void *codes, *zero_code;
    Hnsw *hnsw;            /* NULL without members */
    const Signs *signs;    /* NULL unless the codes are bytes */
    _Atomic uint64_t busy; /* a bit for each of its search contexts */
    GroupNews *newer; /* where newer_cache.c keeps its sets; it lives as long as the column file */
} AnnGraph;

typedef struct AnnBuild {
    RosFile *file;
    AnnSpec spec;
    MemoryPool *pool;
    uint32_t threads;
    bool yields; /* E_QUERY_CANCELED once the file is obsolete */
} AnnBuild;

/* The memory of the opened image at most, whether or not its rows have vectors. */
size_t ann_graph_bytes(const RosFile *file, const AnnSpec *spec);
/* REQUIRES: ann_file_is_possible. */
Status ann_image_build(Ctx *ctx, Scope *scope, const AnnBuild *build, Str *out);
/* The image must last as long as `scope`. E_DATA_CORRUPTED unless it was built for these two. */
Status ann_image_open(Ctx *ctx, Scope *scope, const RosFile *file, const AnnSpec *spec, Str image,
                      AnnGraph **out);
/* The first row of each of the distinct codes that are nearest to a code, nearest first. `out` has
   room for one more than *count. */
Status ann_graph_search(Ctx *ctx, Scope *scratch, AnnGraph *graph, const void *code,
                        uint32_t *count, uint32_t *out);

static inline uint32_t ann_graph_next_copy(const AnnGraph *graph, uint32_t row)
{
    return graph->next_copy ? graph->next_copy[row] : ANN_NO_ROW;
}

/* --- ann_file.c ------------------------------------------------------------------------------- */

/* The file has the column, and the graph would fit in the columnar cache. */
bool ann_file_is_possible(const RosFile *file, const AnnSpec *spec);
/* The graph is possible, and neither stored nor being built. */
bool ann_file_is_missing(RosFile *file, const AnnSpec *spec);
/* Does nothing if the graph exists or is not possible; waits if another thread is building it. */
Status ann_file_build(Ctx *ctx, const AnnBuild *build);
/* Pinned until `scope` ends; NULL if there is none. STATUS_TO_POOL if it is not cached and
   `may_read` is false. */
Status ann_file_open(Ctx *ctx, Scope *scope, RosFile *file, const AnnSpec *spec, bool may_read,
                     AnnGraph **out);
void ann_file_drop(RosFile *file, const AnnSpec *spec);
/* While the storage opens: true if the name is that of a graph of one of `named`, which maps paths
   to column files. */
bool ann_file_adopt(Scope *scope, const RosStore *store, const char *name, const StrMap *named);
/* The paths of the file's graphs, which stay until `scope` ends. */
typedef ARRAY(const char *) AnnPaths;
AnnPaths ann_files_pin(Scope *scope, RosFile *file);
/* With the column file's last reference. */
void ann_files_close(RosFile *file);

/* --- indexer.c -------------------------------------------------------------------------------- */

typedef struct AnnIndexer AnnIndexer;

/* What a search had to read without a graph. */
typedef struct AnnDemand {
    bool lacks_graph;
    uint64_t newer_rows, file_rows;
    uint64_t newer_cost; /* in rows that were read */
} AnnDemand;

AnnIndexer *ann_indexer_new(Storage *storage);
/* Does not wait. The thread starts with the first work. */
void ann_indexer_note(AnnIndexer *self, RelationId relation, const AnnSpec *spec, AnnDemand demand);
bool ann_indexer_holds_obsolete(AnnIndexer *self);
/* It may be called again. */
void ann_indexer_stop(AnnIndexer *self);
void ann_indexer_free(AnnIndexer *self);

#endif
