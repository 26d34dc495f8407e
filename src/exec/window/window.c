// SPDX-License-Identifier: Apache-2.0
//
// Window functions: a sink that spreads rows over sorters by their partition, and a source whose
// morsels are these parts. Parts that were spilled are read back some whole partitions at a time.
#include "exec/window/window.h"
#include "base/scratch.h"
#include "exec/builders.h"
#include "sql/plan/effects.h"
#include "types/compare.h"

#define ROWS_PER_PART 32768

typedef struct WindowInput {
    Eval **computed;
    Sorter **sorters; /* by part */
    Vector *columns;
    uint64_t *hashes;
} WindowInput;

static WindowStage *stage_of(Source *source)
{
    return (WindowStage *)((char *)source - offsetof(WindowStage, source));
}

// --- input -------------------------------------------------------------------------------------

static Status window_open(Worker *worker, Stage *stage, void **out)
{
    Status st = OK;
    WindowStage *self = (WindowStage *)stage;
    WindowInput *input = scope_new(worker->scope, WindowInput);
    Visible visible = visible_of(self->plan->children[0]);

    TRY(eval_compile_list(worker, &self->computed, &visible, &input->computed));
    input->columns = scope_new_array(worker->scope, Vector, self->fields_count + 1);
    input->sorters = scope_new_array(worker->scope, Sorter *, self->parts_count);
    for (uint32_t i = 0; i < self->parts_count; i++)
        input->sorters[i] = sorter_new(worker->scope, &self->sort);
    input->hashes = scope_new_scratch(worker->scope, uint64_t, BATCH_ROWS_MAX);
    *out = input;
done:
    return st;
}

static Status add_to_part(Worker *worker, WindowStage *self, Sorter *sorter, const Batch *rows)
{
    const Vector **keys = scope_new_array(worker->batch, const Vector *, self->sort.keys_count + 1);

    for (uint32_t i = 0; i < self->sort.keys_count; i++)
        keys[i] = &rows->columns[self->key_fields[i]];
    return sorter_add(worker->ctx, sorter, rows, keys);
}

/* Rows whose partition has the same hash go to the same part. */
static Status spread(Worker *worker, WindowStage *self, WindowInput *input, const Batch *all)
{
    Status st = OK;
    uint32_t counts[WINDOW_PARTS_MAX + 1] = {0}, rows[BATCH_ROWS_MAX], parts[BATCH_ROWS_MAX];
    Batch some;

    for (uint32_t i = 0; i < self->plan->window.partition_count; i++)
        vector_hash(&all->columns[self->key_fields[i]], all->rows_count, input->hashes, i > 0);
    for (uint32_t i = 0; i < all->rows_count; i++) {
        parts[i] = (uint32_t)(input->hashes[i] >> 40) % self->parts_count;
        counts[parts[i] + 1]++;
    }
    for (uint32_t i = 0; i < self->parts_count; i++)
        counts[i + 1] += counts[i];
    for (uint32_t i = 0; i < all->rows_count; i++)
        rows[counts[parts[i]]++] = i;
    for (uint32_t i = 0, from = 0; i < self->parts_count; from = counts[i++]) {
        if (counts[i] == from)
            continue;
        batch_slice(&some, worker->batch, all, rows + from, counts[i] - from);
        TRY(add_to_part(worker, self, input->sorters[i], &some));
    }
done:
    return st;
}

static Status spill_if_full(Worker *worker, const WindowStage *self, WindowInput *input)
{
    Status st = OK;
    size_t bytes = 0;

    if (!spill_is_possible(worker->query))
        goto done;
    for (uint32_t i = 0; i < self->parts_count; i++)
        bytes += sorter_bytes(input->sorters[i]);
    for (uint32_t i = 0; i < self->parts_count && bytes > spill_threshold(worker->query); i++)
        TRY(sorter_spill(worker, input->sorters[i]));
done:
    return st;
}

