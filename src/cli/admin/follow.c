// SPDX-License-Identifier: Apache-2.0
//
// The slot is temporary during the copy, so an interrupted import does not make the source keep
// its log. See follow.h.
#include "cli/admin/follow.h"

#include "base/array.h"
#include "foreign/connection.h"
#include "os/clock.h"
#include "os/host.h"

#include <stdio.h>

#define PREFIX  "dbaspot_import_"
#define POLL_NS INT64_C(100000000)

/* Publishing such a table would make the source refuse its updates. */
static const char tables_without_identity[] =
    "SELECT string_agg(oid::regclass::text, ', ') FROM pg_class WHERE relkind = 'r' AND "
    "pg_relation_is_publishable(oid) AND relreplident <> 'f' AND "
    "pg_get_replica_identity_index(oid) IS NULL";

static const char publishable_tables[] =
    "SELECT 'FOR TABLE ' || string_agg('ONLY ' || oid::regclass, ', ') FROM pg_class "
    "WHERE relkind = 'r' AND pg_relation_is_publishable(oid)";

static const char sequence_values[] = "SELECT format('%I.%I', schemaname, sequencename), "
                                      "last_value FROM pg_sequences WHERE last_value IS NOT NULL";

#define RUN(self, client, ...)                            \
    pg_client_execute((self)->admin->ctx, (self)->client, \
                      scope_printf((self)->admin->scope, __VA_ARGS__))

static const char *value(const Following *self, const PgClient *client, int column)
{
    return scope_strdup(self->admin->scope, pg_client_value(client, 0, column));
}

static const char *literal(const Following *self, const char *text)
{
    StrBuf *quoted = scope_new(self->admin->scope, StrBuf);

    strbuf_init_in(quoted, self->admin->scope);
    connection_append_quoted(quoted, "", str_from(text), '\'');
    return strbuf_c(quoted);
}

Status follow_begin(Following *self)
{
    Status st = OK;
    const Admin *admin = self->admin;
    const char *name = scope_printf(admin->scope, PREFIX "%lld", (long long)clock_wall_us());
    Connection *sender;

    TRY(RUN(self, target, "SHOW is_superuser"));
    if (strcmp(value(self, self->target, 0), "on") != 0)
        FAIL(admin->ctx, E_INSUFFICIENT_PRIVILEGE, "--follow needs a superuser at the target");
    TRY(RUN(self, source, "%s", tables_without_identity));
    if (*value(self, self->source, 0))
        FAIL(admin->ctx, E_NOT_IN_PREREQUISITE_STATE,
             "these tables need a primary key or REPLICA IDENTITY FULL: %s",
             value(self, self->source, 0));
    TRY(connection_open(admin->ctx, admin->scope,
                        &(ConnectionOptions){.info = str_from(admin->words[0]), .replicates = true},
                        &sender));
    TRY(RUN(self, source, "%s", publishable_tables));
    TRY(RUN(self, source, "CREATE PUBLICATION %s %s", name, value(self, self->source, 0)));
    self->name = name;
    TRY(connection_execute(
        admin->ctx, sender,
        scope_printf(admin->scope, "CREATE_REPLICATION_SLOT %s_copy TEMPORARY LOGICAL pgoutput",
                     name)));
    TRY(RUN(self, source,
            "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT %s",
            literal(self, connection_value(sender, 0, 2))));
    TRY(connection_execute(admin->ctx, sender, "SELECT")); /* ends the export's idle transaction */
done:
    return st;
}

Status follow_subscribe(Following *self)
{
    Status st = OK;
    const char *name = self->name;

    TRY(RUN(self, target,
            "CREATE SUBSCRIPTION %s CONNECTION %s PUBLICATION %s WITH (create_slot = false, "
            "copy_data = false, enabled = false)",
            name, literal(self, self->admin->words[0]), name));
    TRY(RUN(self, source, "COMMIT; SELECT pg_copy_logical_replication_slot('%s_copy', '%s', false)",
            name, name));
    self->name = NULL;
    TRY(RUN(self, target, "ALTER SUBSCRIPTION %s ENABLE", name));
    fprintf(stderr, "subscription %s follows the source until `dbaspot import --finish`\n", name);
done:
    return st;
}

