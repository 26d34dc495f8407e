// SPDX-License-Identifier: Apache-2.0
//
// COPY: into a table from the client or a file, out of a table or a query to the client or a file.
// Input comes in pieces, whose records are parsed by column and inserted in batches. A batch that
// meets a lock is rolled back and tried again, as its input cannot be read twice. One thread.
#include "catalog/acl.h"
#include "copy/copy_parquet.h"
#include "exec/insert.h"
#include "os/file.h"
#include "session/audit/audit.h"
#include "session/copy/copy_screen.h"
#include "session/copy/copy_target.h"
#include "session/route/delegation.h"
#include "sql/ident.h"
#include "sql/plan/row_order.h"
#include "txn/read_only.h"
#include "txn/undo.h"

#include <stdio.h>

#define FILE_PIECE_BYTES ((size_t)1 << 20)
/* Not a power of two: a row's fields would all meet in a few lines of the processor's cache. */
#define BATCH_ROWS       (BATCH_ROWS_MAX - 8)
#define OUT_PIECE_BYTES  ((size_t)64 << 10)

typedef struct CopyIn {
    Scope *scope; /* as long as the statement */
    Scope *batch_scope;
    CopyOptions options;
    CopyParser *parser;
    CopyScreen *screen;      /* may be NULL */
    PlannedStatement target; /* see copy_insert_text */
    const Table *table;
    uint32_t columns_count;    /* in the input */
    const uint32_t *column_at; /* position in the table of each */
    Expr **defaults;           /* by table column; NULL: in the input */
    Expr *where;
    ExecEnv env;
    Inserter *inserter;
    Str *texts;
    const Batch *given; /* rows that come as vectors: session_copy_batch */
    Batch input;        /* the table's columns, of which those with defaults are not filled */
    uint32_t input_at;  /* the first of its rows that is not pending or inserted */
    uint32_t pending_at;
    const uint32_t *kept; /* by pending row: its number before WHERE; NULL: there is no WHERE */
    bool has_lines;       /* the input is text that was parsed */
    bool row_by_row;      /* see sql/plan/row_order.h */
    Batch pending;        /* complete, not yet inserted: a lock was met */
    bool has_pending;
    bool client_done;
    bool has_statement; /* txn_statement_begin was called */
    Str fail_reason;    /* CopyFail; ptr NULL: none */
    Ctx late;           /* an error behind rows that are not written yet */
} CopyIn;

static bool named(const AstNames *names, Str name)
{
    for (uint32_t i = 0; i < names->count; i++) {
        if (str_equal(names->items[i], name))
            return true;
    }
    return false;
}

static Status bind_default(Session *session, CopyIn *copy, uint32_t at)
{
    Status st = OK;
    const Column *column = &copy->table->columns[at];
    AstNode *ast;
    BindEnv env;

    session_bind_env(session, &env, NULL, 0);
    if (column->generated != GENERATED_STORED)
        return sql_bind_default(&session->ctx, copy->scope, &env, column, &copy->defaults[at]);
    env.text = catalog_column_default(session->catalog, column);
    env.stored = true;
    TRY(sql_parse_expr(&session->ctx, copy->scope, env.text, &ast));
    TRY(sql_bind_expr(&session->ctx, copy->scope, &env, ast, copy->table, column->type,
                      &copy->defaults[at]));
done:
    return st;
}

static Status bind_defaults(Session *session, CopyIn *copy)
{
    Status st = OK;
    bool *given = scope_new_array(copy->scope, bool, copy->table->columns_count + 1);

    copy->defaults = scope_new_array(copy->scope, Expr *, copy->table->columns_count + 1);
    for (uint32_t i = 0; i < copy->columns_count; i++)
        given[copy->column_at[i]] = true;
    for (uint32_t i = 0; i < copy->table->columns_count; i++) {
        if (!given[i])
            TRY(bind_default(session, copy, i));
    }
done:
    return st;
}

static Status check_header(void *arg, Ctx *ctx, const Str *names, uint32_t count)
{
    const CopyIn *copy = arg;

    if (count != copy->columns_count)
        return error_raise(ctx, E_BAD_COPY_FORMAT,
                           "wrong number of fields in header line: got %u, expected %u", count,
                           copy->columns_count);
    for (uint32_t i = 0; i < count; i++) {
        Str expected = copy->table->columns[copy->column_at[i]].name;
        if (!str_equal(names[i], expected))
            return error_raise(
                ctx, E_BAD_COPY_FORMAT,
                "column name mismatch in header line field %u: got \"%.*s\", expected \"%.*s\"",
                i + 1, (int)names[i].len, names[i].ptr, (int)expected.len, expected.ptr);
    }
    return OK;
}

