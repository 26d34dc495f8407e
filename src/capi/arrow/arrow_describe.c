// SPDX-License-Identifier: Apache-2.0
//
// Results for a client that converts values itself, as the Python package does. Arrow's schema is
// fixed before the first row, and can express neither a numeric of any scale nor an array of any
// number of dimensions. So each field names its SQL type in its metadata, and each array column
// is flattened and has a shape column after the last column: the lengths of its dimensions, or
// NULL if it has at most one. A decimal's NaN stays SCALED_NAN. Any thread.
#include "capi/arrow/arrow.h"

#include "types/array.h"

#include <stdio.h>

static bool is_list(SqlType type)
{
    char format[ARROW_FORMAT_MAX];

    return arrow_form(type, format) == ARROW_LIST;
}

static void put_int32(StrBuf *out, size_t number)
{
    int32_t native = (int32_t)number;

    strbuf_append_str(out, str_make((const char *)&native, sizeof native));
}

static void set_metadata(struct ArrowSchema *field, const char *key, const char *value)
{
    StrBuf bytes = {0};

    put_int32(&bytes, 1);
    put_int32(&bytes, strlen(key));
    strbuf_append_c(&bytes, key);
    put_int32(&bytes, strlen(value));
    strbuf_append_c(&bytes, value);
    field->metadata = str_copy(field->private_data, strbuf_str(&bytes)).ptr;
    strbuf_free(&bytes);
}

void arrow_describe_field(struct ArrowSchema *field, Oid type)
{
    const TypeInfo *info = type_info(type);
    char number[16];

    if (info && type_is_array(info))
        info = type_info(info->element);
    if (info && type_is_composite(info->oid)) { /* only the catalog knows its attributes */
        snprintf(number, sizeof number, "%u", info->oid);
        set_metadata(field, "dbaspot.row_type", number);
    } else {
        set_metadata(field, "dbaspot.type", info ? info->name : "unknown");
    }
}

void arrow_describe_schema(const ArrowField *fields, const Oid *types, uint32_t count,
                           struct ArrowSchema *out)
{
    Scope *scope = scope_open(NULL, "fields");
    ArrowField *all = scope_new_array(scope, ArrowField, 2 * count + 1);
    uint32_t total = count;

    for (uint32_t i = 0; i < count; i++) {
        all[i] = fields[i];
        if (is_list(fields[i].type))
            all[total++] = (ArrowField){scope_printf(scope, "%u", i), sql_type(OID_INT4_ARRAY)};
    }
    arrow_export_schema(all, total, out);
    for (uint32_t i = 0; i < count; i++)
        arrow_describe_field(out->children[i], types[i]);
    for (uint32_t i = count; i < total; i++)
        set_metadata(out->children[i], "dbaspot.shape_of", all[i].name);
    scope_close(scope);
}

static Status flatten(Ctx *ctx, Scope *scope, const ArrayView *array, StrView *flat, StrView *shape)
{
    Status st = OK;
    Scope *scratch = scope_open(scope, "elements");
    Datum lengths[ARRAY_DIMENSIONS_MAX];
    void *memory;

    TRY(scope_alloc_data(ctx, scratch, (array->count + 1) * sizeof(Datum), &memory));
    Datum *elements = memory;
    for (uint32_t i = 0; i < array->count; i++)
        elements[i] = array_get(array, i);
    for (int32_t i = 0; i < array->dimensions; i++)
        lengths[i] = (Datum){.type = sql_type(OID_INT4), .int32 = array->lengths[i]};
    TRY(array_make_1d(ctx, scope, sql_type(OID_INT4), lengths, (uint32_t)array->dimensions, shape));
    TRY(array_make_1d(ctx, scope, array->element, elements, array->count, flat));
done:
    scope_close(scratch);
    return st;
}

static Status split_column(Ctx *ctx, Scope *scope, Vector *column, uint32_t rows, Vector *shapes)
{
    Status st = OK;

    vector_init_flat(shapes, scope, sql_type(OID_INT4_ARRAY), rows);
    uint64_t *has_shape = vector_make_validity(shapes, scope, rows);
    for (uint32_t row = 0; row < rows; row++) {
        StrView *value = &vector_flat(column, StrView)[row];
        ArrayView array = {0};

        if (!vector_is_null(column, row))
            array_view(strview_str(value), &array);
        if (array.dimensions > 1)
            TRY(flatten(ctx, scope, &array, value, &vector_flat(shapes, StrView)[row]));
        else
            bitmap_clear(has_shape, row);
    }
done:
    return st;
}

Status arrow_describe_batch(Ctx *ctx, Scope *scope, Batch *batch)
{
    Status st = OK;
    Vector *all = scope_new_array(scope, Vector, 2 * batch->columns_count + 1);
    uint32_t total = batch->columns_count;

    for (uint32_t i = 0; i < batch->columns_count; i++) {
        all[i] = batch->columns[i];
        if (is_list(all[i].type))
            TRY(split_column(ctx, scope, &all[i], batch->rows_count, &all[total++]));
    }
    batch->columns = all;
    batch->columns_count = total;
done:
    return st;
}
