// SPDX-License-Identifier: Apache-2.0
//
// The slot is temporary during the copy, so an interrupted import does not make the source keep
// its log. See follow.h.
#include "cli/import/follow.h"

#include "foreign/connection.h"
#include "os/clock.h"
#include "os/host.h"

#define POLL_NS INT64_C(100000000)

/* These say whether position %s has been applied, how often that has failed, and why. */
static const char own_progress[] =
    "SELECT bool_or(applied_lsn >= %s), coalesce(sum(apply_errors), 0), max(last_error) "
    "FROM dbaspot.subscriptions WHERE name = '%s'";
static const char postgres_progress[] =
    "SELECT bool_or(latest_end_lsn >= %s), max(apply_error_count), 'see the log of the old server' "
    "FROM pg_stat_subscription JOIN pg_stat_subscription_stats USING (subid, subname) "
    "WHERE subname = '%s'";
/* Before version 15, errors are not counted. */
static const char old_postgres_progress[] =
    "SELECT bool_or(latest_end_lsn >= %s), 0, '' FROM pg_stat_subscription WHERE subname = '%s'";

static Status open_sender(const Import *self, Scope *scope, Connection **out)
{
    ConnectionOptions options = {.info = str_from(self->source.url), .replicates = true};

    return connection_open(self->ctx, scope, &options, out);
}

Status follow_check(const Import *self)
{
    Status st = OK;
    Scope *scope = scope_open(self->scope, "replication");
    Connection *sender;

    TRY(RUN(self, target, "SHOW is_superuser"));
    if (strcmp(pg_client_value(self->target.client, 0, 0), "on") != 0)
        FAIL(self->ctx, E_INSUFFICIENT_PRIVILEGE, "--follow needs a superuser at the target");
    TRY(RUN(self, source, "SHOW wal_level"));
    if (strcmp(pg_client_value(self->source.client, 0, 0), "logical") != 0)
        FAIL(self->ctx, E_NOT_IN_PREREQUISITE_STATE,
             "--follow needs wal_level = logical at the source");
    TRY(open_sender(self, scope, &sender));
done:
    scope_close(scope);
    return st;
}

static Status publish(const Import *self, const char *name, const char *later_option)
{
    StrBuf *tables = import_new_text(self);

    for (uint32_t i = 0; i < self->source.tables.count; i++) {
        const ImportTable *table = &self->source.tables.data[i];

        if (table->can_follow)
            strbuf_printf(tables, "%sONLY %s", tables->len ? ", " : "FOR TABLE ", table->name);
        else if (!table->is_member)
            fprintf(stderr,
                    "%s is unlogged or has no replica identity, so its changes wait for %s\n",
                    admin_printable(self->scope, table->name), later_option);
    }
    return RUN(self, source, "CREATE PUBLICATION %s %s", name, strbuf_c(tables));
}

Status follow_begin(const Import *self, const char *name)
{
    Status st = OK;
    Connection *sender;

    TRY(open_sender(self, self->scope, &sender));
    TRY(publish(self, name, "--finish"));
    TRY(connection_execute(
        self->ctx, sender,
        scope_printf(self->scope, "CREATE_REPLICATION_SLOT %s_copy TEMPORARY LOGICAL pgoutput",
                     name)));
    TRY(RUN(self, source,
            "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT %s",
            import_literal(self, connection_value(sender, 0, 2))));
    TRY(connection_execute(self->ctx, sender, "SELECT")); /* ends the export's idle transaction */
done:
    return st;
}

Status follow_subscribe(const Import *self, const char *name)
{
    Status st = OK;

    TRY(RUN(self, target,
            "CREATE SUBSCRIPTION %s CONNECTION %s PUBLICATION %s WITH (create_slot = false, "
            "copy_data = false, enabled = false)",
            name, import_literal(self, self->source.url), name));
    TRY(RUN(self, source, "SELECT pg_copy_logical_replication_slot('%s_copy', '%s', false)", name,
            name));
done:
    return st;
}

Status follow_clean(const Import *self, const char *name)
{
    Status st = OK;

    TRY(RUN(self, source, "ROLLBACK; DROP PUBLICATION IF EXISTS %s", name));
    TRY(RUN(self, source,
            "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots "
            "WHERE slot_name = '%s'",
            name));
done:
    return st;
}

static const char *only_value(const Import *self, const PgClient *client)
{
    return pg_client_rows_count(client) ? import_value(self, client, 0, 0) : NULL;
}

Status follow_find(const Import *self, const char *prefix, const char **out)
{
    Status st = RUN(self, target,
                    "SELECT subname FROM pg_subscription JOIN pg_database d ON d.oid = subdbid "
                    "WHERE datname = current_database() AND subenabled AND subname ~ '^%s[0-9]+$'",
                    prefix);

    *out = st == OK ? only_value(self, self->target.client) : NULL;
    return st;
}

