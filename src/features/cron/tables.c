// SPDX-License-Identifier: Apache-2.0
//
// The scheduler's statements on cron.job, cron.job_state and cron.job_run_details. Each is a
// transaction of its own. See cron_int.h.
#include "features/cron/cron_int.h"

#include "catalog/acl.h"
#include "catalog/external/external.h"
#include "catalog/external/membership.h"
#include "monitor/activity.h"
#include "sql/deparse.h"
#include "types/datetime.h"

#define RUN(self, ...) run(self, scope_printf((self)->scope, __VA_ARGS__))

/* A user's lock on the tables must not hold up other databases' jobs for long. Users with the
   privilege TRIGGER must not get the scheduler's rights. */
static const char *const settings[][2] = {
    {"search_path", "pg_catalog, pg_temp"},
    {"session_replication_role", "replica"},
    {"lock_timeout", "200ms"},
    {"statement_timeout", "0"},
    {"synchronous_commit", "on"},
    {"default_transaction_isolation", "read committed"},
    {"default_transaction_read_only", "off"},
    {"pg_stat_statements.track", "none"},
    {"DateStyle", "ISO"},
};

static Status keep_rows(void *arg, Ctx *ctx UNUSED, const Batch *batch, uint32_t columns_count)
{
    CronTables *self = arg;

    for (uint32_t row = 0; row < batch->rows_count; row++) {
        for (uint32_t i = 0; i < columns_count; i++) {
            Datum value = datum_from_vector(&batch->columns[i], row);

            array_push(self->scope, &self->values, datum_copy(self->scope, &value));
        }
    }
    return OK;
}

static Status run(CronTables *self, const char *sql)
{
    Status st = OK;

    self->values.count = 0;
    TRY(activity_begin_upkeep(self->ctx, session_activity(self->own.session)));
    st = own_session_query(&self->own, sql);
    error_adopt(self->ctx, session_ctx(self->own.session));
done:
    return st;
}

static const char *literal(const CronTables *self, Str text)
{
    StrBuf *quoted = scope_new(self->scope, StrBuf);

    strbuf_init_in(quoted, self->scope);
    sql_quote_literal(quoted, text);
    return strbuf_c(quoted);
}

static const char *time_literal(const CronTables *self, int64_t time)
{
    StrBuf *text = scope_new(self->scope, StrBuf);

    strbuf_init_in(text, self->scope);
    timestamptz_print(text, time, session_io(self->own.session));
    return literal(self, strbuf_str(text));
}

static const char *next_run_literal(const CronTables *self, const CronJob *job)
{
    return job->is_waiting ? time_literal(self, job->next_run) : "NULL";
}

/* Whoever can change these tables can run statements as any role. */
static Status check_tables(const CronTables *self, const Catalog *catalog)
{
    static const char *const names[] = {"job", "job_state", "job_run_details"};
    const Schema *schema = catalog_schema(catalog, STR("cron"));

    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        const Object *table =
            schema ? catalog_relation(catalog, schema->object.oid, str_from(names[i])) : NULL;
        const Object *extension =
            table ? membership_extension_of(catalog, self->scope, table->oid) : NULL;

        if (!extension || !str_is(extension->name, CRON_EXTENSION) || table->kind != OBJECT_TABLE ||
            !acl_is_superuser(catalog, table->owner))
            return error_raise(self->ctx, E_NOT_IN_PREREQUISITE_STATE,
                               "cron.%s must be a superuser's table in the extension pg_cron",
                               names[i]);
    }
    return OK;
}

Status tables_open(CronTables *self, Node *node, const Catalog *catalog)
{
    Status st = OK;
    const Object *database = catalog_by_oid(catalog, catalog_database_oid(catalog));

    TRY(check_tables(self, catalog));
    TRY(own_session_open(self->ctx, node, own_session_role(catalog), database->name,
                         STR("pg_cron scheduler"), &(SessionSink){.arg = self, .batch = keep_rows},
                         &self->own));
    if (session_database_oid(self->own.session) != database->oid)
        FAIL(self->ctx, E_INVALID_CATALOG_NAME, "the database was concurrently renamed");
    for (size_t i = 0; i < ARRAY_COUNT(settings); i++)
        TRY(session_parameter(self->ctx, self->own.session, str_from(settings[i][0]),
                              str_from(settings[i][1])));
done:
    return st;
}

