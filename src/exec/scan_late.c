// SPDX-License-Identifier: Apache-2.0
//
// Range scans with filters, their own, those of joins above (join_filter.h), and the limit of a
// sort above: the columns that these read are read first, the others only for the rows that pass.
#include "base/scratch.h"
#include "exec/index/prefetch.h"
#include "exec/join/join_filter.h"
#include "exec/scan.h"

typedef struct LateState {
    Filter *filter;
    Scope *scope; /* of the morsel's cursor */
    TableScan *scan;
    Vector *early_columns, *columns;
    JoinFilterState *joins;
    uint32_t joins_count;
    bool may_reorder; /* it does not matter which rows the scan's own filter sees */
    Prefetch prefetch;
} LateState;

static Status late_begin(Worker *worker, Source *source, uint32_t morsel, void **arg)
{
    Status st = OK;
    ScanSource *self = (ScanSource *)source;
    const ScanPlan *scan = &self->plan->scan;
    Scope *scope = worker->scope;
    LateState *state = *arg;

    if (state == NULL) {
        *arg = state = scope_new(scope, LateState);
        TRY(scan_filter_new(worker, self->plan, &state->filter));
        state->early_columns = scope_new_array(scope, Vector, self->plan->columns_count + 1);
        state->columns = scope_new_array(scope, Vector, self->plan->columns_count + 1);
        state->joins = join_filters_of(worker, self->plan, &state->joins_count);
        state->may_reorder = true;
        for (uint32_t i = 0; state->joins_count && i < scan->filters.count; i++)
            state->may_reorder &=
                !expr_can_fail(scan->filters.data[i]) && !expr_is_volatile(scan->filters.data[i]);
    }
    scan_scope_begin(worker, &state->scope);
    TRY(prefetch_for_morsel(worker, &state->prefetch, self, morsel));
    ScanSpec spec = {.relation = &scan->table->relation,
                     .columns = self->slots_at,
                     .columns_count = self->columns_count,
                     .early_count = self->early_count,
                     .range = scan_range(self, morsel),
                     .with_key = scan->with_key,
                     .descending = scan->descending,
                     .first_rows = scan_first_rows(worker, self)};
    spec.zones = scan_zones_now(worker, self, state->scope, &spec.zones_count);
    TRY(table_scan_open(worker->ctx, state->scope,
                        prefetch_snapshot(&state->prefetch, self->snapshot), &spec, &state->scan));
done:
    return st;
}

/* Adds the columns that filters do not read, of the rows that passed. */
static Status complete(Worker *worker, const ScanSource *self, LateState *state,
                       const uint32_t *kept, Batch *out)
{
    Status st = OK;
    uint32_t late_count = self->columns_count - self->early_count;
    Batch rest;

    TRY(table_scan_rest(worker->ctx, state->scan, kept, out->rows_count, &rest));
    memcpy(state->columns, out->columns, self->columns_count * sizeof(Vector));
    for (uint32_t i = 0; i < late_count; i++)
        state->columns[self->slots[self->early_count + i]] = rest.columns[i];
    if (self->plan->scan.with_key)
        state->columns[out->columns_count++] = rest.columns[late_count];
    out->columns = state->columns;
done:
    return st;
}

/* Leaves rows[0..count) of the batch; *kept: their numbers in the batch as it was read. */
static void take_rows(Worker *worker, Batch *out, const uint32_t **kept, uint32_t *rows,
                      uint32_t count)
{
    Batch all = *out;

    if (count == all.rows_count)
        return;
    batch_slice(out, worker->batch, &all, rows, count);
    for (uint32_t row = 0; *kept && row < count; row++)
        rows[row] = (*kept)[rows[row]];
    *kept = rows;
}

/* Drops rows that have no match in a join above. */
static void apply_join(Worker *worker, JoinFilterState *join, Batch *out, const uint32_t **kept)
{
    uint32_t *rows = scope_new_scratch(worker->batch, uint32_t, out->rows_count), count;

    if (join_filter_select(join, out, rows, &count))
        take_rows(worker, out, kept, rows, count);
}

/* A join that drops nearly all rows goes before the scan's own filter and the other joins. */
static Status apply_filters(Worker *worker, LateState *state, Batch *out, const uint32_t **kept)
{
    Status st = OK;
    JoinFilterState *first =
        state->may_reorder ? join_filter_strictest(state->joins, state->joins_count) : NULL;
    const uint32_t *passed = NULL;

    *kept = NULL;
    if (first)
        apply_join(worker, first, out, kept);
    if (state->filter && out->rows_count)
        TRY(filter_run(worker, state->filter, out, out, &passed));
    if (passed && *kept) {
        uint32_t *rows = scope_new_scratch(worker->batch, uint32_t, out->rows_count);
        for (uint32_t row = 0; row < out->rows_count; row++)
            rows[row] = (*kept)[passed[row]];
        passed = rows;
    }
    *kept = passed ? passed : *kept;
    for (uint32_t i = 0; i < state->joins_count && out->rows_count; i++) {
        if (&state->joins[i] != first)
            apply_join(worker, &state->joins[i], out, kept);
    }
done:
    return st;
}