static Status make_parser(Session *session, CopyIn *copy)
{
    bool *not_null = scope_new_array(copy->scope, bool, copy->columns_count + 1);
    bool *null = scope_new_array(copy->scope, bool, copy->columns_count + 1);

    for (uint32_t i = 0; i < copy->columns_count; i++) {
        Str name = copy->table->columns[copy->column_at[i]].name;
        not_null[i] =
            copy->options.force_not_null_all || named(&copy->options.force_not_null, name);
        null[i] = copy->options.force_null_all || named(&copy->options.force_null, name);
    }
    copy->parser =
        copy_parser_new(copy->scope, &copy->options, copy->columns_count, not_null, null);
    copy_parser_on_header(copy->parser, check_header, copy);
    copy->texts = scope_new_array(copy->scope, Str, (size_t)copy->columns_count * BATCH_ROWS + 1);
    CopyRows rows = {&copy->options,      copy->parser,    copy->table,
                     copy->columns_count, copy->column_at, copy->texts,
                     BATCH_ROWS,          &copy->env,      &session->io};
    return copy_screen_new(session, copy->scope, &rows, &copy->screen);
}

static void error_at_line(Session *session, const CopyIn *copy, uint64_t line, const char *column)
{
    Str name = copy->table->object.name;

    if (column)
        error_where(&session->ctx, "COPY %.*s, line %llu, column %s", (int)name.len, name.ptr,
                    (unsigned long long)line, column);
    else
        error_where(&session->ctx, "COPY %.*s, line %llu", (int)name.len, name.ptr,
                    (unsigned long long)line);
}

/* Completes the parser's error with the names that it does not know. */
static void describe_bad_line(Session *session, const CopyIn *copy)
{
    Ctx *ctx = &session->ctx;
    uint32_t fields = copy_parser_fields(copy->parser);
    const char *text = copy_parser_bad_text(copy->parser);

    if (fields) {
        Str name = copy->table->columns[copy->column_at[fields]].name;
        error_clear(ctx);
        error_raise(ctx, E_BAD_COPY_FORMAT, "missing data for column \"%.*s\"", (int)name.len,
                    name.ptr);
    }
    error_at_line(session, copy, copy_parser_line(copy->parser, UINT32_MAX), NULL);
    if (text)
        error_where(ctx, "%s: \"%s\"", scope_strdup(copy->scope, ctx->error.where), text);
}

/* The `at`-th column of the input, in its type's binary form. */
static Status receive_column(Session *session, CopyIn *copy, uint32_t at, uint32_t rows,
                             Vector *out, uint32_t *bad_row)
{
    Scope *scope = copy->batch_scope;
    SqlType type = copy->table->columns[copy->column_at[at]].type;
    const Str *values = copy->texts + (size_t)at * BATCH_ROWS;

    vector_init_flat(out, scope, type, rows);
    for (uint32_t i = 0; i < rows; i++) {
        Datum value = {.type = type};
        if (values[i].ptr == NULL) {
            bitmap_clear(vector_make_validity(out, scope, rows), i);
            continue;
        }
        Str bytes = values[i];
        Conversion how = {.encoding = copy->options.encoding, .to_utf8 = true};
        Status st =
            how.encoding ? encoding_convert_value(&session->ctx, scope, how, type.oid, &bytes) : OK;
        if (st == OK)
            st = type_receive(&session->ctx, scope, type, bytes, &session->io, &value);
        if (st != OK) {
            *bad_row = i;
            return st;
        }
        memcpy((char *)out->values + (size_t)i * phys_size[out->phys], value.bytes,
               phys_size[out->phys]);
    }
    return OK;
}

static Status convert_column(Session *session, CopyIn *copy, uint32_t at, uint32_t rows,
                             Vector *out, uint32_t *bad_row)
{
    SqlType type = copy->table->columns[copy->column_at[at]].type;
    const Str *texts = copy->texts + (size_t)at * BATCH_ROWS;

    if (copy->options.format == COPY_BINARY)
        return receive_column(session, copy, at, rows, out, bad_row);
    return type_input_vector(&session->ctx, copy->batch_scope, type, texts, rows, &session->io, out,
                             bad_row);
}

/* Whole columns are converted, but the error told is that of the first row, and of its first
   column; *good_rows are before it. `columns` has the table's places. */
static Status convert_columns(Session *session, CopyIn *copy, uint32_t rows, Vector *columns,
                              uint32_t *good_rows)
{
    Status st = OK;
    uint32_t bad_column = UINT32_MAX, limit = rows, row = 0;

    for (uint32_t i = 0; i < copy->columns_count && limit; i++) {
        if (convert_column(session, copy, i, limit, &columns[copy->column_at[i]], &row) == OK)
            continue;
        error_clear(&session->ctx);
        bad_column = i;
        limit = row;
    }
    *good_rows = limit;
    if (bad_column == UINT32_MAX)
        goto done;
    Vector *out = &columns[copy->column_at[bad_column]];
    st = convert_column(session, copy, bad_column, limit + 1, out, &row);
    ASSERT(st != OK);
    error_at_line(
        session, copy, copy_parser_line(copy->parser, row),
        str_to_c(copy->batch_scope, copy->table->columns[copy->column_at[bad_column]].name));
done:
    return st;
}

