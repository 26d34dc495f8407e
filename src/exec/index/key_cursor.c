// SPDX-License-Identifier: Apache-2.0
//
// A seek turns the bounds into sorted, disjoint byte ranges of one relation. With several indexes,
// it collects their row keys first, and the distinct keys become the ranges. See key_cursor.h.
#include "exec/index/key_cursor.h"
#include "base/sort.h"
#include "exec/index/prefetch.h"
#include "storage/table/table_each.h"

#define ENTRIES_MAX 256u

typedef ARRAY(KeyRange) RangeList;

typedef struct Branch {
    ScanBranch plan;
    Bounds *bounds;
    Eval *matches_all;
    const Vector *all;
} Branch;

struct KeyCursor {
    Worker *worker;
    const Plan *plan;
    Branch *branches;
    uint32_t branches_count;
    BoundsRange range;
    RowCodec *codec;
    uint32_t *parts; /* index-only: the entry's part for each column */
    uint32_t parts_count;
    uint32_t outer_count;
    Prefetch outer_ahead; /* for the seeks of these rows */
    /* The current seek. */
    Scope *scope;
    uint32_t row;
    const Index *index;
    RangeList ranges;
    uint32_t ranges_done;
    bool are_points, overflowed;
    Prefetch ranges_ahead;
    /* The current range. */
    Scope *range_scope;
    RawScan *entries;
    TableScan *rows;
    Batch batch;
    uint32_t batch_done;
};

Status key_cursor_new(Worker *worker, const Plan *scan, const Visible *outer, KeyCursor **out)
{
    Status st = OK;
    const ScanPlan *plan = &scan->scan;
    KeyCursor *cursor = scope_new(worker->scope, KeyCursor);

    cursor->worker = worker;
    cursor->plan = scan;
    cursor->branches_count = MAX(plan->branches.count, 1);
    cursor->branches = scope_new_array(worker->scope, Branch, cursor->branches_count);
    for (uint32_t i = 0; i < cursor->branches_count; i++) {
        Branch *branch = &cursor->branches[i];
        branch->plan =
            plan->branches.count ? plan->branches.data[i] : (ScanBranch){.bounds = plan->bounds};
        branch->plan.bounds.is_point |= plan->unique_match;
        if (plan->method != SCAN_FULL)
            branch->plan.index = scan_uses_index(plan) ? plan->index : NULL;
        BoundsSpec spec = scan_key_spec(worker->scope, plan->table, branch->plan.index);
        spec.bounds = &branch->plan.bounds;
        spec.visible = outer;
        TRY(bounds_new(worker, &spec, &branch->bounds));
        if (branch->plan.matches_all)
            TRY(eval_compile(worker, branch->plan.matches_all, outer, &branch->matches_all));
    }
    bounds_range_init(&cursor->range, worker->scope);
    /* Without outer rows there is one seek. */
    cursor->scope = outer ? scope_open(worker->scope, "key ranges") : worker->scope;
    *out = cursor;
done:
    return st;
}

Status key_cursor_eval(KeyCursor *cursor, const Batch *outer)
{
    Status st = OK;

    cursor->outer_count = outer->rows_count;
    for (uint32_t i = 0; i < cursor->branches_count; i++) {
        Branch *branch = &cursor->branches[i];
        TRY(bounds_eval(cursor->worker, branch->bounds, outer));
        if (branch->matches_all)
            TRY(eval_run(cursor->worker, branch->matches_all, outer, &branch->all));
    }
done:
    return st;
}

// --- reading ranges ---

static void reserve(Scope *scope, RowKeys *rows, uint32_t more)
{
    if (rows->count + more <= rows->capacity)
        return;
    RowKeys grown = {.count = rows->count, .capacity = MAX(rows->count + more, 4 * rows->capacity)};
    grown.keys = scope_new_array(scope, Str, grown.capacity);
    grown.entries = scope_new_array(scope, Str, grown.capacity);
    grown.found = scope_new_array(scope, bool, grown.capacity);
    grown.outer = scope_new_array(scope, uint32_t, grown.capacity);
    for (uint32_t i = 0; i < rows->count; i++) {
        grown.keys[i] = rows->keys[i];
        grown.entries[i] = rows->entries[i];
        grown.outer[i] = rows->outer[i];
    }
    *rows = grown;
}

