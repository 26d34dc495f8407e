// SPDX-License-Identifier: Apache-2.0
//
// The view dbaspot.problems, and its verdict dbaspot.health. A cluster collects its nodes' problems
// itself (shard/health/); those of a single server are found here.
#include "bucket/bucket.h"
#include "catalog/acl.h"
#include "features/admin/admin_int.h"
#include "monitor/replication.h"
#include "os/incident.h"
#include "storage/export/attachment.h"

typedef ARRAY(ClusterProblemRow) Problems;

static void add_incidents(Scope *scope, const char *dir, Problems *out)
{
    static const char *const advice[] = {
        [INCIDENT_DAMAGED_FILE] =
            ("Put back an exact copy of the file and restart, or restore a backup. For a file "
             "in ros/, dropping its table helps too. Backups fail until then."),
        [INCIDENT_DAMAGED_INDEX] = "Rebuild it with REINDEX (REPAIR).",
        [INCIDENT_DISK_FULL] = "Free space on the disk, or enlarge it. No restart is needed."};
    Incident *incidents;
    uint32_t count = incidents_list(scope, dir, &incidents);

    for (uint32_t i = 0; i < count; i++)
        array_push(scope, out,
                   (ClusterProblemRow){.kind = incident_kind_name(incidents[i].kind),
                                       .message = incident_kind_summary(incidents[i].kind),
                                       .advice = advice[incidents[i].kind],
                                       .detail = incidents[i].message,
                                       .is_critical = true});
}

static void add_store_failure(Scope *scope, Bucket *bucket, Problems *out)
{
    Ctx failure = {0};

    if (bucket_check_uploads(&failure, bucket) != OK)
        array_push(
            scope, out,
            (ClusterProblemRow){
                .kind = "archive_failing",
                .message = "the server cannot write to its object store",
                .advice = "Make the object store reachable and writable, or free space in it.",
                .detail = scope_strdup(scope, failure.error.message),
                .is_critical = true});
    ctx_free(&failure);
}

static void add_archive_failure(Scope *scope, ReplicationLink *link, Problems *out)
{
    mutex_lock(&link->mutex);
    if (link->state && link->is_failing)
        array_push(scope, out,
                   (ClusterProblemRow){
                       .kind = "archive_failing",
                       .message = "the server cannot archive its log",
                       .advice = "Make the archive reachable and writable. If another server has "
                                 "replaced this one there, stop one of the two.",
                       .detail = str_to_c(scope, strbuf_str(&link->error)),
                       .is_critical = true});
    mutex_unlock(&link->mutex);
}

static void add_standby_failure(Scope *scope, ReplicationLink *link, Problems *out)
{
    mutex_lock(&link->mutex);
    if (link->state && link->is_failing)
        array_push(
            scope, out,
            (ClusterProblemRow){.kind = "standby_failing",
                                .message = "this standby does not receive its primary's commits",
                                .advice = "Make the primary reachable, and name it with "
                                          "--standby-of. If it is gone, run \"dbaspot promote\".",
                                .detail = str_to_c(scope, strbuf_str(&link->error))});
    mutex_unlock(&link->mutex);
}

static void add_backup_failure(Scope *scope, const Node *node, Problems *out)
{
    const char *failure = admin_last_backup_failure(scope, node);

    if (failure)
        array_push(
            scope, out,
            (ClusterProblemRow){.kind = "backup_failed",
                                .message = "the latest backup did not succeed",
                                .advice = "Remove the cause, and run \"dbaspot backup\" again.",
                                .detail = failure});
}

static Status find_problems(Ctx *ctx, Scope *scope, Node *node, Problems *out)
{
    const ShardControl *shards = &node->control.cluster.shards;
    ClusterHealth health = {0};
    bool is_detached = false;

    if (shards->arg)
        shards->health(shards->arg, scope, &health);
    for (uint32_t i = 0; i < health.problems_count; i++)
        array_push(scope, out, health.problems[i]);
    if (node->dir && !node->is_clustered) {
        add_incidents(scope, node->dir, out);
        if (node->bucket)
            add_store_failure(scope, node->bucket, out);
        add_archive_failure(scope, &node->replication->archive, out);
        add_standby_failure(scope, &node->replication->standby, out);
    }
    add_backup_failure(scope, node, out);
    Status st = attachment_is_detached(ctx, node->storage, &is_detached);
    if (is_detached)
        array_push(scope, out,
                   (ClusterProblemRow){
                       .kind = "detached",
                       .message = "this database is a detached copy: it does not archive, follow "
                                  "subscriptions, expire rows or sync",
                       .advice = "If it replaces its original, run \"dbaspot attach\"."});
    return st;
}

Status admin_write_problems(Session *session, Ctx *ctx, RowWriter *writer)
{
    bool sees_details =
        acl_has_privilege(session_catalog(session), session_role(session), FOR_MONITOR);
    Problems problems = {0};
    Status st = find_problems(ctx, writer_scope(writer), session_node(session), &problems);

    for (uint32_t i = 0; st == OK && i < problems.count; i++) {
        const ClusterProblemRow *problem = &problems.data[i];

        writer_c(writer, problem->is_critical ? "critical" : "warning");
        writer_c(writer, problem->kind);
        writer_nonzero(writer, problem->node);
        writer_nonzero(writer, problem->set);
        writer_c(writer, problem->message);
        if (sees_details && problem->detail && *problem->detail)
            writer_c(writer, problem->detail);
        else
            writer_null(writer);
        writer_c(writer, problem->advice);
        writer_end(writer);
    }
    return st;
}

Status admin_write_health(Session *session, Ctx *ctx, RowWriter *writer)
{
    Problems problems = {0};
    uint32_t critical_count = 0;
    Status st = find_problems(ctx, writer_scope(writer), session_node(session), &problems);

    if (st != OK)
        return st;
    for (uint32_t i = 0; i < problems.count; i++)
        critical_count += problems.data[i].is_critical;
    if (critical_count)
        writer_c(writer, "critical");
    else
        writer_c(writer, problems.count ? "degraded" : "healthy");
    writer_int(writer, critical_count);
    writer_int(writer, problems.count - critical_count);
    writer_end(writer);
    return OK;
}