static Status window_push(Worker *worker, Stage *stage, void *arg, const Batch *in)
{
    Status st = OK;
    WindowStage *self = (WindowStage *)stage;
    WindowInput *input = arg;
    const Vector *v;
    Batch all = {in->rows_count, self->fields_count, input->columns};

    memcpy(input->columns, in->columns, in->columns_count * sizeof *input->columns);
    for (uint32_t i = 0; i < self->computed.count; i++) {
        TRY(eval_run(worker, input->computed[i], in, &v));
        input->columns[in->columns_count + i] = *v;
    }
    if (self->parts_count == 1)
        TRY(add_to_part(worker, self, input->sorters[0], &all));
    else
        TRY(spread(worker, self, input, &all));
    TRY(spill_if_full(worker, self, input));
done:
    return st;
}

static const StageOps window_ops = {.name = "window", .open = window_open, .push = window_push};

// --- between -----------------------------------------------------------------------------------

static Status frame_offset(Query *query, const Expr *expr, const char *which, Datum *out)
{
    Status st = OK;
    Eval *eval;

    TRY(eval_compile(query->caller, expr, NULL, &eval));
    TRY(eval_datum(query->caller, eval, out));
    if (out->is_null)
        FAIL(query->ctx, E_NULL_VALUE_NOT_ALLOWED, "frame %s offset must not be null", which);
done:
    return st;
}

static Status frame_offsets(Query *query, const WindowFrame *frame, Datum out[2])
{
    static const char *const which[] = {"starting", "ending"};
    Status st = OK;
    const Expr *exprs[2] = {frame->start_offset, frame->end_offset};

    for (int i = 0; i < 2; i++) {
        if (exprs[i] == NULL)
            continue;
        TRY(frame_offset(query, exprs[i], which[i], &out[i]));
        if (frame->mode == AST_FRAME_RANGE)
            TRY(range_check_offset(query->ctx, &out[i]));
        else if (out[i].int64 < 0)
            FAIL(query->ctx, E_INVALID_PRECEDING_OR_FOLLOWING,
                 "frame %s offset must not be negative", which[i]);
    }
done:
    return st;
}

Status window_eval_offsets(Query *query, const WindowStage *self)
{
    Status st = OK;

    for (uint32_t i = 0; i < self->items_count; i++) {
        uint32_t frame = self->items[i].frame;
        TRY(frame_offsets(query, &self->plan->window.frames[frame], self->offsets[frame]));
    }
done:
    return st;
}

/* The workers' sorters of one part; how many. */
static uint32_t sorters_of(const Query *query, const WindowStage *self, uint32_t part, Sorter **out)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < query->workers_max; i++) {
        const WindowInput *input = stage_state(&self->stage, i);
        if (input && (input->sorters[part]->count || input->sorters[part]->runs.count))
            out[count++] = input->sorters[part];
    }
    return count;
}

typedef struct SortTask {
    Sorter *sorters[64];
    uint32_t count;
    _Atomic uint32_t next;
} SortTask;

static Status sort_some(Worker *worker, void *arg)
{
    Status st = OK;
    SortTask *task = arg;
    uint32_t at;

    while ((at = atomic_fetch_add(&task->next, 1)) < task->count)
        TRY(sorter_sort(worker->ctx, task->sorters[at]));
done:
    return st;
}

/* When all rows are there: what does not depend on them, and the sort of a single part. */
static Status window_complete(Query *query, void *arg)
{
    Status st = OK;
    WindowStage *self = arg;
    SortTask task = {0};
    bool any = false;

    for (uint32_t i = 0; i < self->parts_count && !any; i++)
        any = sorters_of(query, self, i, task.sorters) > 0;
    if (any)
        TRY(window_eval_offsets(query, self));
    if (self->parts_count > 1)
        goto done;
    task.count = sorters_of(query, self, 0, task.sorters);
    if (task.count > 0)
        TRY(query_parallel(query, task.count, sort_some, &task));
done:
    return st;
}

// --- output ------------------------------------------------------------------------------------

