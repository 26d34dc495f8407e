// SPDX-License-Identifier: Apache-2.0
//
// A group's head: who owns it, and the checkpoints and log that make up its database and history.
// It is replaced by conditional writes. Plain data, which is copied by assignment.
#ifndef DBASPOT_BUCKET_FORMAT_HEAD_H
#define DBASPOT_BUCKET_FORMAT_HEAD_H

#include "bucket/format/envelope.h"
#include "storage/relation.h"

#define HEAD_CHECKPOINTS_MAX  128u
#define HEAD_SPANS_MAX        1024u
#define HEAD_TAIL_BYTES_MAX   ((size_t)128 << 10)
/* The limit for a head that each commit rewrites. */
#define HEAD_SHORT_TAIL_BYTES ((size_t)32 << 10)
#define HEAD_ADDRESS_SIZE     272u

/* The numbers of these two are part of the format. */
typedef enum HeadState { HEAD_RELEASED, HEAD_OWNED, HEAD_DROPPED, HEAD_STATES_COUNT } HeadState;
typedef enum HeadOrigin {
    ORIGIN_OWN,
    ORIGIN_BRANCH, /* it has never been served; its log may go on after through_ts */
    /* Commits may have been lost, so its owner must begin a timeline. Without a checkpoint: the
       head was lost, and its owner has yet to upload a directory in its place. */
    ORIGIN_FORCE,
    ORIGINS_COUNT
} HeadOrigin;

typedef struct HeadCheckpoint {
    ObjectId id;
    Timestamp from_ts;   /* branches from this time on can start from it; at most end_ts */
    Timestamp end_ts;    /* it has the commits up to here */
    Timestamp erased_ts; /* the last erasure that had finished before it */
    uint64_t segment;    /* later commits are in this segment, or after it */
} HeadCheckpoint;

/* Consecutive segments that one owner wrote. Their numbers go on across owners and branches. */
typedef struct HeadSpan {
    ObjectId first;
    uint64_t count;
} HeadSpan;

typedef struct Head {
    uint32_t group;
    uint32_t epoch;   /* rises with each owner */
    uint64_t token;   /* random for each epoch */
    uint64_t counter; /* rises with each write, so no two versions are equal */
    /* Of the Raft group whose leader owns it; zeros for a single server. */
    uint64_t cluster_id, term;
    HeadState state;
    HeadOrigin origin;
    bool
        commits_to_store; /* the owner acknowledges nothing that is not here, and renews the head */
    bool is_behind;       /* the owner is still uploading commits */
    bool has_legal_hold;  /* OBJ-13 */
    bool takes_additions; /* set by the owner for its own writes; never set by head_decode */
    uint32_t lag_ms;      /* how long it may wait before it uploads a commit */
    char address[HEAD_ADDRESS_SIZE]; /* where gateways reach it; may be empty */
    int64_t wake_us;                 /* when a released branch has work to do; 0: never */
    int64_t wake_ended_us;           /* when it last ceased to have such work; 0: never */
    int64_t retention_us;
    uint64_t sequence; /* of its newest checkpoint */
    /* This group's objects before it are never named again, unless this head names them. */
    ObjectId settled;
    ObjectId pins[PINS_COUNT];
    Timestamp through_ts; /* the database is the commits up to here */
    uint64_t next_segment;
    uint32_t checkpoints_count, spans_count, tail_bytes;
    HeadCheckpoint checkpoints[HEAD_CHECKPOINTS_MAX]; /* oldest first; none: no database yet */
    HeadSpan spans[HEAD_SPANS_MAX]; /* from the oldest checkpoint's segment to next_segment */
    char tail[HEAD_TAIL_BYTES_MAX]; /* the start of the next segment; the last field */
} Head;

/* As an assignment, but leaves out the unused parts of the arrays. */
void head_copy(Head *to, const Head *from);
void head_encode(StrBuf *out, const Head *head);
/* For comparisons: leaves out the fields that an addition can change. */
void head_encode_without_commits(StrBuf *out, const Head *head);
Status head_decode(Ctx *ctx, uint32_t group, Str bytes, Head *out);

/* REQUIRES: it has one. */
static inline const HeadCheckpoint *head_newest(const Head *head)
{
    ASSERT(head->checkpoints_count > 0);
    return &head->checkpoints[head->checkpoints_count - 1];
}

void head_set_wake(Head *head, int64_t wake_us, int64_t now_us);
/* Its epoch is 0 if the head does not have that segment. */
ObjectId head_segment(const Head *head, uint64_t number);
/* The owner has written the next segment, which begins with the tail. REQUIRES: room for a span. */
void head_add_segment(Head *head);
/* When the list is full, an older checkpoint makes room. The log around it stays. */
void head_add_checkpoint(Head *head, const HeadCheckpoint *checkpoint);
/* Drops the first `count` checkpoints, and the log that only they need. */
void head_drop_oldest(Head *head, uint32_t count);
/* Drops what no branch needs that starts at `ts` or later. False: there is none. */
bool head_drop_before(Head *head, Timestamp ts);
/* The same for the branches that start within retention_us of `now_us`. */
bool head_expire(Head *head, int64_t now_us);

#endif
