// SPDX-License-Identifier: Apache-2.0
//
// ORDER BY: each worker keeps its own rows, and with a limit only those that may be among the
// first. Then all workers sort them together, but only as far as OFFSET and LIMIT need it. Rows
// that were spilled are merged in stretches, which workers take as morsels.
#include "exec/builders.h"
#include "exec/demand/presorted.h"
#include "exec/eval/eval.h"
#include "exec/gate.h"
#include "exec/index/nearest.h"
#include "exec/sort/tasks.h"
#include "exec/sorter.h"
#include "sql/plan/partition.h"

/* More rows than this are not worth a limit: everything is sorted. */
#define LIMIT_ROWS_MAX   1000000
#define RUN_READER_BYTES ((size_t)256 << 10) /* that a merge needs for each run */
#define MORSEL_ROWS      (16 * BATCH_ROWS_MAX)

typedef struct SortStage {
    Stage stage;
    Source source;
    const Plan *plan;
    SorterSpec spec;
    const uint32_t *key_columns; /* NULL: some key is computed */
    bool reads_in_parallel;      /* a later stage puts the morsels of the result in order again */
    int64_t offset;
    SortMemory memory;
    const SortOrder *order;
    SortEntry *entries;
    uint64_t count;              /* rows of the result; before that: the limit */
    ARRAY(SpillFile *) runs;     /* of all workers; empty: all is in memory */
    ARRAY(RunStretch) stretches; /* of the runs: the morsels */
} SortStage;

typedef struct SortState {
    Sorter *sorter;
    size_t bytes; /* as noted in the stage's memory */
    Eval **keys;
    const Vector **values;
} SortState;

static Status sort_prepare(Query *query, void *arg)
{
    Status st = OK;
    SortStage *self = arg;
    const Plan *plan = self->plan;
    int64_t limit;

    TRY(eval_count(query, plan->sort.offset, true, &self->offset));
    TRY(eval_count(query, plan->sort.limit, false, &limit));
    self->offset = MAX(self->offset, 0);
    if (limit >= 0 && limit <= LIMIT_ROWS_MAX && self->offset <= LIMIT_ROWS_MAX)
        self->spec.limit = (uint64_t)MAX(limit + self->offset, 1);
    self->count = limit >= 0 ? (uint64_t)limit : UINT64_MAX;
done:
    return st;
}

static Status sort_open(Worker *worker, Stage *stage, void **out)
{
    Status st = OK;
    SortStage *self = (SortStage *)stage;
    SortState *state = scope_new(worker->scope, SortState);
    uint32_t count = self->plan->sort.keys_count;
    Visible visible = visible_of(self->plan->children[0]);

    state->keys = scope_new_array(worker->scope, Eval *, count + 1);
    state->values = scope_new_array(worker->scope, const Vector *, count + 1);
    for (uint32_t i = 0; i < count; i++)
        TRY(eval_compile(worker, self->plan->sort.keys[i].expr, &visible, &state->keys[i]));
    state->sorter = sorter_new(worker->scope, &self->spec);
    *out = state;
done:
    return st;
}

static Status sort_push(Worker *worker, Stage *stage, void *arg, const Batch *in)
{
    Status st = OK;
    SortStage *self = (SortStage *)stage;
    SortState *state = arg;

    for (uint32_t i = 0; i < self->plan->sort.keys_count; i++)
        TRY(eval_run(worker, state->keys[i], in, &state->values[i]));
    TRY(sorter_add(worker->ctx, state->sorter, in, state->values));
    if (self->spec.limit == 0 && sort_memory_is_full(worker->query, &self->memory,
                                                     sorter_bytes(state->sorter), &state->bytes))
        TRY(sorter_spill(worker, state->sorter));
done:
    return st;
}

static uint32_t sort_deciding(const Stage *stage, const void *state, const uint32_t **columns)
{
    const SortStage *self = (const SortStage *)stage;

    *columns = self->key_columns;
    if (self->key_columns == NULL || self->plan->sort.limit == NULL ||
        (state && ((const SortState *)state)->sorter->threshold == NULL))
        return 0;
    return self->plan->sort.keys_count;
}

