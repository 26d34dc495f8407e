// SPDX-License-Identifier: Apache-2.0
//
// Window functions: a sink that spreads rows over sorters by their partition, and a source whose
// morsels are these parts, or slices of the large ones. Parts that were spilled are read back some
// whole partitions at a time.
#include "exec/window/window.h"
#include "base/memory_pool.h"
#include "base/scratch.h"
#include "exec/builders.h"
#include "sql/plan/effects.h"
#include "types/compare.h"

#define ROWS_PER_PART 32768

typedef struct WindowInput {
    Eval **computed;
    Sorter **sorters; /* by part */
    Vector *columns;
    const Vector **keys; /* among the columns */
    uint64_t *hashes;
    size_t bytes; /* as noted in the stage's memory */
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
    input->keys = scope_new_array(worker->scope, const Vector *, self->sort.keys_count + 1);
    for (uint32_t i = 0; i < self->sort.keys_count; i++)
        input->keys[i] = &input->columns[self->key_fields[i]];
    input->sorters = scope_new_array(worker->scope, Sorter *, self->parts_count);
    for (uint32_t i = 0; i < self->parts_count; i++)
        input->sorters[i] = sorter_new(worker->scope, &self->sort);
    input->hashes = scope_new_scratch(worker->scope, uint64_t, BATCH_ROWS_MAX);
    *out = input;
done:
    return st;
}

/* Rows whose partition has the same hash go to the same part. */
static Status spread(Worker *worker, WindowStage *self, WindowInput *input, const Batch *all)
{
    Status st = OK;
    uint32_t counts[WINDOW_PARTS_MAX + 1] = {0}, rows[BATCH_ROWS_MAX], parts[BATCH_ROWS_MAX];
    uint32_t mask = self->parts_count - 1;

    for (uint32_t i = 0; i < self->plan->window.partition_count; i++)
        vector_hash(&all->columns[self->key_fields[i]], all->rows_count, input->hashes, i > 0);
    for (uint32_t i = 0; i < all->rows_count; i++) {
        parts[i] = (uint32_t)(input->hashes[i] >> 40) & mask;
        counts[parts[i] + 1]++;
    }
    for (uint32_t i = 0; i < self->parts_count; i++)
        counts[i + 1] += counts[i];
    for (uint32_t i = 0; i < all->rows_count; i++)
        rows[counts[parts[i]]++] = i;
    for (uint32_t i = 0, from = 0; i < self->parts_count; from = counts[i++])
        TRY(sorter_add_rows(worker->ctx, input->sorters[i], all, input->keys, rows + from,
                            counts[i] - from));
done:
    return st;
}

/* A window without partitions reads all its rows back into memory. So files help it only if that
   memory would be the pool's backing, in which a sort is slow. */
static bool gains_from_files(const Query *query, const WindowStage *self)
{
    const MemoryPool *pool = query->env->memory;

    if (self->plan->window.partition_count || pool == NULL || memory_pool_is_short(pool))
        return true;
    return atomic_load_explicit(&self->memory.bytes, memory_order_relaxed) >
           memory_pool_share(pool);
}

