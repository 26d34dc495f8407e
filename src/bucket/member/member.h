// SPDX-License-Identifier: Apache-2.0
//
// A replica of a Raft group whose database lies in an object store. Only the leader takes the head
// and uploads. Every replica's directory begins as a published checkpoint, and keeps what it writes
// later to itself. A follower gives those files up by a rebase: it is reopened from the newest
// checkpoint, and applies the Raft log after it. Any thread, unless stated otherwise.
#ifndef DBASPOT_BUCKET_MEMBER_MEMBER_H
#define DBASPOT_BUCKET_MEMBER_MEMBER_H

#include "bucket/bucket.h"

/* A data directory with a file of this name is to be made from the newest checkpoint. */
#define MEMBER_MARK_NAME "in_store"

typedef struct BucketCommons BucketCommons;

/* For a cluster node with that data directory. *out is NULL if it has no object store. Close it
   after an error too, and after all buckets. */
Status bucket_commons_open(Ctx *ctx, const Settings *settings, const char *dir,
                           BucketCommons **out);
/* NULL allowed. */
void bucket_commons_close(BucketCommons *commons);
BucketCommons *bucket_commons(const Bucket *bucket);
bool bucket_commons_know_root(const BucketCommons *commons);
/* The root's secret, by which servers know gateways. NULL unless `group` is its branch's. */
const uint8_t *bucket_commons_secret(const BucketCommons *commons, uint32_t group);
/* E_CONFIG_FILE unless the node is set up for the branch that its leader names. NULL allowed. */
Status member_check_branch(Ctx *ctx, const BucketCommons *commons, Str branch);

typedef enum MemberOpening {
    MEMBER_AS_IT_IS,
    MEMBER_REBASED, /* from the newest checkpoint up to `slots_ts`, if that can be had */
    /* These two follow nobody, and get all commits that the store has. */
    MEMBER_RECOVERED, /* a replica that is about to leave its group */
    MEMBER_COPIED,    /* an empty directory, from the set's last part before `incarnation` */
} MemberOpening;

typedef struct BucketMember {
    MemberOpening opening;
    BucketCommons *commons; /* NULL: only a directory that is attached has a store */
    uint64_t cluster_id;
    uint32_t id;
    uint32_t set, incarnation; /* zeros in the home group */
    Timestamp log_ts;          /* its Raft log has the commits after this one */
    Timestamp slots_ts;        /* its slots need the WAL after this one */
} BucketMember;

/* Before a whole copy of the database replaces what the directory holds. */
Status member_detach_directory(Ctx *ctx, const char *dir);

/* A directory that has never been in the store stays out of it until this is called. For a set,
   the home group must be there first. */
void member_allow(Bucket *bucket);
/* NULL allowed. False for a replica that is not allowed. */
bool bucket_is_in_use(const Bucket *bucket);
/* It holds a set. */
bool bucket_is_part(const Bucket *bucket);

/* The storage leads in that term, and has all earlier commits. The head is taken in the background.
 */
void member_lead(Bucket *bucket, uint64_t term);
/* A follower reports a leader that does not take the head. */
void member_note_term(Bucket *bucket, uint64_t term);
/* The leader frees the holds of the ids up to `last_id` that are not among these. */
void member_note_others(Bucket *bucket, const uint32_t *ids, uint32_t count, uint32_t last_id);
/* OBJ-9: the Raft log must keep the commits after this one. */
Timestamp member_log_needed_ts(Bucket *bucket);
/* For a new replica: the end of a published checkpoint that is at least `ts`. 0: there is none
   yet, and one has been asked for. */
Timestamp member_offer_checkpoint(Bucket *bucket, Timestamp ts);

typedef enum RebaseNeed {
    REBASE_NONE,
    REBASE_WANTED,  /* it would free space, here or in the store */
    REBASE_ERASURE, /* an erasure waits for it */
    REBASE_URGENT,  /* its own files have outgrown their limit by far */
} RebaseNeed;

/* Of a follower whose cache is ready for the newest checkpoint, which ends at *end_ts. */
RebaseNeed member_rebase_need(Bucket *bucket, Timestamp *end_ts);
/* Its directory was built when it was opened. */
bool member_is_rebased(const Bucket *bucket);
/* A follower erases by a rebase. True: its directory is from a checkpoint after that erasure, and
   holds no other. False: it has asked for one. */
bool member_is_erased(Bucket *bucket, Timestamp ts);

#endif
