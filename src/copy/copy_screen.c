// SPDX-License-Identifier: Apache-2.0
//
// Tries each value of a row on its own. The rows that remain are converted by columns, as without
// these options. See copy_screen.h.
#include "copy/copy_screen.h"

#include "catalog/types/domain.h"
#include "func/elements.h"
#include "func/quote.h"
#include "sql/bind/stream/copied.h"
#include "sql/parse/parse.h"

#define SHOWN_BYTES_MAX 100

struct CopyScreen {
    Ctx *ctx;
    Scope *scratch; /* of one row */
    CopyRows in;
    Expr **defaults;      /* by input column; NULL: it has none */
    Expr **domain_checks; /* likewise; over the table's row */
    bool *is_default;     /* laid out as the texts */
    uint32_t *sources;
    uint64_t skipped;
};

static const Column *column_of(const CopyScreen *screen, uint32_t at)
{
    return &screen->in.table->columns[screen->in.column_at[at]];
}

static Status bind_column(CopyScreen *screen, Scope *scope, BindEnv env, uint32_t at)
{
    Status st = OK;
    const Column *column = column_of(screen, at);
    StrBuf *text = scope_new(scope, StrBuf);
    AstNode *cast;

    if (screen->in.options->default_marker.ptr &&
        (column_is_identity(column) || catalog_column_default(env.catalog, column).len)) {
        env = copied_env(env, screen->in.table);
        TRY(sql_bind_default(screen->ctx, scope, &env, column, &screen->defaults[at]));
        TRY(copied_confine(screen->ctx, &env, screen->in.table, screen->defaults[at]));
    }
    if (!screen->in.options->skips_errors || column->domain == OID_INVALID)
        return OK;
    strbuf_init_in(text, scope);
    sql_quote_identifier(text, column->name);
    strbuf_printf(text, "::\"#%u\"%s", domain_without_array(column->domain),
                  domain_without_array(column->domain) == column->domain ? "" : "[]");
    env.stored = true;
    TRY(sql_parse_expr(screen->ctx, scope, strbuf_str(text), &cast));
    TRY(sql_bind_expr(screen->ctx, scope, &env, cast, screen->in.table, sql_type(OID_INVALID),
                      &screen->domain_checks[at]));
done:
    return st;
}

Status copy_screen_new(Ctx *ctx, Scope *scope, const BindEnv *names, const CopyRows *rows,
                       CopyScreen **out)
{
    Status st = OK;

    *out = NULL;
    if (!rows->options->skips_errors && rows->options->default_marker.ptr == NULL)
        return OK;
    *out = scope_new(scope, CopyScreen);
    **out = (CopyScreen){
        .ctx = ctx,
        .scratch = scope_open(scope, "copy row"),
        .in = *rows,
        .defaults = scope_new_array(scope, Expr *, rows->columns_count + 1),
        .domain_checks = scope_new_array(scope, Expr *, rows->columns_count + 1),
        .is_default = scope_new_array(scope, bool, (size_t)rows->columns_count * rows->stride + 1),
        .sources = scope_new_array(scope, uint32_t, rows->stride)};
    for (uint32_t i = 0; i < rows->columns_count && st == OK; i++)
        st = bind_column(*out, scope, *names, i);
    return st;
}

static Status try_value(CopyScreen *screen, uint32_t at, Str text)
{
    Status st = OK;
    const Table *table = screen->in.table;
    Vector value;
    uint32_t bad_row;

    TRY(type_input_vector(screen->ctx, screen->scratch, column_of(screen, at)->type, &text, 1,
                          screen->in.io, &value, &bad_row));
    if (screen->domain_checks[at] == NULL)
        return OK;
    Batch row = {1, table->columns_count,
                 scope_new_array(screen->scratch, Vector, table->columns_count)};
    for (uint32_t i = 0; i < table->columns_count; i++)
        vector_init_const(&row.columns[i], screen->scratch, table->columns[i].type, NULL);
    row.columns[screen->in.column_at[at]] = value;
    TRY(exec_eval(screen->ctx, screen->scratch, screen->domain_checks[at], screen->in.env, &row,
                  &value));
done:
    return st;
}

