// SPDX-License-Identifier: Apache-2.0
//
// The manifest of tier 5 within storage: read at the start, switched by one synced batch of tier
// 3's meta, and asked by whatever collects old versions: what lies at or below a segment's
// `through` counts in its file only, so flushes, merges and compactions leave it out, each as soon
// as no reader can look for it there.
#include "storage/storage_core.h"

#include "base/map.h"
#include "base/memory.h"
#include "os/incident.h"
#include "storage/ann/ann_int.h"
#include "storage/rowfile/row_file.h"
#include "storage/verify.h"

#include <stdlib.h>

#define UNLISTED_PREFIX "unlisted-"

Manifest *storage_manifest(Storage *storage)
{
    mutex_lock(&storage->structure_mutex);
    Manifest *manifest = manifest_ref(storage->manifest);
    mutex_unlock(&storage->structure_mutex);
    return manifest;
}

/* --- opening -------------------------------------------------------------------------------- */

static Str meta_key(Scope *scope, RelationId relation)
{
    return str_from(scope_printf(scope, "%s%08x", META_FILES.ptr, relation));
}

static Status read_table(Ctx *ctx, Scope *scope, Storage *storage, Str key)
{
    Status st = OK;
    const char *digits = str_to_c(scope, key) + META_FILES.len;
    RelationId relation = (RelationId)strtoul(digits, NULL, 16);
    RosTable *table;
    bool found;
    Str value;

    TRY(wos_meta_get(ctx, scope, storage->wos, key, &value, &found));
    TRY(ros_table_decode(ctx, &storage->ros, relation, value, &table));
    storage_replace_table(storage, relation, table);
done:
    return st;
}

static bool is_unlisted(const char *name)
{
    return strncmp(name, UNLISTED_PREFIX, strlen(UNLISTED_PREFIX)) == 0;
}

/* STORAGE-5: a manifest that may have lost its end may have lost this file's entry. */
static Status set_aside(Ctx *ctx, Scope *scope, const RosStore *store, const char *name)
{
    const char *path = scope_printf(scope, "%s/" UNLISTED_PREFIX "%s", store->dir, name);
    Status st =
        files_rename(ctx, store->files, scope_printf(scope, "%s/%s", store->dir, name), path);

    if (st == OK)
        incident_note(INCIDENT_NOTICE, path,
                      scope_printf(scope,
                                   "no table has file \"%s\"; delete it unless rows are missing",
                                   path));
    return st;
}

/* Maps the paths of the manifest's files to them. */
static StrMap *name_files(Scope *scope, Storage *storage)
{
    RosStore *store = &storage->ros;
    StrMap *named = strmap_new(scope);

    for (uint32_t i = 0; i < storage->manifest->tables_count; i++) {
        const RosTable *table = storage->manifest->tables[i];

        for (uint32_t j = 0; j < table->segments_count; j++) {
            RosFile *file = table->segments[j].file;

            if (!file)
                continue;
            store->next_id = MAX(store->next_id, file->id + 1);
            strmap_put(named, str_from(ros_file_path(scope, store, file->relation, file->id)),
                       file);
        }
    }
    return named;
}

Status storage_sweep_files(Ctx *ctx, Storage *storage)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "sweep");
    RosStore *store = &storage->ros;
    StrMap *named = name_files(scope, storage);
    char **names;
    uint32_t count;

    TRY(files_list(ctx, scope, store->files, store->dir, &names, &count));
    for (uint32_t i = 0; i < count; i++) {
        const char *path = scope_printf(scope, "%s/%s", store->dir, names[i]);

        if (is_unlisted(names[i]) || strmap_get(named, str_from(path)) ||
            ann_file_adopt(scope, store, names[i], named) ||
            row_file_adopt(scope, store, names[i], named))
            continue;
        if (verify_is_table_file(path) && !wos_is_proved_complete(storage->wos))
            TRY(set_aside(ctx, scope, store, names[i]));
        else
            TRY(files_unlink(ctx, store->files, path));
    }
done:
    scope_close(scope);
    return st;
}

