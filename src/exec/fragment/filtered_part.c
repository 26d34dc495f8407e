// SPDX-License-Identifier: Apache-2.0
//
// A data node's side of a filtered scan. It runs within a call, which cannot be cancelled, so it
// bounds its work. Where the filters fail or take long, the batch is sent unfiltered: the
// coordinator filters all rows again, and raises the error only if it needs that row.
// See filtered_scan.h.
#include "exec/fragment/filtered_scan.h"

#include "exec/eval/own_error.h"
#include "exec/fragment/fragment_int.h"
#include "exec/index/key_cursor.h"
#include "exec/join/join_filter.h"
#include "os/clock.h"

/* Of the filters for one batch, in the units of ctx_charge. */
#define FUNCTION_WORK_MAX (4 * (uint64_t)BUDGET_OF_FUNCTIONS)
/* As many rows of a range take as long as one look-up. */
#define WORK_OF_LOOKUP    32u
#define FIRST_RANGE_ROWS  256u
#define LOOKUP_ROWS_MAX   512u

struct PartReader {
    Worker *worker;
    Plan *plan;
    Table table;      /* the plan's, with the id of the current piece */
    ScanSource split; /* only its columns and zones */
    Filter *filter;   /* NULL: none */
    JoinFilterState *joins;
    uint32_t joins_count;
    KeyCursor *cursor;
    /* Of the current part. */
    Scope *scope;
    FilteredLimits limits;
    StrBuf *out;
    size_t start;
    uint64_t work;
    uint32_t rows_read, rows_sent;
    bool has_more;
};

// --- output -------------------------------------------------------------------------------------

static size_t begin_string(StrBuf *out)
{
    bytes_put_u32(out, 0);
    return out->len;
}

static void end_string(StrBuf *out, size_t start)
{
    uint32_t length = (uint32_t)(out->len - start);

    memcpy(out->ptr + start - sizeof length, &length, sizeof length);
}

/* `rows` NULL: the key only tells how far the part has been read. */
static void put_pair(PartReader *self, Str key, const Batch *rows, uint32_t row)
{
    bytes_put_str(self->out, key);
    size_t start = begin_string(self->out);
    if (rows)
        batch_encode_row(rows, row, self->out);
    end_string(self->out, start);
    self->rows_sent += rows != NULL;
    self->has_more |= self->rows_sent >= self->limits.rows_max ||
                      self->out->len - self->start >= self->limits.bytes_max;
}

// --- filtering ----------------------------------------------------------------------------------

/* Counts a batch; true if it is the last of this call. */
static bool spend(PartReader *self, uint32_t rows, uint32_t work_each)
{
    self->rows_read += rows;
    self->work += (uint64_t)rows * work_each;
    return self->work >= self->limits.work_max || clock_mono_ns() >= self->limits.deadline_ns;
}

/* Leaves in rows[0..*count) those that may have a match in each of the joins above. */
static void apply_joins(PartReader *self, const Batch *all, uint32_t *rows, uint32_t *count)
{
    Scope *scope = self->worker->batch;
    Batch left = *all;

    for (uint32_t i = 0; i < self->joins_count && *count; i++) {
        uint32_t *kept = scope_new_array(scope, uint32_t, *count);

        if (*count < all->rows_count)
            batch_slice(&left, scope, all, rows, *count);
        if (!join_filter_select(&self->joins[i], &left, kept, count))
            continue;
        for (uint32_t row = 0; row < *count; row++)
            kept[row] = rows[kept[row]];
        memcpy(rows, kept, *count * sizeof *rows);
    }
}

/* Sets `out` to the numbers of the rows to send, with room for one more. */
static Status select_rows(PartReader *self, const Batch *rows, uint32_t **out, uint32_t *count)
{
    Worker *worker = self->worker;
    const uint32_t *kept = NULL;
    Batch passed = *rows;
    Status st = OK;

    worker->ctx->work_left = FUNCTION_WORK_MAX;
    if (self->filter && rows->rows_count)
        st = filter_run(worker, self->filter, rows, &passed, &kept);
    worker->ctx->work_left = 0;
    if (eval_is_own_error(st)) {
        error_clear(worker->ctx);
        passed = *rows;
        kept = NULL;
    } else if (st != OK) {
        return st;
    }
    *count = passed.rows_count;
    *out = scope_new_array(worker->batch, uint32_t, *count + 1);
    for (uint32_t i = 0; i < *count; i++)
        (*out)[i] = kept ? kept[i] : i;
    if (st == OK)
        apply_joins(self, rows, *out, count);
    return OK;
}

// --- a range of the table -----------------------------------------------------------------------