static bool sort_bound(const Stage *stage, const void *state, StageBound *out)
{
    const SortStage *self = (const SortStage *)stage;
    const SortKey *key = &self->plan->sort.keys[0];

    *out = (StageBound){.descending = key->descending, .keeps_null = key->nulls_first};
    return state && self->key_columns &&
           sorter_bound(((const SortState *)state)->sorter, self->key_columns[0], &out->value);
}

#define SELECT_WITHIN(T)                                                            \
    do {                                                                            \
        const T *values = v->values;                                                \
        T last;                                                                     \
        memcpy(&last, bound->value.bytes, sizeof last);                             \
        for (uint32_t row = 0; row < rows; row++) {                                 \
            out[count] = row;                                                       \
            count += bound->descending ? values[row] >= last : values[row] <= last; \
        }                                                                           \
    } while (0)

/* Rows whose first key is not beyond the bound; all, if that takes more than a look. */
static uint32_t select_within(const Vector *v, const StageBound *bound, uint32_t rows,
                              uint32_t *out)
{
    uint32_t count = 0;

    if (bound && v->form == VECTOR_FLAT && v->validity == NULL) {
        switch (v->phys) {
        case PHYS_INT16: SELECT_WITHIN(int16_t); return count;
        case PHYS_INT32: SELECT_WITHIN(int32_t); return count;
        case PHYS_INT64: SELECT_WITHIN(int64_t); return count;
        default: break;
        }
    }
    for (; count < rows; count++)
        out[count] = count;
    return count;
}

static uint32_t sort_admit(Worker *worker UNUSED, const Stage *stage, void *arg, const Batch *in,
                           uint32_t *rows)
{
    const SortStage *self = (const SortStage *)stage;
    SortState *state = arg;
    StageBound bound;

    for (uint32_t i = 0; i < self->plan->sort.keys_count; i++)
        state->values[i] = &in->columns[self->key_columns[i]];
    bool bounded = sort_bound(stage, state, &bound);
    uint32_t count = select_within(state->values[0], bounded ? &bound : NULL, in->rows_count, rows);
    return sorter_admit(state->sorter, state->values, rows, count);
}

static const StageOps sort_ops = {.name = "sort",
                                  .open = sort_open,
                                  .push = sort_push,
                                  .deciding = sort_deciding,
                                  .admit = sort_admit,
                                  .bound = sort_bound};

static Status spill_rest(Worker *worker, void *arg, uint32_t number)
{
    const Sorters *sorters = arg;

    return sorter_spill(worker, sorters->list[number]);
}

/* If any worker has spilled, all do. */
static Status collect_spilled(Query *query, SortStage *self, Sorters sorters)
{
    Status st = OK;
    bool spilled = false;

    for (uint32_t i = 0; i < sorters.count; i++)
        spilled |= sorters.list[i]->runs.count > 0;
    if (!spilled)
        return OK;
    TRY(sort_tasks_run(query, sorters.count, spill_rest, &sorters));
    for (uint32_t i = 0; i < sorters.count; i++) {
        for (uint32_t k = 0; k < sorters.list[i]->runs.count; k++)
            array_push(query->scope, &self->runs, sorters.list[i]->runs.data[k]);
    }
done:
    return st;
}

static uint64_t total_rows(const SortStage *self)
{
    uint64_t rows = 0;

    for (uint32_t i = 0; i < self->runs.count; i++)
        rows += spill_rows(self->runs.data[i]);
    return rows;
}

static SortedRuns runs_of(const SortStage *self)
{
    return (SortedRuns){self->order, self->runs.data, self->runs.count};
}

