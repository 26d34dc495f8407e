// SPDX-License-Identifier: Apache-2.0
//
// A replica that fails is closed and opened again after a pause. Meanwhile the node counts as
// unable to write, so it loses its leaderships and in time its replicas. See replica.h.
#include "shard/set/replica.h"

#include "bucket/member/member.h"
#include "features/retention/retention.h"
#include "shard/coord/coordinator.h"
#include "shard/health/monitor.h"
#include "shard/set/replicas.h"
#include "storage/export/attachment.h"
#include "storage/export/retention.h"
#include "storage/export/timeline.h"

#define REOPEN_NS    (2000 * SHARD_MS_NS)
/* After a failure it must work for this long. */
#define PROBATION_NS (5000 * SHARD_MS_NS)
/* Longer than a leader's report can lag behind its members. */
#define OUTCAST_NS   (5000 * SHARD_MS_NS)

// --- the host of its group ----------------------------------------------------------------------

static void on_log(void *arg, const char *message)
{
    const Replica *replica = arg;

    shard_log(replica->participant.service, "set %u: %s", replica->id, message);
}

static void on_archive_problem(void *arg, const Error *error)
{
    const Replica *replica = arg;

    shard_log(replica->participant.service, "set %u: archiver: %s", replica->id, error->message);
}

/* A cluster that is attached stays so. Until the home group's database has shown that, the set does
   not archive. */
static ArchiverAttachment cluster_attachment(void *arg)
{
    ShardService *service = ((Replica *)arg)->participant.service;
    Coordinator *home = service->is_attached ? NULL : shard_borrow_node(service);
    bool is_detached = false;
    Ctx ctx = {0};

    if (home) {
        if (attachment_is_detached(&ctx, home->node->storage, &is_detached) == OK)
            service->is_attached = !is_detached;
        shard_return_coordinator(service);
    }
    ctx_free(&ctx);
    if (service->is_attached)
        return ARCHIVER_ATTACHED;
    return is_detached ? ARCHIVER_DETACHED : ARCHIVER_UNDECIDED;
}

static Status on_attach(void *arg, Ctx *ctx, Node *node)
{
    Status st = OK;
    Replica *replica = arg;
    Scope *scope = scope_open(NULL, "timeline");
    TimelineHistory history;

    replica->node = node;
    replica->incarnation = cluster_incarnation(cluster_view(replica->group).term);
    if (replica->participant.founded_ts || replica->incarnation != replica->prepared_for)
        replica->participant.restored_ts = 0; /* it has been reopened since */
    replica->participant.founded_ts =
        replica->participant.restored_ts ? storage_installed_ts(node->storage) : 0;
    txn_manager_follow_horizon(node->txns, &replica->participant.service->horizon);
    node_retention(node)->home_request = &replica->participant.service->erase_requests[replica->id];
    retention_set_limit(node->storage,
                        (uint64_t)settings_int(replica->settings, SETTING_MAX_SLOT_WAL_KEEP_SIZE));
    log_keep_for_standbys(replica->participant.service, node->storage);
    TRY(timeline_read(ctx, scope, node->storage, &history));
    replica->database_id = timeline_database_id(&history);
    TRY(participant_start(ctx, &replica->reader, NULL, node));
    TRY(archiver_start(ctx, node,
                       &(ArchiverOptions){.settings = replica->settings,
                                          .set_id = replica->database_id,
                                          .warn = on_archive_problem,
                                          .attachment = cluster_attachment,
                                          .arg = replica},
                       &replica->archiver));
done:
    scope_close(scope);
    return st;
}

static Status on_lead(void *arg, Ctx *ctx)
{
    Replica *replica = arg;

    return participant_start(ctx, &replica->participant, replica->group, replica->node);
}

