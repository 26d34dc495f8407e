// SPDX-License-Identifier: Apache-2.0
//
// A resumed import has a new snapshot. It keeps the definitions and the tables that are equal in
// that snapshot, so the result is as consistent as that of one run. See load.h.
#include "cli/import/load.h"

#include "base/hash.h"
#include "cli/import/follow.h"

#define PROGRESS    IMPORT_SCHEMA ".progress"
#define DEFINITIONS IMPORT_SCHEMA ".definitions"
#define STATUS      IMPORT_SCHEMA ".status"
#define LOCK_KEY    "hashtext('dbaspot import')"

Status progress_open(const Import *self, Progress *out)
{
    Status st = OK;
    PgClient *target = self->target.client;

    *out = (Progress){.subscription = ""};
    TRY(RUN(self, target, "SELECT pg_try_advisory_lock(" LOCK_KEY ")"));
    if (!import_is_true(target, 0, 0)) {
        fputs("waiting for another import into the target to end\n", stderr);
        TRY(RUN(self, target, "SELECT pg_advisory_lock(" LOCK_KEY ")"));
    }
    TRY(import_target_has(self, PROGRESS, &out->exists));
    if (!out->exists)
        return OK;
    /* The name goes into statements as it is. */
    TRY(RUN(self, target,
            "SELECT subscription, is_built FROM " PROGRESS " WHERE subscription ~ '^(" FOLLOW_PREFIX
            "[0-9]+)?$'"));
    if (pg_client_rows_count(target) != 1)
        FAIL(self->ctx, E_DATA_CORRUPTED, "the table " PROGRESS " of the target is damaged");
    out->subscription = import_value(self, target, 0, 0);
    out->is_built = import_is_true(target, 0, 1);
done:
    return st;
}

Status progress_save(const Import *self, const Progress *progress)
{
    if (progress->exists)
        return RUN(self, target, "UPDATE " PROGRESS " SET subscription = '%s'",
                   progress->subscription);
    return RUN(self, target,
               "CREATE SCHEMA " IMPORT_SCHEMA "; CREATE TABLE " PROGRESS
               " (subscription text, is_built bool); INSERT INTO " PROGRESS
               " VALUES ('%s', false); CREATE TABLE " DEFINITIONS " (digest text, name text)",
               progress->subscription);
}

Status progress_remove(const Import *self)
{
    return RUN(self, target, "DROP SCHEMA " IMPORT_SCHEMA " CASCADE");
}

Status load_take_snapshot(Import *self)
{
    Status st = OK;

    TRY(RUN(self, source,
            "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT pg_export_snapshot()"));
    self->source.snapshot = import_value(self, self->source.client, 0, 0);
    TRY(import_survey(self, &self->source));
    TRY(import_lock_tables(self));
done:
    return st;
}

static const char *digest_of(const Import *self, const ImportStep *step)
{
    uint128_t hash = hash_xxh128(step->sql, strlen(step->sql), 0);

    return scope_printf(self->scope, "%016llx%016llx", (unsigned long long)(hash >> 64),
                        (unsigned long long)hash);
}

/* Takes out the definitions that an earlier run has made, and records the others. */
static Status claim_definitions(const Import *self, Steps *steps)
{
    Status st = OK;
    PgClient *target = self->target.client;
    StrMap *made = strmap_new(self->scope), *unseen = strmap_new(self->scope);
    StrBuf *rows = import_new_text(self);
    uint32_t kept = 0, at = 0;
    Str digest;
    void *name;

    TRY(RUN(self, target, "SELECT digest, name FROM " DEFINITIONS));
    for (int row = 0; row < pg_client_rows_count(target); row++) {
        digest = str_from(import_value(self, target, row, 0));
        strmap_put(made, digest, made);
        strmap_put(unseen, digest, (void *)import_value(self, target, row, 1));
    }
    for (uint32_t i = 0; i < steps->count; i++) {
        ImportStep step = steps->data[i];

        digest = str_from(digest_of(self, &step));
        strmap_remove(unseen, digest);
        if (strmap_get(made, digest))
            continue;
        steps->data[kept++] = step;
        if (step.kind != STEP_SETTINGS)
            strbuf_printf(rows, "%s('%s', %s)", rows->len ? ", " : "", digest.ptr,
                          import_literal(self, step.name));
    }
    steps->count = kept;
    if (strmap_next(unseen, &at, &digest, &name)) {
        st = error_raise(self->ctx, E_NOT_IN_PREREQUISITE_STATE,
                         "the import cannot resume, because %s has changed or is gone",
                         admin_printable(self->scope, name));
        error_hint(self->ctx, "Give the same source and options, or start with an empty database.");
    } else if (rows->len) {
        TRY(RUN(self, target, "INSERT INTO " DEFINITIONS " VALUES %s", strbuf_c(rows)));
    }
done:
    return st;
}

