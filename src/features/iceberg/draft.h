// SPDX-License-Identifier: Apache-2.0
//
// The Parquet files that a publication adds to the database's own. Each is written to a temporary
// file and then uploaded. One thread at a time; every call can block.
#ifndef DBASPOT_ICEBERG_DRAFT_H
#define DBASPOT_ICEBERG_DRAFT_H

#include "features/iceberg/source.h"
#include "os/store/store.h"
#include "storage/table/table_files.h"

typedef struct DraftTarget {
    Scope *scope; /* of the results */
    MemoryPool *pool;
    const char *temp_dir;
    Store *store;
    const TablePlace *place;
    const PublishedSchema *schema;
} DraftTarget;

/* Each of these writes the file that out->name names, and sets its rows, bytes and bounds. */

/* The rows of a column file at the same positions, with exactly the published fields. */
Status draft_rewrite(Ctx *ctx, const DraftTarget *target, const SourceLeaf *leaf, RosFile *file,
                     PublishedFile *out);
/* `rows` has a key and a row in turn, as counted strings. */
Status draft_rows(Ctx *ctx, const DraftTarget *target, const SourceLeaf *leaf, Str rows,
                  PublishedFile *out);
/* The positions of the dead rows of the data file at `uri`. */
Status draft_deletes(Ctx *ctx, const DraftTarget *target, Str uri, const LiveFile *file,
                     PublishedFile *out);

/* The bounds of the published fields in a file, in target->scope. */
Str draft_bounds(const DraftTarget *target, const ParquetFile *file);
/* Writes a whole object. */
Status draft_put(Ctx *ctx, Store *store, const char *key, Str bytes);

#endif
