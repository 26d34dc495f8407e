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

/* This server's positions are commit timestamps. These are the ones of the years 2005 to 2077;
   a PostgreSQL server would have to write 4 EiB of log to reach them. */
static bool is_commit_timestamp(uint64_t lsn)
{
    return lsn >= UINT64_C(1) << 62 && lsn < UINT64_C(3) << 62;
}

/* The bytes between two different commits are not known. Subtracting 0/0 gives a position as a
   number. */
DATUM_KERNEL(func_lsn_difference)
{
    uint64_t later = lsn_number(datum_str(&arg[0])), earlier = lsn_number(datum_str(&arg[1]));

    if (later != earlier && is_commit_timestamp(later) && is_commit_timestamp(earlier))
        return kernel_return_null(out);
    return numeric_from_int128(call->ctx, call->scope, (int128_t)later - earlier, 0, &out->numeric);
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

/* The catalogs name the multixact 0, which stands for none. */
DATUM_KERNEL(func_multixact_age)
{
    if (arg[0].int64 != 0)
        return error_raise(call->ctx, E_FEATURE_NOT_SUPPORTED, "multixacts are not supported");
    out->int32 = 0;
    return OK;
}

const FuncInfo cursor_key_func = {
    .name = "current_of", .kernel = func_cursor_key, .volatility = STABLE, .in_session = true};
