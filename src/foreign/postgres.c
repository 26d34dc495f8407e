// SPDX-License-Identifier: Apache-2.0
//
// read_postgres: a table of another PostgreSQL or dbaspot server. A scan is a cursor (remote.h)
// over a query with the wanted columns and the bounds. Also the commands of write.h.
#include "foreign/foreign.h"
#include "foreign/remote.h"
#include "foreign/write.h"

#define ROWS_ESTIMATE 100000

typedef struct Remote {
    const ForeignSource *source;
    ConnectionOptions options;
    StrBuf sql, value;
} Remote;

static Status remote_init(Ctx *ctx, Scope *scope, const ForeignSource *source, Remote *r)
{
    r->source = source;
    r->options = (ConnectionOptions){.info = source->locations.data[0],
                                     .application = "dbaspot",
                                     .timeout_seconds = CONNECT_SECONDS,
                                     .needs_password = source->needs_password,
                                     .session = source->session};
    strbuf_init_in(&r->sql, scope);
    strbuf_init_in(&r->value, scope);
    return foreign_option_number(ctx, scope, source, "connect_timeout", OID_INT8,
                                 &r->options.timeout_seconds);
}

static void append_table(const Remote *r, const char *before, StrBuf *out)
{
    const char *schema = foreign_option(r->source, "schema_name");

    connection_append_quoted(out, before, str_from(schema ? schema : "public"), '"');
    connection_append_quoted(out, ".", str_from(foreign_option(r->source, "table_name")), '"');
}

/* Whether values of the type mean the same, and compare alike, on both servers. */
static bool is_portable(Oid oid)
{
    static const Oid types[] = {OID_BOOL,        OID_INT2,     OID_INT4, OID_INT8,    OID_NUMERIC,
                                OID_FLOAT4,      OID_FLOAT8,   OID_TEXT, OID_VARCHAR, OID_BPCHAR,
                                OID_BYTEA,       OID_UUID,     OID_DATE, OID_TIME,    OID_TIMESTAMP,
                                OID_TIMESTAMPTZ, OID_INTERVAL, OID_JSON, OID_JSONB};

    for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
        if (types[i] == oid || type_info(types[i])->array == oid)
            return true;
    }
    return false;
}

static Status describe_collations(Ctx *ctx, Scope *scope, Remote *r, Connection *connection,
                                  ForeignSource *source)
{
    Status st = OK;

    append_table(r, "", &r->value);
    strbuf_clear(&r->sql);
    connection_append_quoted(
        &r->sql,
        "SELECT a.attname, n.nspname, c.collname FROM pg_catalog.pg_attribute a"
        " JOIN pg_catalog.pg_collation c ON c.oid = a.attcollation"
        " JOIN pg_catalog.pg_namespace n ON n.oid = c.collnamespace"
        " WHERE c.collprovider <> 'd' AND a.attrelid = ",
        strbuf_str(&r->value), '\'');
    strbuf_append_c(&r->sql, "::pg_catalog.regclass");
    TRY(connection_execute(ctx, connection, strbuf_c(&r->sql)));
    for (uint32_t row = 0; row < connection_rows(connection); row++) {
        for (uint32_t i = 0; i < source->columns.count; i++) {
            ForeignColumn *column = &source->columns.data[i];
            if (!str_is(column->name, connection_value(connection, row, 0)))
                continue;
            column->collation_schema =
                str_copy(scope, str_from(connection_value(connection, row, 1)));
            column->collation = str_copy(scope, str_from(connection_value(connection, row, 2)));
        }
    }
done:
    return st;
}

