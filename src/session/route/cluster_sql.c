// SPDX-License-Identifier: Apache-2.0
//
// The cluster as SQL sees it: dbaspot.nodes, which every role may read, and the administration
// functions, which are for superusers. Called through the session's hooks.
#include "catalog/acl.h"
#include "catalog/system_views.h"
#include "session/monitor/replication.h"
#include "session/session_int.h"

enum { REBALANCE_PAUSE = CLUSTER_TRANSFER_LEADER + 1, REBALANCE_RESUME };

static const char *const command_names[] = {
    [CLUSTER_DRAIN] = "dbaspot_cluster_drain",
    [CLUSTER_RESUME] = "dbaspot_cluster_resume",
    [CLUSTER_REMOVE] = "dbaspot_cluster_remove",
    [CLUSTER_TRANSFER_LEADER] = "dbaspot_cluster_transfer_leader",
    [REBALANCE_PAUSE] = "dbaspot_rebalance_pause",
    [REBALANCE_RESUME] = "dbaspot_rebalance_resume",
};

bool session_in_recovery(const Session *session)
{
    return session->routing.context.is_relayed || node_is_replica(session->node);
}

Status session_write_nodes(Session *session, void *writer)
{
    const ClusterControl *cluster = &session->node->control.cluster;
    ClusterNodeRow *rows = NULL;
    uint32_t count = cluster->arg ? cluster->list(cluster->arg, writer_scope(writer), &rows) : 0;

    for (uint32_t i = 0; i < count; i++) {
        writer_int(writer, rows[i].id);
        writer_c(writer, rows[i].address);
        writer_c(writer, rows[i].role);
        writer_bool(writer, rows[i].live);
        writer_c(writer, rows[i].region);
        writer_c(writer, rows[i].zone);
        writer_int(writer, (int64_t)rows[i].lag);
        writer_c(writer, rows[i].version);
        writer_c(writer, rows[i].cluster_address);
        writer_bool(writer, rows[i].read_only);
        writer_bool(writer, rows[i].draining);
        writer_int(writer, (int64_t)rows[i].term);
        writer_bool(writer, rows[i].is_local);
        writer_end(writer);
    }
    return OK;
}

Status session_cluster_function(Session *session, Ctx *ctx, const char *name, const Datum *args,
                                int64_t *out, bool *handled)
{
    const ClusterControl *cluster = &session->node->control.cluster;

    *handled = true;
    if (strcmp(name, "pg_is_in_recovery") == 0) {
        /* A relayed replication connection can change publications; Debezium asks first. */
        *out = session->stream.takes_commands ? session->node->replication->is_standby
                                              : session_in_recovery(session);
        return OK;
    }
    if (strcmp(name, "dbaspot_cluster_node") == 0) {
        *out = session->routing.context.node;
        return OK;
    }
    for (uint32_t i = 0; i < ARRAY_COUNT(command_names); i++) {
        if (strcmp(name, command_names[i]) != 0)
            continue;
        if (!acl_is_superuser(session->catalog, session->role))
            return error_raise(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for function %s",
                               name);
        if (!cluster->arg)
            return error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                               "this server is not part of a cluster");
        *out = true;
        if (i >= REBALANCE_PAUSE)
            return cluster->shards.pause_moves(cluster->shards.arg, ctx, i == REBALANCE_PAUSE);
        return cluster->command(cluster->arg, ctx, (ClusterCommand)i, (uint32_t)args[0].int32);
    }
    *handled = false;
    return OK;
}
