// SPDX-License-Identifier: Apache-2.0
//
// The cluster as SQL sees it: dbaspot.nodes, which every role may read, and the administration
// functions, which are for superusers.
#include "admin/admin_int.h"

Status admin_write_nodes(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    const ClusterControl *cluster = &session_node(session)->control.cluster;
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

static Status find_cluster(const Session *session, Ctx *ctx, const ClusterControl **out)
{
    *out = &session_node(session)->control.cluster;
    if ((*out)->arg)
        return OK;
    return error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE, "this server is not part of a cluster");
}

/* The variant is the ClusterCommand. */
Status admin_cluster_command(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    const ClusterControl *cluster;
    Status st = find_cluster(session, call->ctx, &cluster);

    out->boolean = true;
    if (st != OK)
        return st;
    return cluster->command(cluster->arg, call->ctx, (ClusterCommand)call->func->variant,
                            (uint32_t)arg[0].int32);
}

/* The variant pauses them; without it they resume. */
Status admin_pause_moves(Session *session, FuncCall *call, const Datum *arg UNUSED, Datum *out)
{
    const ClusterControl *cluster;
    Status st = find_cluster(session, call->ctx, &cluster);

    out->boolean = true;
    if (st != OK)
        return st;
    return cluster->shards.pause_moves(cluster->shards.arg, call->ctx, call->func->variant);
}
