// SPDX-License-Identifier: Apache-2.0
//
// Encoding and decoding of a head, and the upkeep of its history. A decoded head has a log without
// holes from its oldest checkpoint on. See head.h.
#include "bucket/format/head.h"

#include "bucket/format/addition.h"

#define CHECKPOINT_BYTES   (OBJECT_ID_SIZE + 4 * sizeof(uint64_t))
#define SPAN_BYTES         (OBJECT_ID_SIZE + sizeof(uint64_t))
/* This follows the envelope, where 0.2.0 ignores it. That release refuses another field inside. */
#define LEGAL_HOLD_TRAILER "legal hold\n"

void head_copy(Head *to, const Head *from)
{
    memcpy(to, from, offsetof(Head, checkpoints));
    memcpy(to->checkpoints, from->checkpoints, from->checkpoints_count * sizeof *to->checkpoints);
    memcpy(to->spans, from->spans, from->spans_count * sizeof *to->spans);
    memcpy(to->tail, from->tail, from->tail_bytes);
}

static void encode(StrBuf *out, const Head *head, bool with_commits)
{
    size_t start = envelope_begin_format(
        out, ENVELOPE_HEAD, head->takes_additions ? BUCKET_FORMAT_ADDITIONS : BUCKET_FORMAT);

    bytes_put_u32(out, head->group);
    bytes_put_u32(out, head->epoch);
    bytes_put_u64(out, head->token);
    bytes_put_u64(out, head->counter);
    bytes_put_u8(out, (uint8_t)head->state);
    bytes_put_u8(out, (uint8_t)head->origin);
    bytes_put_u8(out, head->commits_to_store);
    bytes_put_u8(out, with_commits && head->is_behind);
    bytes_put_u32(out, head->lag_ms);
    bytes_put_str(out, str_from(head->address));
    bytes_put_u64(out, (uint64_t)head->wake_us);
    bytes_put_u64(out, (uint64_t)head->retention_us);
    bytes_put_u64(out, head->sequence);
    object_id_put(out, head->settled);
    bytes_put_u32(out, PINS_COUNT);
    for (uint32_t i = 0; i < PINS_COUNT; i++)
        object_id_put(out, head->pins[i]);
    bytes_put_u64(out, with_commits ? head->through_ts : 0);
    bytes_put_u64(out, head->next_segment);
    bytes_put_u32(out, head->checkpoints_count);
    for (uint32_t i = 0; i < head->checkpoints_count; i++) {
        const HeadCheckpoint *checkpoint = &head->checkpoints[i];

        object_id_put(out, checkpoint->id);
        bytes_put_u64(out, checkpoint->from_ts);
        bytes_put_u64(out, checkpoint->end_ts);
        bytes_put_u64(out, checkpoint->erased_ts);
        bytes_put_u64(out, checkpoint->segment);
    }
    bytes_put_u32(out, head->spans_count);
    for (uint32_t i = 0; i < head->spans_count; i++) {
        object_id_put(out, head->spans[i].first);
        bytes_put_u64(out, head->spans[i].count);
    }
    bytes_put_str(out, str_make(head->tail, with_commits ? head->tail_bytes : 0));
    bytes_put_u64(out, head->cluster_id);
    bytes_put_u64(out, head->term);
    bytes_put_u64(out, (uint64_t)head->wake_ended_us);
    if (head->takes_additions)
        bytes_put_u8(out, head->has_legal_hold);
    envelope_end(out, start);
    if (head->has_legal_hold && !head->takes_additions)
        strbuf_append_str(out, STR(LEGAL_HOLD_TRAILER));
}

void head_encode(StrBuf *out, const Head *head)
{
    encode(out, head, true);
}

void head_encode_without_commits(StrBuf *out, const Head *head)
{
    encode(out, head, false);
}

static uint32_t take_count(ByteReader *reader, size_t item_bytes, uint32_t max)
{
    uint32_t count = bytes_take_count(reader, item_bytes);

    reader->bad |= count > max;
    return reader->bad ? 0 : count;
}

