// SPDX-License-Identifier: Apache-2.0
//
// The state of a replica, beside that of its Bucket. The keeper's thread follows the head, and
// takes it once the replica leads.
#ifndef DBASPOT_BUCKET_MEMBER_MEMBER_INT_H
#define DBASPOT_BUCKET_MEMBER_MEMBER_INT_H

#include "bucket/bucket_int.h"
#include "bucket/member/parts.h"

typedef struct Membership {
    BucketMember self;
    bool is_rebased;
    _Atomic bool is_allowed;
    _Atomic uint64_t term; /* that it leads; 0: it follows */
    _Atomic Timestamp erasing_ts;
    _Atomic uint64_t leader_term; /* 0: no leader is known */
    _Atomic bool is_tidy;         /* it has no holds from before its last rebase */
    _Atomic RebaseNeed need;

    /* The keeper's. */
    int64_t opened_ns, look_ns;
    int64_t current_ns; /* when the head was last that of the leader */
    Scope *prefetched;  /* has references to the objects of `prefetched_id`; may be NULL */
    ObjectId prefetched_id;

    /* Under the bucket's mutex. */
    StrBuf members; /* the last id, and then those of the members */
    bool has_new_members;
    StrBuf sets; /* an array of SetFacts */
    uint64_t sets_version, stored_sets_version;
    int64_t sets_ns; /* when they are compared with the root again */
} Membership;

/* The directory is from this replica's own group in the store. */
bool member_has_joined(const Bucket *bucket);

/* open.c: reads the head of the replica's group. Its group is 0 if the store has none yet. */
Status member_read_head(Ctx *ctx, Bucket *bucket, const Root *root, Head *out, StoreTag *tag);
/* What the directory is to remember once it belongs to that head. */
LocalState member_describe(const Bucket *bucket, const Root *root, const Head *head);
/* Makes it durable, and then the bucket's. */
Status member_remember(Ctx *ctx, Bucket *bucket, const LocalState *state);

/* follower.c */
Status follower_look(Ctx *ctx, Bucket *bucket);
void follower_forget_prefetched(Membership *membership);

/* holds.c: holds the newest checkpoint, and leaves its head in bucket->head. It holds nothing if
   there is none. */
Status holds_add_newest(Ctx *ctx, Bucket *bucket, LocalState *out);
Status holds_add_epoch(Ctx *ctx, Bucket *bucket, const Head *head);
/* Lets go of what the directory has not needed since its last rebase. */
Status holds_tidy(Ctx *ctx, Bucket *bucket);

/* parts.c */
Status parts_add(Ctx *ctx, const Bucket *bucket);
/* NULL unless that incarnation is in use. */
Part *parts_find(const Root *root, uint32_t branch_group, uint32_t set, uint32_t incarnation);
/* Reads the head of the set's last part before `incarnation` that has a checkpoint. Its group is 0
   if there is none. */
Status parts_read_last(Ctx *ctx, const BucketCommons *commons, const Root *root, uint32_t set,
                       uint32_t incarnation, Head *out);

#endif
