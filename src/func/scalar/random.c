// SPDX-License-Identifier: Apache-2.0
//
// Random values from a range, a normal distribution or an array, and UUIDs that hold a time.
// See datum_kernel.h.
#include "func/scalar/random.h"

#include "func/datum_kernel.h"
#include "func/scalar/array_order.h"
#include "os/clock.h"
#include "os/random.h"
#include "types/datetime.h"

#include <math.h>
#include <stdatomic.h>

/* With so many more digits than the range has, the remainder is as good as uniform. */
#define SPARE_DIGITS          20
/* A UUID of version 7 counts milliseconds in 48 bits, and their fractions in 12. */
#define TICKS_PER_MS          4096
#define UUID_MS_END           (INT64_C(1) << 48)
/* From 1582-10-15, where version 1 begins to count, to 2000-01-01. */
#define GREGORIAN_TO_EPOCH_US (INT64_C(152384) * US_PER_DAY)

static Status start(FuncCall *call, Random *out)
{
    uint64_t seed;
    Status st = func_take_random(call, 1, &seed);

    if (st == OK)
        random_seed(out, seed);
    return st;
}

static Status empty_range(FuncCall *call)
{
    return error_raise(call->ctx, E_INVALID_PARAMETER_VALUE,
                       "lower bound must be less than or equal to upper bound");
}

DATUM_KERNEL(func_random_integer)
{
    Status st = OK;
    bool is_wide = out->type.oid == OID_INT8;
    int64_t low = is_wide ? arg[0].int64 : arg[0].int32,
            high = is_wide ? arg[1].int64 : arg[1].int32;
    uint64_t count = (uint64_t)high - (uint64_t)low + 1;
    Random random;

    if (low > high)
        return empty_range(call);
    TRY(start(call, &random));
    int64_t value =
        (int64_t)((uint64_t)low + (count ? random_below(&random, count) : random_u64(&random)));
    if (is_wide)
        out->int64 = value;
    else
        out->int32 = (int32_t)value;
done:
    return st;
}

/* An integer from 0 to `most`. */
static Status random_up_to(FuncCall *call, const Numeric *most, Numeric *out)
{
    Status st = OK;
    StrBuf *digits = kernel_buffer(call);
    Numeric one = numeric_from_int64(1), count;
    Random random;

    TRY(start(call, &random));
    numeric_print(digits, most);
    strbuf_printf(digits, "%0*d", SPARE_DIGITS, 0);
    for (size_t i = 0; i < digits->len; i++)
        digits->ptr[i] = (char)('0' + random_below(&random, 10));
    TRY(numeric_parse(call->ctx, call->scope, strbuf_str(digits), out));
    TRY(numeric_add(call->ctx, call->scope, most, &one, &count));
    TRY(numeric_mod(call->ctx, call->scope, out, &count, out));
done:
    return st;
}

DATUM_KERNEL(func_random_numeric)
{
    Status st = OK;
    Ctx *ctx = call->ctx;
    const Numeric *low = &arg[0].numeric, *high = &arg[1].numeric;
    Numeric unit, steps, chosen;

    for (int i = 0; i < 2; i++) {
        if (numeric_is_special(&arg[i].numeric))
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "%s bound cannot be %s", i ? "upper" : "lower",
                 arg[i].numeric.kind == NUMERIC_NAN ? "NaN" : "infinity");
    }
    if (numeric_compare(low, high) > 0)
        return empty_range(call);
    TRY(numeric_parse(
        ctx, call->scope,
        str_from(scope_printf(call->scope, "1e-%d", (int)MAX(low->scale, high->scale))), &unit));
    TRY(numeric_sub(ctx, call->scope, high, low, &steps));
    TRY(numeric_div_trunc(ctx, call->scope, &steps, &unit, &steps));
    TRY(random_up_to(call, &steps, &chosen));
    TRY(numeric_mul(ctx, call->scope, &chosen, &unit, &chosen));
    TRY(numeric_add(ctx, call->scope, low, &chosen, &out->numeric));
done:
    return st;
}

/* By the method of Box and Muller. */
static double random_normal(Random *random, double mean, double deviation)
{
    double radius = sqrt(-2 * log(1 - random_double(random)));

    return mean + deviation * radius * sin(2 * M_PI * random_double(random));
}

