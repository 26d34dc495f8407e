// SPDX-License-Identifier: Apache-2.0
//
// Finding time zones and their offsets: see timezone.h. The POSIX zones that sessions set are kept
// in a hash table that only grows, by compare and swap, so readers need no lock; two threads that
// add the same zone at once may both succeed, which does no harm.
#include "types/timezone.h"

#include "base/hash.h"
#include "base/memory.h"
#include "types/datetime.h"
#include "types/float.h"
#include "types/tz/tzdata.h"

#include <stdio.h>

#define SECOND_US        INT64_C(1000000)
#define DAY_S            INT64_C(86400)
#define NAME_BYTES_MAX   255
#define OFFSET_HOURS_END 168
/* Bounds the memory that SET TIME ZONE can pin. */
#define INTERNED_MAX     65536

typedef struct Interned {
    struct Interned *next;
    TimeZone zone;
    char name[];
} Interned;

static const TimeZone utc_zone = {.name = "UTC", .rule.standard.abbreviation = "UTC"};
static const TimeZone gmt_zone = {.name = "GMT", .rule.standard.abbreviation = "GMT"};
static _Atomic(Interned *) buckets[1024];
static _Atomic uint32_t interned_count;

const TimeZone *timezone_utc(void)
{
    return &utc_zone;
}

const char *timezone_name(const TimeZone *zone)
{
    return zone ? zone->name : utc_zone.name;
}

const TimeZone *timezone_lookup(Str name, TimeZone *space)
{
    if (str_equal_nocase(name, STR("UTC")))
        return &utc_zone;
    if (str_equal_nocase(name, STR("GMT")))
        return &gmt_zone;
    const TimeZone *zone = tzdata_find(name);
    if (zone)
        return zone;
    *space = (TimeZone){0};
    return name.len <= NAME_BYTES_MAX && posix_rule_parse(name, &space->rule) ? space : NULL;
}

const TimeZone *timezone_at_offset(int32_t offset_s, TimeZone *space)
{
    *space = (TimeZone){.rule.standard.offset_s = offset_s};
    return space;
}

static const TimeZone *intern(Str name)
{
    TimeZone space;
    const TimeZone *zone = timezone_lookup(name, &space);
    char upper[NAME_BYTES_MAX + 1] = {0};

    if (zone != &space)
        return zone;
    for (size_t i = 0; i < name.len; i++)
        upper[i] = name.ptr[i] >= 'a' && name.ptr[i] <= 'z' ? (char)(name.ptr[i] - 'a' + 'A')
                                                            : name.ptr[i];
    _Atomic(Interned *) *bucket = &buckets[hash_memory(upper, name.len) % ARRAY_COUNT(buckets)];
    for (Interned *at = atomic_load(bucket); at; at = at->next) {
        if (strcmp(at->name, upper) == 0)
            return &at->zone;
    }
    if (atomic_load(&interned_count) >= INTERNED_MAX)
        return NULL;
    atomic_fetch_add(&interned_count, 1);
    Interned *made = mem_alloc_zero(sizeof *made + name.len + 1);
    made->zone = space;
    made->zone.name = memcpy(made->name, upper, name.len);
    while (!atomic_compare_exchange_weak(bucket, &made->next, made))
        continue;
    return &made->zone;
}

static int format_offset(char *out, size_t bytes, char sign, int32_t offset_s)
{
    int32_t size = offset_s < 0 ? -offset_s : offset_s;

    if (size % 60)
        return snprintf(out, bytes, "%c%02d:%02d:%02d", sign, size / 3600, size / 60 % 60,
                        size % 60);
    if (size % 3600)
        return snprintf(out, bytes, "%c%02d:%02d", sign, size / 3600, size / 60 % 60);
    return snprintf(out, bytes, "%c%02d", sign, size / 3600);
}

const TimeZone *timezone_fixed(int32_t offset_s)
{
    char east[16], west[16], name[40];

    format_offset(east, sizeof east, offset_s < 0 ? '-' : '+', offset_s);
    format_offset(west, sizeof west, offset_s < 0 ? '+' : '-', offset_s);
    snprintf(name, sizeof name, "<%s>%s", east, west);
    return intern(str_from(name));
}