/* The same for rows that a sort would drop. */
static void apply_sort(Worker *worker, const ScanSource *self, Batch *out, const uint32_t **kept)
{
    const Stage *to = self->to;
    const uint32_t *columns;

    if (out->rows_count == 0 || stage_deciding(worker, to, &columns) == 0)
        return;
    uint32_t *rows = scope_new_scratch(worker->batch, uint32_t, out->rows_count);
    uint32_t count = to->ops->admit(worker, to, to->states[worker->id], out, rows);
    take_rows(worker, out, kept, rows, count);
}

static Status late_next(Worker *worker, Source *source, void *arg, Batch *out)
{
    Status st = OK;
    ScanSource *self = (ScanSource *)source;
    LateState *state = arg;
    const uint32_t *kept;
    Batch early;

    out->rows_count = 0;
    while (out->rows_count == 0) {
        scope_reset(worker->batch);
        TRY(table_scan_next(worker->ctx, state->scan, &early));
        if (early.rows_count == 0)
            break;
        worker->rows_read += early.rows_count;
        TRY(budget_spend(worker->ctx, worker->query->budget, early.rows_count));
        scan_count_usage(worker->query, &self->plan->scan, 0, early.rows_count);
        for (uint32_t i = 0; i < self->early_count; i++)
            state->early_columns[self->slots[i]] = early.columns[i];
        *out = (Batch){early.rows_count, self->columns_count, state->early_columns};
        TRY(apply_filters(worker, state, out, &kept));
        apply_sort(worker, self, out, &kept);
        if (out->rows_count && self->early_count < self->columns_count)
            TRY(complete(worker, self, state, kept, out));
    }
done:
    return st;
}

static void late_end(Source *source, void *state)
{
    scan_scope_end((ScanSource *)source, &((LateState *)state)->scope);
    prefetch_end_morsel(&((LateState *)state)->prefetch);
}

const SourceOps scan_late_ops = {.name = "late scan",
                                 .prepare = scan_prepare_ranges,
                                 .begin = late_begin,
                                 .next = late_next,
                                 .end = late_end};

typedef struct SlotSearch {
    bool *used;
    bool subquery;
} SlotSearch;

static bool note_slot(void *arg, Expr *expr)
{
    SlotSearch *search = arg;

    if (expr->kind == EXPR_COLUMN && expr->column.slot >= 0)
        search->used[expr->column.slot] = true;
    search->subquery |= expr->kind == EXPR_SUBQUERY;
    return true;
}

bool scan_split_columns(Query *query, ScanSource *self)
{
    const ScanPlan *scan = &self->plan->scan;
    uint32_t room = self->plan->columns_count + 1;
    SlotSearch search = {.used = scope_alloc(query->scope, room)};
    bool joins = false;
    const uint32_t *sorted_by = NULL;
    const StageOps *to = self->to->ops;
    uint32_t sorted = to->deciding ? to->deciding(self->to, NULL, &sorted_by) : 0;

    for (const JoinFilter *filter = query->join_filters; filter; filter = filter->next) {
        for (uint32_t i = 0; filter->scan == self->plan && i < filter->keys_count; i++)
            search.used[filter->slots[i]] = joins = true;
    }
    for (uint32_t i = 0; i < sorted; i++)
        search.used[sorted_by[i]] = true;
    if (scan->filters.count == 0 && !joins && !sorted)
        return false;
    for (uint32_t i = 0; i < scan->filters.count; i++)
        expr_walk(scan->filters.data[i], note_slot, &search);
    /* A subquery may read any column; the key is added last. */
    if (search.subquery || search.used[self->columns_count])
        return false;
    self->slots = scope_new_array(query->scope, uint32_t, 2 * (size_t)room);
    self->slots_at = self->slots + room;
    for (uint32_t i = 0; i < self->columns_count; i++)
        self->early_count += search.used[i];
    for (uint32_t i = 0, early = 0, late = self->early_count; i < self->columns_count; i++) {
        uint32_t at = search.used[i] ? early++ : late++;

        self->slots[at] = i;
        self->slots_at[at] = scan->column_at[i];
    }
    /* A join may drop rows even if there is nothing more to read of them. */
    return self->early_count > 0 &&
           (self->early_count < self->columns_count || (joins && !scan->with_key));
}
