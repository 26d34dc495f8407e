// SPDX-License-Identifier: Apache-2.0
//
// ADBC's statements: queries into Arrow streams, parameters from Arrow arrays (one run a row), and
// bulk ingestion into a table that may be made for it. One thread a statement at a time.
#include "capi/adbc/adbc.h"
#include "capi/arrow/arrow.h"
#include "capi/capi_int.h"

#include "base/hash.h"
#include "base/memory.h"
#include "sql/ident.h"

typedef enum IngestMode { INGEST_CREATE, INGEST_APPEND, INGEST_REPLACE, INGEST_EITHER } IngestMode;

typedef struct AdbcStmt {
    AdbcConn *conn;
    char *sql;
    dbaspot_stmt *stmt;            /* NULL: not prepared */
    struct ArrowArrayStream bound; /* release NULL: no parameters */
    char *table, *schema;          /* of an ingestion */
    IngestMode mode;
    bool temporary;
    uint64_t types_hash; /* of the parameter types that `stmt` was prepared for; 0: inferred */
} AdbcStmt;

static AdbcStatusCode stmt_new(AdbcHandle *conn, AdbcHandle *handle, AdbcError *error UNUSED)
{
    AdbcStmt *stmt = mem_alloc_zero(sizeof *stmt);

    stmt->conn = conn->private_data;
    handle->private_data = stmt;
    return ADBC_STATUS_OK;
}

static void drop_bound(AdbcStmt *stmt)
{
    if (stmt->bound.release)
        stmt->bound.release(&stmt->bound);
    stmt->bound.release = NULL;
}

static AdbcStatusCode stmt_release(AdbcHandle *handle, AdbcError *error UNUSED)
{
    AdbcStmt *stmt = handle->private_data;

    if (stmt == NULL)
        return ADBC_STATUS_OK;
    drop_bound(stmt);
    dbaspot_stmt_free(stmt->stmt);
    mem_free(stmt->sql);
    mem_free(stmt->table);
    mem_free(stmt->schema);
    mem_free(stmt);
    handle->private_data = NULL;
    return ADBC_STATUS_OK;
}

static AdbcStatusCode set_query(AdbcHandle *handle, const char *sql, AdbcError *error UNUSED)
{
    AdbcStmt *stmt = handle->private_data;

    dbaspot_stmt_free(stmt->stmt);
    stmt->stmt = NULL;
    stmt->types_hash = 0;
    mem_free(stmt->sql);
    stmt->sql = mem_strdup(sql);
    mem_free(stmt->table);
    stmt->table = NULL;
    return ADBC_STATUS_OK;
}

static void replace_text(char **text, const char *value)
{
    mem_free(*text);
    *text = mem_strdup(value);
}

static AdbcStatusCode set_option(AdbcHandle *handle, const char *key, const char *value,
                                 AdbcError *error)
{
    static const char *const modes[] = {"adbc.ingest.mode.create", "adbc.ingest.mode.append",
                                        "adbc.ingest.mode.replace",
                                        "adbc.ingest.mode.create_append"};
    AdbcStmt *stmt = handle->private_data;

    if (strcmp(key, "adbc.ingest.target_table") == 0) {
        replace_text(&stmt->table, value);
        return ADBC_STATUS_OK;
    }
    if (strcmp(key, "adbc.ingest.target_db_schema") == 0) {
        replace_text(&stmt->schema, value);
        return ADBC_STATUS_OK;
    }
    if (strcmp(key, "adbc.ingest.temporary") == 0) {
        stmt->temporary = strcmp(value, "true") == 0;
        return ADBC_STATUS_OK;
    }
    for (size_t i = 0; i < ARRAY_COUNT(modes) && strcmp(key, "adbc.ingest.mode") == 0; i++) {
        if (strcmp(value, modes[i]) == 0) {
            stmt->mode = (IngestMode)i;
            return ADBC_STATUS_OK;
        }
    }
    return adbc_fail(error, ADBC_STATUS_NOT_IMPLEMENTED, NULL, "there is no such statement option");
}

static AdbcStatusCode prepare(AdbcHandle *handle, AdbcError *error)
{
    AdbcStmt *stmt = handle->private_data;
    AdbcStatusCode code;

    if (stmt->stmt)
        return ADBC_STATUS_OK;
    if (stmt->sql == NULL)
        return adbc_fail(error, ADBC_STATUS_INVALID_STATE, NULL, "the statement has no query");
    if ((code = adbc_begin(error, stmt->conn)) != ADBC_STATUS_OK)
        return code;
    return dbaspot_prepare(stmt->conn->conn, stmt->sql, DBASPOT_TEXT, &stmt->stmt) == DBASPOT_OK
               ? ADBC_STATUS_OK
               : adbc_fail_conn(error, stmt->conn->conn);
}

