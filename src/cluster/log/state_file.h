// SPDX-License-Identifier: Apache-2.0
//
// DIR/raft/state: the node's identity, the member table and where its Raft log begins. The file is
// replaced atomically, and its presence makes the directory a cluster member's.
#ifndef DBASPOT_CLUSTER_LOG_STATE_FILE_H
#define DBASPOT_CLUSTER_LOG_STATE_FILE_H

#include "cluster/net/message.h"
#include "os/file.h"

typedef struct NodeState {
    NodeId id;
    LogPoint base;      /* entries through it are in the engine's files */
    uint64_t log_from;  /* the WAL position at which replay starts */
    RaftHardState hard; /* the log may have a newer one */
    MemberTable members;
    Str wrapped_key; /* see log_keys.c; empty: not encrypted */
} NodeState;

/* `dir` is the data directory. The key's bytes are in `scope`. */
Status state_file_read(Ctx *ctx, Scope *scope, Files *files, const char *dir, NodeState *out);
Status state_file_write(Ctx *ctx, Files *files, const char *dir, const NodeState *state);

#endif