/* An error behind good rows waits until these are written: what is wrong with them comes first. */
static Status put_off(Session *session, CopyIn *copy, Status st, uint32_t good_rows)
{
    if (st == OK || good_rows == 0)
        return st;
    error_clear(&copy->late);
    error_adopt(&copy->late, &session->ctx);
    error_clear(&session->ctx);
    return OK;
}

/* The line behind `rows` good ones could not be split; a value that it does have may be wrong too,
   which counts first. */
static Status cut_short(Session *session, CopyIn *copy, uint32_t rows)
{
    Status st = session->ctx.error.status;
    Ctx format = session->ctx;
    Vector value;
    uint32_t bad;

    session->ctx.error = (Error){0};
    scope_reset(copy->batch_scope);
    for (uint32_t i = 0; i < copy_parser_fields(copy->parser) && !copy->screen; i++) {
        const Column *column = &copy->table->columns[copy->column_at[i]];
        const Str *text = copy->texts + (size_t)i * BATCH_ROWS + rows;
        Status wrong = type_input_vector(&session->ctx, copy->batch_scope, column->type, text, 1,
                                         &session->io, &value, &bad);
        if (wrong == OK)
            continue;
        error_at_line(session, copy, copy_parser_line(copy->parser, rows),
                      str_to_c(copy->batch_scope, column->name));
        ctx_free(&format);
        return wrong;
    }
    session->ctx.error = format.error;
    return st;
}

/* Columns that are not in the input: defaults, then what is computed from the whole row. */
static Status complete_rows(Session *session, CopyIn *copy)
{
    Status st = OK;
    const Table *table = copy->table;
    Batch row = copy->input;

    if (copy->screen)
        TRY(copy_screen_fill(copy->screen, copy->batch_scope, &row, copy->input_at,
                             copy->row_by_row ? 1 : row.rows_count));
    if (copy->row_by_row)
        batch_range(&row, copy->batch_scope, &copy->input, copy->input_at, 1);
    Batch none = {.rows_count = row.rows_count};
    Vector *columns = scope_new_array(copy->batch_scope, Vector, table->columns_count + 1);
    row.columns = memcpy(columns, row.columns, table->columns_count * sizeof *columns);
    copy->pending_at = copy->input_at;
    copy->input_at += row.rows_count;
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (copy->defaults[i] && table->columns[i].generated != GENERATED_STORED)
            TRY(exec_eval(&session->ctx, copy->batch_scope, copy->defaults[i], &copy->env, &none,
                          &columns[i]));
    }
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (copy->defaults[i] && table->columns[i].generated == GENERATED_STORED)
            TRY(exec_eval(&session->ctx, copy->batch_scope, copy->defaults[i], &copy->env, &row,
                          &columns[i]));
    }
    copy->pending = row;
    copy->has_pending = true;
done:
    return st;
}

static void set_input(CopyIn *copy, Vector *columns, uint32_t rows)
{
    const Table *table = copy->table;

    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (copy->defaults[i])
            vector_init_const(&columns[i], copy->batch_scope, table->columns[i].type, NULL);
    }
    copy->input = (Batch){rows, table->columns_count, columns};
    copy->input_at = 0;
}

/* Converts the parsed texts. */
static Status make_batch(Session *session, CopyIn *copy, uint32_t rows)
{
    Status st = OK;
    const Table *table = copy->table;
    Scope *scope = copy->batch_scope;
    Vector *columns = scope_new_array(scope, Vector, table->columns_count + 1);

    if (copy->screen)
        TRY(copy_screen_run(copy->screen, &rows));
    st = convert_columns(session, copy, rows, columns, &rows);
    TRY(put_off(session, copy, st, rows));
    set_input(copy, columns, rows);
    copy->has_lines = true;
done:
    return st;
}

/* Vectors have the columns' types already. */
static void take_given(CopyIn *copy)
{
    const Table *table = copy->table;
    const Batch *given = copy->given;
    Vector *columns = scope_new_array(copy->batch_scope, Vector, table->columns_count + 1);

    ASSERT(given->columns_count == copy->columns_count);
    for (uint32_t i = 0; i < given->columns_count; i++) {
        ASSERT(given->columns[i].type.oid == table->columns[copy->column_at[i]].type.oid);
        columns[copy->column_at[i]] = given->columns[i];
    }
    copy->given = NULL;
    copy->has_lines = false;
    set_input(copy, columns, given->rows_count);
}