static Status describe(Ctx *ctx, Scope *scope, ForeignSource *source)
{
    Status st = OK;
    Scope *scratch = scope_open(scope, "remote table");
    Remote *r = scope_new(scratch, Remote);
    Connection *connection;
    bool *is_converted = source->format = scope_new_array(scope, bool, FOREIGN_COLUMNS_MAX);

    source->rows_estimate = ROWS_ESTIMATE;
    if (source->locations.count != 1 || foreign_option(source, "table_name") == NULL)
        FAIL(ctx, E_UNDEFINED_FUNCTION, "read_postgres needs one connection string and table_name");
    if (source->is_declared)
        goto done;
    TRY(remote_init(ctx, scratch, source, r));
    TRY(connection_open(ctx, scratch, &r->options, &connection));
    append_table(r, "SELECT * FROM ", &r->sql);
    strbuf_append_c(&r->sql, " LIMIT 0");
    TRY(connection_execute(ctx, connection, strbuf_c(&r->sql)));
    for (uint32_t i = 0; i < MIN(connection_columns(connection), FOREIGN_COLUMNS_MAX); i++) {
        SqlType type;
        Str name = connection_column(connection, i, &type);
        is_converted[i] = !is_portable(type.oid);
        ForeignColumn column = {.name = str_copy(scope, name),
                                .type = is_converted[i] ? sql_type(OID_TEXT) : type};
        array_push(scope, &source->columns, column);
    }
    if (source->wants_collations)
        TRY(describe_collations(ctx, scope, r, connection, source));
done:
    scope_close(scratch);
    return st;
}

static void append_bound(Remote *r, uint32_t at, const FileBound *bound)
{
    const ForeignColumn *column = &r->source->columns.data[at];
    const bool *is_converted = r->source->format;
    bool is_equality = bound->op == COMPARE_EQ;

    /* The order of text depends on the remote collation. */
    if (is_converted[at] || !is_portable(column->type.oid) ||
        (!is_equality && type_phys(column->type) == PHYS_STRING))
        return;
    connection_append_quoted(&r->sql, " AND ", column->name, '"');
    strbuf_printf(&r->sql, " %s (", is_equality ? "IN" : compare_symbol(bound->op));
    for (uint32_t i = 0; i < bound->values_count; i++) {
        strbuf_clear(&r->value);
        type_output_datum(&r->value, &bound->values[i], &(TypeIoContext){0});
        connection_append_quoted(&r->sql, i ? ", " : "", strbuf_str(&r->value), '\'');
    }
    strbuf_append_char(&r->sql, ')');
}

static Status start(Ctx *ctx, Scope *scope, ForeignScan *scan)
{
    Status st = OK;
    Remote *r = scope_new(scope, Remote);
    RemoteCursor *cursor;

    TRY(remote_init(ctx, scope, scan->source, r));
    scan->io.interval_style = INTERVAL_STYLE_POSTGRES;
    strbuf_append_c(&r->sql, scan->columns_count ? "SELECT " : "SELECT 1");
    for (uint32_t i = 0; i < scan->columns_count; i++) {
        const ForeignSource *source = scan->source;

        if (source->has_row_ids && scan->column_at[i] + 1 == source->columns.count)
            strbuf_printf(&r->sql, "%s" FOREIGN_ROW_ID_SQL, i ? ", " : "");
        else
            connection_append_quoted(&r->sql, i ? ", " : "",
                                     source->columns.data[scan->column_at[i]].name, '"');
    }
    append_table(r, " FROM ", &r->sql);
    strbuf_append_c(&r->sql, " WHERE true");
    for (uint32_t i = 0; i < scan->bounds.count; i++)
        append_bound(r, scan->column_at[scan->bounds.data[i].column], &scan->bounds.data[i]);
    TRY(remote_cursor_open(ctx, scope, &r->options, strbuf_c(&r->sql), &cursor));
    scan->state = cursor;
done:
    return st;
}

static Status next(Ctx *ctx, Scope *scope, ForeignScan *scan, Str *values, bool *found)
{
    Status st = OK;
    const Str *row;

    *found = false;
    TRY(remote_cursor_next(ctx, scan->state, scan->columns_count, &row));
    if (row == NULL)
        return OK;
    for (uint32_t i = 0; i < scan->columns_count; i++) {
        TRY(type_check_utf8(ctx, row[i]));
        values[i] = row[i].ptr ? str_copy(scope, row[i]) : (Str){0};
    }
    scan->line++;
    *found = true;
done:
    return st;
}

const ForeignReader postgres_reader = {
    .name = "read_postgres",
    .options = "schema_name, table_name, connect_timeout",
    .describe = describe,
    .start = start,
    .next = next,
};

