// SPDX-License-Identifier: Apache-2.0
//
// Finds recent changes. Compaction cannot pass an open snapshot (ROS-2), so they are all in the
// row tiers, except for bulk loads, whose segments are new as a whole.
#include "storage/table/table_changes.h"

#include "storage/storage_core.h"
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
        snapshot,
        {.relation = from->relation, .floor = since, .tombstones = true, .keys_only = true},
        each,
        arg};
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

typedef struct Overlap {
    const WriteSet *own;
    RelationId relation;
    bool is_found;
} Overlap;

static Status find_overlap(void *arg, const Str *keys, uint32_t count)
{
    Overlap *overlap = arg;
    Str row;

    for (uint32_t i = 0; i < count && !overlap->is_found; i++)
        overlap->is_found =
            writeset_get(overlap->own, overlap->relation, keys[i], &row) != WRITE_ABSENT;
    return OK;
}

Status table_changes_meet_own(Ctx *ctx, Scope *scope, const Snapshot *snapshot, Timestamp since,
                              bool *may_meet)
{
    Status st = OK;
    Snapshot committed = {.view = snapshot->view, .read_ts = snapshot->read_ts};
    /* No snapshot is held at `since`, so only the delta store is sure to have all changes. */
    Overlap overlap = {.own = snapshot->own, .is_found = view_asks_wos(snapshot->view, since)};
    DeltaRelation **relations;
    uint32_t count = delta_map_list(&snapshot->own->map, scope, &relations);

    for (uint32_t i = 0; i < count && !overlap.is_found; i++) {
        overlap.relation = relations[i]->id;
        TRY(table_changed_keys(ctx, &committed, &(KeyPlace){.relation = overlap.relation}, since,
                               find_overlap, &overlap));
    }
    *may_meet = overlap.is_found;
done:
    return st;
}

bool table_version(const Snapshot *snapshot, RelationId relation, TableVersion *out)
{
    if (relation_is_sharded(relation) || snapshot->observer || snapshot->overlays ||
        snapshot->manifest || (snapshot->own && writeset_has_relation(snapshot->own, relation)))
        return false;
    const Storage *storage = snapshot->view->storage;
    *out = (TableVersion){storage->change_times.serial, relation,
                          storage_relation_changed(storage, relation)};
    return out->ts <= snapshot->read_ts;
}