static void add_key(const KeyCursor *cursor, Scope *scope, Str entry, Str key, RowKeys *out)
{
    reserve(cursor->worker->scope, out, 1);
    if (cursor->plan->scan.index_only)
        out->entries[out->count] = str_copy(scope, entry);
    out->outer[out->count] = cursor->row;
    out->keys[out->count++] = str_copy(scope, key);
}

static KeyRange range_at(const KeyCursor *cursor, uint32_t at)
{
    return cursor->ranges.data[cursor->plan->scan.descending ? cursor->ranges.count - 1 - at : at];
}

static const Snapshot *seek_snapshot(const KeyCursor *cursor)
{
    return prefetch_snapshot(&cursor->outer_ahead, cursor->worker->query->env->snapshot);
}

static Status want_range(void *arg, uint32_t at, ReadAhead *cache)
{
    const KeyCursor *cursor = arg;
    const ScanPlan *scan = &cursor->plan->scan;
    RelationId relation = cursor->index ? cursor->index->relation_id : scan->table->relation_id;

    if (!cursor->are_points)
        read_ahead_want_scan(cache, relation, range_at(cursor, at), scan->descending);
    else if (cursor->index) /* else it is the row's key, and nothing is read for it */
        read_ahead_want_key(cache, relation, range_at(cursor, at).low);
    return OK;
}

/* Several at once, so that a sharded index takes one round of calls for them. */
static Status read_points(KeyCursor *cursor, Scope *scope, uint32_t max, RowKeys *out)
{
    Status st = OK;
    Worker *worker = cursor->worker;
    uint32_t count = MIN(MIN(max, ENTRIES_MAX), cursor->ranges.count - cursor->ranges_done);
    Str entries[ENTRIES_MAX], keys[ENTRIES_MAX];
    bool found[ENTRIES_MAX];

    TRY(budget_spend(worker->ctx, worker->query->budget, count * BUDGET_OF_LOOKUP));
    for (uint32_t i = 0; i < count; i++) {
        keys[i] = entries[i] = range_at(cursor, cursor->ranges_done++).low;
        found[i] = true;
    }
    if (cursor->index)
        TRY(table_get_each(worker->ctx, scope, seek_snapshot(cursor), cursor->index->relation_id,
                           entries, count, keys, found));
    for (uint32_t i = 0; i < count; i++) {
        if (found[i])
            add_key(cursor, scope, entries[i], keys[i], out);
    }
done:
    return st;
}

static Status open_range(KeyCursor *cursor, uint32_t max)
{
    Ctx *ctx = cursor->worker->ctx;
    const ScanPlan *scan = &cursor->plan->scan;
    ReadSeries ranges = {.scope = cursor->worker->scope,
                         .env = cursor->worker->query->env,
                         .snapshot = seek_snapshot(cursor),
                         .table = scan->table->relation_id,
                         .count = cursor->ranges.count,
                         .want = want_range,
                         .arg = cursor};
    uint32_t at = cursor->ranges_done++;
    KeyRange range = range_at(cursor, at);

    if (cursor->range_scope)
        scope_reset(cursor->range_scope);
    else
        cursor->range_scope = scope_open(cursor->worker->scope, "key range");
    Status st = prefetch_prepare(ctx, &cursor->ranges_ahead, &ranges, at);
    if (st != OK)
        return st;
    const Snapshot *snapshot = prefetch_snapshot(&cursor->ranges_ahead, ranges.snapshot);
    if (cursor->index)
        return table_raw_scan_open(ctx, cursor->range_scope, snapshot, cursor->index->relation_id,
                                   range, scan->descending, &cursor->entries);
    ScanSpec spec = {.relation = &scan->table->relation,
                     .range = range,
                     .with_key = true,
                     .descending = scan->descending,
                     .first_rows = MIN(max, 16)};
    cursor->batch.rows_count = cursor->batch_done = 0;
    return table_scan_open(ctx, cursor->range_scope, snapshot, &spec, &cursor->rows);
}

