// SPDX-License-Identifier: Apache-2.0
//
// Finds the files that give readers a table's rows at a snapshot, and writes those that the store
// lacks. One thread at a time; it blocks.
#ifndef DBASPOT_ICEBERG_COLLECT_H
#define DBASPOT_ICEBERG_COLLECT_H

#include "bucket/share.h"
#include "features/iceberg/draft.h"

typedef struct CollectSpec {
    Bucket *bucket;
    const DraftTarget *target; /* column files stay shared until its scope closes */
    const Snapshot *snapshot;
    const PublishedFiles *known; /* these are used again where they fit */
    uint64_t version;            /* that adds the others */
    int64_t snapshot_id;
} CollectSpec;

/* *removed: the known files that are not in *files. Both are in the target's scope. */
Status collect_files(Ctx *ctx, const CollectSpec *spec, PublishedFiles *files,
                     PublishedFiles *removed);

#endif