static void on_detach(void *arg)
{
    Replica *replica = arg;
    Ctx ctx = {0};

    participant_stop(&replica->participant);
    participant_stop(&replica->reader);
    if (archiver_stop(&ctx, replica->archiver, replica->participant.service->retiring) != OK)
        on_archive_problem(replica, &ctx.error);
    ctx_free(&ctx);
    replica->archiver = NULL;
}

static void on_event(void *arg UNUSED)
{
}

static uint32_t count_transactions(void *arg)
{
    const Participant *leader = &((Replica *)arg)->participant;
    uint32_t transactions = leader->transactions; /* first, since they let fragments in */

    return transactions + leader->fragments;
}

static uint32_t drain(void *arg, bool drains)
{
    Participant *reader = &((Replica *)arg)->reader;

    mutex_lock(&reader->mutex);
    reader->is_draining = drains;
    bool is_read = reader->branches != NULL;
    mutex_unlock(&reader->mutex);
    return is_read;
}

static bool may_use_store(void *arg)
{
    return ((Replica *)arg)->may_use_store;
}

static void on_stop(void *arg)
{
    ((Replica *)arg)->has_stopped = true;
}

// --- opening, closing and deleting --------------------------------------------------------------

static const char *dir_of(const Replica *self, Scope *scratch)
{
    return scope_printf(scratch, "%s/%u", self->sets_dir, self->id);
}

/* *out is set also after an error. */
static Status make_settings(Ctx *ctx, const Replica *self, const ReplicaOrders *orders,
                            Settings **out)
{
    Status st = OK;
    const Settings *base = self->participant.service->settings;
    const struct {
        SettingId id;
        const char *value;
    } changes[] = {
        {SETTING_DATA_DIRECTORY, dir_of(self, orders->scratch)},
        {SETTING_AUDIT_DIR, ""}, /* the home group's leader logs for the sets */
        {SETTING_REPLICATION_FACTOR,
         scope_printf(orders->scratch, "%u", orders->set.policy.replicas)},

    };

    *out = settings_copy(base);
    TRY(bucket_clear_settings(ctx, *out)); /* it has the home group's store */
    for (size_t i = 0; i < ARRAY_COUNT(changes); i++)
        TRY(settings_set(ctx, *out, changes[i].id, str_from(changes[i].value)));
    TRY(files_make_dir(ctx, files_os(), self->sets_dir));
    TRY(files_sync_dir(ctx, files_os(), scope_printf(orders->scratch, "%s/..", self->sets_dir)));
done:
    return st;
}

/* SHARD-5 */
static bool is_founder(const ReplicaOrders *orders)
{
    return orders->is_known && !orders->set.is_founded && orders->set.founder == orders->node &&
           orders->set.phase != SET_RETIRED;
}

static Status open_group(Ctx *ctx, Replica *self, const ReplicaOrders *orders)
{
    Status st = OK;
    ClusterHost host = {.arg = self,
                        .log = on_log,
                        .attach = on_attach,
                        .lead = on_lead,
                        .detach = on_detach,
                        .changed = on_event,
                        .barrier_passed = on_event,
                        .count_transactions = count_transactions,
                        .drain = drain,
                        .may_use_store = may_use_store,
                        .stop = on_stop};
    SetOpening opening = {.set = self->id,
                          .founds =
                              is_founder(orders) && self->prepared_for == orders->set.incarnation,
                          .incarnation = orders->set.incarnation,
                          .first_seed = orders->set.phase == SET_READY ? orders->set.members.ids[0]
                                                                       : orders->set.founder};

    if (!self->is_on_disk)
        self->incarnation = orders->set.incarnation;
    self->opened_ns = clock_mono_ns();
    self->outcast_ns = 0;
    TRY(make_settings(ctx, self, orders, &self->settings));
    self->is_on_disk = true;
    TRY(cluster_open_set(ctx, *self->participant.service->home, &opening, self->settings, &host,
                         &self->group));
done:
    return st;
}

