// SPDX-License-Identifier: Apache-2.0
//
// Prepared statements of the C API: parameters, steps, the columns of the current row. The fast
// path, a next row that is there already, takes no lock. One thread a statement at a time; the
// connection's lock is taken where the session is needed.
#include "capi/capi_int.h"

#include "base/memory.h"
#include "types/cast.h"
#include "types/numeric.h"

// --- preparing ----------------------------------------------------------------------------------

static void take_columns(dbaspot_stmt *stmt)
{
    const PlannedStatement *plan = prepared_plan(stmt->prepared);

    stmt->columns_count = plan->result_columns_count;
    stmt->columns = scope_new_array(stmt->scope, StmtColumn, stmt->columns_count + 1);
    for (uint32_t i = 0; i < stmt->columns_count; i++) {
        StmtColumn *column = &stmt->columns[i];
        column->name = scope_strdup(stmt->scope, plan->result_columns[i].name);
        column->oid = plan->result_columns[i].type.oid;
        column->type = plan->plan ? plan->plan->columns[i].type : plan->result_columns[i].type;
        stmt->has_names |= type_leaves_as_name(column->oid);
        column->type = type_exported(column->type);
    }
}

static dbaspot_stmt *stmt_new(dbaspot_conn *conn, Prepared *prepared)
{
    Scope *scope = scope_open(NULL, "statement");
    dbaspot_stmt *stmt = scope_new(scope, dbaspot_stmt);

    stmt->conn = conn_ref(conn);
    stmt->scope = scope;
    stmt->scratch = scope_open(scope, "value");
    stmt->prepared = prepared;
    const SqlType *types = prepared_params(prepared, &stmt->params_count);
    stmt->is_query = prepared_plan(prepared)->plan && prepared_plan(prepared)->reads_only;
    stmt->params = scope_new_array(scope, Datum, stmt->params_count + 1);
    stmt->param_bytes = scope_new_array(scope, StrBuf, stmt->params_count + 1);
    for (uint32_t i = 0; i < stmt->params_count; i++)
        stmt->params[i] = datum_null(types[i]);
    take_columns(stmt);
    stmt->point = point_path_new(scope, conn->session, prepared, stmt->params);
    return stmt;
}

int dbaspot_prepare(dbaspot_conn *conn, const char *sql, size_t length, dbaspot_stmt **out)
{
    Prepared *prepared;
    Str text = {sql, length == DBASPOT_TEXT ? strlen(sql) : length};

    *out = NULL;
    conn_enter(conn);
    if (session_prepare_handle(conn->session, text, &prepared) == OK)
        *out = stmt_new(conn, prepared);
    return conn_leave(conn);
}

dbaspot_stmt *stmt_prepare_typed(dbaspot_conn *conn, const char *sql, const Oid *types,
                                 uint32_t count)
{
    Prepared *prepared;
    dbaspot_stmt *stmt = NULL;

    conn_enter(conn);
    if (session_prepare_typed(conn->session, str_from(sql), types, count, &prepared) == OK)
        stmt = stmt_new(conn, prepared);
    error_clear(session_ctx(conn->session));
    conn_leave(conn);
    return stmt;
}

static void forget_run(dbaspot_stmt *stmt)
{
    Ctx holder = {.error = stmt->error};

    row_list_free(&stmt->rows);
    stmt_recycle(stmt, stmt->current);
    stmt->current = NULL;
    stmt->running = false;
    error_clear(&holder);
    stmt->error = (Error){0};
}

int dbaspot_reset(dbaspot_stmt *stmt)
{
    if (stmt == NULL)
        return DBASPOT_OK;
    if (stmt->running) {
        mutex_lock(&stmt->conn->lock);
        conn_abandon(stmt);
        mutex_unlock(&stmt->conn->lock);
    }
    forget_run(stmt);
    return DBASPOT_OK;
}

