// SPDX-License-Identifier: Apache-2.0
//
// The series of buckets around a row, and linear interpolation. Dates, timestamps and integers are
// all counted as int64_t; a date stands for its midnight. See gapfill.h.
#include "func/analytics/gapfill.h"

#include "func/analytics/time_bucket.h"
#include "func/rows.h"
#include "func/zone.h"

typedef struct Gaps {
    Datum width;
    const TimeZone *zone;
    TimeZone space;
    int64_t first, last; /* of the range: its first bucket, and its last time */
    int64_t at;          /* the next bucket to return */
    bool has_ended;      /* no bucket follows `at` */
    bool is_own_due;
} Gaps;

Status func_gapfill_marker(KERNEL_PARAMS)
{
    if (call->func->variant == GAP_BUCKET)
        return error_raise(call->ctx, E_GROUPING,
                           "time_bucket_gapfill must be an expression of GROUP BY");
    return error_raise(call->ctx, E_GROUPING,
                       "%s must be applied to the groups of a query that has time_bucket_gapfill "
                       "in GROUP BY",
                       call->func->name);
}

GapMarker gapfill_marker(const FuncInfo *info)
{
    return info->kernel == func_gapfill_marker ? (GapMarker)info->variant : GAP_NO_MARKER;
}

// --- the series ---------------------------------------------------------------------------------

static Status read_time(Ctx *ctx, const Datum *time, int64_t *out)
{
    *out = time->int64;
    return time->type.oid == OID_DATE ? date_to_timestamp(ctx, time->int32, out) : OK;
}

static bool counts_integers(const Gaps *self)
{
    return self->width.type.oid == OID_INT8;
}

static Status read_bound(Ctx *ctx, const Gaps *self, const Datum *bound, int64_t *out)
{
    Status st = read_time(ctx, bound, out);

    if (st == OK && !counts_integers(self) && !timestamp_is_finite(*out))
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                           "the start and finish of time_bucket_gapfill must be finite");
    return st;
}

static Status read_range(Ctx *ctx, const Datum *args, Gaps *self)
{
    Status st = OK;
    int64_t before;

    if (args[GAP_WIDTH].is_null || args[GAP_START].is_null ||
        (args[GAP_BEFORE].is_null && args[GAP_THROUGH].is_null))
        FAIL(ctx, E_NULL_VALUE_NOT_ALLOWED,
             "the width, start and finish of time_bucket_gapfill cannot be NULL");
    self->width = args[GAP_WIDTH];
    if (args[GAP_START].type.oid == OID_DATE && self->width.interval.us % US_PER_DAY != 0)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "buckets of dates must be whole days or months");
    if (!args[GAP_ZONE].is_null && args[GAP_START].type.oid == OID_TIMESTAMPTZ)
        TRY(func_find_zone(ctx, datum_str(&args[GAP_ZONE]), &self->space, &self->zone));
    TRY(read_bound(ctx, self, &args[GAP_START], &self->first));
    self->last = INT64_MAX;
    if (!args[GAP_THROUGH].is_null)
        TRY(read_bound(ctx, self, &args[GAP_THROUGH], &self->last));
    if (!args[GAP_BEFORE].is_null) {
        TRY(read_bound(ctx, self, &args[GAP_BEFORE], &before));
        self->has_ended = before == INT64_MIN;
        self->last = MIN(self->last, before - !self->has_ended);
    }
    self->has_ended |= self->last < self->first;
    TRY(counts_integers(self)
            ? integer_bucket_find(ctx, self->width.int64, &self->first)
            : time_bucket_find(ctx, self->width.interval, self->zone, &self->first));
done:
    return st;
}

static Status step(Ctx *ctx, Gaps *self)
{
    if (!counts_integers(self))
        return time_bucket_step(ctx, self->width.interval, self->zone, &self->at);
    self->has_ended |= __builtin_add_overflow(self->at, self->width.int64, &self->at);
    return OK;
}

static void put_bucket(Batch *out, int64_t bucket)
{
    Vector *column = &out->columns[0];

    if (column->phys == PHYS_INT32)
        vector_flat(column, int32_t)[out->rows_count++] = timestamp_to_date(bucket);
    else
        vector_flat(column, int64_t)[out->rows_count++] = bucket;
}

/* Returns the buckets of the range that precede `end`, which is NULL if nothing ends them. */
static Status put_gaps(Ctx *ctx, Gaps *self, const Datum *end, Batch *out)
{
    Status st = OK;
    int64_t end_time = 0;

    if (!end->is_null)
        TRY(read_time(ctx, end, &end_time));
    while (out->rows_count < BATCH_ROWS_MAX && !self->has_ended && self->at <= self->last &&
           (end->is_null || self->at < end_time)) {
        put_bucket(out, self->at);
        TRY(step(ctx, self));
    }
done:
    return st;
}

/* Returns the row's own bucket, and goes on after it. */
static Status put_own(FuncCall *call, Gaps *self, const Datum *own, Batch *out)
{
    Status st = OK;

    self->is_own_due = false;
    self->has_ended |= own->is_null;
    if (own->is_null) {
        bitmap_clear(vector_make_validity(&out->columns[0], call->scope, BATCH_ROWS_MAX),
                     out->rows_count);
        put_bucket(out, 0);
        return OK;
    }
    TRY(read_time(call->ctx, own, &self->at));
    put_bucket(out, self->at);
    if (self->at < self->first)
        self->at = self->first;
    else if (self->at <= self->last)
        TRY(step(call->ctx, self));
done:
    return st;
}

Status set_gapfill_buckets(FuncCall *call, const Datum *args, uint32_t args_count UNUSED,
                           Batch *out, bool *done)
{
    Status st = OK;
    Gaps *self = call->state;

    *done = false;
    if (self == NULL) {
        self = call->state = scope_new(call->state_scope, Gaps);
        TRY(read_range(call->ctx, args, self));
        self->at = self->first;
        self->is_own_due = true;
    }
    if (self->is_own_due && args[GAP_PREVIOUS].is_null)
        TRY(put_gaps(call->ctx, self, &args[GAP_OWN], out));
    if (self->is_own_due && out->rows_count < BATCH_ROWS_MAX)
        TRY(put_own(call, self, &args[GAP_OWN], out));
    if (!self->is_own_due)
        TRY(put_gaps(call->ctx, self, &args[GAP_NEXT], out));
    *done = out->rows_count < BATCH_ROWS_MAX;
done:
    return st;
}

// --- interpolation ------------------------------------------------------------------------------

static int64_t time_at(const Vector *times, uint32_t row)
{
    return times->phys == PHYS_INT32 ? vector_at(times, int32_t, row)
                                     : vector_at(times, int64_t, row);
}

/* The value at the first time, on the line from the second time and first value to the third time
   and second value. NULL unless the first time lies between the others. */
Status func_gapfill_line(KERNEL_PARAMS)
{
    for (uint32_t i = 0; i < rows; i++) {
        if (!kernel_row_valid(out, i))
            continue;
        int128_t from = time_at(args[1], i);
        int128_t part = time_at(args[0], i) - from, whole = time_at(args[2], i) - from;
        double share = (double)part / (double)MAX(whole, 1);
        double first = KERNEL_ARG(double, 3), second = KERNEL_ARG(double, 4);

        if (part <= 0 || part >= whole)
            KERNEL_NULL(i);
        else
            KERNEL_RESULT(double) = first == second ? first : first * (1 - share) + second * share;
    }
    return OK;
}
