// SPDX-License-Identifier: Apache-2.0
//
// Small functions on numbers, texts and times that PostgreSQL 16 to 18 added (newer.def).
// See datum_kernel.h.
#include "base/crc32.h"
#include "base/crc32c.h"
#include "func/ascii_twin.h"
#include "func/datum_kernel.h"
#include "func/zone.h"
#include "types/datetime.h"
#include "types/timezone.h"
#include "types/unicode.h"

#include <math.h>

#define CAPITAL_I_WITH_DOT 0x130
#define SMALL_DOTLESS_I    0x131

/* The variant is the number of bits in a digit. */
DATUM_KERNEL(func_to_base)
{
    uint64_t value = arg->type.oid == OID_INT4 ? (uint32_t)arg->int32 : (uint64_t)arg->int64;
    int bits = call->func->variant;
    char *end = (char *)scope_alloc(call->scope, 64) + 64, *first = end;

    do {
        *--first = (char)('0' + (value & ((1u << bits) - 1)));
        value >>= bits;
    } while (value);
    return kernel_return(str_make(first, (size_t)(end - first)), out);
}

DATUM_KERNEL(func_crc32)
{
    Str bytes = datum_str(arg);

    out->int64 = (call->func->variant ? crc32c : crc32_of)(0, bytes.ptr, bytes.len);
    return OK;
}

KERNEL_TEXT_ROWS(func_reverse_bytes, {
    Str bytes = KERNEL_STR(0);
    for (size_t at = bytes.len; at > 0; at--)
        strbuf_append_char(&buf, bytes.ptr[at - 1]);
})

/* Simple case folding, which leaves the two Turkish letters alone. */
KERNEL_TEXT_ROWS(func_casefold, {
    Str text = KERNEL_STR(0);
    for (size_t at = 0; at < text.len;) {
        uint32_t code = unicode_next(text, &at);
        bool stays = code == CAPITAL_I_WITH_DOT || code == SMALL_DOTLESS_I ||
                     (code >= 0x80 && func_is_ascii_twin(call->func));
        unicode_append(&buf, stays ? code : unicode_lower(unicode_upper(code)));
    }
})

DATUM_KERNEL(func_erf)
{
    out->float64 = (call->func->variant ? erfc : erf)(arg->float64);
    return OK;
}

/* The variant asks for the logarithm. */
DATUM_KERNEL(func_gamma)
{
    double x = arg->float64;
    bool is_logarithm = call->func->variant;
    int sign;

    out->float64 = is_logarithm ? lgamma_r(x, &sign) : tgamma(x);
    if (isnan(x) || x == INFINITY || (is_logarithm && isinf(x)))
        return OK;
    if (!isfinite(out->float64))
        return error_raise(call->ctx, E_NUMERIC_OUT_OF_RANGE, "value out of range: overflow");
    if (out->float64 == 0 && !is_logarithm)
        return error_raise(call->ctx, E_NUMERIC_OUT_OF_RANGE, "value out of range: underflow");
    return OK;
}

/* (instant, interval [, zone]); the variant subtracts. */
DATUM_KERNEL(func_date_add)
{
    Status st = OK;
    Interval interval = arg[1].interval;
    const TimeZone *zone = kernel_io(call)->zone;
    TimeZone space;

    if (call->args_count > 2)
        TRY(func_find_zone(call->ctx, datum_str(&arg[2]), &space, &zone));
    if (call->func->variant)
        TRY(interval_negate(call->ctx, interval, &interval));
    TRY(timestamptz_add(call->ctx, arg[0].int64, interval, zone, &out->int64));
done:
    return st;
}

DATUM_KERNEL(func_at_local)
{
    const TypeIoContext *io = kernel_io(call);

    if (arg->type.oid == OID_TIMESTAMP)
        return timestamp_to_timestamptz(call->ctx, arg->int64, io->zone, &out->int64);
    if (arg->type.oid == OID_TIMESTAMPTZ)
        return timestamptz_to_timestamp(call->ctx, arg->int64, io->zone, &out->int64);
    Datum offset = {.type = sql_type(OID_INTERVAL),
                    .interval.us = timezone_offset(io->zone, io->now_us) * US_PER_SECOND};
    return kernel_apply(call, func_timetz_at_zone, (Datum[]){offset, *arg}, 2, out);
}