static Status spill_if_full(Worker *worker, WindowStage *self, WindowInput *input)
{
    Status st = OK;
    size_t bytes = 0;

    for (uint32_t i = 0; i < self->parts_count; i++)
        bytes += sorter_bytes(input->sorters[i]);
    if (!sort_memory_is_full(worker->query, &self->memory, bytes, &input->bytes) ||
        !gains_from_files(worker->query, self))
        return OK;
    for (uint32_t i = 0; i < self->parts_count; i++)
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
        TRY(sorter_add(worker->ctx, input->sorters[0], &all, input->keys));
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

/* The workers' sorters of one part. */
typedef struct Part {
    Sorter *sorters[QUERY_WORKERS_MAX];
    uint32_t count;
    uint64_t rows; /* in memory */
    bool has_spilled;
} Part;

static void find_part(const Query *query, const WindowStage *self, uint32_t number, Part *out)
{
    *out = (Part){0};
    for (uint32_t i = 0; i < query->workers_max; i++) {
        const WindowInput *input = stage_state(&self->stage, i);
        Sorter *sorter = input ? input->sorters[number] : NULL;

        if (sorter == NULL || (sorter->count == 0 && sorter->runs.count == 0))
            continue;
        out->sorters[out->count++] = sorter;
        out->rows += sorter->count;
        out->has_spilled |= sorter->runs.count > 0;
    }
}

static bool can_slice(const WindowStage *self)
{
    for (uint32_t i = 0; i < self->items_count; i++) {
        const WindowItem *item = &self->items[i];

        if (!frame_can_seek(self, item->frame) || (item->agg && !window_agg_can_seek(self, item)))
            return false;
    }
    return true;
}

/* All workers sort the part and lay out its run. */
static Status share_part(Query *query, WindowStage *self, const Part *part)
{
    Status st = OK;
    Run *run = scope_new(query->scope, Run);
    SortEntry *entries;
    uint64_t rows;

    *run = (Run){.worker = query->caller,
                 .stage = self,
                 .scope = scope_open(query->scope, "run"),
                 .layout = &part->sorters[0]->layout};
    TRY(sorters_sort(query, run->scope, (Sorters){part->sorters, part->count}, SORT_WANTS_ALL,
                     &entries, &rows));
    TRY(run_begin(run, entries, (uint32_t)rows, true));
    uint64_t step = can_slice(self) ? WINDOW_SLICE_ROWS : rows;
    for (uint64_t begin = 0; begin < rows; begin += step) {
        WindowMorsel slice = {
            .shared = run, .begin = (uint32_t)begin, .end = (uint32_t)MIN(begin + step, rows)};

        array_push(query->scope, &self->morsels, slice);
    }
done:
    return st;
}

/* When all rows are there. A part is shared if it would keep one worker busy after the others. */
static Status window_complete(Query *query, void *arg)
{
    Status st = OK;
    WindowStage *self = arg;
    uint64_t rows = 0;
    bool any = false;
    Part part;

    for (uint32_t i = 0; i < self->parts_count; i++) {
        find_part(query, self, i, &part);
        rows += part.rows;
        any |= part.count > 0;
    }
    if (any)
        TRY(window_eval_offsets(query, self));
    uint64_t shared_rows_min = MAX(rows / (2 * query->workers_max), 2 * WINDOW_SLICE_ROWS);
    for (uint32_t i = 0; i < self->parts_count; i++) {
        find_part(query, self, i, &part);
        if (!part.has_spilled && part.rows >= shared_rows_min)
            TRY(share_part(query, self, &part));
        else if (part.count)
            array_push(query->scope, &self->morsels, (WindowMorsel){.part = i});
    }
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
            out->aggs[i] = window_agg_new(worker, item, out->frames[item->frame].plan);
    }
}

void window_calls_begin(WindowCalls *calls)
{
    const WindowStage *self = calls->run.stage;

    for (uint32_t i = 0; i < self->plan->window.frames_count; i++) {
        if (calls->frames[i].plan)
            frame_begin(&calls->run, &calls->frames[i]);
    }
    for (uint32_t i = 0; i < self->items_count; i++) {
        if (calls->aggs[i])
            window_agg_begin(&calls->run, calls->aggs[i]);
    }
}

static void seek_calls(WindowCalls *calls, uint32_t row)
{
    const WindowStage *self = calls->run.stage;

    for (uint32_t i = 0; i < self->plan->window.frames_count; i++) {
        if (calls->frames[i].plan)
            frame_seek(&calls->frames[i], row);
    }
    for (uint32_t i = 0; i < self->items_count; i++) {
        if (calls->aggs[i])
            window_agg_seek(calls->aggs[i]);
    }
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
    uint32_t next, end; /* rows of the run */
    const Run *shared;  /* what the run is a copy of; NULL: it is the worker's own */
    /* The part's rows: all in memory, or merged from files. */
    Scope *part;
    PartReader *reader;
} WindowOutput;

