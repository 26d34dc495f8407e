// SPDX-License-Identifier: Apache-2.0
//
// A gap ends where the next key of any tier is. One that is remembered holds as long as nobody
// commits anything. See gap.h.
#include "storage/write/gap.h"

#include "base/memory.h"
#include "storage/storage_core.h"
#include "storage/table/table_int.h"
#include "storage/write/load.h"

/* Relations that share a place forget each other's gaps. */
#define PLACES       8u
/* So many keys must find nothing before a gap is looked for, which costs about as much as a few
   dozen of them; twice as many after a gap that served fewer. */
#define PATIENCE_MIN 64u
#define PATIENCE_MAX (1u << 20)

/* --- where one ends -------------------------------------------------------------------------- */

/* The first key of the file in the range. */
static Status next_in_file(Ctx *ctx, Scope *scope, RosFile *file, const KeyRange *range, Str *out,
                           bool *found)
{
    Status st = OK;
    uint32_t row;
    bool exact;

    *found = false;
    TRY(ros_file_find(ctx, file, range->low, &row, &exact));
    if (row == file->rows_count)
        goto done;
    TRY(ros_file_key(ctx, scope, file, row, out));
    *found = !range->has_high || str_compare(*out, range->high) < 0;
done:
    return st;
}

/* The first key of the range that any tier has a row or a deletion of. */
static Status next_in_segment(Ctx *ctx, Scope *scope, const Snapshot *snapshot,
                              const TableMergeSpec *spec, RosFile *file, Str *out, bool *found)
{
    Status st = OK;
    Scope *scan = scope_open(scope, "gap"); /* its iterator must not outlive the snapshot */
    TableMerge *merge;
    uint32_t count;
    Str above, row;

    *found = false;
    if (file)
        TRY(next_in_file(ctx, scope, file, &spec->range, out, found));
    TRY(table_merge_open(ctx, scan, snapshot, spec, &merge));
    TRY(table_merge_next(ctx, merge, &above, &row, 1, &count));
    if (count && (!*found || str_compare(above, *out) < 0))
        *out = str_copy(scope, above);
    *found = *found || count;
done:
    scope_close(scan);
    return st;
}

Status gap_end(Ctx *ctx, Scope *scope, Storage *storage, const WriteSet *set, const KeyPlace *from,
               Str *key, bool *found)
{
    Status st = OK;
    Snapshot snapshot = {.read_ts = TIMESTAMP_MAX, .own = set};
    TableMergeSpec spec = {
        .relation = from->relation, .range.low = from->key, .tombstones = true, .keys_only = true};

    snapshot.view = storage_view_pin(storage);
    snapshot_add_loads(&snapshot);
    snapshot.own = NULL;
    const RosTable *table = snapshot_table(&snapshot, from->relation);
    *found = false;
    for (uint32_t at = table ? ros_table_find(table, from->key) : 0; !*found; at++) {
        RosFile *file = NULL;

        if (table) {
            spec.range.has_high = ros_table_high(table, at, &spec.range.high);
            spec.floor = table->segments[at].through;
            file = table->segments[at].file;
        }
        TRY(next_in_segment(ctx, scope, &snapshot, &spec, file, key, found));
        if (!spec.range.has_high)
            break;
        spec.range.low = spec.range.high;
    }
done:
    snapshot_drop_loads(&snapshot);
    storage_view_unpin(snapshot.view);
    return st;
}

/* --- those that are remembered --------------------------------------------------------------- */

typedef struct KeyGap {
    RelationId relation;
    Timestamp installed_ts; /* it was there when this was the newest commit; 0: there is none */
    StrBuf low, high;
    bool has_high;
    uint32_t served;   /* keys in it */
    uint32_t absent;   /* keys beside it that found nothing */
    uint32_t patience; /* so many of them, and another gap is looked for */
} KeyGap;

struct KeyGaps {
    Storage *storage;
    KeyGap places[PLACES];
};

KeyGaps *key_gaps_new(Storage *storage)
{
    KeyGaps *gaps = mem_alloc_zero(sizeof *gaps);

    gaps->storage = storage;
    for (uint32_t i = 0; i < PLACES; i++) {
        strbuf_init(&gaps->places[i].low);
        strbuf_init(&gaps->places[i].high);
    }
    return gaps;
}

void key_gaps_free(KeyGaps *gaps)
{
    for (uint32_t i = 0; gaps && i < PLACES; i++) {
        strbuf_free(&gaps->places[i].low);
        strbuf_free(&gaps->places[i].high);
    }
    mem_free(gaps);
}

bool key_gaps_cover(KeyGaps *gaps, const WriteSet *set, const KeyPlace *at)
{
    KeyGap *gap = &gaps->places[at->relation % PLACES];

    if (gap->relation != at->relation || set->loads ||
        gap->installed_ts != storage_installed_ts(gaps->storage) ||
        str_compare(at->key, strbuf_str(&gap->low)) < 0 ||
        (gap->has_high && str_compare(at->key, strbuf_str(&gap->high)) >= 0))
        return false;
    gap->served++;
    return true;
}

static Status look_for_gap(Ctx *ctx, Storage *storage, KeyGap *gap, Str from)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "gap");
    Timestamp installed_ts = storage_installed_ts(storage); /* before the look */
    bool has_high;
    Str key;

    TRY(gap_end(ctx, scope, storage, NULL, &(KeyPlace){gap->relation, from}, &key, &has_high));
    gap->has_high = has_high;
    strbuf_clear(&gap->low);
    strbuf_append_str(&gap->low, from);
    strbuf_clear(&gap->high);
    if (gap->has_high)
        strbuf_append_str(&gap->high, key);
    gap->installed_ts = installed_ts;
done:
    scope_close(scope);
    return st;
}

Status key_gaps_note(Ctx *ctx, KeyGaps *gaps, const WriteSet *set, const KeyPlace *at)
{
    KeyGap *gap = &gaps->places[at->relation % PLACES];

    if (gap->relation != at->relation) {
        gap->relation = at->relation;
        gap->installed_ts = 0;
        gap->served = gap->absent = 0;
        gap->patience = PATIENCE_MIN;
    }
    if (set->loads || ++gap->absent < gap->patience)
        return OK;
    bool served_well = gap->installed_ts == 0 || gap->served >= gap->patience;
    gap->patience = served_well ? PATIENCE_MIN : MIN(2 * gap->patience, PATIENCE_MAX);
    gap->served = gap->absent = 0;
    return look_for_gap(ctx, gaps->storage, gap, at->key);
}
