// SPDX-License-Identifier: Apache-2.0
//
// A load hands its rows to a writer of tier 5 files. Before a batch is taken, its keys are compared
// with the last ones, with the transaction's own writes, and with the next key that the table has:
// behind that one another file begins. A load that is whole is a table of its own (ros/manifest.h),
// laid over the table's for the transaction's snapshots, and by its commit for everybody
// (storage_load.c). See load.h.
#include "storage/write/load.h"

#include "base/array.h"
#include "storage/export/retention.h"
#include "storage/parquet/bits.h"
#include "storage/ros/writer.h"
#include "storage/storage_core.h"
#include "storage/table/table_int.h"
#include "storage/write/gap.h"

#define FILE_GROUPS 16

struct TableLoad {
    TableLoad *next; /* the transaction's next one */
    WriteMark number;
    Storage *storage;
    const WriteSet *set;
    RelationId relation;
    Scope *scope;
    RosTable *loaded; /* NULL: not finished, or without rows */
    bool is_finished;
    bool is_unsynced;
    /* Keys. */
    StrBuf last_key;
    StrBuf limit; /* the next key that the table has */
    bool has_limit;
    bool looked;       /* `limit` is known */
    bool begins_file;  /* the next batch does */
    ARRAY(Str) starts; /* first keys of files that do not go on where another ends */
    Scope *files;
    RosWriter *writer;
};

/* --- life ------------------------------------------------------------------------------------ */

static void free_load(TableLoad *load)
{
    ros_table_unref(load->loaded);
    scope_close(load->files); /* files that do not count are removed */
    scope_close(load->scope);
}

void writeset_drop_loads(WriteSet *set, WriteMark mark, RelationId relation)
{
    TableLoad **at = &set->loads;

    while (*at) {
        TableLoad *load = *at;

        if (load->number < mark || (relation && load->relation != relation)) {
            at = &load->next;
            continue;
        }
        *at = load->next;
        free_load(load);
    }
}

static void add_to_set(WriteSet *set, TableLoad *load)
{
    TableLoad **at = &set->loads;

    while (*at)
        at = &(*at)->next;
    *at = load;
    load->number = set->next_number++;
}

static TableLoad *new_load(WriteSet *set, RelationId relation)
{
    Scope *scope = scope_open(NULL, "load");
    TableLoad *load = scope_new(scope, TableLoad);

    load->scope = scope;
    load->set = set;
    load->relation = relation;
    load->files = scope_open(NULL, "loaded files");
    strbuf_init_in(&load->last_key, scope);
    strbuf_init_in(&load->limit, scope);
    add_to_set(set, load);
    return load;
}

void writeset_adopt_load(WriteSet *set, RosTable *table)
{
    TableLoad *load = new_load(set, table->relation);

    load->loaded = table;
    load->is_finished = true;
}

/* A cancelled statement frees its memory before its writes are undone and the writer ends. */
static void copy_columns(Scope *scope, RosWriterSpec *files)
{
    RowSchema *schema = scope_new(scope, RowSchema);
    uint32_t count = files->schema->columns_count;
    RowColumn *columns = scope_new_array(scope, RowColumn, count + 1);
    Str *names = scope_new_array(scope, Str, count + 1);

    for (uint32_t i = 0; i < count; i++) {
        columns[i] = files->schema->columns[i];
        columns[i].missing = datum_null(columns[i].type); /* a file has all its values */
        names[i] = str_copy(scope, files->names[i]);
    }
    *schema = *files->schema;
    schema->columns = columns;
    files->schema = schema;
    files->names = names;
}

Status table_load_open(Ctx *ctx, Storage *storage, const LoadSpec *spec, TableLoad **out)
{
    Status st = OK;
    const StorageTable *table = spec->table;
    uint32_t group_rows = table->group_rows ? table->group_rows : storage->options.group_rows;
    RosWriterSpec files = {.store = &storage->ros,
                           .relation = table->relation->id,
                           .schema = relation_schema(table->relation),
                           .names = table->names,
                           .compression = table->compression,
                           .group_rows = group_rows,
                           .file_rows = group_rows * FILE_GROUPS,
                           .bloom = table->bloom,
                           .bloom_count = table->bloom_count};

    *out = NULL;
    if (!storage->wos || !storage->options.describe || table->rows_only)
        goto done;
    TableLoad *load = new_load(spec->set, files.relation);
    load->storage = storage;
    copy_columns(load->scope, &files);
    TRY(ros_writer_open(ctx, load->files, &files, &load->writer));
    *out = load;
done:
    return st;
}

