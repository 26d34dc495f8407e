// SPDX-License-Identifier: Apache-2.0
//
// Input comes in pieces, whose records are parsed by column and inserted in batches. A batch that
// meets a lock is rolled back and tried again, as its input cannot be read twice. See copy_in.h.
#include "copy/copy_in.h"

#include "sql/bind/stream/copied.h"
#include "sql/parse/parse.h"
#include "sql/plan/recheck.h"
#include "sql/plan/row_order.h"
#include "txn/undo.h"

/* Not a power of two: a row's fields would all meet in a few lines of the processor's cache. */
#define BATCH_ROWS (BATCH_ROWS_MAX - 8)

static Status bind_default(CopyIn *copy, BindEnv env, uint32_t at)
{
    Status st = OK;
    const Column *column = &copy->table->columns[at];
    AstNode *ast;

    env = copied_env(env, copy->table);
    if (column->generated == GENERATED_STORED) {
        env.text = catalog_column_default(env.catalog, column);
        env.stored = true;
        TRY(sql_parse_expr(copy->ctx, copy->scope, env.text, &ast));
        TRY(sql_bind_expr(copy->ctx, copy->scope, &env, ast, copy->table, column->type,
                          &copy->defaults[at]));
    } else {
        TRY(sql_bind_default(copy->ctx, copy->scope, &env, column, &copy->defaults[at]));
    }
    TRY(copied_confine(copy->ctx, &env, copy->table, copy->defaults[at]));
done:
    return st;
}

Status copy_in_bind_defaults(CopyIn *copy, const BindEnv *names)
{
    Status st = OK;
    bool *given = scope_new_array(copy->scope, bool, copy->table->columns_count + 1);

    copy->defaults = scope_new_array(copy->scope, Expr *, copy->table->columns_count + 1);
    for (uint32_t i = 0; i < copy->columns_count; i++)
        given[copy->column_at[i]] = true;
    for (uint32_t i = 0; i < copy->table->columns_count; i++) {
        if (!given[i])
            TRY(bind_default(copy, *names, i));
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

static Status make_parser(CopyIn *copy, const BindEnv *names)
{
    bool *not_null = scope_new_array(copy->scope, bool, copy->columns_count + 1);
    bool *null = scope_new_array(copy->scope, bool, copy->columns_count + 1);

    for (uint32_t i = 0; i < copy->columns_count; i++) {
        Str name = copy->table->columns[copy->column_at[i]].name;
        not_null[i] = copy->options.force_not_null_all ||
                      copy_names_include(&copy->options.force_not_null, name);
        null[i] =
            copy->options.force_null_all || copy_names_include(&copy->options.force_null, name);
    }
    copy->parser =
        copy_parser_new(copy->scope, &copy->options, copy->columns_count, not_null, null);
    copy_parser_on_header(copy->parser, check_header, copy);
    copy->texts = scope_new_array(copy->scope, Str, (size_t)copy->columns_count * BATCH_ROWS + 1);
    CopyRows rows = {&copy->options,  copy->parser, copy->table, copy->columns_count,
                     copy->column_at, copy->texts,  BATCH_ROWS,  &copy->env,
                     copy->io,        copy->notices};
    return copy_screen_new(copy->ctx, copy->scope, names, &rows, &copy->screen);
}

static void error_at_line(const CopyIn *copy, uint64_t line, const char *column)
{
    Str name = copy->table->object.name;

    if (column)
        error_where(copy->ctx, "COPY %.*s, line %llu, column %s", (int)name.len, name.ptr,
                    (unsigned long long)line, column);
    else
        error_where(copy->ctx, "COPY %.*s, line %llu", (int)name.len, name.ptr,
                    (unsigned long long)line);
}

/* Completes the parser's error with the names that it does not know. */
static void describe_bad_line(const CopyIn *copy)
{
    Ctx *ctx = copy->ctx;
    uint32_t fields = copy_parser_fields(copy->parser);
    const char *text = copy_parser_bad_text(copy->parser);

    if (fields) {
        Str name = copy->table->columns[copy->column_at[fields]].name;
        error_clear(ctx);
        error_raise(ctx, E_BAD_COPY_FORMAT, "missing data for column \"%.*s\"", (int)name.len,
                    name.ptr);
    }
    error_at_line(copy, copy_parser_line(copy->parser, UINT32_MAX), NULL);
    if (text)
        error_where(ctx, "%s: \"%s\"", scope_strdup(copy->scope, ctx->error.where), text);
}

/* The `at`-th column of the input, in its type's binary form. */
static Status receive_column(CopyIn *copy, uint32_t at, uint32_t rows, Vector *out,
                             uint32_t *bad_row)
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
            how.encoding ? encoding_convert_value(copy->ctx, scope, how, type.oid, &bytes) : OK;
        if (st == OK)
            st = type_receive(copy->ctx, scope, type, bytes, copy->io, &value);
        if (st != OK) {
            *bad_row = i;
            return st;
        }
        memcpy((char *)out->values + (size_t)i * phys_size[out->phys], value.bytes,
               phys_size[out->phys]);
    }
    return OK;
}

