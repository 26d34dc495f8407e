// SPDX-License-Identifier: Apache-2.0
//
// Rows as bytes: raw scans, and rows of tier 5 put together again as the rows they were, for those
// who ask by key. One thread a scan.
#include "base/hash.h"
#include "base/scratch.h"
#include "storage/overflow/overflow.h"
#include "storage/ros/entries.h"
#include "storage/ros/whole_rows.h"
#include "storage/sharded/remote_table.h"
#include "storage/table/table_run.h"
#include "storage/table/table_walk.h"

/* One in so many probes of an index's row file tells the cache. The others spare its lock. */
#define PROBES_PER_USE   16u
/* So many probes weigh as much as one scan of the chunk. */
#define PROBES_PER_CHUNK 512u

/* --- rows of a file ------------------------------------------------------------------------- */

bool table_prefers_row_file(const RosFile *file, uint32_t group, const RowCodec *codec,
                            uint32_t count)
{
    if (!row_file_exists(file) || count > ROW_FILE_ROWS_MAX)
        return false;
    /* An index entry is mostly its key, so cached values alone do not give it. */
    if (!codec && schema_is_of_entries(&file->schema) &&
        !ros_file_is_cached(file, group, ROS_KEY_COLUMN))
        return true;
    uint32_t columns_count = codec ? row_codec_columns_count(codec) : file->schema.columns_count;
    for (uint32_t i = 0; i < columns_count; i++) {
        uint32_t at = codec ? ros_file_column(file, row_codec_column(codec, i)->column_id) : i + 1;

        if (at != UINT32_MAX && !ros_file_is_cached(file, group, at))
            return true;
    }
    return false;
}

/* The key chooses the sample, so a statement that leaves the event loop to load a chunk does so. */
Status table_note_index_probe(Ctx *ctx, RosFile *file, uint32_t group, Str key)
{
    Status st = OK;
    ChunkUse use = {.group = group,
                    .weight = CACHE_WEIGHT_WHOLE * PROBES_PER_USE / PROBES_PER_CHUNK};
    const Chunk *chunk;

    if (hash_str(key) % PROBES_PER_USE != 0)
        return OK;
    for (; use.column <= file->schema.columns_count; use.column++) {
        TRY(ros_file_use(ctx, file, use, &chunk));
        if (chunk)
            column_cache_unpin(chunk);
    }
done:
    return st;
}

static Status encode_file_rows(Ctx *ctx, Scope *scope, const FileRows *from, Str *keys, Str *rows)
{
    Status st = OK;
    const RowSchema *schema = &from->file->schema;
    uint32_t count = from->count;
    Vector *vectors = scope_new_array(scope, Vector, schema->columns_count + 1);
    size_t *ends = scope_new_array(scope, size_t, count);
    StrBuf *bytes = scope_new(scope, StrBuf);
    uint32_t *columns = scope_new_array(scope, uint32_t, schema->columns_count + 1);

    strbuf_init_in(bytes, scope);
    for (uint32_t i = 0; i <= schema->columns_count; i++)
        columns[i] = i == ROS_KEY_COLUMN && !keys ? UINT32_MAX : i;
    TRY(ros_whole_rows_read(ctx, scope, from, columns, schema->columns_count + 1, vectors));
    TRY(ros_rows_encode(ctx, from->file, vectors + 1, count, bytes, ends));
    for (uint32_t i = 0; i < count; i++) {
        size_t start = i ? ends[i - 1] : 0;

        rows[i] = str_make(bytes->ptr + start, ends[i] - start);
        if (keys)
            keys[i] = strview_str(&vector_at(&vectors[ROS_KEY_COLUMN], StrView, i));
    }
done:
    return st;
}

Status table_file_rows(Ctx *ctx, Scope *scope, const FileRows *from, Str *keys, Str *rows)
{
    Status st = OK;
    bool is_answered = false;
    bool has_entries = schema_is_of_entries(&from->file->schema);

    if (has_entries && !keys)
        keys = scope_new_scratch(scope, Str, from->count);
    if (table_prefers_row_file(from->file, from->group, NULL, from->count))
        TRY(row_file_read(ctx, scope, from, keys, rows, &is_answered));
    if (!has_entries)
        return is_answered ? OK : encode_file_rows(ctx, scope, from, keys, rows);
    if (is_answered && from->count)
        TRY(table_note_index_probe(ctx, from->file, from->group, keys[0]));
    TRY(is_answered ? entries_decode(ctx, from->file, &(EntryBatch){keys, rows, from->count})
                    : entries_read(ctx, scope, from, keys, rows));
done:
    return st;
}

/* --- raw scans ------------------------------------------------------------------------------ */

