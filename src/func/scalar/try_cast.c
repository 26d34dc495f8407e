// SPDX-License-Identifier: Apache-2.0
//
// The kernel behind TRY_CAST: casts its argument to the call's result type. A batch is cast as a
// whole, and row by row only if that fails. Any thread.
#include "func/func_int.h"
#include "types/cast.h"

static Status cast_rows_singly(FuncCall *call, const Vector *in, uint32_t rows, Vector *out)
{
    Status st = OK;
    uint64_t *validity = vector_make_validity(out, call->scope, rows);
    size_t width = phys_size[out->phys];

    for (uint32_t row = 0; row < rows; row++) {
        Datum value = datum_from_vector(in, row), result;
        Vector one;

        TRY(ctx_check_cancel(call->ctx));
        st = cast_datum(call->ctx, call->scope, &value, call->result_type, true, call->io, &result);
        if (st != OK && error_blames_value(st)) {
            error_clear(call->ctx);
            result = datum_null(call->result_type);
            st = OK;
        }
        TRY(st);
        if (result.is_null) {
            bitmap_clear(validity, row);
            memset((char *)out->values + row * width, 0, width);
            continue;
        }
        datum_to_vector(&result, call->scope, &one);
        memcpy((char *)out->values + row * width, one.values, width);
    }
done:
    return st;
}

Status func_try_cast(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out)
{
    Vector whole;
    Status st = cast_vector(call->ctx, call->scope, args[0], rows, call->result_type, true,
                            call->io, &whole);

    if (st == OK)
        *out = whole;
    if (st == OK || !error_blames_value(st))
        return st;
    error_clear(call->ctx);
    return cast_rows_singly(call, args[0], rows, out);
}
