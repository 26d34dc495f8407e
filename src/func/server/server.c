// SPDX-License-Identifier: Apache-2.0
//
// Kernels of server.def, and the key of the row on which a cursor stands.
// The contract of the latter stands in func.h.
#include "func/datum_kernel.h"
#include "types/scalar/lsn.h"

DATUM_KERNEL(func_cursor_key)
{
    Status st = func_check_session(call);

    return st == OK ? call->session->hooks->cursor_key(call->session->session, call, arg, out) : st;
}

DATUM_KERNEL(func_lsn_difference)
{
    int128_t difference =
        (int128_t)lsn_number(strview_str(&arg[0].string)) - lsn_number(strview_str(&arg[1].string));

    return numeric_from_int128(call->ctx, call->scope, difference, 0, &out->numeric);
}

DATUM_KERNEL(func_lsn_shift)
{
    Status st = OK;
    bool is_first = arg[0].type.oid == OID_PG_LSN;
    const Numeric *bytes = &arg[is_first].numeric;
    Numeric start, sum, rounded, bias, biased;
    int64_t result;

    if (numeric_is_special(bytes))
        FAIL(call->ctx, E_FEATURE_NOT_SUPPORTED, "cannot add NaN or infinity to pg_lsn");
    TRY(numeric_from_int128(call->ctx, call->scope, lsn_number(datum_str(&arg[!is_first])), 0,
                            &start));
    TRY((call->func->variant == '-' ? numeric_sub : numeric_add)(call->ctx, call->scope, &start,
                                                                 bytes, &sum));
    TRY(numeric_round(call->ctx, call->scope, &sum, 0, &rounded));
    /* Less 2^63, every position fits a signed integer. */
    TRY(numeric_from_int128(call->ctx, call->scope, INT64_MIN, 0, &bias));
    TRY(numeric_add(call->ctx, call->scope, &rounded, &bias, &biased));
    if (!numeric_to_int64(&biased, &result))
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "pg_lsn out of range");
    out->string = lsn_value((uint64_t)result - (uint64_t)INT64_MIN);
done:
    return st;
}

/* There is no JIT, and no transaction ID ages toward a wraparound. */
DATUM_KERNEL(func_zero)
{
    out->int64 = 0;
    return OK;
}

const FuncInfo cursor_key_func = {
    .name = "current_of", .kernel = func_cursor_key, .volatility = STABLE, .in_session = true};
