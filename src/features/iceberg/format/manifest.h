// SPDX-License-Identifier: Apache-2.0
//
// Iceberg's manifests and manifest lists, format version 2, for a table without partitions.
// Results live in `scope`. Any thread.
#ifndef DBASPOT_ICEBERG_FORMAT_MANIFEST_H
#define DBASPOT_ICEBERG_FORMAT_MANIFEST_H

#include "features/iceberg/format/state.h"

/* Reserved by Iceberg for the columns of a position delete file. */
#define FIELD_ID_FILE_PATH 2147483546
#define FIELD_ID_POSITION  2147483545

typedef struct ManifestSpec {
    const TablePlace *place;
    const PublishedState *state; /* its last snapshot is the one being written */
    ManifestRole role;
    const PublishedFiles *removed; /* by that snapshot, of any role */
} ManifestSpec;

/* The entries of the files that have the role. Sets the counts and the size in *summary. */
Status manifest_encode(Ctx *ctx, Scope *scope, const ManifestSpec *spec, PublishedManifest *summary,
                       Str *out);
/* The manifests of the last snapshot. */
Status manifest_encode_list(Ctx *ctx, Scope *scope, const TablePlace *place,
                            const PublishedState *state, Str *out);

#endif
