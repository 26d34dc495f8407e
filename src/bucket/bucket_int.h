// SPDX-License-Identifier: Apache-2.0
//
// An open branch and its threads: the shipper uploads the log, the publisher checkpoints, the
// keeper renews the head, and the watch ends waits that have lasted too long. They change the head
// in memory, where it only moves forward, and any of them writes it as it then is. A cluster's
// replica has only the keeper until it leads.
#ifndef DBASPOT_BUCKET_BUCKET_INT_H
#define DBASPOT_BUCKET_BUCKET_INT_H

#include "bucket/bucket.h"
#include "bucket/control.h"
#include "bucket/files/files.h"
#include "bucket/format/usage.h"
#include "bucket/local_state.h"
#include "bucket/member/member.h"
#include "os/thread.h"
#include "storage/replica/gate.h"

#define SECOND_NS   INT64_C(1000000000)
/* With commit_to = store, an owner serves for so long after it began a write that succeeded. */
#define LEASE_NS    (5 * SECOND_NS)
/* Another server takes a head that has not changed for so long. */
#define TAKEOVER_NS (2 * LEASE_NS)

/* The choices of commit_to. */
enum { COMMIT_TO_DISK, COMMIT_TO_STORE, COMMIT_TO_AUTO };

/* A thread that others can ask for a round of its work. Guarded by the bucket's mutex. */
typedef struct Service {
    Thread thread;
    Condition wakes;
    uint64_t asked;        /* the number of the last request */
    uint64_t done, failed; /* the last that a round has served, and that one has failed to */
    uint64_t awaited;      /* commits with a lower number need not wake the thread */
    Status status;         /* of the last round */
    char *failure;
    int64_t failing_ns; /* since when it has had a failure */
} Service;

struct BucketCommons {
    Scope *scope;
    Stores *stores;
    CacheRoom *room;
    const char *branch;
    _Atomic bool has_secret;
    uint8_t secret[ROOT_SECRET_BYTES];
    /* From the home group, for the sets; 0: not known yet. */
    _Atomic uint32_t branch_group;
    _Atomic Timestamp floor_ts; /* where its history begins */
    UsageCarry usage;
};

struct Bucket {
    Scope *scope;
    BucketOptions options;
    File *lock;
    BucketCommons *commons;
    Stores *stores;                /* those of the commons */
    struct Membership *membership; /* NULL outside a cluster */
    BlockCache *cache;
    BucketFiles *files;
    const RemoteFiles *remote;
    Storage *storage;
    bool commits_to_store, is_new_branch;
    bool is_taken, is_sealed;
    _Atomic bool is_started;
    /* What a single server has found of a cluster that had the branch before. */
    bool has_parts;
    _Atomic bool has_holds;
    bool was_covered; /* before it was taken, the store had all that the directory has */
    int64_t ship_ns, publish_ns;
    LocalState local; /* the publisher's, while that runs */

    _Atomic bool is_stopping;
    _Atomic(char *) lost;       /* why it no longer owns the branch */
    _Atomic bool is_deposed;    /* a later leader of its own cluster owns it */
    _Atomic int64_t renewed_ns; /* clock_boot_ns */
    _Atomic(CommitGate *) gate;

    Mutex mutex; /* guards the rest */
    Condition changed;
    Head *head;
    uint64_t version, stored_version; /* of `head`, and of what the store is known to have */
    _Atomic uint64_t stored_counter;  /* of the last head that is known to be written */
    Timestamp stored_ts;
    uint64_t asked_before_stored; /* shipper.asked, before that head acknowledged its commits */
    Timestamp published_ts; /* the end of the newest checkpoint that the store is known to have */
    StoreTag tag;
    bool is_writing; /* a thread writes the head, and owns `tag` */
    /* The writer's: what the store has. It takes no additions if that is in doubt. */
    Head *written;
    Head *writing;                  /* the copy of `head` that is on its way to the store */
    size_t room_offset, room_bytes; /* the zeros that end that object */
    StrBuf last_record;             /* before those: the head itself, or the latest addition */
    bool has_additions;             /* since `tag` was right */
    /* The writer's: heads are written at intervals until `paced_ns`, the next at `turn_ns`. */
    int64_t paced_ns, turn_ns;
    bool needs_base; /* the log cannot go on before a checkpoint that needs none */
    bool is_releasing;
    uint64_t close_asked;      /* the shipper's request that wants the tail in a segment */
    uint64_t forget_asked;     /* the publisher's request that drops the history */
    uint64_t log_bytes;        /* since the last checkpoint */
    uint64_t stored_log_bytes; /* the same as the store has it: compressed, and without files */
    uint64_t changes_count;    /* of the files, as of the last checkpoint */
    Timestamp erased_ts;
    bool (*has_legal_holds)(void *arg); /* NULL: that is not known yet */
    void *legal_holds_arg;
    char address[HEAD_ADDRESS_SIZE]; /* for gateways */
    Service shipper, publisher, keeper, watch;
};