static Status skip_row(CopyScreen *screen, uint32_t row, uint32_t at, Str text)
{
    const CopyOptions *options = screen->in.options;
    size_t shown = MIN(text.len, SHOWN_BYTES_MAX);

    error_clear(screen->ctx);
    while (shown < text.len && shown > 0 && (text.ptr[shown] & 0xC0) == 0x80)
        shown--;
    if (options->log == COPY_LOG_ROWS)
        screen->in.notices.send(
            screen->in.notices.arg,
            scope_printf(
                screen->scratch,
                "skipping row due to data type incompatibility at line %llu for column \"%s\": %s",
                (unsigned long long)copy_parser_line(screen->in.parser, row),
                str_to_c(screen->scratch, column_of(screen, at)->name),
                text.ptr ? scope_printf(screen->scratch, "\"%.*s%s\"", (int)shown, text.ptr,
                                        shown < text.len ? "..." : "")
                         : "null input"));
    if (++screen->skipped <= (uint64_t)options->reject_limit || options->reject_limit == 0)
        return OK;
    return error_raise(
        screen->ctx, E_INVALID_TEXT,
        "skipped more than REJECT_LIMIT (%lld) rows due to data type incompatibility",
        (long long)options->reject_limit);
}

static Status screen_row(CopyScreen *screen, uint32_t row, bool *is_kept)
{
    Status st = OK;
    const CopyRows *in = &screen->in;

    *is_kept = true;
    for (uint32_t i = 0; i < in->columns_count && *is_kept; i++) {
        Str text = in->texts[(size_t)i * in->stride + row];
        if (text.ptr == copy_default_field && screen->defaults[i] == NULL) {
            st = error_raise(screen->ctx, E_BAD_COPY_FORMAT,
                             "unexpected default marker in COPY data");
            error_detail(screen->ctx, "Column \"%s\" has no default value.",
                         str_to_c(screen->scratch, column_of(screen, i)->name));
            goto done;
        }
        if (text.ptr != copy_default_field && in->options->skips_errors)
            st = try_value(screen, i, text);
        *is_kept = st == OK;
        if (st != OK && error_blames_value(st))
            st = skip_row(screen, row, i, text);
    }
done:
    if (st != OK)
        error_where(screen->ctx, "COPY %s, line %llu",
                    str_to_c(screen->scratch, in->table->object.name),
                    (unsigned long long)copy_parser_line(in->parser, row));
    return st;
}

Status copy_screen_run(CopyScreen *screen, uint32_t *rows_count)
{
    Status st = OK;
    const CopyRows *in = &screen->in;
    uint32_t kept = 0;
    bool is_kept;

    for (uint32_t row = 0; row < *rows_count; row++) {
        scope_reset(screen->scratch);
        TRY(ctx_check_cancel(screen->ctx));
        TRY(screen_row(screen, row, &is_kept));
        if (!is_kept)
            continue;
        for (size_t at = 0; at < (size_t)in->columns_count * in->stride; at += in->stride) {
            screen->is_default[at + kept] = in->texts[at + row].ptr == copy_default_field;
            in->texts[at + kept] = screen->is_default[at + kept] ? (Str){0} : in->texts[at + row];
        }
        screen->sources[kept++] = row;
    }
    *rows_count = kept;
done:
    return st;
}

uint32_t copy_screen_source(const CopyScreen *screen, uint32_t row)
{
    return screen->sources[row];
}

Status copy_screen_fill(CopyScreen *screen, Scope *scope, Batch *rows, uint32_t first,
                        uint32_t count)
{
    Status st = OK;
    const CopyRows *in = &screen->in;
    Vector result;

    for (uint32_t row = first; row < first + count; row++) {
        for (uint32_t i = 0; i < in->columns_count; i++) {
            if (!screen->is_default[(size_t)i * in->stride + row])
                continue;
            Vector *column = &rows->columns[in->column_at[i]];
            scope_reset(screen->scratch);
            TRY(exec_eval(screen->ctx, screen->scratch, screen->defaults[i], in->env,
                          &(Batch){.rows_count = 1}, &result));
            Datum value = datum_from_vector(&result, 0);
            value = datum_copy(scope, &value);
            bitmap_set(vector_make_validity(column, scope, rows->rows_count), row);
            vector_put_datum(column, scope, row, rows->rows_count, &value);
        }
    }
done:
    return st;
}

void copy_screen_report(const CopyScreen *screen)
{
    if (screen->skipped > 0 && screen->in.options->log != COPY_LOG_SILENT)
        screen->in.notices.send(screen->in.notices.arg,
                                scope_printf(screen->scratch,
                                             "%llu %s skipped due to data type incompatibility",
                                             (unsigned long long)screen->skipped,
                                             screen->skipped == 1 ? "row was" : "rows were"));
}
