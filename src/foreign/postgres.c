// SPDX-License-Identifier: Apache-2.0
//
// read_postgres: a table of another PostgreSQL or dbaspot server. Each scan has its own connection,
// and streams COPY of a query with the wanted columns and the bounds.
#include "foreign/connection.h"
#include "foreign/csv/csv.h"

#define ROWS_ESTIMATE 100000

typedef struct Remote {
    const ForeignSource *source;
    Connection *connection;
    bool at_end;
    StrBuf sql, value;
    CsvRecord record;
} Remote;

static Status remote_open(Ctx *ctx, Scope *scope, const ForeignSource *source, Remote *r)
{
    ConnectionOptions options = {.info = source->locations.data[0],
                                 .application = "dbaspot",
                                 .timeout_seconds = CONNECT_SECONDS,
                                 .needs_password = source->needs_password,
                                 .session = source->session};
    Status st = foreign_option_number(ctx, scope, source, "connect_timeout", OID_INT8,
                                      &options.timeout_seconds);

    r->source = source;
    strbuf_init_in(&r->sql, scope);
    strbuf_init_in(&r->value, scope);
    return st == OK ? connection_open(ctx, scope, &options, &r->connection) : st;
}

static void append_from(Remote *r)
{
    const char *schema = foreign_option(r->source, "schema_name");

    connection_append_quoted(&r->sql, " FROM ", str_from(schema ? schema : "public"), '"');
    connection_append_quoted(&r->sql, ".", str_from(foreign_option(r->source, "table_name")), '"');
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

static Status describe(Ctx *ctx, Scope *scope, ForeignSource *source)
{
    Status st = OK;
    Scope *scratch = scope_open(scope, "remote table");
    Remote *r = scope_new(scratch, Remote);
    bool *is_converted = source->format = scope_new_array(scope, bool, FOREIGN_COLUMNS_MAX);

    source->rows_estimate = ROWS_ESTIMATE;
    if (source->locations.count != 1 || foreign_option(source, "table_name") == NULL)
        FAIL(ctx, E_UNDEFINED_FUNCTION, "read_postgres needs one connection string and table_name");
    if (source->is_declared)
        goto done;
    TRY(remote_open(ctx, scratch, source, r));
    strbuf_append_c(&r->sql, "SELECT *");
    append_from(r);
    strbuf_append_c(&r->sql, " LIMIT 0");
    TRY(connection_execute(ctx, r->connection, strbuf_c(&r->sql)));
    for (uint32_t i = 0; i < MIN(connection_columns(r->connection), FOREIGN_COLUMNS_MAX); i++) {
        SqlType type;
        Str name = connection_column(r->connection, i, &type);
        is_converted[i] = !is_portable(type.oid);
        ForeignColumn column = {str_copy(scope, name), is_converted[i] ? sql_type(OID_TEXT) : type};
        array_push(scope, &source->columns, column);
    }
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
    Remote *r = scan->state = scope_new(scope, Remote);

    TRY(remote_open(ctx, scope, scan->source, r));
    scan->io.interval_style = INTERVAL_STYLE_POSTGRES;
    strbuf_append_c(&r->sql, scan->columns_count ? "COPY (SELECT " : "COPY (SELECT 1");
    for (uint32_t i = 0; i < scan->columns_count; i++)
        connection_append_quoted(&r->sql, i ? ", " : "",
                                 scan->source->columns.data[scan->column_at[i]].name, '"');
    append_from(r);
    strbuf_append_c(&r->sql, " WHERE true");
    for (uint32_t i = 0; i < scan->bounds.count; i++)
        append_bound(r, scan->column_at[scan->bounds.data[i].column], &scan->bounds.data[i]);
    strbuf_append_c(&r->sql, ") TO STDOUT (FORMAT csv)");
    TRY(connection_execute(ctx, r->connection, strbuf_c(&r->sql)));
done:
    return st;
}

static Status next(Ctx *ctx, Scope *scope, ForeignScan *scan, Str *values, bool *found)
{
    static const CsvDialect dialect = {.delimiter = ',', .quote = '"', .escape = '"'};
    Status st = OK;
    Remote *r = scan->state;
    Str text = {0};

    *found = false;
    if (r->at_end)
        return OK;
    st = connection_receive(ctx, r->connection, INT64_MAX, &text);
    r->at_end = st != OK;
    if (r->at_end)
        return st == STATUS_ENOUGH ? OK : st;
    TRY(type_check_utf8(ctx, text));
    if (csv_split(dialect, &text, true, &r->record) != CSV_RECORD || text.len ||
        r->record.count < scan->columns_count)
        FAIL(ctx, E_PROTOCOL_VIOLATION, "the remote server sent a malformed row");
    for (uint32_t i = 0; i < scan->columns_count; i++) {
        const CsvField *field = &r->record.fields[i];
        values[i] =
            field->quoted || field->text.len ? csv_field_text(scope, dialect, field) : (Str){0};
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