/* COPY … WHERE: keeps the rows for which it is true. */
static Status filter_pending(Session *session, CopyIn *copy)
{
    Status st = OK;
    Batch *batch = &copy->pending;
    uint32_t *kept;
    uint32_t kept_count = 0;
    Vector keep;

    if (copy->where == NULL)
        return OK;
    kept = scope_new_array(copy->batch_scope, uint32_t, batch->rows_count + 1);
    TRY(exec_eval(&session->ctx, copy->batch_scope, copy->where, &copy->env, batch, &keep));
    for (uint32_t i = 0; i < batch->rows_count; i++) {
        if (!vector_is_null(&keep, i) && vector_at(&keep, uint8_t, i))
            kept[kept_count++] = i;
    }
    Batch filtered;
    batch_slice(&filtered, copy->batch_scope, batch, kept, kept_count);
    copy->pending = filtered;
    copy->kept = kept;
done:
    return st;
}

/* Names the line of the pending row that has failed, if it is known which one that is. */
static void describe_bad_row(Session *session, const CopyIn *copy)
{
    Str name = copy->table->object.name;
    uint32_t failed = copy->pending.rows_count == 1 ? 1 : inserter_failed_row(copy->inserter);

    if (!copy->has_lines || failed == 0 || failed > copy->pending.rows_count) {
        error_add_context(&session->ctx, "COPY %.*s", (int)name.len, name.ptr);
        return;
    }
    uint32_t row = copy->pending_at + (copy->kept ? copy->kept[failed - 1] : failed - 1);

    if (copy->screen)
        row = copy_screen_source(copy->screen, row);
    error_add_context(&session->ctx, "COPY %.*s, line %llu", (int)name.len, name.ptr,
                      (unsigned long long)copy_parser_line(copy->parser, row));
}

static Status insert_pending(Session *session, CopyIn *copy)
{
    TxnSavepoint savepoint = txn_savepoint(session->txn);
    Status st = OK;

    if (copy->pending.rows_count)
        st = inserter_batch(&session->ctx, copy->inserter, &copy->pending);
    if (st == STATUS_LOCK_WAIT || st == STATUS_RETRY) {
        /* Locks stay (the wait's grant comes on top), the batch's rows go. */
        txn_undo_writes(session->txn, savepoint);
        return st;
    }
    if (st != OK) {
        describe_bad_row(session, copy);
        return st;
    }
    copy->has_pending = false;
    return OK;
}

/* Inserts all whole records that have come. */
static Status drain(Session *session, CopyIn *copy)
{
    Status st = OK;
    uint32_t rows;

    for (;;) {
        if (copy->has_pending) {
            do
                st = insert_pending(session, copy);
            while (st == STATUS_RETRY);
            TRY(st);
        }
        TRY(ctx_check_cancel(&session->ctx));
        if (copy->input_at < copy->input.rows_count) {
            TRY(complete_rows(session, copy));
            TRY(filter_pending(session, copy));
            continue;
        }
        if (copy->late.error.status != OK) {
            st = copy->late.error.status;
            error_adopt(&session->ctx, &copy->late);
            goto done;
        }
        if (copy->given) {
            scope_reset(copy->batch_scope);
            take_given(copy);
            continue;
        }
        st = copy_parser_next(&session->ctx, copy->parser, copy->texts, BATCH_ROWS, &rows);
        if (st != OK) {
            describe_bad_line(session, copy);
            st = cut_short(session, copy, rows);
            TRY(put_off(session, copy, st, rows));
        }
        if (rows == 0)
            break;
        scope_reset(copy->batch_scope);
        TRY(make_batch(session, copy, rows));
    }
done:
    return st;
}

static bool must_go_row_by_row(const CopyIn *copy)
{
    uint32_t count = copy->table->columns_count;
    Expr **exprs = scope_new_array(copy->scope, Expr *, count + 1);

    memcpy(exprs, copy->defaults, count * sizeof *exprs);
    exprs[count] = copy->where;
    /* The defaults that markers stand for are not among these. */
    return copy->options.default_marker.ptr ||
           modify_row_order(copy->target.plan, exprs, count + 1) != ROW_ORDER_NONE;
}

static bool has_volatile_defaults(const CopyIn *copy)
{
    for (uint32_t i = 0; i < copy->table->columns_count; i++) {
        if (copy->defaults[i] && expr_is_volatile(copy->defaults[i]))
            return true;
    }
    return false;
}