/* tablefunc's normal_rand(count, mean, deviation). */
DATUM_SET(set_normal_rand)
{
    Status st = OK;
    Random random;

    if (arg[0].int32 < 0)
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "number of rows cannot be negative");
    TRY(start(call, &random));
    for (int32_t i = 0; i < arg[0].int32; i++) {
        double value = random_normal(&random, arg[1].float64, arg[2].float64);

        TRY(ctx_charge(call->ctx, 8));
        TRY(kernel_push(call, out, (Datum){.type = sql_type(OID_FLOAT8), .float64 = value}));
    }
done:
    return st;
}

DATUM_KERNEL(func_random_normal)
{
    double mean = call->args_count > 0 ? arg[0].float64 : 0,
           deviation = call->args_count > 1 ? arg[1].float64 : 1;
    Random random;
    Status st = start(call, &random);

    if (st != OK)
        return st;
    out->float64 = random_normal(&random, mean, deviation);
    return OK;
}

/* array_shuffle(array) and array_sample(array, n). */
DATUM_KERNEL(func_array_sample)
{
    Status st = OK;
    ArraySlices slices;
    Random random;

    TRY(array_slices_read(call, arg, &slices));
    int32_t wanted = call->args_count > 1 ? arg[1].int32 : (int32_t)slices.count;
    if (wanted < 0 || (uint32_t)wanted > slices.count)
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "sample size must be between 0 and %u",
             slices.count);
    TRY(start(call, &random));
    for (uint32_t i = 0; i < (uint32_t)wanted; i++) {
        uint32_t other = i + (uint32_t)random_below(&random, slices.count - i),
                 held = slices.order[i];
        slices.order[i] = slices.order[other];
        slices.order[other] = held;
    }
    slices.count = (uint32_t)wanted;
    if (call->args_count > 1)
        slices.shape.lower[0] = 1;
    TRY(array_slices_return(call, &slices, out));
done:
    return st;
}

// --- UUIDs -------------------------------------------------------------------------------------

/* The clock in ticks since 1970. It advances with each call, so a node's UUIDs ascend. */
static int64_t next_tick(void)
{
    static _Atomic int64_t latest;
    int64_t now_us = clock_wall_us(),
            now = now_us / 1000 * TICKS_PER_MS + now_us % 1000 * TICKS_PER_MS / 1000;
    int64_t before = atomic_load(&latest);

    while (!atomic_compare_exchange_weak(&latest, &before, MAX(now, before + 1)))
        continue;
    return MAX(now, before + 1);
}

DATUM_KERNEL(func_uuidv7)
{
    Status st = OK;
    int64_t tick = next_tick(), ms = tick / TICKS_PER_MS, fraction = tick % TICKS_PER_MS;
    uint8_t *bytes = out->uuid.bytes;

    if (call->args_count > 0) {
        int64_t shifted;
        TRY(timestamptz_add(call->ctx, ms * 1000 - EPOCH_2000_US, arg->interval,
                            kernel_io(call)->zone, &shifted));
        ms = shifted / 1000 + EPOCH_2000_US / 1000;
        if (ms < 0 || ms >= UUID_MS_END)
            FAIL(call->ctx, E_DATETIME_OVERFLOW, "timestamp out of range for UUID version 7");
    }
    TRY(random_entropy(call->ctx, bytes + 8, 8));
    for (int i = 0; i < 6; i++)
        bytes[i] = (uint8_t)(ms >> (40 - 8 * i));
    bytes[6] = (uint8_t)(0x70 | fraction >> 8);
    bytes[7] = (uint8_t)fraction;
    bytes[8] = (uint8_t)((bytes[8] & 0x3F) | 0x80);
done:
    return st;
}

/* -1 unless the UUID is of RFC 9562's variant. */
static int uuid_version(const Uuid *uuid)
{
    return (uuid->bytes[8] & 0xC0) == 0x80 ? uuid->bytes[6] >> 4 : -1;
}

DATUM_KERNEL(func_uuid_extract_version)
{
    out->int16 = (int16_t)uuid_version(&arg->uuid);
    out->is_null = out->int16 < 0;
    return OK;
}

DATUM_KERNEL(func_uuid_extract_timestamp)
{
    uint64_t head = 0;

    for (int i = 0; i < 8; i++)
        head = head << 8 | arg->uuid.bytes[i];
    if (uuid_version(&arg->uuid) == 7)
        out->int64 = (int64_t)(head >> 16) * 1000 - EPOCH_2000_US;
    else if (uuid_version(&arg->uuid) == 1) /* tenths of microseconds, the low part first */
        out->int64 =
            (int64_t)(((head & 0xFFF) << 48 | (head >> 16 & 0xFFFF) << 32 | head >> 32) / 10) -
            GREGORIAN_TO_EPOCH_US;
    else
        out->is_null = true;
    return OK;
}
