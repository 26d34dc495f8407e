// SPDX-License-Identifier: Apache-2.0
//
// Converts a reader's rows of text to vectors, and leaves out the bad ones if the source asks for
// that. It then converts every column, so that the rows do not depend on which ones a query uses.
// See foreign.h.
#include "foreign/foreign.h"
#include "storage/parquet/partition.h"

#define BATCH_BYTES_MAX ((size_t)4 << 20)

typedef struct TextRow {
    uint64_t line;
    Str text; /* only if rejected rows are kept */
    bool is_rejected;
} TextRow;

typedef struct TextBatch {
    Scope *scope;
    uint32_t count, capacity;
    TextRow *rows;
    Str *texts; /* by column, then row */
    bool has_rejected, is_last;
} TextBatch;

static Status path_value(Ctx *ctx, Scope *scope, const ForeignScan *scan, uint32_t at, Datum *out)
{
    const ForeignSource *source = scan->source;
    const ForeignColumn *column = &source->columns.data[at];

    if (source->has_filename && at + 1 == source->columns.count)
        return parquet_set_path(ctx, scan->file, out);
    return partition_value(ctx, scope, scan->file,
                           &(ParquetColumn){.name = column->name, .type = column->type},
                           source->unites_names, out);
}

Status foreign_start(Ctx *ctx, Scope *scope, ForeignScan *scan, const uint32_t *wanted_at,
                     uint32_t wanted_count)
{
    Status st = OK;
    const ForeignSource *source = scan->source;
    uint32_t stored = foreign_stored_count(source);
    uint32_t *column_at = scope_new_array(scope, uint32_t, stored + wanted_count + 1);

    scan->column_at = column_at;
    scan->outputs = scope_new_array(scope, ForeignOutput, wanted_count + 1);
    scan->outputs_count = wanted_count;
    for (; source->skips_errors && scan->columns_count < stored; scan->columns_count++)
        column_at[scan->columns_count] = scan->columns_count;
    for (uint32_t i = 0; i < wanted_count; i++) {
        ForeignOutput *output = &scan->outputs[i];

        output->is_constant = wanted_at[i] >= stored;
        if (output->is_constant) {
            TRY(path_value(ctx, scope, scan, wanted_at[i], &output->constant));
        } else {
            output->slot = source->skips_errors ? wanted_at[i] : scan->columns_count++;
            column_at[output->slot] = wanted_at[i];
        }
    }
    TRY(source->reader->start(ctx, scope, scan));
done:
    return st;
}

/* Swallows the error about a row, or gives it its place. */
static Status reject(Ctx *ctx, const ForeignScan *scan, const TextRow *row, ForeignFault fault)
{
    Status st = ctx->error.status;
    const ForeignSource *source = scan->source;
    Str name = fault.column ? source->columns.data[fault.column - 1].name : (Str){0};
    const char *label = name.ptr ? ", column " : "";
    Ctx cause;

    if (source->skips_errors && fault.type && error_blames_value(st)) {
        ctx_init(&cause);
        error_adopt(&cause, ctx);
        error_clear(ctx);
        Reject rejected = {
            str_from(scan->file->path),   row->line, fault.column, name, fault.type, row->text,
            str_from(cause.error.message)};
        st = scan->rejects.rejects ? rejects_add(ctx, &scan->rejects, &rejected) : OK;
        ctx_free(&cause);
        return st;
    }
    if (scan->file)
        error_where(ctx, "file \"%s\", line %llu%s%.*s", scan->file->path,
                    (unsigned long long)row->line, label, (int)name.len, name.ptr ? name.ptr : "");
    else if (name.ptr)
        error_where(ctx, "remote row %llu, column %.*s", (unsigned long long)row->line,
                    (int)name.len, name.ptr);
    return st;
}

static Status apply_patterns(Ctx *ctx, Scope *scope, ForeignScan *scan, Str *values)
{
    char text[DATE_TEXT_BYTES];

    for (uint32_t i = 0; i < scan->columns_count; i++) {
        const DatePattern *pattern = scan->source->columns.data[scan->column_at[i]].pattern;

        if (pattern == NULL || values[i].ptr == NULL)
            continue;
        if (!date_pattern_read(pattern, values[i], text)) {
            scan->fault = (ForeignFault){FAULT_CAST, scan->column_at[i] + 1};
            return error_raise(ctx, E_INVALID_DATETIME,
                               "value \"%.*s\" does not match the format \"%s\"",
                               (int)values[i].len, values[i].ptr, pattern->text);
        }
        values[i] = str_copy(scope, str_from(text));
    }
    return OK;
}