static void take_checkpoints(ByteReader *reader, Head *out)
{
    HeadCheckpoint before = {0};

    out->checkpoints_count = take_count(reader, CHECKPOINT_BYTES, HEAD_CHECKPOINTS_MAX);
    for (uint32_t i = 0; i < out->checkpoints_count; i++) {
        HeadCheckpoint *checkpoint = &out->checkpoints[i];

        checkpoint->id = object_id_take(reader);
        checkpoint->from_ts = bytes_take_u64(reader);
        checkpoint->end_ts = bytes_take_u64(reader);
        checkpoint->erased_ts = bytes_take_u64(reader);
        checkpoint->segment = bytes_take_u64(reader);
        /* OBJ-2 */
        reader->bad |= checkpoint->end_ts > out->through_ts || checkpoint->end_ts < before.end_ts ||
                       checkpoint->from_ts > checkpoint->end_ts ||
                       checkpoint->segment > out->next_segment ||
                       checkpoint->segment < before.segment;
        before = *checkpoint;
    }
}

static void take_log(ByteReader *reader, Head *out)
{
    uint64_t next = out->checkpoints_count ? out->checkpoints[0].segment : out->next_segment;

    out->spans_count = take_count(reader, SPAN_BYTES, HEAD_SPANS_MAX);
    for (uint32_t i = 0; i < out->spans_count; i++) {
        HeadSpan *span = &out->spans[i];

        span->first = object_id_take(reader);
        span->count = bytes_take_u64(reader);
        reader->bad |= span->first.number != next || span->first.epoch == 0 || span->count == 0 ||
                       span->count > out->next_segment - next;
        next += span->count;
    }
    Str tail = bytes_take_str(reader);
    reader->bad |= next != out->next_segment || tail.len > sizeof out->tail;
    out->tail_bytes = reader->bad ? 0 : (uint32_t)tail.len;
    memcpy(out->tail, tail.ptr, out->tail_bytes);
}

Status head_decode(Ctx *ctx, uint32_t group, Str bytes, Head *out)
{
    Status st = OK;
    StoreKey key = key_of_group(FOLDER_HEADS, group);
    Str rest = bytes;
    ByteReader reader;

    memset(out, 0, sizeof *out);
    TRY(envelope_open(ctx, ENVELOPE_HEAD, key.text, &rest, &reader));
    bool has_additions = envelope_format(bytes) == BUCKET_FORMAT_ADDITIONS;
    out->group = bytes_take_u32(&reader);
    out->epoch = bytes_take_u32(&reader);
    out->token = bytes_take_u64(&reader);
    out->counter = bytes_take_u64(&reader);
    out->state = (HeadState)bytes_take_u8(&reader);
    out->origin = (HeadOrigin)bytes_take_u8(&reader);
    out->commits_to_store = bytes_take_u8(&reader);
    out->is_behind = bytes_take_u8(&reader);
    out->lag_ms = bytes_take_u32(&reader);
    bytes_take_text(&reader, out->address, sizeof out->address);
    out->wake_us = (int64_t)bytes_take_u64(&reader);
    out->retention_us = (int64_t)bytes_take_u64(&reader);
    out->sequence = bytes_take_u64(&reader);
    out->settled = object_id_take(&reader);
    uint32_t pins_count = take_count(&reader, OBJECT_ID_SIZE, PINS_COUNT);
    for (uint32_t i = 0; i < pins_count; i++)
        out->pins[i] = object_id_take(&reader);
    out->through_ts = bytes_take_u64(&reader);
    out->next_segment = bytes_take_u64(&reader);
    take_checkpoints(&reader, out);
    take_log(&reader, out);
    if (reader.rest.len) {
        out->cluster_id = bytes_take_u64(&reader);
        out->term = bytes_take_u64(&reader);
    }
    if (reader.rest.len)
        out->wake_ended_us = (int64_t)bytes_take_u64(&reader);
    if (has_additions) {
        out->has_legal_hold = bytes_take_u8(&reader);
    } else {
        out->has_legal_hold = rest.len > 0;
        reader.bad |= out->has_legal_hold && !str_is(rest, LEGAL_HOLD_TRAILER);
    }
    reader.bad |= out->group != group || out->state >= HEAD_STATES_COUNT ||
                  out->origin >= ORIGINS_COUNT || out->retention_us < 0 || out->wake_us < 0 ||
                  out->wake_ended_us < 0;
    TRY(envelope_close(ctx, key.text, &reader));
    if (has_additions)
        TRY(additions_apply(ctx, key.text, rest, out));
done:
    return st;
}

