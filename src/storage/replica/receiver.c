// SPDX-License-Identifier: Apache-2.0
//
// Rebuilds write sets from the commit stream. The files of a bulk load are spooled into ros/ and
// become loads of the write set under file ids of this node; a crash leaves them to the sweep at
// the next start. See replica.h.
#include "base/array.h"
#include "base/memory.h"
#include "storage/remote_files.h"
#include "storage/storage_core.h"
#include "storage/write/load.h"
#include "storage/write/load_image.h"

typedef struct SpooledFile {
    uint64_t source_id;
    uint64_t id;
    uint64_t bytes;
    char *path; /* NULL: a load owns the file */
} SpooledFile;

struct Receiver {
    Storage *storage;
    Scope *small_scope;
    WriteSet *small;
    /* The open multi-record transaction. */
    Scope *scope;
    WriteSet *large;
    WriteDecoder *decoder; /* NULL: none is open */
    ARRAY(SpooledFile) files;
    File *file; /* the last of them, while it is written */
};

Receiver *receiver_new(Storage *storage)
{
    Receiver *receiver = mem_alloc(sizeof *receiver);

    *receiver = (Receiver){.storage = storage,
                           .small_scope = scope_open(NULL, "received commit"),
                           .small = writeset_new(),
                           .scope = scope_open(NULL, "received transaction"),
                           .large = writeset_new()};
    writeset_use_pool(receiver->large, &storage->pool);
    return receiver;
}

static void discard_large(Receiver *receiver)
{
    Ctx ctx;

    ctx_init(&ctx);
    file_close(receiver->file);
    for (uint32_t i = 0; i < receiver->files.count; i++) {
        const char *path = receiver->files.data[i].path;

        if (path && files_unlink(&ctx, receiver->storage->ros.files, path) != OK)
            error_clear(&ctx); /* swept at the next start */
    }
    scope_reset(receiver->scope);
    writeset_clear(receiver->large);
    memset(&receiver->files, 0, sizeof receiver->files);
    receiver->file = NULL;
    receiver->decoder = NULL;
}

void receiver_free(Receiver *receiver)
{
    if (!receiver)
        return;
    discard_large(receiver);
    scope_close(receiver->scope);
    scope_close(receiver->small_scope);
    writeset_free(receiver->large);
    writeset_free(receiver->small);
    mem_free(receiver);
}

// --- bulk loads ---------------------------------------------------------------------------------

static Status finish_file(Ctx *ctx, Receiver *receiver)
{
    Status st = receiver->file ? file_sync(ctx, receiver->file) : OK;

    file_close(receiver->file);
    receiver->file = NULL;
    return st;
}

static Status spool(Ctx *ctx, Receiver *receiver, Str payload)
{
    Status st = OK;
    RosStore *store = &receiver->storage->ros;
    ByteReader reader = {.rest = payload};
    SpooledFile next = {.source_id = bytes_take_u64(&reader)};

    if (reader.bad)
        FAIL(ctx, E_DATA_CORRUPTED, "malformed file record in the commit stream");
    if (!receiver->file || array_last(&receiver->files).source_id != next.source_id) {
        TRY(finish_file(ctx, receiver));
        next.id = atomic_fetch_add(&store->next_id, 1);
        next.path = ros_file_path(receiver->scope, store, 0, next.id);
        array_push(receiver->scope, &receiver->files, next);
        TRY(file_open(ctx, store->files, next.path, FILE_WRITE | FILE_CREATE, &receiver->file));
    }
    SpooledFile *last = &array_last(&receiver->files);
    TRY(file_write(ctx, receiver->file, reader.rest.ptr, reader.rest.len, last->bytes));
    last->bytes += reader.rest.len;
done:
    return st;
}

static Status name_object(Ctx *ctx, Receiver *receiver, Str payload)
{
    Status st = OK;
    const RemoteFiles *remote = receiver->storage->options.remote;
    RosStore *store = &receiver->storage->ros;
    ByteReader reader = {.rest = payload};
    SpooledFile file = {.source_id = bytes_take_u64(&reader)};

    if (reader.bad || !remote)
        FAIL(ctx, E_DATA_CORRUPTED, "malformed object record in the commit stream");
    TRY(finish_file(ctx, receiver));
    file.id = atomic_fetch_add(&store->next_id, 1);
    file.path = ros_file_path(receiver->scope, store, 0, file.id);
    TRY(remote->adopt(ctx, remote->files, file.path, reader.rest, &file.bytes));
    array_push(receiver->scope, &receiver->files, file);
done:
    return st;
}

