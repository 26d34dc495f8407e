// SPDX-License-Identifier: Apache-2.0
//
// Functions and operators of time with time zone.
// See datum_kernel.h and types/scalar/timetz.h.
#include "func/datum_kernel.h"
#include "func/zone.h"
#include "types/scalar/timetz.h"

/* The variant is the sign of the interval. */
DATUM_KERNEL(func_timetz_add)
{
    bool swapped = arg[0].type.oid == OID_INTERVAL;
    TimeTz value = timetz_unpack(datum_str(&arg[swapped]));

    value.time = time_add(
        value.time, (Interval){.us = arg[!swapped].interval.us % US_PER_DAY * call->func->variant});
    out->string = timetz_pack(value);
    return OK;
}

DATUM_KERNEL(func_timetz_on_date)
{
    bool swapped = arg[0].type.oid == OID_DATE;
    TimeTz value = timetz_unpack(datum_str(&arg[swapped]));
    Status st = date_to_timestamp(call->ctx, arg[!swapped].int32, &out->int64);

    return st == OK ? timestamp_add(call->ctx, out->int64,
                                    (Interval){.us = value.time - value.offset_s * US_PER_SECOND},
                                    &out->int64)
                    : st;
}

DATUM_KERNEL(func_timetz_at_zone)
{
    Status st = OK;
    TimeTz value = timetz_unpack(datum_str(&arg[1]));
    const TimeZone *zone;
    TimeZone space;
    int64_t offset_s;

    if (arg->type.oid == OID_INTERVAL) {
        if (arg->interval.months || arg->interval.days)
            FAIL(call->ctx, E_INVALID_PARAMETER_VALUE,
                 "interval time zone must not include months or days");
        offset_s = arg->interval.us / US_PER_SECOND;
    } else {
        TRY(func_find_zone(call->ctx, datum_str(arg), &space, &zone));
        offset_s = timezone_offset(zone, kernel_io(call)->now_us);
    }
    if (offset_s <= -TIMETZ_OFFSET_END || offset_s >= TIMETZ_OFFSET_END)
        FAIL(call->ctx, E_INVALID_TIME_ZONE, "time zone displacement out of range");
    out->string = timetz_pack((TimeTz){
        time_add(value.time, (Interval){.us = (offset_s - value.offset_s) * US_PER_SECOND}),
        (int32_t)offset_s});
done:
    return st;
}

/* extract and date_part */
DATUM_KERNEL(func_timetz_field)
{
    Status st = OK;
    FieldName name = field_name(datum_str(arg));
    TimeTz value = timetz_unpack(datum_str(&arg[1]));
    Numeric field;

    switch (name.field) {
    case FIELD_TIMEZONE: field = numeric_from_int64(value.offset_s); break;
    case FIELD_TIMEZONE_HOUR: field = numeric_from_int64(value.offset_s / 3600); break;
    case FIELD_TIMEZONE_MINUTE: field = numeric_from_int64(value.offset_s / 60 % 60); break;
    case FIELD_EPOCH:
        field = numeric_from_scaled(value.time - value.offset_s * US_PER_SECOND, 6);
        break;
    default: TRY(time_extract(call->ctx, &name, value.time, &field));
    }
    if (out->type.oid == OID_FLOAT8)
        out->float64 = numeric_to_double(&field);
    else
        out->numeric = field;
done:
    return st;
}