void dbaspot_stmt_free(dbaspot_stmt *stmt)
{
    if (stmt == NULL)
        return;
    dbaspot_reset(stmt);
    stream_forget_stmt(stmt);
    if (stmt->spare)
        scope_close(stmt->spare->scope);
    for (uint32_t i = 0; i < stmt->params_count; i++)
        strbuf_free(&stmt->param_bytes[i]);
    for (uint32_t i = 0; i < stmt->columns_count; i++)
        strbuf_free(&stmt->columns[i].text);
    conn_enter(stmt->conn); /* plans are scopes of the session's */
    session_prepared_unref(stmt->prepared);
    conn_leave(stmt->conn);
    conn_unref(stmt->conn);
    scope_close(stmt->scope);
}

// --- parameters ---------------------------------------------------------------------------------

uint32_t dbaspot_param_count(const dbaspot_stmt *stmt)
{
    return stmt->params_count;
}

uint32_t dbaspot_param_type(const dbaspot_stmt *stmt, uint32_t at)
{
    return stmt && at - 1 < stmt->params_count ? stmt->params[at - 1].type.oid : 0;
}

static Status check_param(Ctx *ctx, const dbaspot_stmt *stmt, uint32_t at)
{
    if (at - 1 >= stmt->params_count)
        return error_raise(ctx, E_UNDEFINED_PARAMETER, "there is no parameter $%u", at);
    if (stmt->running)
        return error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                           "the statement has rows left: call dbaspot_reset first");
    return OK;
}

/* The session must stand still only while it looks up names. */
static Status convert(Ctx *ctx, dbaspot_stmt *stmt, const Datum *in, SqlType target, Datum *out)
{
    dbaspot_conn *conn = stmt->conn;

    mutex_lock(&conn->lock);
    if (type_leaves_as_name(target.oid))
        conn_settle(conn);
    if (conn->stmt == NULL)
        session_begin_input(conn->session);
    Status st = value_convert(ctx, stmt->scratch, in, target, session_io(conn->session), out);
    mutex_unlock(&conn->lock);
    return st;
}

int stmt_bind(dbaspot_stmt *stmt, uint32_t at, const Datum *value)
{
    Status st = OK;
    Ctx ctx;
    Datum *param;

    if (stmt == NULL)
        return DBASPOT_ERROR;
    ctx_init(&ctx);
    TRY(check_param(&ctx, stmt, at));
    param = &stmt->params[at - 1];
    if (value_convert_integer(value, param->type, param))
        return DBASPOT_OK;
    SqlType type = param->type;
    Datum converted;
    scope_reset(stmt->scratch);
    TRY(convert(&ctx, stmt, value, type, &converted));
    *param = converted;
    if (datum_payload(&converted)) {
        StrBuf *bytes = &stmt->param_bytes[at - 1];
        strbuf_clear(bytes);
        strbuf_append_str(bytes, strview_str(&converted.string));
        param->string = strview_make(bytes->ptr, bytes->len);
    }
done:
    return st == OK ? DBASPOT_OK : conn_fail(stmt->conn, &ctx);
}

int dbaspot_bind_null(dbaspot_stmt *stmt, uint32_t at)
{
    Datum value = datum_null(sql_type(OID_TEXT));
    return stmt_bind(stmt, at, &value);
}

int dbaspot_bind_bool(dbaspot_stmt *stmt, uint32_t at, int truth)
{
    Datum value = {.type = {OID_BOOL, -1}, .boolean = truth != 0};
    return stmt_bind(stmt, at, &value);
}

int dbaspot_bind_int16(dbaspot_stmt *stmt, uint32_t at, int16_t number)
{
    Datum value = {.type = {OID_INT2, -1}, .int16 = number};
    return stmt_bind(stmt, at, &value);
}

int dbaspot_bind_int32(dbaspot_stmt *stmt, uint32_t at, int32_t number)
{
    Datum value = {.type = {OID_INT4, -1}, .int32 = number};
    return stmt_bind(stmt, at, &value);
}

int dbaspot_bind_int64(dbaspot_stmt *stmt, uint32_t at, int64_t number)
{
    Datum value = {.type = {OID_INT8, -1}, .int64 = number};
    return stmt_bind(stmt, at, &value);
}

