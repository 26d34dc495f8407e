// SPDX-License-Identifier: Apache-2.0
//
// Each link has a mutex, so that its thread can report while views read.
// See replication.h.
#include "monitor/replication.h"

#include "catalog/acl.h"
#include "os/clock.h"

static void link_free(void *arg)
{
    ReplicationLink *link = arg;

    strbuf_free(&link->peer);
    strbuf_free(&link->error);
    mutex_free(&link->mutex);
}

static void free_mutex(void *mutex)
{
    mutex_free(mutex);
}

ReplicationMonitor *replication_monitor_new(Scope *scope)
{
    ReplicationMonitor *monitor = scope_new(scope, ReplicationMonitor);

    mutex_init(&monitor->archive.mutex);
    mutex_init(&monitor->standby.mutex);
    scope_defer(scope, link_free, &monitor->archive);
    scope_defer(scope, link_free, &monitor->standby);
    mutex_init(&monitor->streams_mutex);
    scope_defer(scope, free_mutex, &monitor->streams_mutex);
    return monitor;
}

void replication_stream_add(ReplicationMonitor *monitor, ReplicationStream *stream)
{
    mutex_lock(&monitor->streams_mutex);
    stream->next = monitor->streams;
    monitor->streams = stream;
    mutex_unlock(&monitor->streams_mutex);
}

void replication_stream_remove(ReplicationMonitor *monitor, const ReplicationStream *stream)
{
    ReplicationStream **link = &monitor->streams;

    mutex_lock(&monitor->streams_mutex);
    while (*link != stream)
        link = &(*link)->next;
    *link = stream->next;
    mutex_unlock(&monitor->streams_mutex);
}

void replication_link_set_peer(ReplicationLink *link, const char *peer)
{
    mutex_lock(&link->mutex);
    strbuf_clear(&link->peer);
    strbuf_append_c(&link->peer, peer);
    mutex_unlock(&link->mutex);
}

void replication_link_set_state(ReplicationLink *link, const char *state, bool is_current)
{
    mutex_lock(&link->mutex);
    link->state = state;
    link->is_failing = false;
    if (is_current)
        link->current_us = clock_wall_us();
    mutex_unlock(&link->mutex);
}

void replication_link_advance(ReplicationLink *link, Timestamp commit_ts, uint32_t transfers)
{
    mutex_lock(&link->mutex);
    link->commit_ts = commit_ts;
    link->current_us = MAX(link->current_us, (int64_t)(commit_ts >> TIMESTAMP_COUNTER_BITS));
    link->transfers += transfers;
    mutex_unlock(&link->mutex);
}

bool replication_link_is_behind(ReplicationLink *link, Timestamp ts)
{
    mutex_lock(&link->mutex);
    bool is_behind = link->state && !link->is_failing && link->commit_ts < ts;
    mutex_unlock(&link->mutex);
    return is_behind;
}

bool replication_link_fail(ReplicationLink *link, const Error *error)
{
    mutex_lock(&link->mutex);
    bool is_new = !link->is_failing || !str_is(strbuf_str(&link->error), error->message);
    link->is_failing = true;
    link->failures++;
    link->error_us = clock_wall_us();
    strbuf_clear(&link->error);
    strbuf_append_c(&link->error, error->message);
    mutex_unlock(&link->mutex);
    return is_new;
}

bool replication_is_allowed(const Catalog *catalog, Oid oid)
{
    const Role *role = (const Role *)catalog_by_oid(catalog, oid);

    return role && (role->superuser || role->replication);
}

double replication_link_lag_seconds(ReplicationLink *link, Timestamp source_ts, int64_t started_us)
{
    mutex_lock(&link->mutex);
    int64_t since_us = MAX(link->current_us, started_us);
    bool is_active = link->state != NULL && link->commit_ts < source_ts;
    mutex_unlock(&link->mutex);
    return is_active ? (double)MAX(clock_wall_us() - since_us, 0) / 1e6 : 0;
}
