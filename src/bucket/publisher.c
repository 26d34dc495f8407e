// SPDX-License-Identifier: Apache-2.0
//
// Publishes checkpoints. It flushes first, so the WAL that a checkpoint includes is short. A base
// is a checkpoint that no log leads to: the first of a database or a branch, or the first after a
// gap. The shipper rests until it is published, and it starts the history anew. See bucket_int.h.
#include "bucket/bucket_int.h"

#include "base/compress.h"
#include "base/crc32c.h"
#include "os/clock.h"
#include "storage/export/checkpoint.h"
#include "storage/export/retention.h"
#include "storage/format.h"
#include "storage/storage_key.h"

#define LOG_BYTES_MAX      ((uint64_t)64 << 20)
/* Further pieces become objects of their own. */
#define EMBEDDED_BYTES_MAX ((size_t)4 << 20)
#define LOOK_NS            (SECOND_NS / 4)
#define RETRY_NS           (2 * SECOND_NS)

typedef struct Publication {
    Bucket *bucket;
    Scope *scope; /* holds every object that it names */
    bool is_base, forgets;
    HeadCheckpoint entry;
    Image image;
    size_t embedded_bytes;
    uint64_t log_bytes, stored_log_bytes, changes_count;
    ObjectIds objects; /* those of the image */
    ObjectId settled;
    StrBuf plain, packed, encoded, names;
} Publication;

/* --- the image ------------------------------------------------------------------------------ */

static ObjectId reserve_name(Publication *self)
{
    RemoteObject *object = object_new(self->bucket->cache, 0);

    scope_defer(self->scope, object_unref, object);
    array_push(self->scope, &self->objects, object->id);
    return object->id;
}

static Status add_piece(Ctx *ctx, Publication *self, ImageFile *file, uint64_t offset, Str bytes)
{
    Status st = OK;
    ImagePiece piece = {.offset = offset, .bytes = (uint32_t)bytes.len};
    Str packed = {strbuf_reserve(&self->packed, compress_bound(COMPRESSION_ZSTD, bytes.len)), 0};

    if (bytes.ptr[0] == 0 && memcmp(bytes.ptr, bytes.ptr + 1, bytes.len - 1) == 0)
        return OK;
    piece.checksum = crc32c(0, bytes.ptr, bytes.len);
    TRY(compress_block(ctx, COMPRESSION_ZSTD, 1, bytes, self->packed.ptr, &packed.len));
    if (self->embedded_bytes + packed.len <= EMBEDDED_BYTES_MAX) {
        piece.packed = str_copy(self->scope, packed);
        self->embedded_bytes += packed.len;
    } else {
        piece.spill = reserve_name(self);
        TRY(stores_put(ctx, self->bucket->stores,
                       key_of_object(FOLDER_OBJECTS, piece.spill, "").text, packed));
    }
    array_push(self->scope, &file->pieces, piece);
done:
    return st;
}

static Status add_file(Ctx *ctx, Publication *self, const Checkpoint *checkpoint, uint32_t index)
{
    Status st = OK;
    const CheckpointFile *source = &checkpoint->files[index];
    ImageFile file = {.path = scope_strdup(self->scope, source->path),
                      .object.bytes = source->bytes};
    RemoteObject *object;

    if (bucket_files_is_table(source->path)) {
        TRY(upload_await(ctx, self->scope, self->bucket->files,
                         checkpoint_source(checkpoint, index), &object));
        ASSERT(object->bytes == source->bytes);
        file.object = object_describe(object);
        array_push(self->scope, &self->objects, object->id);
    }
    for (uint64_t offset = 0; !file.object.id.epoch && offset < source->bytes;
         offset += IMAGE_PIECE_BYTES) {
        size_t count = MIN(IMAGE_PIECE_BYTES, source->bytes - offset);
        char *bytes = strbuf_reserve(&self->plain, count);

        TRY(ctx_check_cancel(ctx));
        TRY(checkpoint_read(ctx, checkpoint, index, offset, bytes, count));
        TRY(add_piece(ctx, self, &file, offset, str_make(bytes, count)));
    }
    array_push(self->scope, &self->image.files, file);
done:
    return st;
}

/* The path of a column file's row file; NULL for any other file. */
static const char *row_file_of(Scope *scope, const char *path)
{
    const char *suffix = strrchr(path, '.');

    if (!suffix || strcmp(suffix, ".parquet") != 0)
        return NULL;
    return scope_printf(scope, "%.*s" ROW_FILE_SUFFIX, (int)(suffix - path), path);
}

