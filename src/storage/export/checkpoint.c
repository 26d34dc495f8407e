// SPDX-License-Identifier: Apache-2.0
//
// A checkpoint is what a crash would leave: a RocksDB checkpoint, the Parquet files of the manifest
// at that moment with their vector indexes, and the log from the flushed position to its durable
// end. Opening the copy runs ordinary recovery. See checkpoint.h.
#include "storage/export/checkpoint.h"

#include "base/array.h"
#include "base/map.h"
#include "base/memory.h"
#include "storage/ann/ann_int.h"
#include "storage/export/retention.h"
#include "storage/storage_core.h"
#include "storage/storage_key.h"
#include "storage/verify.h"
#include "storage/wal/reader.h"
#include "storage/wal/record.h"

typedef struct FileSource {
    const char *path;
    const RosFile *listed; /* of a column file */
    _Atomic bool is_verified;
} FileSource;

typedef struct OpenCheckpoint {
    Checkpoint public; /* first */
    Scope *scope;
    Scope *pins; /* of vector indexes */
    Storage *storage;
    RetentionPin pin;
    Manifest *manifest;
    LogPosition end;
    ARRAY(CheckpointFile) files;
    ARRAY(FileSource *) sources;        /* where each file is read from */
    uint32_t first_load, first_segment; /* indexes in `files` */
    StrMap *column_files;               /* the sources of those in the manifest */
} OpenCheckpoint;

/* `source` NULL: it is at `path` in the data directory. */
static Status add_file(Ctx *ctx, OpenCheckpoint *open, const char *path, const char *source)
{
    Status st = OK;
    CheckpointFile entry = {.path = path};
    File *file = NULL;

    ASSERT(checkpoint_path_is_valid(str_from(path)));
    if (!source)
        source = scope_printf(open->scope, "%s/%s", open->storage->dir, path);
    TRY(file_open(ctx, open->storage->raw_files, source, FILE_READ, &file));
    TRY(file_size(ctx, file, &entry.bytes));
    array_push(open->scope, &open->files, entry);
    array_push(open->scope, &open->sources, scope_new(open->scope, FileSource));
    array_last(&open->sources)->path = source;
done:
    file_close(file);
    return st != OK && verify_is_table_file(source) ? verify_blame_file(ctx, source) : st;
}

static Status add_row_store(Ctx *ctx, OpenCheckpoint *open)
{
    Status st = OK;
    const char *dir = open->pin.scratch_dir;
    char **names;
    uint32_t count;

    TRY(files_list(ctx, open->scope, open->storage->raw_files, dir, &names, &count));
    for (uint32_t i = 0; i < count; i++)
        TRY(add_file(ctx, open, scope_printf(open->scope, "wos/%s", names[i]),
                     scope_printf(open->scope, "%s/%s", dir, names[i])));
done:
    return st;
}

static Status add_vector_indexes(Ctx *ctx, OpenCheckpoint *open, RosFile *file)
{
    Status st = OK;
    AnnPaths paths = ann_files_pin(open->pins, file);

    for (uint32_t i = 0; i < paths.count && st == OK; i++)
        st = add_file(ctx, open, paths.data[i] + strlen(open->storage->dir) + 1, paths.data[i]);
    return st;
}

static Status add_table(Ctx *ctx, OpenCheckpoint *open, const RosTable *table, StrMap *added)
{
    Status st = OK;

    for (uint32_t i = 0; i < table->segments_count; i++) {
        RosFile *file = table->segments[i].file;

        if (!file)
            continue;
        const char *source = ros_file_path(open->scope, file->store, file->relation, file->id);
        if (strmap_get(open->column_files, str_from(source)) || strmap_get(added, str_from(source)))
            continue;
        TRY(add_file(ctx, open, source + strlen(open->storage->dir) + 1, source));
        array_last(&open->sources)->listed = file;
        strmap_put(added, str_from(source), file);
        TRY(add_vector_indexes(ctx, open, file));
    }
done:
    return st;
}

static Status add_column_store(Ctx *ctx, OpenCheckpoint *open)
{
    Status st = OK;

    open->column_files = strmap_new(open->scope);
    for (uint32_t i = 0; st == OK && i < open->manifest->tables_count; i++)
        st = add_table(ctx, open, open->manifest->tables[i], open->column_files);
    open->first_load = open->files.count;
    return st;
}

