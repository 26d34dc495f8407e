// SPDX-License-Identifier: Apache-2.0
//
// Data files are written losslessly, like column files, so that a field has one form in all of a
// table's files. See draft.h.
#include "features/iceberg/draft.h"

#include "catalog/iceberg/option.h"
#include "features/iceberg/format/bounds.h"
#include "features/iceberg/format/manifest.h"
#include "os/clock.h"
#include "os/random.h"
#include "types/datetime.h"
#include "types/decimal/scaled.h"

#define UPLOAD_BYTES ((size_t)4 << 20)

static void close_file(void *file)
{
    file_close(file);
}

Status draft_temp_file(Ctx *ctx, Scope *scope, const DraftTarget *target, File **out)
{
    Status st = OK;
    unsigned long long unique;

    TRY(random_entropy(ctx, &unique, sizeof unique));
    const char *path = scope_printf(scope, "%s/iceberg-%llx", target->temp_dir, unique);
    TRY(files_make_dir(ctx, files_os(), target->temp_dir));
    TRY(file_open(ctx, files_os(), path, FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE, out));
    scope_defer(scope, close_file, *out);
    TRY(files_unlink(ctx, files_os(), path));
done:
    return st;
}

/* Close out->scope after an error too. */
static Status open_draft(Ctx *ctx, const DraftTarget *target, ParquetWriterOptions options,
                         Draft *out)
{
    Status st = OK;

    *out = (Draft){.target = target, .scope = scope_open(NULL, "Iceberg file")};
    scope_set_pool(out->scope, target->pool);
    TRY(draft_temp_file(ctx, out->scope, target, &out->file));
    options.compression = COMPRESSION_ZSTD;
    options.lossless = true;
    TRY(parquet_writer_open(ctx, out->scope, out->file, &options, &out->writer));
    parquet_writer_suit_iceberg(out->writer);
done:
    return st;
}

static Status upload(Ctx *ctx, Draft *self, PublishedFile *out)
{
    Status st = OK;
    Store *store = self->target->store;
    const char *key = place_file_key(self->scope, self->target->place, &out->name);
    void *buffer;

    TRY(parquet_writer_finish(ctx, self->writer, &out->bytes));
    TRY(scope_alloc_data(ctx, self->scope, MIN(out->bytes, UPLOAD_BYTES), &buffer));
    for (uint64_t at = 0; at < out->bytes; at += UPLOAD_BYTES) {
        size_t bytes = MIN(out->bytes - at, UPLOAD_BYTES);
        TRY(ctx_check_cancel(ctx));
        TRY(file_read(ctx, self->file, buffer, bytes, at));
        TRY(store->ops->put(ctx, store, key, str_make(buffer, bytes), at + bytes == out->bytes));
    }
done:
    if (st != OK)
        store->ops->discard(store);
    return st;
}

Status draft_put(Ctx *ctx, Store *store, const char *key, Str bytes)
{
    Status st = store->ops->put(ctx, store, key, bytes, true);

    if (st != OK)
        store->ops->discard(store);
    return st;
}

// --- data files ---------------------------------------------------------------------------------

Str draft_bounds(const DraftTarget *target, const ParquetFile *file)
{
    StrBuf bounds = {0};

    for (uint32_t i = 0; i < target->source->schema.fields.count; i++)
        bounds_put_from_file(&bounds, file, target->source->schema.fields.data[i].id);
    Str copy = bounds.len ? str_copy(target->scope, strbuf_str(&bounds)) : STR("");
    strbuf_free(&bounds);
    return copy;
}

Status draft_open(Ctx *ctx, const DraftTarget *target, const SourceLeaf *leaf, RosFile *original,
                  Draft *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "Iceberg columns");
    uint32_t count = target->source->schema.fields.count;
    ParquetColumn *columns = scope_new_array(scope, ParquetColumn, count);
    ParquetFile *parquet = NULL;

    *out = (Draft){0};
    if (original)
        TRY(ros_file_parquet(ctx, original, &parquet));
    for (uint32_t i = 0; i < count; i++) {
        const PublishedField *field = &target->source->schema.fields.data[i];
        const RowColumn *column = source_column(leaf, i);
        uint32_t at = original ? ros_file_column(original, column->column_id) : UINT32_MAX;
        columns[i] =
            (ParquetColumn){.name = field->name,
                            .type = source_published_type(column),
                            .field_id = (int32_t)field->id,
                            .bloom = at != UINT32_MAX && parquet_has_bloom(parquet, 0, at)};
    }
    TRY(open_draft(ctx, target, (ParquetWriterOptions){.columns = columns, .columns_count = count},
                   out));
done:
    scope_close(scope);
    return st;
}

Status draft_finish(Ctx *ctx, Draft *self, PublishedFile *out)
{
    Status st = OK;
    ParquetFile *written;

    TRY(upload(ctx, self, out));
    TRY(parquet_open(ctx, self->scope, self->file, PARQUET_TRUST_TEXTS, &written));
    out->rows = parquet_info(written)->rows_count;
    out->bounds = draft_bounds(self->target, written);
done:
    return st;
}