static const TimeZone *find_offset(double offset_s)
{
    return __builtin_fabs(offset_s) < OFFSET_HOURS_END * 3600 ? timezone_fixed((int32_t)offset_s)
                                                              : NULL;
}

static const TimeZone *find_interval(Str quoted)
{
    Ctx ctx;
    Interval offset;

    if (quoted.len < 2 || quoted.ptr[0] != '\'' || quoted.ptr[quoted.len - 1] != '\'')
        return NULL;
    ctx_init(&ctx);
    Status st = interval_parse(&ctx, str_make(quoted.ptr + 1, quoted.len - 2), -1, NULL, &offset);
    ctx_free(&ctx);
    if (st != OK || offset.months || offset.days)
        return NULL;
    return find_offset((double)offset.us / SECOND_US);
}

const TimeZone *timezone_find(Str name)
{
    const Str keyword = STR("interval");
    double hours;

    if (name.len > keyword.len && str_equal_nocase(str_make(name.ptr, keyword.len), keyword))
        return find_interval(str_trim(str_make(name.ptr + keyword.len, name.len - keyword.len)));
    if (name.len > 0 && float_parse(name, &hours) == FLOAT_OK)
        return find_offset(hours * 3600);
    return intern(name);
}

/* The last transition at or before `at_s`. */
static uint32_t find_transition(const TimeZone *zone, int64_t at_s)
{
    uint32_t low = 0;
    uint32_t high = zone->count;

    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;
        if (zone->transitions[middle].at_s <= at_s)
            low = middle;
        else
            high = middle;
    }
    return low;
}

static int64_t floor_seconds(int64_t us)
{
    return us >= 0 ? us / SECOND_US : -((-(us + 1)) / SECOND_US) - 1;
}

static ZonePeriod period_at(const TimeZone *zone, int64_t at_s)
{
    zone = zone ? zone : &utc_zone;
    uint32_t at = find_transition(zone, at_s);

    if (at + 1 >= zone->count)
        return posix_rule_period(&zone->rule, at_s);
    return (ZonePeriod){&zone->transitions[at], zone->transitions[at + 1].at_s};
}

int32_t timezone_offset(const TimeZone *zone, int64_t utc_us)
{
    if (timezone_is_fixed(zone))
        return zone ? zone->rule.standard.offset_s : 0;
    return period_at(zone, floor_seconds(utc_us)).type->offset_s;
}

bool timezone_is_fixed(const TimeZone *zone)
{
    return zone == NULL || (zone->count <= 1 && !zone->rule.has_dst);
}

bool timezone_is_dst(const TimeZone *zone, int64_t utc_us)
{
    return period_at(zone, floor_seconds(utc_us)).type->is_dst;
}

const char *timezone_abbreviation_at(const TimeZone *zone, int64_t utc_us)
{
    return period_at(zone, floor_seconds(utc_us)).type->abbreviation;
}

int32_t timezone_offset_local(const TimeZone *zone, int64_t local_us)
{
    if (timezone_is_fixed(zone))
        return timezone_offset(zone, 0);
    /* The first transition after the day before decides, as in DetermineTimeZoneOffset. */
    int64_t local_s = floor_seconds(local_us);
    ZonePeriod period = period_at(zone, local_s - DAY_S);
    int32_t before = period.type->offset_s;
    int64_t boundary = period.end_s;
    if (boundary > local_s + 8 * DAY_S)
        return before;
    /* An abbreviation means what it meant at the instant when its zone showed that time. */
    const TimeZone *history = tzdata_abbreviation_history(zone);
    if (history)
        return period_at(zone, local_s - timezone_offset_local(history, local_us)).type->offset_s;
    int32_t after = period_at(zone, boundary).type->offset_s;
    int64_t before_s = local_s - before;
    int64_t after_s = local_s - after;
    if (before_s < boundary && after_s < boundary)
        return before;
    if (before_s > boundary && after_s >= boundary)
        return after;
    return before_s > after_s ? before : after;
}
