// SPDX-License-Identifier: Apache-2.0
//
// A set's log for the feed of a standby (follow/feed.c), and the slot that keeps it. The cursor
// stays with the branch. A commit that exceeds a reply is read again for each part of it.
#include "shard/set/participant.h"
#include "storage/export/checkpoint.h"
#include "storage/export/cursor.h"
#include "storage/export/retention.h"
#include "storage/replica/replica.h"

#define STANDBYS_SLOT  "standbys"
#define PART_BYTES_MAX ((size_t)32 << 20)

typedef struct Reading {
    StrBuf *out;
    size_t start;
    uint64_t skipped, count; /* of the commit's records: sent before, and met */
} Reading;

static Status put_record(Ctx *ctx UNUSED, void *arg, const StreamRecord *record)
{
    Reading *self = arg;

    if (self->out->len - self->start >= PART_BYTES_MAX)
        return STATUS_ENOUGH;
    if (self->count++ >= self->skipped)
        stream_record_encode(self->out, record);
    return OK;
}

/* Puts its timestamp, the length of its records and those. STATUS_ENOUGH: more of it follows. */
static Status put_commit(Ctx *ctx, Branch *branch, Timestamp ts, StrBuf *out)
{
    bool found;

    bytes_put_u64(out, ts);
    bytes_put_u32(out, 0);
    Reading reading = {.out = out, .start = out->len, .skipped = branch->log_records};
    Status st = log_cursor_next(ctx, branch->log, put_record, &reading, &found);
    uint32_t length = (uint32_t)(out->len - reading.start);
    memcpy(out->ptr + reading.start - sizeof length, &length, sizeof length);
    branch->log_records = st == STATUS_ENOUGH ? reading.count : 0;
    return st;
}

Status log_serve(Ctx *ctx, Served *call)
{
    Status st = OK;
    Branch *branch = call->branch;
    Storage *storage = call->participant->node->storage;
    Timestamp after_ts = bytes_take_u64(&call->body), through_ts = call->header.read_ts, ts = 0;

    TRY(call_check(ctx, &call->body));
    ctx->cancel = &call->participant->is_stopping;
    TRY(participant_await_reads(ctx, call->participant, through_ts, &(KeyPlace){0}, 1));
    if (storage_synced_ts(storage) < through_ts) {
        TRY(storage_wait_durable(ctx, storage, storage_installed_ts(storage)));
        TRY(checkpoint_sync_log(ctx, storage));
    }
    if (!branch->log)
        branch->log = log_cursor_new(storage, after_ts);
    bytes_put_u64(call->reply, call->participant->met_ts);
    size_t flag_at = call->reply->len;
    bytes_put_u8(call->reply, true);
    while (st == OK && call->reply->len < CALL_BYTES_TARGET) {
        TRY(log_cursor_peek(ctx, branch->log, &ts));
        if (ts == 0 || ts > through_ts) {
            call->reply->ptr[flag_at] = false;
            break;
        }
        st = put_commit(ctx, branch, ts, call->reply);
    }
    st = st == STATUS_ENOUGH ? OK : st;
done:
    if (st != OK)
        branch_reset(branch);
    return st;
}

void log_keep_for_standbys(const ShardService *service, Storage *storage)
{
    Timestamp ts = service->standby_ts;
    Ctx ctx = {0};

    if (ts == TIMESTAMP_MAX)
        retention_release(storage, STANDBYS_SLOT);
    else if (ts && retention_hold(&ctx, storage, STANDBYS_SLOT, ts, &ts) != OK)
        ctx_free(&ctx); /* a disk that fails is reported elsewhere, and this is repeated */
}
