// SPDX-License-Identifier: Apache-2.0
//
// Parses and evaluates POSIX TZ strings; see posix_rule.h. Transitions are computed on demand, so a
// rule takes constant space and holds for any year.
#include "types/tz/posix_rule.h"

#include "types/datetime.h"

#define DAY_S         INT64_C(86400)
#define HOURS_MAX     167
/* PostgreSQL's default when a daylight zone comes without dates: the current US rule. */
#define DEFAULT_DATES ",M3.2.0,M11.1.0"

static char take_char(Str *in)
{
    in->len--;
    return *in->ptr++;
}

static bool take(Str *in, char c)
{
    return in->len > 0 && in->ptr[0] == c && take_char(in) == c;
}

static bool at_digit(const Str *in)
{
    return in->len > 0 && in->ptr[0] >= '0' && in->ptr[0] <= '9';
}

static bool take_number(Str *in, int32_t low, int32_t high, int32_t *out)
{
    if (!at_digit(in))
        return false;
    for (*out = 0; at_digit(in) && *out <= high;)
        *out = *out * 10 + (take_char(in) - '0');
    return *out >= low && *out <= high;
}

static bool take_abbreviation(Str *in, ZoneTransition *out)
{
    bool quoted = take(in, '<');
    size_t length = 0;

    while (in->len > 0 && !strchr(quoted ? ">" : "0123456789,+-", in->ptr[0])) {
        char c = take_char(in);
        if (c & 0x80)
            return false;
        if (length < ZONE_ABBREVIATION_MAX)
            out->abbreviation[length++] = c >= 'a' && c <= 'z' ? (char)(c - 'a' + 'A') : c;
    }
    return !quoted || take(in, '>');
}

/* [+-]hh[:mm[:ss]] */
static bool take_time(Str *in, int32_t *out)
{
    bool negative = !take(in, '+') && take(in, '-');
    int32_t hours, minutes = 0, seconds = 0;

    if (!take_number(in, 0, HOURS_MAX, &hours) ||
        (take(in, ':') && !take_number(in, 0, 59, &minutes)) ||
        (take(in, ':') && !take_number(in, 0, 60, &seconds)))
        return false;
    *out = (hours * 3600 + minutes * 60 + seconds) * (negative ? -1 : 1);
    return true;
}

static bool take_date(Str *in, PosixDate *out)
{
    bool valid;

    if (!take(in, ','))
        return false;
    if (take(in, 'M') || take(in, 'm')) {
        out->form = 'M';
        valid = take_number(in, 1, 12, &out->month) && take(in, '.') &&
                take_number(in, 1, 5, &out->week) && take(in, '.') &&
                take_number(in, 0, 6, &out->day);
    } else {
        out->form = take(in, 'J') || take(in, 'j') ? 'J' : 0;
        valid = take_number(in, out->form == 'J', 365, &out->day);
    }
    out->time_s = 2 * 3600;
    return valid && (!take(in, '/') || take_time(in, &out->time_s));
}

bool posix_rule_parse(Str text, PosixRule *out)
{
    int32_t west_s;

    *out = (PosixRule){0};
    if (!take_abbreviation(&text, &out->standard) || !take_time(&text, &west_s))
        return false;
    out->standard.offset_s = -west_s;
    if (text.len == 0)
        return true;
    if (!take_abbreviation(&text, &out->daylight) || out->daylight.abbreviation[0] == '\0')
        return false;
    west_s -= 3600;
    if (text.len > 0 && text.ptr[0] != ',' && !take_time(&text, &west_s))
        return false;
    out->daylight.offset_s = -west_s;
    out->has_dst = out->daylight.is_dst = true;
    if (text.len == 0)
        text = STR(DEFAULT_DATES);
    return take_date(&text, &out->dst_start) && take_date(&text, &out->dst_end) && text.len == 0;
}

static int64_t local_seconds(const PosixDate *date, int32_t year)
{
    int32_t first = date_from_ymd(year, date->form == 'M' ? date->month : 1, 1);
    int32_t days = date->day;

    if (date->form == 'M') {
        days = (date->day - date_day_of_week(first) + 7) % 7 + 7 * (date->week - 1);
        if (days >= date_days_in_month(year, date->month))
            days -= 7;
    } else if (date->form == 'J' && (days < 60 || date_days_in_month(year, 2) == 28)) {
        days--;
    }
    return (first + days) * DAY_S + date->time_s;
}

ZonePeriod posix_rule_period(const PosixRule *rule, int64_t at_s)
{
    ZonePeriod period = {&rule->standard, INT64_MAX};
    int64_t latest_s = INT64_MIN;
    int32_t year, month, day;

    if (!rule->has_dst)
        return period;
    date_to_ymd((int32_t)(at_s / DAY_S), &year, &month, &day);
    for (int i = 0; i < 6; i++) {
        bool starts = i % 2 == 0;
        int64_t change_s =
            local_seconds(starts ? &rule->dst_start : &rule->dst_end, year - 1 + i / 2) -
            (starts ? rule->standard.offset_s : rule->daylight.offset_s);
        if (change_s > at_s) {
            period.end_s = MIN(period.end_s, change_s);
        } else if (change_s >= latest_s) {
            latest_s = change_s;
            period.type = starts ? &rule->daylight : &rule->standard;
        }
    }
    return period;
}
