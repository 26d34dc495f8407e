// SPDX-License-Identifier: Apache-2.0
//
// Parts of a range for parallel scans: the bounds come from whatever holds most of the relation:
// the files of tier 5, a tree in memory (a generation's, or the transaction's own writes), or tier
// 3 when most of it must lie there. Any thread.
#include "storage/sharded/remote_table.h"
#include "storage/table/table_int.h"

/* Fewer keys than this in the largest tree say little about what tier 3 holds. */
#define DELTA_KEYS_MIN 10000

/* Cuts of tier 5 fall on row groups if there are so many; smaller tables are cut within them. */
#define WHOLE_GROUPS_MIN 16
/* No part of tier 5 is smaller. */
#define PART_ROWS_MIN    8192

/* --- tier 5 --------------------------------------------------------------------------------- */

static uint32_t count_groups(const RosTable *table)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < table->segments_count; i++)
        count += table->segments[i].file ? table->segments[i].file->groups_count : 0;
    return count;
}

/* The key of the row with this number in the table, or of the start of its row group. */
static Status key_of_row(Ctx *ctx, Scope *scope, const RosTable *table, uint64_t row, bool of_group,
                         Str *out)
{
    const Segment *segment = table->segments;

    while (!segment->file || row >= segment->file->rows_count)
        row -= segment->file ? segment->file->rows_count : 0, segment++;
    RosFile *file = segment->file;
    const RosGroup *group = &file->groups[ros_file_group(file, (uint32_t)row)];
    *out = group->first_key;
    if (of_group || row == group->first_row)
        return OK;
    return ros_file_key(ctx, scope, file, (uint32_t)row, out);
}

/* The number in the table of the first row of the key's row group, or with `after` of the next. */
static uint64_t group_start(const RosTable *table, Str key, bool after)
{
    uint32_t at = ros_table_find(table, key);
    const RosFile *file = table->segments[at].file;
    uint32_t group = file ? ros_file_group_of_key(file, key) : UINT32_MAX;
    uint64_t row = 0;

    for (uint32_t i = 0; i < at; i++)
        row += table->segments[i].file ? table->segments[i].file->rows_count : 0;
    if (group == UINT32_MAX)
        return row;
    return row + file->groups[group].first_row + (after ? file->groups[group].rows_count : 0);
}

/* *count: at most so many cuts, then how many there are. */
static Status split_files(Ctx *ctx, Scope *scope, const RosTable *table, KeyRange range, Str *cuts,
                          uint32_t *count)
{
    Status st = OK;
    bool by_group = count_groups(table) >= WHOLE_GROUPS_MIN;
    uint64_t first = 0, end = table->rows_count;
    Str cut;

    /* A narrow range of a large table is shared too, if it has whole row groups. */
    if (by_group && range.low.len)
        first = group_start(table, range.low, true);
    if (by_group && range.has_high)
        end = MAX(first, group_start(table, range.high, false));
    uint64_t parts = MIN((uint64_t)*count, (end - first) / PART_ROWS_MIN) + 1;

    *count = 0;
    for (uint64_t part = 1; part < parts; part++) {
        TRY(key_of_row(ctx, scope, table, first + (end - first) * part / parts, by_group, &cut));
        if (str_compare(cut, range.low) > 0 &&
            (!range.has_high || str_compare(cut, range.high) < 0) &&
            (*count == 0 || str_compare(cuts[*count - 1], cut) < 0))
            cuts[(*count)++] = cut;
    }
done:
    return st;
}

/* --- the tiers above ------------------------------------------------------------------------ */

/* Cuts from the largest tree in memory; *keys is how many it holds. */
static uint32_t split_delta(const Snapshot *snapshot, RelationId relation, KeyRange range,
                            uint32_t cuts_max, Str *cuts, uint64_t *keys)
{
    const StorageView *view = snapshot->view;
    const RosTable *table = snapshot_table(snapshot, relation);
    const DeltaGeneration *largest = NULL;
    const DeltaRelation *own = snapshot->own ? delta_map_get(&snapshot->own->map, relation) : NULL;

    *keys = own ? atomic_load_explicit(&own->keys_count, memory_order_relaxed) : 0;
    for (uint32_t i = 0; i < view->generations_count; i++) {
        uint64_t rows = generation_relation_rows(view->generations[i], relation);
        bool moved = table && generation_last_ts(view->generations[i]) <= table->least_through;
        if (rows > *keys && !moved) {
            *keys = rows;
            largest = view->generations[i];
        }
    }
    if (largest)
        return generation_split(largest, relation, range, cuts_max, cuts);
    return own ? delta_tree_split(&own->tree, range, cuts_max, cuts) : 0;
}

Status table_split(Ctx *ctx, Scope *scope, const Snapshot *snapshot, const Relation *relation,
                   KeyRange range, uint32_t parts_max, KeyRange **out, uint32_t *out_count)
{
    if (relation_is_sharded(relation->id))
        return remote_table_split(
            ctx,
            &(RemoteRead){
                .scope = scope, .snapshot = snapshot, .relation = relation->id, .range = range},
            parts_max, out, out_count);
    Status st = OK;
    const StorageView *view = snapshot->view;
    uint32_t cuts_max = MAX(parts_max, 1u) - 1;
    Str *cuts = scope_new_array(scope, Str, cuts_max);
    uint64_t keys;
    uint32_t count = split_delta(snapshot, relation->id, range, cuts_max, cuts, &keys);
    const RosTable *table = snapshot_table(snapshot, relation->id);

    if (table && table->rows_count > keys) {
        count = cuts_max;
        TRY(split_files(ctx, scope, table, range, cuts, &count));
    } else if (!view->complete && keys < DELTA_KEYS_MIN && cuts_max) {
        TRY(wos_split(ctx, scope, view->wos, relation->id, range.low, range.high, range.has_high,
                      parts_max, cuts, &count));
    }
    KeyRange *parts = scope_new_array(scope, KeyRange, count + 1);
    Str low = range.low;
    for (uint32_t i = 0; i < count; i++) {
        Str cut = str_copy(scope, cuts[i]);
        parts[i] = (KeyRange){low, cut, true};
        low = cut;
    }
    parts[count] = (KeyRange){low, range.high, range.has_high};
    *out = parts;
    *out_count = count + 1;
done:
    return st;
}
