// SPDX-License-Identifier: Apache-2.0
//
// Parses a schedule into a set of values for each field, and searches forward for the next minute
// that has them. See schedule.h.
#include "features/cron/schedule.h"

#include "types/datetime.h"

#include <ctype.h>

/* The 29th of February falls on a given weekday at least this often. */
#define SEARCHED_US (41 * 366 * US_PER_DAY)
#define SUNDAY      7

static const struct {
    int low, high;
    const char *names; /* of three letters each, from `low` on */
} fields[SCHEDULE_FIELDS] = {
    [SCHEDULE_MINUTE] = {0, 59, ""},
    [SCHEDULE_HOUR] = {0, 23, ""},
    [SCHEDULE_DAY] = {1, 31, ""},
    [SCHEDULE_MONTH] = {1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
    [SCHEDULE_WEEKDAY] = {0, SUNDAY, "sunmontuewedthufrisat"},
};

static const struct {
    const char *name, *fields;
} named[] = {
    {"@yearly", "0 0 1 1 *"}, {"@annually", "0 0 1 1 *"}, {"@monthly", "0 0 1 * *"},
    {"@weekly", "0 0 * * 0"}, {"@daily", "0 0 * * *"},    {"@midnight", "0 0 * * *"},
    {"@hourly", "0 * * * *"},
};

static void skip(Str *text, size_t count)
{
    *text = str_make(text->ptr + count, text->len - count);
}

static bool take(Str *text, char wanted)
{
    bool found = text->len && text->ptr[0] == wanted;

    skip(text, found);
    return found;
}

static bool take_number(Str *text, int *out)
{
    size_t length = 0;

    for (*out = 0; length < text->len && isdigit((unsigned char)text->ptr[length]); length++)
        *out = MIN(*out * 10 + (text->ptr[length] - '0'), INT16_MAX);
    skip(text, length);
    return length > 0;
}

static bool take_value(Str *text, ScheduleField field, int *out)
{
    enum { NAME_BYTES = 3 };
    const char *names = fields[field].names;

    for (size_t at = 0; names[at] && text->len >= NAME_BYTES; at += NAME_BYTES) {
        if (str_equal_nocase(str_make(text->ptr, NAME_BYTES), str_make(names + at, NAME_BYTES))) {
            *out = fields[field].low + (int)(at / NAME_BYTES);
            skip(text, NAME_BYTES);
            return true;
        }
    }
    return take_number(text, out) && *out >= fields[field].low && *out <= fields[field].high;
}

/* One element of a list: a value, or a range or star with an optional step. */
static bool take_range(Str *text, ScheduleField field, uint64_t *values)
{
    int first = fields[field].low, last = fields[field].high, step = 1;
    bool is_range = true;

    if (field == SCHEDULE_DAY && take(text, '$')) {
        *values |= 1;
        return true;
    }
    if (!take(text, '*')) {
        if (!take_value(text, field, &first))
            return false;
        last = first;
        is_range = take(text, '-');
        if (is_range && !take_value(text, field, &last))
            return false;
    }
    if (is_range && take(text, '/') && (!take_number(text, &step) || step == 0))
        return false;
    if (field == SCHEDULE_WEEKDAY && first > 0 && last == 0) /* as in mon-sun */
        last = SUNDAY;
    for (int value = first; value <= last; value += step)
        *values |= UINT64_C(1) << (field == SCHEDULE_WEEKDAY ? value % SUNDAY : value);
    return first <= last;
}

static bool parse_fields(Str text, Schedule *out)
{
    for (ScheduleField field = 0; field < SCHEDULE_FIELDS; field++) {
        out->has_star[field] = text.len && text.ptr[0] == '*';
        do {
            if (!take_range(&text, field, &out->values[field]))
                return false;
        } while (take(&text, ','));
        if (text.len && !isspace((unsigned char)text.ptr[0]))
            return false;
        text = str_trim(text);
    }
    return text.len == 0;
}

static bool parse_seconds(Str text, Schedule *out)
{
    int seconds;

    if (!take_number(&text, &seconds) || seconds < 1 || seconds > 59)
        return false;
    text = str_trim(text);
    if (!str_equal_nocase(text, STR("second")) && !str_equal_nocase(text, STR("seconds")))
        return false;
    out->seconds = seconds;
    return true;
}

Status schedule_parse(Ctx *ctx, Str text, Schedule *out)
{
    Str plain = str_trim(text);

    *out = (Schedule){.is_at_start = str_is(plain, "@reboot") || str_is(plain, "@restart")};
    for (size_t i = 0; i < ARRAY_COUNT(named); i++) {
        if (str_is(plain, named[i].name))
            plain = str_from(named[i].fields);
    }
    if (out->is_at_start || parse_seconds(plain, out) || parse_fields(plain, out))
        return OK;
    error_raise(ctx, E_INVALID_PARAMETER_VALUE, "invalid schedule: %.*s", (int)text.len, text.ptr);
    error_hint(ctx, "Use cron format (e.g. 5 4 * * *), or interval format '[1-59] seconds'.");
    return E_INVALID_PARAMETER_VALUE;
}

// --- the next time ------------------------------------------------------------------------------

static bool has(const Schedule *schedule, ScheduleField field, int value)
{
    return schedule->values[field] >> value & 1;
}

/* As in cron, if both fields of the day are restricted, either of them suffices. */
static bool has_day(const Schedule *schedule, const DateTime *at)
{
    int weekday = date_day_of_week(date_from_ymd(at->year, at->month, at->day));
    bool by_week = has(schedule, SCHEDULE_WEEKDAY, weekday);
    bool by_month =
        has(schedule, SCHEDULE_DAY, at->day) ||
        (has(schedule, SCHEDULE_DAY, 0) && at->day == date_days_in_month(at->year, at->month));

    if (!has(schedule, SCHEDULE_MONTH, at->month))
        return false;
    if (schedule->has_star[SCHEDULE_DAY] || schedule->has_star[SCHEDULE_WEEKDAY])
        return by_month && by_week;
    return by_month || by_week;
}

/* How many minutes from a local time on are certainly not in the schedule; 0 if that time is. It
   stops hours before midnight, since a change of the offset can shorten the day. */
static int64_t minutes_to_skip(const Schedule *schedule, int64_t local)
{
    enum { MINUTES = 60, LATE_HOUR = 20 };
    DateTime at;

    timestamp_split(local, &at);
    if (!has_day(schedule, &at))
        return (int64_t)MAX(LATE_HOUR - at.hour, 1) * MINUTES - at.minute;
    return has(schedule, SCHEDULE_HOUR, at.hour) && has(schedule, SCHEDULE_MINUTE, at.minute) ? 0
                                                                                              : 1;
}

/* A schedule with a star for its minute or hour follows the clock. Any other runs once for each of
   its local times, also if a change of the offset skips or repeats that time. A skipped time is
   found by the offset of the day before. */
static int64_t minutes_to_skip_at(const Schedule *schedule, int64_t time, const TimeZone *zone)
{
    const int32_t offsets[] = {timezone_offset(zone, time),
                               timezone_offset(zone, time - US_PER_DAY)};
    int64_t least = INT64_MAX;

    if (schedule->has_star[SCHEDULE_MINUTE] || schedule->has_star[SCHEDULE_HOUR])
        return minutes_to_skip(schedule, time + offsets[0] * US_PER_SECOND);
    for (size_t i = 0; i < ARRAY_COUNT(offsets); i++) {
        int64_t local = time + offsets[i] * US_PER_SECOND;
        int64_t minutes = minutes_to_skip(schedule, local);

        if (minutes == 0 && timezone_offset_local(zone, local) != offsets[i])
            minutes = 1;
        least = MIN(least, minutes);
    }
    return least;
}

int64_t schedule_next(const Schedule *schedule, int64_t after, const TimeZone *zone)
{
    ASSERT(!schedule->is_at_start);
    if (after > TIMESTAMP_END - 2 * SEARCHED_US)
        return TIMESTAMP_INFINITY;
    after = MAX(after, TIMESTAMP_FIRST + 3 * US_PER_DAY);
    if (schedule->seconds)
        return after + schedule->seconds * US_PER_SECOND;
    int64_t time = after - timestamp_time_of_day(after) % US_PER_MINUTE + US_PER_MINUTE;

    while (time - after < SEARCHED_US) {
        int64_t minutes = minutes_to_skip_at(schedule, time, zone);

        if (minutes == 0)
            return time;
        time += minutes * US_PER_MINUTE;
    }
    return TIMESTAMP_INFINITY;
}
