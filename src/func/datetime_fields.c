// SPDX-License-Identifier: Apache-2.0
//
// extract, date_part and date_trunc. A constant field is looked up once. The fields that
// analytical queries ask for take a path without the checks of the general one, for dates,
// timestamps, and instants in a zone with a fixed offset. See types/datetime.h.
#include "func/derive.h"
#include "func/rows.h"
#include "func/zone.h"
#include "types/datetime.h"
#include "types/numeric.h"
#include "types/tz/tzdata.h"

static const TimeZone *zone_of(const FuncCall *call)
{
    return call->io ? call->io->zone : NULL;
}

SqlType func_derive_field(Str name)
{
    switch (field_name(name).field) {
    case FIELD_MINUTE:
    case FIELD_HOUR:
    case FIELD_DAY:
    case FIELD_WEEK:
    case FIELD_MONTH:
    case FIELD_QUARTER:
    case FIELD_DOW:
    case FIELD_ISODOW:
    case FIELD_DOY: return type_numeric(18, 0);
    default: return sql_type(OID_NUMERIC);
    }
}

/* The first argument's field: looked up once if it is constant. */
static const FieldName *name_at(const Vector *v, uint32_t row, FieldName *kept)
{
    if (kept->text.ptr == NULL || v->form != VECTOR_CONST)
        *kept = field_name(strview_str(&((const StrView *)v->values)[vector_index(v, row)]));
    return kept;
}

/* Local times in this range are valid with any offset, and lie in the years 1 to 200,000. */
#define QUICK_FIRST_US (-730000 * US_PER_DAY)
#define QUICK_END_US   (72000000 * US_PER_DAY)
#define QUICK_ROWS     256

/* Moments that the quick paths can read, as microseconds of local time. */
typedef struct Moments {
    const Vector *v;
    int64_t offset_us;
    FieldName name;
} Moments;

/* False unless the field is a constant, and the values are dates or have one offset from UTC. */
static bool find_moments(const FuncCall *call, const Vector *const *args, Moments *out)
{
    Oid type = call->func->args[1];

    if (args[0]->form != VECTOR_CONST || vector_is_null(args[0], 0) || call->func->args_count > 2)
        return false;
    *out = (Moments){.v = args[1], .name = field_name(strview_str(args[0]->values))};
    if (type != OID_TIMESTAMPTZ)
        return type == OID_DATE || type == OID_TIMESTAMP;
    out->offset_us = timezone_offset(zone_of(call), 0) * US_PER_SECOND;
    return timezone_is_fixed(zone_of(call));
}

/* Reads the rows from `first` on, counted from QUICK_FIRST_US. False if a value is out of range. */
static bool read_moments(const Moments *moments, const Vector *out, uint32_t first, uint32_t count,
                         uint64_t *local)
{
    const Vector v = *moments->v;
    uint64_t shift = (uint64_t)(moments->offset_us - QUICK_FIRST_US);
    bool is_outside = false;

    if (v.phys == PHYS_INT32) {
        for (uint32_t i = 0; i < count; i++) {
            int64_t date = vector_at(&v, int32_t, first + i);
            date = MAX(MIN(date, QUICK_END_US / US_PER_DAY), QUICK_FIRST_US / US_PER_DAY - 1);
            local[i] = (uint64_t)(date * US_PER_DAY) + shift;
        }
    } else {
        for (uint32_t i = 0; i < count; i++)
            local[i] = (uint64_t)vector_at(&v, int64_t, first + i) + shift;
    }
    for (uint32_t i = 0; i < count && out->validity; i++)
        local[i] = bitmap_get(out->validity, first + i) ? local[i] : 0;
    for (uint32_t i = 0; i < count; i++)
        is_outside |= local[i] >= (uint64_t)(QUICK_END_US - QUICK_FIRST_US);
    return !is_outside;
}

/* Days from 0000-03-01 to 2000-01-01. */
#define MARCH_0_DAYS        730425
/* The day of QUICK_FIRST_US, as a date and as days after a Sunday. 2000-01-01 was a Saturday. */
#define QUICK_FIRST_DATE    (QUICK_FIRST_US / US_PER_DAY)
#define QUICK_FIRST_WEEKDAY ((QUICK_FIRST_DATE % 7 + 13) % 7)

/* The calendar without divisions by variables (Neri and Schneider, 2022). */
static ALWAYS_INLINE uint32_t calendar_field(uint64_t local, DateField field)
{
    uint32_t days = (uint32_t)(local / US_PER_DAY) + (uint32_t)(QUICK_FIRST_DATE + MARCH_0_DAYS);
    uint32_t quarters = 4 * days + 3;
    uint32_t century = quarters / 146097;
    uint32_t in_century = quarters % 146097 | 3;
    uint64_t product = UINT64_C(2939745) * in_century;
    uint32_t day_of_year = (uint32_t)product / 2939745 / 4; /* from March 1 */
    uint32_t packed = 2141 * day_of_year + 197913;
    bool next_year = day_of_year >= 306;

    if (field == FIELD_YEAR)
        return 100 * century + (uint32_t)(product >> 32) + next_year;
    if (field == FIELD_MONTH)
        return (packed >> 16) - (next_year ? 12 : 0);
    return (packed & 0xffff) / 2141 + 1;
}

