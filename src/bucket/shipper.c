// SPDX-License-Identifier: Apache-2.0
//
// Uploads the commits from the WAL. A few of them go into the head itself, so a commit to the store
// takes one request. Once they outgrow it they become a segment, which is sent again with the same
// bytes until the store has it (OBJ-1). After any other error it starts again where the head ends.
// See bucket_int.h.
#include "bucket/bucket_int.h"

#include "bucket/format/block.h"
#include "os/clock.h"
#include "os/host.h"
#include "storage/export/checkpoint.h"
#include "storage/export/cursor.h"
#include "storage/export/retention.h"
#include "storage/replica/replica.h"
#include "storage/storage_key.h"

#define BLOCK_BYTES   ((size_t)1 << 20)
#define SEGMENT_BYTES ((size_t)4 << 20)
#define RETRY_NS      (SECOND_NS / 2)

typedef struct Shipper {
    Bucket *bucket;
    LogCursor *cursor; /* NULL: it must start where the head ends */
    Sealer sealer;
    LogBlock block;  /* being filled */
    StrBuf records;  /* of that block */
    StrBuf blocks;   /* that the head lacks */
    Scope *scope;    /* of `named` */
    ObjectIds named; /* by those blocks */
    uint64_t bytes;
    /* Whether the database has a legal hold, and whether the store says so. */
    enum { HOLDS_UNKNOWN, HOLDS_NONE, HOLDS_SOME } holds, stored_holds;
} Shipper;

static Status put_until_stored(Ctx *ctx, Bucket *bucket, const char *key, Str bytes)
{
    Status st = OK;

    while (stores_put_urgently(ctx, bucket->stores, key, bytes) != OK && !bucket->is_stopping &&
           !bucket->lost) {
        mutex_lock(&bucket->mutex);
        uint64_t asked = bucket->shipper.asked;
        mutex_unlock(&bucket->mutex);
        service_report(bucket, &bucket->shipper, asked, ctx);
        TRY(host_sleep_until(ctx, clock_mono_ns() + RETRY_NS));
    }
    st = ctx->error.status;
done:
    return st;
}

/* Only this thread changes the head's log, so it reads that without the mutex. */
static Status put_segment(Ctx *ctx, Shipper *self)
{
    Status st = OK;
    Bucket *bucket = self->bucket;
    const Head *head = bucket->head;
    ObjectId id = {head->group, head->epoch, head->next_segment};
    StrBuf bytes = {0};

    if (self->named.count) {
        names_encode(&bytes, self->named.data, self->named.count, self->named.count);
        TRY(put_until_stored(ctx, bucket, key_of_object(FOLDER_LOG, id, NAMES_SUFFIX).text,
                             strbuf_str(&bytes)));
        strbuf_clear(&bytes);
    }
    strbuf_append(&bytes, head->tail, head->tail_bytes);
    strbuf_append_str(&bytes, strbuf_str(&self->blocks));
    TRY(put_until_stored(ctx, bucket, key_of_object(FOLDER_LOG, id, "").text, strbuf_str(&bytes)));
done:
    strbuf_free(&bytes);
    return st;
}

/* REQUIRES: no record waits outside a block. */
static Status store_blocks(Ctx *ctx, Shipper *self, bool closes_segment, bool is_behind)
{
    Status st = OK;
    Bucket *bucket = self->bucket;
    Head *head = bucket->head;
    size_t bytes = head->tail_bytes + self->blocks.len;
    size_t tail_max = owner_appends(bucket) ? HEAD_TAIL_BYTES_MAX : HEAD_SHORT_TAIL_BYTES;
    bool is_segment = bytes && (closes_segment || self->named.count || bytes > tail_max);
    Timestamp held_ts;

    if (is_segment)
        TRY(put_segment(ctx, self));
    mutex_lock(&bucket->mutex);
    if (is_segment) {
        head_add_segment(head); /* OBJ-2 */
    } else if (self->blocks.len) {
        memcpy(head->tail + head->tail_bytes, self->blocks.ptr, self->blocks.len);
        head->tail_bytes = (uint32_t)bytes;
    }
    bucket->version += is_segment || self->blocks.len || head->is_behind != is_behind;
    head->is_behind = is_behind;
    head->through_ts = self->block.after_ts;
    bucket->log_bytes += self->bytes;
    bucket->stored_log_bytes += self->blocks.len;
    mutex_unlock(&bucket->mutex);
    strbuf_clear(&self->blocks);
    self->bytes = 0;
    self->named = (ObjectIds){0};
    scope_reset(self->scope);
    TRY(owner_sync(ctx, bucket, false));
    TRY(retention_hold(ctx, bucket->storage, REMOTE_SLOT, self->block.after_ts,
                       &held_ts)); /* OBJ-4 */
done:
    return st;
}

