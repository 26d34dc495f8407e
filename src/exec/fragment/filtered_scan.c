// SPDX-License-Identifier: Apache-2.0
//
// The coordinator's side of a filtered scan. The shards get the filters that they can evaluate, and
// all filters run here again, on the rows that come. If the entries of an index do not lie with
// their rows, or SERIALIZABLE must note each row, they are read here and their keys are sent.
// See filtered_scan.h.
#include "exec/fragment/filtered_scan.h"

#include "catalog/table_shards.h"
#include "exec/eval/own_error.h"
#include "exec/fast_paths.h"
#include "exec/fragment/fragment_int.h"
#include "exec/index/key_cursor.h"
#include "exec/join/join_filter.h"
#include "exec/limit.h"
#include "sql/plan/shard_filter.h"
#include "storage/sharded/read_ahead.h"

#include <stdlib.h>

/* Of a scan that is expected to stop early, where no LIMIT says when. */
#define FIRST_ROWS      32u
/* Of the joins' keys, which every call carries. */
#define JOIN_BYTES_MAX  ((size_t)128 << 10)
/* The work of a look-up in a budget, as for an unsharded index. */
#define BUDGET_OF_ENTRY (BUDGET_OF_LOOKUP + BUDGET_OF_LOOKUP / 4)

typedef struct FilteredScan {
    Source source;
    ScanSource *table;
    Source *plain;
    bool is_plain; /* that runs instead */
    ExprList pushed;
    double rows_min; /* of each range, for it to be worth a plan at the shards */
    bool sends_keys;
    KeyCursor *cursor;
    RowKeys keys;
    Filter *filter;
    FilteredRead read;
    uint32_t ranges_done;
    RemoteScan *rows; /* of the current range or keys; NULL: none */
    uint64_t rows_read, rows_counted, rows_received;
    uint64_t work_due;   /* it is spent only if more rows are wanted */
    uint64_t work_ahead; /* and this only if the shards are asked again */
} FilteredScan;

// --- preparing ----------------------------------------------------------------------------------

static bool is_index_only(const ScanPlan *scan)
{
    return scan_uses_index(scan) && scan->index_only;
}

typedef struct OuterValues {
    Worker *worker;
    Status status;
} OuterValues;

static Expr *replace_outer_column(void *arg, Expr *expr)
{
    OuterValues *self = arg;
    Datum value;
    Eval *eval;

    if (expr->kind != EXPR_COLUMN || expr->column.slot >= 0 || self->status != OK)
        return expr;
    self->status = eval_compile(self->worker, expr, NULL, &eval);
    if (self->status == OK)
        self->status = eval_datum(self->worker, eval, &value);
    return self->status == OK ? expr_const(self->worker->scope, &value) : expr;
}

/* A join's filter overtakes the scan's own, so the shards must have all of those. */
static bool may_send_joins(const Query *query, const Plan *plan, const ExprList *pushed)
{
    bool has_join = false;

    for (const JoinFilter *filter = query->join_filters; filter; filter = filter->next) {
        if (filter->scan != plan)
            continue;
        if (plan->scan.with_key && filter->slots[0] + 1 == plan->columns_count)
            return false; /* the shards read the row's key last */
        has_join = true;
    }
    return has_join && pushed->count == plan->scan.filters.count;
}

/* Appends the keys of the finished hash joins above; false if there are none to send. */
static bool encode_joins(Query *query, const FilteredScan *self, StrBuf *out)
{
    FragmentParts parts = {0};
    size_t start = out->len;

    array_push(query->scope, &parts.scans, (Plan *)self->table->plan);
    if (may_send_joins(query, self->table->plan, &self->pushed))
        filters_encode(query, &parts, out);
    if (out->len > start + 1 && out->len < start + JOIN_BYTES_MAX)
        return true;
    out->len = start;
    bytes_put_u8(out, false);
    return false;
}

/* The scan without its bounds, which each call gives as a range. *is_useful is false if the shards
   would have nothing to do. */