/* STATUS is for people and the dashboard; resuming does not depend on it. */
static Status begin_report(const Import *self)
{
    return RUN(self, target,
               "CREATE TABLE IF NOT EXISTS " STATUS " (stage text, tables_done int, "
               "tables_count int, since timestamptz, pid int); DELETE FROM " STATUS
               "; INSERT INTO " STATUS
               " VALUES ('creating tables', 0, %u, now(), pg_backend_pid())",
               self->source.tables.count);
}

static Status report(const Import *self, const char *stage, uint32_t tables_done)
{
    return RUN(self, target, "UPDATE " STATUS " SET stage = %s, tables_done = %u, since = now()",
               import_literal(self, stage), tables_done);
}

static Status define(Import *self, const GlobalSteps *globals)
{
    Status st = OK;
    Steps steps;

    TRY(import_dump(self, &self->source, (const char *[]){"--section=pre-data", NULL}, &steps));
    TRY(RUN(self, target, "BEGIN"));
    TRY(claim_definitions(self, &steps));
    TRY(import_apply(self, &globals->roles));
    TRY(import_apply(self, &steps));
    TRY(RUN(self, target, "COMMIT"));
    fputs(globals->report, stderr);
done:
    return st;
}

static Status fill(Import *self)
{
    Status st = OK;

    for (uint32_t i = 0; i < self->source.tables.count; i++) {
        const ImportTable *table = &self->source.tables.data[i];
        bool has_copied;

        TRY(report(self, scope_printf(self->scope, "copying %s", table->name), i));
        st = import_sync_rows(self, table, false, &has_copied);
        if (st != OK && st != E_CONNECTION_FAILURE)
            error_hint(self->ctx, "--dry-run with an empty database lists all such rows. Once they "
                                  "are corrected, continue with --resume.");
        TRY(st);
        if (!has_copied && !table->is_member)
            fprintf(stderr, "%s is already copied\n", admin_printable(self->scope, table->name));
    }
    TRY(import_copy_sequences(self));
    TRY(import_copy_large_objects(self));
done:
    return st;
}

Status load_database(Import *self, Progress *progress)
{
    Status st = OK;
    GlobalSteps globals;
    Steps steps;

    TRY(import_plan_globals(self, &globals));
    TRY(begin_report(self));
    TRY(define(self, &globals));
    TRY(fill(self));
    TRY(report(self, "building indexes and constraints", self->source.tables.count));
    TRY(import_dump(self, &self->source, (const char *[]){"--section=post-data", NULL}, &steps));
    TRY(RUN(self, target, "BEGIN"));
    TRY(import_apply(self, &steps));
    TRY(import_apply(self, &globals.database));
    if (*progress->subscription)
        TRY(follow_subscribe(self, progress->subscription));
    TRY(RUN(self, target, "UPDATE " PROGRESS " SET is_built = true"));
    progress->is_built = true; /* also if the answer to COMMIT is lost, the slot must stay */
    TRY(RUN(self, target, "COMMIT"));
    TRY(report(self, "analyzing and comparing", self->source.tables.count));
    TRY(RUN(self, target, "ANALYZE"));
done:
    return st;
}
