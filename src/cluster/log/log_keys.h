// SPDX-License-Identifier: Apache-2.0
//
// The keyring of a Raft log, DIR/raft/key. It is separate from the database's, which a snapshot
// replaces. One thread.
#ifndef DBASPOT_CLUSTER_LOG_LOG_KEYS_H
#define DBASPOT_CLUSTER_LOG_LOG_KEYS_H

#include "cluster/log/raft_log.h"
#include "node/node.h"
#include "storage/keys/keyring.h"

#define RAFT_WAL_DIR       "%s/" NODE_RAFT_DIR "/log"
#define RAFT_SEGMENT_BYTES ((size_t)8 << 20)
#define RAFT_BUFFER_BYTES  ((size_t)2 << 20)

/* Writes a new keyring, and marks the state as encrypted; the caller saves it. */
Status log_keys_create(Ctx *ctx, const RaftLogOptions *options, NodeState *state, Keyring **out);
/* *out stays NULL for a plain log. E_CONFIG_FILE if a key is missing or not needed. */
Status log_keys_open(Ctx *ctx, const RaftLogOptions *options, NodeState *state, Keyring **out);
/* Encrypts a closed log if it is plain, and wraps its keys with the present master key. Can be
   repeated after a crash. */
Status log_keys_encrypt(Ctx *ctx, const RaftLogOptions *options);

#endif
