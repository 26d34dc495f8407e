// SPDX-License-Identifier: Apache-2.0
//
// The parts of a branch with sharded tables: one group for each incarnation of a set. A set's first
// leader adds its part to the root. The home group's leader says from when to when a branch needs
// it. Any thread.
#ifndef DBASPOT_BUCKET_MEMBER_PARTS_H
#define DBASPOT_BUCKET_MEMBER_PARTS_H

#include "bucket/member/member.h"

/* What the home group knows about a set. */
typedef struct SetFacts {
    uint32_t set, incarnation;
    uint32_t ended_count; /* it has committed that the incarnations below this one are over */
    uint32_t is_needed;   /* `incarnation` may have rows */
    Timestamp born_ts;
} SetFacts;

/* For the home group, before a set can have rows. Its leader takes them to the store. */
void parts_note_sets(Bucket *bucket, const SetFacts *sets, uint32_t count);
/* This replica leads the home group, and no set may have rows, so its files are the branch's. */
bool parts_has_all_files(Bucket *bucket);
/* For a single server: its database needs only the parts of these sets, a byte each. */
Status parts_end_others(Ctx *ctx, Bucket *bucket, Str sets);
/* The last commit of a set that the store has; 0: it has none. */
Status parts_find_reach(Ctx *ctx, Bucket *bucket, uint32_t set, Timestamp *out);
/* Waits a few seconds at most until the sets have dropped the history that the home group has. */
Status parts_await_expiry(Ctx *ctx, Bucket *bucket);

/* Where the branch still has what the erasure at `ts` removed, from the home group and from `sets`,
   a byte each. */
typedef struct Unerased {
    bool is_in_history, is_held;
} Unerased;
Status parts_find_unerased(Ctx *ctx, Bucket *bucket, Timestamp ts, Str sets, Unerased *out);

#endif
