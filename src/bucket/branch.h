// SPDX-License-Identifier: Apache-2.0
//
// Creating, resetting, dropping and listing branches. None of this needs a server or a key, and
// none of it copies data. Any thread of any process.
#ifndef DBASPOT_BUCKET_BRANCH_H
#define DBASPOT_BUCKET_BRANCH_H

#include "base/settings.h"
#include "bucket/control.h"

struct BucketCommons;

typedef struct BranchRequest {
    const char *name;
    const char *parent; /* NULL: main, or for a reset the branch's parent */
    Timestamp at_ts;    /* 0: the parent's last commit */
    bool resets;        /* what it replaces stays listed, under another name, for its retention */
    bool recovers;  /* the reset only cuts a lost cluster's logs, so it keeps and refuses nothing */
    bool is_export; /* no gateway may wake it */
    /* The caller owns this group, and has uploaded its commits. Otherwise a running parent is given
       the time to do that. */
    uint32_t current_group;
    Timestamp needed_ts; /* of that group: it is an error if its sets do not get this far */
    int64_t wake_us;     /* of that group, whose head may not have it yet; 0: see the head */
    Str omitted_sets;    /* their ids, a byte each; only for an export, whose tables then lack their
                            rows */
} BranchRequest;

typedef struct BranchResult {
    Timestamp at_ts;                 /* the branch has the parent's commits up to here */
    char replaced[BRANCH_NAME_SIZE]; /* the name of what a reset has kept; may be empty */
} BranchResult;

/* A reset, like a drop, is E_NOT_IN_PREREQUISITE_STATE for a branch that has a legal hold. */
Status branch_create(Ctx *ctx, Stores *stores, const BranchRequest *request, BranchResult *out);
/* A server that has the branch stops. The collector frees its space. */
Status branch_drop(Ctx *ctx, Stores *stores, const char *name);
/* Drops what resets have kept for longer than its retention. */
Status branch_drop_expired(Ctx *ctx, Stores *stores);

typedef struct BranchInfo {
    Branch branch;
    HeadState state;
    bool is_damaged;                /* its head is, or is missing */
    bool is_unused;                 /* no server has opened it yet */
    Timestamp oldest_ts, newest_ts; /* a branch of it can start between these */
    int64_t wake_us;
    const char *address;
} BranchInfo;
typedef ARRAY(BranchInfo) BranchList;

/* In the order of their creation. */
Status branch_list(Ctx *ctx, Scope *scope, Stores *stores, BranchList *out);
/* "new", "open", "released", "dropping", "replaced" or "damaged". */
const char *branch_state_name(const BranchInfo *info);

/* For a branch with sharded tables. The directory is whole but for them, and they can be copied. */
typedef struct ExportFinish {
    Status (*run)(Ctx *ctx, void *arg, const char *dir, struct BucketCommons *commons);
    void *arg;
} ExportFinish;

/* export.c: makes an ordinary data directory of a branch at `request->at_ts`. It names only the
   parent; a branch of its own keeps the objects meanwhile. REQUIRES: `dir` does not exist. */
Status branch_export(Ctx *ctx, const Settings *settings, const BranchRequest *request,
                     const char *dir, const ExportFinish *finish, Timestamp *at_ts);

#endif
