// SPDX-License-Identifier: Apache-2.0
//
// The state of moves to tier 5, a part of the open storage. Included through storage_core.h, whose
// locks guard it.
#ifndef DBASPOT_STORAGE_COMPACTION_MOVER_H
#define DBASPOT_STORAGE_COMPACTION_MOVER_H

#include "storage/relation.h"

/* Where a move that has stopped early goes on. */
typedef struct MoveRest {
    uint32_t segment; /* 0: nowhere */
    bool is_eager;
} MoveRest;

/* Versions of a relation that were flushed to tier 3 since it was last moved. */
typedef struct Unmoved {
    RelationId relation;
    uint64_t versions;
    uint64_t due_versions; /* so many are worth a move */
    Timestamp last_ts;     /* the newest of them */
    MoveRest rest;
} Unmoved;

/* How often a caller that waits for the mover looks for a cancel. */
#define MOVER_CANCEL_POLL_NS INT64_C(50000000)

/* A call of storage_settle that waits. */
typedef struct SettleRequest {
    struct SettleRequest *next;
    RelationId relation;
    bool erases, done;
    bool is_abandoned; /* its caller was cancelled during the move, so the mover frees it */
    Status status;
    char *message;
} SettleRequest;

/* Tier 3 has versions of a relation that count in tier 5 only; they go when no reader has a
   manifest from before. */
typedef struct Purge {
    RelationId relation;
    uint64_t manifest;
} Purge;

#define PURGES_MAX 64u

/* The flusher's notes for moves to tier 5; what others use is guarded by structure_mutex. */
typedef struct Mover {
    Unmoved *unmoved;
    uint32_t unmoved_count, unmoved_cap;
    Timestamp stuck_ts;       /* the horizon that was waited for in vain */
    RelationId eager;         /* its scans wait for a move: little that is new is enough; 0: none */
    bool owes_move;           /* of `eager`, for a load: also if no flush has rows of it */
    int64_t rests_until_ns;   /* not eager before that */
    size_t looked_bytes;      /* of the active generation, when it was looked at */
    int64_t look_ns;          /* how long until it is looked at again */
    SettleRequest *requests;  /* guarded */
    Purge purges[PURGES_MAX]; /* guarded; for the merger */
    uint32_t purges_count;
    _Atomic uint64_t moves_count;
    _Atomic RelationId moving;   /* the table that is moved; 0: none */
    _Atomic uint64_t moved_rows; /* of it, so far */
} Mover;

#endif
