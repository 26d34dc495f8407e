// SPDX-License-Identifier: Apache-2.0
//
// Bulk loading for the appender and Arrow streams: a COPY … FROM STDIN of the session that is given
// vectors instead of text, so that defaults, constraints, indexes and locks are COPY's. Called with
// the connection's lock.
#include "capi/capi_int.h"

#include "sql/ident.h"

void append_qualified(StrBuf *out, const char *schema, const char *name)
{
    if (schema) {
        sql_quote_identifier(out, str_from(schema));
        strbuf_append_char(out, '.');
    }
    sql_quote_identifier(out, str_from(name));
}

Status load_open(Load *load, dbaspot_conn *conn, Scope *scope, Str table, const StrBuf *columns)
{
    Status st = OK;
    Prepared *prepared = NULL;
    const char *list = columns ? columns->ptr : "*";
    int list_length = columns ? (int)columns->len : 1;
    StrBuf text;

    *load = (Load){.conn = conn, .scope = scope};
    strbuf_init(&text);
    strbuf_printf(&text, "SELECT %.*s FROM %.*s", list_length, list, (int)table.len, table.ptr);
    TRY(session_prepare_handle(conn->session, strbuf_str(&text), &prepared));
    load->columns_count = prepared_plan(prepared)->result_columns_count;
    load->types = scope_new_array(scope, SqlType, load->columns_count + 1);
    for (uint32_t i = 0; i < load->columns_count; i++)
        load->types[i] = prepared_plan(prepared)->plan->columns[i].type;
    strbuf_clear(&text);
    strbuf_printf(&text, "COPY %.*s", (int)table.len, table.ptr);
    if (columns)
        strbuf_printf(&text, " (%.*s)", list_length, list);
    strbuf_append_c(&text, " FROM STDIN");
    load->copy_text = str_copy(scope, strbuf_str(&text));
done:
    session_prepared_unref(prepared);
    strbuf_free(&text);
    return st;
}

static Status run(Load *load)
{
    load->conn->copies_in = true;
    conn_run(load->conn);
    load->conn->copies_in = false;
    return session_ctx(load->conn->session)->error.status;
}

Status load_begin(Load *load)
{
    session_start_query(load->conn->session, load->copy_text);
    return run(load);
}

Status load_rows(Load *load, const Batch *rows)
{
    session_copy_batch(load->conn->session, rows);
    return run(load);
}

Status load_end(Load *load)
{
    session_copy_done(load->conn->session);
    return run(load);
}

void load_fail(Load *load, Ctx *error)
{
    Ctx *ctx = session_ctx(load->conn->session);

    session_copy_fail(load->conn->session, STR("the source of the rows has failed"));
    (void)run(load);
    error_clear(ctx);
    ctx->error = error->error;
    error->error = (Error){0};
}