void window_calls_init(Worker *worker, const WindowStage *self, WindowCalls *out)
{
    out->run = (Run){.worker = worker, .stage = self, .scope = scope_open(worker->scope, "run")};
    out->frames = scope_new_array(worker->scope, Frame, self->plan->window.frames_count + 1);
    out->aggs = scope_new_array(worker->scope, WindowAgg *, self->items_count + 1);
    for (uint32_t i = 0; i < self->items_count; i++) {
        const WindowItem *item = &self->items[i];
        if (out->frames[item->frame].plan == NULL)
            frame_init(&out->frames[item->frame], worker->scope, self, item->frame);
        if (item->agg)
            out->aggs[i] = window_agg_new(worker, item);
    }
}

Status window_calls_begin(WindowCalls *calls)
{
    Status st = OK;
    const WindowStage *self = calls->run.stage;

    for (uint32_t i = 0; i < self->plan->window.frames_count; i++) {
        if (calls->frames[i].plan)
            TRY(frame_begin(&calls->run, &calls->frames[i]));
    }
    for (uint32_t i = 0; i < self->items_count; i++) {
        if (calls->aggs[i])
            TRY(window_agg_begin(&calls->run, calls->aggs[i]));
    }
done:
    return st;
}

Status window_calls_batch(WindowCalls *calls, uint32_t first, uint32_t rows, Vector *out)
{
    Status st = OK;
    const WindowStage *self = calls->run.stage;

    for (uint32_t i = 0; i < self->plan->window.frames_count; i++) {
        if (calls->frames[i].plan)
            TRY(frame_batch(&calls->run, &calls->frames[i], first, rows));
    }
    for (uint32_t i = 0; i < self->items_count; i++) {
        const WindowItem *item = &self->items[i];
        const Frame *frame = &calls->frames[item->frame];
        if (calls->aggs[i])
            TRY(window_agg_batch(&calls->run, calls->aggs[i], frame, first, rows, &out[i]));
        else
            TRY(window_value(&calls->run, item, frame, first, rows, &out[i]));
    }
done:
    return st;
}

typedef struct WindowOutput {
    WindowCalls calls;
    VectorBuffer *buffers;
    Vector *columns;
    uint32_t next; /* row of the run */
    /* The part's rows: all in memory, or merged from files. */
    Scope *part;
    Tuple *tuples;
    uint32_t tuples_count;
    PartReader *reader;
} WindowOutput;

static Status window_prepare(Query *query UNUSED, Source *source, uint32_t *morsels)
{
    *morsels = stage_of(source)->parts_count;
    return OK;
}

static WindowOutput *output_new(Worker *worker, const WindowStage *self)
{
    WindowOutput *out = scope_new(worker->scope, WindowOutput);

    window_calls_init(worker, self, &out->calls);
    out->part = scope_open(worker->scope, "part");
    out->columns = scope_new_array(worker->scope, Vector, self->plan->columns_count + 1);
    out->buffers = vector_buffers_new(worker->scope, self->fields_count);
    return out;
}

static Status begin_run(WindowOutput *out, Tuple *tuples, uint32_t count)
{
    Status st = run_begin(&out->calls.run, tuples, count);

    out->next = 0;
    return st == OK ? window_calls_begin(&out->calls) : st;
}

/* All of a part that is in memory makes one run. */
static Status load_memory(Worker *worker, WindowOutput *out, Sorter **sorters, uint32_t count)
{
    Status st = OK;
    SortEntry *entries;
    uint64_t rows;
    void *memory;

    if (out->calls.run.stage->parts_count > 1) {
        for (uint32_t i = 0; i < count; i++)
            TRY(sorter_sort(worker->ctx, sorters[i]));
    }
    TRY(sorters_merge(worker->ctx, out->part, sorters, count, &entries, &rows));
    if (rows >= NO_ROW)
        FAIL(worker->ctx, E_PROGRAM_LIMIT_EXCEEDED, "too many rows in one window");
    TRY(scope_alloc_data(worker->ctx, out->part, rows * sizeof(Tuple), &memory));
    out->tuples = memory;
    for (uint64_t i = 0; i < rows; i++)
        out->tuples[i] = entries[i].tuple;
    TRY(begin_run(out, out->tuples, (uint32_t)rows));
done:
    return st;
}

