// SPDX-License-Identifier: Apache-2.0
//
// Deleting the objects that no branch needs, and checking that the others exist. It needs no key
// and no server. Any number of processes may collect at once, and may stop anywhere for any time.
#ifndef DBASPOT_BUCKET_COLLECT_H
#define DBASPOT_BUCKET_COLLECT_H

#include "bucket/control.h"
#include "storage/report.h"

/* The bytes of a branch's objects. One that two branches name counts for both, except in `own`. */
typedef struct BranchBytes {
    const char *name;
    uint32_t group;
    uint64_t live;    /* its newest checkpoint, the log after it, and what it publishes */
    uint64_t history; /* the rest */
    uint64_t own;     /* of both, those that no other branch names */
} BranchBytes;

typedef struct Collection {
    uint64_t garbage_count, garbage_bytes;
    uint64_t kept_count, kept_bytes;
    uint64_t unsettled_count; /* of those kept: no head names them, but an owner may still do so */
    uint64_t missing_count;   /* named, but not there */
    StoreVersions versions;   /* that a bucket with versioning still keeps afterwards */
    ARRAY(BranchBytes) branches;
} Collection;

typedef struct CollectOptions {
    bool deletes;                /* otherwise nothing is written */
    const StorageReport *report; /* is told of each missing object; may be NULL */
} CollectOptions;

Status collect(Ctx *ctx, Scope *scope, Stores *stores, CollectOptions options, Collection *out);

#endif
