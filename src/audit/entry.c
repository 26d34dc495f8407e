// SPDX-License-Identifier: Apache-2.0
//
// The encoding of entries. Numbers and lengths are LEB128, since most are small.
// See entry.h.
#include "audit/entry.h"

#define ENTRY_FORMAT     1u
#define NUMBER_BYTES_MAX ((size_t)10)
#define TIME_US_MAX      UINT64_C(253402300799999999) /* the end of the year 9999 */

static char *put_number(char *at, uint64_t number)
{
    for (; number >= 0x80; number >>= 7)
        *at++ = (char)(number | 0x80);
    *at++ = (char)number;
    return at;
}

static void append_number(StrBuf *out, uint64_t number)
{
    char *start = strbuf_reserve(out, NUMBER_BYTES_MAX);

    out->len += (size_t)(put_number(start, number) - start);
}

static void append_text(StrBuf *out, Str text)
{
    char *start = strbuf_reserve(out, NUMBER_BYTES_MAX + text.len);
    char *at = put_number(start, text.len);

    if (text.len)
        memcpy(at, text.ptr, text.len);
    out->len += (size_t)(at - start) + text.len;
}

static uint64_t take_number(ByteReader *reader)
{
    uint64_t number = 0;

    for (uint32_t shift = 0; shift < 64; shift += 7) {
        uint8_t byte = bytes_take_u8(reader);
        number |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80)
            return number;
    }
    reader->bad = true;
    return 0;
}

static uint64_t take_within(ByteReader *reader, uint64_t low, uint64_t end)
{
    uint64_t number = take_number(reader);

    reader->bad |= number < low || number >= end;
    return reader->bad ? low : number;
}

static Str take_text(ByteReader *reader)
{
    return bytes_take(reader, take_number(reader));
}

void audit_item_encode(StrBuf *out, const AuditItem *item)
{
    append_number(out, item->kind);
    append_number(out, item->number);
    append_text(out, item->name);
    append_text(out, item->text);
}

bool audit_item_next(ByteReader *items, AuditItem *out)
{
    if (items->rest.len == 0)
        return false;
    out->kind = (AuditItemKind)take_within(items, AUDIT_STATEMENT, AUDIT_ITEMS_END);
    out->number = take_within(items, 0,
                              out->kind == AUDIT_GRANT       ? AUDIT_ACCESSES_END
                              : out->kind == AUDIT_STATEMENT ? TIME_US_MAX
                                                             : UINT64_MAX);
    out->name = take_text(items);
    out->text = take_text(items);
    return !items->bad;
}

void audit_entry_encode(StrBuf *out, const AuditEntry *entry)
{
    const AuditSource *source = &entry->source;

    append_number(out, ENTRY_FORMAT);
    append_number(out, entry->event);
    append_number(out, entry->outcome);
    append_number(out, (uint64_t)entry->time_us);
    append_number(out, entry->transaction);
    append_number(out, source->session);
    append_text(out, source->user);
    append_text(out, source->database);
    append_text(out, source->client);
    append_text(out, source->protocol);
    append_text(out, source->application);
    strbuf_append_str(out, entry->items);
}

Status audit_entry_decode(Ctx *ctx, Str bytes, AuditEntry *out)
{
    ByteReader reader = {.rest = bytes};
    AuditSource *source = &out->source;
    AuditItem item;

    take_within(&reader, ENTRY_FORMAT, ENTRY_FORMAT + 1);
    out->event = (AuditEvent)take_within(&reader, AUDIT_START, AUDIT_EVENTS_END);
    out->outcome = (AuditOutcome)take_within(&reader, AUDIT_SUCCEEDED, AUDIT_OUTCOMES_END);
    out->time_us = (int64_t)take_within(&reader, 0, TIME_US_MAX);
    out->transaction = take_number(&reader);
    source->session = (uint32_t)take_number(&reader);
    source->user = take_text(&reader);
    source->database = take_text(&reader);
    source->client = take_text(&reader);
    source->protocol = take_text(&reader);
    source->application = take_text(&reader);
    out->items = reader.rest;
    while (audit_item_next(&reader, &item)) {
    }
    return reader.bad ? error_raise(ctx, E_DATA_CORRUPTED,
                                    "an audit entry is malformed or has an unknown format")
                      : OK;
}

const char *audit_event_name(AuditEvent event)
{
    static const char *const names[] = {[AUDIT_START] = "start",
                                        [AUDIT_STOP] = "stop",
                                        [AUDIT_RESUME] = "resume",
                                        [AUDIT_LOGIN] = "login",
                                        [AUDIT_TRANSACTION] = "transaction"};

    return names[event];
}

const char *audit_outcome_name(AuditOutcome outcome)
{
    static const char *const names[] = {
        [AUDIT_SUCCEEDED] = "succeeded", [AUDIT_FAILED] = "failed",
        [AUDIT_COMMITTED] = "committed", [AUDIT_ROLLED_BACK] = "rolled_back",
        [AUDIT_PREPARED] = "prepared",   [AUDIT_UNKNOWN] = "unknown",
        [AUDIT_OPEN] = "open",
    };

    return names[outcome];
}
