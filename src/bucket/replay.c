// SPDX-License-Identifier: Apache-2.0
//
// Applies the log after a head's newest checkpoint, as a standby would. Segments are fetched a few
// at a time. Each block must continue the one before it, so a missing or misplaced one is an error.
// See bucket_int.h.
#include "bucket/bucket_int.h"

#include "bucket/format/block.h"
#include "storage/replica/replica.h"

#define BATCH_SEGMENTS 16u

typedef struct Replay {
    Bucket *bucket;
    Sealer sealer;
    Timestamp ts; /* every commit up to here is applied */
    uint32_t next_part;
    uint64_t first; /* of the batch */
    StrBuf segments[BATCH_SEGMENTS], records;
} Replay;

static StoreKey segment_key(const Replay *self, uint32_t index)
{
    return key_of_object(FOLDER_LOG, head_segment(self->bucket->head, self->first + index), "");
}

static Status fetch_segment(Ctx *ctx, void *arg, uint32_t index)
{
    Replay *self = arg;

    strbuf_clear(&self->segments[index]);
    return stores_get(ctx, self->bucket->stores, segment_key(self, index).text,
                      &self->segments[index]);
}

static bool is_finished(const Replay *self)
{
    return self->ts >= self->bucket->head->through_ts;
}

static Status apply_records(Ctx *ctx, Replay *self)
{
    Status st = OK;
    Storage *storage = self->bucket->storage;
    StreamRecord record;
    WriteSet *set;

    for (Str rest = strbuf_str(&self->records); rest.len;) {
        TRY(ctx_check_cancel(ctx));
        TRY(stream_record_decode(ctx, &rest, &record));
        if (record.commit_ts > self->bucket->head->through_ts)
            break;
        TRY(storage_receive(ctx, storage, &record, &set));
        if (set)
            TRY(storage_apply(ctx, storage, set, record.commit_ts, NULL, NULL));
    }
done:
    return st;
}

static Status apply_segment(Ctx *ctx, Replay *self, const char *name, Str rest)
{
    Status st = OK;
    LogBlock block;

    while (rest.len && !is_finished(self)) {
        TRY(log_block_take(ctx, name, &rest, &block));
        if (block.last_ts <= self->ts)
            continue;
        TRY(log_block_open(ctx, &self->sealer, name, &block, &self->records));
        if (block.after_ts > self->ts || (block.part && block.part != self->next_part))
            FAIL(ctx, E_DATA_CORRUPTED,
                 "\"%s\" of the object store does not continue the log before it", name);
        TRY(apply_records(ctx, self));
        self->ts = MAX(self->ts, block.through_ts);
        self->next_part = block.part + 1;
    }
done:
    return st;
}

Status replay_log(Ctx *ctx, Bucket *bucket)
{
    Status st = OK;
    const Head *head = bucket->head;
    StoreKey key = key_of_group(FOLDER_HEADS, head->group);
    Replay self = {.bucket = bucket, .sealer.provider = bucket->options.keys};

    if (head->checkpoints_count == 0)
        return OK;
    self.ts = MAX(storage_installed_ts(bucket->storage), head_newest(head)->end_ts);
    for (self.first = head_newest(head)->segment;
         self.first < head->next_segment && !is_finished(&self); self.first += BATCH_SEGMENTS) {
        uint32_t count = (uint32_t)MIN(BATCH_SEGMENTS, head->next_segment - self.first);

        TRY(stores_each(ctx, count, fetch_segment, &self));
        for (uint32_t i = 0; i < count; i++)
            TRY(apply_segment(ctx, &self, segment_key(&self, i).text,
                              strbuf_str(&self.segments[i])));
    }
    TRY(apply_segment(ctx, &self, key.text, str_make(head->tail, head->tail_bytes)));
    if (!is_finished(&self))
        FAIL(ctx, E_DATA_CORRUPTED, "the log in the object store ends before \"%s\" says",
             key.text);
done:
    for (uint32_t i = 0; i < BATCH_SEGMENTS; i++)
        strbuf_free(&self.segments[i]);
    strbuf_free(&self.records);
    sealer_free(&self.sealer);
    return st;
}