/* The next partitions of a part that is in files. */
static Status next_run(Worker *worker, WindowOutput *out)
{
    Status st = OK;
    Tuple *tuples;
    uint32_t count;

    scope_reset(out->calls.run.scope);
    out->calls.run.rows_count = out->next = 0;
    TRY(part_reader_next(worker, out->reader, &tuples, &count));
    if (count > 0)
        TRY(begin_run(out, tuples, count));
done:
    return st;
}

static Status window_begin(Worker *worker, Source *source, uint32_t morsel, void **arg)
{
    Status st = OK;
    WindowStage *self = stage_of(source);
    WindowOutput *out = *arg;
    Sorter *sorters[64];
    bool spilled = false;

    if (out == NULL)
        *arg = out = output_new(worker, self);
    scope_reset(out->calls.run.scope);
    scope_reset(out->part);
    out->calls.run.rows_count = out->next = 0;
    out->reader = NULL;
    uint32_t count = sorters_of(worker->query, self, morsel, sorters);
    if (count == 0)
        goto done;
    out->calls.run.layout = &sorters[0]->layout;
    for (uint32_t i = 0; i < count; i++)
        spilled |= sorters[i]->runs.count > 0;
    if (!spilled)
        TRY(load_memory(worker, out, sorters, count));
    else
        TRY(part_reader_open(worker, out->part, self, (PartSorters){sorters, count}, &out->reader));
done:
    return st;
}

/* The child's column: whole if a function has read it, else of this batch. */
static void output_field(WindowOutput *out, uint32_t field, uint32_t rows)
{
    const Run *run = &out->calls.run;
    Vector *to = &out->columns[field];

    if (!run->gathered[field]) {
        tuple_gather(run->layout, field, run->tuples + out->next, rows, &out->buffers[field], to);
        return;
    }
    *to = run->fields[field];
    to->values = (char *)to->values + (size_t)out->next * phys_size[to->phys];
    if (to->validity)
        to->validity += out->next / 64; /* batches begin at multiples of their size */
}

static_assert(BATCH_ROWS_MAX % 64 == 0, "a batch begins at a word of the validity");

static Status window_next(Worker *worker, Source *source, void *arg, Batch *batch)
{
    Status st = OK;
    WindowStage *self = stage_of(source);
    WindowOutput *out = arg;
    const Plan *plan = self->plan;
    uint32_t before = plan->columns_count - self->items_count;

    if (out->next == out->calls.run.rows_count && out->reader)
        TRY(next_run(worker, out));
    uint32_t first = out->next, rows = MIN(out->calls.run.rows_count - first, BATCH_ROWS_MAX);
    *batch = (Batch){rows, plan->columns_count, out->columns};
    if (rows == 0)
        goto done;
    TRY(window_calls_batch(&out->calls, first, rows, &out->columns[before]));
    for (uint32_t i = 0; i < before; i++)
        output_field(out, i, rows);
    out->next += rows;
done:
    return st;
}

static const SourceOps source_ops = {
    .name = "windows", .prepare = window_prepare, .begin = window_begin, .next = window_next};

// --- building ----------------------------------------------------------------------------------

/* The field that holds an expression: a column of the child, or one more that is computed. */
static uint32_t field_of(Query *query, WindowStage *self, Expr *expr)
{
    uint32_t columns = self->plan->children[0]->columns_count;

    if (expr->kind == EXPR_COLUMN && expr->column.slot >= 0)
        return (uint32_t)expr->column.slot;
    for (uint32_t i = 0; i < self->computed.count; i++) {
        if (expr_equal(self->computed.data[i], expr) && !expr_is_volatile(expr))
            return columns + i;
    }
    array_push(query->scope, &self->computed, expr);
    return columns + self->computed.count - 1;
}