/* open.c: the cache and the files of the directory, as it is. */
Status bucket_open_files(Ctx *ctx, Bucket *bucket);
/* With `url` and nothing else. A member's commons take its place. */
Status bucket_new(Ctx *ctx, const BucketOptions *options, const char *url, Bucket **out);
/* The same as bucket_open_files, and makes them ready for storage. */
Status bucket_open_as_it_is(Ctx *ctx, Bucket *bucket);
Status bucket_check_root(Ctx *ctx, const Bucket *bucket, const Root *root);
/* For a directory without a store. */
Status bucket_refuse_settings(Ctx *ctx, const Settings *settings);

/* commons.c: they live as long as `scope`. */
Status commons_new(Ctx *ctx, Scope *scope, const Settings *settings, const char *url,
                   BucketCommons **out);

/* One thread at a time. */
void commons_note_secret(BucketCommons *commons, const Root *root);

/* bucket.c: starts the threads that upload. */
Status bucket_start_uploading(Ctx *ctx, Bucket *bucket);
/* Drops old history from the head in memory. */
void bucket_expire_locked(Bucket *bucket);

/* build.c: replaces the directory's database by the head's newest checkpoint, or by nothing. */
Status build_directory(Ctx *ctx, Bucket *bucket);
/* The result lives in `scope`. */
Status build_fetch_image(Ctx *ctx, Scope *scope, const Bucket *bucket, ObjectId id, Image *out);
/* replay.c: applies the head's log to bucket->storage, a replica. */
Status replay_log(Ctx *ctx, Bucket *bucket);

/* continuity.c: notes that the store has had this version of the head. For the head's writer. */
void continuity_note_counter(const Bucket *bucket, const Head *head);
/* Raises bucket->local.counter to what was noted. */
void continuity_recall_counter(Bucket *bucket);
/* Whether the store lacks one of the objects that the directory has uploaded. */
Status continuity_find_missing(Ctx *ctx, Bucket *bucket, bool *out);

/* owner.c */
Status owner_start(Ctx *ctx, Bucket *bucket);
/* Returns the error of bucket_check_lost, which from now on gives that reason. */
Status owner_lose(Ctx *ctx, Bucket *bucket, const char *reason);
/* The same, for a head that is no longer this process's. */
Status owner_lose_to(Ctx *ctx, Bucket *bucket, const Head *head);
/* Makes the head this process's, in memory. REQUIRES: head_reserve_epoch. */
void owner_claim(const Bucket *bucket, Head *head, uint64_t token);
/* Returns when the store has the head as it is now. With `renews` it is written in any case. */
Status owner_sync(Ctx *ctx, Bucket *bucket, bool renews);
/* Whether commits are appended to the head instead of replacing it. */
bool owner_appends(const Bucket *bucket);
/* Asks for a round and waits for it. Is entered and left with the mutex held. */
Status service_ask_locked(Ctx *ctx, Bucket *bucket, Service *service);
/* The service's thread tells the outcome for the requests up to `ticket`, and clears the error. */
void service_report(Bucket *bucket, Service *service, uint64_t ticket, Ctx *ctx);
/* Waits for a request or the deadline. False: the thread is to end. */
bool service_rest(Bucket *bucket, Service *service, int64_t deadline_ns, uint64_t *ticket);

/* gather.c: the log's uploader waits for the clients that its last round has served. */
typedef struct Gathering {
    uint64_t ticket;    /* of the last round */
    int64_t round_ns;   /* how long a round takes, smoothed */
    uint32_t skips;     /* rounds that do not wait, because waiting was in vain */
    uint32_t skips_max; /* doubles with each wait in vain */
} Gathering;
/* After a round that took `round_ns` and served the requests up to `ticket`. */
void gather_commits(Bucket *bucket, Gathering *self, uint64_t ticket, int64_t round_ns);

/* shipper.c, publisher.c: their threads, which get the Bucket. */
void shipper_run(void *arg);
void publisher_run(void *arg);
/* Waits until the store has the commits so far, and with `closes_segment` none in the head. */
Status shipper_flush(Ctx *ctx, Bucket *bucket, bool closes_segment);
/* True if the newest checkpoint is not the database as it is. */
bool publisher_has_news(Bucket *bucket);

/* member/open.c: opens the directory of a member, and frees what that took. */
Status member_open(Ctx *ctx, Bucket *bucket);
Status member_use_storage(Ctx *ctx, Bucket *bucket);
void member_close(Bucket *bucket);
/* member/leader.c: a round of the keeper, before it looks after a head that is taken. */
Status member_step(Ctx *ctx, Bucket *bucket);
/* Waits until a leader has taken the head. */
Status member_await_start(Ctx *ctx, Bucket *bucket);
bool member_leads(const Bucket *bucket);
/* member/parts.c: before a head names commits, the root gets the sets that they may have used. */
Status parts_store_facts(Ctx *ctx, Bucket *bucket);
/* member/holds.c: lets go of what the newest checkpoint has made needless. The publisher's thread.
 */
Status holds_renew(Ctx *ctx, Bucket *bucket);

#endif
