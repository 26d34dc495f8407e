// SPDX-License-Identifier: Apache-2.0
//
// Arrow's side of the C API: a statement's rows as record batches and streams, and streams as rows
// of a table. A stream belongs to one thread at a time, like the statement that it reads.
#include "capi/arrow/arrow.h"
#include "capi/capi_int.h"

#include "base/memory.h"
#include "sql/ident.h"

#include <errno.h>
#include <stdio.h>

// --- out ----------------------------------------------------------------------------------------

int dbaspot_stmt_schema(dbaspot_stmt *stmt, struct ArrowSchema *out)
{
    Scope *scope = scope_open(NULL, "fields");
    ArrowField *fields = scope_new_array(scope, ArrowField, stmt->columns_count + 1);
    Oid *types = scope_new_array(scope, Oid, stmt->columns_count + 1);

    for (uint32_t i = 0; i < stmt->columns_count; i++) {
        fields[i] = (ArrowField){stmt->columns[i].name, stmt->columns[i].type};
        types[i] = stmt->columns[i].oid;
    }
    if (stmt->conn->describes_types)
        arrow_describe_schema(fields, types, stmt->columns_count, out);
    else
        arrow_export_schema(fields, stmt->columns_count, out);
    scope_close(scope);
    return DBASPOT_OK;
}

int dbaspot_fetch(dbaspot_stmt *stmt, struct ArrowArray *out)
{
    Ctx ctx;
    int code = stmt_next_batch(stmt);

    out->release = NULL;
    if (code != DBASPOT_ROW)
        return code;
    RowBatch *rows = stmt->current;
    stmt->current = NULL;
    ctx_init(&ctx);
    if (stmt->conn->describes_types && arrow_describe_batch(&ctx, rows->scope, &rows->batch) != OK)
        scope_close(rows->scope);
    else if (arrow_export_batch(&ctx, rows->scope, &rows->batch, &stmt->io,
                                stmt->conn->describes_types, out) == OK)
        return DBASPOT_ROW;
    return conn_fail(stmt->conn, &ctx);
}

typedef struct StmtStream {
    dbaspot_stmt *stmt; /* NULL: freed before its stream */
    bool owns_stmt;
    char *error;
    char sqlstate[6];
} StmtStream;

void stream_forget_stmt(dbaspot_stmt *stmt)
{
    if (stmt->stream)
        stmt->stream->stmt = NULL;
    stmt->stream = NULL;
}

static int fail_stream(StmtStream *stream, int code, const char *message)
{
    mem_free(stream->error);
    stream->error = mem_strdup(message);
    snprintf(stream->sqlstate, sizeof stream->sqlstate, "%s",
             stream->stmt ? dbaspot_sqlstate(stream->stmt->conn) : "55000");
    switch (code) {
    case DBASPOT_CANCELED: return ECANCELED;
    case DBASPOT_OUT_OF_SPACE: return ENOMEM;
    case DBASPOT_IO: return EIO;
    default: return EINVAL;
    }
}

static int stream_schema(struct ArrowArrayStream *self, struct ArrowSchema *out)
{
    StmtStream *stream = self->private_data;

    if (stream->stmt == NULL)
        return fail_stream(stream, DBASPOT_ERROR, "the stream's statement has been freed");
    return dbaspot_stmt_schema(stream->stmt, out);
}

/* After the end it stays at the end: a further step would run the statement again. */
static int stream_next(struct ArrowArrayStream *self, struct ArrowArray *out)
{
    StmtStream *stream = self->private_data;
    dbaspot_stmt *stmt = stream->stmt;

    out->release = NULL;
    if (stmt == NULL)
        return fail_stream(stream, DBASPOT_ERROR, "the stream's statement has been freed");
    if (stmt->stream_ended)
        return 0;
    int code = dbaspot_fetch(stmt, out);
    if (code == DBASPOT_ROW)
        return 0;
    stmt->stream_ended = true;
    return code == DBASPOT_DONE ? 0 : fail_stream(stream, code, dbaspot_errmsg(stmt->conn));
}