/* OBJ-14: they are not among the required objects, and one that fails to upload is left out. */
static Status add_row_files(Ctx *ctx, Publication *self, const Checkpoint *checkpoint)
{
    Status st = OK;
    BucketFiles *files = self->bucket->files;

    for (uint32_t i = 0; i < checkpoint->files_count; i++) {
        const char *source = row_file_of(self->scope, checkpoint_source(checkpoint, i));
        RemoteObject *object;

        if (!source)
            continue;
        if (upload_await(ctx, self->scope, files, source, &object) != OK) {
            error_clear(ctx);
            TRY(ctx_check_cancel(ctx));
            continue;
        }
        ImageFile file = {.path = row_file_of(self->scope, checkpoint->files[i].path),
                          .object = object_describe(object)};
        array_push(self->scope, &self->image.files, file);
    }
done:
    return st;
}

static Status capture(Ctx *ctx, Publication *self)
{
    Status st = OK;
    Bucket *bucket = self->bucket;
    Checkpoint *checkpoint = NULL;
    Sealer sealer = {0};

    if (storage_checkpoint(ctx, bucket->storage) != OK)
        error_clear(ctx); /* then it includes more of the WAL */
    /* OBJ-10: a borrowed file could be committed and compacted away before the objects are listed.
     */
    self->entry.id = self->image.id = reserve_name(self);
    cache_keep_foreign_objects(bucket->cache, self->scope);
    TRY(checkpoint_open(ctx, bucket->storage, &checkpoint));
    self->changes_count = bucket_files_changes(bucket->files);
    self->entry.from_ts = self->entry.end_ts = checkpoint->end_ts;
    for (uint32_t i = 0; i < checkpoint->files_count; i++) {
        TRY(checkpoint_verify_local(ctx, checkpoint, i)); /* the store keeps its sound checkpoint */
        upload_request(bucket->files, checkpoint_source(checkpoint, i));
    }
    for (uint32_t i = 0; i < checkpoint->files_count; i++)
        TRY(add_file(ctx, self, checkpoint, i));
    if (storage_has_current_format(bucket->storage)) /* earlier releases refuse row files */
        TRY(add_row_files(ctx, self, checkpoint));
    sealer_use(&sealer, storage_keyring(bucket->storage));
    TRY(image_encode(ctx, &sealer, &self->image, &self->encoded));
done:
    sealer_free(&sealer);
    checkpoint_close(checkpoint);
    return st;
}

static Status put_part(Ctx *ctx, void *arg, uint32_t index)
{
    Publication *self = arg;

    return stores_put(ctx, self->bucket->stores,
                      key_of_object(FOLDER_OBJECTS, self->entry.id, index ? NAMES_SUFFIX : "").text,
                      strbuf_str(index ? &self->names : &self->encoded));
}

/* --- the head ------------------------------------------------------------------------------- */

static void add_to_head(Publication *self)
{
    Bucket *bucket = self->bucket;
    Head *head = bucket->head;

    mutex_lock(&bucket->mutex);
    if (self->is_base) {
        if (head->origin == ORIGIN_BRANCH)
            self->entry.from_ts = MIN(head->through_ts, self->entry.end_ts);
        head_drop_oldest(head, head->checkpoints_count);
        head->tail_bytes = 0;
        head->through_ts = MAX(head->through_ts, self->entry.end_ts);
        head->origin = ORIGIN_OWN;
        head->is_behind = bucket->needs_base = false;
    } else {
        /* Timestamps of failed commits are not remembered across a restart. */
        self->entry.from_ts = self->entry.end_ts =
            MAX(self->entry.end_ts, head_newest(head)->end_ts);
    }
    head_add_checkpoint(head, &self->entry);
    head->settled = self->settled;
    if (self->forgets)
        head_drop_oldest(head, head->checkpoints_count - 1);
    bucket_expire_locked(bucket);
    bucket->log_bytes -= self->log_bytes;
    bucket->stored_log_bytes -= self->stored_log_bytes;
    bucket->changes_count = self->changes_count;
    bucket->version++;
    mutex_unlock(&bucket->mutex);
}