// --- parameters ---------------------------------------------------------------------------------

/* A stream of the one array that was bound. */
typedef struct OneArray {
    struct ArrowArray array;
    struct ArrowSchema schema;
} OneArray;

static void release_borrowed(struct ArrowSchema *schema)
{
    schema->release = NULL;
}

/* A shallow copy: the stream is read only by this driver, and outlives each use of its schema. */
static int give_schema(struct ArrowArrayStream *self, struct ArrowSchema *out)
{
    const OneArray *one = self->private_data;

    *out = one->schema;
    out->release = release_borrowed;
    return one->schema.release ? 0 : -1;
}

static int give_array(struct ArrowArrayStream *self, struct ArrowArray *out)
{
    OneArray *one = self->private_data;

    *out = one->array;
    one->array.release = NULL;
    return 0;
}

static const char *give_error(struct ArrowArrayStream *self UNUSED)
{
    return "the schema of the parameters has been released";
}

static void release_one(struct ArrowArrayStream *self)
{
    OneArray *one = self->private_data;

    if (one->array.release)
        one->array.release(&one->array);
    if (one->schema.release)
        one->schema.release(&one->schema);
    mem_free(one);
    self->release = NULL;
}

static AdbcStatusCode bind_array(AdbcHandle *handle, struct ArrowArray *values,
                                 struct ArrowSchema *schema, AdbcError *error UNUSED)
{
    AdbcStmt *stmt = handle->private_data;
    OneArray *one = mem_alloc_zero(sizeof *one);

    drop_bound(stmt);
    one->array = *values;
    one->schema = *schema;
    values->release = NULL;
    schema->release = NULL;
    stmt->bound = (struct ArrowArrayStream){give_schema, give_array, give_error, release_one, one};
    return ADBC_STATUS_OK;
}

static AdbcStatusCode bind_stream(AdbcHandle *handle, struct ArrowArrayStream *stream,
                                  AdbcError *error UNUSED)
{
    AdbcStmt *stmt = handle->private_data;

    drop_bound(stmt);
    stmt->bound = *stream;
    stream->release = NULL;
    return ADBC_STATUS_OK;
}

/* Runs once for each row of the parameters; a query's rows are those of its only row. */
typedef struct BoundRun {
    AdbcStmt *stmt;
    Ctx ctx; /* errors of the parameters' arrays */
    struct ArrowSchema schema;
    bool keep_rows; /* leaves the statement bound, not run */
    int64_t runs;
    int64_t changes;
} BoundRun;

static bool run_row(BoundRun *run, const Vector *columns, uint32_t row)
{
    dbaspot_stmt *stmt = run->stmt->stmt;
    int code = DBASPOT_OK;

    for (uint32_t i = 0; i < dbaspot_param_count(stmt) && code == DBASPOT_OK; i++) {
        Datum value = datum_from_vector(&columns[i], row);
        code = stmt_bind(stmt, i + 1, &value);
    }
    run->runs++;
    if (code != DBASPOT_OK || run->keep_rows)
        return code == DBASPOT_OK;
    while ((code = dbaspot_step(stmt)) == DBASPOT_ROW)
        continue;
    run->changes += (int64_t)dbaspot_changes(stmt);
    return code == DBASPOT_DONE;
}

/* OK, or an error in run->ctx or, if that has none, of the connection. */
static Status run_array(BoundRun *run, const struct ArrowArray *array)
{
    Status st = OK;
    uint32_t count = dbaspot_param_count(run->stmt->stmt);
    Scope *scope = scope_open(NULL, "parameters");
    ArrowColumn *opened;

    TRY(arrow_open_batch(&run->ctx, scope, &run->schema, array, &opened));
    if (array->n_children != count)
        FAIL(&run->ctx, E_UNDEFINED_PARAMETER, "%lld parameters are bound, the statement has %u",
             (long long)array->n_children, count);
    for (int64_t first = 0; first < array->length; first += BATCH_ROWS_MAX) {
        uint32_t rows = (uint32_t)MIN(array->length - first, BATCH_ROWS_MAX);
        Scope *piece = scope_open(scope, "piece");
        Vector *columns = scope_new_array(piece, Vector, count + 1);
        for (uint32_t i = 0; i < count; i++)
            TRY(arrow_read_column(&run->ctx, piece, &opened[i], first, rows, &columns[i]));
        for (uint32_t row = 0; row < rows; row++) {
            if (run->keep_rows && run->runs)
                FAIL(&run->ctx, E_FEATURE_NOT_SUPPORTED, "a query runs with one row of parameters");
            if (!run_row(run, columns, row)) {
                st = E_INTERNAL;
                goto done;
            }
        }
        scope_close(piece);
    }
done:
    scope_close(scope);
    return st;
}