/* The stretches that may have rows of the result. Without parallel reading they are one. */
static Status find_stretches(Query *query, SortStage *self)
{
    Status st = OK;
    uint64_t begin = (uint64_t)self->offset, end = begin + self->count;
    bool in_parallel =
        self->reads_in_parallel && self->runs.count * RUN_READER_BYTES <= spill_threshold(query);
    SortedRuns runs = runs_of(self);
    RunStretch stretch = {0};
    RunCuts cuts = {0};

    if (self->count == 0)
        return OK;
    if (in_parallel || begin > 0)
        TRY(runs_find_cuts(query->ctx, query->scope, &runs, &cuts));
    for (uint32_t i = 0; i < cuts.count && cuts.data[i].rows_min < end; i++) {
        const RunCut *cut = &cuts.data[i];

        if (cut->rows_max <= begin) {
            stretch.begin = cut;
        } else if (in_parallel) {
            array_push(query->scope, &self->stretches, ((RunStretch){stretch.begin, cut}));
            stretch.begin = cut;
        }
    }
    array_push(query->scope, &self->stretches, stretch);
done:
    return st;
}

static Status sort_complete(Query *query, void *arg)
{
    Status st = OK;
    SortStage *self = arg;
    Sorter *list[QUERY_WORKERS_MAX];
    Sorters sorters = {list, 0};
    uint64_t total, limit = self->count, offset = (uint64_t)self->offset;

    for (uint32_t i = 0; i < query->workers_max; i++) {
        SortState *state = stage_state(&self->stage, i);
        if (state)
            list[sorters.count++] = state->sorter;
    }
    self->count = 0;
    if (sorters.count == 0)
        goto done;
    self->order = &list[0]->order;
    TRY(collect_spilled(query, self, sorters));
    if (self->runs.count) {
        self->count = MIN(total_rows(self) - MIN(offset, total_rows(self)), limit);
        return find_stretches(query, self);
    }
    SortWanted wanted = {offset, offset + MIN(limit, UINT64_MAX - offset)};
    TRY(sorters_sort(query, query->scope, sorters, wanted, &self->entries, &total));
    self->entries += MIN(offset, total);
    self->count = MIN(total - MIN(offset, total), limit);
done:
    return st;
}

// --- reading the result -------------------------------------------------------------------------

typedef struct ReadState {
    uint64_t next, end; /* rows of the morsel */
    RunMerge *merge;    /* of spilled runs; NULL: all is in memory */
    Scope *scope;       /* of the merge */
    Vector *columns;
    VectorBuffer *buffers;
} ReadState;

static SortStage *stage_of(Source *source)
{
    return (SortStage *)((char *)source - offsetof(SortStage, source));
}

static uint64_t morsel_rows(const SortStage *self)
{
    return self->reads_in_parallel ? MORSEL_ROWS : self->count;
}

static Status read_prepare(Query *query UNUSED, Source *source, uint32_t *morsels)
{
    const SortStage *self = stage_of(source);

    if (self->runs.count)
        *morsels = self->stretches.count;
    else
        *morsels = self->count ? (uint32_t)((self->count - 1) / morsel_rows(self) + 1) : 0;
    return OK;
}

/* A stretch may begin before the result does, or after its end. */
static Status begin_stretch(Worker *worker, const SortStage *self, RunStretch stretch,
                            ReadState *state)
{
    Status st = OK;
    SortedRuns runs = runs_of(self);
    uint64_t offset = (uint64_t)self->offset, at;
    Tuple tuples[BATCH_ROWS_MAX];

    scope_close(state->scope);
    state->scope = scope_open(worker->scope, "merge");
    TRY(run_merge_open_stretch(worker->ctx, state->scope, &runs, stretch, &state->merge, &at));
    for (uint32_t skipped = 1; at < offset && skipped > 0; at += skipped)
        TRY(run_merge_next(worker->ctx, state->merge, tuples,
                           (uint32_t)MIN(offset - at, BATCH_ROWS_MAX), &skipped));
    state->end = self->count;
    state->next = at < offset ? self->count : MIN(at - offset, self->count);
done:
    return st;
}

