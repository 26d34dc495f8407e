// SPDX-License-Identifier: Apache-2.0
//
// pg_timezone_names and pg_timezone_abbrevs: each zone and abbreviation as of the start of the
// current transaction. See view_int.h.
#include "catalog/view_int.h"

#include "types/datetime.h"
#include "types/tz/tzdata.h"

static void write_zone(RowWriter *writer, const Catalog *catalog, const TimeZone *zone,
                       bool with_abbreviation)
{
    const SessionInfo *session = catalog_session(catalog);
    int64_t now_us = session ? session->transaction_start_us : 0;

    writer_c(writer, zone->name);
    if (with_abbreviation)
        writer_c(writer, timezone_abbreviation_at(zone, now_us));
    writer_interval(writer, (Interval){.us = timezone_offset(zone, now_us) * US_PER_SECOND});
    writer_bool(writer, timezone_is_dst(zone, now_us));
    writer_end(writer);
}

Status view_pg_timezone_names(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    for (uint32_t i = 0; i < tzdata_count(); i++) {
        const TimeZone *zone = tzdata_zone(i);
        if (zone)
            write_zone(writer, catalog, zone, true);
    }
    return ctx_check_cancel(ctx);
}

Status view_pg_timezone_abbrevs(Ctx *ctx, RowWriter *writer, const Catalog *catalog)
{
    const TimeZone *zone;

    for (uint32_t i = 0; (zone = timezone_abbreviation_row(i)) != NULL; i++)
        write_zone(writer, catalog, zone, false);
    return ctx_check_cancel(ctx);
}