static Status publish(Ctx *ctx, Publication *self)
{
    Status st = OK;
    Bucket *bucket = self->bucket;
    Timestamp held_ts;

    if (self->is_base)
        TRY(retention_hold(ctx, bucket->storage, REMOTE_SLOT, 0, &held_ts));
    else
        TRY(shipper_flush(ctx, bucket, true));
    mutex_lock(&bucket->mutex);
    self->entry =
        (HeadCheckpoint){.erased_ts = bucket->erased_ts, .segment = bucket->head->next_segment};
    self->log_bytes = bucket->log_bytes;
    self->stored_log_bytes = bucket->stored_log_bytes;
    uint64_t sequence = bucket->head->sequence + 1;
    bool follows_erasure =
        !self->is_base && bucket->erased_ts > head_newest(bucket->head)->erased_ts;
    mutex_unlock(&bucket->mutex);
    if (follows_erasure) /* else the checkpoint would keep the object of an erased file (OBJ-6) */
        TRY(uploads_await_removed(ctx, bucket->files));
    TRY(capture(ctx, self));
    bucket->local.sequence = sequence;
    bucket->local.counter = bucket->stored_counter;
    TRY(local_state_write(ctx, bucket->options.dir, &bucket->local));
    uint32_t required_count = self->objects.count;
    cache_list_objects(bucket->cache, self->scope, &self->objects, &self->settled); /* OBJ-6 */
    names_encode(&self->names, self->objects.data, self->objects.count, required_count);
    TRY(stores_each(ctx, 2, put_part, self));
    if (!self->is_base)
        TRY(shipper_flush(ctx, bucket, false)); /* OBJ-2 */
    else
        TRY(parts_store_facts(ctx, bucket));
    add_to_head(self);
    TRY(owner_sync(ctx, bucket, false));
    if (bucket->local.phase != PHASE_UPLOADING && uploads_drop_copies(ctx, bucket->files) != OK)
        error_clear(ctx); /* the next checkpoint tries again */
done:
    return st;
}

/* --- the thread ----------------------------------------------------------------------------- */

bool publisher_has_news(Bucket *bucket)
{
    uint64_t changes_count = bucket_files_changes(bucket->files);
    Timestamp ts = storage_installed_ts(bucket->storage);

    mutex_lock(&bucket->mutex);
    bool has_news = bucket->needs_base || ts > head_newest(bucket->head)->end_ts ||
                    changes_count != bucket->changes_count ||
                    bucket->erased_ts > head_newest(bucket->head)->erased_ts;
    mutex_unlock(&bucket->mutex);
    return has_news;
}

static Status run_round(Ctx *ctx, Bucket *bucket, uint64_t ticket, int64_t *clean_ns)
{
    Publication self = {.bucket = bucket};

    if (!publisher_has_news(bucket))
        *clean_ns = clock_mono_ns();
    mutex_lock(&bucket->mutex);
    self.is_base = bucket->needs_base;
    self.forgets = bucket->forget_asked > bucket->publisher.done;
    bool is_due =
        ticket > MAX(bucket->publisher.done, bucket->publisher.failed) ||
        (bucket->is_started && !bucket->is_releasing &&
         (self.is_base || bucket->publisher.failure || bucket->log_bytes >= LOG_BYTES_MAX ||
          clock_mono_ns() - *clean_ns >= bucket->publish_ns));
    mutex_unlock(&bucket->mutex);
    if (!is_due) {
        Status renewed = holds_renew(ctx, bucket);

        error_clear(ctx); /* the keeper reports a store that fails */
        return renewed;
    }
    *clean_ns = clock_mono_ns();
    self.scope = scope_open(NULL, "publication");
    StrBuf *buffers[] = {&self.plain, &self.packed, &self.encoded, &self.names};
    for (size_t i = 0; i < ARRAY_COUNT(buffers); i++)
        strbuf_init_in(buffers[i], self.scope);
    Status st = publish(ctx, &self);
    scope_close(self.scope);
    if (st == OK)
        st = holds_renew(ctx, bucket);
    service_report(bucket, &bucket->publisher, ticket, ctx);
    return st;
}

void publisher_run(void *arg)
{
    Bucket *bucket = arg;
    Ctx ctx = {.cancel = &bucket->is_stopping};
    int64_t clean_ns = clock_mono_ns(), rest_ns = 0;
    uint64_t ticket;

    while (service_rest(bucket, &bucket->publisher, clock_mono_ns() + rest_ns, &ticket))
        rest_ns = run_round(&ctx, bucket, ticket, &clean_ns) == OK
                      ? MIN(LOOK_NS, bucket->publish_ns)
                      : RETRY_NS;
}