static Status convert_column(CopyIn *copy, uint32_t at, uint32_t rows, Vector *out,
                             uint32_t *bad_row)
{
    SqlType type = copy->table->columns[copy->column_at[at]].type;
    const Str *texts = copy->texts + (size_t)at * BATCH_ROWS;

    if (copy->options.format == COPY_BINARY)
        return receive_column(copy, at, rows, out, bad_row);
    return type_input_vector(copy->ctx, copy->batch_scope, type, texts, rows, copy->io, out,
                             bad_row);
}

/* Whole columns are converted, but the error told is that of the first row, and of its first
   column; *good_rows are before it. `columns` has the table's places. */
static Status convert_columns(CopyIn *copy, uint32_t rows, Vector *columns, uint32_t *good_rows)
{
    Status st = OK;
    uint32_t bad_column = UINT32_MAX, limit = rows, row = 0;

    for (uint32_t i = 0; i < copy->columns_count && limit; i++) {
        if (convert_column(copy, i, limit, &columns[copy->column_at[i]], &row) == OK)
            continue;
        error_clear(copy->ctx);
        bad_column = i;
        limit = row;
    }
    *good_rows = limit;
    if (bad_column == UINT32_MAX)
        goto done;
    Vector *out = &columns[copy->column_at[bad_column]];
    st = convert_column(copy, bad_column, limit + 1, out, &row);
    ASSERT(st != OK);
    error_at_line(
        copy, copy_parser_line(copy->parser, row),
        str_to_c(copy->batch_scope, copy->table->columns[copy->column_at[bad_column]].name));
done:
    return st;
}

/* An error behind good rows waits until these are written: what is wrong with them comes first. */
static Status put_off(CopyIn *copy, Status st, uint32_t good_rows)
{
    if (st == OK || good_rows == 0)
        return st;
    error_clear(&copy->late);
    error_adopt(&copy->late, copy->ctx);
    error_clear(copy->ctx);
    return OK;
}

/* The line behind `rows` good ones could not be split; a value that it does have may be wrong too,
   which counts first. */
static Status cut_short(CopyIn *copy, uint32_t rows)
{
    Status st = copy->ctx->error.status;
    Ctx format = *copy->ctx;
    Vector value;
    uint32_t bad;

    copy->ctx->error = (Error){0};
    scope_reset(copy->batch_scope);
    for (uint32_t i = 0; i < copy_parser_fields(copy->parser) && !copy->screen; i++) {
        const Column *column = &copy->table->columns[copy->column_at[i]];
        const Str *text = copy->texts + (size_t)i * BATCH_ROWS + rows;
        Status wrong = type_input_vector(copy->ctx, copy->batch_scope, column->type, text, 1,
                                         copy->io, &value, &bad);
        if (wrong == OK)
            continue;
        error_at_line(copy, copy_parser_line(copy->parser, rows),
                      str_to_c(copy->batch_scope, column->name));
        ctx_free(&format);
        return wrong;
    }
    copy->ctx->error = format.error;
    return st;
}

