// SPDX-License-Identifier: Apache-2.0
//
// A part with a file is a segment of the snapshot's manifest, so the file is valid for as long as
// the snapshot is open. See table_part.h.
#include "storage/table/table_part.h"

#include "storage/table/table_int.h"
#include "storage/write/load_image.h"

#define STEP_ROWS 256u

static bool is_whole(const Snapshot *snapshot, const Segment *segment)
{
    return segment_file(segment, snapshot->read_ts) && !segment->part &&
           segment->through <= snapshot->read_ts;
}

TablePart table_part_at(const Snapshot *snapshot, const KeyPlace *from, bool has_files)
{
    const RosTable *table = snapshot_table(snapshot, from->relation);
    TablePart part = {.range.low = from->key};

    if (!table || !has_files)
        return part;
    uint32_t at = ros_table_find(table, from->key);
    if (is_whole(snapshot, &table->segments[at]) &&
        str_compare(from->key, table->segments[at].file->groups[0].first_key) <= 0)
        part.segment = &table->segments[at];
    while (!part.segment && at + 1 < table->segments_count &&
           !is_whole(snapshot, &table->segments[at + 1]))
        at++;
    part.range.has_high = ros_table_high(table, at, &part.range.high);
    return part;
}

uint64_t table_part_bytes(const TablePart *part)
{
    return part->segment ? part->segment->file->bytes : 0;
}

const char *table_part_path(Scope *scope, const TablePart *part)
{
    const RosFile *file = part->segment->file;

    return ros_file_path(scope, file->store, file->relation, file->id);
}

Status table_part_news(Ctx *ctx, const Snapshot *snapshot, const TablePart *part, PartRow each,
                       void *arg)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "newer rows");
    TableMergeSpec spec = {.relation = part->segment->file->relation,
                           .range = part->range,
                           .floor = part->segment->through,
                           .tombstones = true};
    Str keys[STEP_ROWS], rows[STEP_ROWS];
    TableMerge *merge;

    TRY(table_merge_open(ctx, scope, snapshot, &spec, &merge));
    for (uint32_t count = 1; count;) {
        TRY(ctx_check_cancel(ctx));
        TRY(table_merge_next(ctx, merge, keys, rows, STEP_ROWS, &count));
        for (uint32_t i = 0; i < count; i++)
            TRY(each(arg, keys[i], rows[i]));
    }
done:
    scope_close(scope);
    return st;
}

Status table_part_encode(Ctx *ctx, const TablePart *part, RelationId target, bool is_lent,
                         StrBuf *out, uint64_t *rows)
{
    *rows = part->segment->file->rows_count;
    return load_image_of_file(ctx, part->segment->file, target, is_lent, out);
}
