// SPDX-License-Identifier: Apache-2.0
//
// Merges the schemas of a set's files when a query is planned, and maps its columns to each file
// when the query runs. The files may have changed in between.
#include "os/store/external.h"
#include "storage/parquet/partition.h"
#include "types/cast.h"

Status parquet_set_files(Ctx *ctx, Scope *scope, const ParquetSet *set, GlobMatches *out)
{
    Status st = OK;

    *out = (GlobMatches){0};
    if (set->options.open_file) {
        array_push(
            scope, out,
            (GlobMatch){.path = set->options.open_file->path, .file = set->options.open_file});
        return OK;
    }
    for (uint32_t i = 0; i < set->options.patterns_count; i++)
        TRY(external_expand(ctx, scope, str_to_c(scope, set->options.patterns[i]), out));
done:
    return st;
}

static SqlType as_decimal(SqlType type)
{
    switch (type.oid) {
    case OID_INT2: return type_numeric(5, 0);
    case OID_INT4: return type_numeric(10, 0);
    case OID_INT8: return type_numeric(19, 0);
    default: return type;
    }
}

static SqlType common_decimal(SqlType a, SqlType b)
{
    if (a.typmod < 0 || b.typmod < 0)
        return sql_type(OID_NUMERIC);
    int scale = MAX(type_numeric_scale(a), type_numeric_scale(b));
    int precision = scale + MAX(type_numeric_precision(a) - type_numeric_scale(a),
                                type_numeric_precision(b) - type_numeric_scale(b));
    return precision > NUMERIC_PRECISION_MAX ? sql_type(OID_NUMERIC)
                                             : type_numeric(precision, scale);
}

/* The type that both are implicitly cast to; OID_INVALID if there is none. */
static SqlType common_type(SqlType a, SqlType b)
{
    if (type_equal(a, b))
        return a;
    if (!a.oid || !b.oid || type_info(a.oid)->category != type_info(b.oid)->category)
        return sql_type(OID_INVALID);
    if (type_info(a.oid)->category == 'S')
        return sql_type(OID_TEXT);
    Oid wider = cast_find(b.oid, a.oid, CAST_IMPLICIT) != CAST_NONE ? a.oid : b.oid;
    if (cast_find(a.oid, wider, CAST_IMPLICIT) == CAST_NONE)
        return sql_type(OID_INVALID);
    if (wider == OID_NUMERIC)
        return common_decimal(as_decimal(a), as_decimal(b));
    return sql_type(wider == OID_FLOAT4 ? OID_FLOAT8 : wider);
}

/* Tries `expected` first, because names may repeat. Returns `count` if there is no such column. */
static uint32_t find_column(const ParquetColumn *columns, uint32_t count, Str name,
                            uint32_t expected)
{
    uint32_t at = 0;

    if (expected < count && str_equal(columns[expected].name, name))
        return expected;
    while (at < count && !str_equal(columns[at].name, name))
        at++;
    return at;
}

static void add_column(Scope *scope, ParquetColumns *columns, ParquetColumn column)
{
    column.name = str_copy(scope, column.name);
    array_push(scope, columns, column);
}

/* A conflict keeps the earlier type, and fails only the queries that use the column. */
static void widen(ParquetColumn *column, const ParquetColumn *other)
{
    SqlType type = column->untyped ? other->type : common_type(column->type, other->type);

    if (other->untyped || type.oid == OID_INVALID)
        return;
    column->type = type;
    column->untyped = false;
}

typedef struct Merge {
    Scope *scope;
    ParquetSet *set;
    GlobMatches files;
    ParquetColumns columns;
    ARRAY(ParquetSummary) summaries;
} Merge;

/* Files often have rows of their own days or keys: one file's bounds are not those of several. */
static void summarise(Merge *merge, const ParquetFile *file, uint32_t column)
{
    ParquetSummary summary = parquet_summarise(file, column);

    summary.has_bounds &= merge->files.count == 1;
    if (summary.distinct > (double)parquet_info(file)->rows_count / 2)
        summary.distinct *= merge->files.count;
    array_push(merge->scope, &merge->summaries, summary);
}