/* `rows` has the columns that the filters read. The others are read only for the rows that pass. */
static Status send_batch(PartReader *self, TableScan *scan, Batch rows)
{
    Status st = OK;
    Worker *worker = self->worker;
    const ScanSource *split = &self->split;
    uint32_t *kept = NULL, count = 0, last = rows.rows_count - 1;
    bool is_last = spend(self, rows.rows_count, 1);
    Batch rest;

    TRY(select_rows(self, &rows, &kept, &count));
    uint32_t passed = count = MIN(count, self->limits.rows_max - self->rows_sent);
    if (is_last && (count == 0 || kept[count - 1] != last))
        kept[count++] = last;
    if (count == 0)
        return OK;
    TRY(table_scan_rest(worker->ctx, scan, kept, count, &rest));
    const Vector *keys = &rest.columns[split->columns_count - split->early_count];
    Batch out = {count, self->plan->columns_count,
                 scope_new_array(worker->batch, Vector, split->columns_count + 1)};
    for (uint32_t i = 0; i < split->columns_count; i++) {
        uint32_t slot = split->slots[i];

        if (i < split->early_count)
            vector_slice(&out.columns[slot], worker->batch, &rows.columns[slot], kept, count);
        else
            out.columns[slot] = rest.columns[i - split->early_count];
    }
    out.columns[split->columns_count] = *keys;
    for (uint32_t i = 0; i < count && !self->has_more; i++)
        put_pair(self, strview_str(&vector_at(keys, StrView, i)), i < passed ? &out : NULL, i);
    self->has_more |= is_last;
done:
    return st;
}

static Status read_table(PartReader *self, KeyRange range)
{
    Status st = OK;
    Worker *worker = self->worker;
    const ScanSource *split = &self->split;
    Vector *columns = scope_new_array(self->scope, Vector, self->plan->columns_count + 1);
    ScanSpec spec = {.relation = &self->table.relation,
                     .columns = split->slots_at,
                     .columns_count = split->columns_count,
                     .early_count = split->early_count,
                     .range = range,
                     .with_key = true,
                     .descending = self->plan->scan.descending,
                     .zones = split->zones,
                     .zones_count = split->zones_count,
                     .first_rows = MAX(self->limits.rows_max, FIRST_RANGE_ROWS)};
    TableScan *scan;
    Batch early;

    if (split->early_count == 0)
        return fragment_check(worker->ctx, &(ByteReader){.bad = true});
    TRY(table_scan_open(worker->ctx, self->scope, worker->query->env->snapshot, &spec, &scan));
    while (!self->has_more) {
        scope_reset(worker->batch);
        TRY(table_scan_next(worker->ctx, scan, &early));
        if (early.rows_count == 0)
            break;
        for (uint32_t i = 0; i < split->early_count; i++)
            columns[split->slots[i]] = early.columns[i];
        TRY(send_batch(self, scan, (Batch){early.rows_count, split->columns_count, columns}));
    }
done:
    return st;
}

// --- rows by their keys -------------------------------------------------------------------------

static Status send_looked_up(PartReader *self, RowKeys *keys)
{
    Status st = OK;
    Worker *worker = self->worker;
    Str *entries = scope_new_array(worker->batch, Str, keys->count);
    uint32_t *kept = NULL, count = 0, found = 0;
    Batch rows;

    TRY(key_cursor_fetch(self->cursor, worker->batch, worker->query->env->snapshot, keys, &rows));
    for (uint32_t i = 0; i < keys->count; i++) {
        if (keys->found[i])
            entries[found++] = keys->entries[i];
    }
    TRY(select_rows(self, &rows, &kept, &count));
    for (uint32_t i = 0; i < count && !self->has_more; i++)
        put_pair(self, entries[kept[i]], &rows, kept[i]);
    if (!spend(self, keys->count, WORK_OF_LOOKUP) || self->has_more)
        return OK;
    Str last = keys->entries[keys->count - 1];
    if (count == 0 || !str_equal(entries[kept[count - 1]], last))
        put_pair(self, last, NULL, 0);
    self->has_more = true;
done:
    return st;
}

