// SPDX-License-Identifier: Apache-2.0
//
// COPY with Parquet files. Out: the result's columns make the file's schema. In: the statement
// becomes INSERT … SELECT from the file, so casts, defaults, checks and locks are those of INSERT.
// Called by session_copy.c.
#include "copy/copy_parquet.h"

#include "foreign/foreign.h"
#include "sql/deparse.h"
#include "sql/ident.h"
#include "storage/parquet/set.h"
#include "types/cast.h"
#include "types/export.h"

static bool has_name(const ParquetColumn *columns, uint32_t count, Str name)
{
    for (uint32_t i = 0; i < count; i++) {
        if (str_equal(columns[i].name, name))
            return true;
    }
    return false;
}

Status copy_parquet_writer(Ctx *ctx, Scope *scope, File *file, const CopyOptions *options,
                           const CopyFields *fields, ParquetWriter **out)
{
    uint32_t count = fields->count;
    ParquetColumn *columns = scope_new_array(scope, ParquetColumn, count + 1);

    for (uint32_t i = 0; i < count; i++) {
        Str own = fields->data[i].name, name = own;
        for (uint32_t number = 1; has_name(columns, i, name); number++)
            name = str_from(scope_printf(scope, "%.*s_%u", (int)own.len, own.ptr, number));
        columns[i] = (ParquetColumn){.name = name,
                                     .type = type_exported(fields->data[i].type),
                                     .field_id = PARQUET_NO_FIELD_ID};
    }
    ParquetWriterOptions writer = {.columns = columns,
                                   .columns_count = count,
                                   .compression = options->compression,
                                   .level = options->compression_level,
                                   .group_rows = options->group_rows};
    return parquet_writer_open(ctx, scope, file, &writer, out);
}

Status copy_parquet_write(Ctx *ctx, ParquetWriter *writer, const Batch *rows,
                          const TypeIoContext *io)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "exported rows");
    Batch exported = *rows;

    exported.columns = scope_new_array(scope, Vector, rows->columns_count + 1);
    for (uint32_t i = 0; i < rows->columns_count; i++) {
        const Vector *v = &rows->columns[i];
        exported.columns[i] = *v;
        if (type_leaves_as_name(v->type.oid))
            TRY(cast_vector(ctx, scope, v, rows->rows_count, type_exported(v->type), true, io,
                            &exported.columns[i]));
    }
    TRY(parquet_writer_write(ctx, writer, &exported));
done:
    scope_close(scope);
    return st;
}

/* The file's columns under the names that read_parquet gives them. */
static void label_columns(Scope *scope, ParquetSet *file)
{
    uint32_t count = file->columns_count;
    ForeignColumn *named = scope_new_array(scope, ForeignColumn, count + 1);
    ParquetColumn *columns = scope_new_array(scope, ParquetColumn, count + 1);

    for (uint32_t i = 0; i < count; i++)
        named[i].name = file->columns[i].name;
    const Str *labels = foreign_labels(scope, named, count);
    for (uint32_t i = 0; i < count; i++) {
        columns[i] = file->columns[i];
        columns[i].name = labels[i];
    }
    file->columns = columns;
}

/* An exact match is preferred to one that ignores case. */
static uint32_t find_column(const ParquetSet *file, Str name)
{
    uint32_t found = file->columns_count;

    for (uint32_t i = 0; i < file->columns_count; i++) {
        Str label = file->columns[i].name;
        if (str_equal(label, name))
            return i;
        if (found == file->columns_count && str_equal_nocase(label, name))
            found = i;
    }
    return found;
}

/* The file's column for each of the table's, into at[]. */
static Status match_columns(Ctx *ctx, const ParquetSet *file, Str path, const Str *names,
                            uint32_t count, uint32_t *at)
{
    uint32_t found = 0, moved = 0;

    for (uint32_t i = 0; i < count; i++) {
        at[i] = find_column(file, names[i]);
        found += at[i] < file->columns_count;
        moved += at[i] < file->columns_count && at[i] != i;
    }
    if (found == count)
        return OK;
    if (file->stored_count == count && moved == 0) {
        for (uint32_t i = 0; i < count; i++)
            at[i] = i;
        return OK;
    }
    uint32_t missing = 0;
    while (at[missing] < file->columns_count)
        missing++;
    Status st = error_raise(ctx, E_BAD_COPY_FORMAT, "file \"%.*s\" has no column \"%.*s\"",
                            (int)path.len, path.ptr, (int)names[missing].len, names[missing].ptr);
    error_hint(ctx, "Name the columns to copy, or use INSERT … SELECT … FROM read_parquet().");
    return st;
}