static void note_failure(Ctx *ctx, Replica *self)
{
    ShardService *service = self->participant.service;
    char *message =
        mem_printf("node %u cannot write its replica of set %u", shard_own_id(service), self->id);

    if (self->failure != ctx->error.status)
        on_log(self, ctx->error.message);
    self->failure = ctx->error.status;
    self->reopen_ns = clock_mono_ns() + REOPEN_NS;
    notes_put(service->notes, (Note){PROBLEM_CANNOT_WRITE, self->id, message, ctx->error.message});
    mem_free(message);
    error_clear(ctx);
}

static void forget_failure(Replica *self)
{
    if (self->failure != OK)
        notes_clear(self->participant.service->notes, PROBLEM_CANNOT_WRITE, self->id);
    self->failure = OK;
}

/* Returns the failure that had stopped it. */
static Status close_group(Ctx *ctx, Replica *self)
{
    Status st = cluster_close(ctx, self->group);

    settings_free(self->settings);
    self->settings = NULL;
    self->group = NULL;
    self->has_stopped = false;
    replicas_note_archive(self->participant.service, self->id, NULL);
    return st;
}

/* By way of another name, so that a crash leaves no half of a replica. */
static Status discard(Ctx *ctx, Replica *self, Scope *scratch)
{
    Status st = OK;
    const char *removed = scope_printf(scratch, REPLICA_REMOVED_DIR, self->sets_dir),
               *dir = dir_of(self, scratch);
    bool exists;

    if (close_group(ctx, self) != OK)
        error_clear(ctx);
    TRY(files_exists(ctx, files_os(), dir, &exists));
    if (exists) {
        TRY(files_remove_tree(ctx, files_os(), removed));
        TRY(files_rename(ctx, files_os(), dir, removed));
    }
    self->is_on_disk = false;
    self->incarnation = 0;
    forget_failure(self);
    if (!exists)
        goto done;
    TRY(files_sync_dir(ctx, files_os(), self->sets_dir));
    uint64_t bytes = resources_tree_bytes(removed);
    TRY(files_remove_tree(ctx, files_os(), removed));
    monitor_note_freed(self->participant.service->monitor, bytes);
    on_log(self, "deleted this node's replica");
done:
    return st;
}

// --- founding a later incarnation ---------------------------------------------------------------

static const char *restored_dir_of(const Replica *self, Scope *scratch)
{
    return scope_printf(scratch, "%s/restored-%u", self->sets_dir, self->id);
}

static Status start_refounding(Ctx *ctx, Replica *self, const ReplicaOrders *orders)
{
    Settings *settings;
    Status st = make_settings(ctx, self, orders, &settings);

    if (st != OK) {
        settings_free(settings);
        return st;
    }
    if (orders->set.origin == ORIGIN_REPLICA && close_group(ctx, self) != OK)
        error_clear(ctx);
    if (self->refounding_for != orders->set.incarnation)
        notes_clear(self->participant.service->notes, PROBLEM_REPAIR_FAILING, self->id);
    self->refounding_for = orders->set.incarnation;
    self->refounding = refounding_start(self->participant.service, settings, self->id, &orders->set,
                                        orders->backup, restored_dir_of(self, orders->scratch));
    return OK;
}

static Status end_refounding(Ctx *ctx, Replica *self)
{
    Refounding *refounding = self->refounding;

    self->refounding = NULL;
    return refounding_end(ctx, refounding);
}