void table_load_set_runner(TableLoad *load, TaskRunner runner)
{
    ros_writer_set_runner(load->writer, runner);
}

/* Replicas and retention slots get a load's files along with its commit, also after a crash. A slot
   that is made after the commit cannot reach back to it. */
static bool log_has_readers(Storage *storage)
{
    RetentionStatus status;

    retention_status(storage, &status);
    return status.slots_count > 0 || storage->options.replica || storage->replication.outbox ||
           storage->replication.gate;
}

void table_load_set_temporary(TableLoad *load)
{
    load->is_unsynced = !log_has_readers(load->storage);
    if (load->is_unsynced)
        ros_writer_skip_syncs(load->writer);
}

Status load_sync_for_readers(Ctx *ctx, const TableLoad *load)
{
    if (!load->is_unsynced || !log_has_readers(load->storage))
        return OK;
    return ros_writer_sync_skipped(ctx, load->writer);
}

/* Looks for the first key at or behind `from` that the table has, whoever may see it (LOAD-1). */
static Status look_for_limit(Ctx *ctx, TableLoad *load, Str from)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "limit");
    Str key;

    TRY(gap_end(ctx, scope, load->storage, load->set, &(KeyPlace){load->relation, from}, &key,
                &load->has_limit));
    strbuf_clear(&load->limit);
    if (load->has_limit)
        strbuf_append_str(&load->limit, key);
    load->looked = true;
done:
    scope_close(scope);
    return st;
}

/* --- rows ------------------------------------------------------------------------------------ */

static Str key_at(const Vector *keys, uint32_t row)
{
    return strview_str(&vector_at(keys, StrView, row));
}

/* Short keys lie in their views, padded with zeros, and mostly differ in their last bytes. */
static inline bool is_less(const StrView *a, const StrView *b)
{
    if (a->len > STRVIEW_INLINE_MAX || load_u64(a) != load_u64(b))
        return strview_compare(a, b) < 0;
    return __builtin_bswap64(load_u64(a->rest)) < __builtin_bswap64(load_u64(b->rest));
}

static bool ascend(const TableLoad *load, const Vector *keys, uint32_t rows)
{
    if (str_compare(strbuf_str(&load->last_key), key_at(keys, 0)) >= 0)
        return false;
    for (uint32_t i = 1; i < rows; i++) {
        if (!is_less(&vector_at(keys, StrView, i - 1), &vector_at(keys, StrView, i)))
            return false;
    }
    return true;
}

/* True if the transaction has written one of the keys as a row, or deleted it. Others in between do
   no harm: once committed they are newer than what the files' places had before. */
static bool is_written(const TableLoad *load, const Vector *keys, uint32_t rows)
{
    Str last = key_at(keys, rows - 1), row;
    KeyRange range = {.low = key_at(keys, 0), .high = last, .has_high = true};
    DeltaIter iter;
    uint32_t at = 0;

    delta_iter_open_writes(&iter, load->set, load->relation, range, false);
    while (delta_iter_next(&iter)) {
        for (uint32_t i = 0; i < iter.count; i++) {
            Str written = delta_version_key(iter.block[i]);
            while (str_compare(key_at(keys, at), written) < 0)
                at++; /* no further than the last one, which is behind the range */
            if (str_equal(key_at(keys, at), written))
                return true;
        }
    }
    return writeset_get(load->set, load->relation, last, &row) != WRITE_ABSENT;
}

Status table_load_fits(Ctx *ctx, TableLoad *load, const Vector *keys, uint32_t rows, const Str *end,
                       LoadFit *out)
{
    Status st = OK;
    Str first = key_at(keys, 0), last = key_at(keys, rows - 1);
    uint32_t compared = end ? 1 : rows; /* fresh row ids ascend among themselves */

    ASSERT_SLOW(ascend(load, keys, compared) == ascend(load, keys, rows));
    *out = !ascend(load, keys, compared) ? LOAD_UNSORTED : LOAD_NO_ROOM;
    if (*out == LOAD_UNSORTED || is_written(load, keys, rows))
        goto done;
    if (!load->looked || (load->has_limit && str_compare(strbuf_str(&load->limit), first) <= 0)) {
        TRY(look_for_limit(ctx, load, first));
        load->begins_file = true;
    }
    if (end && (!load->has_limit || str_compare(*end, strbuf_str(&load->limit)) < 0)) {
        strbuf_clear(&load->limit);
        strbuf_append_str(&load->limit, *end);
        load->has_limit = true;
    }
    if (!load->has_limit || str_compare(last, strbuf_str(&load->limit)) < 0)
        *out = LOAD_FITS;
done:
    return st;
}

