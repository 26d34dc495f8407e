// SPDX-License-Identifier: Apache-2.0
//
// Standbys of a cluster with sets. One member merges the logs of all groups into a feed, in
// timestamp order. The standby writes the pieces' rows into ordinary relations, so it is a single
// server's database at every commit. See decision 0038. Each object is for one thread at a time.
#ifndef DBASPOT_SHARD_FOLLOW_FOLLOW_H
#define DBASPOT_SHARD_FOLLOW_FOLLOW_H

#include "shard/shard.h"
#include "storage/replica/stream.h"

/* A feed's records each come with a byte: 0 for the home group, a set's id, or one of these. */
typedef enum FeedPart {
    FEED_SETS = 254,   /* the payload has the ids of the sets that the next commits come from */
    FEED_COMMIT = 255, /* the records since the last one are one commit, at this timestamp */
} FeedPart;

/* The standby's timelines have other ids than the cluster's, because their logs and backups do not
   fit together. This turns either into the other. */
static inline uint64_t follow_twin_id(uint64_t id)
{
    return id ^ UINT64_C(0x756e736861726465);
}

// --- feed.c: on a member ------------------------------------------------------------------------

typedef struct Feed Feed;
typedef Status (*FeedEmit)(Ctx *ctx, void *arg, uint8_t part, const StreamRecord *record);

typedef struct FeedProgress {
    Timestamp ts;        /* all commits up to here have been emitted */
    Timestamp newest_ts; /* at or above all that were acknowledged before the step */
} FeedProgress;

/* Whether the database's own log lacks some of its commits. */
Status feed_is_needed(Ctx *ctx, Storage *home, bool *out);
/* It lasts as long as the scope, which must end before the node does. */
Feed *feed_new(Scope *scope, ShardService *service, Storage *home, Timestamp after_ts);
/* Emits the next commits, for a short while. After an error, make a new feed. */
Status feed_step(Ctx *ctx, Feed *self, FeedEmit emit, void *arg, FeedProgress *out);

// --- unsharder.c: on the standby ----------------------------------------------------------------

typedef struct Unsharder Unsharder;

/* Whether the database is that of a cluster with its sets merged in. */
Status unsharder_has_run(Ctx *ctx, Storage *storage, bool *out);
/* For a replica. It lasts as long as the scope; after an error, make a new one. */
Status unsharder_open(Ctx *ctx, Scope *scope, Node *node, Unsharder **out);
/* The feed must begin after this timestamp. Forgets whatever is not applied yet. */
Status unsharder_rewind(Ctx *ctx, Unsharder *self, Timestamp *out);
Status unsharder_take(Ctx *ctx, Unsharder *self, uint8_t part, const StreamRecord *record);
/* For a fresh copy of the home group: adds the rows of a set's copy of the same time. NULL: only
   converts the home group's, if that is needed. */
Status unsharder_seed(Ctx *ctx, Unsharder *self, Storage *set);

#endif