static Status encode_plan(Query *query, FilteredScan *self, bool *is_useful)
{
    const ScanPlan *scan = &self->table->plan->scan;
    OuterValues outer = {.worker = query->caller};
    Plan plan = *self->table->plan;
    StrBuf *bytes = scope_new(query->scope, StrBuf);

    plan.scan = (ScanPlan){.table = scan->table,
                           .column_at = scan->column_at,
                           .with_key = scan->with_key,
                           .method = is_index_only(scan) ? SCAN_INDEX : SCAN_FULL,
                           .index = is_index_only(scan) ? scan->index : NULL,
                           .index_only = is_index_only(scan),
                           .descending = scan->descending};
    for (uint32_t i = 0; i < self->pushed.count; i++) {
        Expr *filter = self->pushed.data[i];

        if (query->outer)
            filter = expr_rewrite(query->scope, filter, replace_outer_column, &outer);
        array_push(query->scope, &plan.scan.filters, filter);
    }
    if (outer.status != OK)
        return outer.status;
    strbuf_init_in(bytes, query->scope);
    Status st = fragment_encode_plan(query->caller, &plan, bytes);
    *is_useful = encode_joins(query, self, bytes) || self->pushed.count || scan_uses_index(scan);
    self->read.plan = strbuf_str(bytes);
    return st;
}

static Status can_filter(Query *query, const RelationId *relations, uint32_t count, bool *out)
{
    const Snapshot *snapshot = query->env->snapshot;
    FragmentShards shards = {0};
    Status st = snapshot->remote->ops->fragments->locate(query->ctx, query->scope, snapshot,
                                                         relations, count, &shards);

    *out = st == OK && shards.count > 0 && shards.can_filter;
    return st;
}

/* Chooses what the shards read; *is_possible is false if they cannot. */
static Status choose_relations(Query *query, FilteredScan *self, bool *is_possible)
{
    Status st = OK;
    const ScanPlan *scan = &self->table->plan->scan;
    FilteredRead *read = &self->read;

    read->table = is_index_only(scan) ? 0 : scan->table->relation_id;
    read->index = scan_uses_index(scan) ? scan->index->relation_id : 0;
    if (!read->table || !read->index)
        return can_filter(query, read->table ? &read->table : &read->index, 1, is_possible);
    *is_possible = false;
    if (table_index_is_local(scan->table, scan->index) && !query->env->snapshot->observer)
        TRY(can_filter(query, (RelationId[]){read->table, read->index}, 2, is_possible));
    if (*is_possible)
        return OK;
    self->sends_keys = true;
    read->index = 0;
    TRY(can_filter(query, &read->table, 1, is_possible));
done:
    return st;
}

static Status find_ranges(Query *query, FilteredScan *self)
{
    ScanSource *table = self->table;

    if (table->plan->scan.method == SCAN_FULL) {
        table->ranges = scope_new(query->scope, KeyRange);
        table->ranges_count = 1;
        return OK;
    }
    Status st = scan_seek(query, table->plan, &self->cursor);
    if (st == OK)
        table->ranges = key_cursor_ranges(self->cursor, &table->ranges_count);
    return st;
}

/* A scan that stops early may be one of many, as in a function. */
static Status has_copies(Query *query, const FilteredScan *self, bool *out)
{
    const Snapshot *snapshot = query->env->snapshot;
    const ScanSource *table = self->table;
    RelationId relations[] = {self->read.index, self->read.table};
    CopyQuestion question = {.snapshot = snapshot,
                             .relations = self->read.index ? relations : relations + 1,
                             .relations_count = self->read.index && self->read.table ? 2 : 1,
                             .replaces_plan = true};

    *out = false;
    if (!table->plan->scan.stops_early && !query->below_limit &&
        table->plan->scan.rows_read > COPIED_PLAN_ROWS_MAX)
        return OK;
    if (table->ranges_count == 1 && !self->sends_keys)
        question.range = table->ranges;
    return snapshot->remote->ops->has_copies(query->ctx, &question, out);
}