bool draft_checks_type(SqlType type)
{
    return type.oid == OID_DATE || type.oid == OID_TIMESTAMP || type.oid == OID_TIMESTAMPTZ ||
           (type_is_scaled(type) && parquet_portable_type(type).oid == OID_NUMERIC);
}

/* Iceberg counts from 1970, which leaves no room for the last years of SQL's timestamps. */
bool draft_admits(const Source *source, const Datum *value)
{
    if (value->is_null || !draft_checks_type(value->type))
        return true;
    if (value->type.oid == OID_NUMERIC)
        return scaled_of_datum(value) != SCALED_NAN;
    bool is_date = value->type.oid == OID_DATE;
    if (is_date ? value->int32 == DATE_INFINITY || value->int32 == DATE_NEG_INFINITY
                : value->int64 == TIMESTAMP_INFINITY || value->int64 == TIMESTAMP_NEG_INFINITY)
        return source->clamps_infinity;
    return is_date || value->int64 < INT64_MAX - EPOCH_2000_US;
}

static Status check_values(Ctx *ctx, const Source *source, uint32_t field, const Vector *v,
                           uint32_t rows)
{
    Str name = source->schema.fields.data[field].name;

    if (!draft_checks_type(v->type))
        return OK;
    if (v->type.oid == OID_NUMERIC)
        return !scaled_has_nan(v, rows)
                   ? OK
                   : error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                                 "column \"%.*s\" has NaN, which Iceberg's decimals cannot hold",
                                 (int)name.len, name.ptr);
    for (uint32_t row = 0; row < rows; row++) {
        Datum value = datum_from_vector(v, row);

        if (!draft_admits(source, &value))
            return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                               "column \"%.*s\" has a time that Iceberg cannot hold; the "
                               "option " ICEBERG_CLAMPS_OPTION
                               " publishes infinite ones as extreme values",
                               (int)name.len, name.ptr);
    }
    return OK;
}

static Status print_values(Ctx *ctx, Scope *scope, const Source *source, uint32_t rows, Vector *v)
{
    Status st = OK;
    const Vector values = *v;
    StrBuf text = {0};

    vector_init_flat(v, scope, sql_type(OID_TEXT), rows);
    uint64_t *validity = vector_make_validity(v, scope, rows);
    for (uint32_t row = 0; row < rows; row++) {
        StrView *view = &vector_flat(v, StrView)[row];

        strbuf_clear(&text);
        if (vector_is_null(&values, row))
            bitmap_clear(validity, row);
        else
            type_output(&text, values.type, &values, row, &source->io);
        *view = strview_make(strbuf_c(&text), text.len);
        TRY(value_own(ctx, scope, PHYS_STRING, view));
    }
done:
    strbuf_free(&text);
    return st;
}

/* `dead` may be NULL; `first` is the batch's position in it. */
static Status write_batch(Ctx *ctx, Draft *self, const Batch *batch, const uint64_t *dead,
                          uint32_t first)
{
    Status st = OK;
    Scope *scope = scope_open(self->scope, "batch");
    const Source *source = self->target->source;
    uint32_t rows = batch->rows_count;
    Batch published = *batch;

    published.columns = scope_new_array(scope, Vector, batch->columns_count);
    for (uint32_t i = 0; i < batch->columns_count; i++) {
        Vector *v = &published.columns[i];

        *v = batch->columns[i];
        if (dead) { /* ICEBERG-7 */
            TRY(vector_copy_flat(ctx, scope, &batch->columns[i], rows, false, v));
            uint64_t *validity = vector_make_validity(v, scope, rows);
            for (uint32_t row = 0; row < rows; row++) {
                if (bitmap_get(dead, first + row))
                    bitmap_clear(validity, row);
            }
        }
        TRY(check_values(ctx, source, i, v, rows));
        if (parquet_portable_type(v->type).oid == OID_INVALID)
            TRY(print_values(ctx, scope, source, rows, v));
    }
    TRY(parquet_writer_write(ctx, self->writer, &published));
done:
    scope_close(scope);
    return st;
}

