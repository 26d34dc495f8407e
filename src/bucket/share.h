// SPDX-License-Identifier: Apache-2.0
//
// What a feature needs to let other programs read the database's files in place: their names in the
// object store, and a pin that keeps them from being collected. Any thread; every call can block.
#ifndef DBASPOT_BUCKET_SHARE_H
#define DBASPOT_BUCKET_SHARE_H

#include "bucket/format/names.h"
#include "os/store/store.h"

typedef struct Bucket Bucket;

/* "s3://bucket/prefix", or an absolute path. */
const char *bucket_url(const Bucket *bucket);
/* Of this branch. It changes when the branch is reset. */
uint32_t bucket_group(const Bucket *bucket);
/* The nearest ancestor of a new branch that a server has opened. REQUIRES: it has not started. */
uint32_t bucket_source_group(Bucket *bucket);
/* For the branches that begin while this server runs: when they have work to do; 0: never.
   The head is written only if that changes from or to 0. */
void bucket_set_wake(Bucket *bucket, int64_t wake_us);
/* The callback tells whether the committed database has a legal hold. One thread calls it before
   each upload of commits, until bucket_stop (OBJ-13). */
void bucket_watch_legal_holds(Bucket *bucket, bool (*has_legal_holds)(void *arg), void *arg);
/* What the store has of the present state: the files, and the log that this process has uploaded
   since its last checkpoint. */
uint64_t bucket_current_bytes(Bucket *bucket);
/* It outlives the bucket of a cluster's node. Only the home group's metering job may use it. */
struct UsageCarry *bucket_usage_carry(const Bucket *bucket);
/* A client for this thread, until `scope` closes. */
Status bucket_client(Ctx *ctx, Scope *scope, Bucket *bucket, Store **out);

/* Uploads the column file at `path` (ros_file_path) if the store lacks it. Its object is not
   collected before `scope` closes. */
Status bucket_share_file(Ctx *ctx, Scope *scope, Bucket *bucket, const char *path, ObjectId *out);
/* Durably replaces the objects that the pin keeps; without any, it is removed. A new branch has no
   pins. REQUIRES: each object is in the pin already, or is shared in a scope that is still open. */
Status bucket_pin(Ctx *ctx, Bucket *bucket, PinKind pin, const ObjectId *ids, uint32_t count);

#endif
