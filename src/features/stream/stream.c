// SPDX-License-Identifier: Apache-2.0
//
// The feature's table, and the life cycle of its state.
// See stream.h.
#include "features/stream/stream_int.h"
#include "os/random.h"

#include "monitor/replication.h"

Status session_allow_replication(Ctx *ctx, Session *session)
{
    session_accept_commands(session);
    return session_check_replication(ctx, session);
}

uint64_t stream_journal_bytes(const Node *node)
{
    return stream_node(node)->journal_bytes;
}

static Status open_node(Ctx *ctx, Node *node, void **out)
{
    StreamNode *self = *out = scope_new(node->scope, StreamNode);

    self->slots = slots_new(node->scope);
    self->subscriptions = workers_new(node->scope, node);
    return random_entropy(ctx, &self->memory_timeline, sizeof self->memory_timeline);
}

static void on_event(Session *session, void *state, FeatureEvent event)
{
    StreamSession *self = state;

    if (self->exported && event != FEATURE_STATEMENT_ENDS) {
        txn_abort(self->exported);
        self->exported = NULL;
        activity_transaction(session_activity(session), 0, 0);
    }
    if (self->has_temporary_slots && event == FEATURE_SESSION_ENDS)
        slots_release(session, true);
}

static bool binds_to_node(const void *state)
{
    const StreamSession *self = state;

    return self->has_temporary_slots || self->exported;
}

static const Declaration declarations[] = {
#define DECLARATIONS "features/stream/stream.def"
#include "catalog/declare/rows.def"
};

Feature stream_feature = {
    .declarations = declarations,
    .open_node = open_node,
    .session_bytes = sizeof(StreamSession),
    .on_event = on_event,
    .binds_to_node = binds_to_node,
    .start_branch = stream_start_branch,
    .sleep_us_max = stream_sleep_us_max,
    .dialect = &(const CommandDialect){stream_parse_command, stream_run_command, stream_receive}};