/* A stored column may be left out if the table has it too: then it is generated, or the column list
   omits it. */
static Status check_unused_columns(Ctx *ctx, Scope *scope, const ParquetSet *file, Str path,
                                   const CopyTarget *target, const uint32_t *at)
{
    bool *is_known = scope_new_array(scope, bool, file->columns_count + 1);

    for (uint32_t i = 0; i < target->count; i++)
        is_known[at[i]] = true;
    for (uint32_t i = 0; i < target->table->columns_count; i++)
        is_known[find_column(file, target->table->columns[i].name)] = true;
    for (uint32_t i = 0; i < file->stored_count; i++) {
        Str name = file->columns[i].name;
        if (is_known[i])
            continue;
        error_raise(ctx, E_BAD_COPY_FORMAT,
                    "file \"%.*s\" has column \"%.*s\", which the table lacks", (int)path.len,
                    path.ptr, (int)name.len, name.ptr);
        error_hint(ctx, "To leave it out, use INSERT … SELECT … FROM read_parquet().");
        return E_BAD_COPY_FORMAT;
    }
    return OK;
}

static void append_list(StrBuf *out, const Str *names, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (i)
            strbuf_append_c(out, ", ");
        sql_quote_identifier(out, names[i]);
    }
}

/* Without a modifier: the assignment applies it, and raises errors that a cast would not. */
static void append_type(StrBuf *out, const Catalog *catalog, Oid type)
{
    Oid element = type_info(type)->category == 'A' ? type_info(type)->element : OID_INVALID;
    const Object *object = catalog_by_oid(catalog, element ? element : type);

    if (!object) {
        strbuf_printf(out, "pg_catalog.\"%s\"", type_info(type)->name);
        return;
    }
    sql_quote_identifier(out, catalog_by_oid(catalog, object->schema)->name);
    strbuf_append_char(out, '.');
    sql_quote_identifier(out, object->name);
    strbuf_append_c(out, element ? "[]" : "");
}

/* Strings go through the target's input function, as in the text formats. */
static void append_value(StrBuf *out, const Catalog *catalog, const ParquetColumn *column,
                         Oid target)
{
    Oid source = column->type.oid;
    bool is_string = source == OID_TEXT || source == OID_VARCHAR || source == OID_TEXT_ARRAY;

    if (column->untyped) {
        strbuf_append_c(out, "NULL");
        return;
    }
    sql_quote_identifier(out, column->name);
    if (is_string && cast_find(source, target, CAST_ASSIGNMENT) == CAST_NONE) {
        strbuf_append_c(out, "::");
        append_type(out, catalog, target);
    }
}

Status copy_parquet_source(Ctx *ctx, Scope *scope, Str path, const CopyTarget *target, StrBuf *out)
{
    Status st = OK;
    const Column *columns = target->table->columns;
    uint32_t count = target->count;
    ParquetSetOptions options = {.patterns = &path,
                                 .patterns_count = 1,
                                 .open_file = target->upload,
                                 .hive_partitioning = true};
    Str *names = scope_new_array(scope, Str, count + 1);
    uint32_t *at = scope_new_array(scope, uint32_t, count + 1);
    ParquetSet *file;

    for (uint32_t i = 0; i < count; i++)
        names[i] = columns[target->column_at[i]].name;
    TRY(parquet_set_describe(ctx, scope, &options, &file));
    label_columns(scope, file);
    TRY(match_columns(ctx, file, path, names, count, at));
    TRY(check_unused_columns(ctx, scope, file, path, target, at));
    strbuf_append_c(out, " (");
    append_list(out, names, count);
    strbuf_append_c(out, ") OVERRIDING SYSTEM VALUE SELECT ");
    for (uint32_t i = 0; i < count; i++) {
        strbuf_append_c(out, i ? ", " : "");
        append_value(out, target->catalog, &file->columns[at[i]],
                     columns[target->column_at[i]].type.oid);
    }
    strbuf_append_c(out, " FROM read_parquet(");
    if (target->upload == NULL) /* else the binder finds it in the ForeignSession */
        sql_quote_literal(out, path);
    strbuf_append_char(out, ')');
done:
    return st;
}