/* Prepares the statement for the Arrow types of its parameters, so that 0.25 is not rounded to an
 * inferred integer. Strings stay untyped, like literals. If that fails, integers are inferred too
 * (most functions take integer, not bigint), and then all types. */
static Status declare_types(BoundRun *run)
{
    Status st = OK;
    AdbcStmt *stmt = run->stmt;
    uint32_t count = dbaspot_param_count(stmt->stmt);
    Oid *types = mem_alloc_zero((count + 1) * sizeof *types);
    dbaspot_stmt *typed = NULL;

    for (uint32_t i = 0; i < count && i < run->schema.n_children; i++) {
        SqlType type;
        TRY(arrow_type(&run->ctx, run->schema.children[i], &type));
        types[i] = type.oid == OID_TEXT ? OID_INVALID : type.oid;
    }
    uint64_t hash = hash_memory(types, count * sizeof *types);
    for (int attempt = 0; attempt < 3 && typed == NULL && hash != stmt->types_hash; attempt++) {
        typed = stmt_prepare_typed(stmt->conn->conn, stmt->sql, types, count);
        for (uint32_t i = 0; i < count; i++) {
            if (attempt > 0 || types[i] == OID_INT8 || types[i] == OID_INT4)
                types[i] = OID_INVALID;
        }
    }
    if (typed) {
        dbaspot_stmt_free(stmt->stmt);
        stmt->stmt = typed;
        stmt->types_hash = hash;
    }
done:
    mem_free(types);
    return st;
}

/* For a statement such as SELECT $1 + $2, which cannot be prepared without the types of the bound
 * values. Strings are text if they cannot stay untyped. A failure is left to prepare(). */
static void prepare_for_bound(AdbcStmt *stmt)
{
    dbaspot_conn *conn = stmt->conn->conn;
    struct ArrowSchema schema;
    Ctx ctx;

    stmt->stmt = stmt_prepare_typed(conn, stmt->sql, NULL, 0);
    if (stmt->stmt || stmt->bound.get_schema(&stmt->bound, &schema))
        return;
    uint32_t count = (uint32_t)schema.n_children;
    Oid *types = mem_alloc_zero((count + 1) * sizeof *types);
    ctx_init(&ctx);
    for (int attempt = 0; attempt < 2 && stmt->stmt == NULL; attempt++) {
        for (uint32_t i = 0; i < count; i++) {
            SqlType type;
            bool is_known = arrow_type(&ctx, schema.children[i], &type) == OK;
            types[i] = is_known && (attempt || type.oid != OID_TEXT) ? type.oid : OID_INVALID;
        }
        stmt->stmt = stmt_prepare_typed(conn, stmt->sql, types, count);
    }
    ctx_free(&ctx);
    mem_free(types);
    schema.release(&schema);
}

static AdbcStatusCode run_stream(BoundRun *run, AdbcError *error)
{
    struct ArrowArrayStream *bound = &run->stmt->bound;
    Status st = OK;

    if (bound->get_schema(bound, &run->schema)) {
        const char *message = bound->get_last_error(bound);
        return adbc_fail(error, ADBC_STATUS_INVALID_ARGUMENT, NULL,
                         message ? message : "bad stream");
    }
    st = declare_types(run);
    while (st == OK) {
        struct ArrowArray array = {0};
        if (bound->get_next(bound, &array)) {
            st = error_raise(&run->ctx, E_IO, "the stream of parameters has failed");
            break;
        }
        if (array.release == NULL)
            break;
        st = run_array(run, &array);
        array.release(&array);
    }
    run->schema.release(&run->schema);
    if (st == OK)
        return ADBC_STATUS_OK;
    if (run->ctx.error.status != OK)
        conn_fail(run->stmt->conn->conn, &run->ctx);
    return adbc_fail_conn(error, run->stmt->conn->conn);
}

