// SPDX-License-Identifier: Apache-2.0
//
// Encoding events, and choosing what of a statement may be kept. Sessions and shard/health/events.c
// write events; the view dbaspot.events reads them. See events.h.
#include "monitor/events.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "os/steady_clock.h"

#define FORMAT         1u
#define HEAD_BYTES_MAX 200u

static const char *const kind_names[] = {
#define X(id, number, name) [id] = (name),
    EVENT_KINDS(X)
#undef X
};

const char *cluster_event_kind_name(ClusterEventKind kind)
{
    return kind_names[kind];
}

void cluster_event_encode(const ClusterEvent *event, StrBuf *key, StrBuf *row)
{
    int64_t time_us = event->time_us ? event->time_us : clock_steady_us();

    bytes_put_u8(row, FORMAT);
    bytes_put_u8(row, (uint8_t)event->kind);
    bytes_put_u32(row, event->node);
    bytes_put_u32(row, event->set);
    bytes_put_str(row, event->user);
    bytes_put_str(row, event->database);
    bytes_put_str(row, event->message);
    bytes_put_u8(key, event->kind != EVENT_DDL);
    bytes_put_u64(key, __builtin_bswap64((uint64_t)time_us));
    bytes_put_u64(key, hash_str(strbuf_str(row)));
}

bool cluster_event_decode(Str key, Str row, ClusterEvent *out)
{
    ByteReader place = {.rest = key}, reader = {.rest = row};
    uint8_t format = bytes_take_u8(&reader), kind = bytes_take_u8(&reader);

    bytes_take_u8(&place);
    out->time_us = (int64_t)__builtin_bswap64(bytes_take_u64(&place));
    out->kind = (ClusterEventKind)kind;
    out->node = bytes_take_u32(&reader);
    out->set = bytes_take_u32(&reader);
    out->user = bytes_take_str(&reader);
    out->database = bytes_take_str(&reader);
    out->message = bytes_take_str(&reader);
    return format == FORMAT && kind < ARRAY_COUNT(kind_names) && !reader.bad && !place.bad;
}

static bool is_letter(char c)
{
    return ((c | ' ') >= 'a' && (c | ' ') <= 'z') || c == '_' || (unsigned char)c >= 0x80;
}

/* The end of the name that begins at `at`; `at` itself if none does. */
static size_t skip_name(Str text, size_t at)
{
    if (text.ptr[at] == '"') {
        const char *end = memchr(text.ptr + at + 1, '"', text.len - at - 1);

        return end ? (size_t)(end - text.ptr) + 1 : at;
    }
    size_t end = at;
    while (end < text.len &&
           (is_letter(text.ptr[end]) || (end > at && text.ptr[end] >= '0' && text.ptr[end] <= '9')))
        end++;
    return end < text.len && text.ptr[end] == '\'' ? at : end; /* the prefix of a string */
}

/* Leading comments, which may nest. */
static Str skip_comments(Str text)
{
    size_t at = 0;

    for (uint32_t depth = 0; at < text.len; at++) {
        Str pair = str_make(text.ptr + at, MIN(text.len - at, (size_t)2));

        if (str_is(pair, "/*")) {
            depth++;
            at++;
        } else if (depth && str_is(pair, "*/")) {
            depth--;
            at++;
        } else if (!depth && str_is(pair, "--")) {
            while (at + 1 < text.len && text.ptr[at] != '\n')
                at++;
        } else if (!depth && (unsigned char)text.ptr[at] > ' ') {
            break;
        }
    }
    return str_make(text.ptr + at, text.len - at);
}

Str cluster_event_statement_head(Str text)
{
    size_t at = 0;
    bool has_set = false;

    text = skip_comments(text);
    while (at < text.len) {
        bool separates =
            (unsigned char)text.ptr[at] <= ' ' || text.ptr[at] == '.' || text.ptr[at] == ',';
        size_t end = separates ? at + 1 : skip_name(text, at);

        if (end == at || end > HEAD_BYTES_MAX)
            break;
        Str word = str_make(text.ptr + at, end - at);
        if (has_set && str_equal_nocase(word, STR("to"))) /* a setting's value needs no quotes */
            break;
        has_set |= str_equal_nocase(word, STR("set"));
        at = end;
    }
    return str_trim(str_make(text.ptr, at));
}
