// SPDX-License-Identifier: Apache-2.0
//
// The cluster as SQL sees it: its nodes and sets, and the administration functions, which
// are for superusers.
#include "catalog/acl.h"
#include "features/admin/admin_int.h"

/* Empty outside a cluster. */
static ClusterHealth read_health(Session *session, RowWriter *writer)
{
    const ShardControl *shards = &session_node(session)->control.cluster.shards;
    ClusterHealth health = {0};

    if (shards->arg)
        shards->health(shards->arg, writer_scope(writer), &health);
    return health;
}

static void write_text_or_null(RowWriter *writer, Str text)
{
    if (text.len)
        writer_text(writer, text);
    else
        writer_null(writer);
}

void admin_write_ids(RowWriter *writer, NodeIds nodes)
{
    Datum *items = scope_new_array(writer_scope(writer), Datum, nodes.count + 1);

    for (uint32_t i = 0; i < nodes.count; i++)
        items[i] = (Datum){.type = sql_type(OID_INT4), .int32 = (int32_t)nodes.ids[i]};
    writer_array(writer, OID_INT4, items, nodes.count);
}

Status admin_write_nodes(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    ClusterHealth health = read_health(session, writer);
    const ClusterNodeRow *rows = health.nodes;

    for (uint32_t i = 0; i < health.nodes_count; i++) {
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
        if (rows[i].disk_size_bytes)
            writer_int(writer, (int64_t)rows[i].disk_available_bytes);
        else
            writer_null(writer);
        writer_nonzero(writer, (int64_t)rows[i].disk_size_bytes);
        writer_bool(writer, rows[i].stop_risk == NULL);
        write_text_or_null(writer, str_from(rows[i].stop_risk));
        writer_int(writer, rows[i].protocol);
        writer_nonzero(writer, rows[i].newest_protocol);
        writer_end(writer);
    }
    return OK;
}

Status admin_write_sets(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    ClusterHealth health = read_health(session, writer);

    for (uint32_t i = 0; i < health.sets_count; i++) {
        const ClusterSetRow *set = &health.sets[i];

        writer_int(writer, set->id);
        writer_c(writer, set->state);
        writer_nonzero(writer, set->leader);
        admin_write_ids(writer, set->replicas);
        admin_write_ids(writer, set->healthy);
        writer_int(writer, set->wanted_count);
        writer_c(writer, set->regions);
        writer_int(writer, (int64_t)set->lag);
        writer_bool(writer, set->has_shards);
        writer_nonzero(writer, set->survivor);
        admin_write_time(writer, set->survivor_us);
        writer_bool(writer, set->is_commit_log);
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
    ClusterCommand command = (ClusterCommand)call->func->variant;
    return cluster->command(cluster->arg, call->ctx, command,
                            command == CLUSTER_FINALIZE ? 0 : (uint32_t)arg[0].int32);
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

Status admin_repair_set(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    static const char *const sources[] = {[REPAIR_FROM_REPLICA] = "replica",
                                          [REPAIR_FROM_BACKUP] = "backup",
                                          [REPAIR_FROM_NOTHING] = "nothing",
                                          [REPAIR_FROM_STORE] = "store",
                                          [REPAIR_FROM_NEWEST] = "newest"};
    const ClusterControl *cluster;
    Status st = find_cluster(session, call->ctx, &cluster);

    out->boolean = true;
    for (size_t i = 0; st == OK && i < ARRAY_COUNT(sources); i++) {
        if (str_is(datum_str(&arg[1]), sources[i]))
            return cluster->shards.repair(cluster->shards.arg, call->ctx, (uint32_t)arg[0].int32,
                                          (RepairSource)i, datum_str(&arg[2]));
    }
    if (st == OK)
        st =
            error_raise(call->ctx, E_INVALID_PARAMETER_VALUE,
                        "the source of a repair must be newest, replica, store, backup or nothing");
    return st;
}

Status admin_find_reach(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    const ClusterControl *cluster;
    Timestamp ts;

    TRY(find_cluster(session, call->ctx, &cluster));
    TRY(cluster->shards.find_reach(cluster->shards.arg, call->ctx, (uint32_t)arg[0].int32,
                                   datum_str(&arg[1]), &ts));
    out->int64 = (int64_t)(ts >> TIMESTAMP_COUNTER_BITS) - EPOCH_2000_US;
    out->is_null = ts == 0;
done:
    return st;
}
