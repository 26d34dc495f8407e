// SPDX-License-Identifier: Apache-2.0
//
// A record is its format, the clock, and the siblings. A site has at most one sibling, whose
// counter is that of the clock. See record.h.
#include "sync/record.h"

#include "sync/counter.h"

#define FORMAT       1u
/* Leaves room to count on. */
#define NUMBER_MAX   (UINT64_MAX - UINT32_MAX)
#define SIBLINGS_MAX 1024u
#define VALUES_MAX   2048u

enum { HAS_TEXT = 1, HAS_TIME = 2, HAS_SHARES = 4 };

static uint64_t counter_of(const SyncRecord *record, uint64_t site)
{
    for (uint32_t low = 0, high = record->clock.count; low < high;) {
        uint32_t middle = (low + high) / 2;
        if (record->clock.data[middle].site == site)
            return record->clock.data[middle].counter;
        if (record->clock.data[middle].site < site)
            low = middle + 1;
        else
            high = middle;
    }
    return 0;
}

bool sync_record_knows(const SyncRecord *record, Dot dot)
{
    return dot.counter <= counter_of(record, dot.site);
}

static bool has_sibling(const SyncRecord *record, Dot dot)
{
    for (uint32_t i = 0; i < record->siblings.count; i++) {
        if (record->siblings.data[i].dot.site == dot.site)
            return record->siblings.data[i].dot.counter == dot.counter;
    }
    return false;
}

static void add_sibling(Scope *scope, SyncRecord *record, Sibling sibling)
{
    array_push(scope, &record->siblings, sibling);
    for (Sibling *at = &array_last(&record->siblings); at > record->siblings.data; at--) {
        if (at[-1].time_us == at->time_us ? at[-1].dot.site < at->dot.site
                                          : at[-1].time_us < at->time_us)
            break;
        *at = at[-1];
        at[-1] = sibling;
    }
}

Str sync_record_encode(Scope *scope, const SyncRecord *record)
{
    StrBuf out = {0};

    if (record->siblings.count == 0)
        return STR("");
    bytes_put_u8(&out, FORMAT);
    bytes_put_u32(&out, record->clock.count);
    strbuf_append(&out, record->clock.data, record->clock.count * sizeof(Dot));
    for (uint32_t i = 0; i < record->siblings.count; i++) {
        const Sibling *sibling = &record->siblings.data[i];
        ASSERT(sibling->dot.counter == counter_of(record, sibling->dot.site));
        bytes_put_u64(&out, sibling->dot.site);
        bytes_put_u64(&out, sibling->time_us);
        bytes_put_u32(&out, sibling->count);
        for (uint32_t k = 0; k < sibling->count; k++) {
            SyncValue value = sibling->values[k];
            uint8_t has = (value.text.ptr ? HAS_TEXT : 0) |
                          (value.time_us != sibling->time_us ? HAS_TIME : 0) |
                          (value.shares.len ? HAS_SHARES : 0);
            bytes_put_u8(&out, has);
            if (has & HAS_TEXT)
                bytes_put_str(&out, value.text);
            if (has & HAS_TIME)
                bytes_put_u64(&out, value.time_us);
            if (has & HAS_SHARES)
                bytes_put_str(&out, value.shares);
        }
    }
    Str bytes = str_copy(scope, strbuf_str(&out));
    strbuf_free(&out);
    return bytes;
}

static void take_sibling(Scope *scope, ByteReader *reader, SyncRecord *record)
{
    Sibling sibling = {.dot.site = bytes_take_u64(reader)};

    sibling.dot.counter = counter_of(record, sibling.dot.site);
    sibling.time_us = bytes_take_u64(reader);
    sibling.count = bytes_take_count(reader, 1);
    reader->bad |= sibling.dot.counter == 0 || sibling.time_us > NUMBER_MAX ||
                   sibling.count > VALUES_MAX || record->siblings.count == SIBLINGS_MAX ||
                   has_sibling(record, sibling.dot);
    if (reader->bad)
        return;
    sibling.values = scope_new_array(scope, SyncValue, sibling.count + 1);
    for (SyncValue *value = sibling.values; value < sibling.values + sibling.count; value++) {
        uint8_t has = bytes_take_u8(reader);
        value->text = has & HAS_TEXT ? bytes_take_str(reader) : (Str){0};
        value->time_us = has & HAS_TIME ? bytes_take_u64(reader) : sibling.time_us;
        value->shares = has & HAS_SHARES ? bytes_take_str(reader) : (Str){0};
        reader->bad |=
            value->time_us > sibling.time_us || (value->shares.len && !counter_is_valid(value));
    }
    add_sibling(scope, record, sibling);
}

Status sync_record_decode(Ctx *ctx, Scope *scope, Str bytes, SyncRecord *out)
{
    ByteReader reader = {.rest = bytes, .bad = bytes.len > SYNC_RECORD_BYTES_MAX};

    *out = (SyncRecord){0};
    if (bytes.len == 0)
        return OK;
    uint8_t format = bytes_take_u8(&reader);
    for (uint32_t left = bytes_take_count(&reader, sizeof(Dot)); left > 0; left--) {
        Dot dot = {.site = bytes_take_u64(&reader)};
        dot.counter = bytes_take_u64(&reader);
        reader.bad |= dot.counter > NUMBER_MAX ||
                      (out->clock.count && array_last(&out->clock).site >= dot.site);
        array_push(scope, &out->clock, dot);
    }
    do
        take_sibling(scope, &reader, out);
    while (reader.rest.len && !reader.bad);
    if (format == FORMAT && !reader.bad)
        return OK;
    return error_raise(ctx, E_INVALID_BINARY,
                       "the versions of a row are malformed, too many or too large");
}

