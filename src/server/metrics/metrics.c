// SPDX-License-Identifier: Apache-2.0
//
// Counting, sampling and Prometheus's exposition format. While a cluster node reopens its database,
// the values that come from the database are zero. See metrics.h.
#include "features/edge/edge.h"
#include "features/stream/stream.h"
#include "monitor/replication.h"
#include "os/clock.h"
#include "os/resources.h"
#include "os/sysinfo.h"
#include "server/route/route_int.h"
#include "session/node_state.h"

#define HISTOGRAM "dbaspot_query_duration_seconds"

const MetricInfo metric_infos[METRICS_COUNT] = {
#define METRIC(id, name, kind, source, help) [id] = {name, help, METRIC_KIND_##kind},
#include "server/metrics/metrics.def"
#undef METRIC
};

typedef struct Sources {
    bool is_ready, is_leader;
    int64_t started_s, backup_s, backup_done_s, connections, connections_max;
    uint64_t memory_limit, term, lag;
    uint32_t node, nodes, live_nodes;
    ClusterHealth health; /* its figures only */
    uint32_t led_sets;
    uint64_t row_calls, leader_calls;
    double standby_lag_s, archive_lag_s;
    EdgeStatus edge;
    int64_t edge_lag_s;
    uint64_t sync_conflicts, journal_bytes;
    DiskSpace disk;
    StorageStats storage;
} Sources;

static void increase(_Atomic int64_t *counter, int64_t amount)
{
    atomic_store_explicit(counter, atomic_load_explicit(counter, memory_order_relaxed) + amount,
                          memory_order_relaxed);
}

void metrics_add(Loop *loop, MetricId id, int64_t amount)
{
    increase(&loop->metrics.values[id], amount);
}

void metrics_note_query(Loop *loop, int64_t ns)
{
    uint64_t units = (uint64_t)ns / LATENCY_FIRST_NS;
    int bucket = units ? 64 - __builtin_clzll(units) : 0;

    metrics_add(loop, METRIC_QUERIES, 1);
    increase(&loop->metrics.latency[MIN(bucket, LATENCY_BUCKETS - 1)], 1);
    increase(&loop->metrics.latency_ns, ns);
}

const char *metrics_unready_reason(const Loop *loop, bool with_shards)
{
    ClusterHealth health;

    if (loop->stopping)
        return "the server is stopping";
    if (!loop->has_node)
        return "the node is joining its cluster or reopening its database";
    if (!loop->cluster)
        return NULL;
    if (cluster_view(loop->server->cluster->cluster).leader == 0)
        return "the node knows no leader";
    Scope *scope = scope_open(NULL, "readiness");
    shard_health(loop->server->cluster->shards, scope, &health);
    scope_close(scope);
    if (!health.has_caught_up)
        return "the node is catching up";
    return with_shards && health.unavailable_count ? "some shards have no leader with a quorum"
                                                   : NULL;
}

static void read_cluster(ServerCluster *host, Sources *out)
{
    Scope *scope = scope_open(NULL, "metrics");
    ClusterView view = cluster_view(host->cluster);
    ClusterHealth *health = &out->health;

    shard_health(host->shards, scope, health);
    out->node = view.self;
    out->term = view.term;
    out->is_leader = cluster_role_leads(view.role);
    out->nodes = health->nodes_count;
    for (uint32_t i = 0; i < health->nodes_count; i++) {
        out->live_nodes += health->nodes[i].live;
        out->lag += health->nodes[i].is_local ? health->nodes[i].lag : 0;
    }
    for (uint32_t i = 0; i < health->sets_count; i++)
        out->led_sets += health->sets[i].leader == view.self;
    out->row_calls = shard_row_calls_count(host->shards);
    out->leader_calls = shard_leader_calls_count(host->shards);
    out->archive_lag_s = shard_archive_lag_seconds(host->shards);
    scope_close(scope);
}

