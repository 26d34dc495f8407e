// SPDX-License-Identifier: Apache-2.0
//
// Runs a job's command in a session of its owner, as if that role had logged in and sent it as one
// query. See cron_int.h.
#include "features/cron/cron_int.h"

#include "os/clock.h"
#include "session/session_handle.h"

#define MESSAGE_BYTES_MAX 8192

CronRun *run_new(Node *node, Oid home, const CronJob *job, int32_t pid)
{
    Scope *scope = scope_open(NULL, "scheduled job");
    CronRun *run = scope_new(scope, CronRun);

    run->scope = scope;
    run->node = node;
    run->home = home;
    run->pid = pid;
    run->job = (CronJob){.id = job->id,
                         .command = str_copy(scope, job->command),
                         .database = str_copy(scope, job->database),
                         .user = str_copy(scope, job->user),
                         .next_run = job->next_run};
    mutex_init(&run->mutex);
    event_init(&run->ended);
    return run;
}

/* The outcome is the last statement's tag, or its number of rows if it is a query. */
static Status note_outcome(void *arg, Ctx *ctx UNUSED, const char *tag)
{
    CronRun *run = arg;
    unsigned long long rows = session_rows_affected(run->session);

    strbuf_clear(&run->message);
    if (strncmp(tag, "SELECT", strlen("SELECT")) == 0)
        strbuf_printf(&run->message, "%llu %s", rows, rows == 1 ? "row" : "rows");
    else
        strbuf_append_c(&run->message, tag);
    return OK;
}

static Status refuse_copy(void *arg UNUSED, Ctx *ctx, int format UNUSED, uint32_t count UNUSED)
{
    return error_raise(ctx, E_FEATURE_NOT_SUPPORTED, "a job cannot COPY to or from a client");
}

static void set_session(CronRun *run, Session *session)
{
    mutex_lock(&run->mutex);
    run->session = session;
    mutex_unlock(&run->mutex);
}

static Status execute(Ctx *ctx, CronRun *run)
{
    Status st = OK;
    OwnSession own = {0};
    SessionOptions options = {
        .user = run->job.user,
        .database = run->job.database,
        .application_name = STR(CRON_EXTENSION),
        .origin.protocol = STR("cron"),
        .backend_pid = run->pid,
        .sink = {
            .arg = run, .complete = note_outcome, .copy_in = refuse_copy, .copy_out = refuse_copy}};

    if (run->refusal)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "%s", run->refusal);
    TRY(own_session_log_in(ctx, run->node, options, &own));
    set_session(run, own.session);
    st = own_session_query(&own, run->job.command.ptr);
    error_adopt(ctx, session_ctx(own.session));
    if (st == OK && session_transaction_status(own.session) != 'I')
        FAIL(ctx, E_ACTIVE_SQL_TRANSACTION, "the job's transaction was left open, and rolled back");
done:
    set_session(run, NULL);
    session_close(own.session);
    return st;
}

static void end(CronRun *run, const Error *error)
{
    size_t valid_bytes;

    run->has_succeeded = error->status == OK;
    if (!run->has_succeeded) {
        strbuf_clear(&run->message);
        strbuf_printf(&run->message, "ERROR:  %s\n", error->message ? error->message : "");
        if (error->detail)
            strbuf_printf(&run->message, "DETAIL:  %s\n", error->detail);
        if (error->where)
            strbuf_printf(&run->message, "CONTEXT:  %s\n", error->where);
    }
    run->message.len = MIN(run->message.len, MESSAGE_BYTES_MAX);
    if (run->message.len && !str_utf8_valid(strbuf_str(&run->message), &valid_bytes))
        run->message.len = valid_bytes;
    run->end_time = clock_wall_us() - EPOCH_2000_US;
    event_set(&run->ended);
}

static void run_main(void *arg)
{
    Ctx ctx;

    ctx_init(&ctx);
    Status st = execute(&ctx, arg);

    ASSERT((st == OK) == (ctx.error.status == OK));
    end(arg, &ctx.error);
    ctx_free(&ctx);
}

void run_start(CronRun *run)
{
    Ctx ctx;

    ctx_init(&ctx);
    if (thread_start(&ctx, &run->thread, "cron job", run_main, run) != OK)
        end(run, &ctx.error);
    ctx_free(&ctx);
}

bool run_supervise(CronRun *run)
{
    mutex_lock(&run->mutex);
    if (run->session && run->is_unscheduled)
        session_cancel(run->session, CANCEL_SHUTDOWN);
    else if (run->session)
        session_cancel_overdue(run->session, clock_mono_ns());
    mutex_unlock(&run->mutex);
    return event_is_set(&run->ended);
}

void run_stop(CronRun *run)
{
    if (!run->thread.started)
        return;
    own_session_cancel_until(&run->ended, &run->mutex, &run->session);
}

void run_free(CronRun *run)
{
    thread_join(&run->thread);
    strbuf_free(&run->message);
    mutex_free(&run->mutex);
    scope_close(run->scope);
}
