// SPDX-License-Identifier: Apache-2.0
//
// The background job that starts scheduled jobs. It reads the tables when a job is due or a run has
// ended, and else at most once a second after any commit. A run starts only after its job's next
// time has been committed (CRON-1). See cron_int.h.
#include "features/cron/cron_int.h"

#include "catalog/external/external.h"
#include "catalog/lookup.h"
#include "features/cron/schedule.h"
#include "monitor/activity.h"
#include "os/clock.h"
#include "storage/export/attachment.h"
#include "txn/delegated.h"
#include "types/datetime.h"

#define RESCAN_NS INT64_C(1000000000)
#define PIDS      100000000

typedef struct Scheduler {
    ARRAY(CronRun *) runs; /* whose ends are not recorded yet */
    U64Map *recovered;     /* the databases that it has seen since it started */
    uint32_t runs_count;
    int64_t scanned_ns;
    const Settings *settings; /* of the last scan */
    bool has_failed;          /* the last scan */
} Scheduler;

/* One pass over all databases. */
typedef struct Scan {
    Job *job;
    Scheduler *scheduler;
    const TimeZone *zone;
    bool launches;
    int64_t next_run;
} Scan;

typedef struct DatabaseSearch {
    Scope *scope;
    ObjectList found;
} DatabaseSearch;

static bool add_extension(void *arg, const Object *extension)
{
    DatabaseSearch *search = arg;

    if (str_is(extension->name, CRON_EXTENSION))
        array_push(search->scope, &search->found, extension);
    return true;
}

/* One object for each database that has the extension. */
static ObjectList find_extensions(Node *node, Scope *scope)
{
    DatabaseSearch search = {.scope = scope};

    catalog_each(catalog_open(node->catalogs, scope, 0, NULL), OBJECT_EXTENSION, add_extension,
                 &search);
    return search.found;
}

bool scheduler_has_databases(Node *node)
{
    Scope *scope = scope_open(NULL, "scheduled jobs");
    bool found = find_extensions(node, scope).count > 0;

    scope_close(scope);
    return found;
}

static int64_t now(void)
{
    return clock_wall_us() - EPOCH_2000_US;
}

static Status set_next_run(Ctx *ctx, const Scan *scan, CronJob *job)
{
    Schedule schedule;
    Status st = schedule_parse(ctx, job->schedule, &schedule);

    job->is_waiting = st == OK && !schedule.is_at_start;
    if (job->is_waiting)
        job->next_run = schedule_next(&schedule, now(), scan->zone);
    return st;
}

/* A copy of a database has its original's jobs, and must not run them there a second time. */
static const char *refusal_of(const Scan *scan, const CronJob *job, const Object *home)
{
    Str central = settings_string(scan->scheduler->settings, SETTING_CRON_DATABASE_NAME);

    if (!str_equal(job->database, home->name) && !str_equal(home->name, central))
        return "only the database of cron.database_name runs jobs in other databases";
    if (job->host.len && job->host.ptr[0] != '/' && !str_is(job->host, "localhost") &&
        !str_is(job->host, "127.0.0.1") && !str_is(job->host, "::1"))
        return "a job cannot run on another server, so its nodename must be localhost";
    return NULL;
}

static bool may_start(const Scheduler *self, Oid home, const CronJob *job)
{
    int64_t count = 0;

    for (uint32_t i = 0; i < self->runs.count; i++) {
        const CronRun *run = self->runs.data[i];

        if (run->home != home || event_is_set(&run->ended))
            continue;
        if (run->job.id == job->id)
            return false;
        count++;
    }
    return count < settings_int(self->settings, SETTING_CRON_MAX_RUNNING_JOBS);
}

