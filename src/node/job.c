// SPDX-License-Identifier: Apache-2.0
//
// Runs each declared job on a thread of its own: it rests, takes a step, and records the outcome
// for dbaspot.jobs. A failure is logged when it is new, and the job goes on. See node_int.h.
#include "node/node_int.h"

#include "catalog/acl.h"
#include "os/clock.h"
#include "os/file_wait.h"

#include <stdio.h>

#define MS_NS        INT64_C(1000000)
#define RECHECK_NS   (1000 * MS_NS) /* how soon a changed interval takes effect */
#define LOG_AGAIN_NS (600000 * MS_NS)

typedef struct JobStatus {
    const char *state;
    uint64_t runs, failures;
    int64_t run_us, error_us; /* since 2000; 0: never */
    int64_t run_ns;
    char error[256];
} JobStatus;

typedef struct Runner {
    const JobInfo *info;
    Job job;
    Ctx ctx;
    Thread thread;
    Event stopping, ended;
    _Atomic bool is_cancelled, is_overdue; /* end a step, and `finish` */
    bool saves;                            /* set before `stopping` */
    int64_t logged_ns;
    Mutex mutex;
    JobStatus status; /* REQUIRES(mutex) */
} Runner;

struct Jobs {
    ARRAY(Runner *) all;
};

static void set_state(Runner *self, const char *state)
{
    mutex_lock(&self->mutex);
    self->status.state = state;
    mutex_unlock(&self->mutex);
}

static void record_failure(Runner *self)
{
    JobStatus *status = &self->status;
    char error[sizeof status->error];
    size_t length;

    snprintf(error, sizeof error, "%s", self->ctx.error.message ? self->ctx.error.message : "");
    if (!str_utf8_valid(str_from(error), &length))
        error[length] = '\0';
    mutex_lock(&self->mutex);
    bool is_new = strcmp(error, status->error) != 0;
    memcpy(status->error, error, sizeof error);
    status->error_us = clock_wall_us() - EPOCH_2000_US;
    status->failures++;
    mutex_unlock(&self->mutex);
    if (!is_new && clock_mono_ns() - self->logged_ns < LOG_AGAIN_NS)
        return;
    self->logged_ns = clock_mono_ns();
    node_warn(self->job.node,
              scope_printf(self->job.scope, "job \"%s\" failed: %s", self->info->name, error));
}

static void take_step(Runner *self)
{
    int64_t started_us = clock_wall_us() - EPOCH_2000_US, started_ns = clock_mono_ns();

    set_state(self, "running");
    self->job.rest_ns = -1;
    if (self->info->step(&self->job) != OK && !self->is_cancelled)
        record_failure(self);
    error_clear(&self->ctx);
    scope_reset(self->job.scope);
    mutex_lock(&self->mutex);
    self->status.state = "idle";
    self->status.runs++;
    self->status.run_us = started_us;
    self->status.run_ns = clock_mono_ns() - started_ns;
    mutex_unlock(&self->mutex);
}

static int64_t rest_ns(const Runner *self)
{
    const JobInfo *info = self->info;

    if (self->job.rest_ns >= 0)
        return self->job.rest_ns;
    if (info->interval_setting == SETTINGS_COUNT)
        return info->interval_ms * MS_NS;
    return node_setting(self->job.node, info->interval_setting) * MS_NS;
}

/* False if the job has been stopped. */
static bool rest(Runner *self)
{
    int64_t since_ns = clock_mono_ns();

    for (;;) {
        int64_t due_ns = since_ns + rest_ns(self);
        if (event_wait_until(&self->stopping, MIN(due_ns, clock_mono_ns() + RECHECK_NS)))
            return false;
        if (clock_mono_ns() >= due_ns)
            return true;
    }
}

static void run(void *arg)
{
    Runner *self = arg;

    if (self->info->has_low_priority)
        thread_lower_priority();
    file_wait_watch(self->ctx.cancel);
    while (rest(self))
        take_step(self);
    self->ctx.cancel = &self->is_overdue;
    file_wait_watch(self->ctx.cancel);
    if (self->info->finish && self->info->finish(&self->job, self->saves) != OK)
        record_failure(self);
    event_set(&self->ended);
}