/* Gives the columns that are not in the input their defaults. */
static Status complete_rows(CopyIn *copy)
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
            TRY(exec_eval(copy->ctx, copy->batch_scope, copy->defaults[i], &copy->env, &none,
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
static Status make_batch(CopyIn *copy, uint32_t rows)
{
    Status st = OK;
    const Table *table = copy->table;
    Scope *scope = copy->batch_scope;
    Vector *columns = scope_new_array(scope, Vector, table->columns_count + 1);

    if (copy->screen)
        TRY(copy_screen_run(copy->screen, &rows));
    st = convert_columns(copy, rows, columns, &rows);
    TRY(put_off(copy, st, rows));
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
static Status filter_pending(CopyIn *copy)
{
    Status st = OK;
    Batch *batch = &copy->pending;
    uint32_t *kept;
    uint32_t kept_count = 0;
    Vector keep;

    if (copy->where == NULL)
        return OK;
    kept = scope_new_array(copy->batch_scope, uint32_t, batch->rows_count + 1);
    TRY(exec_eval(copy->ctx, copy->batch_scope, copy->where, &copy->env, batch, &keep));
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

/* After the filter, since an expression may fail for a row that it rejects. BEFORE triggers may
   change the row, so then its writer computes these columns. */
static Status generate_pending(CopyIn *copy)
{
    Status st = OK;
    const Table *table = copy->table;
    Batch *rows = &copy->pending;

    if (modify_has_before_row(&copy->target.plan->modify))
        return OK;
    for (uint32_t i = 0; i < table->columns_count && rows->rows_count; i++) {
        if (copy->defaults[i] && table->columns[i].generated == GENERATED_STORED)
            TRY(exec_eval(copy->ctx, copy->batch_scope, copy->defaults[i], &copy->env, rows,
                          &rows->columns[i]));
    }
done:
    return st;
}

/* `row` counts in the input at hand; UINT32_MAX: it is not known. */
static void describe_row(const CopyIn *copy, uint32_t row)
{
    Str name = copy->table->object.name;

    if (!copy->has_lines || row == UINT32_MAX) {
        error_add_context(copy->ctx, "COPY %.*s", (int)name.len, name.ptr);
        return;
    }
    if (copy->screen)
        row = copy_screen_source(copy->screen, row);
    error_add_context(copy->ctx, "COPY %.*s, line %llu", (int)name.len, name.ptr,
                      (unsigned long long)copy_parser_line(copy->parser, row));
}

/* Names the line of the pending row that has failed, if it is known which one that is. */
static void describe_bad_row(const CopyIn *copy)
{
    uint32_t failed = copy->pending.rows_count == 1 ? 1 : inserter_failed_row(copy->inserter);

    if (failed == 0 || failed > copy->pending.rows_count)
        describe_row(copy, UINT32_MAX);
    else
        describe_row(copy, copy->pending_at + (copy->kept ? copy->kept[failed - 1] : failed - 1));
}

static Status write_held(CopyIn *copy, bool if_due)
{
    uint32_t failed = UINT32_MAX;
    Status st = inserter_write_held(copy->ctx, copy->inserter, if_due, &failed);

    if (st != OK)
        describe_row(copy, failed);
    return st;
}

/* A row that is still held precedes the one that has failed, and may fail too. */
static Status fail_after_held(CopyIn *copy, Status failure)
{
    Ctx later;

    if (failure == E_QUERY_CANCELED || failure == STATUS_MOVE)
        return failure;
    ctx_init(&later);
    error_adopt(&later, copy->ctx);
    Status st = write_held(copy, false);
    error_adopt(copy->ctx, &later);
    ctx_free(&later);
    return st == OK ? failure : st;
}

static Status insert_pending(CopyIn *copy)
{
    TxnSavepoint savepoint = txn_savepoint(copy->txn);
    Status st = OK;

    if (copy->pending.rows_count)
        st = inserter_batch(copy->ctx, copy->inserter, &copy->pending);
    if (st == STATUS_RETRY) {
        /* The batch's rows go, and its locks stay. */
        txn_undo_writes(copy->txn, savepoint);
        return st;
    }
    if (st != OK) {
        describe_bad_row(copy);
        return st;
    }
    copy->has_pending = false;
    return OK;
}

Status copy_in_drain(CopyIn *copy)
{
    Status st = OK;
    uint32_t rows;

    for (;;) {
        if (copy->has_pending) {
            do {
                TRY(write_held(copy, true));
                st = insert_pending(copy);
            } while (st == STATUS_RETRY);
            TRY(st);
        }
        TRY(ctx_check_cancel(copy->ctx));
        if (copy->input_at < copy->input.rows_count) {
            TRY(complete_rows(copy));
            TRY(filter_pending(copy));
            TRY(generate_pending(copy));
            continue;
        }
        TRY(write_held(copy, false)); /* while the parser still knows their lines */
        if (copy->late.error.status != OK) {
            st = copy->late.error.status;
            error_adopt(copy->ctx, &copy->late);
            goto done;
        }
        if (copy->given) {
            scope_reset(copy->batch_scope);
            take_given(copy);
            continue;
        }
        st = copy_parser_next(copy->ctx, copy->parser, copy->texts, BATCH_ROWS, &rows);
        if (st != OK) {
            describe_bad_line(copy);
            st = cut_short(copy, rows);
            TRY(put_off(copy, st, rows));
        }
        if (rows == 0)
            break;
        scope_reset(copy->batch_scope);
        TRY(make_batch(copy, rows));
    }
done:
    return st == OK ? OK : fail_after_held(copy, st);
}

static bool find_observer(void *found, Expr *expr)
{
    const FuncInfo *info = expr->kind == EXPR_FUNC ? expr->func.info : NULL;

    *(bool *)found |=
        info && (info->is_routine || (info->volatility == VOLATILE &&
                                      info->touches == TOUCHES_ANYTHING && !info->uses_sequence));
    return true;
}

/* False if a default or the condition could tell whether the earlier rows are written. */
static bool may_hold_rows(const CopyIn *copy)
{
    bool found = copy->options.default_marker.ptr != NULL;

    for (uint32_t i = 0; i < copy->table->columns_count; i++) {
        if (copy->defaults[i])
            expr_walk(copy->defaults[i], find_observer, &found);
    }
    if (copy->where)
        expr_walk(copy->where, find_observer, &found);
    return copy->row_by_row && !found;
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

typedef struct DrawSearch {
    const Catalog *catalog;
    bool found;
} DrawSearch;

static bool find_single_draw(void *arg, Expr *expr)
{
    DrawSearch *search = arg;

    if (expr->kind != EXPR_FUNC || !expr->func.info || expr->func.info->known != KNOWN_NEXTVAL)
        return true;
    const Expr *name = expr->args[0];
    const Object *object = name->kind == EXPR_CONST && !name->constant.is_null
                               ? catalog_by_oid(search->catalog, (Oid)name->constant.int64)
                               : NULL;
    search->found |=
        !object || object->kind != OBJECT_SEQUENCE || ((const Sequence *)object)->cache == 1;
    return true;
}

bool copy_in_draws_singly(const CopyIn *copy, const Catalog *catalog)
{
    DrawSearch search = {.catalog = catalog};

    for (uint32_t i = 0; i < copy->table->columns_count; i++) {
        if (copy->defaults[i])
            expr_walk(copy->defaults[i], find_single_draw, &search);
    }
    return search.found;
}

Status copy_in_start(CopyIn *copy, const BindEnv *names)
{
    Status st = OK;

    copy->row_by_row = must_go_row_by_row(copy);
    TRY(inserter_open(copy->ctx, copy->scope, &copy->env, &copy->target.plan->modify,
                      &copy->inserter));
    if (may_hold_rows(copy))
        inserter_hold_rows(copy->inserter, &copy->pending_at);
    TRY(make_parser(copy, names));
done:
    return st;
}