/* There is one morsel, so the calling thread reads it. */
static Status prepare(Query *query, Source *source, uint32_t *morsels)
{
    Status st = OK;
    FilteredScan *self = (FilteredScan *)source;
    ScanSource *table = self->table;
    bool is_possible = false, is_copied = false;

    TRY(choose_relations(query, self, &is_possible));
    if (is_possible) {
        TRY(find_ranges(query, self));
        is_possible = table->plan->scan.rows_read >= self->rows_min * table->ranges_count;
    }
    if (is_possible)
        TRY(has_copies(query, self, &is_copied));
    is_possible &= !is_copied;
    if (is_possible)
        st = encode_plan(query, self, &is_possible);
    if (eval_is_own_error(st)) { /* of a value that may never be needed */
        error_clear(query->ctx);
        is_possible = false;
    } else if (st != OK) {
        return st;
    }
    self->is_plain = !is_possible;
    if (self->is_plain) {
        st = self->plain->ops->prepare(query, self->plain, morsels);
        source->reads_ahead = self->plain->reads_ahead;
        return st;
    }
    self->read.scope = scope_open(query->scope, "filtered scan");
    self->read.snapshot = query->env->snapshot;
    self->read.descending = table->plan->scan.descending && !self->sends_keys;
    self->read.rows_read = &self->rows_read;
    *morsels = 1;
    TRY(scan_filter_new(query->caller, table->plan, &self->filter));
done:
    return st;
}

// --- reading ------------------------------------------------------------------------------------

static uint32_t rows_wanted(const Worker *worker, const FilteredScan *self, uint64_t so_far)
{
    uint32_t rows = limit_batch_rows(worker, self->table->to, so_far, BATCH_ROWS_MAX);

    if (rows == BATCH_ROWS_MAX && self->table->plan->scan.stops_early)
        return (uint32_t)MIN(FIRST_ROWS + so_far, BATCH_ROWS_MAX);
    return rows;
}

/* Leaves `rows` NULL at the end. */
static Status open_next(Worker *worker, FilteredScan *self)
{
    Status st = OK;
    FilteredRead *read = &self->read;
    ReadObserver *observer = read->snapshot->observer;

    scope_reset(read->scope);
    read->first_rows = rows_wanted(worker, self, self->rows_received);
    if (self->sends_keys) {
        /* A round trip takes as long as dozens of look-ups, so the batches grow fast. */
        uint64_t count = MIN(read->first_rows + 2 * self->rows_read, BATCH_ROWS_MAX);

        self->keys.count = 0;
        TRY(key_cursor_next(self->cursor, read->scope, (uint32_t)count, &self->keys));
        if (self->keys.count == 0)
            return OK;
        read->keys = self->keys.keys;
        read->keys_count = read->first_rows = self->keys.count;
        for (uint32_t i = 0; observer && i < read->keys_count; i++)
            observer->note(observer, read->table, NULL, &read->keys[i]);
    } else {
        if (self->ranges_done == self->table->ranges_count)
            return OK;
        read->range = scan_range(self->table, self->ranges_done++);
        if (observer)
            observer->note(observer, read->index ? read->index : read->table, &read->range, NULL);
    }
    TRY(read->snapshot->remote->ops->fragments->scan(worker->ctx, read, &self->rows));
done:
    return st;
}

static void count_read(Worker *worker, FilteredScan *self)
{
    const ScanPlan *scan = &self->table->plan->scan;
    uint64_t rows = self->rows_read - self->rows_counted;

    if (rows == 0)
        return;
    self->rows_counted = self->rows_read;
    if (scan_uses_index(scan)) {
        self->work_due = rows * BUDGET_OF_ENTRY;
    } else { /* the shards read a range far ahead, since that costs less than a round trip */
        self->work_due = self->work_ahead;
        self->work_ahead = rows;
    }
    worker->rows_read += rows;
    scan_count_usage(worker->query, scan, 0, rows);
}

/* The next rows of the merge, before the filters; perhaps none. */
static Status receive(Worker *worker, FilteredScan *self, uint32_t max, Batch *out)
{
    Status st = OK;
    const Plan *plan = self->table->plan;
    Str *keys = scope_new_array(worker->batch, Str, max);
    Str *rows = scope_new_array(worker->batch, Str, max);
    uint32_t count = 0, kept = 0;

    TRY(self->rows->next(worker->ctx, self->rows, keys, rows, max, &count));
    count_read(worker, self);
    if (count == 0)
        self->rows = NULL;
    for (uint32_t i = 0; i < count; i++) {
        if (rows[i].len)
            rows[kept++] = rows[i];
    }
    self->rows_received += kept;
    if (kept)
        TRY(batch_decode_rows(worker->ctx, worker->batch, plan, rows, kept, out));
done:
    return st;
}