void follow_undo(const Following *self)
{
    Ctx ctx;

    ctx_init(&ctx);
    if (self->name &&
        pg_client_execute(
            &ctx, self->source,
            scope_printf(self->admin->scope, "ROLLBACK; DROP PUBLICATION %s", self->name)) != OK)
        fprintf(stderr, "drop the publication %s at the source\n", self->name);
    ctx_free(&ctx);
}

static Status catch_up(const Following *self, const char *name)
{
    Status st = OK;
    const char *errors = NULL;

    /* A durable commit flushes the asynchronous ones before it. */
    TRY(RUN(self, source, "SET synchronous_commit = on; COMMENT ON PUBLICATION %s IS 'finishing'",
            name));
    TRY(RUN(self, source, "SELECT pg_current_wal_flush_lsn()"));
    for (const char *lsn = literal(self, value(self, self->source, 0));;) {
        TRY(RUN(self, target,
                "SELECT bool_or(applied_lsn >= %s), coalesce(sum(apply_errors), 0), "
                "max(last_error) FROM dbaspot.subscriptions WHERE name = '%s'",
                lsn, name));
        if (*pg_client_value(self->target, 0, 0) == 't')
            break;
        errors = errors ? errors : value(self, self->target, 1);
        if (strcmp(errors, pg_client_value(self->target, 0, 1)) != 0)
            FAIL(self->admin->ctx, E_NOT_IN_PREREQUISITE_STATE, "the subscription fails: %s",
                 value(self, self->target, 2));
        TRY(host_sleep_until(self->admin->ctx, clock_mono_ns() + POLL_NS));
    }
done:
    return st;
}

/* Their rows are not replicated. pg_dump created each after those that it reads. */
static Status refresh_views(const Following *self)
{
    Status st = OK;
    ARRAY(const char *) views = {0};

    TRY(RUN(self, target,
            "SELECT oid::regclass FROM pg_class WHERE relkind = 'm' ORDER BY pg_class.oid"));
    for (int row = 0; row < pg_client_rows_count(self->target); row++)
        array_push(self->admin->scope, &views,
                   scope_strdup(self->admin->scope, pg_client_value(self->target, row, 0)));
    for (uint32_t i = 0; i < views.count; i++) {
        TRY(RUN(self, source, "SELECT FROM pg_class WHERE oid = to_regclass(%s) AND relispopulated",
                literal(self, views.data[i])));
        if (pg_client_rows_count(self->source))
            TRY(RUN(self, target, "REFRESH MATERIALIZED VIEW %s", views.data[i]));
    }
done:
    return st;
}

Status follow_catch_up(Following *self)
{
    Status st = OK;

    TRY(RUN(self, target,
            "SELECT subname FROM pg_subscription JOIN pg_database d ON d.oid = subdbid WHERE "
            "datname = current_database() AND subenabled AND subname ~ '^" PREFIX "[0-9]+$'"));
    if (pg_client_rows_count(self->target) != 1)
        FAIL(self->admin->ctx, E_NOT_IN_PREREQUISITE_STATE, "the target is not following a source");
    self->subscription = value(self, self->target, 0);
    TRY(catch_up(self, self->subscription));
    TRY(RUN(self, source, "%s", sequence_values));
    for (int row = 0; row < pg_client_rows_count(self->source); row++)
        TRY(RUN(self, target, "SELECT setval(%s, %s)",
                literal(self, pg_client_value(self->source, row, 0)),
                literal(self, pg_client_value(self->source, row, 1))));
    TRY(refresh_views(self));
done:
    return st;
}

Status follow_end(const Following *self)
{
    Status st = RUN(self, target, "DROP SUBSCRIPTION %s", self->subscription);

    return st == OK ? RUN(self, source, "COMMIT; DROP PUBLICATION %s", self->subscription) : st;
}
