// SPDX-License-Identifier: Apache-2.0
//
// The job that looks after incidents (os/incident.h). It writes their beginnings and ends to the
// server's log and to the event log, for the node's sets too. It confirms damage by reading the
// file again, since a cluster repairs only what has been confirmed. And it ends what is no longer
// true.
#include "node/node_int.h"

#include "base/bytes.h"
#include "monitor/events.h"
#include "node/index_check.h"
#include "node/set_path.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/incident.h"
#include "os/resources.h"
#include "storage/replica/replica.h"
#include "storage/verify.h"

#define SECOND_NS         INT64_C(1000000000)
/* An incident ends only if it has not recurred for this long. */
#define QUIET_NS          (5 * SECOND_NS)
/* The same for damage that cannot be checked again. */
#define FORGET_NS         (600 * SECOND_NS)
#define RECHECK_NS        (30 * SECOND_NS)
#define FREE_BYTES_MIN    ((uint64_t)4 << 20)
#define WAITING_BYTES_MAX ((size_t)256 << 10)

typedef struct DamageUpkeep {
    int64_t checked_ns, recheck_ns;
    StrBuf waiting; /* (key, row)... of a single server's events, until they can be committed */
} DamageUpkeep;

// --- reporting ----------------------------------------------------------------------------------

static void add_event(Job *job, ClusterEvent event)
{
    DamageUpkeep *self = job->state;
    const ShardControl *shards = &job->node->control.cluster.shards;
    StrBuf key = {0}, row = {0};

    if (shards->arg) {
        shards->add_event(shards->arg, event);
    } else if (self->waiting.len < WAITING_BYTES_MAX) {
        cluster_event_encode(&event, &key, &row);
        bytes_put_str(&self->waiting, strbuf_str(&key));
        bytes_put_str(&self->waiting, strbuf_str(&row));
    }
    strbuf_free(&key);
    strbuf_free(&row);
}

/* It fails while the disk is full, and a standby commits nothing. */
static void commit_events(Job *job)
{
    Status st = OK;
    DamageUpkeep *self = job->state;
    ByteReader waiting = {.rest = strbuf_str(&self->waiting)};
    Timestamp ts;
    Ctx ctx = {0};

    if (self->waiting.len == 0 || storage_is_replica(job->node->storage))
        return;
    WriteSet *set = writeset_new();
    while (waiting.rest.len) {
        Str key = bytes_take_str(&waiting), row = bytes_take_str(&waiting);

        TRY(writeset_put(&ctx, set, RELATION_EVENTS, key, row, TIMESTAMP_MAX));
    }
    TRY(storage_commit(&ctx, job->node->storage, set, 0, NULL, NULL, &ts));
    strbuf_clear(&self->waiting);
done:
    writeset_free(set);
    ctx_free(&ctx);
}

static void report_news(Job *job)
{
    Node *node = job->node;
    Incident news;

    if (node->is_clustered && !node->is_served) /* a set */
        return;
    while (incidents_take_news(job->scope, node->dir, &news)) {
        if (news.kind == INCIDENT_NOTICE) {
            node_warn(node, news.message);
            continue;
        }
        node_warn(node, scope_printf(job->scope, "problem %s%s: %s", incident_kind_name(news.kind),
                                     news.has_ended ? " has ended" : "", news.message));
        const char *message = scope_printf(job->scope, "%s%s",
                                           news.has_ended ? "no longer true: " : "", news.message);
        add_event(job, (ClusterEvent){.kind = news.has_ended ? EVENT_RESOLUTION : EVENT_PROBLEM,
                                      .set = node_set_of_path(node->dir, news.path),
                                      .message = str_from(message)});
    }
}

// --- reviewing ----------------------------------------------------------------------------------

static bool is_gone(Scope *scope, const char *path, bool only_its_folder)
{
    bool exists = true;

    if (only_its_folder)
        path = scope_strndup(scope, path, (size_t)(strrchr(path, '/') - path));
    (void)files_os()->ops->exists(files_os(), path, &exists);
    return !exists;
}

static bool is_file_mended(Job *job, const Incident *incident, bool rechecks)
{
    DamageUpkeep *self = job->state;
    Storage *storage = job->node->storage;
    const char *name = incident->path + strlen(job->node->dir) + 1;
    Ctx ctx = {.cancel = job->ctx->cancel};

    if (!storage_uses_table_file(storage, name))
        return true;
    if (!rechecks && (incident->is_confirmed || incident->last_ns < self->checked_ns))
        return false;
    Status st = storage_check_file(&ctx, storage, name, true, (VerifyPace){0});
    if (verify_is_damage(&ctx.error))
        incident_confirm(incident->path, storage_keeps_file_locally(storage, name));
    ctx_free(&ctx);
    return st == OK && clock_mono_ns() - incident->last_ns > QUIET_NS;
}

static bool has_ended(Job *job, const Incident *incident, bool rechecks)
{
    int64_t quiet_ns = clock_mono_ns() - incident->last_ns;
    bool is_own = incident_is_own(incident, job->node->dir);

    if (incident->kind == INCIDENT_DISK_FULL)
        return quiet_ns > QUIET_NS &&
               resources_disk_space(incident->path).available_bytes >= FREE_BYTES_MIN;
    if (incident->kind == INCIDENT_DAMAGED_INDEX)
        return is_own && !index_check_is_current(job->node, incident->path);
    if (!verify_is_table_file(incident->path))
        return quiet_ns > FORGET_NS || is_gone(job->scope, incident->path, false);
    /* A set's own job looks after its files, unless the replica has been deleted. */
    return is_own ? is_file_mended(job, incident, rechecks)
                  : is_gone(job->scope, incident->path, true);
}

static void review(Job *job)
{
    DamageUpkeep *self = job->state;
    int64_t now_ns = clock_mono_ns();
    Incident *incidents;
    uint32_t count = incidents_list(job->scope, job->node->dir, &incidents);
    bool rechecks = count && now_ns >= self->recheck_ns;

    for (uint32_t i = 0; i < count; i++) {
        if (has_ended(job, &incidents[i], rechecks))
            incident_end(incidents[i].kind, incidents[i].path);
    }
    self->checked_ns = now_ns;
    if (rechecks)
        self->recheck_ns = clock_mono_ns() + RECHECK_NS;
}

// --- the job ------------------------------------------------------------------------------------

bool damage_is_watched(const Node *node)
{
    return node->dir && node->has_writers;
}

Status damage_start(Job *job)
{
    DamageUpkeep *self = job->state = scope_new(job->lifetime, DamageUpkeep);

    strbuf_init_in(&self->waiting, job->lifetime);
    report_news(job); /* what opening has found */
    return OK;
}

Status damage_step(Job *job)
{
    report_news(job);
    review(job);
    commit_events(job);
    return OK;
}

/* A cluster node keeps its news for when it has been reopened. */
Status damage_finish(Job *job, bool saves)
{
    if (!job->node->is_clustered)
        report_news(job);
    if (saves)
        commit_events(job);
    return OK;
}
