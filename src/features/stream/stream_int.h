// SPDX-License-Identifier: Apache-2.0
//
// The state of this feature, and the handlers of stream.def.
// Private to this layer.
#ifndef DBASPOT_STREAM_STREAM_INT_H
#define DBASPOT_STREAM_STREAM_INT_H

#include "features/stream/slots.h"
#include "features/stream/stream.h"
#include "features/stream/workers.h"

typedef struct StreamNode {
    Slots *slots;
    SubscriptionWorkers *subscriptions;
    _Atomic uint64_t journal_bytes;
    _Atomic bool changes_all_tables; /* all_tables.c */
    uint64_t memory_timeline;        /* origins.c */
} StreamNode;

typedef struct StreamSession {
    bool has_temporary_slots;
    Txn *exported;            /* the snapshot of the last command's new slot */
    struct Walsender *sender; /* while START_REPLICATION runs */
} StreamSession;

static inline StreamNode *stream_node(const Node *node)
{
    return node_feature(node, &stream_feature);
}

static inline StreamSession *stream_session(Session *session)
{
    return session_feature(session, &stream_feature);
}

#define DECLARATIONS "features/stream/stream.def"
#include "catalog/declare/prototypes.def"

/* The CommandDialect, in command.c and sender.c. */
Status stream_parse_command(Ctx *ctx, Scope *scope, Str text, AstList *statements);
Status stream_run_command(Session *session, Scope *scope, const AstNode *ast);
void stream_receive(Session *session, char type, Str payload);

/* upkeep.c */
Status stream_start_journal(Job *job);
Status stream_finish_journal(Job *job, bool saves);
Status stream_stop_workers(Job *job, bool saves);

/* branch.c: the hooks of the Feature. */
Status stream_start_branch(Ctx *ctx, Node *node);
int64_t stream_sleep_us_max(Node *node);

#endif