static Status next(Worker *worker, Source *source, void *state, Batch *out)
{
    Status st = OK;
    FilteredScan *self = (FilteredScan *)source;

    if (self->is_plain)
        return self->plain->ops->next(worker, self->plain, state, out);
    for (out->rows_count = 0; out->rows_count == 0;) {
        uint32_t max = rows_wanted(worker, self, self->rows_received);

        scope_reset(worker->batch);
        if (max == 0)
            break;
        TRY(budget_spend(worker->ctx, worker->query->budget, self->work_due));
        self->work_due = 0;
        if (!self->rows)
            TRY(open_next(worker, self));
        if (!self->rows)
            break;
        TRY(receive(worker, self, max, out));
        if (self->filter && out->rows_count)
            TRY(filter_run(worker, self->filter, out, out, NULL));
    }
done:
    return st;
}

static Status begin(Worker *worker, Source *source, uint32_t morsel, void **state)
{
    FilteredScan *self = (FilteredScan *)source;

    return self->is_plain ? self->plain->ops->begin(worker, self->plain, morsel, state) : OK;
}

/* A query may scan thousands of partitions, so the chunks are freed now. */
static void end(Source *source, void *state)
{
    FilteredScan *self = (FilteredScan *)source;

    if (!self->is_plain) {
        scope_reset(self->read.scope);
        self->rows = NULL;
    } else if (self->plain->ops->end) {
        self->plain->ops->end(self->plain, state);
    }
}

// --- building -----------------------------------------------------------------------------------

/* The value of dbaspot.fragment_rows. */
static double fragment_rows(Query *query)
{
    const SessionInfo *session = query->env->session;
    bool is_found = false;
    Str text;

    if (!session || !session->hooks)
        return -1;
    if (session->hooks->setting_get(session->session, query->ctx, query->scope,
                                    STR("dbaspot.fragment_rows"), true, &text, &is_found) != OK) {
        error_clear(query->ctx);
        return -1;
    }
    return is_found ? strtod(str_to_c(query->scope, text), NULL) : -1;
}

/* Whether it reads ranges of one key, and chooses no other way while it runs. */
static bool reads_ranges(const ScanPlan *scan)
{
    bool has_points = scan->unique_match || scan->bounds.is_point;

    for (uint32_t i = 0; i < scan->branches.count; i++)
        has_points |= scan->branches.data[i].bounds.is_point;
    if (scan->method == SCAN_FULL)
        return !scan->terms && scan->branches.count == 0;
    return (scan->method == SCAN_KEY_RANGE || scan->method == SCAN_INDEX) && !has_points;
}

/* Without filters, the shards still save round trips for the rows of an index's entries. An OFFSET
   skips these entries without their rows. */
static bool pays_unfiltered(const Query *query, const ScanPlan *scan)
{
    const Plan *above = query->consumer;

    return scan_uses_index(scan) && !scan->index_only &&
           !(above && above->kind == PLAN_LIMIT && above->limit.offset && !scan->filters.count);
}

Source *filtered_scan_new(Query *query, ScanSource *table, Source *plain)
{
    static const SourceOps ops = {
        .name = "filtered scan", .prepare = prepare, .begin = begin, .next = next, .end = end};
    const ScanPlan *scan = &table->plan->scan;
    const Snapshot *snapshot = query->env->snapshot;

    if (!snapshot->remote || read_ahead_serves(snapshot) || !query_has_fast_paths(query) ||
        !reads_ranges(scan) || (scan->span_indexes && query->join_filters))
        return plain;
    ExprList pushed =
        shard_filters_of(query->scope, table->plan, query->producer || query->row_by_row);
    if (pushed.count == 0 && !pays_unfiltered(query, scan) &&
        !may_send_joins(query, table->plan, &pushed))
        return plain;
    double rows_min = fragment_rows(query);
    if (rows_min < 0 || scan->rows_read < rows_min)
        return plain;
    FilteredScan *self = scope_new(query->scope, FilteredScan);
    *self = (FilteredScan){
        .source.ops = &ops, .table = table, .plain = plain, .pushed = pushed, .rows_min = rows_min};
    return &self->source;
}