static Status start(Scan *scan, CronTables *tables, const Object *home, CronJob *job)
{
    Status st = OK;
    Scheduler *self = scan->scheduler;
    Node *node = scan->job->node;
    int32_t pid = ACTIVITY_OWN_PID_MIN + (int32_t)(self->runs_count++ % PIDS);
    CronRun *run = run_new(node, home->oid, job, pid);
    bool is_claimed = false;

    node_cron(node)->is_busy = true;
    run->refusal = refusal_of(scan, job, home);
    TRY(set_next_run(tables->ctx, scan, job));
    TRY(tables_claim(tables, run, job, settings_bool(self->settings, SETTING_CRON_LOG_RUN),
                     &is_claimed));
done:
    if (!is_claimed) {
        run_free(run);
        return st;
    }
    ASSERT(st == OK); /* CRON-1 */
    array_push(scan->job->lifetime, &self->runs, run);
    run_start(run);
    return OK;
}

static void forget_run(Scheduler *self, uint32_t at)
{
    run_free(self->runs.data[at]);
    self->runs.data[at] = self->runs.data[--self->runs.count];
}

static Status record_ends(Scheduler *self, CronTables *tables, Oid home)
{
    Status st = OK;

    for (uint32_t i = self->runs.count; i-- > 0;) {
        CronRun *run = self->runs.data[i];

        if (run->home != home || !event_is_set(&run->ended))
            continue;
        if (run->id)
            TRY(tables_record_end(tables, run));
        forget_run(self, i);
    }
done:
    return st;
}

static void cancel_unscheduled(const Scheduler *self, Oid home, const CronJobs *jobs)
{
    for (uint32_t i = 0; i < self->runs.count; i++) {
        CronRun *run = self->runs.data[i];
        bool is_listed = false;

        for (uint32_t k = 0; k < jobs->count; k++)
            is_listed |= jobs->data[k].id == run->job.id;
        if (run->home == home && !is_listed && !event_is_set(&run->ended))
            run->is_unscheduled = true;
    }
}

static Status launch_jobs(Scan *scan, CronTables *tables, const Object *home)
{
    Status st = OK;
    Scheduler *self = scan->scheduler;
    CronJobs jobs = {0};

    if (!u64map_get(self->recovered, home->oid))
        TRY(tables_recover(tables));
    u64map_put(self->recovered, home->oid, self);
    TRY(tables_read_jobs(tables, &jobs));
    cancel_unscheduled(self, home->oid, &jobs);
    for (uint32_t i = 0; i < jobs.count; i++) {
        CronJob *job = &jobs.data[i];

        TRY(ctx_check_cancel(tables->ctx));
        if (!job->is_planned) {
            TRY(set_next_run(tables->ctx, scan, job));
            TRY(tables_plan(tables, job));
        } else if (job->is_waiting && job->next_run <= now()) {
            if (!may_start(self, home->oid, job)) /* the end of a run causes another scan */
                continue;
            TRY(start(scan, tables, home, job));
        }
        if (job->is_waiting)
            scan->next_run = MIN(scan->next_run, job->next_run);
    }
done:
    return st;
}

/* A failure in one database keeps no other from its turn. The job reports the first. */
static void scan_database(Scan *scan, Oid oid)
{
    Job *job = scan->job;
    Scope *scope = scope_open(job->scope, "scheduled jobs");
    const Catalog *catalog = catalog_open(job->node->catalogs, scope, oid, NULL);
    const Object *home = catalog_by_oid(catalog, oid);
    Ctx ctx = {.cancel = job->ctx->cancel};
    CronTables tables = {.ctx = &ctx,
                         .scope = scope,
                         .own.caller_cancel = job->ctx->cancel,
                         .zone = settings_string(scan->scheduler->settings, SETTING_CRON_TIMEZONE)};

    bool is_open = home && tables_open(&tables, job->node, catalog) == OK;
    Status st = is_open ? record_ends(scan->scheduler, &tables, oid) : ctx.error.status;

    scan->scheduler->has_failed |= st != OK;
    if (is_open &&
        st == E_LOCK_NOT_AVAILABLE) { /* a lock on one run's row must not stop all jobs */
        error_clear(&ctx);
        st = OK;
    }
    if (is_open && st == OK && scan->launches)
        st = launch_jobs(scan, &tables, home);
    tables_close(&tables);
    scan->scheduler->has_failed |= st != OK;
    if (st != OK && st != E_LOCK_NOT_AVAILABLE)
        error_raise(job->ctx, st, "in the database with OID %u: %s", oid, ctx.error.message);
    ctx_free(&ctx);
    scope_close(scope);
}

