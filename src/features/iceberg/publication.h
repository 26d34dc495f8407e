// SPDX-License-Identifier: Apache-2.0
//
// A node's publications, and their states in the object store. One thread at a time has the turn,
// and only that one changes anything. The mutex lets others read what is marked as guarded.
#ifndef DBASPOT_ICEBERG_PUBLICATION_H
#define DBASPOT_ICEBERG_PUBLICATION_H

#include "base/map.h"
#include "bucket/share.h"
#include "features/iceberg/format/state.h"
#include "os/thread.h"
#include "session/node_state.h"

/* A state with its encoding, in a scope of its own. */
typedef struct StoredState {
    Scope *scope;
    Str bytes;
    PublishedState state;
} StoredState;

/* How far a publication is, as far as this process knows. */
typedef struct Progress {
    uint64_t stamp;     /* the source_stamp of what is published; 0: unknown */
    int64_t current_us; /* when nothing was pending; since 1970 */
    char error[256];    /* of the last attempt */
} Progress;

typedef struct Publication {
    Oid table;
    StoredState *shown; /* what readers get; guarded */
    StoredState *next;  /* is being stored, and may be in the store already; may be NULL */
    StoreTag tag;       /* of the state in the store */
    bool is_settled;    /* the store has exactly the files of `shown`, and there is no `next` */
    Progress progress;  /* guarded */
    uint64_t files_stamp;
    int64_t due_ns; /* the job leaves it alone until then */
} Publication;

typedef struct Publications {
    Node *node;
    Scope *scope;
    Mutex mutex;
    _Atomic bool is_turn_taken;
    _Atomic bool is_loaded;
    U64Map *by_table;      /* Publication; guarded */
    uint128_t pinned_hash; /* of the objects in the pin; 0: unknown */
    /* The tables that are to be published in this version of the catalog. */
    uint64_t catalog_version;
    StrBuf wanted; /* u32 each */
} Publications;

/* The right to change publications. All calls that take it can block. */
typedef struct Turn {
    Ctx *ctx;
    Scope *scope;
    Publications *all;
    Store *store;
} Turn;

bool publications_are_needed(const Node *node);
/* False on a node that only reads; it reads the states anew in each turn. */
bool publications_are_writable(const Node *node);
Publications *publications_new(Node *node);
TablePlace publications_place(const Publications *all, Oid table);

/* Waits for the turn, and reads the states if that has not been done. End it after an error too. */
Status turn_begin(Ctx *ctx, Publications *all, Turn *out);
void turn_end(Turn *turn);

/* An existing one, or one without snapshots. */
Publication *publication_get(Turn *turn, Oid table);
/* Must precede the writing of a new version's files, so that a crash leaves none unaccounted for.
 */
Status publication_prepare(Turn *turn, Publication *self);
/* Makes a copy of `state` the one that readers get. After an error, publication_settle goes on. */
Status publication_commit(Turn *turn, Publication *self, const PublishedState *state);
/* Completes an interrupted commit, and deletes the files that the state does not need. */
Status publication_settle(Turn *turn, Publication *self);
/* Deletes all of its files. */
Status publication_withdraw(Turn *turn, Publication *self);
/* Withdraws it, deletes its state, and frees it. */
Status publication_drop(Turn *turn, Publication *self);

#endif