static void release(Runner *self)
{
    scope_close(self->job.lifetime);
    ctx_free(&self->ctx);
    set_state(self, "stopped");
}

static Status start(Ctx *ctx, Runner *self)
{
    Status st = OK;
    Job *job = &self->job;

    ASSERT(!self->thread.started);
    ctx_init(&self->ctx);
    self->ctx.cancel = &self->is_cancelled;
    self->is_cancelled = self->is_overdue = false;
    event_init(&self->stopping);
    event_init(&self->ended);
    job->ctx = &self->ctx;
    job->lifetime = scope_open(NULL, "job");
    job->rest_ns = -1;
    job->scope = scope_open(job->lifetime, "job step");
    if (self->info->start)
        TRY(self->info->start(job));
    set_state(self, "idle");
    TRY(thread_start(ctx, &self->thread, self->info->name, run, self));
done:
    if (st != OK) {
        error_adopt(ctx, &self->ctx);
        release(self);
    }
    return st;
}

static void stop(Runner *self, bool saves)
{
    const JobInfo *info = self->info;

    self->saves = saves;
    event_set(&self->stopping);
    self->is_cancelled = true;
    if (info->wake)
        info->wake(&self->job);
    if (info->finish_ms_max &&
        !event_wait_until(&self->ended, clock_mono_ns() + info->finish_ms_max * MS_NS))
        self->is_overdue = true;
    thread_join(&self->thread);
    release(self);
}

static void free_runner(void *arg)
{
    Runner *self = arg;

    ASSERT(!self->thread.started);
    mutex_free(&self->mutex);
}

Jobs *jobs_new(Node *node)
{
    Jobs *jobs = scope_new(node->scope, Jobs);

    for (uint32_t slot = 0; feature_at(slot); slot++) {
        for (const Declaration *row = feature_at(slot)->declarations; !declaration_is_end(row);
             row++) {
            if (row->job == NULL)
                continue;
            Runner *runner = scope_new(node->scope, Runner);
            runner->info = row->job;
            runner->job.node = node;
            runner->status.state = "stopped";
            mutex_init(&runner->mutex);
            scope_defer(node->scope, free_runner, runner);
            array_push(node->scope, &jobs->all, runner);
        }
    }
    return jobs;
}

Status jobs_start(Ctx *ctx, Jobs *jobs, JobWhen when)
{
    Status st = OK;

    for (uint32_t i = 0; i < jobs->all.count; i++) {
        Runner *runner = jobs->all.data[i];
        const JobInfo *info = runner->info;
        if (info->when == when && (!info->is_needed || info->is_needed(runner->job.node)))
            TRY(start(ctx, runner));
    }
done:
    return st;
}

void jobs_stop(Jobs *jobs, JobWhen when, bool saves)
{
    for (uint32_t i = jobs->all.count; i > 0; i--) {
        Runner *runner = jobs->all.data[i - 1];
        if (runner->info->when == when && runner->thread.started)
            stop(runner, saves);
    }
}

Status jobs_write_view(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    const Jobs *jobs = node_upkeep(session_node(session))->jobs;
    /* An error may quote a row. */
    bool shows_errors = acl_is_superuser(session_catalog(session), session_role(session));

    for (uint32_t i = 0; i < jobs->all.count; i++) {
        Runner *runner = jobs->all.data[i];
        mutex_lock(&runner->mutex);
        JobStatus status = runner->status;
        mutex_unlock(&runner->mutex);
        writer_c(writer, runner->info->name);
        writer_c(writer, status.state);
        writer_int(writer, (int64_t)status.runs);
        writer_int(writer, (int64_t)status.failures);
        writer_nonzero(writer, status.run_us);
        if (status.runs)
            writer_real(writer, (double)status.run_ns / 1e9);
        else
            writer_null(writer);
        if (status.failures && shows_errors)
            writer_c(writer, scope_strdup(writer_scope(writer), status.error));
        else
            writer_null(writer);
        writer_nonzero(writer, status.error_us);
        writer_c(writer, runner->info->help);
        writer_end(writer);
    }
    return OK;
}
