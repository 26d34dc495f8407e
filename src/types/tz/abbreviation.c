// SPDX-License-Identifier: Apache-2.0
//
// Time zone abbreviations as zones; see timezone.h. One that is tied to an IANA zone means, at each
// instant, what it last meant there (MSK was +04 from 2011 to 2014), or the zone's own offset if
// the zone never used it.
#include "base/memory.h"
#include "types/tz/tzdata.h"

static const struct {
    TimeZone fixed;
    const char *history;
} rows[] = {
#define TIMEZONE_ABBREVIATION(text, offset_s, is_dst, zone) \
    {{.name = text, .rule.standard = {0, offset_s, is_dst, text}}, zone},
#include "types/timezone_abbreviations.def"
#undef TIMEZONE_ABBREVIATION
};

static _Atomic(TimeZone *) derived[ARRAY_COUNT(rows)];

static TimeZone *derive(const TimeZone *history, const char *name)
{
    TimeZone *zone = mem_alloc_zero(sizeof *zone + history->count * sizeof(ZoneTransition));
    ZoneTransition *kept = (ZoneTransition *)(zone + 1);

    for (uint32_t i = 0; i < history->count; i++) {
        if (strcmp(history->transitions[i].abbreviation, name) == 0)
            zone->rule.standard = kept[zone->count++] = history->transitions[i];
    }
    kept[0].at_s = INT64_MIN;
    zone->transitions = kept;
    if (zone->count == 0)
        *zone = *history;
    zone->name = name;
    return zone;
}

const TimeZone *timezone_abbreviation_row(uint32_t index)
{
    if (index >= ARRAY_COUNT(rows))
        return NULL;
    TimeZone *known = atomic_load(&derived[index]);
    if (known)
        return known;
    const TimeZone *history =
        *rows[index].history ? tzdata_find(str_from(rows[index].history)) : NULL;
    if (history == NULL)
        return &rows[index].fixed;
    TimeZone *zone = derive(history, rows[index].fixed.name);
    if (atomic_compare_exchange_strong(&derived[index], &known, zone))
        return zone;
    mem_free(zone);
    return known;
}

const TimeZone *timezone_abbreviation(Str name)
{
    if (name.len == 0 || name.len > ZONE_ABBREVIATION_MAX)
        return NULL;
    for (uint32_t i = 0; i < ARRAY_COUNT(rows); i++) {
        const char *known = rows[i].fixed.name;
        if ((known[0] | 0x20) == (name.ptr[0] | 0x20) && str_equal_nocase(name, str_from(known)))
            return timezone_abbreviation_row(i);
    }
    return NULL;
}

const TimeZone *tzdata_abbreviation_history(const TimeZone *zone)
{
    for (uint32_t i = 0; zone && i < ARRAY_COUNT(rows); i++) {
        if (zone->name == rows[i].fixed.name && *rows[i].history)
            return tzdata_find(str_from(rows[i].history));
    }
    return NULL;
}
