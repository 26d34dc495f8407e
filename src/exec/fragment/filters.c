// SPDX-License-Identifier: Apache-2.0
//
// Runtime join filters across the network. A hash join on the coordinator whose keys are dense
// integers has a bitmap of them, which goes to the fragment's scans below its probe side. Joins
// inside a fragment make their filters there.
#include "exec/fragment/fragment_int.h"
#include "exec/join/hash_join.h"
#include "exec/join/join_filter.h"

#define BITMAP_BYTES_MAX ((size_t)4 << 20)

static size_t bitmap_bytes(const KeySpan *span)
{
    return (key_span_values(span) / 64 + 1) * sizeof(uint64_t);
}

void filters_encode(const Query *query, const FragmentParts *parts, StrBuf *out)
{
    for (uint32_t i = 0; i < parts->scans.count; i++) {
        for (const JoinFilter *filter = query->join_filters; filter; filter = filter->next) {
            const HashTable *table = &filter->join->table;
            if (filter->scan != parts->scans.data[i] || !table->present ||
                hash_join_spilled(filter->join) || bitmap_bytes(&table->span) > BITMAP_BYTES_MAX)
                continue;
            bytes_put_u8(out, true);
            bytes_put_u32(out, filter->slots[0]);
            bytes_put_u64(out, (uint64_t)table->span.low);
            bytes_put_u64(out, (uint64_t)table->span.high);
            strbuf_append(out, table->present, bitmap_bytes(&table->span));
        }
        bytes_put_u8(out, false);
    }
}

/* Its join has only what join_filter.c looks at. */
static JoinFilter *take_filter(Scope *scope, ByteReader *reader, const Plan *scan)
{
    JoinFilter *filter = scope_new(scope, JoinFilter);
    HashJoin *join = scope_new(scope, HashJoin);

    *filter = (JoinFilter){
        .scan = scan, .join = join, .keys_count = 1, .slots = scope_new(scope, uint32_t)};
    filter->slots[0] = bytes_take_u32(reader);
    join->notes_span = true;
    join->table.span.low = (int64_t)bytes_take_u64(reader);
    join->table.span.high = (int64_t)bytes_take_u64(reader);
    Str bitmap = bytes_take(reader, bitmap_bytes(&join->table.span));
    join->table.present = memcpy(scope_alloc(scope, bitmap.len + 1), bitmap.ptr, bitmap.len);
    join->table.buckets = (_Atomic uint64_t *)join->table.present;
    reader->bad |= filter->slots[0] >= scan->columns_count;
    return filter;
}

JoinFilter *filters_decode(Scope *scope, ByteReader *reader, const FragmentParts *parts)
{
    JoinFilter *first = NULL;

    for (uint32_t i = 0; i < parts->scans.count; i++) {
        while (bytes_take_u8(reader)) {
            JoinFilter *filter = take_filter(scope, reader, parts->scans.data[i]);
            filter->next = first;
            first = filter;
        }
    }
    return first;
}