/* Takes the next step, and sets `prepared_for` after the last. */
static Status prepare_directory(Ctx *ctx, Replica *self, const ReplicaOrders *orders)
{
    Status st = OK;
    SetOrigin origin = orders->set.origin;

    if (origin != ORIGIN_NOTHING && !self->refounding)
        return start_refounding(ctx, self, orders);
    if (self->refounding && !refounding_is_done(self->refounding))
        return OK;
    if (self->refounding)
        TRY(end_refounding(ctx, self));
    if (origin != ORIGIN_REPLICA)
        TRY(discard(ctx, self, orders->scratch));
    if (origin == ORIGIN_BACKUP || origin == ORIGIN_STORE) {
        TRY(files_rename(ctx, files_os(), restored_dir_of(self, orders->scratch),
                         dir_of(self, orders->scratch)));
        TRY(files_sync_dir(ctx, files_os(), self->sets_dir));
    }
    self->is_on_disk = false;
    self->prepared_for = orders->set.incarnation;
    self->participant.founded_ts = 0;
    self->participant.restored_ts = orders->set.restore_ts;
    notes_clear(self->participant.service->notes, PROBLEM_REPAIR_FAILING, self->id);
done:
    return st;
}

static void refound(Ctx *ctx, Replica *self, const ReplicaOrders *orders)
{
    if (clock_mono_ns() < self->reopen_ns || prepare_directory(ctx, self, orders) == OK)
        return;
    notes_put(self->participant.service->notes,
              (Note){PROBLEM_REPAIR_FAILING, self->id,
                     scope_printf(orders->scratch, "node %u cannot found set %u anew", orders->node,
                                  self->id),
                     ctx->error.message});
    self->reopen_ns = clock_mono_ns() + PROBATION_NS;
    error_clear(ctx);
}

// --- supervision --------------------------------------------------------------------------------

/* NULL unless the set's leader has reported its members. */
static const GroupStanding *find_led_group(const Replica *self, const ReplicaOrders *orders)
{
    const Standing *standing = health_assess(self->participant.service, orders->scratch);
    const GroupStanding *group =
        self->id <= standing->facts.table.last ? &standing->groups[self->id] : NULL;

    return group && group->leader && group->view && group->view->is_leading ? group : NULL;
}

/* A member that was removed while its node was down hears that only from the members that it knows,
   and they may all have left since. Until it is deleted, its node cannot join the set again. */
static bool is_outcast(Replica *self, const ReplicaOrders *orders)
{
    ClusterView view = cluster_view(self->group);
    const GroupStanding *group = view.self && !view.leader ? find_led_group(self, orders) : NULL;

    if (!group || self->incarnation != orders->set.incarnation ||
        health_seat(group, orders->node) ||
        !health_is_majority_without(group, &group->healthy, orders->node))
        self->outcast_ns = 0;
    else if (!self->outcast_ns)
        self->outcast_ns = clock_mono_ns();
    return self->outcast_ns && clock_mono_ns() - self->outcast_ns > OUTCAST_NS;
}

/* A replica that cannot be opened does not hear that it was removed. One that is damaged is fetched
   again, if the others are a healthy majority. */
static bool is_dispensable(const Replica *self, const ReplicaOrders *orders)
{
    const GroupStanding *group = find_led_group(self, orders);

    if (!group)
        return false;
    if (self->failure == E_DATA_CORRUPTED &&
        health_is_majority_without(group, &group->healthy, orders->node))
        return true;
    return !health_seat(group, orders->node) && !node_list_has(&orders->set.members, orders->node);
}

/* An earlier incarnation stays until the next one is founded, since a repair may yet need it. */
static bool is_obsolete(const Replica *self, const ReplicaOrders *orders)
{
    if (!self->is_on_disk || !orders->is_known)
        return false;
    return orders->set.phase == SET_RETIRED ||
           (self->incarnation < orders->set.incarnation && orders->set.is_founded) ||

           (!self->group && self->failure != OK && is_dispensable(self, orders));
}

static Status open_if_wanted(Ctx *ctx, Replica *self, const ReplicaOrders *orders)
{
    Status st = OK;
    bool joins = orders->set.is_founded && orders->set.phase != SET_RETIRED &&
                 node_list_has(&orders->set.members, orders->node);

    if (!(self->is_on_disk || joins || is_founder(orders)) || clock_mono_ns() < self->reopen_ns)
        return OK;
    if (!self->is_on_disk && joins) /* what an interrupted repair may have left */
        TRY(discard(ctx, self, orders->scratch));
    st = open_group(ctx, self, orders);
    if (st != OK && close_group(ctx, self) != OK)
        st = ctx->error.status; /* the first failure wins */
done:
    return st;
}