static Status gather(Ctx *ctx, ForeignScan *scan, TextBatch *batch)
{
    Status st = OK;
    const ForeignSource *source = scan->source;
    Str *values = scope_new_array(batch->scope, Str, scan->columns_count + 1);
    size_t bytes = 0;

    for (uint32_t tried = 0; tried < batch->capacity && bytes < BATCH_BYTES_MAX; tried++) {
        bool found = false;

        scan->fault = (ForeignFault){0};
        st = source->reader->next(ctx, batch->scope, scan, values, &found);
        if (st == OK && found && (source->date_pattern || source->timestamp_pattern))
            st = apply_patterns(ctx, batch->scope, scan, values);
        TextRow row = {.line = scan->line, .text = scan->row_text};
        if (st != OK) {
            TRY(reject(ctx, scan, &row, scan->fault));
            bytes += row.text.len;
            continue;
        }
        batch->is_last = !found;
        if (batch->is_last)
            break;
        row.text = scan->rejects.rejects ? str_copy(batch->scope, row.text) : (Str){0};
        for (size_t i = 0; i < scan->columns_count; i++) {
            batch->texts[i * batch->capacity + batch->count] = values[i];
            bytes += values[i].len;
        }
        batch->rows[batch->count++] = row;
    }
done:
    return st;
}

/* *out is complete only if no row of the batch is rejected. */
static Status convert_column(Ctx *ctx, const ForeignScan *scan, TextBatch *batch, uint32_t slot,
                             Vector *out)
{
    Status st = OK;
    uint32_t at = scan->column_at[slot];
    SqlType type = scan->source->columns.data[at].type;
    const Str *texts = batch->texts + (size_t)slot * batch->capacity;
    uint32_t bad = 0;
    Datum value;

    st = type_input_vector(ctx, batch->scope, type, texts, batch->count, &scan->io, out, &bad);
    for (uint32_t row = bad, end = st == OK ? 0 : batch->count; row < end; row++) {
        TextRow *from = &batch->rows[row];

        if (row > bad && texts[row].ptr)
            st = type_input(ctx, batch->scope, type, texts[row], &scan->io, &value);
        if (st == OK)
            continue;
        if (from->is_rejected && error_blames_value(st)) {
            error_clear(ctx);
            st = OK;
            continue;
        }
        TRY(reject(ctx, scan, from, (ForeignFault){FAULT_CAST, at + 1}));
        batch->has_rejected = from->is_rejected = true;
    }
done:
    return st;
}

static void remove_rejected(const ForeignScan *scan, TextBatch *batch)
{
    uint32_t kept = 0;

    for (uint32_t row = 0; row < batch->count; row++) {
        if (batch->rows[row].is_rejected)
            continue;
        for (size_t i = 0; i < scan->columns_count; i++)
            batch->texts[i * batch->capacity + kept] = batch->texts[i * batch->capacity + row];
        batch->rows[kept++] = batch->rows[row];
    }
    batch->count = kept;
}

static Status read_batch(Ctx *ctx, ForeignScan *scan, TextBatch *batch, Vector *converted)
{
    Status st = OK;
    size_t count = scan->columns_count;

    TRY(ctx_check_cancel(ctx));
    batch->capacity = (uint32_t)MIN(BATCH_ROWS_MAX, BATCH_BYTES_MAX / sizeof(Str) / (count + 1));
    batch->rows = scope_new_array(batch->scope, TextRow, batch->capacity);
    TRY(scope_alloc_data(ctx, batch->scope, (count + 1) * batch->capacity * sizeof(Str),
                         (void **)&batch->texts));
    TRY(gather(ctx, scan, batch));
    do {
        batch->has_rejected = false;
        for (uint32_t i = 0; i < count && batch->count; i++)
            TRY(convert_column(ctx, scan, batch, i, &converted[i]));
        if (batch->has_rejected)
            remove_rejected(scan, batch);
    } while (batch->has_rejected);
done:
    return st;
}

Status foreign_read(Ctx *ctx, Scope *scope, ForeignScan *scan, Batch *out)
{
    Status st = OK;
    Vector *converted = scope_new_array(scope, Vector, scan->columns_count + 1);
    Scope *rows_scope = scope_open(scope, "rows of text");
    TextBatch batch;

    do { /* an empty batch would end the scan */
        scope_reset(rows_scope);
        batch = (TextBatch){.scope = rows_scope};
        TRY(read_batch(ctx, scan, &batch, converted));
    } while (batch.count == 0 && !batch.is_last);
    *out = (Batch){batch.count, scan->outputs_count,
                   scope_new_array(scope, Vector, scan->outputs_count + 1)};
    for (uint32_t i = 0; i < scan->outputs_count; i++) {
        const ForeignOutput *output = &scan->outputs[i];

        if (output->is_constant)
            datum_to_vector(&output->constant, scope, &out->columns[i]);
        else
            out->columns[i] = converted[output->slot];
    }
done:
    return st;
}
