// SPDX-License-Identifier: Apache-2.0
//
// The replicated state machine: a thread that owns the Node, applies committed entries to it,
// promotes it when this node leads, and reopens it afterwards. The Raft thread drives it and never
// waits for it.
#ifndef DBASPOT_CLUSTER_ENGINE_H
#define DBASPOT_CLUSTER_ENGINE_H

#include "bucket/member/member.h"
#include "cluster/cluster.h"
#include "cluster/log/raft_log.h"

/* A complete snapshot waits here to replace the database. */
#define ENGINE_SNAPSHOT_DIR "%s/" NODE_RAFT_DIR "/snapshot"
/* The same while it is being received. */
#define ENGINE_INCOMING_DIR "%s/" NODE_RAFT_DIR "/incoming"

typedef struct Engine Engine;

Engine *engine_new(Cluster *cluster, uint64_t commit_index);
Status engine_start(Ctx *ctx, Engine *engine);
/* Applies what is committed and closes the node. REQUIRES: it has stepped down. NULL allowed. */
void engine_free(Engine *engine);

/* The Raft thread. An entry of the term that this node leads makes the engine take over. */
void engine_commit(Engine *engine, uint64_t index, bool is_own_term);
void engine_step_down(Engine *engine);
/* NULL unless it leads; valid until engine_step_down. */
Outbox *engine_outbox(Engine *engine);
/* The ticket passes when the entry is applied; ignored while an earlier one waits. */
void engine_await(Engine *engine, uint64_t ticket, uint64_t index);
/* The log was reset to a snapshot at `index`, whose files are in ENGINE_SNAPSHOT_DIR. */
void engine_install(Engine *engine, uint64_t index);
/* The files in ENGINE_SNAPSHOT_DIR replace a damaged database, and the log stays. */
void engine_replace(Engine *engine);

/* Any thread. */
ClusterRole engine_role(const Engine *engine);
uint64_t engine_applied_index(const Engine *engine);
uint64_t engine_passed_ticket(const Engine *engine);
/* The log is not needed for the commits up to here. */
Timestamp engine_synced_ts(const Engine *engine);
/* It is replacing its Node, or waits to: borrowers must return it. */
bool engine_is_reopening(const Engine *engine);
/* NULL: there is none now. */
Node *engine_borrow(Engine *engine);
void engine_return(Engine *engine);

/* Opens a member's database as a replica, after installing a snapshot that waits. It completes
   `member` from the log and the commons. */
Status engine_open_node(Ctx *ctx, const Settings *settings, const char *dir, RaftLog *log,
                        NodeCommons commons, BucketMember member, Node **out);
Status engine_apply_entry(Ctx *ctx, Node *node, const RaftEntry *entry);

#endif
