// SPDX-License-Identifier: Apache-2.0
//
// The bulk appender: values become datums of their columns' types at once, gathered in full batches
// and given to a COPY when PIECE_BYTES have come. One thread an appender at a time.
#include "capi/capi_int.h"

#include "base/memory.h"

#define PIECE_BYTES ((size_t)16 << 20)

struct dbaspot_appender {
    Scope *scope;
    Load load;
    TypeIoContext io;
    Scope *piece; /* the rows gathered since the last flush */
    Scope *scratch;
    ARRAY(Batch) batches; /* all but the last are full */
    uint32_t column;      /* the next value's */
};

int dbaspot_appender_open(dbaspot_conn *conn, const char *schema, const char *table,
                          dbaspot_appender **out)
{
    Scope *scope = scope_open(NULL, "appender");
    dbaspot_appender *appender = scope_new(scope, dbaspot_appender);
    StrBuf name;

    *out = NULL;
    appender->scope = scope;
    appender->piece = scope_open(scope, "rows");
    appender->scratch = scope_open(scope, "value");
    strbuf_init(&name);
    append_qualified(&name, schema, table);
    conn_enter(conn);
    Status st = load_open(&appender->load, conn, scope, strbuf_str(&name), NULL);
    appender->io = *session_io(conn->session);
    strbuf_free(&name);
    if (st == OK) {
        *out = appender;
        conn_ref(conn);
    } else {
        scope_close(scope);
    }
    return conn_leave(conn);
}

/* The batch that the next row goes into. */
static Batch *open_batch(dbaspot_appender *appender)
{
    const Load *load = &appender->load;

    if (appender->batches.count && array_last(&appender->batches).rows_count < BATCH_ROWS_MAX)
        return &array_last(&appender->batches);
    Batch batch = {.columns_count = load->columns_count,
                   .columns = scope_new_array(appender->piece, Vector, load->columns_count + 1)};
    for (uint32_t i = 0; i < load->columns_count; i++)
        vector_init_flat(&batch.columns[i], appender->piece, load->types[i], BATCH_ROWS_MAX);
    array_push(appender->piece, &appender->batches, batch);
    return &array_last(&appender->batches);
}

static Status store(Ctx *ctx, dbaspot_appender *appender, Vector *v, uint32_t row, Datum *value)
{
    Status st = OK;

    if (value->is_null)
        bitmap_clear(vector_make_validity(v, appender->piece, BATCH_ROWS_MAX), row);
    else if (v->validity)
        bitmap_set(v->validity, row);
    if (value->is_null)
        memset(value->bytes, 0, sizeof value->bytes);
    else if (phys_has_payload(v->phys))
        TRY(value_own(ctx, appender->piece, v->phys, value->bytes));
    memcpy((char *)v->values + (size_t)row * phys_size[v->phys], value->bytes, phys_size[v->phys]);
done:
    return st;
}

static int append(dbaspot_appender *appender, const Datum *value)
{
    Status st = OK;
    Load *load = &appender->load;
    Datum converted;
    Ctx ctx;

    ctx_init(&ctx);
    if (appender->column == load->columns_count)
        FAIL(&ctx, E_BAD_COPY_FORMAT, "the table has %u columns: call dbaspot_append_row",
             load->columns_count);
    scope_reset(appender->scratch);
    TRY(value_convert(&ctx, appender->scratch, value, load->types[appender->column], &appender->io,
                      &converted));
    Batch *batch = open_batch(appender);
    TRY(store(&ctx, appender, &batch->columns[appender->column], batch->rows_count, &converted));
    appender->column++;
done:
    return st == OK ? DBASPOT_OK : conn_fail(load->conn, &ctx);
}

int dbaspot_append_null(dbaspot_appender *appender)
{
    Datum value = datum_null(sql_type(OID_TEXT));
    return append(appender, &value);
}

int dbaspot_append_bool(dbaspot_appender *appender, int truth)
{
    Datum value = {.type = {OID_BOOL, -1}, .boolean = truth != 0};
    return append(appender, &value);
}

int dbaspot_append_int64(dbaspot_appender *appender, int64_t number)
{
    Datum value = {.type = {OID_INT8, -1}, .int64 = number};
    return append(appender, &value);
}

int dbaspot_append_double(dbaspot_appender *appender, double number)
{
    Datum value = {.type = {OID_FLOAT8, -1}, .float64 = number};
    return append(appender, &value);
}

int dbaspot_append_text(dbaspot_appender *appender, const char *text, size_t length)
{
    Datum value = value_text(text, length);
    return append(appender, &value);
}

int dbaspot_append_blob(dbaspot_appender *appender, const void *bytes, size_t length)
{
    Datum value = value_blob(bytes, length);
    return append(appender, &value);
}

int dbaspot_append_date(dbaspot_appender *appender, int32_t days)
{
    Datum value = value_date(days);
    return append(appender, &value);
}

int dbaspot_append_timestamp(dbaspot_appender *appender, int64_t microseconds)
{
    const Load *load = &appender->load;
    SqlType target = appender->column < load->columns_count ? load->types[appender->column]
                                                            : sql_type(OID_TIMESTAMP);
    Datum value = value_timestamp(microseconds, target);
    return append(appender, &value);
}

int dbaspot_append_row(dbaspot_appender *appender)
{
    uint32_t given = appender->column;
    Load *load = &appender->load;
    Ctx ctx;

    appender->column = 0;
    if (given < load->columns_count) {
        ctx_init(&ctx);
        error_raise(&ctx, E_BAD_COPY_FORMAT, "the row has %u values, the table %u columns", given,
                    load->columns_count);
        return conn_fail(load->conn, &ctx);
    }
    open_batch(appender)->rows_count++;
    size_t bytes = (size_t)appender->batches.count * BATCH_ROWS_MAX * load->columns_count * 8;
    bytes += scope_data_bytes(appender->piece);
    return bytes < PIECE_BYTES ? DBASPOT_OK : dbaspot_appender_flush(appender);
}

int dbaspot_appender_flush(dbaspot_appender *appender)
{
    Status st = OK;
    Load *load = &appender->load;

    conn_enter(load->conn);
    if (appender->batches.count) {
        TRY(load_begin(load));
        for (uint32_t i = 0; i < appender->batches.count; i++)
            TRY(load_rows(load, &appender->batches.data[i]));
        TRY(load_end(load));
    }
done:
    appender->batches.data = NULL;
    appender->batches.count = appender->batches.cap = 0;
    appender->column = 0;
    scope_reset(appender->piece);
    return conn_leave(load->conn);
}

int dbaspot_appender_close(dbaspot_appender *appender)
{
    if (appender == NULL)
        return DBASPOT_OK;
    int code = dbaspot_appender_flush(appender);
    conn_unref(appender->load.conn);
    scope_close(appender->scope);
    return code;
}