#define REPLACE_EACH(expr)                 \
    for (uint32_t i = 0; i < count; i++) { \
        uint64_t x = values[i];            \
        values[i] = (expr);                \
    }                                      \
    return true

/* Replaces what read_moments has read by a field of it. False for the other fields. */
static bool extract_quickly(int field, bool has_time, uint64_t *values, uint32_t count)
{
    if (!has_time && (field == FIELD_HOUR || field == FIELD_MINUTE))
        return false;
    switch (field) {
    case FIELD_YEAR: REPLACE_EACH(calendar_field(x, FIELD_YEAR));
    case FIELD_QUARTER: REPLACE_EACH((calendar_field(x, FIELD_MONTH) + 2) / 3);
    case FIELD_MONTH: REPLACE_EACH(calendar_field(x, FIELD_MONTH));
    case FIELD_DAY: REPLACE_EACH(calendar_field(x, FIELD_DAY));
    case FIELD_DOW: REPLACE_EACH((uint32_t)(x / US_PER_DAY + QUICK_FIRST_WEEKDAY) % 7);
    case FIELD_ISODOW: REPLACE_EACH((uint32_t)(x / US_PER_DAY + QUICK_FIRST_WEEKDAY + 6) % 7 + 1);
    case FIELD_HOUR: REPLACE_EACH((uint32_t)(x / US_PER_HOUR) % 24);
    case FIELD_MINUTE: REPLACE_EACH(x / US_PER_MINUTE % 60);
    default: return false;
    }
}

static void put_fields(Vector *out, uint32_t first, const uint64_t *values, uint32_t count)
{
    if (out->phys == PHYS_INT64) {
        memcpy(vector_flat(out, int64_t) + first, values, count * sizeof *values);
    } else if (out->phys == PHYS_FLOAT64) {
        for (uint32_t i = 0; i < count; i++)
            vector_flat(out, double)[first + i] = (double)(int64_t)values[i];
    } else {
        for (uint32_t i = 0; i < count; i++)
            vector_flat(out, Numeric)[first + i] = (Numeric){.coefficient = values[i]};
    }
}

/* The epochs of timestamps as numerics. */
static void put_epochs(Vector *out, uint32_t first, const uint64_t *local, uint32_t count,
                       int64_t offset_us)
{
    int64_t shift = QUICK_FIRST_US - offset_us + EPOCH_DAYS_1970 * US_PER_DAY;

    for (uint32_t i = 0; i < count; i++)
        vector_flat(out, Numeric)[first + i] =
            (Numeric){.coefficient = (int64_t)local[i] + shift, .scale = 6};
}

/* Returns the number of leading rows that it has done. */
static uint32_t extract_quick_rows(const FuncCall *call, const Vector *const *args, uint32_t rows,
                                   Vector *out)
{
    uint64_t values[QUICK_ROWS];
    uint32_t first = 0;
    Moments moments;

    if (!find_moments(call, args, &moments))
        return 0;
    bool has_time = call->func->args[1] != OID_DATE;
    for (uint32_t count; (count = MIN(rows - first, QUICK_ROWS)) > 0; first += count) {
        if (!read_moments(&moments, out, first, count, values))
            break;
        if (moments.name.field == FIELD_EPOCH && has_time && out->phys == PHYS_NUMERIC)
            put_epochs(out, first, values, count, moments.offset_us);
        else if (extract_quickly(moments.name.field, has_time, values, count))
            put_fields(out, first, values, count);
        else
            break;
    }
    return first;
}

/* The same for date_trunc. */
static bool truncate_quickly(int field, uint64_t *values, uint32_t count)
{
    const uint64_t week_us = 7 * US_PER_DAY,
                   after_monday_us = (QUICK_FIRST_WEEKDAY + 6) % 7 * US_PER_DAY;

    switch (field) {
    case FIELD_SECOND: REPLACE_EACH(x - x % US_PER_SECOND);
    case FIELD_MINUTE: REPLACE_EACH(x - x % US_PER_MINUTE);
    case FIELD_HOUR: REPLACE_EACH(x - x % US_PER_HOUR);
    case FIELD_DAY: REPLACE_EACH(x - x % US_PER_DAY);
    case FIELD_WEEK: REPLACE_EACH(x - (x + after_monday_us) % week_us);
    case FIELD_MONTH:
        REPLACE_EACH((x / US_PER_DAY + 1 - calendar_field(x, FIELD_DAY)) * US_PER_DAY);
    default: return false;
    }
}