static Status copy_group(Ctx *ctx, Draft *self, const SourceLeaf *leaf, const LiveFile *live,
                         uint32_t group)
{
    Status st = OK;
    RosFile *file = live->file;
    uint32_t end = file->groups[group].first_row + file->groups[group].rows_count;
    Scope *scope = scope_open(self->scope, "row group");
    uint32_t count = self->target->source->schema.fields.count;
    ParquetCursor **cursors = scope_new_array(scope, ParquetCursor *, count);
    Batch batch = {.columns_count = count, .columns = scope_new_array(scope, Vector, count)};
    ParquetFile *parquet;

    TRY(ros_file_parquet(ctx, file, &parquet));
    for (uint32_t i = 0; i < count; i++) {
        const RowColumn *column = source_column(leaf, i);
        uint32_t at = ros_file_column(file, column->column_id);
        Datum missing = column->missing;
        missing.type = column->type;
        if (at == UINT32_MAX)
            datum_to_vector(&missing, scope, &batch.columns[i]);
        else
            TRY(parquet_cursor_open(ctx, scope, parquet, group, at, &cursors[i]));
    }
    for (uint32_t left = file->groups[group].rows_count; left; left -= batch.rows_count) {
        TRY(ctx_check_cancel(ctx));
        batch.rows_count = MIN(left, BATCH_ROWS_MAX);
        for (uint32_t i = 0; i < count; i++) {
            if (cursors[i])
                TRY(parquet_cursor_read(ctx, cursors[i], batch.rows_count, &batch.columns[i]));
            batch.columns[i].type = source_column(leaf, i)->type;
            ASSERT(batch.columns[i].phys == type_phys(batch.columns[i].type)); /* ROW-1 */
        }
        TRY(write_batch(ctx, self, &batch, live->dead, end - left));
    }
    TRY(parquet_writer_end_group(ctx, self->writer));
done:
    scope_close(scope);
    return st;
}

Status draft_rewrite(Ctx *ctx, const DraftTarget *target, const SourceLeaf *leaf,
                     const LiveFile *live, PublishedFile *out)
{
    Status st = OK;
    RosFile *file = live->file;
    Draft self;

    TRY(draft_open(ctx, target, leaf, file, &self));
    for (uint32_t group = 0; group < file->groups_count; group++)
        TRY(copy_group(ctx, &self, leaf, live, group));
    TRY(draft_finish(ctx, &self, out));
    ASSERT(out->rows == file->rows_count);
done:
    scope_close(self.scope);
    return st;
}

Status draft_rows(Ctx *ctx, const DraftTarget *target, const SourceLeaf *leaf, Str rows,
                  PublishedFile *out)
{
    Status st = OK;
    ByteReader reader = {.rest = rows};
    Draft self;
    Batch batch;

    TRY(draft_open(ctx, target, leaf, NULL, &self));
    RowCodec *codec = row_codec_new(self.scope, &leaf->table->relation, leaf->positions,
                                    target->source->schema.fields.count);
    RowBuffer *buffer = row_buffer_new(self.scope, codec, BATCH_ROWS_MAX, 0);
    Str *step = scope_new_array(self.scope, Str, BATCH_ROWS_MAX);
    while (reader.rest.len) {
        uint32_t count = 0;
        for (; count < BATCH_ROWS_MAX && reader.rest.len; count++) {
            bytes_take_str(&reader);
            step[count] = bytes_take_str(&reader);
        }
        ASSERT(!reader.bad);
        TRY(ctx_check_cancel(ctx));
        TRY(row_decode_into(ctx, codec, step, count, buffer, &batch));
        TRY(write_batch(ctx, &self, &batch, NULL, 0));
    }
    TRY(draft_finish(ctx, &self, out));
done:
    scope_close(self.scope);
    return st;
}

// --- position deletes ---------------------------------------------------------------------------

Status draft_deletes(Ctx *ctx, const DraftTarget *target, Str uri, const LiveFile *file,
                     PublishedFile *out)
{
    Status st = OK;
    const ParquetColumn columns[] = {
        {STR("file_path"), sql_type(OID_TEXT), FIELD_ID_FILE_PATH, .not_null = true},
        {STR("pos"), sql_type(OID_INT8), FIELD_ID_POSITION, .not_null = true}};
    Datum path = datum_string(OID_TEXT, uri);
    Vector vectors[ARRAY_COUNT(columns)];
    Batch batch = {.columns_count = ARRAY_COUNT(columns), .columns = vectors};
    StrBuf bounds = {0};
    Draft self;

    TRY(open_draft(ctx, target,
                   (ParquetWriterOptions){.columns = columns, .columns_count = batch.columns_count},
                   &self));
    parquet_writer_avoid_prefixes(self.writer); /* PyIceberg reads the paths into a dictionary */
    datum_to_vector(&path, self.scope, &vectors[0]);
    vector_init_flat(&vectors[1], self.scope, columns[1].type, BATCH_ROWS_MAX);
    for (uint32_t row = 0, left = file->dead_count; left; row++) {
        if (!bitmap_get(file->dead, row))
            continue;
        vector_flat(&vectors[1], int64_t)[batch.rows_count++] = row;
        if (--left && batch.rows_count < BATCH_ROWS_MAX)
            continue;
        TRY(ctx_check_cancel(ctx));
        TRY(parquet_writer_write(ctx, self.writer, &batch));
        batch.rows_count = 0;
    }
    TRY(upload(ctx, &self, out));
    /* Equal bounds tell readers which data file it belongs to. */
    bounds_put(&bounds, &(FieldBounds){FIELD_ID_FILE_PATH, 0, true, uri, uri});
    out->bounds = str_copy(target->scope, strbuf_str(&bounds));
    out->rows = file->dead_count;
done:
    strbuf_free(&bounds);
    scope_close(self.scope);
    return st;
}