static Status open_copy_in(Session *session, Run *run, const AstCopy *ast)
{
    Status st = OK;
    Scope *scope = session->request.scope;
    CopyIn *copy = scope_new(scope, CopyIn);
    const Snapshot *snapshot;
    uint32_t *column_at;
    BindEnv env;

    run->copy_in = copy;
    ctx_init(&copy->late);
    copy->scope = scope;
    copy->batch_scope = scope_open(scope, "copy batch");
    TRY(copy_options(&session->ctx, scope, &ast->options, true, &copy->options));
    if (copy->options.encoding == NULL)
        copy->options.encoding = session->encoding;
    TRY(copy_find_table(session, ast, &copy->table));
    TRY(copy_find_columns(session, scope, copy->table, &ast->columns, &column_at,
                          &copy->columns_count));
    copy->column_at = column_at;
    Str insert = copy_insert_text(session, scope, copy->table, column_at, copy->columns_count,
                                  copy->options.default_marker.ptr != NULL);
    TRY(copy_plan_text(session, scope, insert, &copy->target));
    TRY(copy_check_no_policies(session, &copy->target));
    session_audit_access(session, copy->table->object.oid, AUDIT_WRITE);
    TxnVerdict verdict = TXN_GRANTED;
    if (!session_coordinates(session))
        TRY(txn_lock_table(&session->ctx, session->txn, copy->table->object.oid,
                           TABLE_ROW_EXCLUSIVE, false, &verdict));
    if (verdict != TXN_GRANTED) {
        st = STATUS_LOCK_WAIT;
        goto done;
    }
    TRY(bind_defaults(session, copy));
    TRY(delegation_admit_copy(session, &copy->target, has_volatile_defaults(copy)));
    if (ast->where) {
        session_bind_env(session, &env, NULL, 0);
        env.text = run->text;
        TRY(sql_bind_expr(&session->ctx, scope, &env, ast->where, copy->table, sql_type(OID_BOOL),
                          &copy->where));
        TRY(copy_check_filter(&session->ctx, copy->table, copy->where));
    }
    copy->row_by_row = must_go_row_by_row(copy);
    TRY(txn_statement_begin(&session->ctx, session->txn, false, &snapshot));
    copy->has_statement = true;
    TRY(delegation_begin_copy(session, &copy->target));
    session_exec_env(session, snapshot, NULL, 0, &copy->env);
    TRY(inserter_open(&session->ctx, scope, &copy->env, &copy->target.plan->modify,
                      &copy->inserter));
    TRY(make_parser(session, copy));
done:
    return st;
}

void session_copy_free(Run *run)
{
    if (run->copy_in) {
        session_plan_free(&run->copy_in->target);
        ctx_free(&run->copy_in->late);
    }
    run->copy_in = NULL;
}

static RunAnswer end_copy_in(Session *session, Run *run, Status status)
{
    CopyIn *copy = run->copy_in;

    if (status == STATUS_LOCK_WAIT) {
        run->phase = copy->inserter ? RUN_COPY : RUN_PREPARE;
        if (copy->inserter == NULL)
            session_copy_free(run);
        return session_answer(session, status);
    }
    if (status != OK) {
        if (copy->has_statement)
            txn_statement_finish(session->txn, status);
        session_copy_free(run);
        return session_answer(session, status);
    }
    txn_statement_end(session->txn);
    if (copy->screen)
        copy_screen_report(copy->screen);
    snprintf(run->tag, sizeof run->tag, "COPY %llu",
             (unsigned long long)inserter_rows(copy->inserter));
    session_copy_free(run);
    return RUN_OK;
}

static Status finish_rows(Session *session, CopyIn *copy)
{
    return inserter_finish(&session->ctx, copy->inserter);
}

static Status read_file(Session *session, CopyIn *copy, Str filename)
{
    Status st = OK;
    File *file = NULL;
    uint64_t offset = 0;
    size_t got = 1;
    char *piece = scope_alloc(copy->scope, FILE_PIECE_BYTES);

    TRY(file_open(&session->ctx, files_os(), str_to_c(copy->scope, filename),
                  FILE_READ | FILE_EXTERNAL, &file));
    while (got) {
        TRY(file_read_some(&session->ctx, file, piece, FILE_PIECE_BYTES, offset, &got));
        offset += got;
        if (got)
            copy_parser_feed(copy->parser, (Str){piece, got});
        else
            copy_parser_finish(copy->parser);
        /* A file is read on a pool thread: a lock is waited for right here. */
        for (st = drain(session, copy); st == STATUS_LOCK_WAIT; st = drain(session, copy)) {
            error_clear(&session->ctx);
            TRY(txn_wait_here(&session->ctx, session->txn,
                              session_deadline_of(session, SETTING_LOCK_TIMEOUT)));
        }
        TRY(st);
    }
    for (st = finish_rows(session, copy); st == STATUS_LOCK_WAIT; st = finish_rows(session, copy)) {
        error_clear(&session->ctx);
        TRY(txn_wait_here(&session->ctx, session->txn,
                          session_deadline_of(session, SETTING_LOCK_TIMEOUT)));
    }
done:
    if (file)
        file_close(file);
    return st;
}