static Status merge_file(Ctx *ctx, Merge *merge, uint32_t number)
{
    Status st = OK;
    Scope *scratch = scope_open(merge->scope, "parquet footer");
    uint32_t known = merge->columns.count;
    File *from = NULL;
    ParquetFile *file;

    TRY(ctx_check_cancel(ctx));
    TRY(external_open(ctx, &merge->files.data[number], &from));
    TRY(parquet_open(ctx, scratch, from, 0, &file));
    const ParquetInfo *info = parquet_info(file);
    merge->set->rows_estimate += (double)info->rows_count;
    for (uint32_t i = 0; i < info->columns_count; i++) {
        uint32_t at = find_column(merge->columns.data, known, info->columns[i].name, i);
        if (at < known) {
            widen(&merge->columns.data[at], &info->columns[i]);
        } else {
            add_column(merge->scope, &merge->columns, info->columns[i]);
            summarise(merge, file, i);
        }
    }
done:
    scope_close(scratch);
    file_close(from);
    return st;
}

/* A stored column hides a key of the same name. */
static void merge_partition_keys(Merge *merge, Scope *scratch)
{
    ParquetColumns keys = partition_columns(scratch, &merge->files);
    ParquetColumns *columns = &merge->columns;
    ParquetSummary summary = {.distinct = merge->files.count};

    for (uint32_t i = 0; i < keys.count; i++) {
        if (find_column(columns->data, columns->count, keys.data[i].name, 0) < columns->count)
            continue;
        add_column(merge->scope, columns, keys.data[i]);
        array_push(merge->scope, &merge->summaries, summary);
    }
}

Status parquet_set_describe(Ctx *ctx, Scope *scope, const ParquetSetOptions *options,
                            ParquetSet **out)
{
    Status st = OK;
    Scope *scratch = scope_open(scope, "parquet files");
    ParquetSet *set = scope_new(scope, ParquetSet);
    Str *patterns = scope_new_array(scope, Str, options->patterns_count);
    Merge merge = {.scope = scope, .set = set};

    for (uint32_t i = 0; i < options->patterns_count; i++)
        patterns[i] = str_copy(scope, options->patterns[i]);
    set->options = *options;
    set->options.patterns = patterns;
    TRY(parquet_set_files(ctx, scratch, set, &merge.files));
    for (uint32_t i = 0; i < merge.files.count; i++)
        TRY(merge_file(ctx, &merge, i));
    set->stored_count = merge.columns.count;
    if (options->hive_partitioning)
        merge_partition_keys(&merge, scratch);
    set->columns = merge.columns.data;
    set->columns_count = merge.columns.count;
    array_push(scope, &merge.summaries, (ParquetSummary){.distinct = merge.files.count});
    set->summaries = merge.summaries.data;
    *out = set;
done:
    scope_close(scratch);
    return st;
}

static const char *type_name(Scope *scope, SqlType type)
{
    return type.oid ? type_format(scope, type) : "(unsupported)";
}

Status parquet_set_path(Ctx *ctx, const GlobMatch *file, Datum *out)
{
    *out = datum_string(OID_TEXT, str_from(file->path));
    return type_check_utf8(ctx, str_from(file->path));
}

Status parquet_set_source(Ctx *ctx, Scope *scope, const ParquetSet *set,
                          const ParquetMember *member, uint32_t column, ParquetSource *out)
{
    Status st = OK;
    const ParquetInfo *info = parquet_info(member->file);
    const ParquetColumn *wanted = &set->columns[column];
    uint32_t at = find_column(info->columns, info->columns_count, wanted->name, column);
    const ParquetColumn *stored = at < info->columns_count ? &info->columns[at] : NULL;

    *out = (ParquetSource){PARQUET_CONSTANT, at, datum_null(wanted->type)};
    if (column >= set->stored_count)
        return partition_value(ctx, scope, &member->match, wanted, set->options.union_by_name,
                               &out->constant);
    if (stored ? stored->untyped : set->options.union_by_name)
        return OK;
    if (!stored) {
        st = error_raise(ctx, E_UNDEFINED_COLUMN,
                         "file \"%s\" has no column \"%.*s\", which other files have",
                         member->match.path, (int)wanted->name.len, wanted->name.ptr);
        error_hint(ctx, "Use union_by_name => true to read missing columns as NULL.");
    } else if (type_equal(stored->type, wanted->type)) {
        out->kind = PARQUET_STORED;
    } else if (wanted->type.oid &&
               type_equal(common_type(wanted->type, stored->type), wanted->type)) {
        out->kind = PARQUET_WIDENED;
    } else {
        st =
            error_raise(ctx, E_DATATYPE_MISMATCH,
                        "column \"%.*s\" of file \"%s\" has type %s, but %s in the files before it",
                        (int)wanted->name.len, wanted->name.ptr, member->match.path,
                        type_name(scope, stored->type), type_name(scope, wanted->type));
        error_hint(ctx, "Read the files one by one, and cast the column.");
    }
    return st;
}