int dbaspot_bind_float(dbaspot_stmt *stmt, uint32_t at, float number)
{
    Datum value = {.type = {OID_FLOAT4, -1}, .float32 = number};
    return stmt_bind(stmt, at, &value);
}

int dbaspot_bind_double(dbaspot_stmt *stmt, uint32_t at, double number)
{
    Datum value = {.type = {OID_FLOAT8, -1}, .float64 = number};
    return stmt_bind(stmt, at, &value);
}

int dbaspot_bind_text(dbaspot_stmt *stmt, uint32_t at, const char *text, size_t length)
{
    Datum value = value_text(text, length);
    return stmt_bind(stmt, at, &value);
}

int dbaspot_bind_blob(dbaspot_stmt *stmt, uint32_t at, const void *bytes, size_t length)
{
    Datum value = value_blob(bytes, length);
    return stmt_bind(stmt, at, &value);
}

int dbaspot_bind_date(dbaspot_stmt *stmt, uint32_t at, int32_t days)
{
    Datum value = value_date(days);
    return stmt_bind(stmt, at, &value);
}

int dbaspot_bind_timestamp(dbaspot_stmt *stmt, uint32_t at, int64_t microseconds)
{
    Datum value = value_timestamp(microseconds, sql_type(dbaspot_param_type(stmt, at)));
    return stmt_bind(stmt, at, &value);
}

// --- rows ---------------------------------------------------------------------------------------

int stmt_start(dbaspot_stmt *stmt)
{
    dbaspot_conn *conn = stmt->conn;

    mutex_lock(&conn->lock);
    conn_forget_error(conn);
    conn_settle(conn);
    conn_run_stmt(stmt);
    stmt->running = true;
    int code = stmt->error.status ? conn_take_error(conn, &stmt->error) : DBASPOT_OK;
    mutex_unlock(&conn->lock);
    return code;
}

int stmt_next_batch(dbaspot_stmt *stmt)
{
    int code = DBASPOT_ROW;

    if (stmt == NULL) /* its text was refused */
        return DBASPOT_ERROR;
    dbaspot_conn *conn = stmt->conn;
    stmt_recycle(stmt, stmt->current);
    stmt->current = NULL;
    mutex_lock(&conn->lock);
    conn_forget_error(conn);
    if (!stmt->running) {
        conn_settle(conn);
        conn_run_stmt(stmt);
        stmt->running = true;
    }
    if (stmt->rows.first == NULL && conn->stmt == stmt)
        conn_await_rows(stmt);
    if (stmt->rows.first) {
        stmt->current = stmt->rows.first;
        stmt->rows.first = stmt->current->next;
        stmt->rows.bytes -= scope_data_bytes(stmt->current->scope);
        stmt->row = 0;
    } else {
        stmt->running = false;
        code = stmt->error.status ? conn_take_error(conn, &stmt->error) : DBASPOT_DONE;
    }
    mutex_unlock(&conn->lock);
    return code;
}

int dbaspot_step(dbaspot_stmt *stmt)
{
    if (stmt && stmt->current && stmt->row + 1 < stmt->current->batch.rows_count) {
        stmt->row++;
        return DBASPOT_ROW;
    }
    return stmt_next_batch(stmt);
}

uint64_t dbaspot_changes(const dbaspot_stmt *stmt)
{
    return stmt->changes;
}

uint32_t dbaspot_stmt_columns(const dbaspot_stmt *stmt)
{
    return stmt->columns_count;
}

const char *dbaspot_stmt_column_name(const dbaspot_stmt *stmt, uint32_t column)
{
    return column < stmt->columns_count ? stmt->columns[column].name : NULL;
}

uint32_t dbaspot_stmt_column_type(const dbaspot_stmt *stmt, uint32_t column)
{
    return column < stmt->columns_count ? stmt->columns[column].oid : 0;
}

// --- values -------------------------------------------------------------------------------------