/* STATUS_LOCK_WAIT when a table or row must be waited for: then all is done again. */
static Status run_locked(Session *session, Run *run, const PlannedStatement *plan,
                         const ExecSink *sink)
{
    Status st = OK;
    InternalStatement statement = {.plan = plan,
                                   .role = INTERNAL_CURRENT_ROLE,
                                   .snapshot = INTERNAL_OWN_STATEMENT_RETRIED,
                                   .audit = INTERNAL_AUDITED,
                                   .sink = sink};

    TRY(session_lock_tables(session, plan));
    TRY(session_run_internal(session, run->scope, &statement, &run->rows));
done:
    return st;
}

/* As INSERT … SELECT … FROM read_parquet(). */
static Status copy_from_parquet(Session *session, Run *run, const AstCopy *ast)
{
    Status st = OK;
    Scope *scope = session->request.scope;
    PlannedStatement plan = {0};
    ExecSink sink = {0};
    const Table *table;
    uint32_t *column_at;
    uint32_t count;
    StrBuf text;

    strbuf_init(&text);
    if (ast->filename.ptr == NULL || ast->where)
        FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED, "COPY FROM %s is not supported for Parquet",
             ast->where ? "with WHERE" : "STDIN");
    TRY(copy_find_table(session, ast, &table));
    TRY(copy_find_columns(session, scope, table, &ast->columns, &column_at, &count));
    strbuf_append_c(&text, "INSERT INTO ");
    copy_append_table(session, &text, table);
    CopyTarget target = {session->catalog, table, column_at, count};
    TRY(copy_parquet_source(&session->ctx, scope, ast->filename, &target, &text));
    TRY(copy_plan_text(session, scope, str_copy(scope, strbuf_str(&text)), &plan));
    TRY(copy_check_no_policies(session, &plan));
    TRY(run_locked(session, run, &plan, &sink));
    snprintf(run->tag, sizeof run->tag, "COPY %llu", (unsigned long long)run->rows);
done:
    session_plan_free(&plan);
    strbuf_free(&text);
    return st;
}

static RunAnswer copy_from(Session *session, Run *run, const AstCopy *ast)
{
    Status st = OK;
    const SessionSink *sink = &session->options.sink;
    CopyOptions options;

    TRY(session_txn_ensure(session));
    if (session->routing.context.enabled && !session->nested.frame)
        TRY(delegation_enter_unplanned(session));
    if (txn_read_only(session->txn)) {
        const Table *table;
        TRY(copy_find_table(session, ast, &table));
        if (!catalog_is_temp(session->catalog, &table->object) ||
            !txn_can_write_temporary(session->txn))
            FAIL(&session->ctx, E_READ_ONLY_TRANSACTION,
                 "cannot execute COPY FROM in a read-only transaction");
        txn_allow_temporary_writes(session->txn, true);
    }
    TRY(copy_options(&session->ctx, session->request.scope, &ast->options, true, &options));
    if (options.format == COPY_PARQUET)
        return session_answer(session, copy_from_parquet(session, run, ast));
    TRY(open_copy_in(session, run, ast));
    if (ast->filename.ptr) {
        st = read_file(session, run->copy_in, ast->filename);
        return end_copy_in(session, run, st);
    }
    if (sink->copy_in == NULL)
        FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED, "COPY FROM STDIN is not possible here");
    TRY(sink->copy_in(sink->arg, &session->ctx, run->copy_in->options.format == COPY_BINARY,
                      run->copy_in->columns_count));
    run->phase = RUN_COPY;
    run->rows_sent = true; /* it can be neither moved nor run again */
    return RUN_COPY_IN;
done:
    if (run->copy_in)
        return end_copy_in(session, run, st);
    return session_answer(session, st);
}

RunAnswer session_copy_continue(Session *session, Run *run)
{
    Status st = OK;
    CopyIn *copy = run->copy_in;

    if (copy->fail_reason.ptr)
        FAIL(&session->ctx, E_QUERY_CANCELED, "COPY from stdin failed: %.*s",
             (int)copy->fail_reason.len, copy->fail_reason.ptr);
    if (copy->client_done)
        copy_parser_finish(copy->parser);
    TRY(drain(session, copy));
    if (!copy->client_done)
        return RUN_COPY_IN;
    TRY(finish_rows(session, copy));
done:
    return end_copy_in(session, run, st);
}

static CopyIn *current_copy(Session *session)
{
    return session->request.running ? session->request.run.copy_in : NULL;
}

void session_copy_data(Session *session, Str data)
{
    if (session_is_streaming(session))
        features_dialect()->receive(session, 'd', data);
    CopyIn *copy = current_copy(session);
    if (copy)
        copy_parser_feed(copy->parser, data);
}

void session_copy_batch(Session *session, const Batch *rows)
{
    CopyIn *copy = current_copy(session);
    if (copy)
        copy->given = rows;
}