/* Ends the runs whose database or extension has been dropped. */
static void drop_homeless(Scheduler *self, const ObjectList *extensions)
{
    for (uint32_t i = self->runs.count; i-- > 0;) {
        CronRun *run = self->runs.data[i];
        bool has_home = false;

        for (uint32_t k = 0; k < extensions->count; k++)
            has_home |= extensions->data[k]->database == run->home;
        run->is_unscheduled |= !has_home;
        if (!has_home && event_is_set(&run->ended))
            forget_run(self, i);
    }
}

static Status scan_all(Job *job, bool launches)
{
    Status st = OK;
    Scheduler *self = job->state;
    NodeCron *shared = node_cron(job->node);
    Timestamp ts = storage_installed_ts(job->node->storage);
    ObjectList extensions = find_extensions(job->node, job->scope);
    Scan scan = {.job = job, .scheduler = self, .next_run = INT64_MAX};
    bool is_detached = false;
    TimeZone space;

    self->settings = node_settings(job->node);
    self->scanned_ns = clock_mono_ns();
    self->has_failed = false;
    drop_homeless(self, &extensions);
    if (extensions.count)
        TRY(attachment_is_detached(job->ctx, job->node->storage, &is_detached));
    if (extensions.count == 0 || is_detached)
        goto done;
    scan.zone = timezone_lookup(settings_string(self->settings, SETTING_CRON_TIMEZONE), &space);
    if (scan.zone == NULL)
        error_raise(job->ctx, E_INVALID_PARAMETER_VALUE, "cron.timezone names no time zone");
    scan.launches =
        launches && scan.zone && settings_bool(self->settings, SETTING_CRON_LAUNCH_ACTIVE_JOBS);
    for (uint32_t i = 0; i < extensions.count; i++)
        scan_database(&scan, extensions.data[i]->database);
    st = job->ctx->error.status;
    if (self->has_failed)
        scan.next_run = MIN(scan.next_run, now() + US_PER_SECOND);
done:
    shared->next_run = scan.next_run;
    shared->is_busy = self->runs.count > 0;
    shared->scanned_ts = ts;
    return st;
}

Status scheduler_step(Job *job)
{
    Scheduler *self = job->state;
    const NodeCron *shared = node_cron(job->node);
    bool has_ended = false;

    for (uint32_t i = 0; i < self->runs.count; i++)
        has_ended |= run_supervise(self->runs.data[i]);
    /* The commits of other sets, which may hold the tables, do not show here. */
    bool may_have_changed = shared->scanned_ts != storage_installed_ts(job->node->storage) ||
                            self->settings != node_settings(job->node) ||
                            txn_manager_has_shards(job->node->txns);

    if ((has_ended && !self->has_failed) || shared->next_run <= now() ||
        ((may_have_changed || has_ended) && clock_mono_ns() - self->scanned_ns >= RESCAN_NS))
        return scan_all(job, true);
    return OK;
}

Status scheduler_start(Job *job)
{
    Scheduler *self = job->state = scope_new(job->lifetime, Scheduler);

    self->recovered = u64map_new(job->lifetime);
    self->runs_count = (uint32_t)(clock_wall_us() % PIDS); /* so that old pids name no new run */
    self->scanned_ns = clock_mono_ns() - RESCAN_NS;
    node_cron(job->node)->scanned_ts = 0;
    return OK;
}

Status scheduler_finish(Job *job, bool saves)
{
    Status st = OK;
    Scheduler *self = job->state;

    for (uint32_t i = 0; i < self->runs.count; i++)
        run_stop(self->runs.data[i]);
    if (saves && self->runs.count)
        st = scan_all(job, false);
    while (self->runs.count)
        forget_run(self, 0);
    node_cron(job->node)->is_busy = false;
    return st;
}
