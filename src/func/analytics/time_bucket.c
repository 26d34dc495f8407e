// SPDX-License-Identifier: Apache-2.0
//
// time_bucket: the start of the bucket that a time lies in. Buckets of months count from January
// 2000, and all others from Monday, 3 January 2000, so that weeks begin on Mondays. An instant is
// bucketed in UTC unless the call names a zone. Any thread.
#include "func/analytics/time_bucket.h"

#include "func/rows.h"
#include "func/zone.h"

#define MONDAY_US (2 * US_PER_DAY)

/* Exactly one of the widths is above zero. */
typedef struct Buckets {
    int32_t months;
    int64_t width_us;
    int64_t origin;
} Buckets;

static Status fail_width(Ctx *ctx)
{
    return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "bucket width must be greater than zero");
}

static Status fail_range(Ctx *ctx)
{
    return error_raise(ctx, E_DATETIME_OVERFLOW, "timestamp out of range");
}

static Status make_buckets(Ctx *ctx, Interval width, Buckets *out)
{
    int128_t width_us = (int128_t)width.days * US_PER_DAY + width.us;

    *out = (Buckets){.months = width.months, .origin = width.months ? 0 : MONDAY_US};
    if (width.months != 0 && (width.days != 0 || width.us != 0))
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "a bucket width with months cannot also have days or a time");
    if (width.months <= 0 && width_us <= 0)
        return fail_width(ctx);
    if (width_us > INT64_MAX)
        return error_raise(ctx, E_DATETIME_OVERFLOW, "interval out of range");
    out->width_us = (int64_t)width_us;
    return OK;
}

/* The remainder that is never negative. */
static inline int64_t modulo(int64_t value, int64_t divisor)
{
    int64_t rest = value % divisor;

    return rest < 0 ? rest + divisor : rest;
}

static int64_t month_number(int64_t timestamp)
{
    int32_t year, month, day;

    date_to_ymd(timestamp_to_date(timestamp), &year, &month, &day);
    return (int64_t)year * 12 + month - 1;
}

/* Of an origin, buckets of months use only the month. */
static Status find_month_start(Ctx *ctx, const Buckets *buckets, int64_t at, int64_t *out)
{
    int64_t month = month_number(at);

    month -= modulo(month - month_number(buckets->origin), buckets->months);
    if (month < month_number(TIMESTAMP_FIRST))
        return fail_range(ctx);
    int32_t of_year = (int32_t)modulo(month, 12);
    *out = date_from_ymd((int32_t)((month - of_year) / 12), of_year + 1, 1) * US_PER_DAY;
    return *out < TIMESTAMP_FIRST ? fail_range(ctx) : OK;
}

/* REQUIRES: `at` and the origin are finite. */
static inline Status find_start(Ctx *ctx, const Buckets *buckets, int64_t at, int64_t *out)
{
    int64_t distance;

    if (buckets->months)
        return find_month_start(ctx, buckets, at, out);
    if (__builtin_sub_overflow(at, buckets->origin, &distance) ||
        __builtin_sub_overflow(at, modulo(distance, buckets->width_us), out) ||
        *out < TIMESTAMP_FIRST)
        return fail_range(ctx);
    return OK;
}

static Status find_shifted_start(Ctx *ctx, const Buckets *buckets, Interval offset, int64_t *at)
{
    Status st = OK;
    Interval back;

    TRY(interval_negate(ctx, offset, &back));
    TRY(timestamp_add(ctx, *at, back, at));
    if (!timestamp_is_finite(*at))
        return fail_range(ctx);
    TRY(find_start(ctx, buckets, *at, at));
    TRY(timestamp_add(ctx, *at, offset, at));
done:
    return st;
}

/* A date stands for its midnight. */
static inline Status read_time(Ctx *ctx, const Vector *v, uint32_t row, int64_t *out)
{
    if (v->phys == PHYS_INT32)
        return date_to_timestamp(ctx, vector_at(v, int32_t, row), out);
    *out = vector_at(v, int64_t, row);
    return OK;
}

static Status read_buckets(const FuncCall *call, const Vector *const *args, uint32_t i,
                           Buckets *out)
{
    Status st = OK;

    TRY(make_buckets(call->ctx, KERNEL_ARG(Interval, 0), out));
    if (call->func->args_count < 3 || call->func->args[2] != call->func->result)
        goto done;
    TRY(read_time(call->ctx, args[2], i, &out->origin));
    if (!timestamp_is_finite(out->origin))
        FAIL(call->ctx, E_DATETIME_OVERFLOW, "origin out of range");
done:
    return st;
}