// --- writing ------------------------------------------------------------------------------------

/* In the formats that every server reads alike. */
static void append_value(Remote *r, const char *before, const Datum *value, TypeIoContext io)
{
    if (value->is_null) {
        strbuf_printf(&r->sql, "%sNULL", before);
        return;
    }
    io.date_style = DATE_STYLE_ISO;
    io.interval_style = INTERVAL_STYLE_POSTGRES;
    io.float_shorter = 0;
    strbuf_clear(&r->value);
    type_output_datum(&r->value, value, &io);
    connection_append_quoted(&r->sql, before, strbuf_str(&r->value), '\'');
}

static void append_columns(Remote *r, const char *before)
{
    for (uint32_t i = 0; i < r->source->columns.count; i++)
        connection_append_quoted(&r->sql, i ? ", " : before, r->source->columns.data[i].name, '"');
}

static void append_insert(Remote *r, const ForeignChange *change)
{
    append_table(r, "INSERT INTO ", &r->sql);
    append_columns(r, " (");
    for (uint32_t i = 0; i < r->source->columns.count; i++)
        append_value(r, i ? ", " : ") VALUES (", &change->values[i], *change->io);
    strbuf_append_c(&r->sql, r->source->columns.count ? ")" : " DEFAULT VALUES");
}

static void append_update(Remote *r, const ForeignChange *change)
{
    const char *before = " SET ";

    append_table(r, "UPDATE ", &r->sql);
    for (uint32_t i = 0; i < r->source->columns.count; i++) {
        if (!change->assigned[i])
            continue;
        connection_append_quoted(&r->sql, before, r->source->columns.data[i].name, '"');
        append_value(r, " = ", &change->values[i], *change->io);
        before = ", ";
    }
}

static Status append_row_id(Ctx *ctx, Remote *r, Str id)
{
    const char *colon = id.len ? memchr(id.ptr, ':', id.len) : NULL;

    if (colon == NULL)
        return error_raise(ctx, E_PROTOCOL_VIOLATION, "the remote server sent a malformed row");
    size_t table_bytes = (size_t)(colon - id.ptr);

    connection_append_quoted(&r->sql, " WHERE tableoid = ", str_make(id.ptr, table_bytes), '\'');
    connection_append_quoted(&r->sql, " AND ctid = ", str_make(colon + 1, id.len - table_bytes - 1),
                             '\'');
    return OK;
}

static Status read_stored(Ctx *ctx, Scope *scope, const ForeignSource *source, const Str *row,
                          ForeignChange *change)
{
    Status st = OK;
    TypeIoContext io = *change->io;

    io.interval_style = INTERVAL_STYLE_POSTGRES;
    for (uint32_t i = 0; i < source->columns.count; i++) {
        SqlType type = source->columns.data[i].type;

        change->stored[i] = datum_null(type);
        TRY(type_check_utf8(ctx, row[i]));
        if (row[i].ptr)
            TRY(type_input(ctx, scope, type, row[i], &io, &change->stored[i]));
    }
done:
    return st;
}

Status foreign_write(Ctx *ctx, Scope *scope, const SessionInfo *session,
                     const ForeignTarget *target, ForeignChange *change)
{
    Status st = OK;
    Remote *r = scope_new(scope, Remote);
    uint32_t returned = change->stored ? target->source.columns.count : 0;
    const Str *row;

    TRY(remote_init(ctx, scope, &target->source, r));
    r->options.session = session;
    if (change->values == NULL)
        append_table(r, "DELETE FROM ", &r->sql);
    else if (change->assigned)
        append_update(r, change);
    else
        append_insert(r, change);
    if (change->values == NULL || change->assigned)
        TRY(append_row_id(ctx, r, change->row_id));
    if (returned)
        append_columns(r, " RETURNING ");
    else
        strbuf_append_c(&r->sql, " RETURNING 1");
    TRY(remote_write(ctx, scope, &r->options, strbuf_c(&r->sql), returned, &row));
    change->is_done = row != NULL;
    if (row && returned)
        TRY(read_stored(ctx, scope, &target->source, row, change));
done:
    return st;
}