struct RawScan {
    RemoteScan *remote;
    TableWalk *walk;
    const Snapshot *snapshot;
    Scope *copies; /* rows of tier 5 and expanded stubs that the last call gave */
    RelationId relation;
    uint32_t overflow_rows; /* the most rows of the next call; 0: the relation has no stubs */
    Scope *scope;
    EntryReader *entries; /* NULL: it has met no file of entries */
    bool is_single_use;
    /* Without a walk: rows [next_row, end_row) of one row group are all that is left. */
    bool is_plain;
    RosFile *file;
    uint32_t group, next_row, end_row;
};

/* Most terms have few entries or none, and a walk would cost more than reading them. The scan is
   plain if they lie in one cached row group and the tiers above have nothing among them. */
static Status find_plain_entries(Ctx *ctx, RawScan *scan, const RosTable *table, KeyRange range)
{
    Status st = OK;
    const Snapshot *snapshot = scan->snapshot;
    uint32_t at = ros_table_find(table, range.low), low = 0, high = 0, count;
    RosFile *file = segment_file(&table->segments[at], snapshot->read_ts);
    TableMergeSpec news = {.relation = scan->relation,
                           .range = range,
                           .floor = table->segments[at].through,
                           .tombstones = true};
    TableMerge *merge;
    Str end, key, value;

    /* A seek in tier 3 outweighs the walk, and might have to be repeated by it. */
    if (snapshot->overlays || snapshot->no_fast_paths ||
        view_asks_wos(snapshot->view, news.floor) || !range.has_high ||
        (ros_table_high(table, at, &end) && str_compare(range.high, end) > 0) ||
        (file && !entries_find_range(file, &range, &low, &high)))
        return OK;
    TRY(table_merge_open(ctx, scan->scope, snapshot, &news, &merge));
    TRY(table_merge_next(ctx, merge, &key, &value, 1, &count));
    if (count)
        goto done;
    scan->is_plain = true;
    scan->file = file;
    scan->group = low < high ? ros_file_group(file, low) : 0;
    scan->next_row = low;
    scan->end_row = high;
done:
    return st;
}

Status table_raw_scan_open(Ctx *ctx, Scope *scope, const Snapshot *snapshot, RelationId relation,
                           KeyRange range, bool descending, RawScan **out)
{
    RawScan *scan = scope_new(scope, RawScan);
    WalkSpec spec = {.range = range, .descending = descending};

    *out = scan;
    if (relation_is_sharded(relation))
        return remote_table_raw_scan(ctx,
                                     &(RemoteRead){.scope = scope,
                                                   .snapshot = snapshot,
                                                   .relation = relation,
                                                   .range = range,
                                                   .descending = descending},
                                     &scan->remote);
    scan->scope = scope;
    scan->snapshot = snapshot;
    if (snapshot->spot)
        spot_note_scan(snapshot, relation, &range, descending);
    scan->relation = relation;
    scan->overflow_rows = overflow_may_exist(relation);
    const RosTable *table = snapshot_table(snapshot, relation);
    if (table && !descending && ros_table_entries_schema(table)) {
        Status st = find_plain_entries(ctx, scan, table, range);
        if (st != OK || scan->is_plain)
            return st;
    }
    if (scan->overflow_rows || table)
        scan->copies = scope_open(scope, "raw scan");
    return table_walk_open(ctx, scope, snapshot, relation, &spec, &scan->walk);
}

void table_raw_scan_bypass_cache(RawScan *scan)
{
    scan->is_single_use = true;
}

/* Cuts the last piece at the key if that lies within it. False if there would be over `max`. */
static bool cut_at(Str key, uint32_t max, KeyRange *pieces, uint32_t *count)
{
    KeyRange *last = &pieces[*count - 1];

    if (str_compare(key, last->low) <= 0 || str_compare(key, last->high) >= 0)
        return true;
    if (*count == max)
        return false;
    pieces[(*count)++] = (KeyRange){.low = key, .high = last->high, .has_high = true};
    last->high = key;
    return true;
}

uint32_t table_cut_at_groups(const Snapshot *snapshot, RelationId relation, KeyRange range,
                             uint32_t max, KeyRange *out)
{
    const RosTable *table =
        relation_is_sharded(relation) ? NULL : snapshot_table(snapshot, relation);
    uint32_t count = 1;

    ASSERT(range.has_high && max > 0);
    if (table == NULL)
        return 0;
    out[0] = range;
    for (uint32_t at = ros_table_find(table, range.low);
         at < table->segments_count && str_compare(table->segments[at].low, range.high) < 0; at++) {
        const RosFile *file = segment_file(&table->segments[at], snapshot->read_ts);

        if (!cut_at(table->segments[at].low, max, out, &count))
            return 0;
        for (uint32_t i = 1; file && i < file->groups_count; i++) {
            if (!cut_at(file->groups[i].first_key, max, out, &count))
                return 0;
        }
    }
    return count;
}

