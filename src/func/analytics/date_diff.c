// SPDX-License-Identifier: Apache-2.0
//
// date_diff: how many boundaries of a unit lie between two times, as in DuckDB. Weeks are the
// exception: they count whole spans of seven days. Instants use the session's zone. Any thread.
#include "func/rows.h"
#include "types/datetime.h"

/* A time of either type. `local` is what a clock shows, and `shift_us` turns that into UTC. */
typedef struct Moment {
    int64_t local, shift_us;
} Moment;

/* The last day of an argument that was numbered in a unit. The next row's is mostly the same. */
typedef struct KnownDay {
    int64_t start, end; /* both 0: none */
    int64_t number;
} KnownDay;

/* 0: the unit is a day or longer, or unknown. */
static int64_t unit_us(int field)
{
    switch (field) {
    case FIELD_MICROSECOND: return 1;
    case FIELD_MILLISECOND: return 1000;
    case FIELD_SECOND: return US_PER_SECOND;
    case FIELD_MINUTE: return US_PER_MINUTE;
    case FIELD_HOUR: return US_PER_HOUR;
    default: return 0;
    }
}

/* False if the unit is not one of the calendar. */
static bool number_in_calendar(int field, int64_t local, int64_t *out)
{
    int32_t date = timestamp_to_date(local), year, month, day;

    *out = date;
    if (field == FIELD_DAY || field == FIELD_WEEK)
        return true;
    date_to_ymd(date, &year, &month, &day);
    switch (field) {
    case FIELD_MONTH: *out = (int64_t)year * 12 + month; return true;
    case FIELD_QUARTER: *out = (int64_t)year * 4 + (month - 1) / 3; return true;
    case FIELD_YEAR: *out = year; return true;
    case FIELD_DECADE: *out = year / 10; return true;
    case FIELD_CENTURY: *out = year / 100; return true;
    case FIELD_MILLENNIUM: *out = year / 1000; return true;
    default: return false;
    }
}

static inline bool number_day(int field, int64_t local, KnownDay *known)
{
    if (local >= known->start && local < known->end)
        return true;
    known->start = (int64_t)timestamp_to_date(local) * US_PER_DAY;
    known->end = known->start + US_PER_DAY;
    return number_in_calendar(field, local, &known->number);
}

/* The instant at which the moment's unit began. */
static inline int64_t unit_start(Moment moment, int64_t unit)
{
    int64_t rest = moment.local % unit;

    return moment.local - (rest < 0 ? rest + unit : rest) + moment.shift_us;
}

static inline Status count_units(Ctx *ctx, const FieldName *name, KnownDay known[2], Moment from,
                                 Moment to, int64_t *out)
{
    int64_t unit = unit_us(name->field);

    if (unit) {
        if (__builtin_sub_overflow(unit_start(to, unit), unit_start(from, unit), out))
            return error_raise(ctx, E_DATETIME_OVERFLOW, "interval out of range");
        *out /= unit;
        return OK;
    }
    if (!number_day(name->field, from.local, &known[0]) ||
        !number_day(name->field, to.local, &known[1]))
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                           "unit \"%.*s\" not supported by date_diff", (int)name->text.len,
                           name->text.ptr);
    *out = known[1].number - known[0].number;
    if (name->field == FIELD_WEEK)
        *out /= 7;
    return OK;
}

static ALWAYS_INLINE Status read_moment(const FuncCall *call, const Vector *v, uint32_t row,
                                        Moment *out)
{
    *out = (Moment){0};
    if (call->func->args[1] == OID_DATE)
        return date_to_timestamp(call->ctx, vector_at(v, int32_t, row), &out->local);
    int64_t at = out->local = vector_at(v, int64_t, row);

    if (call->func->args[1] == OID_TIMESTAMP || !timestamp_is_finite(at))
        return OK;
    Status st = timestamptz_to_timestamp(call->ctx, at, kernel_io(call)->zone, &out->local);
    if (st == OK)
        out->shift_us = at - out->local;
    return st;
}

Status func_date_diff(KERNEL_PARAMS)
{
    Status st = OK;
    FieldName name = {0};
    bool has_name = false;
    KnownDay known[2] = {0};
    Moment from, to;

    for (uint32_t i = 0; i < rows; i++) {
        if (!kernel_row_valid(out, i))
            continue;
        if (!has_name) {
            name = field_name(KERNEL_STR(0));
            known[0] = known[1] = (KnownDay){0};
        }
        has_name = args[0]->form == VECTOR_CONST;
        TRY(read_moment(call, args[1], i, &from));
        TRY(read_moment(call, args[2], i, &to));
        if (timestamp_is_finite(from.local) && timestamp_is_finite(to.local))
            TRY(count_units(call->ctx, &name, known, from, to, &KERNEL_RESULT(int64_t)));
        else
            KERNEL_NULL(i);
    }
done:
    return st;
}
