// SPDX-License-Identifier: Apache-2.0
//
// The initial copy of a subscription's tables, at the snapshot of a temporary slot. Each table
// commits with that slot's position; the stream's earlier changes to it are skipped. See
// follower.h.
#include "foreign/connection.h"
#include "os/clock.h"
#include "sql/ident.h"
#include "stream/follower.h"
#include "stream/stream_int.h"
#include "types/scalar/lsn.h"

#define PIECE_BYTES ((size_t)256 << 10)

/* The table's published columns, its combined row filter, and ONLY unless it is partitioned. Before
 * version 15 there are neither column lists nor filters. */
#define DESCRIBE                                                                                 \
    "SELECT (SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute "   \
    "WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = '' AND %s), " \
    "coalesce(%s, 'true'), CASE relkind WHEN 'p' THEN '' ELSE 'ONLY' END "                       \
    "FROM pg_publication_tables p JOIN pg_namespace n ON nspname = schemaname "                  \
    "JOIN pg_class c ON relnamespace = n.oid AND relname = tablename WHERE pubname IN (%s)"

/* Fills in the COPY statements of both sides. */
static Status describe(Ctx *ctx, Scope *scope, const Follower *self, Connection *publisher,
                       const Object *table, const char *statements[2])
{
    Status st = OK;
    bool has_filters = connection_server_version(publisher) >= 150000;
    Str schema = catalog_by_oid(session_catalog(self->own.session), table->schema)->name;
    StrBuf sql = {0}, name = {0};

    strbuf_printf(&sql, DESCRIBE, has_filters ? "attname = ANY (attnames)" : "true",
                  has_filters ? "rowfilter" : "NULL",
                  subscription_publications_sql(scope, self->subscription));
    connection_append_quoted(&sql, " AND schemaname = ", schema, '\'');
    connection_append_quoted(&sql, " AND tablename = ", table->name, '\'');
    connection_append_quoted(&name, "", schema, '"');
    connection_append_quoted(&name, ".", table->name, '"');
    TRY(connection_execute(ctx, publisher, strbuf_c(&sql)));
    if (connection_rows(publisher) == 0)
        FAIL(ctx, E_UNDEFINED_TABLE, "table %s is no longer published", strbuf_c(&name));
    strbuf_clear(&sql);
    strbuf_printf(&sql, "COPY (SELECT %s FROM %s %s", connection_value(publisher, 0, 0),
                  connection_value(publisher, 0, 2), strbuf_c(&name));
    for (uint32_t i = 0; i < connection_rows(publisher); i++)
        strbuf_printf(&sql, " %s (%s)", i ? "OR" : "WHERE", connection_value(publisher, i, 1));
    statements[0] = scope_printf(scope, "%s) TO STDOUT", strbuf_c(&sql));
    strbuf_clear(&sql); /* the publisher's text must not become a local statement */
    for (Str list = str_from(connection_value(publisher, 0, 0)), column;
         ident_next(scope, &list, &column);)
        connection_append_quoted(&sql, sql.len ? ", " : "(", column, '"');
    statements[1] = scope_printf(scope, "BEGIN; COPY %s %s%s FROM STDIN", strbuf_c(&name),
                                 strbuf_c(&sql), sql.len ? ")" : "");
done:
    strbuf_free(&sql);
    strbuf_free(&name);
    return st;
}

static Status copy_table(Ctx *ctx, Scope *scope, Follower *self, Connection *publisher, Oid oid)
{
    Status st = OK;
    const Object *table = catalog_by_oid(session_catalog(self->own.session), oid);
    const char *statements[2] = {0};
    size_t bytes = 0;
    Str row;

    TRY(table ? describe(ctx, scope, self, publisher, table, statements) : STATUS_RETRY);
    TRY(connection_execute(ctx, publisher, statements[0]));
    TRY(follower_adopt(ctx, self, own_session_query(&self->own, statements[1])));
    while ((st = connection_receive(ctx, publisher, INT64_MAX, &row)) == OK) {
        session_copy_data(self->own.session, row);
        bytes = bytes + row.len < PIECE_BYTES ? bytes + row.len : 0;
        if (bytes == 0)
            TRY(follower_adopt(ctx, self, own_session_finish(&self->own)));
    }
    TRY(st == STATUS_ENOUGH ? OK : st);
    session_copy_done(self->own.session);
    TRY(follower_adopt(ctx, self, own_session_finish(&self->own)));
done:
    return st;
}

static Status open_snapshot(Ctx *ctx, Scope *scope, const Follower *self, Connection **out,
                            uint64_t *lsn)
{
    Status st = OK;
    const Subscription *subscription = self->subscription;

    TRY(subscription_connect(ctx, scope, subscription, NULL, session_settings(self->own.session),
                             out));
    TRY(connection_execute(ctx, *out, "BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ"));
    TRY(connection_execute(
        ctx, *out,
        scope_printf(
            scope,
            "CREATE_REPLICATION_SLOT dbaspot_copy_%u_%lld TEMPORARY LOGICAL pgoutput USE_SNAPSHOT",
            subscription->head.object.oid, (long long)clock_wall_us())));
    TRY(lsn_parse(ctx, scope, str_from(connection_value(*out, 0, 1)), lsn));
done:
    return st;
}

Status follower_copy_tables(Ctx *ctx, Scope *scope, Follower *self)
{
    Status st = OK;
    const Object *head = &self->subscription->head.object;
    Scope *own = scope_open(scope, "table copies");
    const Catalog *catalog =
        catalog_open(session_node(self->own.session)->catalogs, own, head->database, NULL);
    ClassObjects parts = class_dependents(catalog, own, OBJECT_SUBSCRIBED_TABLE, head->oid);
    Connection *publisher = NULL;
    uint64_t lsn = 0, copied_lsn;

    self->is_copying = true;
    for (uint32_t i = 0; i < parts.count; i++) {
        TRY(progress_get(ctx, catalog, parts.data[i]->object.oid, &copied_lsn));
        if (copied_lsn || !((const SubscribedTable *)parts.data[i])->copies_data)
            continue;
        if (!publisher)
            TRY(open_snapshot(ctx, own, self, &publisher, &lsn));
        TRY(copy_table(ctx, own, self, publisher, parts.data[i]->parent));
        TRY(follower_commit(ctx, self, parts.data[i]->object.oid, lsn));
    }
    self->is_copying = false;
done:
    scope_close(own);
    return st;
}
