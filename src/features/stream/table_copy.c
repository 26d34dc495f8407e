// SPDX-License-Identifier: Apache-2.0
//
// The initial copy of a subscription's tables, each at the snapshot of its own temporary slot. A
// table commits with that slot's position; the stream's earlier changes to it are skipped. See
// follower.h.
#include "features/stream/follower.h"
#include "features/stream/stream_int.h"
#include "foreign/connection.h"
#include "os/clock.h"
#include "sql/ident.h"
#include "types/scalar/lsn.h"

#define PIECE_BYTES ((size_t)256 << 10)

/* The table's published columns, its combined row filter, and ONLY unless it is partitioned. Before
 * version 15 there are neither column lists nor filters, and before 18 no generated column is
 * published. */
#define DESCRIBE                                                                               \
    "SELECT (SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute " \
    "WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND %s), "                     \
    "coalesce(%s, 'true'), CASE relkind WHEN 'p' THEN '' ELSE 'ONLY' END "                     \
    "FROM pg_publication_tables p JOIN pg_namespace n ON nspname = schemaname "                \
    "JOIN pg_class c ON relnamespace = n.oid AND relname = tablename WHERE pubname IN (%s)"

/* The identity and the files of a table and its partitions, regardless of the snapshot. */
#define FILES                                                                                      \
    "SELECT string_agg(id || ':' || coalesce(pg_relation_filenode(id), 0), ' ' ORDER BY id) "      \
    "FROM (SELECT %s::regclass::oid AS id UNION SELECT relid::oid FROM pg_partition_tree(%s)) AS " \
    "tree"

static const char *published_columns(int version)
{
    if (version >= 180000)
        return "attname = ANY (attnames)";
    return version >= 150000 ? "attgenerated = '' AND attname = ANY (attnames)"
                             : "attgenerated = ''";
}

static Str schema_of(const Follower *self, const Object *table)
{
    return catalog_by_oid(session_catalog(self->own.session), table->schema)->name;
}

/* Reads FILES. In a transaction this locks the table, and unlike LOCK it needs no more than a
   privilege on one column. */
static Status read_files(Ctx *ctx, Scope *scope, const Follower *self, Connection *publisher,
                         const Object *table, const char **out)
{
    Status st = OK;
    StrBuf name = {0}, literal = {0};

    connection_append_quoted(&name, "", schema_of(self, table), '"');
    connection_append_quoted(&name, ".", table->name, '"');
    connection_append_quoted(&literal, "", strbuf_str(&name), '\'');
    TRY(connection_execute(ctx, publisher,
                           scope_printf(scope, "SELECT FROM %s LIMIT 0", strbuf_c(&name))));
    TRY(connection_execute(ctx, publisher,
                           scope_printf(scope, FILES, strbuf_c(&literal), strbuf_c(&literal))));
    *out = scope_strdup(scope, connection_value(publisher, 0, 0));
done:
    strbuf_free(&name);
    strbuf_free(&literal);
    return st;
}

/* Fills in the COPY statements of both sides. */
static Status describe(Ctx *ctx, Scope *scope, const Follower *self, Connection *publisher,
                       const Object *table, const char *statements[2])
{
    Status st = OK;
    bool has_filters = connection_server_version(publisher) >= 150000;
    Str schema = schema_of(self, table);
    StrBuf sql = {0}, name = {0};

    strbuf_printf(&sql, DESCRIBE, published_columns(connection_server_version(publisher)),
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
    statements[1] = scope_printf(scope, "COPY %s %s%s FROM STDIN", strbuf_c(&name), strbuf_c(&sql),
                                 sql.len ? ")" : "");
done:
    strbuf_free(&sql);
    strbuf_free(&name);
    return st;
}

static Status copy_rows(Ctx *ctx, Follower *self, Connection *publisher,
                        const char *const statements[2])
{
    Status st = OK;
    size_t bytes = 0;
    Str row;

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

static Status open_snapshot(Ctx *ctx, Scope *scope, Connection *publisher, const char *slot,
                            uint64_t *lsn)
{
    Status st = OK;

    TRY(connection_execute(ctx, publisher, "BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ"));
    TRY(connection_execute(
        ctx, publisher,
        scope_printf(scope, "CREATE_REPLICATION_SLOT %s TEMPORARY LOGICAL pgoutput USE_SNAPSHOT",
                     slot)));
    TRY(lsn_parse(ctx, scope, str_from(connection_value(publisher, 0, 1)), lsn));
done:
    return st;
}

/* A table that is truncated, rewritten or replaced between the snapshot and our lock looks empty to
   that snapshot, so it gets a new one. The lock and the slot are released afterwards. */
static Status copy_table(Ctx *ctx, Scope *scope, Follower *self, Connection *publisher, Oid part,
                         Oid table_oid)
{
    Status st = OK;
    const char *slot =
        scope_printf(scope, "dbaspot_copy_%u_%lld", self->subscription->head.object.oid,
                     (long long)clock_wall_us());
    const char *statements[2] = {0}, *before = "", *after = "";
    uint64_t lsn = 0;

    for (bool is_unchanged = false; !is_unchanged;) {
        const Object *table = catalog_by_oid(session_catalog(self->own.session), table_oid);

        TRY(table ? read_files(ctx, scope, self, publisher, table, &before) : STATUS_RETRY);
        TRY(open_snapshot(ctx, scope, publisher, slot, &lsn));
        TRY(describe(ctx, scope, self, publisher, table, statements));
        TRY(read_files(ctx, scope, self, publisher, table, &after));
        is_unchanged = strcmp(before, after) == 0;
        if (is_unchanged) {
            TRY(follower_adopt(ctx, self, own_session_query(&self->own, "BEGIN")));
            origins_receive(self->origins, STR(""), lsn);
            TRY(follower_adopt(ctx, self, origins_mark_writes(self->origins, table_oid)));
            TRY(copy_rows(ctx, self, publisher, statements));
            TRY(follower_commit(ctx, self, part, lsn));
        }
        TRY(connection_execute(ctx, publisher, "COMMIT"));
        TRY(connection_execute(ctx, publisher,
                               scope_printf(scope, "DROP_REPLICATION_SLOT %s", slot)));
    }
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
    uint64_t copied_lsn;

    self->is_copying = true;
    for (uint32_t i = 0; i < parts.count; i++) {
        TRY(progress_get(ctx, catalog, parts.data[i]->object.oid, &copied_lsn));
        if (copied_lsn || !((const SubscribedTable *)parts.data[i])->copies_data)
            continue;
        if (!publisher) {
            TRY(subscription_connect(ctx, own, self->subscription, NULL,
                                     session_settings(self->own.session), &publisher));
            TRY(origins_meet_publisher(ctx, self->origins, publisher));
        }
        TRY(copy_table(ctx, own, self, publisher, parts.data[i]->object.oid,
                       parts.data[i]->parent));
    }
    self->is_copying = false;
done:
    scope_close(own);
    return st;
}