static Status read_begin(Worker *worker, Source *source, uint32_t morsel, void **out)
{
    const SortStage *self = stage_of(source);
    uint32_t columns = self->spec.columns_count;
    ReadState *state = *out;

    if (state == NULL) {
        *out = state = scope_new(worker->scope, ReadState);
        state->columns = scope_new_array(worker->scope, Vector, columns + 1);
        state->buffers = vector_buffers_new(worker->scope, columns);
    }
    if (self->runs.count)
        return begin_stretch(worker, self, self->stretches.data[morsel], state);
    state->next = morsel * morsel_rows(self);
    state->end = MIN(state->next + morsel_rows(self), self->count);
    return OK;
}

static Status read_next(Worker *worker, Source *source, void *arg, Batch *out)
{
    Status st = OK;
    SortStage *self = stage_of(source);
    ReadState *state = arg;
    Tuple tuples[BATCH_ROWS_MAX];
    uint32_t rows = (uint32_t)MIN(state->end - state->next, BATCH_ROWS_MAX);

    if (state->merge)
        TRY(run_merge_next(worker->ctx, state->merge, tuples, rows, &rows));
    else
        sort_entries_fetch(self->order->layout, self->entries + state->next, rows, tuples);
    *out = (Batch){rows, self->spec.columns_count, state->columns};
    for (uint32_t i = 0; i < self->spec.columns_count && rows; i++)
        tuple_gather(self->order->layout, i, tuples, rows, &state->buffers[i], &state->columns[i]);
    state->next += rows;
done:
    return st;
}

static const SourceOps read_ops = {
    .name = "sorted", .prepare = read_prepare, .begin = read_begin, .next = read_next};

static void find_key_columns(Scope *scope, SortStage *self)
{
    uint32_t *columns = scope_new_array(scope, uint32_t, self->spec.keys_count + 1);

    self->key_columns = self->spec.key_columns = columns;
    for (uint32_t i = 0; i < self->spec.keys_count; i++) {
        const Expr *key = self->plan->sort.keys[i].expr;

        if (key->kind == EXPR_COLUMN && key->column.slot >= 0) {
            columns[i] = (uint32_t)key->column.slot;
        } else {
            columns[i] = SORT_KEY_COMPUTED;
            self->key_columns = NULL;
        }
    }
}

Status build_sort(Query *query, const Plan *plan, Stage *to)
{
    if (nearest_limit_is_of_rounds(plan->sort.limit))
        return build_nearest_rounds(query, plan, to);
    if (plan_merges_arms(plan))
        return build_merged_arms(query, plan, to);
    if (nearest_has_cut(plan))
        return build_nearest_cut(query, plan, to);
    return plan->sort.presorted ? build_incremental_sort(query, plan, to)
                                : build_sort_of(query, plan, NULL, to);
}

Status build_sort_of(Query *query, const Plan *plan, Source *input, Stage *to)
{
    Status st = OK;
    const Plan *child = plan->children[0];
    SortStage *self = scope_new(query->scope, SortStage);
    SqlType *types = scope_new_array(query->scope, SqlType, child->columns_count + 1);
    KeyColumn *keys = scope_new_array(query->scope, KeyColumn, plan->sort.keys_count + 1);

    for (uint32_t i = 0; i < child->columns_count; i++)
        types[i] = child->columns[i].type;
    for (uint32_t i = 0; i < plan->sort.keys_count; i++)
        keys[i] = (KeyColumn){.type = plan->sort.keys[i].expr->type,
                              .descending = plan->sort.keys[i].descending,
                              .nulls_first = plan->sort.keys[i].nulls_first};
    self->plan = plan;
    self->spec = (SorterSpec){.types = types,
                              .columns_count = child->columns_count,
                              .keys = keys,
                              .keys_count = plan->sort.keys_count};
    find_key_columns(query->scope, self);
    self->reads_in_parallel = gate_find(to) != NULL;
    self->source = (Source){.ops = &read_ops};
    query_add_step(query, sort_prepare, self);
    Stage *entry = stage_init(query, &self->stage, &sort_ops, NULL, false);
    if (input)
        pipeline_add(query, input, entry);
    else
        TRY(build_plan(query, child, entry));
    query_add_step(query, sort_complete, self);
    pipeline_add(query, &self->source, to);
done:
    return st;
}