/* All rows of parameters or none: they are one transaction. */
static AdbcStatusCode run_bound(AdbcStmt *stmt, bool keep_rows, int64_t *changes, AdbcError *error)
{
    dbaspot_conn *conn = stmt->conn->conn;
    bool own_block = !keep_rows && dbaspot_transaction_state(conn) == 'I';
    BoundRun run = {.stmt = stmt, .keep_rows = keep_rows};
    AdbcStatusCode code = own_block ? adbc_run(error, conn, "BEGIN") : ADBC_STATUS_OK;

    ctx_init(&run.ctx);
    if (code == ADBC_STATUS_OK)
        code = run_stream(&run, error);
    drop_bound(stmt);
    if (own_block && code == ADBC_STATUS_OK)
        code = adbc_run(error, conn, "COMMIT");
    else if (own_block)
        adbc_run(NULL, conn, "ROLLBACK");
    *changes = run.changes;
    return code;
}

// --- ingestion ----------------------------------------------------------------------------------

/* An unqualified name could resolve to a permanent table. */
static const char *target_schema(const AdbcStmt *stmt)
{
    return stmt->temporary && stmt->schema == NULL ? "pg_temp" : stmt->schema;
}

/* CREATE TABLE from the stream's schema. */
static Status create_text(Ctx *ctx, const AdbcStmt *stmt, const struct ArrowSchema *schema,
                          StrBuf *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "columns");

    strbuf_printf(out, "CREATE %sTABLE %s", stmt->temporary ? "TEMPORARY " : "",
                  stmt->mode == INGEST_EITHER ? "IF NOT EXISTS " : "");
    append_qualified(out, target_schema(stmt), stmt->table);
    for (int64_t i = 0; i < schema->n_children; i++) {
        SqlType type;
        TRY(arrow_type(ctx, schema->children[i], &type));
        strbuf_append_c(out, i ? ", " : " (");
        sql_quote_identifier(out, str_from(schema->children[i]->name));
        strbuf_printf(out, " %s", type_format(scope, type));
    }
    strbuf_append_char(out, ')');
done:
    scope_close(scope);
    return st;
}

static AdbcStatusCode create_table(AdbcStmt *stmt, AdbcError *error)
{
    dbaspot_conn *conn = stmt->conn->conn;
    AdbcStatusCode code = ADBC_STATUS_OK;
    struct ArrowSchema schema;
    StrBuf text;
    Ctx ctx;

    if (stmt->bound.get_schema(&stmt->bound, &schema))
        return adbc_fail(error, ADBC_STATUS_INVALID_ARGUMENT, NULL, "the stream has no schema");
    ctx_init(&ctx);
    strbuf_init(&text);
    if (stmt->mode == INGEST_REPLACE) {
        strbuf_append_c(&text, "DROP TABLE IF EXISTS ");
        append_qualified(&text, target_schema(stmt), stmt->table);
        code = adbc_run(error, conn, strbuf_c(&text));
        strbuf_clear(&text);
    }
    if (code == ADBC_STATUS_OK) {
        if (create_text(&ctx, stmt, &schema, &text) == OK) {
            code = adbc_run(error, conn, strbuf_c(&text));
        } else {
            conn_fail(conn, &ctx);
            code = adbc_fail_conn(error, conn);
        }
    }
    strbuf_free(&text);
    schema.release(&schema);
    return code;
}

static AdbcStatusCode ingest(AdbcStmt *stmt, int64_t *rows_affected, AdbcError *error)
{
    dbaspot_conn *conn = stmt->conn->conn;
    AdbcStatusCode code;
    uint64_t rows = 0;

    if (stmt->bound.release == NULL)
        return adbc_fail(error, ADBC_STATUS_INVALID_STATE, NULL, "no rows are bound");
    bool own_block = dbaspot_transaction_state(conn) == 'I';
    code = own_block ? adbc_run(error, conn, "BEGIN") : ADBC_STATUS_OK;
    if (code == ADBC_STATUS_OK && stmt->mode != INGEST_APPEND)
        code = create_table(stmt, error);
    if (code == ADBC_STATUS_OK &&
        dbaspot_ingest(conn, target_schema(stmt), stmt->table, &stmt->bound, &rows) != DBASPOT_OK)
        code = adbc_fail_conn(error, conn);
    if (own_block && code == ADBC_STATUS_OK && stmt->conn->autocommit)
        code = adbc_run(error, conn, "COMMIT");
    else if (own_block && code != ADBC_STATUS_OK)
        adbc_run(NULL, conn, "ROLLBACK");
    drop_bound(stmt);
    if (rows_affected)
        *rows_affected = (int64_t)rows;
    return code;
}