/* Those that the extended log names. */
static Status add_later_loads(Ctx *ctx, OpenCheckpoint *open, Timestamp ts)
{
    Status st = OK;
    StrMap *added = strmap_new(open->scope);

    for (const PinnedLoad *load = retention_pinned_loads(open->storage, &open->pin); load;
         load = load->next) {
        if (load->commit_ts <= ts)
            TRY(add_table(ctx, open, load->table, added));
    }
done:
    return st;
}

static Status read_file(Ctx *ctx, const OpenCheckpoint *open, uint32_t index, uint64_t offset,
                        void *out, size_t bytes)
{
    File *file = NULL;
    Status st =
        file_open(ctx, open->storage->raw_files, open->sources.data[index]->path, FILE_READ, &file);

    if (st == OK)
        st = file_read(ctx, file, out, bytes, offset);
    file_close(file);
    return st;
}

/* Each segment is cut where its records end, which the next one's header tells. */
static Status add_log(Ctx *ctx, OpenCheckpoint *open)
{
    Status st = OK;
    uint32_t first = log_segment(open->pin.position);
    SegmentHeader header;

    open->first_segment = open->files.count;
    for (uint32_t number = first; number <= log_segment(open->end); number++) {
        uint32_t index = open->files.count;

        TRY(add_file(ctx, open, scope_printf(open->scope, "log/%08x.log", number), NULL));
        open->files.data[index].bytes = log_offset(open->end);
        TRY(read_file(ctx, open, index, 0, &header, sizeof header));
        if (!segment_header_valid(&header, number))
            FAIL(ctx, E_DATA_CORRUPTED, "the header of log file \"%s\" is damaged",
                 open->sources.data[index]->path);
        if (number > first)
            open->files.data[index - 1].bytes = log_offset(header.previous_end);
    }
    open->public.bytes = 0;
    open->public.files = open->files.data;
    open->public.files_count = open->files.count;
    for (uint32_t i = 0; i < open->files.count; i++)
        open->public.bytes += open->files.data[i].bytes;
done:
    return st;
}

/* EXPORT-2: the mutex keeps out bulk loads and manifest changes, and the end is chosen last. */
static Status capture(Ctx *ctx, OpenCheckpoint *open)
{
    Storage *storage = open->storage;

    mutex_lock(&storage->manifest_mutex);
    Status st = wos_checkpoint(ctx, storage->wos, open->pin.scratch_dir);
    open->manifest = storage_manifest(storage);
    wal_durable_point(storage->wal, &open->end, &open->public.end_ts);
    mutex_unlock(&storage->manifest_mutex);
    return st;
}

Status checkpoint_sync_log(Ctx *ctx, Storage *storage)
{
    Timestamp ts = storage_installed_ts(storage);

    /* What a cluster's leader has installed may never be confirmed. */
    if (atomic_load(&storage->replication.outbox))
        ts = storage_durable_ts(storage);
    return wal_wait_durable(ctx, storage->wal, ts);
}

Status checkpoint_open(Ctx *ctx, Storage *storage, Checkpoint **out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "checkpoint");
    OpenCheckpoint *open = scope_new(scope, OpenCheckpoint);

    open->scope = scope;
    open->pins = scope_open(scope, "pins");
    open->storage = storage;
    if (storage->keyring) /* files are read by name, and must match the key file */
        keyset_pin(keyring_keys(storage->keyring));
    TRY(retention_pin(ctx, scope, storage, &open->pin));
    TRY(checkpoint_sync_log(ctx, storage));
    TRY(capture(ctx, open));
    if (storage->files != storage->raw_files)
        TRY(add_file(ctx, open, "key", NULL));
    TRY(add_row_store(ctx, open));
    TRY(add_column_store(ctx, open));
    TRY(add_log(ctx, open));
    *out = &open->public;
done:
    if (st != OK)
        checkpoint_close(&open->public);
    return st;
}

Status checkpoint_extend(Ctx *ctx, Checkpoint *checkpoint, Timestamp ts)
{
    Status st = OK;
    OpenCheckpoint *open = (OpenCheckpoint *)checkpoint;
    Storage *storage = open->storage;
    WalReader *reader = wal_reader_new(storage->raw_files, keyring_keys(storage->keyring),
                                       scope_printf(open->scope, "%s/log", storage->dir));
    WalRecord record = {.end = open->end};

    ASSERT(ts >= checkpoint->end_ts);
    TRY(checkpoint_sync_log(ctx, storage));
    LogPosition limit = wal_durable_position(storage->wal);
    for (bool found = true; found && (record.kind != WAL_COMMIT || record.commit_ts <= ts);) {
        open->end = record.end;
        TRY(wal_read(ctx, reader, open->end, limit, &record, &found));
    }
    checkpoint->end_ts = ts;
    open->files.count = open->sources.count = open->first_load;
    TRY(add_later_loads(ctx, open, ts));
    TRY(add_log(ctx, open));
done:
    wal_reader_free(reader);
    return st;
}