static Status window_prepare(Query *query UNUSED, Source *source, uint32_t *morsels)
{
    *morsels = stage_of(source)->morsels.count;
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

static Status begin_run(WindowOutput *out, const SortEntry *entries, uint32_t count)
{
    Status st = OK;

    out->next = 0;
    out->end = count;
    if (count == 0)
        return OK;
    TRY(run_begin(&out->calls.run, entries, count, false));
    window_calls_begin(&out->calls);
done:
    return st;
}

/* The next partitions of a part that is in files. */
static Status next_run(Worker *worker, WindowOutput *out)
{
    Status st = OK;
    SortEntry *entries;
    uint32_t count;

    scope_reset(out->calls.run.scope);
    TRY(part_reader_next(worker, out->reader, &entries, &count));
    TRY(begin_run(out, entries, count));
done:
    return st;
}

/* All of a part that is in memory makes one run. */
static Status begin_part(Worker *worker, WindowOutput *out, uint32_t number)
{
    Status st = OK;
    const WindowStage *self = out->calls.run.stage;
    SortEntry *entries;
    uint64_t rows;
    Part part;

    find_part(worker->query, self, number, &part);
    out->calls.run.layout = &part.sorters[0]->layout;
    out->next = out->end = 0;
    if (part.has_spilled)
        return part_reader_open(worker, out->part, self, (Sorters){part.sorters, part.count},
                                &out->reader);
    TRY(sorters_merge(worker->ctx, out->part, part.sorters, part.count, &entries, &rows));
    TRY(begin_run(out, entries, (uint32_t)rows));
done:
    return st;
}

/* A worker takes the slices of a run in ascending order, so its aggregates can go on. */
static void begin_slice(Worker *worker, WindowOutput *out, const WindowMorsel *slice)
{
    Run *run = &out->calls.run;

    if (out->shared != slice->shared) {
        Scope *scope = run->scope;

        *run = *slice->shared;
        run->worker = worker;
        run->scope = scope;
        window_calls_begin(&out->calls);
    }
    seek_calls(&out->calls, slice->begin);
    out->next = slice->begin;
    out->end = slice->end;
}

static Status window_begin(Worker *worker, Source *source, uint32_t number, void **arg)
{
    Status st = OK;
    const WindowStage *self = stage_of(source);
    const WindowMorsel *morsel = &self->morsels.data[number];
    WindowOutput *out = *arg;

    if (out == NULL)
        *arg = out = output_new(worker, self);
    if (morsel->shared == NULL || morsel->shared != out->shared)
        scope_reset(out->calls.run.scope);
    scope_reset(out->part);
    out->reader = NULL;
    if (morsel->shared)
        begin_slice(worker, out, morsel);
    else
        st = begin_part(worker, out, morsel->part);
    out->shared = morsel->shared;
    return st;
}

/* The child's columns. Those that functions read are whole, and the others are in the tuples. */
static void output_fields(WindowOutput *out, uint32_t count, uint32_t rows)
{
    const Run *run = &out->calls.run;
    Tuple tuples[BATCH_ROWS_MAX];
    bool has_tuples = false;

    for (uint32_t field = 0; field < count; field++) {
        Vector *to = &out->columns[field];

        if (run->stage->is_read[field]) {
            *to = run->fields[field];
            to->values = (char *)to->values + (size_t)out->next * phys_size[to->phys];
            if (to->validity)
                to->validity += out->next / 64; /* batches begin at multiples of their size */
            continue;
        }
        if (!has_tuples)
            sort_entries_fetch(run->layout, run->entries + out->next, rows, tuples);
        has_tuples = true;
        tuple_gather(run->layout, field, tuples, rows, &out->buffers[field], to);
    }
}

static Status window_next(Worker *worker, Source *source, void *arg, Batch *batch)
{
    Status st = OK;
    WindowStage *self = stage_of(source);
    WindowOutput *out = arg;
    const Plan *plan = self->plan;
    uint32_t before = plan->columns_count - self->items_count;

    if (out->next == out->end && out->reader)
        TRY(next_run(worker, out));
    uint32_t first = out->next, rows = MIN(out->end - first, BATCH_ROWS_MAX);
    *batch = (Batch){rows, plan->columns_count, out->columns};
    if (rows == 0)
        goto done;
    TRY(window_calls_batch(&out->calls, first, rows, &out->columns[before]));
    output_fields(out, before, rows);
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
        item->number = i;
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
        if (!item->agg && expr->ignores_nulls) {
            item->filtered = true;
            item->filter = item->args[0];
        }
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
                              .keys_count = plan->keys_count,
                              .key_columns = self->key_fields};
}

static FrameUse frame_use_of(const WindowItem *item, const WindowFrame *frame)
{
    switch (item->agg ? WINDOW_LAST_VALUE : item->expr->window->kind) {
    case WINDOW_ROW_NUMBER:
    case WINDOW_NTILE:
    case WINDOW_LAG:
    case WINDOW_LEAD: return (FrameUse){0};
    case WINDOW_RANK:
    case WINDOW_DENSE_RANK:
    case WINDOW_PERCENT_RANK:
    case WINDOW_CUME_DIST: return (FrameUse){.peers = true};
    default: break;
    }
    bool excludes_peers =
        frame->exclude != AST_EXCLUDE_NONE && frame->exclude != AST_EXCLUDE_CURRENT_ROW;
    return (FrameUse){.bounds = true, .peers = frame->mode != AST_FRAME_ROWS || excludes_peers};
}

/* What a run must provide for the calls. */
static void find_uses(Query *query, WindowStage *self)
{
    const WindowPlan *plan = &self->plan->window;

    self->frame_uses = scope_new_array(query->scope, FrameUse, plan->frames_count + 1);
    self->is_read = scope_new_array(query->scope, bool, self->fields_count + 1);
    self->compared_keys = plan->partition_count;
    for (uint32_t i = 0; i < self->items_count; i++) {
        const WindowItem *item = &self->items[i];
        const WindowFrame *frame = &plan->frames[item->frame];
        FrameUse use = frame_use_of(item, frame);

        self->frame_uses[item->frame].bounds |= use.bounds;
        self->frame_uses[item->frame].peers |= use.peers;
        if (use.peers)
            self->compared_keys =
                MAX(self->compared_keys, plan->partition_count + frame->order_count);
        if (use.bounds && frame_has_range_offset(frame))
            self->is_read[self->key_fields[plan->partition_count]] = true;
        if (item->filtered && !item->filter.constant)
            self->is_read[item->filter.field] = true;
        for (uint32_t k = 0; k < item->expr->args_count; k++) {
            if (!item->args[k].constant)
                self->is_read[item->args[k].field] = true;
        }
    }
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
    find_uses(query, self);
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
