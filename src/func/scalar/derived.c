// SPDX-License-Identifier: Apache-2.0
//
// Functions that are short compositions of other kernels or of a type's order.
// See datum_kernel.h.
#include "func/datum_kernel.h"
#include "types/compare.h"
#include "types/scalar/timetz.h"

/* (operand, sorted thresholds) */
DATUM_KERNEL(func_width_bucket_array)
{
    ArrayView view;

    array_view(datum_str(&arg[1]), &view);
    if (view.dimensions > 1)
        return error_raise(call->ctx, E_ARRAY_SUBSCRIPT,
                           "thresholds must be one-dimensional array");
    if (view.validity)
        return error_raise(call->ctx, E_NULL_VALUE_NOT_ALLOWED,
                           "thresholds array must not contain NULLs");
    for (int32_t end = (int32_t)view.count; out->int32 < end;) {
        int32_t middle = (out->int32 + end) / 2;
        Datum threshold = array_get(&view, (uint32_t)middle);
        if (datum_compare(arg, &threshold) < 0)
            end = middle;
        else
            out->int32 = middle + 1;
    }
    return OK;
}

/* OVERLAPS of times with an interval, and of times with a zone, as plain times. */
DATUM_KERNEL(func_overlaps_times)
{
    Datum times[4];

    for (int k = 0; k < 4; k++) {
        bool is_length = arg[k].type.oid == OID_INTERVAL;
        times[k] = (Datum){.type = sql_type(OID_TIME),
                           .is_null = arg[k].is_null || (is_length && arg[k & ~1].is_null),
                           .int64 = arg[k].int64};
        if (is_length && !times[k].is_null)
            times[k].int64 = time_add(arg[k & ~1].int64, arg[k].interval);
        if (arg[k].type.oid != OID_TIMETZ || times[k].is_null)
            continue;
        times[k].int64 = 0; /* its rank */
        for (int other = 0; other < 4; other++)
            times[k].int64 += !arg[other].is_null && datum_compare(&arg[other], &arg[k]) < 0;
    }
    return kernel_apply(call, func_overlaps, times, 4, out);
}

/* convert(bytes, from, to) and length(bytes, encoding) */
DATUM_KERNEL(func_convert)
{
    Datum text = {.type = sql_type(OID_TEXT)};
    Status st = kernel_apply(call, func_convert_from, arg, 2, &text);

    if (st == OK && call->args_count > 2)
        return kernel_apply(call, func_convert_to, (Datum[]){text, arg[2]}, 2, out);
    out->int32 = (int32_t)str_utf8_length(datum_str(&text));
    return st;
}

/* pg_sleep_for and pg_sleep_until */
DATUM_KERNEL(func_pg_sleep_until)
{
    Status st = OK;
    Datum now = {.type = sql_type(OID_TIMESTAMPTZ)}, seconds = {.type = sql_type(OID_FLOAT8)};
    int64_t end = arg->int64;

    TRY(kernel_apply(call, func_clock_timestamp, NULL, 0, &now));
    if (arg->type.oid == OID_INTERVAL)
        TRY(timestamptz_add(call->ctx, now.int64, arg->interval, kernel_io(call)->zone, &end));
    seconds.float64 = ((double)end - (double)now.int64) / US_PER_SECOND;
    TRY(kernel_apply(call, func_pg_sleep, &seconds, 1, out));
done:
    return st;
}

/* See exec/trigger/built_in.c. */
DATUM_KERNEL(func_only_as_trigger)
{
    out->is_null = true;
    return error_raise(call->ctx, E_FEATURE_NOT_SUPPORTED,
                       "trigger functions can only be called as triggers");
}