Status func_time_bucket(KERNEL_PARAMS)
{
    Status st = OK;
    bool has_third = call->func->args_count > 2;
    bool has_offset = has_third && call->func->args[2] == OID_INTERVAL;
    bool is_constant =
        args[0]->form == VECTOR_CONST && (!has_third || args[2]->form == VECTOR_CONST);
    bool has_buckets = false;
    Buckets buckets;
    int64_t at;

    for (uint32_t i = 0; i < rows; i++) {
        if (!kernel_row_valid(out, i))
            continue;
        if (!has_buckets)
            TRY(read_buckets(call, args, i, &buckets));
        has_buckets = is_constant;
        TRY(read_time(call->ctx, args[1], i, &at));
        if (timestamp_is_finite(at) && has_offset)
            TRY(find_shifted_start(call->ctx, &buckets, KERNEL_ARG(Interval, 2), &at));
        else if (timestamp_is_finite(at))
            TRY(find_start(call->ctx, &buckets, at, &at));
        if (out->phys == PHYS_INT32)
            KERNEL_RESULT(int32_t) = timestamp_to_date(at);
        else
            KERNEL_RESULT(int64_t) = at;
    }
done:
    return st;
}

/* The first instant at which the zone's clocks show `local`. Where midnight comes twice, the usual
   conversion gives the second, which lies after some of the day's times. */
static Status find_first_instant(Ctx *ctx, int64_t local, const TimeZone *zone, int64_t *out)
{
    Status st = OK;
    int64_t shown;

    TRY(timestamp_to_timestamptz(ctx, local, zone, out));
    if (*out < TIMESTAMP_FIRST + 2 * US_PER_DAY)
        goto done;
    int64_t day_before = *out - US_PER_DAY;
    TRY(timestamptz_to_timestamp(ctx, day_before, zone, &shown));
    int64_t by_old_offset = local - (shown - day_before);
    if (by_old_offset >= *out)
        goto done;
    TRY(timestamptz_to_timestamp(ctx, by_old_offset, zone, &shown));
    if (shown == local)
        *out = by_old_offset;
done:
    return st;
}

/* Days and months follow the zone's calendar. Shorter buckets all have the same length, so an hour
   that the clock repeats gives two. */
static Status find_start_in_zone(Ctx *ctx, Interval width, const TimeZone *zone, int64_t *at)
{
    Status st = OK;
    Buckets buckets;

    TRY(make_buckets(ctx, width, &buckets));
    if (!timestamp_is_finite(*at))
        goto done;
    if (width.months == 0 && width.days == 0) {
        TRY(timestamp_to_timestamptz(ctx, buckets.origin, zone, &buckets.origin));
        return find_start(ctx, &buckets, *at, at);
    }
    TRY(timestamptz_to_timestamp(ctx, *at, zone, at));
    TRY(find_start(ctx, &buckets, *at, at));
    TRY(find_first_instant(ctx, *at, zone, at));
done:
    return st;
}

Status func_time_bucket_in_zone(KERNEL_PARAMS)
{
    Status st = OK;
    bool has_zone = false;
    const TimeZone *zone = NULL;
    TimeZone space;

    for (uint32_t i = 0; i < rows; i++) {
        if (!kernel_row_valid(out, i))
            continue;
        if (!has_zone)
            TRY(func_find_zone(call->ctx, KERNEL_STR(2), &space, &zone));
        has_zone = args[2]->form == VECTOR_CONST;
        int64_t at = KERNEL_ARG(int64_t, 1);
        TRY(find_start_in_zone(call->ctx, KERNEL_ARG(Interval, 0), zone, &at));
        KERNEL_RESULT(int64_t) = at;
    }
done:
    return st;
}

Status time_bucket_find(Ctx *ctx, Interval width, const TimeZone *zone, int64_t *at)
{
    Buckets buckets;

    if (zone)
        return find_start_in_zone(ctx, width, zone, at);
    Status st = make_buckets(ctx, width, &buckets);
    return st == OK ? find_start(ctx, &buckets, *at, at) : st;
}

Status time_bucket_step(Ctx *ctx, Interval width, const TimeZone *zone, int64_t *at)
{
    Status st = OK;
    int64_t start = *at, local;

    if (!zone || (width.months == 0 && width.days == 0))
        return timestamp_add(ctx, *at, width, at);
    TRY(timestamptz_to_timestamp(ctx, *at, zone, &local));
    TRY(time_bucket_find(ctx, width, NULL, &local)); /* the clocks may have skipped the start */
    while (*at <= start) {
        TRY(timestamp_add(ctx, local, width, &local));
        TRY(find_first_instant(ctx, local, zone, at));
    }
done:
    return st;
}

Status integer_bucket_find(Ctx *ctx, int64_t width, int64_t *value)
{
    if (width <= 0)
        return fail_width(ctx);
    if (__builtin_sub_overflow(*value, modulo(*value, width), value))
        return error_raise(ctx, E_NUMERIC_OUT_OF_RANGE, "bigint out of range");
    return OK;
}

Status func_integer_bucket(KERNEL_PARAMS)
{
    Status st = OK;

    for (uint32_t i = 0; i < rows; i++) {
        if (!kernel_row_valid(out, i))
            continue;
        KERNEL_RESULT(int64_t) = KERNEL_ARG(int64_t, 1);
        TRY(integer_bucket_find(call->ctx, KERNEL_ARG(int64_t, 0), &KERNEL_RESULT(int64_t)));
    }
done:
    return st;
}