Status table_load_add(Ctx *ctx, TableLoad *load, const Batch *rows)
{
    Status st = OK;
    const Vector *keys = &rows->columns[rows->columns_count - 1];

    if (load->begins_file) {
        TRY(ros_writer_cut(ctx, load->writer));
        array_push(load->scope, &load->starts, str_copy(load->scope, key_at(keys, 0)));
    }
    load->begins_file = false;
    TRY(ros_writer_add(ctx, load->writer, rows));
    strbuf_clear(&load->last_key);
    strbuf_append_str(&load->last_key, key_at(keys, rows->rows_count - 1));
done:
    return st;
}

/* --- the end --------------------------------------------------------------------------------- */

/* The least key behind the file's. */
static Str end_of(Scope *scope, const RosFile *file)
{
    size_t len = file->last_key.len;
    char *end = scope_alloc(scope, len + 1);

    memcpy(end, file->last_key.ptr, len);
    return str_make(end, len + 1);
}

/* The load as a table: its files, and nothing between those that are not neighbours. */
static RosTable *make_table(TableLoad *load, RosFile *const *files, uint32_t count)
{
    Scope *scope = load->scope;
    ARRAY(Segment) segments = {0};
    uint32_t start = 0;

    array_push(scope, &segments, (Segment){0});
    for (uint32_t i = 0; i < count; i++) {
        Str first = files[i]->groups[0].first_key;
        bool starts = start < load->starts.count && str_equal(load->starts.data[start], first);

        start += starts;
        if (starts && i > 0 && str_compare(end_of(scope, files[i - 1]), first) < 0)
            array_push(scope, &segments, (Segment){.low = end_of(scope, files[i - 1])});
        array_push(scope, &segments, (Segment){.low = first, .since = 1, .file = files[i]});
    }
    array_push(scope, &segments, (Segment){.low = end_of(scope, files[count - 1])});
    return ros_table_new(load->relation, segments.data, segments.count);
}

Status table_load_finish(Ctx *ctx, TableLoad *load)
{
    Status st = OK;
    RosFile *const *files;
    uint32_t count;

    load->is_finished = true;
    TRY(ros_writer_finish(ctx, load->writer, &files, &count));
    if (count)
        load->loaded = make_table(load, files, count);
done:
    return st;
}

bool table_load_spans(const TableLoad *load, Str key)
{
    return load->starts.count && str_compare(load->starts.data[0], key) <= 0 &&
           str_compare(key, strbuf_str(&load->last_key)) <= 0;
}

static Status read_group(Ctx *ctx, RosFile *file, uint32_t group, LoadedRowsFn take, void *arg)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "loaded rows");
    uint32_t places[BATCH_ROWS_MAX];
    FileRows from = {.file = file, .group = group, .rows = places};
    uint32_t rows_count = file->groups[group].rows_count, columns = file->schema.columns_count;

    for (uint32_t first = 0; first < rows_count; first += from.count) {
        Vector *vectors = scope_new_array(scope, Vector, columns + 1);

        from.count = MIN(rows_count - first, (uint32_t)BATCH_ROWS_MAX);
        for (uint32_t i = 0; i < from.count; i++)
            places[i] = first + i;
        for (uint32_t i = 0; i <= columns; i++) {
            bool is_key = i == columns;
            ChunkBuffer buffer;

            chunk_buffer_init(&buffer, scope,
                              is_key ? sql_type(OID_BYTEA) : file->schema.columns[i].type,
                              from.count);
            TRY(ros_rows_read(ctx, scope, &from, is_key ? ROS_KEY_COLUMN : i + 1, &buffer,
                              &vectors[i]));
        }
        TRY(take(arg, &(Batch){from.count, columns + 1, vectors}));
        scope_reset(scope);
    }
