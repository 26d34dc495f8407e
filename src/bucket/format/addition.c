// SPDX-License-Identifier: Apache-2.0
//
// A record carries its owner's token and the counter of the version that it makes. Whatever a crash
// leaves at the end of the file, even blocks of an earlier head, can therefore not pass for one.
// See addition.h.
#include "bucket/format/addition.h"

typedef struct Addition {
    uint64_t token, counter;
    Timestamp through_ts;
    bool is_behind;
    Str blocks;
} Addition;

/* Compares the encodings, so that a new field of the head cannot be overlooked here. */
static bool is_otherwise_equal(const Head *stored, const Head *next)
{
    StrBuf before = {0}, after = {0};

    head_encode_without_commits(&before, stored);
    head_encode_without_commits(&after, next);
    bool is_equal = str_equal(strbuf_str(&before), strbuf_str(&after)) &&
                    memcmp(stored->tail, next->tail, stored->tail_bytes) == 0;
    strbuf_free(&before);
    strbuf_free(&after);
    return is_equal;
}

bool addition_encode(StrBuf *out, const Head *stored, const Head *next)
{
    if (!stored->takes_additions || next->tail_bytes < stored->tail_bytes ||
        next->through_ts < stored->through_ts || !is_otherwise_equal(stored, next))
        return false;
    size_t start = envelope_begin(out, ENVELOPE_ADDITION);

    bytes_put_u64(out, next->token);
    bytes_put_u64(out, next->counter + 1);
    bytes_put_u64(out, next->through_ts);
    bytes_put_u8(out, next->is_behind);
    bytes_put_str(out,
                  str_make(next->tail + stored->tail_bytes, next->tail_bytes - stored->tail_bytes));
    envelope_end(out, start);
    return true;
}

/* False unless *rest begins with a sound record that the head's owner wrote after this version. */
static bool take(Str *rest, const Head *head, Addition *out)
{
    Str after = *rest;
    ByteReader reader;

    if (!envelope_try_open(ENVELOPE_ADDITION, &after, &reader))
        return false;
    out->token = bytes_take_u64(&reader);
    out->counter = bytes_take_u64(&reader);
    out->through_ts = bytes_take_u64(&reader);
    out->is_behind = bytes_take_u8(&reader);
    out->blocks = bytes_take_str(&reader);
    if (reader.bad || reader.rest.len || out->token != head->token || out->counter <= head->counter)
        return false;
    *rest = after;
    return true;
}

Status additions_apply(Ctx *ctx, const char *name, Str bytes, Head *head)
{
    bool has_gap = false;
    Addition addition;

    while (bytes.len) {
        if (!take(&bytes, head, &addition)) {
            has_gap = true;
            do /* the unused room has zeros, with which no record begins */
                bytes = str_make(bytes.ptr + 1, bytes.len - 1);
            while (bytes.len && bytes.ptr[0] == '\0');
            continue;
        }
        if (has_gap || addition.counter != head->counter + 1 ||
            addition.through_ts < head->through_ts ||
            addition.blocks.len > sizeof head->tail - head->tail_bytes)
            return envelope_fail_damaged(ctx, name);
        memcpy(head->tail + head->tail_bytes, addition.blocks.ptr, addition.blocks.len);
        head->tail_bytes += (uint32_t)addition.blocks.len;
        head->counter = addition.counter;
        head->through_ts = addition.through_ts;
        head->is_behind = addition.is_behind;
    }
    return OK;
}
