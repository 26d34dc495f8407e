// SPDX-License-Identifier: Apache-2.0
//
// A zone travels by its name.
// See literal_context.h.
#include "sql/plan/literal_context.h"

#include "types/timezone.h"

void literal_context_encode(StrBuf *out, const TypeIoContext *io)
{
    bytes_put_u8(out, io->date_order);
    bytes_put_u8(out, io->interval_style);
    bytes_put_u64(out, (uint64_t)io->now_us);
    bytes_put_str(out, io->zone ? str_from(timezone_name(io->zone)) : STR(""));
}

void literal_context_decode(ByteReader *reader, TypeIoContext *io)
{
    io->date_order = bytes_take_u8(reader);
    io->interval_style = bytes_take_u8(reader);
    io->now_us = (int64_t)bytes_take_u64(reader);
    Str zone = bytes_take_str(reader);

    io->zone = zone.len ? timezone_find(zone) : NULL;
    reader->bad |= (zone.len && !io->zone) || io->date_order > DATE_ORDER_YMD ||
                   io->interval_style > INTERVAL_STYLE_ISO_8601;
}

bool literal_settings_equal(const TypeIoContext *a, const TypeIoContext *b)
{
    return a->date_order == b->date_order && a->interval_style == b->interval_style &&
           a->zone == b->zone;
}