// --- running ------------------------------------------------------------------------------------

static AdbcStatusCode run_now(AdbcStmt *stmt, int64_t *changes, AdbcError *error)
{
    int code;

    while ((code = dbaspot_step(stmt->stmt)) == DBASPOT_ROW)
        continue;
    *changes = (int64_t)dbaspot_changes(stmt->stmt);
    return code == DBASPOT_DONE ? ADBC_STATUS_OK : adbc_fail_conn(error, stmt->conn->conn);
}

/* What changes something does so here, also when a (then empty) stream is wanted. */
static AdbcStatusCode execute(AdbcHandle *handle, struct ArrowArrayStream *out,
                              int64_t *rows_affected, AdbcError *error)
{
    AdbcStmt *stmt = handle->private_data;
    int64_t changes = -1;
    AdbcStatusCode code;

    if (stmt->table)
        return ingest(stmt, rows_affected, error);
    if ((code = adbc_begin(error, stmt->conn)) != ADBC_STATUS_OK)
        return code;
    if (stmt->stmt == NULL && stmt->sql && stmt->bound.release)
        prepare_for_bound(stmt);
    if ((code = prepare(handle, error)) != ADBC_STATUS_OK)
        return code;
    dbaspot_reset(stmt->stmt);
    bool keep_rows = out && dbaspot_stmt_columns(stmt->stmt);
    if (stmt->bound.release)
        code = run_bound(stmt, keep_rows, &changes, error);
    else if (!keep_rows)
        code = run_now(stmt, &changes, error);
    if (code != ADBC_STATUS_OK)
        return code;
    if (out) {
        adbc_stream_open(stmt->stmt, out);
        stmt->stmt->stream_ended = !keep_rows;
    }
    if (keep_rows && !stmt->stmt->is_query && stmt_start(stmt->stmt) != DBASPOT_OK) {
        code = adbc_fail_conn(error, stmt->conn->conn);
        out->release(out);
        return code;
    }
    if (rows_affected)
        *rows_affected = keep_rows ? -1 : changes;
    return ADBC_STATUS_OK;
}

static AdbcStatusCode execute_schema(AdbcHandle *handle, struct ArrowSchema *out, AdbcError *error)
{
    AdbcStatusCode code = prepare(handle, error);

    if (code == ADBC_STATUS_OK)
        dbaspot_stmt_schema(((AdbcStmt *)handle->private_data)->stmt, out);
    return code;
}

static AdbcStatusCode parameter_schema(AdbcHandle *handle, struct ArrowSchema *out,
                                       AdbcError *error)
{
    AdbcStatusCode code = prepare(handle, error);

    if (code != ADBC_STATUS_OK)
        return code;
    const dbaspot_stmt *stmt = ((AdbcStmt *)handle->private_data)->stmt;
    Scope *scope = scope_open(NULL, "fields");
    uint32_t count = dbaspot_param_count(stmt);
    ArrowField *fields = scope_new_array(scope, ArrowField, count + 1);
    for (uint32_t i = 0; i < count; i++)
        fields[i] = (ArrowField){scope_printf(scope, "$%u", i + 1), stmt->params[i].type};
    arrow_export_schema(fields, count, out);
    for (uint32_t i = 0; i < count && stmt->conn->describes_types; i++)
        arrow_describe_field(out->children[i], stmt->params[i].type.oid);
    scope_close(scope);
    return ADBC_STATUS_OK;
}

static AdbcStatusCode cancel(AdbcHandle *handle, AdbcError *error UNUSED)
{
    dbaspot_cancel(((AdbcStmt *)handle->private_data)->conn->conn);
    return ADBC_STATUS_OK;
}

void adbc_statement_functions(AdbcDriver *driver)
{
    driver->StatementBind = bind_array;
    driver->StatementBindStream = bind_stream;
    driver->StatementExecuteQuery = execute;
    driver->StatementGetParameterSchema = parameter_schema;
    driver->StatementNew = stmt_new;
    driver->StatementPrepare = prepare;
    driver->StatementRelease = stmt_release;
    driver->StatementSetOption = set_option;
    driver->StatementSetSqlQuery = set_query;
    driver->StatementCancel = cancel;
    driver->StatementExecuteSchema = execute_schema;
}
