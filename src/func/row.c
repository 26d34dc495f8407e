// SPDX-License-Identifier: Apache-2.0
//
// Row values: ROW(…) with any fields, comparisons, and IS [NOT] NULL, which looks at the fields.
// See kernel.h and types/record.h.
#include "func/datum_kernel.h"
#include "func/rows.h"
#include "types/blanks.h"
#include "types/cast.h"
#include "types/record.h"

/* `first`: the argument behind the fields' names. */
static Status make_rows(FuncCall *call, const Vector *const *args, uint32_t first, uint32_t rows,
                        Vector *out)
{
    Status st = OK;
    Datum *fields = scope_new_array(call->scope, Datum, call->args_count + 1);

    for (uint32_t row = 0; row < rows; row++) {
        TRY(kernel_check_cancel(call));
        Str names = first ? strview_str(&vector_at(args[0], StrView, row)) : (Str){0};
        for (uint32_t k = 0; k < call->args_count - first; k++) {
            fields[k] = datum_from_vector(args[first + k], row);
            if (fields[k].type.oid == OID_UNKNOWN)
                fields[k].type.oid = OID_TEXT;
        }
        TRY(record_make(call->ctx, call->scope, fields, call->args_count - first, names,
                        &vector_flat(out, StrView)[row]));
    }
done:
    return st;
}

Status func_row(KERNEL_PARAMS)
{
    return make_rows(call, args, 0, rows, out);
}

Status func_named_row(KERNEL_PARAMS)
{
    return make_rows(call, args, 1, rows, out);
}

/* The field at a position counted from 0. The third argument only gives the result its type. */
KERNEL_TRY_ROWS(func_row_field, {
    if (vector_is_null(args[0], i) || vector_is_null(args[1], i)) {
        KERNEL_NULL(i);
        continue;
    }
    RecordReader reader = record_read(KERNEL_STR(0));
    Datum field;
    bool found = record_next(&reader, &field);
    for (int32_t k = 0; found && k != KERNEL_ARG(int32_t, 1); k++)
        found = record_next(&reader, &field);
    if (!found || field.type.oid != out->type.oid || type_phys(field.type) != out->phys)
        FAIL(call->ctx, E_DATATYPE_MISMATCH, "row does not have the expected columns");
    if (type_is_char_or_its_array(field.type.oid) && field.type.typmod != out->type.typmod)
        TRY(cast_datum(call->ctx, call->scope, &field, out->type, true, kernel_io(call), &field));
    if (field.is_null)
        KERNEL_NULL(i);
    else
        memcpy((char *)out->values + (size_t)i * phys_size[out->phys], field.bytes,
               phys_size[out->phys]);
})

static bool is_null(const Vector *v, uint32_t row, bool negated)
{
    if (vector_is_null(v, row))
        return !negated;
    return record_is_null(strview_str(&vector_at(v, StrView, row)), negated);
}

KERNEL_ROWS(func_row_is_null, KERNEL_RESULT(uint8_t) = is_null(args[0], i, false);)
KERNEL_ROWS(func_row_is_not_null, KERNEL_RESULT(uint8_t) = is_null(args[0], i, true);)

#define RECORD_KERNEL(name, op)                                  \
    KERNEL_TRY_ROWS(name, {                                      \
        Str a = KERNEL_STR(0), b = KERNEL_STR(1);                \
        TRY(record_check_similar(call->ctx, call->scope, a, b)); \
        KERNEL_RESULT(uint8_t) = record_compare(a, b) op 0;      \
    })

RECORD_KERNEL(func_record_eq, ==)
RECORD_KERNEL(func_record_ne, !=)
RECORD_KERNEL(func_record_lt, <)
RECORD_KERNEL(func_record_le, <=)
RECORD_KERNEL(func_record_gt, >)
RECORD_KERNEL(func_record_ge, >=)

/* NULL is the greatest. Fixed-size values compare as unsigned numbers, as in PostgreSQL. */
static int compare_images(const Datum *a, const Datum *b)
{
    Str x = datum_flat_bytes(a), y = datum_flat_bytes(b);
    uint64_t numbers[2] = {0};

    if (a->is_null || b->is_null)
        return a->is_null - b->is_null;
    if (type_phys(a->type) == PHYS_STRING || x.len != y.len || x.len > sizeof *numbers)
        return str_compare(x, y);
    memcpy(&numbers[0], x.ptr, x.len);
    memcpy(&numbers[1], y.ptr, y.len);
    return (numbers[0] > numbers[1]) - (numbers[0] < numbers[1]);
}

/* The variant has a bit for each outcome that is true: 1 less, 2 equal, 4 greater. */
DATUM_KERNEL(func_record_image)
{
    RecordReader left = record_read(datum_str(&arg[0])), right = record_read(datum_str(&arg[1]));
    int order = 0;
    Datum a, b;

    while (order == 0) {
        bool has_left = record_next(&left, &a), has_right = record_next(&right, &b);
        if (has_left != has_right)
            return error_raise(call->ctx, E_DATATYPE_MISMATCH,
                               "cannot compare record types with different numbers of columns");
        if (!has_left)
            break;
        if (a.type.oid != b.type.oid)
            return error_raise(call->ctx, E_DATATYPE_MISMATCH,
                               "cannot compare dissimilar column types %s and %s",
                               type_info(a.type.oid)->sql_name, type_info(b.type.oid)->sql_name);
        order = compare_images(&a, &b);
    }
    out->boolean = call->func->variant & (order < 0 ? 1 : order == 0 ? 2 : 4);
    return OK;
}