static SyncRecord merge_clocks(Scope *scope, const SyncRecord *a, const SyncRecord *b)
{
    SyncRecord out = {0};

    for (uint32_t i = 0, k = 0; i < a->clock.count || k < b->clock.count;) {
        bool is_a = k == b->clock.count ||
                    (i < a->clock.count && a->clock.data[i].site <= b->clock.data[k].site);
        Dot dot = is_a ? a->clock.data[i++] : b->clock.data[k++];
        if (out.clock.count && array_last(&out.clock).site == dot.site)
            array_last(&out.clock).counter = MAX(array_last(&out.clock).counter, dot.counter);
        else
            array_push(scope, &out.clock, dot);
    }
    return out;
}

/* A write that one side knows but no longer has was superseded. */
SyncRecord sync_record_merge(Scope *scope, const SyncRecord *a, const SyncRecord *b)
{
    SyncRecord out = merge_clocks(scope, a, b);

    for (uint32_t i = 0; i < a->siblings.count; i++) {
        Dot dot = a->siblings.data[i].dot;
        if (!sync_record_knows(b, dot) || has_sibling(b, dot))
            add_sibling(scope, &out, a->siblings.data[i]);
    }
    for (uint32_t i = 0; i < b->siblings.count; i++) {
        if (!sync_record_knows(a, b->siblings.data[i].dot))
            add_sibling(scope, &out, b->siblings.data[i]);
    }
    return out;
}

Sibling sync_record_visible(Scope *scope, const SyncRecord *record, bool by_column)
{
    Sibling newest = record->siblings.count ? array_last(&record->siblings) : (Sibling){0};
    Sibling out = newest;

    if (record->siblings.count == 1 || out.count == 0)
        return out;
    for (uint32_t i = 0; i < record->siblings.count; i++)
        out.count = MAX(out.count, record->siblings.data[i].count);
    out.values = scope_new_array(scope, SyncValue, out.count);
    for (uint32_t k = 0; k < out.count; k++) {
        bool takes_newest = !by_column && sibling_value(&newest, k).time_us;
        SyncValue *to = &out.values[k];

        for (uint32_t i = 0; i < record->siblings.count; i++) {
            SyncValue value = sibling_value(&record->siblings.data[i], k);
            if (to->shares.len && value.shares.len)
                *to = counter_merge(scope, to, &value);
            else if (k < record->siblings.data[i].count && !to->shares.len &&
                     (value.shares.len || takes_newest || value.time_us >= to->time_us))
                *to = value;
        }
    }
    return out;
}

static bool is_same_text(Str a, Str b)
{
    return a.ptr && b.ptr ? str_equal(a, b) : a.ptr == b.ptr;
}

static bool sets_only_unset(const Sibling *visible, const Sibling *write)
{
    bool sets = write->count > visible->count;

    for (uint32_t i = 0; i < write->count; i++) {
        SyncValue before = sibling_value(visible, i);
        if (is_same_text(before.text, write->values[i].text))
            continue;
        if (before.time_us)
            return false;
        sets = true;
    }
    return sets;
}

SyncRecord sync_record_write(Scope *scope, const SyncRecord *old, Sibling write, SyncRules rules)
{
    Sibling visible = sync_record_visible(scope, old, rules.by_column);
    uint64_t counter = counter_of(old, write.dot.site);
    bool is_fill = rules.fill == FILL_ALWAYS
                       ? old->siblings.count && (visible.count > 0) == (write.count > 0)
                       : rules.fill == FILL_IF_ONLY_UNSET && visible.count && write.count &&
                             sets_only_unset(&visible, &write);

    write.dot.counter = MAX(write.dot.counter, MIN(counter + 1, NUMBER_MAX));
    write.time_us =
        is_fill ? visible.time_us : MAX(write.time_us, MIN(visible.time_us + 1, NUMBER_MAX));
    /* A row that follows a deletion must not inherit what was added to the deleted one. */
    uint64_t epoch = old->siblings.count || rules.resets_counters ? write.time_us : 0;
    for (uint32_t i = 0; i < write.count; i++) {
        SyncValue before = sibling_value(&visible, i), *value = &write.values[i];
        bool keeps_time = visible.count && is_same_text(before.text, value->text) &&
                          (rules.by_column || before.time_us == 0);
        value->time_us = keeps_time ? before.time_us : write.time_us;
        if (rules.is_counter && rules.is_counter[i])
            value->shares = counter_write(scope, before.shares, value->text, write.dot, epoch);
    }
    SyncRecord out = merge_clocks(scope, old, &(SyncRecord){.clock = {&write.dot, 1, 1}});
    add_sibling(scope, &out, write);
    return out;
}

bool sync_record_is_only(const SyncRecord *record, const Sibling *write, const bool *is_counter)
{
    const Sibling *only = record->siblings.data;
    bool is_same = record->siblings.count == 1 && only->count <= write->count &&
                   (only->count > 0) == (write->count > 0);

    for (uint32_t i = 0; is_same && i < write->count; i++) {
        SyncValue value = sibling_value(only, i);
        is_same = is_same_text(value.text, write->values[i].text) &&
                  (value.shares.len > 0) == is_counter[i];
    }
    return is_same;
}