done:
    scope_close(scope);
    return st;
}

Status table_load_take_back(Ctx *ctx, TableLoad *load, LoadedRowsFn take, void *arg)
{
    Status st = OK;

    ASSERT(load->is_finished);
    for (uint32_t i = 0; load->loaded && i < load->loaded->segments_count; i++) {
        RosFile *file = load->loaded->segments[i].file;

        for (uint32_t group = 0; file && group < file->groups_count; group++)
            TRY(read_group(ctx, file, group, take, arg));
    }
    ros_table_unref(load->loaded);
    load->loaded = NULL;
    scope_reset(load->files);
    load->writer = NULL;
    load->is_unsynced = false;
done:
    return st;
}

/* --- for the transaction --------------------------------------------------------------------- */

void snapshot_add_loads(Snapshot *snapshot)
{
    const TableLoad *load = snapshot->own ? snapshot->own->loads : NULL;
    LoadTime time = {.through = snapshot->read_ts};

    snapshot->manifest = load ? manifest_ref(snapshot->view->manifest) : NULL;
    for (; load; load = load->next) {
        Manifest *before = snapshot->manifest;

        if (!load->loaded)
            continue;
        RosTable *table =
            ros_table_overlay(manifest_table(before, load->relation), load->loaded, time);
        snapshot->manifest = manifest_replace(before, load->relation, table);
        manifest_unref(before);
    }
}

void snapshot_drop_loads(Snapshot *snapshot)
{
    manifest_unref(snapshot->manifest);
    snapshot->manifest = NULL;
}

Status writeset_has_loaded(Ctx *ctx, const WriteSet *set, RelationId relation, Str key, bool *found)
{
    Status st = OK;
    uint32_t row;

    *found = false;
    for (const TableLoad *load = set->loads; load && !*found; load = load->next) {
        if (!load->loaded || load->relation != relation)
            continue;
        RosFile *file = load->loaded->segments[ros_table_find(load->loaded, key)].file;
        if (file)
            TRY(ros_file_find(ctx, file, key, &row, found));
    }
done:
    return st;
}

/* Rows of a row group become writes, but for those that were written again since. */
static Status unload_group(Ctx *ctx, WriteSet *set, RosFile *file, uint32_t group)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "unload");
    uint32_t places[BATCH_ROWS_MAX];
    FileRows from = {.file = file, .group = group, .rows = places};
    uint32_t rows_count = file->groups[group].rows_count;

    for (uint32_t first = 0; first < rows_count; first += from.count) {
        from.count = MIN(rows_count - first, (uint32_t)BATCH_ROWS_MAX);
        Str *keys = scope_new_array(scope, Str, 2 * (size_t)from.count);
        Str *rows = keys + from.count, row;

        for (uint32_t i = 0; i < from.count; i++)
            places[i] = first + i;
        TRY(table_file_rows(ctx, scope, &from, keys, rows));
        for (uint32_t i = 0; i < from.count; i++) {
            if (writeset_get(set, file->relation, keys[i], &row) == WRITE_ABSENT)
                TRY(writeset_put(ctx, set, file->relation, keys[i], rows[i], TIMESTAMP_MAX));
        }
        scope_reset(scope);
    }
done:
    scope_close(scope);
    return st;
}

Status writeset_unload(Ctx *ctx, WriteSet *set)
{
    Status st = OK;

    for (const TableLoad *load = set->loads; load; load = load->next) {
        for (uint32_t i = 0; load->loaded && i < load->loaded->segments_count; i++) {
            RosFile *file = load->loaded->segments[i].file;

            for (uint32_t group = 0; file && group < file->groups_count; group++)
                TRY(unload_group(ctx, set, file, group));
        }
    }
    writeset_drop_loads(set, 0, 0);
done:
    return st;
}

const RosTable *load_table(const TableLoad *load)
{
    ASSERT(load->is_finished); /* its statement has finished it */
    return load->loaded;
}

const TableLoad *writeset_first_load(const WriteSet *set)
{
    return set->loads;
}

const TableLoad *load_next(const TableLoad *load)
{
    return load->next;
}

bool writeset_has_load(const WriteSet *set, RelationId relation)
{
    for (const TableLoad *load = set->loads; load; load = load_next(load)) {
        if (load_table(load) && load_table(load)->relation == relation)
            return true;
    }
    return false;
}
