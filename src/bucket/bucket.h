// SPDX-License-Identifier: Apache-2.0
//
// A data directory whose database lies in an object store. A node opens it in these steps:
// bucket_open, storage_open with bucket_remote, bucket_use_storage, and if it is alone, its own
// first commits and bucket_start. It closes with bucket_release, bucket_stop, storage_close and
// bucket_close. One thread opens and closes; the other functions are for any thread. A replica in a
// cluster also uses member/member.h.
#ifndef DBASPOT_BUCKET_BUCKET_H
#define DBASPOT_BUCKET_BUCKET_H

#include "base/settings.h"
#include "storage/storage.h"

typedef struct Bucket Bucket;

typedef struct BucketOptions {
    const char *dir; /* absolute */
    const Settings *settings;
    KeyProvider keys;
    bool read_only;        /* the directory is read as it is, and the branch is not taken */
    bool is_standby;       /* it would get its commits from elsewhere */
    void (*on_miss)(void); /* see BlockCacheOptions */
    const struct BucketMember *member; /* NULL outside a cluster; copied */
} BucketOptions;

/* True if part of the directory's database exists only in an object store. */
Status bucket_is_attached(Ctx *ctx, const char *dir, bool *out);
/* True if any of its settings is given. */
bool bucket_is_configured(const Settings *settings);
/* Resets them, for a directory that must not take the branch. */
Status bucket_clear_settings(Ctx *ctx, Settings *settings);
/* Takes the branch that the settings or the directory name, and makes the directory hold it. *out
   is NULL if neither names one. Close it after an error too. */
Status bucket_open(Ctx *ctx, const BucketOptions *options, Bucket **out);
const struct RemoteFiles *bucket_remote(const Bucket *bucket);
/* This process has taken the branch as a single server. */
bool bucket_is_alone(const Bucket *bucket);
/* If it is alone, this applies the commits that only the store has, and promotes the storage, which
   must be a replica. */
Status bucket_use_storage(Ctx *ctx, Bucket *bucket, Storage *storage);
/* This is the first time that a branch of another one is opened. */
bool bucket_is_new_branch(const Bucket *bucket);
/* Returns when commits may be acknowledged. */
Status bucket_start(Ctx *ctx, Bucket *bucket);
/* Uploads everything, and lets anybody take the branch. It gives up if the store fails or makes no
   progress. `wake_us`: see Head. REQUIRES: nobody commits any more. */
Status bucket_release(Ctx *ctx, Bucket *bucket, int64_t wake_us);
/* Ends its threads, and all waits for the store. NULL allowed, here and in the next. */
void bucket_stop(Bucket *bucket);
void bucket_close(Bucket *bucket);

/* Before a statement: fails if another server may own the branch. It is cheap. */
Status bucket_check_ownership(Ctx *ctx, Bucket *bucket);
/* The same, but only once that is certain and final. E_LEADER_CHANGED: a later leader of the same
   cluster has it. */
Status bucket_check_lost(Ctx *ctx, Bucket *bucket);
/* The error of background work that is still being retried. */
Status bucket_check_uploads(Ctx *ctx, Bucket *bucket);

/* Waits until the store has every commit so far. */
Status bucket_ship(Ctx *ctx, Bucket *bucket);
/* The same, and they are in a checkpoint. With `forgets`, all earlier history is dropped. On a
   cluster's follower it does nothing. */
Status bucket_publish(Ctx *ctx, Bucket *bucket, bool forgets);
/* Drops the history that is older than history_retention. */
Status bucket_expire(Ctx *ctx, Bucket *bucket);
/* Later checkpoints hold nothing that the erasure at `ts` has removed. */
void bucket_note_erased(Bucket *bucket, Timestamp ts);
/* Tells gateways where this server accepts their connections. */
void bucket_set_address(Bucket *bucket, const char *address);
const char *bucket_branch(const Bucket *bucket);
struct Stores *bucket_stores(const Bucket *bucket);

typedef struct BucketStatus {
    uint32_t epoch, checkpoints_count;
    bool commits_to_store;
    Timestamp stored_ts;                /* the store has the commits up to here */
    Timestamp checkpoint_ts, oldest_ts; /* of its newest checkpoint, and of its history */
    Timestamp erased_ts; /* the last erasure before the checkpoint that this directory is from */
    uint64_t files_count, remote_bytes, local_bytes;
    uint64_t cache_bytes, cache_hits, cache_misses;
} BucketStatus;
BucketStatus bucket_status(Bucket *bucket);

#endif