/* Those of an index's range, or the listed ones. */
static Status read_entries(PartReader *self, const FilteredPart *part)
{
    Status st = OK;
    Ctx *ctx = self->worker->ctx;
    ByteReader listed = {.rest = part->listed};
    RowKeys keys = {.keys = scope_new_array(self->scope, Str, LOOKUP_ROWS_MAX),
                    .entries = scope_new_array(self->scope, Str, LOOKUP_ROWS_MAX),
                    .found = scope_new_array(self->scope, bool, LOOKUP_ROWS_MAX)};
    RawScan *scan = NULL;

    if (part->index)
        TRY(table_raw_scan_open(ctx, self->scope, self->worker->query->env->snapshot, part->index,
                                part->range, self->plan->scan.descending, &scan));
    while (!self->has_more) {
        uint32_t rejected = self->rows_read - self->rows_sent;
        uint32_t max = MIN(self->limits.rows_max - self->rows_sent + rejected / 2, LOOKUP_ROWS_MAX);

        scope_reset(self->worker->batch);
        if (scan)
            TRY(table_raw_scan_next(ctx, scan, keys.entries, keys.keys, max, &keys.count));
        else
            keys.count = 0;
        for (; listed.rest.len && !listed.bad && keys.count < max; keys.count++) {
            keys.entries[keys.count] = bytes_take_str(&listed);
            keys.keys[keys.count] = bytes_take_str(&listed);
        }
        TRY(fragment_check(ctx, &listed));
        if (keys.count == 0)
            break;
        TRY(send_looked_up(self, &keys));
    }
done:
    return st;
}

// --- the reader ---------------------------------------------------------------------------------

static bool note_slot(void *is_read, Expr *expr)
{
    if (expr->kind == EXPR_COLUMN)
        ((bool *)is_read)[expr->column.slot] = true;
    return true;
}

/* The columns that the filters read come first. */
static void split_columns(const Query *query, ScanSource *split)
{
    Scope *scope = query->scope;
    const ScanPlan *scan = &split->plan->scan;
    bool *is_read = scope_new_array(scope, bool, split->columns_count + 1);

    for (uint32_t i = 0; i < scan->filters.count; i++)
        expr_walk(scan->filters.data[i], note_slot, is_read);
    for (const JoinFilter *filter = query->join_filters; filter; filter = filter->next)
        is_read[filter->slots[0]] = true;
    for (uint32_t i = 0; i < split->columns_count; i++)
        split->early_count += is_read[i];
    split->slots = scope_new_array(scope, uint32_t, split->columns_count + 1);
    split->slots_at = scope_new_array(scope, uint32_t, split->columns_count + 1);
    for (uint32_t i = 0, early = 0, late = split->early_count; i < split->columns_count; i++) {
        uint32_t at = is_read[i] ? early++ : late++;

        split->slots[at] = i;
        split->slots_at[at] = scan->column_at[i];
    }
}

Status part_reader_new(Ctx *ctx, Scope *scope, const ExecEnv *env, Str plan, PartReader **out)
{
    static const TypeIoContext no_settings;
    Status st = OK;
    PartReader *self = *out = scope_new(scope, PartReader);
    ExecEnv *own = scope_new(scope, ExecEnv);
    ByteReader reader = {.rest = plan};
    FragmentParts parts = {0};

    *own = *env;
    own->io = &no_settings;
    Query *query = query_new(ctx, scope, own, NULL, NULL);
    TRY(fragment_decode_plan(ctx, scope, &reader, &self->plan));
    array_push(scope, &parts.scans, self->plan);
    query->join_filters = filters_decode(scope, &reader, &parts);
    reader.bad |= self->plan->kind != PLAN_SCAN;
    TRY(fragment_check(ctx, &reader));
    self->worker = query->caller;
    self->scope = scope_open(scope, "filtered part");
    self->table = *self->plan->scan.table;
    self->plan->scan.table = &self->table;
    self->split = (ScanSource){
        .plan = self->plan, .columns_count = self->plan->columns_count - self->plan->scan.with_key};
    split_columns(query, &self->split);
    self->joins = join_filters_of(self->worker, self->plan, &self->joins_count);
    scan_make_zones(query, &self->split);
    TRY(scan_filter_new(self->worker, self->plan, &self->filter));
done:
    return st;
}

Status part_reader_read(PartReader *self, const FilteredPart *part, FilteredLimits limits,
                        StrBuf *out)
{
    Status st = OK;
    bool looks_up = part->index || part->listed.len;

    ASSERT(limits.rows_max > 0);
    self->table.relation_id = self->table.relation.id = part->table;
    self->limits = limits;
    self->out = out;
    self->start = begin_string(out);
    self->work = self->rows_read = self->rows_sent = 0;
    self->has_more = false;
    if (looks_up && !self->cursor)
        TRY(key_cursor_new(self->worker, self->plan, NULL, &self->cursor));
    TRY(looks_up ? read_entries(self, part) : read_table(self, part->range));
    end_string(out, self->start);
    bytes_put_u8(out, self->has_more);
    bytes_put_u32(out, self->rows_read);
done:
    scope_reset(self->scope);
    return st;
}