static const char *stream_error(struct ArrowArrayStream *self)
{
    return ((StmtStream *)self->private_data)->error;
}

const char *stream_sqlstate(const struct ArrowArrayStream *stream)
{
    const StmtStream *state = stream->private_data;

    return state->error ? state->sqlstate : NULL;
}

static void release_stream(struct ArrowArrayStream *self)
{
    StmtStream *stream = self->private_data;
    dbaspot_stmt *stmt = stream->stmt;

    if (stmt) {
        stmt->stream = NULL;
        dbaspot_reset(stmt);
        if (stream->owns_stmt)
            dbaspot_stmt_free(stmt);
    }
    mem_free(stream->error);
    mem_free(stream);
    self->release = NULL;
}

int dbaspot_stmt_stream(dbaspot_stmt *stmt, struct ArrowArrayStream *out)
{
    StmtStream *stream = mem_alloc_zero(sizeof *stream);

    stream_forget_stmt(stmt);
    dbaspot_reset(stmt);
    stream->stmt = stmt;
    stmt->stream = stream;
    stmt->stream_ended = false;
    *out = (struct ArrowArrayStream){
        .get_schema = stream_schema,
        .get_next = stream_next,
        .get_last_error = stream_error,
        .release = release_stream,
        .private_data = stream,
    };
    return DBASPOT_OK;
}

int dbaspot_query_stream(dbaspot_conn *conn, const char *sql, struct ArrowArrayStream *out)
{
    dbaspot_stmt *stmt;
    int code = dbaspot_prepare(conn, sql, DBASPOT_TEXT, &stmt);

    out->release = NULL;
    if (code != DBASPOT_OK)
        return code;
    dbaspot_stmt_stream(stmt, out);
    stmt->stream->owns_stmt = true;
    return DBASPOT_OK;
}

// --- in -----------------------------------------------------------------------------------------

typedef struct Ingest {
    Ctx ctx; /* errors of the stream and its arrays; the session has its own */
    Scope *scope;
    struct ArrowArrayStream *stream;
    struct ArrowSchema schema;
    Load load;
    uint64_t rows;
} Ingest;

static Status stream_failed(Ingest *in, int number)
{
    const char *message = in->stream->get_last_error(in->stream);
    return error_raise(&in->ctx, E_IO, "the Arrow stream has failed: %s",
                       message ? message : strerror(number));
}

/* The quoted names of the stream's columns. */
static Status read_schema(Ingest *in, StrBuf *columns)
{
    Status st = OK;
    int number = in->stream->get_schema(in->stream, &in->schema);

    if (number)
        return stream_failed(in, number);
    if (in->schema.format == NULL || strcmp(in->schema.format, "+s") != 0 ||
        in->schema.n_children < 1)
        FAIL(&in->ctx, E_INVALID_PARAMETER_VALUE, "the Arrow stream has no columns");
    for (int64_t i = 0; i < in->schema.n_children; i++) {
        SqlType type;
        TRY(arrow_type(&in->ctx, in->schema.children[i], &type));
        if (i)
            strbuf_append_c(columns, ", ");
        sql_quote_identifier(columns, str_from(in->schema.children[i]->name));
    }
done:
    return st;
}

static Status load_piece(Ingest *in, Scope *scope, const ArrowColumn *columns, int64_t first,
                         uint32_t rows)
{
    Status st = OK;
    const TypeIoContext *io = session_io(in->load.conn->session);
    uint32_t count = in->load.columns_count;
    Batch batch = {rows, count, scope_new_array(scope, Vector, count)};

    for (uint32_t i = 0; i < count; i++) {
        Vector read;
        TRY(arrow_read_column(&in->ctx, scope, &columns[i], first, rows, &read));
        st = value_convert_vector(&in->ctx, scope, &read, rows, in->load.types[i], io,
                                  &batch.columns[i]);
        if (st != OK) {
            error_where(&in->ctx, "column \"%s\"", in->schema.children[i]->name);
            goto done;
        }
    }
    TRY(load_rows(&in->load, &batch));
    in->rows += rows;
done:
    return st;
}