static Status read_entries(KeyCursor *cursor, Scope *scope, uint32_t max, RowKeys *out)
{
    Str entries[ENTRIES_MAX], keys[ENTRIES_MAX];
    uint32_t count = 0;
    Status st = table_raw_scan_next(cursor->worker->ctx, cursor->entries, entries, keys,
                                    MIN(max, ENTRIES_MAX), &count);

    if (st != OK)
        return st;
    reserve(cursor->worker->scope, out, count);
    for (uint32_t i = 0; i < count; i++)
        add_key(cursor, scope, entries[i], keys[i], out);
    if (count == 0)
        cursor->entries = NULL;
    return budget_spend(cursor->worker->ctx, cursor->worker->query->budget,
                        count * BUDGET_OF_LOOKUP / 4);
}

static Status read_row_keys(KeyCursor *cursor, Scope *scope, uint32_t max, RowKeys *out)
{
    Status st = OK;

    if (cursor->batch_done == cursor->batch.rows_count) {
        TRY(table_scan_next(cursor->worker->ctx, cursor->rows, &cursor->batch));
        cursor->batch_done = 0;
    }
    if (cursor->batch.rows_count == 0)
        cursor->rows = NULL;
    for (; max && cursor->batch_done < cursor->batch.rows_count; max--, cursor->batch_done++) {
        Str key = strview_str(&vector_at(&cursor->batch.columns[0], StrView, cursor->batch_done));
        add_key(cursor, scope, key, key, out);
    }
done:
    return st;
}

Status key_cursor_next(KeyCursor *cursor, Scope *scope, uint32_t max, RowKeys *out)
{
    Status st = OK;
    uint32_t end = out->count + max;

    while (out->count < end) {
        if (cursor->entries) {
            TRY(read_entries(cursor, scope, end - out->count, out));
        } else if (cursor->rows) {
            TRY(read_row_keys(cursor, scope, end - out->count, out));
        } else if (cursor->ranges_done == cursor->ranges.count) {
            if (cursor->ranges_ahead.scope)
                prefetch_end(&cursor->ranges_ahead);
            break;
        } else if (cursor->are_points) {
            TRY(read_points(cursor, scope, end - out->count, out));
        } else {
            TRY(budget_spend(cursor->worker->ctx, cursor->worker->query->budget, BUDGET_OF_LOOKUP));
            TRY(open_range(cursor, end - out->count));
        }
    }
done:
    return st;
}

// --- seeking ---

static int compare_ranges(const void *a, const void *b)
{
    return str_compare(((const KeyRange *)a)->low, ((const KeyRange *)b)->low);
}

static Status start_ranges(KeyCursor *cursor, const Index *index, RangeList ranges, bool are_points)
{
    uint32_t kept = MIN(ranges.count, 1);

    if (sort_array(cursor->worker->ctx, ranges.data, ranges.count, sizeof *ranges.data,
                   compare_ranges) != OK)
        return cursor->worker->ctx->error.status;
    for (uint32_t i = 1; i < ranges.count; i++) {
        KeyRange *last = &ranges.data[kept - 1], next = ranges.data[i];
        if (are_points ? !str_equal(last->low, next.low)
                       : last->has_high && str_compare(last->high, next.low) < 0)
            ranges.data[kept++] = next;
        else if (last->has_high && (!next.has_high || str_compare(next.high, last->high) > 0))
            *last = (KeyRange){last->low, next.high, next.has_high};
    }
    ranges.count = kept;
    cursor->index = index;
    cursor->ranges = ranges;
    cursor->are_points = are_points;
    cursor->ranges_done = 0;
    cursor->entries = NULL;
    cursor->rows = NULL;
    return OK;
}

/* Long lists count against the statement's memory, and can be cancelled. */
static Status push_range(KeyCursor *cursor, RangeList *ranges, KeyRange range)
{
    Ctx *ctx = cursor->worker->ctx;

    array_push(cursor->scope, ranges, range);
    if (ranges->count % ENTRIES_MAX)
        return OK;
    Status st = scope_charge(ctx, cursor->scope,
                             ENTRIES_MAX * (2 * sizeof range + range.low.len + range.high.len));
    return st == OK ? budget_spend(ctx, cursor->worker->query->budget,
                                   ENTRIES_MAX * BUDGET_OF_LOOKUP / 4)
                    : st;
}