/* The column of the current row; NULL when there is no such value. */
static const Vector *value_of(const dbaspot_stmt *stmt, uint32_t column)
{
    if (stmt->current == NULL || column >= stmt->columns_count)
        return NULL;
    const Vector *v = &stmt->current->batch.columns[column];
    return v->validity && !bitmap_get(v->validity, stmt->row) ? NULL : v;
}

int dbaspot_is_null(const dbaspot_stmt *stmt, uint32_t column)
{
    return value_of(stmt, column) == NULL;
}

/* As CAST does; false if there is no such cast, or the value does not fit. */
static bool cast_value(const dbaspot_stmt *stmt, const Vector *v, Oid target, Datum *out)
{
    Ctx ctx;
    Datum value = datum_from_vector(v, stmt->row);

    if (cast_find(v->type.oid, target, CAST_EXPLICIT) == CAST_NONE)
        return false;
    ctx_init(&ctx);
    scope_reset(stmt->scratch);
    Status st = cast_datum(&ctx, stmt->scratch, &value, sql_type(target), true, &stmt->io, out);
    error_clear(&ctx);
    return st == OK && !out->is_null;
}

int64_t dbaspot_get_int64(const dbaspot_stmt *stmt, uint32_t column)
{
    const Vector *v = value_of(stmt, column);
    Datum out;

    if (v == NULL)
        return 0;
    switch (v->type.oid) {
    case OID_INT8:
    case OID_OID: return vector_flat(v, int64_t)[stmt->row];
    case OID_INT4: return vector_flat(v, int32_t)[stmt->row];
    case OID_INT2: return vector_flat(v, int16_t)[stmt->row];
    case OID_BOOL: return vector_flat(v, uint8_t)[stmt->row];
    default: return cast_value(stmt, v, OID_INT8, &out) ? out.int64 : 0;
    }
}

double dbaspot_get_double(const dbaspot_stmt *stmt, uint32_t column)
{
    const Vector *v = value_of(stmt, column);
    Datum out;

    if (v == NULL)
        return 0;
    switch (v->type.oid) {
    case OID_FLOAT8: return vector_flat(v, double)[stmt->row];
    case OID_FLOAT4: return vector_flat(v, float)[stmt->row];
    case OID_INT8: return (double)vector_flat(v, int64_t)[stmt->row];
    case OID_INT4: return vector_flat(v, int32_t)[stmt->row];
    default: return cast_value(stmt, v, OID_FLOAT8, &out) ? out.float64 : 0;
    }
}

int32_t dbaspot_get_date(const dbaspot_stmt *stmt, uint32_t column)
{
    const Vector *v = value_of(stmt, column);
    Datum out;

    return v && cast_value(stmt, v, OID_DATE, &out) ? date_to_1970(out.int32) : 0;
}

int64_t dbaspot_get_timestamp(const dbaspot_stmt *stmt, uint32_t column)
{
    const Vector *v = value_of(stmt, column);
    Datum out;

    if (v == NULL)
        return 0;
    if (v->type.oid == OID_TIMESTAMP || v->type.oid == OID_TIMESTAMPTZ)
        return timestamp_to_1970(vector_flat(v, int64_t)[stmt->row]);
    return cast_value(stmt, v, OID_TIMESTAMP, &out) ? timestamp_to_1970(out.int64) : 0;
}

const char *dbaspot_get_text(dbaspot_stmt *stmt, uint32_t column, size_t *length)
{
    const Vector *v = value_of(stmt, column);

    if (length)
        *length = 0;
    if (v == NULL)
        return NULL;
    StrBuf *text = &stmt->columns[column].text;
    strbuf_clear(text);
    type_output(text, v->type, v, stmt->row, &stmt->io);
    if (length)
        *length = text->len;
    return strbuf_c(text);
}

const void *dbaspot_get_blob(const dbaspot_stmt *stmt, uint32_t column, size_t *length)
{
    const Vector *v = value_of(stmt, column);

    *length = 0;
    if (v == NULL || v->phys != PHYS_STRING || type_is_array(type_info(v->type.oid)))
        return NULL;
    const StrView *view = &vector_flat(v, StrView)[stmt->row];
    *length = view->len;
    return strview_bytes(view);
}