Status follow_catch_up(const Import *self, const char *name, bool is_reverse)
{
    Status st = OK;
    PgClient *target = self->target.client;
    const char *errors = NULL;
    bool counts_errors = true;

    if (is_reverse)
        TRY(import_target_has(self, "pg_catalog.pg_stat_subscription_stats", &counts_errors));
    /* A durable commit flushes the asynchronous ones before it. */
    TRY(RUN(self, source, "SET synchronous_commit = on; COMMENT ON PUBLICATION %s IS 'finishing'",
            name));
    TRY(RUN(self, source, "SELECT pg_current_wal_flush_lsn()"));
    const char *lsn = import_literal(self, pg_client_value(self->source.client, 0, 0));
    const char *query = !is_reverse ? scope_printf(self->scope, own_progress, lsn, name)
                        : counts_errors
                            ? scope_printf(self->scope, postgres_progress, lsn, name)
                            : scope_printf(self->scope, old_postgres_progress, lsn, name);

    for (;;) {
        TRY(pg_client_execute(self->ctx, target, query));
        if (import_is_true(target, 0, 0))
            break;
        errors = errors ? errors : import_value(self, target, 0, 1);
        if (strcmp(errors, pg_client_value(target, 0, 1)) != 0)
            FAIL(self->ctx, E_NOT_IN_PREREQUISITE_STATE, "the subscription fails: %s",
                 pg_client_value(target, 0, 2));
        TRY(host_sleep_until(self->ctx, clock_mono_ns() + POLL_NS));
    }
done:
    return st;
}

Status follow_sync_others(const Import *self, const char *name)
{
    Status st = OK;
    StrMap *published = strmap_new(self->scope);

    TRY(RUN(self, source,
            "SELECT format('%%I.%%I', schemaname, tablename) FROM pg_publication_tables "
            "WHERE pubname = '%s'",
            name));
    for (int row = 0; row < pg_client_rows_count(self->source.client); row++)
        strmap_put(published, str_from(import_value(self, self->source.client, row, 0)), published);
    for (uint32_t i = 0; i < self->source.tables.count; i++) {
        const ImportTable *table = &self->source.tables.data[i];
        bool exists = false, has_copied;

        if (!strmap_get(published, str_from(table->name)))
            TRY(import_target_has(self, table->name, &exists));
        if (exists)
            TRY(import_sync_rows(self, table, true, &has_copied));
    }
done:
    return st;
}

Status follow_end(const Import *self, const char *name)
{
    Status st = OK;

    TRY(RUN(self, source, "ROLLBACK"));
    TRY(RUN(self, target, "ROLLBACK"));
    TRY(RUN(self, target, "DROP SUBSCRIPTION IF EXISTS %s", name));
    TRY(follow_clean(self, name));
done:
    return st;
}

Status reverse_find(const Import *back, const char **out)
{
    Status st =
        RUN(back, source,
            "SELECT pubname FROM pg_publication WHERE pubname ~ '^" REVERSE_PREFIX "[0-9]+$'");

    *out = st == OK ? only_value(back, back->source.client) : NULL;
    return st;
}

/* An extension may have tables here that it lacks in PostgreSQL. */
static Import with_shared_tables(const Import *back)
{
    Import shared = *back;
    StrMap *received = strmap_new(back->scope);

    for (uint32_t i = 0; i < back->target.tables.count; i++)
        strmap_put(received, str_from(back->target.tables.data[i].name), received);
    memset(&shared.source.tables, 0, sizeof shared.source.tables);
    for (uint32_t i = 0; i < back->source.tables.count; i++) {
        if (strmap_get(received, str_from(back->source.tables.data[i].name)))
            array_push(back->scope, &shared.source.tables, back->source.tables.data[i]);
    }
    return shared;
}

Status reverse_prepare(const Import *back, const char *url, const char **name)
{
    Status st = OK;
    Import shared = with_shared_tables(back);

    *name = scope_printf(back->scope, REVERSE_PREFIX "%lld", (long long)clock_wall_us());
    TRY(RUN(back, target, "ROLLBACK"));
    TRY(publish(&shared, *name, "--switch-back"));
    st = RUN(back, target,
             "CREATE SUBSCRIPTION %s CONNECTION %s PUBLICATION %s WITH (copy_data = false, "
             "enabled = false)",
             *name, import_literal(back, url), *name);
    if (st != OK && follow_clean(back, *name) != OK)
        fprintf(stderr, "drop the publication %s at the target\n", *name);
done:
    return st;
}