/* REQUIRES: the branches use one index. */
static Status seek_branches(KeyCursor *cursor, const Branch *branches, uint32_t count)
{
    Status st = OK;
    RangeList ranges = {0};
    bool are_points = true;

    for (const Branch *branch = branches; branch < branches + count; branch++) {
        are_points &= branch->plan.bounds.is_point;
        for (uint32_t i = 0, end = bounds_count(branch->bounds, cursor->row); i < end; i++) {
            bounds_range(branch->bounds, cursor->row, i, &cursor->range);
            if (cursor->range.empty)
                continue;
            KeyRange range = bounds_key_range(&cursor->range);
            range.low = str_copy(cursor->scope, range.low);
            range.high = str_copy(cursor->scope, range.high);
            TRY(push_range(cursor, &ranges, range));
        }
    }
    TRY(start_ranges(cursor, branches->plan.index, ranges, are_points));
done:
    return st;
}

static Status seek_group(KeyCursor *cursor, const Branch *first, const Branch *end)
{
    Status st = OK;
    Str keys[ENTRIES_MAX], entries[ENTRIES_MAX];
    uint32_t outer[ENTRIES_MAX], max = cursor->plan->scan.candidates_max;
    RangeList candidates = {0};

    cursor->overflowed = false;
    for (const Branch *branch = first; branch < end; branch++)
        cursor->overflowed |= branch->all ? eval_bool_at(branch->all, cursor->row) == 1
                                          : bounds_count(branch->bounds, cursor->row) > max;
    for (const Branch *branch = first; branch < end && !cursor->overflowed; branch++) {
        RowKeys found = {.count = ENTRIES_MAX,
                         .capacity = ENTRIES_MAX,
                         .keys = keys,
                         .entries = entries,
                         .outer = outer};
        if (branch->all)
            continue;
        TRY(seek_branches(cursor, branch, 1));
        while (found.count == ENTRIES_MAX && !cursor->overflowed) {
            found.count = 0;
            TRY(key_cursor_next(cursor, cursor->scope, ENTRIES_MAX, &found));
            for (uint32_t i = 0; i < found.count; i++)
                TRY(push_range(cursor, &candidates, (KeyRange){.low = keys[i]}));
            cursor->overflowed = candidates.count > max;
        }
    }
    TRY(start_ranges(cursor, NULL, cursor->overflowed ? (RangeList){0} : candidates, true));
done:
    return st;
}

static void begin_row(KeyCursor *cursor, uint32_t row)
{
    if (cursor->scope != cursor->worker->scope)
        scope_reset(cursor->scope);
    cursor->row = row;
}

static Status want_branches(KeyCursor *cursor, const Branch *branches, uint32_t count,
                            ReadAhead *cache)
{
    Status st = seek_branches(cursor, branches, count);

    for (uint32_t at = 0; st == OK && at < cursor->ranges.count; at++)
        st = want_range(cursor, at, cache);
    return st;
}

static Status want_row(void *arg, uint32_t row, ReadAhead *cache)
{
    Status st = OK;
    KeyCursor *cursor = arg;
    const ScanPlan *scan = &cursor->plan->scan;

    begin_row(cursor, row);
    if (scan->method != SCAN_FULL)
        return want_branches(cursor, cursor->branches, cursor->branches_count, cache);
    for (uint32_t i = 0; i < cursor->branches_count && st == OK; i++) {
        const Branch *branch = &cursor->branches[i];

        if (!branch->all && bounds_count(branch->bounds, row) <= scan->candidates_max)
            st = want_branches(cursor, branch, 1, cache);
    }
    return st;
}

static Status prefetch_rows(KeyCursor *cursor, uint32_t row)
{
    const ExecEnv *env = cursor->worker->query->env;
    ReadSeries rows = {.scope = cursor->worker->scope,
                       .env = env,
                       .snapshot = env->snapshot,
                       .table = cursor->plan->scan.table->relation_id,
                       .count = cursor->outer_count,
                       .want = want_row,
                       .arg = cursor};

    return prefetch_prepare(cursor->worker->ctx, &cursor->outer_ahead, &rows, row);
}

