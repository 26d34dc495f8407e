// SPDX-License-Identifier: Apache-2.0
//
// A diff is a DiffHeader and an LZ4 block whose dictionary is the base, as table_file_rows gives
// it. It is made only where a local row file has the base. It is applied without one too, and then
// costs at most as much as decoding the row group. See row_diff.h.
#include "storage/table/row_diff.h"

#include "base/compress.h"
#include "base/crc32c.h"
#include "base/scratch.h"
#include "storage/ros/entries.h"
#include "storage/storage_core.h"

/* Shorter rows cost less to store whole than their bases do to read. */
#define ROW_BYTES_MIN 1024u
#define ROW_BYTES_MAX 65536u
/* A diff takes at most one in so many of its row's bytes. */
#define DIFF_SHARE    4u

typedef struct DiffHeader {
    uint64_t file_id;
    uint32_t row_bytes, row_crc;
} DiffHeader;
static_assert(sizeof(DiffHeader) == 16, "it is stored as it lies in memory");

static const Segment *segment_of(const RosTable *table, Str key)
{
    return &table->segments[ros_table_find(table, key)];
}

/* The row group that may have the key; UINT32_MAX: none. */
static uint32_t group_of(const RosFile *file, Str key)
{
    if (!file || str_compare(key, file->last_key) > 0)
        return UINT32_MAX;
    return ros_file_group_of_key(file, key);
}

/* --- making --------------------------------------------------------------------------------- */

void row_diff_make(Scope *scope, const RosTable *table, const DeltaVersion *version, Str *diff)
{
    Str key = delta_version_key(version), row = delta_version_row(version);
    RowFound base;
    Ctx ctx;

    *diff = (Str){0};
    if (row.len < ROW_BYTES_MIN || row.len > ROW_BYTES_MAX)
        return;
    RosFile *file = segment_file(segment_of(table, key), version->commit_ts);
    uint32_t group = group_of(file, key);
    if (group == UINT32_MAX || !row_file_exists(file) || file->row_file.is_remote ||
        schema_is_of_entries(&file->schema))
        return;
    ctx_init(&ctx);
    if (row_file_find(&ctx, scope, file, group, key, &base) == OK && base.is_answered &&
        base.is_exact) {
        DiffHeader header = {file->id, (uint32_t)row.len, crc32c(0, row.ptr, row.len)};
        size_t room = row.len / DIFF_SHARE;
        char *bytes = scope_new_scratch(scope, char, sizeof header + room);
        size_t length = compress_against(base.bytes, row, bytes + sizeof header, room);

        memcpy(bytes, &header, sizeof header);
        *diff = str_make(bytes, length ? sizeof header + length : 0);
    }
    error_clear(&ctx); /* the row is stored whole */
    ctx_free(&ctx);
}

/* --- applying ------------------------------------------------------------------------------- */

static Status misfit(Ctx *ctx)
{
    return error_raise(ctx, E_DATA_CORRUPTED, "a changed row does not fit its column file");
}

/* Of diffs whose keys lie in one row group. */
static Status read_bases(Ctx *ctx, Scope *scope, FileRows from, const RowDiff *diffs, Str *bases)
{
    Status st = OK;
    uint32_t *places = scope_new_scratch(scope, uint32_t, from.count), done = 0;
    RowFound found;
    bool is_exact;

    for (; done < from.count && table_prefers_row_file(from.file, from.group, NULL, 1); done++) {
        TRY(row_file_find(ctx, scope, from.file, from.group, diffs[done].key, &found));
        if (!found.is_answered)
            break;
        if (!found.is_exact)
            return misfit(ctx);
        bases[done] = found.bytes;
    }
    from.count -= done;
    for (uint32_t i = 0; i < from.count; i++) {
        TRY(ros_file_find(ctx, from.file, diffs[done + i].key, &places[i], &is_exact));
        if (!is_exact)
            return misfit(ctx);
        places[i] -= from.file->groups[from.group].first_row;
    }
    from.rows = places;
    if (from.count)
        TRY(table_file_rows(ctx, scope, &from, NULL, bases + done));
done:
    return st;
}

static DiffHeader header_of(const RowDiff *diff)
{
    DiffHeader header = {0};

    if (diff->row->len >= sizeof header)
        memcpy(&header, diff->row->ptr, sizeof header);
    return header;
}

static Status apply(Ctx *ctx, Scope *scope, const RowDiff *diff, Str base)
{
    Status st = OK;
    DiffHeader header = header_of(diff);
    void *row;

    if (header.row_bytes == 0 || header.row_bytes > ROW_BYTES_MAX)
        return misfit(ctx);
    TRY(scope_alloc_data(ctx, scope, header.row_bytes, &row));
    Str block = str_make(diff->row->ptr + sizeof header, diff->row->len - sizeof header);
    if (!decompress_against(base, block, row, header.row_bytes) ||
        crc32c(0, row, header.row_bytes) != header.row_crc)
        return misfit(ctx);
    *diff->row = str_make(row, header.row_bytes);
done:
    return st;
}

/* NULL if the table, which may be NULL, does not have the file of the diff's base. */
static RosFile *base_file(const RosTable *table, const RowDiff *diff)
{
    RosFile *file = table ? segment_of(table, diff->key)->file : NULL;

    return file && file->id == header_of(diff).file_id ? file : NULL;
}

/* Applies the first diff, and the next ones of its row group. */
static Status apply_run(Ctx *ctx, Scope *scope, RosFile *file, const RowDiff *diffs, uint32_t count,
                        uint32_t *applied)
{
    Status st = OK;
    FileRows from = {file, group_of(file, diffs->key), NULL, 1, .is_lookup = true};

    if (from.group == UINT32_MAX)
        return misfit(ctx); /* TABLE-4 */
    while (from.count < count && header_of(&diffs[from.count]).file_id == file->id &&
           group_of(file, diffs[from.count].key) == from.group)
        from.count++;
    Scope *reading = scope_open(scope, "bases");
    Str *bases = scope_new_scratch(reading, Str, from.count);
    TRY(read_bases(ctx, reading, from, diffs, bases));
    for (uint32_t i = 0; i < from.count; i++)
        TRY(apply(ctx, scope, &diffs[i], bases[i]));
    *applied = from.count;
    atomic_fetch_add_explicit(&file->store->counters.diffs_applied, from.count,
                              memory_order_relaxed);
done:
    scope_close(reading);
    return st;
}

Status row_diffs_apply(Ctx *ctx, Scope *scope, const Snapshot *snapshot, RelationId relation,
                       const RowDiff *diffs, uint32_t count)
{
    Status st = OK;

    for (uint32_t at = 0, applied = 0; st == OK && at < count; at += applied) {
        RosFile *file = base_file(snapshot_table(snapshot, relation), &diffs[at]);
        Manifest *newest = NULL;

        if (!file) { /* a reader of the newest versions can meet one that is newer than its view */
            newest = storage_manifest(snapshot->view->storage);
            file = base_file(manifest_table(newest, relation), &diffs[at]);
        }
        st = apply_run(ctx, scope, file, diffs + at, count - at, &applied);
        manifest_unref(newest);
    }
    return st;
}
