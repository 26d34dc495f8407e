// SPDX-License-Identifier: Apache-2.0
//
// An open branch and its threads: the shipper uploads the log, the publisher checkpoints, the
// keeper renews the head, and the watch ends waits that have lasted too long. They change the head
// in memory, where it only moves forward, and any of them writes it as it then is.
#ifndef DBASPOT_BUCKET_BUCKET_INT_H
#define DBASPOT_BUCKET_BUCKET_INT_H

#include "bucket/bucket.h"
#include "bucket/control.h"
#include "bucket/files/files.h"
#include "bucket/local_state.h"
#include "os/thread.h"
#include "storage/replica/gate.h"

#define SECOND_NS   INT64_C(1000000000)
/* With commit_to = store, an owner serves for so long after it began a write that succeeded. */
#define LEASE_NS    (5 * SECOND_NS)
/* Another server takes a head that has not changed for so long. */
#define TAKEOVER_NS (2 * LEASE_NS)

/* A thread that others can ask for a round of its work. Guarded by the bucket's mutex. */
typedef struct Service {
    Thread thread;
    Condition wakes;
    uint64_t asked;        /* the number of the last request */
    uint64_t done, failed; /* the last that a round has served, and that one has failed to */
    Status status;         /* of the last round */
    char *failure;
} Service;

struct Bucket {
    Scope *scope;
    BucketOptions options;
    File *lock;
    Stores *stores;
    BlockCache *cache;
    BucketFiles *files;
    const RemoteFiles *remote;
    Storage *storage;
    uint8_t secret[ROOT_SECRET_BYTES];
    bool commits_to_store, is_new_branch;
    bool is_taken, is_started;
    bool was_covered; /* before it was taken, the store had all that the directory has */
    int64_t ship_ns, publish_ns;
    LocalState local; /* the publisher's, while that runs */

    _Atomic bool is_stopping;
    _Atomic(char *) lost;       /* why it no longer owns the branch */
    _Atomic int64_t renewed_ns; /* clock_boot_ns */
    _Atomic(CommitGate *) gate;

    Mutex mutex; /* guards the rest */
    Condition changed;
    Head *head;
    uint64_t version, stored_version; /* of `head`, and of what the store is known to have */
    _Atomic uint64_t stored_counter;  /* of the last head that is known to be written */
    Timestamp stored_ts;
    StoreTag tag;
    bool is_writing; /* a thread writes the head, and owns `tag` */
    bool needs_base; /* the log cannot go on before a checkpoint that needs none */
    bool is_releasing;
    uint64_t close_asked;   /* the shipper's request that wants the tail in a segment */
    uint64_t forget_asked;  /* the publisher's request that drops the history */
    uint64_t log_bytes;     /* since the last checkpoint */
    uint64_t changes_count; /* of the files, as of the last checkpoint */
    Timestamp erased_ts;
    Service shipper, publisher, keeper, watch;
};

/* open.c: the cache and the files of the directory, as it is. */
Status bucket_open_files(Ctx *ctx, Bucket *bucket);
/* With `url` and nothing else. */
Status bucket_new(Ctx *ctx, const BucketOptions *options, const char *url, Bucket **out);

/* build.c: replaces the directory's database by the head's newest checkpoint, or by nothing. */
Status build_directory(Ctx *ctx, Bucket *bucket);
/* replay.c: applies the head's log to bucket->storage, a replica. */
Status replay_log(Ctx *ctx, Bucket *bucket);

/* owner.c */
Status owner_start(Ctx *ctx, Bucket *bucket);
/* Returns when the store has the head as it is now. With `renews` it is written in any case. */
Status owner_sync(Ctx *ctx, Bucket *bucket, bool renews);
/* Asks for a round and waits for it. Is entered and left with the mutex held. */
Status service_ask_locked(Ctx *ctx, Bucket *bucket, Service *service);
/* The service's thread tells the outcome for the requests up to `ticket`, and clears the error. */
void service_report(Bucket *bucket, Service *service, uint64_t ticket, Ctx *ctx);
/* Waits for a request or the deadline. False: the thread is to end. */
bool service_rest(Bucket *bucket, Service *service, int64_t deadline_ns, uint64_t *ticket);

/* shipper.c, publisher.c: their threads, which get the Bucket. */
void shipper_run(void *arg);
void publisher_run(void *arg);
/* Waits until the store has the commits so far, and with `closes_segment` none in the head. */
Status shipper_flush(Ctx *ctx, Bucket *bucket, bool closes_segment);
/* True if the newest checkpoint is not the database as it is. */
bool publisher_has_news(Bucket *bucket);

#endif