Status key_cursor_seek(KeyCursor *cursor, uint32_t row)
{
    Status st = OK;
    const Branch *end = cursor->branches + cursor->branches_count;

    if (relation_is_sharded(cursor->plan->scan.table->relation_id))
        TRY(prefetch_rows(cursor, row));
    begin_row(cursor, row);
    if (cursor->plan->scan.method != SCAN_FULL)
        return seek_branches(cursor, cursor->branches, cursor->branches_count);
    cursor->overflowed = true;
    for (const Branch *first = cursor->branches, *next = first; first < end && cursor->overflowed;
         first = next) {
        while (next < end && next->plan.group == first->plan.group)
            next++;
        TRY(seek_group(cursor, first, next));
    }
done:
    return st;
}

bool key_cursor_overflowed(const KeyCursor *cursor)
{
    return cursor->overflowed;
}

KeyRange *key_cursor_ranges(const KeyCursor *cursor, uint32_t *count)
{
    *count = cursor->ranges.count;
    return cursor->ranges.data;
}

// --- fetching ---

static void find_parts(KeyCursor *cursor, uint32_t columns)
{
    const ScanPlan *scan = &cursor->plan->scan;

    cursor->parts = scope_new_array(cursor->worker->scope, uint32_t, columns + 1);
    for (uint32_t i = 0; i < columns; i++) {
        cursor->parts[i] = key_part_storing(scan->table, scan->index, scan->column_at[i]);
        ASSERT(cursor->parts[i] != UINT32_MAX);
        cursor->parts_count = MAX(cursor->parts_count, cursor->parts[i] + 1);
    }
}

static Status decode_entries(KeyCursor *cursor, Scope *scope, RowKeys *rows, Batch *out)
{
    Status st = OK;
    const ScanPlan *scan = &cursor->plan->scan;
    uint32_t columns = cursor->plan->columns_count - scan->with_key;

    if (cursor->parts == NULL)
        find_parts(cursor, columns);
    Datum *values = scope_new_array(scope, Datum, cursor->parts_count + 1);
    *out = (Batch){rows->count, columns, scope_new_array(scope, Vector, columns + 1)};
    for (uint32_t i = 0; i < columns; i++)
        vector_init_flat(&out->columns[i], scope, scan->table->columns[scan->column_at[i]].type,
                         rows->count);
    for (uint32_t row = 0; row < rows->count; row++) {
        Str rest = rows->entries[row];
        rows->found[row] = true;
        for (uint32_t part = 0; part < cursor->parts_count; part++) {
            if (part == scan->index->columns_count)
                rest = rows->keys[row];
            TRY(key_decode(cursor->worker->ctx, scope,
                           key_part_column(scan->table, scan->index, part), &rest, &values[part]));
        }
        for (uint32_t i = 0; i < columns; i++) {
            Vector *column = &out->columns[i];
            size_t width = phys_size[column->phys];
            memcpy((char *)column->values + row * width, values[cursor->parts[i]].bytes, width);
            if (values[cursor->parts[i]].is_null)
                bitmap_clear(vector_make_validity(column, scope, rows->count), row);
        }
    }
done:
    return st;
}

Status key_cursor_fetch(KeyCursor *cursor, Scope *scope, const Snapshot *snapshot, RowKeys *rows,
                        Batch *out)
{
    Status st = OK;
    Worker *worker = cursor->worker;
    const ScanPlan *scan = &cursor->plan->scan;
    const Relation *relation = &scan->table->relation;

    if (scan->index_only) {
        TRY(decode_entries(cursor, scope, rows, out));
    } else {
        if (cursor->codec == NULL)
            cursor->codec = row_codec_new(worker->scope, relation, scan->column_at,
                                          cursor->plan->columns_count - scan->with_key);
        TRY(budget_spend(worker->ctx, worker->query->budget,
                         (uint64_t)rows->count * BUDGET_OF_LOOKUP));
        TRY(table_get_many(worker->ctx, scope, snapshot, relation, cursor->codec, rows->keys,
                           rows->count, rows->found, out));
    }
    if (scan->with_key)
        scan_add_key_column(scope, rows->keys, rows->found, rows->count, out);
done:
    return st;
}