static Operand operand_of(Query *query, WindowStage *self, Expr *expr)
{
    if (expr->kind == EXPR_CONST)
        return (Operand){.constant = expr};
    return (Operand){.field = field_of(query, self, expr)};
}

static void init_items(Query *query, WindowStage *self)
{
    const WindowPlan *plan = &self->plan->window;

    self->items_count = plan->calls.count;
    self->items = scope_new_array(query->scope, WindowItem, plan->calls.count + 1);
    self->offsets = scope_alloc(query->scope, (plan->frames_count + 1) * sizeof *self->offsets);
    for (uint32_t i = 0; i < plan->calls.count; i++) {
        Expr *expr = plan->calls.data[i];
        WindowItem *item = &self->items[i];
        ASSERT(expr->args_count <= WINDOW_ARGS_MAX);
        item->expr = expr;
        item->agg = expr->kind == EXPR_AGG ? expr->agg.info : NULL;
        item->frame = plan->frame_at[i];
        item->arg_types = scope_new_array(query->scope, SqlType, expr->args_count + 1);
        for (uint32_t k = 0; k < expr->args_count; k++) {
            item->arg_types[k] = expr->args[k]->type;
            Expr *arg = expr->args[k], *filter = item->agg ? expr->agg.filter : NULL;
            if (filter && expr_can_fail(arg) && !expr_is_volatile(filter))
                arg = expr_guarded(query->scope, filter, arg);
            item->args[k] = operand_of(query, self, arg);
        }
        item->filtered = item->agg && expr->agg.filter;
        if (item->filtered)
            item->filter = operand_of(query, self, expr->agg.filter);
    }
}

static void init_sort(Query *query, WindowStage *self)
{
    const Plan *child = self->plan->children[0];
    const WindowPlan *plan = &self->plan->window;
    KeyColumn *keys = scope_new_array(query->scope, KeyColumn, plan->keys_count + 1);

    for (uint32_t i = 0; i < plan->keys_count; i++)
        keys[i] = (KeyColumn){.type = plan->keys[i].expr->type,
                              .descending = plan->keys[i].descending,
                              .nulls_first = plan->keys[i].nulls_first};
    self->fields_count = child->columns_count + self->computed.count;
    self->types = scope_new_array(query->scope, SqlType, self->fields_count + 1);
    for (uint32_t i = 0; i < child->columns_count; i++)
        self->types[i] = child->columns[i].type;
    for (uint32_t i = 0; i < self->computed.count; i++)
        self->types[child->columns_count + i] = self->computed.data[i]->type;
    self->sort = (SorterSpec){.types = self->types,
                              .columns_count = self->fields_count,
                              .keys = keys,
                              .keys_count = plan->keys_count};
}

/* Few rows stay together: their result comes in the order that PostgreSQL's has. */
static uint32_t choose_parts(const Plan *plan)
{
    double rows = plan->children[0]->rows_estimate;
    uint32_t parts = 1;

    while (plan->window.partition_count && parts < WINDOW_PARTS_MAX &&
           parts * (double)ROWS_PER_PART < rows)
        parts *= 2;
    return parts;
}

Status build_window(Query *query, const Plan *plan, Stage *to)
{
    Status st = OK;
    WindowStage *self = scope_new(query->scope, WindowStage);

    self->plan = plan;
    self->key_fields = scope_new_array(query->scope, uint32_t, plan->window.keys_count + 1);
    for (uint32_t i = 0; i < plan->window.keys_count; i++)
        self->key_fields[i] = field_of(query, self, plan->window.keys[i].expr);
    init_items(query, self);
    init_sort(query, self);
    if (window_stream_suits(query, self, to))
        return build_window_stream(query, self, to);
    self->parts_count = choose_parts(plan);
    self->source.ops = &source_ops;
    TRY(build_plan(query, plan->children[0],
                   stage_init(query, &self->stage, &window_ops, NULL, !plan->window.keys_count)));
    query_add_step(query, window_complete, self);
    pipeline_add(query, &self->source, to);
done:
    return st;
}
