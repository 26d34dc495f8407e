// SPDX-License-Identifier: Apache-2.0
//
// Finds a table's field in a file by its id, so that it may have been renamed, moved or promoted to
// a wider type since. Source: the specification's "Column Projection". See scan.h.
#include "foreign/iceberg/table.h"

static bool has_ids(const ParquetFile *footer)
{
    const ParquetInfo *info = parquet_info(footer);

    for (uint32_t i = 0; i < info->columns_count; i++) {
        if (info->columns[i].field_id != PARQUET_NO_FIELD_ID)
            return true;
    }
    return false;
}

Status iceberg_check_file(Ctx *ctx, const IcebergFile *file, const ParquetFile *footer)
{
    const ParquetInfo *info = parquet_info(footer);
    uint64_t rows = 0;

    for (uint32_t i = 0; i < info->groups_count; i++)
        rows += info->groups[i].rows_count;
    if (rows != file->rows_count)
        return error_raise(
            ctx, E_DATA_CORRUPTED, "Iceberg file \"%s\" has %llu rows, but its manifest says %llu",
            file->match.path, (unsigned long long)rows, (unsigned long long)file->rows_count);
    if (!file->table->mapped_names && !has_ids(footer))
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "Iceberg file \"%s\" has no field ids, and its table no name mapping",
                           file->match.path);
    return OK;
}

/* -1 if the file lacks it. */
static int32_t find_column(const IcebergTable *table, const ParquetFile *footer, int32_t field_id)
{
    const ParquetInfo *info = parquet_info(footer);

    if (table->mapped_names == NULL || has_ids(footer))
        return parquet_column_by_id(footer, field_id);
    for (uint32_t i = 0; i < info->columns_count; i++) {
        const int32_t *id = strmap_get(table->mapped_names, info->columns[i].name);
        if (id && *id == field_id)
            return (int32_t)i;
    }
    return -1;
}

static bool is_timestamp(Oid type)
{
    return type == OID_TIMESTAMP || type == OID_TIMESTAMPTZ;
}

/* Whether a cast keeps the value: a promotion that Iceberg allows, or a change of the modifier. */
static bool widens(SqlType from, SqlType to)
{
    switch (to.oid) {
    case OID_INT4: return from.oid == OID_INT2;
    case OID_INT8: return from.oid == OID_INT2 || from.oid == OID_INT4;
    case OID_FLOAT8: return from.oid == OID_FLOAT4;
    case OID_TIMESTAMP: return from.oid == OID_DATE || from.oid == to.oid;
    case OID_TEXT: return from.oid != OID_BYTEA && type_info(from.oid)->category == 'S';
    case OID_NUMERIC:
        return from.oid == OID_NUMERIC && from.typmod >= 0 &&
               type_numeric_scale(from) == type_numeric_scale(to) &&
               type_numeric_precision(from) <= type_numeric_precision(to);
    default: break;
    }
    Oid from_element = type_info(from.oid)->element, to_element = type_info(to.oid)->element;
    return from.oid == to.oid || (from_element && to_element && to_element != OID_NUMERIC &&
                                  widens(sql_type(from_element), sql_type(to_element)));
}

static Status map_stored(Ctx *ctx, Scope *scope, const IcebergFile *file, const ParquetFile *footer,
                         const IcebergField *field, ParquetSource *out)
{
    SqlType stored = parquet_info(footer)->columns[out->column].type;

    if (type_equal(stored, field->type))
        out->kind = PARQUET_STORED;
    else if (is_timestamp(stored.oid) && is_timestamp(field->type.oid)) /* int96 names no zone */
        out->kind = PARQUET_RELABELED;
    else if (stored.oid &&
             (widens(stored, field->type) ||
              (field->type.oid == OID_TEXT && parquet_is_own_string(footer, out->column))))
        out->kind = PARQUET_WIDENED;
    else
        return error_raise(
            ctx, E_DATATYPE_MISMATCH, "column \"%s\" has type %s, but %s in Iceberg file \"%s\"",
            field->name.ptr, type_format(scope, field->type),
            stored.oid ? type_format(scope, stored) : "an unsupported one", file->match.path);
    return OK;
}

Status iceberg_field_source(Ctx *ctx, Scope *scope, const IcebergFile *file,
                            const ParquetFile *footer, const IcebergField *field,
                            ParquetSource *out)
{
    int32_t at = find_column(file->table, footer, field->id);

    if (field->unsupported)
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "Iceberg column \"%s\" has %s, which is not supported", field->name.ptr,
                           field->unsupported);
    *out = (ParquetSource){PARQUET_CONSTANT, (uint32_t)at, datum_null(field->type)};
    if (at >= 0)
        return parquet_info(footer)->columns[at].untyped
                   ? OK
                   : map_stored(ctx, scope, file, footer, field, out);
    for (uint32_t i = 0; i < file->spec->count; i++) { /* files from Hive lack partition columns */
        const PartitionField *key = &file->spec->fields[i];

        if (key->transform != TRANSFORM_IDENTITY || key->source != field)
            continue;
        if (file->partition[i].ptr == NULL ||
            iceberg_decode_partition(key, file->partition[i], &out->constant))
            return OK;
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "the partition value \"%s\" of Iceberg file \"%s\" cannot be read",
                           field->name.ptr, file->match.path);
    }
    return field->initial.ptr
               ? type_input(ctx, scope, field->type, field->initial, NULL, &out->constant)
               : OK;
}

Status iceberg_source(Ctx *ctx, Scope *scope, const IcebergFile *file, ParquetFile *footer,
                      uint32_t column, ParquetSource *out)
{
    Status st = OK;
    const IcebergField *field = &file->table->columns.data[column];

    TRY(iceberg_field_source(ctx, scope, file, footer, field, out));
    if (out->kind == PARQUET_CONSTANT || field->type.oid != OID_JSONB)
        return OK;
    if (!parquet_reshape(scope, footer, out->column, field->shape))
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED,
             "the nested fields of column \"%s\" cannot be matched in Iceberg file \"%s\"",
             field->name.ptr, file->match.path);
    out->kind = PARQUET_RELABELED; /* neither statistics nor cached values are of this shape */
done:
    return st;
}
