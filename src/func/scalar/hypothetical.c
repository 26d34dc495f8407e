// SPDX-License-Identifier: Apache-2.0
//
// The last step of a hypothetical-set aggregate whose rows had to be collected
// (sql/bind/derived/hypothetical.c).
#include "func/datum_kernel.h"
#include "types/compare.h"
#include "types/record.h"

enum { DESCENDING = 1, NULLS_FIRST = 2 };

static int compare_fields(const Datum *a, const Datum *b, int direction)
{
    if (a->is_null || b->is_null)
        return (a->is_null - b->is_null) * (direction & NULLS_FIRST ? -1 : 1);
    return direction & DESCENDING ? datum_compare(b, a) : datum_compare(a, b);
}

static Status compare_rows(FuncCall *call, Str a, Str b, Str directions, int *out)
{
    RecordReader left = record_read(a), right = record_read(b);
    Datum x, y;

    *out = 0;
    for (size_t i = 0; *out == 0 && i < directions.len; i++) {
        if (!record_next(&left, &x) || !record_next(&right, &y) || x.type.oid != y.type.oid)
            return error_raise(call->ctx, E_DATATYPE_MISMATCH, "cannot compare dissimilar rows");
        *out = compare_fields(&x, &y, directions.ptr[i] - '0');
    }
    return OK;
}

/* (rows, row, a digit of direction bits for each field, whether peers count) */
DATUM_KERNEL(func_rows_before)
{
    Status st = OK;
    ArrayView rows;
    int order;

    if (!type_is_row(arg[1].type.oid))
        FAIL(call->ctx, E_DATATYPE_MISMATCH, "the arguments must be rows");
    array_view(datum_str(arg), &rows);
    for (uint32_t i = 0; i < rows.count; i++) {
        Datum row = array_get(&rows, i);
        if (row.is_null)
            continue;
        TRY(compare_rows(call, datum_str(&row), datum_str(&arg[1]), datum_str(&arg[2]), &order));
        out->int64 += order < 0 || (order == 0 && arg[3].boolean);
    }
done:
    return st;
}
