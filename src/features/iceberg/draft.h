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
    const Source *source;
} DraftTarget;

/* Each of these writes the file that out->name names, and sets its rows, bytes and bounds. */

/* The rows of a column file at the same positions, with exactly the published fields. Those that
   are dead by now have only NULLs. */
Status draft_rewrite(Ctx *ctx, const DraftTarget *target, const SourceLeaf *leaf,
                     const LiveFile *live, PublishedFile *out);
/* `rows` has a key and a row in turn, as counted strings. */
Status draft_rows(Ctx *ctx, const DraftTarget *target, const SourceLeaf *leaf, Str rows,
                  PublishedFile *out);
/* The positions of the dead rows of the data file at `uri`. */
Status draft_deletes(Ctx *ctx, const DraftTarget *target, Str uri, const LiveFile *file,
                     PublishedFile *out);

/* A data file that its caller fills with batches of the published types. */
typedef struct Draft {
    const DraftTarget *target;
    Scope *scope; /* close it in the end, after an error too */
    File *file;
    ParquetWriter *writer;
} Draft;
/* It gets the Bloom filters of `original`, which may be NULL. */
Status draft_open(Ctx *ctx, const DraftTarget *target, const SourceLeaf *leaf, RosFile *original,
                  Draft *out);
Status draft_finish(Ctx *ctx, Draft *self, PublishedFile *out);
/* An empty file without a name, so a crash leaves nothing. It lives as long as `scope`. */
Status draft_temp_file(Ctx *ctx, Scope *scope, const DraftTarget *target, File **out);

/* Whether draft_admits can be false for its values. */
bool draft_checks_type(SqlType type);
/* False for a date or timestamp that Iceberg's type cannot hold. */
bool draft_admits(const Source *source, const Datum *value);
/* The bounds of the published fields in a file, in target->scope. */
Str draft_bounds(const DraftTarget *target, const ParquetFile *file);
/* Writes a whole object. */
Status draft_put(Ctx *ctx, Store *store, const char *key, Str bytes);

#endif