void session_copy_done(Session *session)
{
    if (session_is_streaming(session))
        features_dialect()->receive(session, 'c', STR(""));
    CopyIn *copy = current_copy(session);
    if (copy)
        copy->client_done = true;
}

void session_copy_fail(Session *session, Str reason)
{
    if (session_is_streaming(session))
        features_dialect()->receive(session, 'f', reason);
    CopyIn *copy = current_copy(session);
    if (copy)
        copy->fail_reason = str_copy(copy->scope, reason);
}

/* COPY TO: rows are written into a buffer that goes out in pieces. */
typedef struct CopyOut {
    Session *session;
    CopyOptions options;
    const PlannedStatement *plan;
    const bool *force_quote;
    uint32_t columns_count;
    StrBuf buffer;
    File *file;             /* NULL: to the client */
    ParquetWriter *parquet; /* NULL: text */
    uint64_t offset;
    uint64_t rows;
} CopyOut;

static Status flush_out(CopyOut *out, Ctx *ctx)
{
    Status st = OK;

    if (out->file) {
        TRY(file_write(ctx, out->file, out->buffer.ptr, out->buffer.len, out->offset));
        out->offset += out->buffer.len;
    }
    strbuf_clear(&out->buffer);
done:
    return st;
}

/* What goes to the client goes at once: a row (or what stands around them) is one message. */
static Status send_out(CopyOut *out, Ctx *ctx)
{
    Status st = OK;
    const SessionSink *sink = &out->session->options.sink;

    if (out->file == NULL && out->buffer.len) {
        TRY(sink->copy_row(sink->arg, ctx, strbuf_str(&out->buffer)));
        strbuf_clear(&out->buffer);
    }
done:
    return st;
}

static Status copy_out_batch(void *arg, Ctx *ctx, const Batch *batch)
{
    Status st = OK;
    CopyOut *out = arg;

    if (out->parquet) {
        Batch columns = {batch->rows_count, out->columns_count, batch->columns};
        out->rows += batch->rows_count;
        return copy_parquet_write(ctx, out->parquet, &columns, &out->session->io);
    }
    if (out->options.format == COPY_BINARY)
        TRY(copy_check_row_ids(ctx, out->plan, batch));
    for (uint32_t row = 0; row < batch->rows_count; row++) {
        size_t start = out->buffer.len;
        copy_write_row(&out->buffer, &out->options, batch, row, out->columns_count,
                       out->force_quote, &out->session->io);
        TRY(copy_encode(ctx, &out->buffer, start, &out->options, batch));
        out->rows++;
        TRY(send_out(out, ctx));
        if (out->buffer.len >= OUT_PIECE_BYTES)
            TRY(flush_out(out, ctx));
    }
done:
    return st;
}

/* SELECT of the table's columns, or the statement that was given. */
static Status plan_copy_to(Session *session, Run *run, const AstCopy *ast, PlannedStatement *plan)
{
    Status st = OK;
    Scope *scope = session->request.scope;
    const Table *table;
    uint32_t *column_at;
    uint32_t count;
    SqlType *params = NULL;
    uint32_t params_count = 0;
    StrBuf text;

    strbuf_init(&text);
    if (ast->query) {
        TRY(session_plan(session, ast->query, run->text, &params, &params_count, plan));
        if (plan->result_columns_count == 0)
            FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED, "COPY query must have a RETURNING clause");
        goto done;
    }
    TRY(copy_find_table(session, ast, &table));
    TRY(copy_find_columns(session, scope, table, &ast->columns, &column_at, &count));
    strbuf_append_c(&text, "SELECT ");
    for (uint32_t i = 0; i < count; i++) {
        if (i)
            strbuf_append_c(&text, ", ");
        sql_quote_identifier(&text, table->columns[column_at[i]].name);
    }
    strbuf_append_c(&text, copy_from_words(session, scope, table));
    copy_append_table(session, &text, table);
    TRY(copy_plan_text(session, scope, str_copy(scope, strbuf_str(&text)), plan));
done:
    strbuf_free(&text);
    return st;
}

static void write_header(CopyOut *out, const PlannedStatement *plan, Scope *scope)
{
    const char **names = scope_new_array(scope, const char *, plan->result_columns_count + 1);

    for (uint32_t i = 0; i < plan->result_columns_count; i++)
        names[i] = plan->result_columns[i].name;
    copy_write_header(&out->buffer, &out->options, names, plan->result_columns_count);
}