static Status verify_segment(Ctx *ctx, const OpenCheckpoint *open, uint32_t index)
{
    Status st = OK;
    Storage *storage = open->storage;
    uint32_t number = log_segment(open->pin.position) + index - open->first_segment;
    LogPosition end = log_position(number, open->files.data[index].bytes);
    WalRecord record = {.end = MAX(open->pin.position, log_position(number, 0))};
    char *dir = mem_printf("%s/log", storage->dir);
    WalReader *reader = wal_reader_new(storage->raw_files, keyring_keys(storage->keyring), dir);

    for (bool found = true; found && st == OK;)
        st = wal_read(ctx, reader, record.end, end, &record, &found);
    wal_reader_free(reader);
    mem_free(dir);
    return st;
}

/* A row store's file is a link in the scratch directory; the damage is that of the original. */
static Status verify_table(Ctx *ctx, const OpenCheckpoint *open, uint32_t index)
{
    const FileSource *source = open->sources.data[index];

    if (verify_read_file(ctx, open->storage->files, source->path, source->listed,
                         (VerifyPace){0}) == OK)
        return OK;
    char *path = mem_printf("%s/%s", open->storage->dir, open->files.data[index].path);
    Status st = verify_blame_file(ctx, path);
    mem_free(path);
    return st;
}

/* EXPORT-3. It follows the copying, so that it covers what was copied and reads the page cache. */
static Status verify_file(Ctx *ctx, const OpenCheckpoint *open, uint32_t index)
{
    Status st = OK;
    FileSource *source = open->sources.data[index];

    if (source->is_verified)
        return OK;
    if (index >= open->first_segment)
        st = verify_segment(ctx, open, index);
    else if (verify_is_table_file(source->path))
        st = verify_table(ctx, open, index);
    source->is_verified = st == OK;
    return st;
}

Status checkpoint_read(Ctx *ctx, const Checkpoint *checkpoint, uint32_t index, uint64_t offset,
                       void *out, size_t bytes)
{
    Status st = OK;
    const OpenCheckpoint *open = (const OpenCheckpoint *)checkpoint;

    ASSERT(index < open->files.count && offset + bytes <= open->files.data[index].bytes);
    TRY(read_file(ctx, open, index, offset, out, bytes));
    if (offset + bytes == open->files.data[index].bytes)
        TRY(verify_file(ctx, open, index));
    /* Recovery never reads the records before the flushed position, and zeros compress. */
    uint64_t low = MAX(offset, sizeof(SegmentHeader));
    uint64_t high = MIN(offset + bytes, log_offset(open->pin.position));
    if (index == open->first_segment && low < high)
        memset((char *)out + (low - offset), 0, high - low);
done:
    return st;
}

Status checkpoint_verify_local(Ctx *ctx, const Checkpoint *checkpoint, uint32_t index)
{
    const OpenCheckpoint *open = (const OpenCheckpoint *)checkpoint;
    bool is_local = false;
    Status st = files_exists(ctx, files_os(), open->sources.data[index]->path, &is_local);

    return st == OK && is_local ? verify_file(ctx, open, index) : st;
}

const char *checkpoint_source(const Checkpoint *checkpoint, uint32_t index)
{
    return ((const OpenCheckpoint *)checkpoint)->sources.data[index]->path;
}

void checkpoint_close(Checkpoint *checkpoint)
{
    OpenCheckpoint *open = (OpenCheckpoint *)checkpoint;
    Ctx ctx;

    if (!open)
        return;
    scope_close(open->pins);
    if (open->pin.scratch_dir) {
        ctx_init(&ctx);
        if (files_remove_tree(&ctx, open->storage->raw_files, open->pin.scratch_dir) != OK)
            error_clear(&ctx); /* swept at the next start */
        ctx_free(&ctx);
        retention_unpin(open->storage, &open->pin);
    }
    manifest_unref(open->manifest);
    if (open->storage->keyring)
        keyset_unpin(keyring_keys(open->storage->keyring));
    scope_close(open->scope);
}