Status table_raw_scan_as_run(Ctx *ctx, Scope *scope, const RawScan *scan, EntryRun *out,
                             bool *is_run)
{
    *out = (EntryRun){0};
    *is_run = scan->is_plain && !scan->snapshot->observer;
    if (!*is_run || scan->next_row == scan->end_row)
        return OK;
    out->low = scan->next_row - scan->file->groups[scan->group].first_row;
    out->high = out->low + scan->end_row - scan->next_row;
    return entry_run_pin(ctx, scope, scan->file, scan->group, out, is_run);
}

static Status read_entry_runs(Ctx *ctx, RawScan *scan, const WalkRows *step, Str *keys, Str *values)
{
    Status st = OK;

    if (!scan->entries)
        scan->entries = entry_reader_new(scan->scope, scan->is_single_use);
    TRY(entry_reader_enter(ctx, scan->entries, step->file, step->group, step->count));
    for (const WalkRun *run = step->runs; run < step->runs + step->runs_count; run++)
        TRY(entry_reader_read(ctx, scan->copies, scan->entries, run->first,
                              &(EntryBatch){keys + run->at, values + run->at, run->count}));
done:
    return st;
}

/* The step's places that new rows do not take, as the file has them, as bytes. */
static Status copy_file_rows(Ctx *ctx, RawScan *scan, const WalkRows *step, Str *keys, Str *rows)
{
    bool is_probe = step->few && !schema_is_of_postings(&step->file->schema);

    if (!step->file_rows && !is_probe && schema_is_of_entries(&step->file->schema))
        return read_entry_runs(ctx, scan, step, keys, rows);
    uint32_t *places = scope_new_array(scan->copies, uint32_t, step->count);
    FileRows from = {step->file, step->group, places, step->count, step->few};

    walk_file_rows(step, places);
    return table_file_rows(ctx, scan->copies, &from, keys, rows);
}

static Status next_plain_entries(Ctx *ctx, RawScan *scan, const EntryBatch *out)
{
    Status st = OK;

    if (out->count == 0)
        return OK;
    uint32_t first = scan->next_row - scan->file->groups[scan->group].first_row;
    if (!scan->entries) {
        scan->entries = entry_reader_new(scan->scope, scan->is_single_use);
        scan->copies = scope_open(scan->scope, "raw scan");
    }
    TRY(entry_reader_enter(ctx, scan->entries, scan->file, scan->group, out->count));
    TRY(entry_reader_read(ctx, scan->copies, scan->entries, first, out));
    scan->next_row += out->count;
    snapshot_count(scan->snapshot, COUNT_FILES, out->count);
    if (scan->snapshot->spot)
        spot_note_entries(scan->snapshot, out->keys, out->values, out->count);
done:
    return st;
}

Status table_raw_scan_next(Ctx *ctx, RawScan *scan, Str *keys, Str *values, uint32_t max,
                           uint32_t *count)
{
    Status st = OK;
    WalkRows step;

    if (scan->remote)
        return scan->remote->next(ctx, scan->remote, keys, values, max, count);
    if (scan->copies)
        scope_reset(scan->copies);
    if (scan->is_plain) {
        *count = MIN(scan->end_row - scan->next_row, MIN(max, (uint32_t)BATCH_ROWS_MAX));
        return next_plain_entries(ctx, scan, &(EntryBatch){keys, values, *count});
    }
    if (scan->overflow_rows)
        max = MIN(max, scan->overflow_rows);
    TRY(table_walk_next(ctx, scan->walk, MIN(max, (uint32_t)BATCH_ROWS_MAX), &step));
    *count = step.count;
    if (step.count == 0)
        goto done;
    if (!step.file) {
        memcpy(keys, step.new_keys, step.count * sizeof *keys);
        memcpy(values, step.new_rows, step.count * sizeof *values);
        if (scan->snapshot->spot)
            spot_note_entries(scan->snapshot, keys, values, step.count);
        goto done;
    }
    TRY(copy_file_rows(ctx, scan, &step, keys, values));
    for (uint32_t i = 0; i < step.new_count; i++) {
        keys[step.new_at[i]] = step.new_keys[i];
        values[step.new_at[i]] = step.new_rows[i];
    }
    if (scan->snapshot->spot && schema_is_of_entries(&step.file->schema))
        spot_note_entries(scan->snapshot, keys, values, step.count);
done:
    if (st == OK && scan->overflow_rows) {
        OverflowReader reader = {scan->snapshot, scan->relation, NULL};
        st = overflow_expand(ctx, scan->copies, &reader, keys, values, *count);
        scan->overflow_rows = overflow_next_batch(values, *count, 0, max);
    }
    return st;
}
