// SPDX-License-Identifier: Apache-2.0
//
// The life cycle of the service, and small helpers of the whole layer.
// See shard.h and shard_int.h.
#include <stdarg.h>

#include "features/retention/retention.h"
#include "os/sysinfo.h"
#include "shard/coord/coordinator.h"
#include "shard/delegate/delegate.h"
#include "shard/health/events.h"
#include "shard/health/monitor.h"
#include "shard/health/notes.h"
#include "shard/set/outboxes.h"
#include "shard/set/replicas.h"

ShardService *shard_service_new(const Settings *settings, Cluster *const *home,
                                const ClusterHost *host)
{
    ShardService *service = mem_alloc_zero(sizeof *service);

    service->settings = settings;
    service->home = home;
    service->host = *host;
    service->cores = sysinfo_cores();
    service->timeout_ns = settings_int(settings, SETTING_CLUSTER_TIMEOUT) * SHARD_MS_NS;
    service->lines = lines_new(service);
    service->outboxes = outboxes_new();
    service->inlets = inlets_new(service);
    service->replicas = replicas_new(service);
    service->notes = notes_new();
    service->events = events_new(service);
    service->monitor = monitor_new(service);
    mutex_init(&service->mutex);
    condition_init(&service->returned);
    return service;
}

Status shard_service_start(Ctx *ctx, ShardService *service)
{
    Status st = OK;

    TRY(replicas_start(ctx, service->replicas));
    TRY(monitor_start(ctx, service->monitor));
    TRY(events_start(ctx, service->events));
done:
    return st;
}

void shard_service_retire(ShardService *service)
{
    replicas_retire(service->replicas);
}

void shard_service_stop(ShardService *service)
{
    replicas_stop(service->replicas);
    service->stopping = true;
    monitor_stop(service->monitor);
    events_stop(service->events);
    inlets_stop(service->inlets);
}

void shard_service_free(ShardService *service)
{
    ASSERT(!service->coordinator);
    inlets_free(service->inlets);
    replicas_free(service->replicas);
    monitor_free(service->monitor);
    events_free(service->events);
    notes_free(service->notes);
    lines_free(service->lines);
    shard_loops_free(service);
    outboxes_free(service->outboxes);
    condition_free(&service->returned);
    mutex_free(&service->mutex);
    mem_free(service);
}

// --- the coordinator ----------------------------------------------------------------------------

ShardControl shard_attach(ShardService *service, Node *node)
{
    Coordinator *coordinator = coordinator_new(service, node);

    node_retention(node)->sets_requests = service->erase_requests;
    mutex_lock(&service->mutex);
    service->coordinator = coordinator;
    mutex_unlock(&service->mutex);
    return coordinator_control(coordinator);
}

Status shard_lead(Ctx *ctx, ShardService *service)
{
    return coordinator_lead(ctx, service->coordinator);
}

void shard_detach(ShardService *service)
{
    Coordinator *coordinator = service->coordinator;

    if (!coordinator)
        return;
    coordinator_stop(coordinator);
    mutex_lock(&service->mutex);
    service->coordinator = NULL;
    while (service->borrowers)
        condition_wait(&service->returned, &service->mutex);
    mutex_unlock(&service->mutex);
    grantor_stop(coordinator->grantor);
}

uint32_t shard_count_transactions(ShardService *service)
{
    mutex_lock(&service->mutex);
    uint32_t count = service->coordinator ? service->coordinator->grantor->obligations : 0;
    mutex_unlock(&service->mutex);
    return count;
}

Coordinator *shard_borrow_node(ShardService *service)
{
    mutex_lock(&service->mutex);
    Coordinator *coordinator = service->coordinator;
    service->borrowers += coordinator != NULL;
    mutex_unlock(&service->mutex);
    return coordinator;
}

Coordinator *shard_borrow_coordinator(ShardService *service)
{
    Coordinator *coordinator = shard_borrow_node(service);

    if (!coordinator ||
        (coordinator->is_leading && cluster_role_leads(shard_home_view(service).role)))
        return coordinator;
    shard_return_coordinator(service);
    return NULL;
}

void shard_return_coordinator(ShardService *service)
{
    mutex_lock(&service->mutex);
    service->borrowers--;
    condition_signal(&service->returned);
    mutex_unlock(&service->mutex);
}

// --- helpers ------------------------------------------------------------------------------------

void shard_log(const ShardService *service, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    char *message = mem_vprintf(format, args);
    va_end(args);
    service->host.log(service->host.arg, message);
    mem_free(message);
}

Status shard_to_pool(Ctx *ctx)
{
    error_raise(ctx, STATUS_TO_POOL, "an event loop cannot wait for a shard");
    return STATUS_TO_POOL;
}

void shard_sleep(int64_t ns)
{
    Event never;

    event_init(&never);
    event_wait_until(&never, clock_mono_ns() + ns);
}

void shard_raise(_Atomic Timestamp *value, Timestamp ts)
{
    Timestamp known = atomic_load(value);

    while (known < ts && !atomic_compare_exchange_weak(value, &known, ts)) {
    }
}

void shard_learn_incarnations(ShardService *service, const SetTable *table)
{
    mutex_lock(&service->mutex);
    for (SetId id = 1; id <= table->last; id++) {
        if (table->sets[id].incarnation > service->incarnations[id])
            service->incarnations[id] = table->sets[id].incarnation;
    }
    mutex_unlock(&service->mutex);
}

bool shard_failpoint_is_set(const ShardService *service, const char *name)
{
    Str dir = settings_string(service->settings, SETTING_FAILPOINT_DIRECTORY);
    bool exists = false;
    Ctx ctx;

    if (LIKELY(dir.len == 0))
        return false;
    char *path = mem_printf("%s/%s", dir.ptr, name);
    ctx_init(&ctx);
    bool is_set = files_exists(&ctx, files_os(), path, &exists) == OK && exists;
    ctx_free(&ctx);
    mem_free(path);
    return is_set;
}

void shard_failpoint(const ShardService *service, const char *name, const _Atomic bool *active)
{
    if (shard_on_event_loop()) /* its caller has looked before it began */
        return;
    for (bool is_first = true; *active && shard_failpoint_is_set(service, name); is_first = false) {
        if (is_first)
            shard_log(service, "waiting at failpoint %s", name);
        shard_sleep(10 * SHARD_MS_NS);
    }
}

bool shard_confirm_leadership(const ShardService *service, Cluster *group)
{
    ClusterView view = cluster_view(group);

    if (LIKELY(view.has_lease))
        return cluster_role_leads(view.role);
    int64_t deadline_ns = clock_mono_ns() + service->timeout_ns;
    uint64_t ticket = cluster_request_barrier(group);
    shard_note_wait();
    for (;; shard_sleep(SHARD_MS_NS)) {
        bool has_passed = cluster_barrier_passed(group, ticket);
        if (!cluster_role_leads(cluster_view(group).role) || clock_mono_ns() > deadline_ns)
            return false;
        if (has_passed)
            return true;
    }
}