void tables_close(CronTables *self)
{
    session_close(self->own.session);
}

Status tables_recover(CronTables *self)
{
    return run(self, "UPDATE cron.job_run_details SET status = 'failed', return_message = "
                     "'server restarted' WHERE status IN ('starting', 'running'); "
                     "UPDATE cron.job_state SET next_run = now() WHERE next_run IS NULL");
}

Status tables_read_jobs(CronTables *self, CronJobs *out)
{
    enum { ID, SCHEDULE, COMMAND, DATABASE, USER, HOST, IS_PLANNED, NEXT_RUN, COLUMNS };
    Status st = OK;
    bool has_leftovers = false;

    TRY(RUN(self,
            "SELECT j.jobid, j.schedule, command, database, username, nodename, "
            "s.schedule = j.schedule AND timezone = %s, next_run "
            "FROM (SELECT * FROM cron.job WHERE active) AS j FULL JOIN cron.job_state AS s "
            "ON s.jobid = j.jobid ORDER BY next_run, j.jobid",
            literal(self, self->zone)));
    for (uint32_t at = 0; at < self->values.count; at += COLUMNS) {
        const Datum *row = &self->values.data[at];

        has_leftovers |= row[ID].is_null;
        if (row[ID].is_null)
            continue;
        CronJob job = {.id = row[ID].int64,
                       .schedule = str_copy(self->scope, datum_str(&row[SCHEDULE])),
                       .command = str_copy(self->scope, datum_str(&row[COMMAND])),
                       .database = str_copy(self->scope, datum_str(&row[DATABASE])),
                       .user = str_copy(self->scope, datum_str(&row[USER])),
                       .host = str_copy(self->scope, datum_str(&row[HOST])),
                       .is_planned = !row[IS_PLANNED].is_null && row[IS_PLANNED].boolean,
                       .is_waiting = !row[NEXT_RUN].is_null,
                       .next_run = row[NEXT_RUN].is_null ? 0 : row[NEXT_RUN].int64};

        array_push(self->scope, out, job);
    }
    if (has_leftovers)
        TRY(run(self, "DELETE FROM cron.job_state "
                      "WHERE jobid NOT IN (SELECT jobid FROM cron.job WHERE active)"));
done:
    return st;
}

Status tables_plan(CronTables *self, const CronJob *job)
{
    return RUN(self,
               "INSERT INTO cron.job_state VALUES (%lld, %s, %s, %s) ON CONFLICT (jobid) DO UPDATE "
               "SET schedule = excluded.schedule, timezone = excluded.timezone, "
               "next_run = excluded.next_run",
               (long long)job->id, literal(self, job->schedule), literal(self, self->zone),
               next_run_literal(self, job));
}

Status tables_claim(CronTables *self, CronRun *claimed, const CronJob *next, bool logs,
                    bool *is_claimed)
{
    Status st = OK;
    const char *claim =
        scope_printf(self->scope,
                     "UPDATE cron.job_state SET next_run = %s WHERE jobid = %lld AND next_run = %s "
                     "RETURNING jobid",
                     next_run_literal(self, next), (long long)next->id,
                     time_literal(self, claimed->job.next_run));

    if (logs)
        TRY(RUN(self,
                "WITH claimed AS (%s) INSERT INTO cron.job_run_details (jobid, job_pid, database, "
                "username, command, status, start_time) SELECT jobid, %d, database, username, "
                "command, 'running', now() FROM claimed JOIN cron.job USING (jobid) "
                "RETURNING runid",
                claim, claimed->pid));
    else
        TRY(run(self, claim));
    *is_claimed = self->values.count > 0;
    if (*is_claimed && logs)
        claimed->id = self->values.data[0].int64;
done:
    return st;
}

Status tables_record_end(CronTables *self, CronRun *ended)
{
    const char *message = strbuf_c(&ended->message);

    if (ended->is_unscheduled && !ended->has_succeeded)
        message = "job canceled";
    return RUN(self,
               "UPDATE cron.job_run_details SET status = '%s', return_message = %s, end_time = %s "
               "WHERE runid = %lld",
               ended->has_succeeded ? "succeeded" : "failed", literal(self, str_from(message)),
               time_literal(self, ended->end_time), (long long)ended->id);
}
