// SPDX-License-Identifier: Apache-2.0
//
// Checks the table files of a storage, one at a time and by name. Nothing is held between two
// files, so a slow scrub keeps no replaced file on the disk. What the rows mean is for others to
// check (node/check.c). See verify.h.
#include "storage/verify.h"

#include "base/memory.h"
#include "storage/remote_files.h"
#include "storage/ros/check.h"
#include "storage/storage_core.h"

#include <stdlib.h>

#define COLUMN_FOLDER "ros/"
#define ROW_FOLDER    "wos/"

// --- listing ------------------------------------------------------------------------------------

typedef struct Listing {
    Scope *scope;
    TableFileNames names;
    uint64_t bytes;
} Listing;

static void add_row_file(void *arg, const char *name, uint64_t bytes)
{
    Listing *listing = arg;

    array_push(listing->scope, &listing->names,
               scope_printf(listing->scope, ROW_FOLDER "%s", name));
    listing->bytes += bytes;
}

static const char *name_of(Scope *scope, const Storage *storage, const RosFile *file)
{
    return ros_file_path(scope, file->store, file->relation, file->id) + strlen(storage->dir) + 1;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

Status storage_list_table_files(Ctx *ctx, Scope *scope, Storage *storage, TableFileNames *out,
                                uint64_t *bytes)
{
    Manifest *manifest = storage_manifest(storage);
    Listing listing = {.scope = scope};

    for (uint32_t i = 0; i < manifest->tables_count; i++) {
        const RosTable *table = manifest->tables[i];

        listing.bytes += table->bytes;
        for (uint32_t j = 0; j < table->segments_count; j++) {
            if (table->segments[j].file)
                array_push(scope, &listing.names, name_of(scope, storage, table->segments[j].file));
        }
    }
    manifest_unref(manifest);
    Status st = storage->wos ? wos_each_file(ctx, storage->wos, add_row_file, &listing) : OK;
    if (listing.names.count)
        qsort(listing.names.data, listing.names.count, sizeof *listing.names.data, compare_names);
    *out = (TableFileNames){0};
    for (uint32_t i = 0; i < listing.names.count; i++) { /* several segments can share a file */
        if (i == 0 || strcmp(listing.names.data[i], listing.names.data[i - 1]) != 0)
            array_push(scope, out, listing.names.data[i]);
    }
    if (bytes)
        *bytes = listing.bytes;
    return st;
}

// --- finding a file by its name -----------------------------------------------------------------

typedef struct ColumnFile {
    RosTable *table; /* a reference; NULL: no table has the file */
    uint32_t segment;
} ColumnFile;

static bool is_in_folder(const char *name, const char *folder)
{
    return strncmp(name, folder, strlen(folder)) == 0;
}

static ColumnFile find_column_file(Storage *storage, const char *name)
{
    Manifest *manifest = storage_manifest(storage);
    ColumnFile found = {0};
    char *end;
    RelationId relation = (RelationId)strtoul(name + strlen(COLUMN_FOLDER), &end, 16);
    uint64_t id = *end ? strtoull(end + 1, NULL, 16) : 0;
    const RosTable *table = manifest_table(manifest, relation);

    for (uint32_t i = 0; table && i < table->segments_count && !found.table; i++) {
        if (table->segments[i].file && table->segments[i].file->id == id)
            found = (ColumnFile){ros_table_ref((RosTable *)table), i};
    }
    manifest_unref(manifest);
    return found;
}

typedef struct Search {
    const char *name;
    bool found;
} Search;

static void match_row_file(void *arg, const char *name, uint64_t bytes UNUSED)
{
    Search *search = arg;

    search->found |= strcmp(name, search->name) == 0;
}

bool storage_uses_table_file(Storage *storage, const char *name)
{
    if (is_in_folder(name, COLUMN_FOLDER)) {
        ColumnFile found = find_column_file(storage, name);

        ros_table_unref(found.table);
        return found.table != NULL;
    }
    if (!is_in_folder(name, ROW_FOLDER))
        return false;
    Search search = {.name = name + strlen(ROW_FOLDER)};
    Ctx ctx = {0};
    bool is_unknown = wos_each_file(&ctx, storage->wos, match_row_file, &search) != OK;
    ctx_free(&ctx);
    return search.found || is_unknown;
}

bool storage_keeps_file_locally(Storage *storage, const char *name)
{
    char *path = mem_printf("%s/%s", storage->dir, name);
    bool is_local = false, exists = false;

    (void)files_os()->ops->exists(files_os(), path, &is_local);
    (void)storage->raw_files->ops->exists(storage->raw_files, path, &exists);
    mem_free(path);
    return is_local || !exists;
}

// --- checking -----------------------------------------------------------------------------------

static Status check_column_file(Ctx *ctx, ColumnFile found, const char *path, bool decodes,
                                VerifyPace pace)
{
    const Segment *segment = &found.table->segments[found.segment];
    Status st = verify_table_file(ctx, segment->file->store->files, path, segment->file, pace);
    KeyRange range = {0};

    if (st != OK || !decodes)
        return st;
    if (!segment->part) {
        range.low = segment->low;
        range.has_high = ros_table_high(found.table, found.segment, &range.high);
    }
    return ros_file_check(ctx, segment->file, &range) == OK ? OK : verify_blame_file(ctx, path);
}

/* A compaction can remove the file at any time. */
static Status check_row_file(Ctx *ctx, Storage *storage, const char *name, const char *path,
                             VerifyPace pace)
{
    if (verify_read_file(ctx, storage->files, path, NULL, pace) == OK)
        return OK;
    if (ctx->error.status == E_QUERY_CANCELED || storage_uses_table_file(storage, name))
        return verify_blame_file(ctx, path);
    error_clear(ctx);
    return OK;
}

Status storage_check_file(Ctx *ctx, Storage *storage, const char *name, bool decodes,
                          VerifyPace pace)
{
    Status st = OK;
    char *path = mem_printf("%s/%s", storage->dir, name);
    const RemoteFiles *remote = storage->options.remote;

    if (decodes && remote && remote->mend(ctx, remote->files, path) != OK) {
        st = verify_blame_file(ctx, path);
    } else if (is_in_folder(name, COLUMN_FOLDER)) {
        ColumnFile found = find_column_file(storage, name);

        if (found.table)
            st = check_column_file(ctx, found, path, decodes, pace);
        ros_table_unref(found.table);
    } else {
        st = check_row_file(ctx, storage, name, path, pace);
    }
    mem_free(path);
    return st;
}

/* Nothing is written to tiers 3 and 5 that is not durable in the log. */
static Status check_time(Ctx *ctx, const Storage *storage, RelationId relation, Timestamp ts)
{
    Status st = OK;
    Timestamp newest = storage_installed_ts(storage);

    if (ts > newest)
        FAIL(ctx, E_DATA_CORRUPTED,
             "the log has lost commits: it ends at time %llu, relation %u was written at %llu",
             (unsigned long long)newest, relation, (unsigned long long)ts);
done:
    return st;
}

static Status check_version(Ctx *ctx, void *arg, RelationId relation, Str key UNUSED, Timestamp ts,
                            Str row UNUSED, bool tombstone UNUSED)
{
    return check_time(ctx, arg, relation, ts);
}

static Status check_times(Ctx *ctx, Storage *storage)
{
    Status st = OK;
    Manifest *manifest = storage_manifest(storage);

    if (storage->wos)
        TRY(wos_walk(ctx, storage->wos, check_version, storage));
    for (uint32_t i = 0; i < manifest->tables_count; i++) {
        const RosTable *table = manifest->tables[i];

        for (uint32_t j = 0; j < table->segments_count; j++)
            TRY(check_time(ctx, storage, table->relation, table->segments[j].through));
    }
done:
    manifest_unref(manifest);
    return st;
}

Status storage_check(Ctx *ctx, Storage *storage, const StorageReport *report)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "check");
    TableFileNames names;
    bool is_sound = true;

    TRY(storage_list_table_files(ctx, scope, storage, &names, NULL));
    for (uint32_t i = 0; i < names.count; i++) {
        TRY(ctx_check_cancel(ctx));
        if (storage_check_file(ctx, storage, names.data[i], true, (VerifyPace){0}) == OK)
            continue;
        storage_report(report, ctx);
        is_sound = false;
    }
    if (is_sound && check_times(ctx, storage) != OK)
        storage_report(report, ctx);
done:
    scope_close(scope);
    return st;
}
