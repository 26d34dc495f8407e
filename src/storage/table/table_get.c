// SPDX-License-Identifier: Apache-2.0
//
// Rows by key: own writes, then the generations from the newest to the oldest, then tier 3, then
// tier 5. The first that has a version at or below read_ts has the newest one (TABLE-1), so the
// search ends there, also at a tombstone. Any thread.
#include "storage/overflow/overflow.h"
#include "storage/ros/entries.h"
#include "storage/sharded/remote_table.h"
#include "storage/storage_core.h"
#include "storage/table/row_diff.h"
#include "storage/table/stored_keys.h"
#include "storage/table/table_int.h"

/* A hit in the hot-row cache copies the row, but cached columns are read in place. While those have
   room, a large row of a file is cached only as this mark, which no row equals (OVERFLOW-1). */
#define LARGE_ROW_MARK OVERFLOW_STUB_MAGIC

/* What the delta store says of a key. */
typedef struct Found {
    const DeltaVersion *version; /* NULL: no version that counts */
    bool ask_wos;                /* tier 3 may have one newer than `floor` */
    Timestamp floor;             /* what is at or below it counts in tier 5 only */
    RosFile *file;               /* where the key's row may be there; NULL: nowhere */
    Timestamp file_ts;           /* a time at or after that row's, which all who see it see */
} Found;

/* What is at or below `above` need not be found. */
static Found find_in_delta(const Snapshot *snapshot, const KeyPlace *at, Timestamp above)
{
    const StorageView *view = snapshot->view;
    const RosTable *table = snapshot_table(snapshot, at->relation);
    Timestamp ts = snapshot->read_ts;
    Found found = {0};

    if (table) {
        const Segment *segment = &table->segments[ros_table_find(table, at->key)];

        found.file = segment_file(segment, ts);
        found.floor = segment->through;
        found.file_ts = MAX(segment->through, segment->since);
        ASSERT(found.floor <= ts || segment->since > ts); /* ROS-2 */
        if (found.file_ts <= above)
            found.file = NULL;
    }
    found.floor = MAX(found.floor, above);
    for (uint32_t i = 0; i < view->generations_count; i++) {
        if (found.floor && generation_last_ts(view->generations[i]) <= found.floor)
            continue;
        const DeltaVersion *version =
            generation_get(view->generations[i], at->relation, at->key, ts);
        if (!version)
            continue;
        if (version->commit_ts > found.floor)
            found.version = version;
        return found; /* whatever else there is, is older */
    }
    found.ask_wos = view_asks_wos(view, found.floor);
    return found;
}

/* Clears where->ask_wos if tier 3 is known to lack the key. */
static Status filter_wos(Ctx *ctx, const Snapshot *snapshot, Str key, Found *where)
{
    if (!where->ask_wos || !where->file || snapshot->manifest || snapshot->no_fast_paths)
        return OK;
    StoredKeysQuestion question = {snapshot->view, where->file, key, .floor = where->floor};

    return stored_keys_ask(ctx, &question, &where->ask_wos);
}

static Status get_from_file(Ctx *ctx, Scope *scope, RosFile *file, Str key, Str *row, bool *found)
{
    Status st = OK;
    uint32_t group = ros_file_group_of_key(file, key), at;
    RowFound stored = {0};

    *found = false;
    if (group == UINT32_MAX || str_compare(key, file->last_key) > 0)
        goto done;
    if (table_prefers_row_file(file, group, NULL, 1))
        TRY(row_file_find(ctx, scope, file, group, key, &stored));
    if (stored.is_answered) {
        *found = stored.is_exact;
        *row = stored.bytes;
        if (*found && schema_is_of_entries(&file->schema)) {
            TRY(table_note_index_probe(ctx, file, group, key));
            key = str_copy(scope, key); /* the value may be a part of it */
            TRY(entries_decode(ctx, file, &(EntryBatch){&key, row, 1}));
        }
        goto done;
    }
    TRY(ros_file_find(ctx, file, key, &at, found));
    if (!*found)
        goto done;
    at -= file->groups[group].first_row;
    FileRows one = {file, group, &at, 1, .is_lookup = true};
    TRY(table_file_rows(ctx, scope, &one, NULL, row));
done:
    return st;
}

typedef enum Cached { CACHED_NOTHING, CACHED_ROW, CACHED_MARK } Cached;

static Cached get_cached(Scope *scope, SpotRead *read, RowCache *cache, const RowProbe *probe,
                         Str *row)
{
    if (cache == NULL)
        return CACHED_NOTHING;
    if (!row_cache_get(cache, scope, probe, row)) {
        spot_read_missed(read);
        return CACHED_NOTHING;
    }
    if (str_equal(*row, LARGE_ROW_MARK))
        return CACHED_MARK;
    read->hits++;
    snapshot_count(read->snapshot, COUNT_SPOT, 1);
    return CACHED_ROW;
}

void table_cache_file_row(const Snapshot *snapshot, const RosFile *file, const RowProbe *probe,
                          Str row)
{
    bool is_marked = row.len >= OVERFLOW_INSERT_BYTES && column_cache_is_roomy(file->store->cache);

    row_cache_put(snapshot->view->storage->spot->cache, probe, probe->stored_ts,
                  is_marked ? LARGE_ROW_MARK : row);
}

/* The hot-row cache and tier 3; also tier 5 for a row that the cache wants. where->file stays set
   if the caller still has to read it. */