/* REQUIRES(conn->lock) */
static Status load_array(Ingest *in, const struct ArrowArray *array)
{
    Status st = OK;
    Scope *scope = scope_open(in->scope, "record batch");
    Scope *piece = scope_open(scope, "piece");
    ArrowColumn *columns;
    bool loading = false;

    TRY(arrow_open_batch(&in->ctx, scope, &in->schema, array, &columns));
    TRY(load_begin(&in->load));
    loading = true;
    for (int64_t first = 0; first < array->length; first += BATCH_ROWS_MAX) {
        TRY(load_piece(in, piece, columns, first,
                       (uint32_t)MIN(array->length - first, BATCH_ROWS_MAX)));
        scope_reset(piece);
    }
    TRY(load_end(&in->load));
done:
    if (in->ctx.error.status != OK && loading)
        load_fail(&in->load, &in->ctx);
    scope_close(scope);
    return st;
}

/* The connection is free while the stream is asked: it may read from the same one. */
static int load_stream(Ingest *in, dbaspot_conn *conn)
{
    for (;;) {
        struct ArrowArray array = {0};
        int number = in->stream->get_next(in->stream, &array);
        if (number) {
            (void)stream_failed(in, number);
            return conn_fail(conn, &in->ctx);
        }
        if (array.release == NULL)
            return DBASPOT_OK;
        conn_enter(conn);
        Status st = load_array(in, &array);
        array.release(&array);
        if (st != OK)
            error_adopt(session_ctx(conn->session), &in->ctx);
        int code = conn_leave(conn);
        if (code != DBASPOT_OK)
            return code;
    }
}

static int open_load(Ingest *in, dbaspot_conn *conn, const char *schema, const char *table)
{
    Status st = OK;
    StrBuf name, columns;

    strbuf_init(&name);
    strbuf_init(&columns);
    append_qualified(&name, schema, table);
    conn_enter(conn);
    TRY(read_schema(in, &columns));
    TRY(load_open(&in->load, conn, in->scope, strbuf_str(&name), &columns));
done:
    strbuf_free(&name);
    strbuf_free(&columns);
    if (st != OK)
        error_adopt(session_ctx(conn->session), &in->ctx);
    return conn_leave(conn);
}

/* All arrays in one transaction: the caller's, or one of its own. */
static int run_ingest(Ingest *in, dbaspot_conn *conn, const char *schema, const char *table)
{
    bool own_block = dbaspot_transaction_state(conn) == 'I';
    int code = open_load(in, conn, schema, table);

    if (code == DBASPOT_OK && own_block)
        code = dbaspot_query(conn, "BEGIN", NULL);
    if (code != DBASPOT_OK)
        return code;
    code = load_stream(in, conn);
    if (!own_block)
        return code;
    if (code == DBASPOT_OK)
        return dbaspot_query(conn, "COMMIT", NULL);
    Error error = conn->error; /* ROLLBACK would forget it */
    conn->error = (Error){0};
    dbaspot_query(conn, "ROLLBACK", NULL);
    conn->error = error;
    return code;
}

int dbaspot_ingest(dbaspot_conn *conn, const char *schema, const char *table,
                   struct ArrowArrayStream *stream, uint64_t *rows)
{
    Ingest in = {.scope = scope_open(NULL, "ingest"), .stream = stream};

    ctx_init(&in.ctx);
    int code = run_ingest(&in, conn, schema, table);
    if (in.schema.release)
        in.schema.release(&in.schema);
    stream->release(stream);
    scope_close(in.scope);
    if (rows)
        *rows = code == DBASPOT_OK ? in.rows : 0;
    return code;
}