static Status close_block(Ctx *ctx, Shipper *self)
{
    LogBlock *block = &self->block;

    sealer_use(&self->sealer, storage_keyring(self->bucket->storage));
    Status st = log_block_put(ctx, &self->sealer, block, strbuf_str(&self->records), &self->blocks);
    self->bytes += self->records.len;
    strbuf_clear(&self->records);
    block->part = block->last_ts > block->through_ts ? block->part + 1 : 0;
    block->after_ts = block->through_ts;
    return st == OK && self->blocks.len >= SEGMENT_BYTES ? store_blocks(ctx, self, true, true) : st;
}

static Status add_record(Ctx *ctx, void *arg, const StreamRecord *record)
{
    Shipper *self = arg;
    Status st = self->records.len >= BLOCK_BYTES ? close_block(ctx, self) : OK;

    stream_record_encode(&self->records, record);
    if (st == OK && record->kind == STREAM_OBJECT) {
        ByteReader reader = {.rest = record->payload};

        (void)bytes_take_u64(&reader);
        FileObject object = file_object_take(&reader);
        array_push(self->scope, &self->named, object.id);
        self->bytes += object.bytes;
    }
    return st;
}

/* The slot keeps the file, and with it the object, until the head has the commit. */
static Status describe_file(Ctx *ctx, void *arg, const char *path, StrBuf *out)
{
    Status st = OK;
    Bucket *bucket = ((Shipper *)arg)->bucket;

    upload_request(bucket->files, path);
    mutex_lock(&bucket->mutex);
    bucket->version += !bucket->head->is_behind;
    bucket->head->is_behind = true;
    mutex_unlock(&bucket->mutex);
    TRY(owner_sync(ctx, bucket, false));
    TRY(upload_describe(ctx, bucket->files, path, out));
done:
    return st;
}

static void forget_position(Shipper *self)
{
    log_cursor_free(self->cursor);
    self->cursor = NULL;
    strbuf_clear(&self->records);
    strbuf_clear(&self->blocks);
    self->named = (ObjectIds){0};
}

static void find_position(Shipper *self, Timestamp ts)
{
    Storage *storage = self->bucket->storage;

    self->block = (LogBlock){.after_ts = ts, .through_ts = ts, .last_ts = ts};
    self->cursor = log_cursor_new(storage, ts);
    if (!storage_keyring(storage)) /* the key of a file may be newer than any checkpoint's */
        log_cursor_name_files(self->cursor, describe_file);
}

static Status ship_through(Ctx *ctx, Shipper *self, Timestamp end_ts)
{
    Status st = OK;
    LogBlock *block = &self->block;
    Timestamp next_ts;
    bool found;

    while ((st = log_cursor_peek(ctx, self->cursor, &next_ts)) == OK && next_ts &&
           next_ts <= end_ts) {
        block->last_ts = next_ts;
        TRY(log_cursor_next(ctx, self->cursor, add_record, self, &found));
        block->through_ts = next_ts;
        if (block->part || self->records.len >= BLOCK_BYTES)
            TRY(close_block(ctx, self));
    }
    TRY(st);
    block->through_ts = block->last_ts = MAX(block->through_ts, end_ts);
    if (block->through_ts > block->after_ts)
        TRY(close_block(ctx, self));
done:
    return st;
}

static void note_legal_hold(Bucket *bucket, bool has_legal_hold)
{
    mutex_lock(&bucket->mutex);
    bucket->version += bucket->head->has_legal_hold != has_legal_hold;
    bucket->head->has_legal_hold = has_legal_hold;
    mutex_unlock(&bucket->mutex);
}

