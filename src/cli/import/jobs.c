// SPDX-License-Identifier: Apache-2.0
//
// Carries over the pg_cron jobs that run in the source database. PostgreSQL keeps the jobs of all
// its databases in one of them; here they go into the target database's own cron.job.
// See import.h.
#include "cli/import/import.h"

static const char has_extension[] = "SELECT FROM pg_extension WHERE extname = 'pg_cron'";

/* $1 is the source database, and $2 whether jobs keep their owners. A job keeps its number if that
   is free, and is not added twice. */
static const char list_jobs[] =
    "SELECT concat_ws(' ', 'JOB', jobid, jobname), format('INSERT INTO cron.job (jobid, schedule, "
    "command, nodename, username, active, jobname) SELECT CASE WHEN EXISTS (SELECT FROM cron.job "
    "WHERE jobid = %1$s) THEN nextval(''cron.jobid_seq'') ELSE %1$s END, %2$L, %3$L, %4$L, %5$s, "
    "%6$L, %7$L WHERE NOT EXISTS (SELECT FROM cron.job WHERE jobid = %1$s AND command = %3$L)', "
    "jobid, schedule, command, nodename, CASE WHEN $2::bool THEN quote_literal(username) ELSE "
    "'current_user' END, active, jobname), max(jobid) OVER (), array_agg(username) OVER () "
    "FROM cron.job WHERE database = $1 ORDER BY jobid";

/* NULL if the source's server has no jobs, or does not show where. */
static Status open_home(const Import *self, Scope *scope, PgClient **out)
{
    Status st = OK;
    PgClient *source = self->source.client;

    *out = NULL;
    TRY(RUN(self, source,
            "SELECT CASE WHEN EXISTS (%s) THEN current_database()::text ELSE (SELECT setting FROM "
            "pg_settings, pg_database WHERE name = 'cron.database_name' AND datname = setting) END",
            has_extension));
    if (*pg_client_value(source, 0, 0) == '\0')
        return OK;
    TRY(import_connect(self, scope,
                       import_url_of(self, self->source.url, pg_client_value(source, 0, 0)), out));
    TRY(pg_client_execute(self->ctx, *out, has_extension));
    if (pg_client_rows_count(*out) == 0)
        *out = NULL;
done:
    return st;
}

static void add_step(Import *self, const char *name, const char *sql)
{
    array_push(self->scope, &self->jobs, ((ImportStep){name, sql, STEP_DEFINITION}));
}

Status import_plan_jobs(Import *self)
{
    Status st = OK;
    Scope *scope = scope_open(self->scope, "jobs");
    PgClient *home = NULL;

    self->job_owners = "{}";
    if (self->filters.tables.count == 0 && /* a job could need any table */
        !import_matches(&self->filters.excluded_extensions, "pg_cron"))
        TRY(open_home(self, scope, &home));
    if (home == NULL)
        goto done;
    TRY(RUN(self, source, "SELECT current_database()"));
    const char *values[] = {pg_client_value(self->source.client, 0, 0),
                            self->drops_privileges ? "false" : "true"};

    TRY(pg_client_prepare(self->ctx, home, "", list_jobs));
    TRY(pg_client_run(self->ctx, home, "", values, ARRAY_COUNT(values)));
    if (pg_client_rows_count(home) == 0)
        goto done;
    self->job_owners = import_value(self, home, 0, 3);
    add_step(self, "EXTENSION pg_cron",
             scope_printf(self->scope,
                          "CREATE EXTENSION IF NOT EXISTS pg_cron SCHEMA pg_catalog; SELECT "
                          "setval('cron.jobid_seq', greatest(last_value, %s)) FROM cron.jobid_seq",
                          import_literal(self, pg_client_value(home, 0, 2))));
    for (int row = 0; row < pg_client_rows_count(home); row++) {
        if (!import_matches(&self->filters.excluded_objects, pg_client_value(home, row, 0)))
            add_step(self, import_value(self, home, row, 0), import_value(self, home, row, 1));
    }
done:
    if (st != OK)
        error_hint(self->ctx, "The jobs of pg_cron could not be read. --exclude-extension pg_cron "
                              "leaves them out.");
    scope_close(scope);
    return st;
}