/* --- history -------------------------------------------------------------------------------- */

void head_set_wake(Head *head, int64_t wake_us, int64_t now_us)
{
    if (head->wake_us && !wake_us)
        head->wake_ended_us = now_us;
    head->wake_us = wake_us;
}

ObjectId head_segment(const Head *head, uint64_t number)
{
    for (uint32_t i = head->spans_count; i-- > 0;) {
        const HeadSpan *span = &head->spans[i];

        if (number >= span->first.number && number - span->first.number < span->count)
            return (ObjectId){span->first.group, span->first.epoch, number};
    }
    return (ObjectId){0};
}

void head_add_segment(Head *head)
{
    const HeadSpan *last = head->spans_count ? &head->spans[head->spans_count - 1] : NULL;

    if (!last || last->first.group != head->group || last->first.epoch != head->epoch) {
        ASSERT(head->spans_count < HEAD_SPANS_MAX);
        head->spans[head->spans_count++] =
            (HeadSpan){{head->group, head->epoch, head->next_segment}, 0};
    }
    head->spans[head->spans_count - 1].count++;
    head->next_segment++;
    head->tail_bytes = 0;
}

void head_drop_oldest(Head *head, uint32_t count)
{
    uint32_t kept = 0;

    ASSERT(count <= head->checkpoints_count);
    head->checkpoints_count -= count;
    memmove(head->checkpoints, head->checkpoints + count,
            head->checkpoints_count * sizeof *head->checkpoints);
    uint64_t first = head->checkpoints_count ? head->checkpoints[0].segment : head->next_segment;
    for (uint32_t i = 0; i < head->spans_count; i++) {
        HeadSpan span = head->spans[i];
        uint64_t cut = MIN(span.count, first - MIN(first, span.first.number));

        span.first.number += cut;
        span.count -= cut;
        if (span.count)
            head->spans[kept++] = span;
    }
    head->spans_count = kept;
}

/* The one whose loss leaves the smallest gap for its age, so recent ones stay dense. */
static uint32_t least_useful(const Head *head, Timestamp now_ts)
{
    uint32_t chosen = 1;
    double least = 2;

    for (uint32_t i = 1; i + 1 < head->checkpoints_count; i++) {
        Timestamp before_ts = head->checkpoints[i - 1].end_ts;
        double gap = (double)(head->checkpoints[i + 1].end_ts - before_ts);
        double share = gap / ((double)(now_ts - before_ts) + 1);

        if (share < least) {
            least = share;
            chosen = i;
        }
    }
    return chosen;
}

void head_add_checkpoint(Head *head, const HeadCheckpoint *checkpoint)
{
    ASSERT(checkpoint->end_ts <= head->through_ts); /* OBJ-2 */
    ASSERT(!head->checkpoints_count || checkpoint->end_ts >= head_newest(head)->end_ts);
    if (head->checkpoints_count == HEAD_CHECKPOINTS_MAX) {
        uint32_t at = least_useful(head, checkpoint->end_ts);

        head->checkpoints_count--;
        memmove(head->checkpoints + at, head->checkpoints + at + 1,
                (head->checkpoints_count - at) * sizeof *checkpoint);
    }
    head->checkpoints[head->checkpoints_count++] = *checkpoint;
    head->sequence++;
    while (head->spans_count > HEAD_SPANS_MAX / 2 && head->checkpoints_count > 1)
        head_drop_oldest(head, 1);
}

bool head_drop_before(Head *head, Timestamp ts)
{
    uint32_t count = 0;

    while (count + 1 < head->checkpoints_count && head->checkpoints[count + 1].from_ts <= ts)
        count++;
    head_drop_oldest(head, count);
    return count > 0;
}

bool head_expire(Head *head, int64_t now_us)
{
    Timestamp oldest_ts = (Timestamp)MAX(now_us - head->retention_us, 0) << TIMESTAMP_COUNTER_BITS;

    return head_drop_before(head, head->retention_us ? oldest_ts : TIMESTAMP_MAX);
}
