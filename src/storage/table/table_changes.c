// SPDX-License-Identifier: Apache-2.0
//
// Finds recent changes. Compaction cannot pass an open snapshot (ROS-2), so they are all in the
// row tiers, except for bulk loads, whose segments are new as a whole.
#include "storage/table/table_changes.h"

#include "storage/table/table_int.h"

typedef struct Search {
    const Snapshot *snapshot;
    TableMergeSpec spec;
    ChangedKeys each;
    void *arg;
} Search;

static Status report_range(Ctx *ctx, Search *search, KeyRange range, bool loaded)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "changed keys");
    Str *keys = scope_new_array(scope, Str, BATCH_ROWS_MAX);
    Str *rows = scope_new_array(scope, Str, BATCH_ROWS_MAX);
    TableMerge *merge = NULL;
    RawScan *scan = NULL;

    search->spec.range = range;
    if (loaded)
        TRY(table_raw_scan_open(ctx, scope, search->snapshot, search->spec.relation, range, false,
                                &scan));
    else
        TRY(table_merge_open(ctx, scope, search->snapshot, &search->spec, &merge));
    for (;;) {
        uint32_t count = 0;

        TRY(ctx_check_cancel(ctx));
        TRY(loaded ? table_raw_scan_next(ctx, scan, keys, rows, BATCH_ROWS_MAX, &count)
                   : table_merge_next(ctx, merge, keys, rows, BATCH_ROWS_MAX, &count));
        if (count == 0)
            break;
        TRY(search->each(search->arg, keys, count));
    }
done:
    scope_close(scope);
    return st;
}

Status table_changed_keys(Ctx *ctx, const Snapshot *snapshot, const KeyPlace *from, Timestamp since,
                          ChangedKeys each, void *arg)
{
    Status st = OK;
    Search search = {
        snapshot, {.relation = from->relation, .floor = since, .tombstones = true}, each, arg};
    const RosTable *table = snapshot_table(snapshot, from->relation);
    Str low = from->key;
    bool loaded = false;

    for (uint32_t i = 0; table && i < table->segments_count; i++) {
        const Segment *segment = &table->segments[i];

        if ((segment->since > since) == loaded)
            continue;
        if (i > 0 && str_compare(low, segment->low) < 0) {
            TRY(report_range(ctx, &search, (KeyRange){low, segment->low, true}, loaded));
            low = segment->low;
        }
        loaded = !loaded;
    }
    TRY(report_range(ctx, &search, (KeyRange){.low = low}, loaded));
done:
    return st;
}