static void read_sources(Loop *loop, Sources *out)
{
    Server *server = loop->server;

    *out = (Sources){
        .is_ready = metrics_unready_reason(loop, true) == NULL,
        .started_s = server->started_s,
        .backup_done_s = atomic_load(&server->backup_done_s),
        .backup_s = atomic_load(&server->backup_s),
        .connections = server_count_clients(server),
        .connections_max = settings_int(server->settings, SETTING_MAX_CONNECTIONS),
        .memory_limit = node_memory_limit(server->settings),
        .disk = resources_disk_space(settings_string(server->settings, SETTING_DATA_DIRECTORY).ptr),
    };
    if (!loop->has_node)
        return;
    ReplicationMonitor *replication = node_replication(server->node);
    storage_stats(node_storage(server->node), &out->storage);
    out->is_leader = !node_is_replica(server->node);
    if (server->cluster)
        read_cluster(server->cluster, out);
    out->edge = node_edge_status(server->node);
    out->sync_conflicts = edge_conflicts_count(server->node);
    out->journal_bytes = stream_journal_bytes(server->node);
    if (out->edge.state && out->is_leader)
        out->edge_lag_s =
            (clock_wall_us() - MAX(out->edge.synced_us, out->started_s * 1000000)) / 1000000;
    if (out->is_leader) {
        double lag_s = replication_link_lag_seconds(&replication->archive,
                                                    storage_durable_ts(node_storage(server->node)),
                                                    out->started_s * 1000000);

        out->archive_lag_s = MAX(out->archive_lag_s, lag_s);
    }
    if (atomic_load(&replication->is_standby))
        out->standby_lag_s = replication_link_lag_seconds(&replication->standby, UINT64_MAX,
                                                          out->started_s * 1000000);
}

void metrics_sample(Loop *loop, MetricSample *out)
{
    enum { COUNTED = 0 };
    Sources sources, *from = &sources;

    read_sources(loop, from);
    *out = (MetricSample){.time_s = (double)clock_wall_us() / 1e6, .node = from->node};
#define METRIC(id, name, kind, source, help) out->values[id] = (double)(source);
#include "server/metrics/metrics.def"
#undef METRIC
    for (uint32_t i = 0; i < loop->server->loops_count; i++) {
        LoopMetrics *counted = &loop->server->loops[i].metrics;

        for (int id = 0; id < METRICS_COUNT; id++)
            out->values[id] += (double)atomic_load(&counted->values[id]);
        for (int bucket = 0; bucket < LATENCY_BUCKETS; bucket++)
            out->latency[bucket] += atomic_load(&counted->latency[bucket]);
        out->latency_ns += atomic_load(&counted->latency_ns);
    }
}

void metrics_expose(Loop *loop, StrBuf *out)
{
    MetricSample sample;
    long long count = 0;

    metrics_sample(loop, &sample);
    for (int id = 0; id < METRICS_COUNT; id++) {
        const MetricInfo *info = &metric_infos[id];
        bool counts = info->kind == METRIC_KIND_COUNTER;
        const char *suffix = counts ? "_total" : "";

        strbuf_printf(out, "# HELP dbaspot_%s%s %s\n", info->name, suffix, info->help);
        strbuf_printf(out, "# TYPE dbaspot_%s%s %s\n", info->name, suffix,
                      counts ? "counter" : "gauge");
        strbuf_printf(out, "dbaspot_%s%s %.15g\n", info->name, suffix, sample.values[id]);
    }
    strbuf_append_c(out, "# HELP " HISTOGRAM " Duration of queries, including their commits.\n"
                         "# TYPE " HISTOGRAM " histogram\n");
    for (int i = 0; i < LATENCY_BUCKETS; i++) {
        count += sample.latency[i];
        if (i < LATENCY_BUCKETS - 1)
            strbuf_printf(out, HISTOGRAM "_bucket{le=\"%.9g\"} %lld\n",
                          (double)((int64_t)LATENCY_FIRST_NS << i) / 1e9, count);
    }
    strbuf_printf(out, HISTOGRAM "_bucket{le=\"+Inf\"} %lld\n", count);
    strbuf_printf(out, HISTOGRAM "_sum %.9f\n", (double)sample.latency_ns / 1e9);
    strbuf_printf(out, HISTOGRAM "_count %lld\n", count);
}
