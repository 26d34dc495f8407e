// SPDX-License-Identifier: Apache-2.0
//
// The operations and casts of time with time zone; see timetz.h.
// Any thread.
#include "types/scalar/timetz.h"

#include "types/cast_int.h"
#include "types/io_int.h"
#include "types/timezone.h"

#define BIAS_S (1 << 20)

StrView timetz_pack(TimeTz value)
{
    int64_t west = BIAS_S - value.offset_s;
    uint64_t utc = __builtin_bswap64((uint64_t)(value.time + west * US_PER_SECOND));
    uint32_t zone = __builtin_bswap32((uint32_t)west);
    char bytes[12];

    memcpy(bytes, &utc, 8);
    memcpy(bytes + 8, &zone, 4);
    return strview_make(bytes, sizeof bytes);
}

TimeTz timetz_unpack(Str bytes)
{
    int64_t west = (int64_t)io_get_be(bytes.ptr + 8, 4);

    return (TimeTz){(int64_t)io_get_be(bytes.ptr, 8) - west * US_PER_SECOND,
                    (int32_t)(BIAS_S - west)};
}

void timetz_round(StrView *value, int32_t typmod)
{
    TimeTz parts = timetz_unpack(strview_str(value));

    *value = timetz_pack((TimeTz){timestamp_round(parts.time, typmod), parts.offset_s});
}

static Status finish(Ctx *ctx, TimeTz value, Datum *out)
{
    if (value.time < 0 || value.time > US_PER_DAY)
        return error_raise(ctx, E_DATETIME_OVERFLOW, "time out of range");
    if (value.offset_s <= -TIMETZ_OFFSET_END || value.offset_s >= TIMETZ_OFFSET_END)
        return error_raise(ctx, E_INVALID_TIME_ZONE, "time zone displacement out of range");
    out->string = timetz_pack(value);
    timetz_round(&out->string, out->type.typmod);
    return OK;
}

static Status timetz_input(TYPE_READ_PARAMS)
{
    TimeTz value = {0};
    Status st = timetz_parse(ctx, text, io, &value.time, &value.offset_s);

    return st == OK ? finish(ctx, value, out) : st;
}

static void timetz_output(TYPE_WRITE_PARAMS)
{
    TimeTz value = timetz_unpack(vector_str(v, row));

    time_print(out, value.time);
    datetime_print_offset(out, value.offset_s);
}

static Status timetz_receive(TYPE_READ_PARAMS)
{
    Status st = io_want_bytes(ctx, text, 12);

    return st == OK ? finish(ctx,
                             (TimeTz){(int64_t)io_get_be(text.ptr, 8),
                                      (int32_t)-io_get_be(text.ptr + 8, 4)},
                             out)
                    : st;
}

static void timetz_send(TYPE_WRITE_PARAMS)
{
    TimeTz value = timetz_unpack(vector_str(v, row));

    io_put_be(out, (uint64_t)value.time, 8);
    io_put_be(out, (uint32_t)-value.offset_s, 4);
}

const TypeOps timetz_ops = {.io = {timetz_input, timetz_output, timetz_receive, timetz_send}};

/* From time, with today's offset, or from timestamptz. */
CAST_KERNEL(cast_to_timetz)
{
    bool is_time = in->type.oid == OID_TIME;

    out->is_null = !timestamp_is_finite(in->int64);
    if (out->is_null)
        return OK;
    int32_t offset =
        call->io ? timezone_offset(call->io->zone, is_time ? call->io->now_us : in->int64) : 0;
    return finish(
        call->ctx,
        (TimeTz){is_time ? in->int64 : timestamp_time_of_day(in->int64 + offset * US_PER_SECOND),
                 offset},
        out);
}

CAST_KERNEL(cast_timetz_time)
{
    out->int64 = timetz_unpack(datum_str(in)).time;
    return OK;
}
