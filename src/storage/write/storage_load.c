// SPDX-License-Identifier: Apache-2.0
//
// Bulk loads within storage: what makes their files count. The commit's record names them, in rows
// of a relation of its own that go no further than the log; the manifest has them from the commit
// on, for those who read at or above it. Tier 3's meta hears of it with the next flushed position,
// or with the next change of the table. So replay lays over the manifest what the log has and meta
// does not, and takes back what meta has of commits that the log has lost.
#include "storage/write/load.h"

#include "base/array.h"
#include "storage/export/retention.h"
#include "storage/storage_core.h"
#include "storage/write/writeset_int.h"

#include <stdlib.h>

/* --- the commit ------------------------------------------------------------------------------ */

/* The relation, then the number of the load's first file, so that no two loads have one key. */
typedef struct NoteKey {
    uint32_t relation;
    uint32_t unused;
    uint64_t file;
} NoteKey;
static_assert(sizeof(NoteKey) == 16, "the key's layout");

static uint64_t first_file(const RosTable *table)
{
    uint32_t at = 0;

    while (!table->segments[at].file)
        at++;
    return table->segments[at].file->id;
}

Status storage_note_loads(Ctx *ctx, WriteSet *set)
{
    Status st = OK;
    StrBuf row;

    strbuf_init(&row);
    for (const TableLoad *load = set->loads; load; load = load_next(load)) {
        const RosTable *table = load_table(load);

        if (!table)
            continue;
        TRY(load_sync_for_readers(ctx, load));
        NoteKey key = {.relation = table->relation, .file = first_file(table)};
        strbuf_clear(&row);
        ros_table_encode(&row, table);
        TRY(writeset_put(ctx, set, RELATION_LOADS, str_make((char *)&key, sizeof key),
                         strbuf_str(&row), 0));
    }
done:
    strbuf_free(&row);
    return st;
}

void storage_publish_loads_locked(Storage *storage, const WriteSet *set, Timestamp commit_ts)
{
    LoadTime time = {.through = commit_ts - 1, .since = commit_ts};
    ViewState *dead;

    for (const TableLoad *load = set->loads; load; load = load_next(load)) {
        const RosTable *loaded = load_table(load);

        if (!loaded)
            continue;
        const RosTable *before = manifest_table(storage->manifest, loaded->relation);
        RosTable *table = ros_table_overlay(before, loaded, time);
        table->unsaved = true;
        atomic_store(&table->just_loaded, true);
        storage_replace_table(storage, loaded->relation, table);
        retention_note_load(storage, loaded, commit_ts);
    }
    mutex_lock(&storage->structure_mutex);
    storage_publish_surely_locked(storage, &dead);
    storage->nudged = true; /* many small files are made fewer */
    condition_broadcast(&storage->changed);
    mutex_unlock(&storage->structure_mutex);
    storage_view_free(dead);
}

/* --- replay ---------------------------------------------------------------------------------- */

typedef ARRAY(const DeltaVersion *) Notes;

/* Zeros if the key is malformed. */
static NoteKey key_of(const DeltaVersion *note)
{
    NoteKey key = {0};

    if (delta_version_key(note).len == sizeof key)
        memcpy(&key, delta_version_key(note).ptr, sizeof key);
    return key;
}

/* The order in which one transaction made its loads: a later one may lie within an earlier one. */
static int compare_files(const void *a, const void *b)
{
    uint64_t left = key_of(*(const DeltaVersion *const *)a).file;
    uint64_t right = key_of(*(const DeltaVersion *const *)b).file;

    return (left > right) - (left < right);
}

static int compare_times(const void *a, const void *b)
{
    Timestamp left = (*(const DeltaVersion *const *)a)->commit_ts;
    Timestamp right = (*(const DeltaVersion *const *)b)->commit_ts;

    return left == right ? compare_files(a, b) : (left > right) - (left < right);
}

static void collect_notes(Scope *scope, DeltaIter *iter, Notes *out)
{
    while (delta_iter_next(iter)) {
        for (uint32_t at = 0; at < iter->count; at++)
            array_push(scope, out, iter->block[at]);
    }
}