static uint32_t truncate_quick_rows(const FuncCall *call, const Vector *const *args, uint32_t rows,
                                    Vector *out)
{
    uint64_t values[QUICK_ROWS];
    uint32_t first = 0;
    Moments moments;

    if (!find_moments(call, args, &moments))
        return 0;
    for (uint32_t count; (count = MIN(rows - first, QUICK_ROWS)) > 0; first += count) {
        if (!read_moments(&moments, out, first, count, values) ||
            !truncate_quickly(moments.name.truncated, values, count))
            break;
        for (uint32_t i = 0; i < count; i++)
            vector_flat(out, int64_t)[first + i] =
                (int64_t)values[i] + QUICK_FIRST_US - moments.offset_us;
    }
    return first;
}

/* The general path: one value as extract's numeric. */
static Status extract_value(FuncCall *call, const FieldName *name, const Vector *v, uint32_t row,
                            Numeric *out, bool *is_null)
{
    uint32_t at = vector_index(v, row);

    *is_null = false;
    switch (call->func->args[1]) {
    case OID_DATE:
        if (call->func->result == OID_FLOAT8) { /* date_part takes a date as its midnight */
            int64_t midnight;
            Status st = date_to_timestamp(call->ctx, vector_at(v, int32_t, row), &midnight);
            return st == OK ? timestamp_extract(call->ctx, name, midnight, out, is_null) : st;
        }
        return date_extract(call->ctx, name, ((const int32_t *)v->values)[at], out, is_null);
    case OID_TIME: return time_extract(call->ctx, name, ((const int64_t *)v->values)[at], out);
    case OID_TIMESTAMP:
        return timestamp_extract(call->ctx, name, ((const int64_t *)v->values)[at], out, is_null);
    case OID_TIMESTAMPTZ:
        return timestamptz_extract(call->ctx, name, ((const int64_t *)v->values)[at], zone_of(call),
                                   out, is_null);
    default: return interval_extract(call->ctx, name, ((const Interval *)v->values)[at], out);
    }
}

static Status extract_rows(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out)
{
    Status st = OK;
    FieldName name = {0};

    for (uint32_t i = extract_quick_rows(call, args, rows, out); i < rows; i++) {
        Numeric value;
        bool is_null;
        if (!kernel_row_valid(out, i))
            continue;
        TRY(extract_value(call, name_at(args[0], i, &name), args[1], i, &value, &is_null));
        if (is_null)
            KERNEL_NULL(i);
        else if (out->phys == PHYS_FLOAT64)
            KERNEL_RESULT(double) = numeric_to_double(&value);
        else if (out->phys == PHYS_INT64)
            KERNEL_RESULT(int64_t) = (int64_t)value.coefficient;
        else
            KERNEL_RESULT(Numeric) = value;
    }
done:
    return st;
}

#define EXTRACT(name)                               \
    Status name(KERNEL_PARAMS)                      \
    {                                               \
        return extract_rows(call, args, rows, out); \
    }

EXTRACT(func_extract_date)
EXTRACT(func_extract_time)
EXTRACT(func_extract_timestamp)
EXTRACT(func_extract_timestamptz)
EXTRACT(func_extract_interval)
EXTRACT(func_part_date)
EXTRACT(func_part_time)
EXTRACT(func_part_timestamp)
EXTRACT(func_part_timestamptz)
EXTRACT(func_part_interval)

Status func_date_trunc_timestamp(KERNEL_PARAMS)
{
    Status st = OK;
    FieldName name = {0};

    for (uint32_t i = truncate_quick_rows(call, args, rows, out); i < rows; i++) {
        if (kernel_row_valid(out, i))
            TRY(timestamp_trunc(call->ctx, name_at(args[0], i, &name), KERNEL_ARG(int64_t, 1),
                                &vector_flat(out, int64_t)[i]));
    }
done:
    return st;
}

Status func_date_trunc_interval(KERNEL_PARAMS)
{
    Status st = OK;
    FieldName name = {0};

    for (uint32_t i = 0; i < rows; i++) {
        if (kernel_row_valid(out, i))
            TRY(interval_trunc(call->ctx, name_at(args[0], i, &name), KERNEL_ARG(Interval, 1),
                               &vector_flat(out, Interval)[i]));
    }
done:
    return st;
}

Status func_date_trunc_timestamptz(KERNEL_PARAMS)
{
    Status st = OK;
    TimeZone space;
    const TimeZone *zone = zone_of(call);
    FieldName name = {0};
    bool needs_zone = call->func->args_count > 2;

    for (uint32_t i = truncate_quick_rows(call, args, rows, out); i < rows; i++) {
        if (!kernel_row_valid(out, i))
            continue;
        if (needs_zone && timestamp_is_finite(KERNEL_ARG(int64_t, 1))) {
            TRY(func_find_zone(call->ctx, KERNEL_STR(2), &space, &zone));
            /* Here an abbreviation whose meaning has changed stands for its whole zone. */
            const TimeZone *history = tzdata_abbreviation_history(zone);
            zone = history ? history : zone;
            needs_zone = args[2]->form != VECTOR_CONST;
        }
        TRY(timestamptz_trunc(call->ctx, name_at(args[0], i, &name), KERNEL_ARG(int64_t, 1), zone,
                              &vector_flat(out, int64_t)[i]));
    }
done:
    return st;
}