static Status open_target(Session *session, const AstCopy *ast, CopyOut *out)
{
    Status st = OK;
    const SessionSink *sink = &session->options.sink;
    char *path;

    if (ast->filename.ptr == NULL) {
        if (out->options.format == COPY_PARQUET)
            FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED,
                 "COPY TO STDOUT is not supported for Parquet");
        if (sink->copy_out == NULL || sink->copy_row == NULL)
            FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED, "COPY TO STDOUT is not possible here");
        TRY(sink->copy_out(sink->arg, &session->ctx, out->options.format == COPY_BINARY,
                           out->columns_count));
        goto done;
    }
    path = str_to_c(session->request.scope, ast->filename);
    if (path[0] != '/')
        FAIL(&session->ctx, E_INVALID_NAME, "relative path not allowed for COPY to file");
    TRY(session_audit_create_file(session, path, &out->file));
done:
    return st;
}

static Status run_copy_to(Session *session, Run *run, CopyOut *out, const PlannedStatement *plan)
{
    Status st = OK;
    const SessionSink *sink = &session->options.sink;
    InternalStatement statement = {.plan = plan,
                                   .role = INTERNAL_CURRENT_ROLE,
                                   .snapshot = INTERNAL_OWN_STATEMENT,
                                   .audit = INTERNAL_AUDITED,
                                   .sink = &(ExecSink){copy_out_batch, out}};

    TRY(session_lock_tables(session, plan));
    TRY(open_target(session, run->ast ? (const AstCopy *)run->ast : NULL, out));
    if (out->options.format == COPY_PARQUET)
        TRY(copy_parquet_writer(&session->ctx, session->request.scope, out->file, &out->options,
                                plan, &out->parquet));
    if (out->options.format == COPY_BINARY)
        copy_write_binary_start(&out->buffer); /* goes with the first row, as clients expect */
    if (out->options.header != COPY_HEADER_NONE) {
        write_header(out, plan, session->request.scope);
        TRY(copy_encode(&session->ctx, &out->buffer, 0, &out->options, NULL));
        TRY(send_out(out, &session->ctx));
    }
    TRY(session_run_internal(session, run->scope, &statement, NULL));
    if (out->parquet)
        return parquet_writer_finish(&session->ctx, out->parquet, &out->offset);
    if (out->options.format == COPY_BINARY)
        copy_write_binary_end(&out->buffer);
    TRY(send_out(out, &session->ctx));
    TRY(flush_out(out, &session->ctx));
    if (out->file == NULL && sink->copy_done)
        TRY(sink->copy_done(sink->arg, &session->ctx));
done:
    return st;
}

static RunAnswer copy_to(Session *session, Run *run, const AstCopy *ast)
{
    Status st = OK;
    Scope *scope = session->request.scope;
    CopyOut out = {.session = session};
    PlannedStatement plan = {0};
    bool *force_quote;

    strbuf_init(&out.buffer);
    TRY(session_txn_ensure(session));
    TRY(copy_options(&session->ctx, scope, &ast->options, false, &out.options));
    if (out.options.encoding == NULL)
        out.options.encoding = session->encoding;
    TRY(plan_copy_to(session, run, ast, &plan));
    out.plan = &plan;
    out.columns_count = plan.result_columns_count;
    force_quote = scope_new_array(scope, bool, out.columns_count + 1);
    for (uint32_t i = 0; i < out.columns_count; i++)
        force_quote[i] = out.options.force_quote_all ||
                         named(&out.options.force_quote, str_from(plan.result_columns[i].name));
    out.force_quote = force_quote;
    TRY(run_copy_to(session, run, &out, &plan));
    snprintf(run->tag, sizeof run->tag, "COPY %llu", (unsigned long long)out.rows);
done:
    if (out.file)
        file_close(out.file);
    strbuf_free(&out.buffer);
    session_plan_free(&plan);
    return session_answer(session, st);
}

/* The server's files are the operator's. */
static Status check_file(Session *session, bool is_from)
{
    if (acl_has_role(session->catalog, session->role,
                     is_from ? ROLE_READ_SERVER_FILES : ROLE_WRITE_SERVER_FILES))
        return OK;
    error_raise(
        &session->ctx, E_INSUFFICIENT_PRIVILEGE,
        "must be superuser or have privileges of the pg_%s_server_files role to COPY %s a file",
        is_from ? "read" : "write", is_from ? "from" : "to");
    error_hint(&session->ctx, "Anyone can COPY to stdout or from stdin. psql's \\copy command also "
                              "works for anyone.");
    return E_INSUFFICIENT_PRIVILEGE;
}

RunAnswer session_copy(Session *session, Run *run)
{
    const AstCopy *ast = (const AstCopy *)run->ast;

    if (ast->filename.ptr && check_file(session, ast->is_from) != OK)
        return session_answer(session, E_INSUFFICIENT_PRIVILEGE);
    if (ast->is_program)
        return session_answer(session, error_raise(&session->ctx, E_FEATURE_NOT_SUPPORTED,
                                                   "COPY %s PROGRAM is not supported",
                                                   ast->is_from ? "FROM" : "TO"));
    return ast->is_from ? copy_from(session, run, ast) : copy_to(session, run, ast);
}