/* What the replayed commits say of loads, in their order. */
static void find_notes(const Storage *storage, Scope *scope, Notes *out)
{
    DeltaIter iter;

    for (uint32_t i = 0; i < storage->layers_count; i++) {
        delta_iter_open(&iter, storage->layers[i].generation, RELATION_LOADS, (KeyRange){0}, false);
        collect_notes(scope, &iter, out);
    }
    if (out->count)
        qsort(out->data, out->count, sizeof *out->data, compare_times);
}

uint32_t storage_list_load_notes(Scope *scope, const WriteSet *set, const DeltaVersion ***out)
{
    Notes notes = {0};
    DeltaIter iter;

    delta_iter_open_writes(&iter, set, RELATION_LOADS, (KeyRange){0}, false);
    collect_notes(scope, &iter, &notes);
    if (notes.count)
        qsort(notes.data, notes.count, sizeof *notes.data, compare_files);
    *out = notes.data;
    return notes.count;
}

Status storage_read_load_note(Ctx *ctx, Storage *storage, const DeltaVersion *note, RosTable **out)
{
    RelationId relation = key_of(note).relation;

    if (relation == 0)
        return error_raise(ctx, E_DATA_CORRUPTED, "the log names a load that cannot be read");
    return ros_table_decode(ctx, &storage->ros, relation, delta_version_row(note), out);
}

/* `saved` is the manifest before replay: one commit may have several loads of a table. */
static Status replay_load(Ctx *ctx, Storage *storage, const Manifest *saved,
                          const DeltaVersion *note)
{
    Status st = OK;
    LoadTime time = {.through = note->commit_ts - 1, .since = note->commit_ts};
    RosTable *loaded = NULL;
    NoteKey key = key_of(note);
    const RosTable *known = manifest_table(saved, key.relation);

    if ((known && known->loaded_ts >= note->commit_ts) || storage_is_dropped(storage, key.relation))
        goto done;
    TRY(storage_read_load_note(ctx, storage, note, &loaded));
    RosTable *table =
        ros_table_overlay(manifest_table(storage->manifest, key.relation), loaded, time);
    table->unsaved = true;
    storage_replace_table(storage, key.relation, table);
done:
    ros_table_unref(loaded);
    return st;
}

/* Loads whose commits the log has lost: nothing has come into their places since. */
static Status take_back(Ctx *ctx, Storage *storage, const RosTable *table)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "lost loads");
    Segment *segments = scope_new_array(scope, Segment, table->segments_count);
    bool lost = false;

    for (uint32_t i = 0; i < table->segments_count; i++) {
        segments[i] = table->segments[i];
        if (segments[i].since <= storage->last_ts)
            continue;
        segments[i].through = storage->last_ts;
        segments[i].since = 0;
        segments[i].file = NULL;
        lost = true;
    }
    if (!lost && table->loaded_ts <= storage->last_ts)
        goto done;
    RosTable *kept = ros_table_new(table->relation, segments, table->segments_count);
    kept->loaded_ts = MIN(table->loaded_ts, storage->last_ts);
    kept->unsaved = true;
    storage_replace_table(storage, table->relation, kept);
    /* Before a new commit can be as old as the lost one. */
    if (!storage->options.read_only)
        TRY(storage_save_tables(ctx, storage, &(MetaBatch){.scope = scope}));
done:
    scope_close(scope);
    return st;
}

Status storage_replay_loads(Ctx *ctx, Storage *storage)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "loads");
    Manifest *manifest = storage_manifest(storage);
    Notes notes = {0};

    for (uint32_t i = 0; i < manifest->tables_count; i++)
        TRY(take_back(ctx, storage, manifest->tables[i]));
    find_notes(storage, scope, &notes);
    for (uint32_t i = 0; i < notes.count; i++)
        TRY(replay_load(ctx, storage, manifest, notes.data[i]));
done:
    manifest_unref(manifest);
    scope_close(scope);
    return st;
}