static Status get_stored(Ctx *ctx, Scope *scope, SpotRead *read, const KeyPlace *at, Found *where,
                         Str *row, bool *found)
{
    Status st = OK;
    const Snapshot *snapshot = read->snapshot;
    RosFile *file = where->file;
    WosVersion stored;
    RowProbe probe;
    RowCache *cache =
        where->file_ts <= snapshot->read_ts && (where->ask_wos || !read->prefers_columns)
            ? spot_read_probe(read, at, &probe)
            : NULL;

    where->file = NULL;
    if (where->ask_wos) {
        probe.stored_ts = MIN(MAX(where->file_ts, snapshot->view->stored_ts), snapshot->read_ts);
        *found = get_cached(scope, read, cache, &probe, row) == CACHED_ROW;
        if (*found)
            goto done;
        TRY(wos_get(ctx, scope, snapshot->view->wos, at->relation, at->key, snapshot->read_ts,
                    &stored, found));
        if (*found && stored.commit_ts > where->floor) {
            *found = !stored.tombstone;
            snapshot_count(snapshot, COUNT_STORE, *found);
            *row = stored.row;
            if (stored.is_diff)
                TRY(row_diffs_apply(ctx, scope, snapshot, at->relation, &(RowDiff){at->key, row},
                                    1));
            probe.frequency_min = 2;
            if (*found && cache && row_cache_admits(cache, &probe))
                row_cache_put(cache, &probe, stored.commit_ts, *row);
            goto done;
        }
        *found = false;
    }
    if (file == NULL)
        goto done;
    bool may_admit = cache && spot_read_may_widen(read);
    probe.is_in_file = true;
    probe.file_id = file->id;
    probe.stored_ts = where->file_ts;
    Cached cached = get_cached(scope, read, cache, &probe, row);
    *found = cached == CACHED_ROW;
    if (*found)
        goto done;
    bool stays_marked = cached == CACHED_MARK && column_cache_is_roomy(file->store->cache);
    if (stays_marked || !may_admit || !row_cache_admits(cache, &probe)) {
        where->file = file;
        goto done;
    }
    if (read->admissions) {
        array_push(scope, &read->admissions->probes, probe);
        where->file = file;
        goto done;
    }
    TRY(get_from_file(ctx, scope, file, at->key, row, found));
    snapshot_count(snapshot, COUNT_FILES, *found);
    if (*found)
        table_cache_file_row(snapshot, file, &probe, *row);
done:
    return st;
}

Status table_get_above(Ctx *ctx, Scope *scope, SpotRead *read, const KeyPlace *at, Str *row,
                       bool *found, RosFile **file)
{
    Status st = OK;
    const Snapshot *snapshot = snapshot_overlaid(scope, read->snapshot, at->relation);

    *found = false;
    *file = NULL;
    if (snapshot->observer)
        snapshot->observer->note(snapshot->observer, at->relation, NULL, &at->key);
    if (snapshot->own) {
        WriteFound own =
            writeset_get_at(snapshot->own, at->relation, at->key, snapshot_own_mark(snapshot), row);
        *found = own == WRITE_ROW;
        snapshot_count(snapshot, COUNT_MEMORY, *found);
        if (own != WRITE_ABSENT)
            goto done;
    }
    Found newest = find_in_delta(snapshot, at, 0);
    if (newest.version) {
        *found = !delta_version_is_tombstone(newest.version);
        snapshot_count(snapshot, COUNT_MEMORY, *found);
        *row = delta_version_row(newest.version);
        goto done;
    }
    TRY(filter_wos(ctx, snapshot, at->key, &newest));
    if (newest.ask_wos || newest.file)
        TRY(get_stored(ctx, scope, read, at, &newest, row, found));
    *file = newest.file;
done:
    if (st == OK && *found && !read->codec && overflow_is_stub(*row))
        st = overflow_expand(ctx, scope, &(OverflowReader){snapshot, at->relation, NULL}, &at->key,
                             row, 1);
    return st;
}

Status table_get(Ctx *ctx, Scope *scope, const Snapshot *snapshot, RelationId relation, Str key,
                 Str *row, bool *found)
{
    if (relation_is_sharded(relation))
        return remote_table_get(ctx,
                                &(RemoteRead){.scope = scope,
                                              .snapshot = snapshot,
                                              .relation = relation,
                                              .keys = &key,
                                              .keys_count = 1},
                                row, found);
    Status st = OK;
    KeyPlace at = {relation, key};
    SpotRead read = {.snapshot = snapshot, .keys_count = 1};
    RosFile *file;

    TRY(table_get_above(ctx, scope, &read, &at, row, found, &file));
    if (file) {
        TRY(get_from_file(ctx, scope, file, key, row, found));
        snapshot_count(snapshot, COUNT_FILES, *found);
    }
    spot_read_end(&read, relation, &key);
done:
    return st;
}

Status table_newest(Ctx *ctx, const StorageView *view, const KeyPlace *at, Timestamp above,
                    Timestamp *newest, bool *live)
{
    Status st = OK;
    Snapshot snapshot = {.view = (StorageView *)view, .read_ts = TIMESTAMP_MAX};
    Found found = find_in_delta(&snapshot, at, above);
    uint32_t row;

    *newest = found.version ? found.version->commit_ts : 0;
    *live = found.version && !delta_version_is_tombstone(found.version);
    if (found.version)
        goto done;
    TRY(filter_wos(ctx, &snapshot, at->key, &found));
    if (found.ask_wos) {
        TRY(wos_newest(ctx, view->wos, at->relation, at->key, newest, live));
        if (*newest > found.floor)
            goto done;
        *newest = 0;
        *live = false;
    }
    if (found.file) {
        TRY(ros_file_find(ctx, found.file, at->key, &row, live));
        *newest = *live ? found.file_ts : 0;
    }
done:
    return st;
}