Status storage_remove_unlisted(Ctx *ctx, Storage *storage)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "unlisted files");
    const RosStore *store = &storage->ros;
    char **names;
    uint32_t count;

    TRY(files_list(ctx, scope, store->files, store->dir, &names, &count));
    for (uint32_t i = 0; i < count; i++) {
        if (!is_unlisted(names[i]))
            continue;
        TRY(files_unlink(ctx, store->files, scope_printf(scope, "%s/%s", store->dir, names[i])));
        TRY(files_sync_dir(ctx, store->files, store->dir));
    }
done:
    scope_close(scope);
    return st;
}

Status storage_read_manifest(Ctx *ctx, Storage *storage)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "manifest");
    uint32_t count;
    Str *keys;

    TRY(wos_meta_list(ctx, scope, storage->wos, META_FILES, &keys, &count));
    for (uint32_t i = 0; i < count; i++)
        TRY(read_table(ctx, scope, storage, keys[i]));
done:
    scope_close(scope);
    return st;
}

/* --- the switch ----------------------------------------------------------------------------- */

static void set_obsolete(const RosTable *table, bool obsolete)
{
    for (uint32_t i = 0; table && i < table->segments_count; i++) {
        if (table->segments[i].file)
            atomic_store(&table->segments[i].file->obsolete, obsolete);
    }
}

void storage_replace_table(Storage *storage, RelationId relation, RosTable *table)
{
    mutex_lock(&storage->structure_mutex);
    Manifest *before = storage->manifest;
    const RosTable *replaced = manifest_table(before, relation);
    storage->manifest = manifest_replace(before, relation, table);
    set_obsolete(replaced, true);
    set_obsolete(table, false);
    mutex_unlock(&storage->structure_mutex);
    manifest_unref(before);
}

/* The new manifest, and a view that has it. */
static void publish(Storage *storage, RelationId relation, RosTable *table)
{
    ViewState *dead;

    storage_replace_table(storage, relation, table);
    mutex_lock(&storage->structure_mutex);
    /* Without a slot the old view stays, which is as right as the new one. */
    (void)storage_publish_locked(storage, &dead);
    atomic_store(&storage->sweep_wanted, true);
    condition_broadcast(&storage->changed);
    mutex_unlock(&storage->structure_mutex);
    storage_view_free(dead);
}

/* What was loaded since the change was begun stays where it is. */
static RosTable *keep_loads(const Storage *storage, const TableSwitch *change)
{
    const RosTable *now = manifest_table(storage->manifest, change->relation);
    RosTable *table = change->table;

    table->loaded_ts = change->loaded_ts;
    if (!now || now->loaded_ts == change->loaded_ts)
        return table;
    RosTable *both = ros_table_overlay(table, now, (LoadTime){.after = change->loaded_ts});
    ros_table_unref(table);
    return both;
}

Status storage_switch_table(Ctx *ctx, Storage *storage, const TableSwitch *change, bool *switched)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "switch");
    WosMeta edit = {.key = meta_key(scope, change->relation)};
    RosTable *table = change->table;
    StrBuf value;

    strbuf_init_in(&value, scope);
    mutex_lock(&storage->manifest_mutex);
    *switched = !storage_is_dropped(storage, change->relation);
    if (!*switched)
        goto done;
    table = keep_loads(storage, change);
    ros_table_encode(&value, table);
    edit.value = strbuf_str(&value);
    /* Should the write fail, nobody knows if it happened: the files must stay. */
    set_obsolete(table, false);
    st = wos_meta_write(ctx, storage->wos, &edit, 1);
    /* TABLE-4: later diffs need the present files, so the next flush says that they stay. */
    RosTable *present = (RosTable *)manifest_table(storage->manifest, change->relation);
    if (st != OK && present)
        present->unsaved = true;
    TRY(st);
    publish(storage, change->relation, table);
    table = NULL;
done:
    mutex_unlock(&storage->manifest_mutex);
    ros_table_unref(table);
    scope_close(scope);
    return st;
}