/* OBJ-13: both records are in the store no later than the commit that places a hold. */
static Status mark_legal_holds(Ctx *ctx, Shipper *self)
{
    Status st = OK;
    Bucket *bucket = self->bucket;
    StoreKey key = key_of_group(FOLDER_LEGAL_HOLDS, bucket->local.group);

    mutex_lock(&bucket->mutex);
    bool (*has_legal_holds)(void *arg) = bucket->has_legal_holds;
    void *arg = bucket->legal_holds_arg;
    mutex_unlock(&bucket->mutex);
    if (!has_legal_holds)
        return OK;
    self->holds = has_legal_holds(arg) ? HOLDS_SOME : HOLDS_NONE;
    if (self->holds == HOLDS_SOME && self->stored_holds != HOLDS_SOME) {
        self->stored_holds = HOLDS_UNKNOWN;
        TRY(stores_put(ctx, bucket->stores, key.text, STR("\n")));
        note_legal_hold(bucket, true);
        self->stored_holds = HOLDS_SOME;
    }
done:
    return st;
}

/* After the commit that releases the last hold. */
static Status unmark_legal_holds(Ctx *ctx, Shipper *self)
{
    Status st = OK;
    Bucket *bucket = self->bucket;

    if (self->holds != HOLDS_NONE || self->stored_holds == HOLDS_NONE)
        return OK;
    self->stored_holds = HOLDS_UNKNOWN;
    note_legal_hold(bucket, false);
    TRY(owner_sync(ctx, bucket, false));
    TRY(stores_erase(ctx, bucket->stores,
                     key_of_group(FOLDER_LEGAL_HOLDS, bucket->local.group).text));
    self->stored_holds = HOLDS_NONE;
done:
    return st;
}

static Status run_round(Ctx *ctx, Shipper *self, uint64_t ticket)
{
    Status st = OK;
    Bucket *bucket = self->bucket;
    Storage *storage = bucket->storage;

    mutex_lock(&bucket->mutex);
    bool needs_base = bucket->needs_base, is_asked = ticket > bucket->shipper.done;
    bool closes_segment = bucket->close_asked > bucket->shipper.done;
    Timestamp through_ts = bucket->head->through_ts;
    mutex_unlock(&bucket->mutex);
    if (needs_base)
        return is_asked
                   ? error_raise(ctx, E_IO, "the log waits for a checkpoint in the object store")
                   : OK;
    if (!self->cursor)
        find_position(self, through_ts);
    Timestamp end_ts;
    /* OBJ-16: waiting commits go to the store while the WAL syncs them. */
    if (!is_asked || !bucket->gate || !log_cursor_read_ahead(self->cursor, &end_ts)) {
        if (is_asked)
            TRY(checkpoint_sync_log(ctx, storage));
        end_ts = storage_synced_ts(storage);
    }
    TRY(parts_store_facts(ctx, bucket));
    TRY(mark_legal_holds(ctx, self));
    TRY(ship_through(ctx, self, end_ts));
    TRY(store_blocks(ctx, self, closes_segment, false));
    TRY(unmark_legal_holds(ctx, self));
done:
    return st;
}

void shipper_run(void *arg)
{
    Bucket *bucket = arg;
    Shipper self = {.bucket = bucket, .scope = scope_open(NULL, "named objects")};
    Ctx ctx = {.cancel = &bucket->is_stopping};
    int64_t due_ns = 0;
    uint64_t ticket;
    Gathering gathering = {0};

    while (service_rest(bucket, &bucket->shipper, due_ns, &ticket)) {
        int64_t start_ns = clock_mono_ns();

        due_ns = start_ns + bucket->ship_ns;
        Status st = run_round(&ctx, &self, ticket);
        if (st != OK) {
            forget_position(&self);
            due_ns = MIN(due_ns, clock_mono_ns() + RETRY_NS);
        }
        mutex_lock(&bucket->mutex);
        bucket->needs_base |= st == E_SNAPSHOT_TOO_OLD; /* a full disk has lost the slot */
        mutex_unlock(&bucket->mutex);
        service_report(bucket, &bucket->shipper, ticket, &ctx);
        if (st == OK && bucket->commits_to_store)
            gather_commits(bucket, &gathering, ticket, clock_mono_ns() - start_ns);
    }
    forget_position(&self);
    strbuf_free(&self.records);
    strbuf_free(&self.blocks);
    sealer_free(&self.sealer);
    scope_close(self.scope);
}

Status shipper_flush(Ctx *ctx, Bucket *bucket, bool closes_segment)
{
    mutex_lock(&bucket->mutex);
    if (closes_segment)
        bucket->close_asked = bucket->shipper.asked + 1;
    Status st = service_ask_locked(ctx, bucket, &bucket->shipper);
    mutex_unlock(&bucket->mutex);
    return st;
}