static Status adopt_file(Ctx *ctx, Receiver *receiver, RosFile *file)
{
    Status st = OK;
    SpooledFile *found = NULL;

    for (uint32_t i = 0; i < receiver->files.count; i++) {
        if (receiver->files.data[i].source_id == file->id)
            found = &receiver->files.data[i];
    }
    if (!found || !found->path || found->bytes != file->bytes)
        FAIL(ctx, E_DATA_CORRUPTED, "the commit stream lacks file %llu of a bulk load",
             (unsigned long long)file->id);
    /* A fresh id, since the loads of one commit are ordered by the ids of their files. */
    file->id = atomic_fetch_add(&file->store->next_id, 1);
    TRY(files_rename(ctx, file->store->files, found->path,
                     ros_file_path(receiver->scope, file->store, file->relation, file->id)));
    found->path = NULL;
    atomic_store(&file->obsolete, true); /* until the commit publishes it */
done:
    return st;
}

static Status adopt_load(Ctx *ctx, Receiver *receiver, const DeltaVersion *note, bool *fits)
{
    Status st = OK;
    RosTable *table;

    TRY(storage_read_load_note(ctx, receiver->storage, note, &table));
    writeset_adopt_load(receiver->large, table);
    for (uint32_t i = 0; i < table->segments_count; i++) {
        if (table->segments[i].file)
            TRY(adopt_file(ctx, receiver, table->segments[i].file));
    }
    TRY(load_check_room(ctx, receiver->scope, receiver->storage, table, fits));
done:
    return st;
}

static Status adopt_loads(Ctx *ctx, Receiver *receiver)
{
    Status st = OK;
    const RosStore *store = &receiver->storage->ros;
    const DeltaVersion **notes;
    uint32_t count = storage_list_load_notes(receiver->scope, receiver->large, &notes);
    bool fits = true;

    TRY(finish_file(ctx, receiver));
    for (uint32_t i = 0; i < count; i++)
        TRY(adopt_load(ctx, receiver, notes[i], &fits));
    writeset_drop_relation(receiver->large, RELATION_LOADS); /* the commit writes its own */
    if (!fits)
        TRY(writeset_unload(ctx, receiver->large));
    else if (count)
        TRY(files_sync_dir(ctx, store->files, store->dir));
done:
    return st;
}

// --- records ------------------------------------------------------------------------------------

static Status decode_last(Ctx *ctx, WriteDecoder *decoder, Str bytes)
{
    Status st = bytes.len ? writeset_decode(ctx, decoder, bytes.ptr, bytes.len) : OK;

    return st == OK ? writeset_decode_end(ctx, decoder) : st;
}

static Status receive_small(Ctx *ctx, Receiver *receiver, Str payload, WriteSet **out)
{
    Status st = OK;

    scope_reset(receiver->small_scope);
    writeset_clear(receiver->small);
    TRY(decode_last(ctx, writeset_decoder_new(receiver->small_scope, receiver->small), payload));
    if (writeset_has_relation(receiver->small, RELATION_LOADS))
        FAIL(ctx, E_DATA_CORRUPTED, "the commit stream lacks the files of a bulk load");
    *out = receiver->small;
done:
    return st;
}

static Status continue_large(Ctx *ctx, Receiver *receiver, const StreamRecord *record,
                             WriteSet **out)
{
    Status st = OK;

    if (!receiver->decoder)
        FAIL(ctx, E_DATA_CORRUPTED, "the commit stream continues a transaction that never began");
    if (record->kind == STREAM_FILE) {
        TRY(spool(ctx, receiver, record->payload));
    } else if (record->kind == STREAM_OBJECT) {
        TRY(name_object(ctx, receiver, record->payload));
    } else if (record->kind == STREAM_ROWS) {
        TRY(writeset_decode(ctx, receiver->decoder, record->payload.ptr, record->payload.len));
    } else {
        TRY(decode_last(ctx, receiver->decoder, record->payload));
        TRY(adopt_loads(ctx, receiver));
        receiver->decoder = NULL;
        *out = receiver->large;
    }
done:
    if (st != OK)
        discard_large(receiver);
    return st;
}

Status receiver_take(Ctx *ctx, Receiver *receiver, const StreamRecord *record, WriteSet **out)
{
    *out = NULL;
    if (record->kind == STREAM_COMMIT)
        return receive_small(ctx, receiver, record->payload, out);
    if (record->kind != STREAM_BEGIN && record->kind != STREAM_ABORT)
        return continue_large(ctx, receiver, record, out);
    discard_large(receiver);
    if (record->kind == STREAM_BEGIN)
        receiver->decoder = writeset_decoder_new(receiver->scope, receiver->large);
    return OK;
}

Status storage_receive(Ctx *ctx, Storage *storage, const StreamRecord *record, WriteSet **out)
{
    ASSERT(storage_is_replica(storage) && storage->dir);
    if (!storage->replication.receiver)
        storage->replication.receiver = receiver_new(storage);
    if (!record->commit_ts || record->commit_ts > storage_installed_ts(storage))
        return receiver_take(ctx, storage->replication.receiver, record, out);
    *out = NULL; /* REPLICA-2 */
    if (record->kind != STREAM_COMMIT)
        discard_large(storage->replication.receiver);
    return OK;
}
