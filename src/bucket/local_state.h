// SPDX-License-Identifier: Apache-2.0
//
// What a data directory remembers of its branch, in the file bucket/state. Opening decides from it
// whether the directory can be used or discarded. One thread at a time.
#ifndef DBASPOT_BUCKET_LOCAL_STATE_H
#define DBASPOT_BUCKET_LOCAL_STATE_H

#include "bucket/format/root.h"

/* The numbers are part of the format. */
typedef enum LocalPhase {
    PHASE_NONE,      /* there is no such file */
    PHASE_UPLOADING, /* it has a whole database of its own, which is being copied to the store */
    PHASE_BUILDING,  /* it has nothing of value yet */
    PHASE_ACTIVE,    /* it may have commits that the store lacks */
    PHASE_SEALED,    /* the store has everything */
    PHASES_COUNT
} LocalPhase;

typedef struct LocalState {
    LocalPhase phase;
    const char *url, *branch;
    uint64_t root_id;
    uint32_t group;
    /* The head is this directory's if it has one of these. The first may never have been written.
     */
    uint64_t token, previous_token;
    uint64_t sequence; /* no later checkpoint was made from this directory */
    uint64_t counter;  /* the store has had this version of the head */
    bool commits_to_store;
    /* Its commits may not continue the store's log, so its next checkpoint must be a base. */
    bool is_diverged;
    /* Of a single server; otherwise zeros. */
    uint64_t stamp;       /* of the folder in which this was written, which a copy lacks */
    uint64_t table_bytes; /* of the table of remote files, if it was closed after the release */

    /* Of a replica in a cluster; otherwise zeros. */
    uint64_t cluster_id;
    uint32_t set, incarnation;
    ObjectId base; /* the checkpoint that it holds; epoch 0: none */
    Timestamp base_ts, erased_ts;
    bool has_led; /* since then, so it holds epochs too */
} LocalState;

Status local_state_read(Ctx *ctx, Scope *scope, const char *dir, LocalState *out);
Status local_state_write(Ctx *ctx, const char *dir, const LocalState *state);

static inline bool local_state_is_attached(const LocalState *state)
{
    return state->phase != PHASE_NONE && state->phase != PHASE_UPLOADING;
}

#endif