static void watch_group(Replica *self)
{
    Participant *leader = &self->participant;

    if (self->failure != OK && clock_mono_ns() - self->opened_ns > PROBATION_NS &&
        (cluster_has_caught_up(self->group) || !cluster_view(self->group).leader))
        forget_failure(self);
    mutex_lock(&leader->mutex);
    replicas_note_archive(leader->service, self->id, leader->is_serving ? leader->node : NULL);
    mutex_unlock(&leader->mutex);
    mutex_lock(&self->reader.mutex);
    if (self->reader.is_serving)
        log_keep_for_standbys(leader->service, self->reader.node->storage);
    mutex_unlock(&self->reader.mutex);
}

void replica_supervise(Ctx *ctx, Replica *self, const ReplicaOrders *orders)
{
    Status st = OK;
    bool refounds = is_founder(orders) && self->prepared_for < orders->set.incarnation &&
                    !(self->is_on_disk && self->incarnation == orders->set.incarnation);

    self->may_use_store = orders->is_known && !orders->set.policy.regions[0];
    if (self->refounding && !(refounds && self->refounding_for == orders->set.incarnation) &&
        end_refounding(ctx, self) != OK)
        error_clear(ctx); /* the orders have changed */
    if (orders->is_known && !refounds)
        notes_clear(self->participant.service->notes, PROBLEM_REPAIR_FAILING, self->id);
    if (self->participant.service->retiring) {
        if (self->group)
            cluster_retire(self->group);
    } else if (refounds) {
        refound(ctx, self, orders);
    } else if (is_obsolete(self, orders)) {
        st = discard(ctx, self, orders->scratch);
    } else if (self->has_stopped) {
        st = cluster_was_removed(self->group) ? discard(ctx, self, orders->scratch)
                                              : close_group(ctx, self);
    } else if (!self->group) {
        st = open_if_wanted(ctx, self, orders);
    } else if (is_outcast(self, orders)) {
        st = discard(ctx, self, orders->scratch);
    } else {
        watch_group(self);
    }
    if (st != OK)
        note_failure(ctx, self);
}

bool replica_awaits_store(Replica *self)
{
    Participant *leader = &self->participant;

    mutex_lock(&leader->mutex);
    bool awaits = leader->is_serving && bucket_is_in_use(leader->node->bucket) &&
                  !member_offer_checkpoint(leader->node->bucket, 0);
    mutex_unlock(&leader->mutex);
    return awaits;
}

void replica_stop(Ctx *ctx, Replica *self)
{
    if (self->refounding && end_refounding(ctx, self) != OK)
        error_clear(ctx);
    while (self->group && !self->has_stopped)
        shard_sleep(5 * SHARD_MS_NS);
    if (self->group && close_group(ctx, self) != OK)
        on_log(self, ctx->error.message);
    error_clear(ctx);
}

void replica_init(Replica *self, ShardService *service, SetId id, const char *sets_dir)
{
    self->id = self->participant.set = id;
    self->sets_dir = sets_dir;
    participant_init(&self->participant, service);
    participant_init(&self->reader, service);
    self->reader.is_reader = true;
    self->reader.leader = self->participant.leader = &self->participant;
}

Status replica_find_on_disk(Ctx *ctx, Replica *self, Scope *scratch)
{
    uint32_t incarnation = UINT32_MAX;
    Status st = node_is_cluster_member(ctx, dir_of(self, scratch), &self->is_on_disk);

    if (st != OK || !self->is_on_disk)
        return st;
    if (cluster_read_incarnation(ctx, dir_of(self, scratch), &incarnation) != OK)
        error_clear(ctx); /* opening it will say why */
    self->incarnation = incarnation;
    return OK;
}