Status storage_remove_tables(Ctx *ctx, Storage *storage, const RelationId *relations,
                             uint32_t count, MetaBatch *batch)
{
    Status st = OK;

    /* After a switch that failed, meta may have a table that the manifest lacks. */
    for (uint32_t i = 0; i < count; i++)
        array_push(batch->scope, &batch->edits,
                   (WosMeta){.key = meta_key(batch->scope, relations[i]), .remove = true});
    mutex_lock(&storage->manifest_mutex);
    TRY(wos_meta_write(ctx, storage->wos, batch->edits.data, batch->edits.count));
    for (uint32_t i = 0; i < count; i++) {
        if (manifest_table(storage->manifest, relations[i]))
            publish(storage, relations[i], NULL);
    }
done:
    mutex_unlock(&storage->manifest_mutex);
    return st;
}

Status storage_save_tables(Ctx *ctx, Storage *storage, MetaBatch *batch)
{
    Status st = OK;
    Scope *scope = batch->scope;

    mutex_lock(&storage->manifest_mutex); /* so that the manifest stays */
    const Manifest *manifest = storage->manifest;
    for (uint32_t i = 0; i < manifest->tables_count; i++) {
        const RosTable *table = manifest->tables[i];

        if (!table->unsaved)
            continue;
        StrBuf *value = scope_new(scope, StrBuf);
        strbuf_init_in(value, scope);
        ros_table_encode(value, table);
        array_push(scope, &batch->edits,
                   (WosMeta){.key = meta_key(scope, table->relation), .value = strbuf_str(value)});
    }
    if (batch->edits.count)
        TRY(wos_meta_write(ctx, storage->wos, batch->edits.data, batch->edits.count));
    for (uint32_t i = 0; i < manifest->tables_count; i++)
        manifest->tables[i]->unsaved = false;
done:
    mutex_unlock(&storage->manifest_mutex);
    return st;
}

void storage_each_file(Storage *storage, RelationId relation,
                       void (*each)(void *arg, const StorageFile *file), void *arg)
{
    Manifest *manifest = storage_manifest(storage);
    const RosTable *table = manifest_table(manifest, relation);
    Scope *scope = scope_open(NULL, "files");

    for (uint32_t i = 0; table && i < table->segments_count; i++) {
        const RosFile *file = table->segments[i].file;

        if (!file)
            continue;
        const char *path = ros_file_path(scope, &storage->ros, relation, file->id);
        Str high = {0};
        ros_table_high(table, i, &high);
        each(arg, &(StorageFile){.name = str_from(path + strlen(storage->dir) + 1),
                                 .low = table->segments[i].low,
                                 .high = high,
                                 .rows_count = file->rows_count,
                                 .bytes = file->bytes,
                                 .groups_count = file->groups_count,
                                 .blooms_asked = atomic_load(&file->blooms_asked),
                                 .blooms_denied = atomic_load(&file->blooms_denied),
                                 .row_file_bytes = atomic_load(&file->row_file.bytes)});
    }
    scope_close(scope);
    manifest_unref(manifest);
}

/* --- collecting ----------------------------------------------------------------------------- */

typedef struct Collector {
    Manifest *current; /* deletions above its files must stay */
    Manifest *settled; /* what it says was moved, nobody looks for in tier 3 */
} Collector;

void *storage_collect_open(void *arg)
{
    Storage *storage = arg;
    Collector *collector = mem_alloc_zero(sizeof *collector);

    collector->current = storage_manifest(storage);
    collector->settled = storage_oldest_manifest(storage);
    return collector;
}

Timestamp storage_collect_moved(void *state, RelationId relation, Str key, bool *in_files)
{
    const Collector *collector = state;
    const RosTable *table = manifest_table(collector->settled, relation);

    *in_files = manifest_table(collector->current, relation) != NULL;
    return table ? table->segments[ros_table_find(table, key)].through : 0;
}

void storage_collect_close(void *state)
{
    Collector *collector = state;

    manifest_unref(collector->current);
    manifest_unref(collector->settled);
    mem_free(collector);
}
