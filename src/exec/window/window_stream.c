// SPDX-License-Identifier: Apache-2.0
//
// A window without keys whose reader may stop, or must see the effects of its input in order. It
// pulls rows into one run that grows, and passes each on as soon as the rows that it depends on are
// there. When the run is full it moves to one of twice the size, in which the aggregates start
// again.
#include "exec/demand/pace.h"
#include "exec/eval/scalar.h"
#include "exec/window/window.h"
#include "sql/plan/row_order.h"

typedef struct WindowStream {
    Source source;
    const WindowStage *stage;
    Puller input;
    uint32_t pull_max; /* rows at a time */
    bool has_ended;    /* the input */
    Eval **computed;
    WindowCalls calls;
    Scope *payloads; /* the out-of-line bytes of the fields */
    uint32_t starts[2];
    uint32_t next; /* row */
    Vector *columns;
} WindowStream;

static bool reads_first_row_only(const WindowItem *item, const WindowFrame *frame)
{
    return !item->agg && item->expr->window->kind == WINDOW_FIRST_VALUE &&
           frame->start == AST_BOUND_UNBOUNDED_PRECEDING && frame->exclude == AST_EXCLUDE_NONE;
}

static bool needs_all_rows(const WindowItem *item, const WindowFrame *frame)
{
    WindowKind kind = item->agg ? WINDOW_LAST_VALUE : item->expr->window->kind;

    if (kind == WINDOW_LAG || kind == WINDOW_LEAD || reads_first_row_only(item, frame))
        return false;
    if (kind < WINDOW_FIRST_VALUE)
        return kind > WINDOW_DENSE_RANK;
    return frame->mode != AST_FRAME_ROWS || frame->end == AST_BOUND_UNBOUNDED_FOLLOWING;
}

bool window_stream_suits(const Query *query, const WindowStage *stage, const Stage *to)
{
    const WindowPlan *plan = &stage->plan->window;

    for (uint32_t i = 0; i < stage->items_count; i++) {
        if (needs_all_rows(&stage->items[i], &plan->frames[stage->items[i].frame]))
            return false;
    }
    return plan->keys_count == 0 && (query->row_by_row || pace_may_end_early(query, to));
}

static int64_t shift_of(const Run *run, const WindowItem *item, uint32_t row)
{
    const Operand *offset = &item->args[1];

    if (item->expr->args_count < 2)
        return 1;
    Datum value = offset->constant ? offset->constant->constant
                                   : datum_from_vector(&run->fields[offset->field], row);
    return value.is_null ? 0 : value.int32;
}

/* How many rows after `row` the call reads. */
static int64_t rows_ahead(const Run *run, const WindowItem *item, uint32_t row)
{
    const WindowFrame *frame = &run->stage->plan->window.frames[item->frame];
    WindowKind kind = item->agg ? WINDOW_LAST_VALUE : item->expr->window->kind;

    if (kind == WINDOW_LAG || kind == WINDOW_LEAD)
        return kind == WINDOW_LAG ? -shift_of(run, item, row) : shift_of(run, item, row);
    if (kind < WINDOW_FIRST_VALUE || reads_first_row_only(item, frame))
        return 0;
    int64_t end =
        frame->end == AST_BOUND_OFFSET_FOLLOWING ? run->stage->offsets[item->frame][1].int64 : 0;
    /* PostgreSQL's aggregates read one row past the frame, which a sequence would show. */
    return MIN(end, NO_ROW) + (item->agg && frame->end >= AST_BOUND_CURRENT_ROW);
}

/* How many of the next rows can be computed. */
static uint32_t rows_ready(const WindowStream *self)
{
    const Run *run = &self->calls.run;
    uint32_t end = self->next + MIN(run->rows_count - self->next, BATCH_ROWS_MAX);

    for (uint32_t row = self->next; row < end && !self->has_ended; row++) {
        for (uint32_t i = 0; i < self->stage->items_count; i++) {
            if (row + rows_ahead(run, &self->stage->items[i], row) >= run->rows_count)
                return row - self->next;
        }
    }
    return end - self->next;
}

static Status move_field(Run *run, const Vector *from, SqlType type, Vector *out)
{
    Status st = OK;
    size_t width = phys_size[type_phys(type)], words = run->capacity / 64;
    void *validity;

    *out = (Vector){.type = type, .phys = (uint8_t)type_phys(type), .form = VECTOR_FLAT};
    TRY(run_alloc(run, run->capacity * width, &out->values));
    TRY(run_alloc(run, words * sizeof(uint64_t), &validity));
    out->validity = memset(validity, 0xff, words * sizeof(uint64_t));
    if (from) {
        memcpy(out->values, from->values, run->rows_count * width);
        memcpy(validity, from->validity, align_up(run->rows_count, 64) / 8);
    }
done:
    return st;
}

static Status grow(WindowStream *self, uint64_t rows)
{
    Status st = OK;
    Run *run = &self->calls.run, before = *run;
    uint32_t count = self->stage->fields_count;

    if (rows >= NO_ROW / 4)
        return error_raise(run->worker->ctx, E_PROGRAM_LIMIT_EXCEEDED,
                           "too many rows in one window");
    run->scope = scope_open(run->worker->scope, "run");
    run->capacity = (uint32_t)align_up(2 * rows, 64);
    run->passed = NULL;
    run->fields = scope_new_array(run->scope, Vector, count + 1);
    for (uint32_t i = 0; i < count; i++)
        TRY(move_field(run, before.rows_count ? &before.fields[i] : NULL, self->stage->types[i],
                       &run->fields[i]));
    TRY(run_filter(run, 0));
    window_calls_begin(&self->calls);
    scope_close(before.scope);
done:
    return st;
}

static Status append_field(WindowStream *self, uint32_t field, const Vector *from, uint32_t rows)
{
    Run *run = &self->calls.run;
    Vector *to = &run->fields[field];

    for (uint32_t i = 0; i < rows; i++) {
        Datum value = datum_from_vector(from, i);
        scalar_store(run->scope, &value, run->rows_count + i, run->capacity, to);
    }
    return vector_own(run->worker->ctx, self->payloads, to, run->rows_count, rows);
}

static Status pull(Worker *worker, WindowStream *self)
{
    Status st = OK;
    const WindowStage *stage = self->stage;
    Run *run = &self->calls.run;
    uint32_t first = run->rows_count, columns = stage->fields_count - stage->computed.count;
    Batch in;

    scope_reset(worker->batch);
    TRY(ctx_check_cancel(worker->ctx));
    TRY(puller_next(&self->input, worker->batch, 1, self->pull_max, &in));
    self->has_ended = in.rows_count == 0;
    if (self->has_ended)
        return OK;
    if (first == 0)
        TRY(window_eval_offsets(worker->query, stage));
    if (in.rows_count > run->capacity - first)
        TRY(grow(self, (uint64_t)first + in.rows_count));
    for (uint32_t i = 0; i < stage->fields_count; i++) {
        const Vector *values = i < columns ? &in.columns[i] : NULL;
        if (i >= columns)
            TRY(eval_run(worker, self->computed[i - columns], &in, &values));
        TRY(append_field(self, i, values, in.rows_count));
    }
    self->starts[1] = run->rows_count += in.rows_count;
    TRY(run_filter(run, first));
done:
    return st;
}

static Status stream_begin(Worker *worker, Source *source, uint32_t morsel UNUSED,
                           void **state UNUSED)
{
    WindowStream *self = (WindowStream *)source;
    const WindowStage *stage = self->stage;
    Visible visible = visible_of(stage->plan->children[0]);
    Run *run = &self->calls.run;

    window_calls_init(worker, stage, &self->calls);
    run->partitions = (Starts){.rows = self->starts, .count = 1};
    run->peers = &run->partitions;
    self->payloads = scope_open(worker->scope, "window values");
    self->columns = scope_new_array(worker->scope, Vector, stage->plan->columns_count + 1);
    return eval_compile_list(worker, &stage->computed, &visible, &self->computed);
}

static Status stream_next(Worker *worker, Source *source, void *state UNUSED, Batch *out)
{
    Status st = OK;
    WindowStream *self = (WindowStream *)source;
    const Run *run = &self->calls.run;
    uint32_t count = self->stage->plan->columns_count, before = count - self->stage->items_count;
    uint32_t rows;

    while ((rows = rows_ready(self)) == 0 && !self->has_ended)
        TRY(pull(worker, self));
    *out = (Batch){rows, count, self->columns};
    if (rows == 0)
        return OK;
    TRY(window_calls_batch(&self->calls, self->next, rows, &self->columns[before]));
    uint32_t *indexes = scope_new_array(worker->batch, uint32_t, rows);
    for (uint32_t i = 0; i < rows; i++)
        indexes[i] = self->next++;
    for (uint32_t i = 0; i < before; i++) {
        Vector part;
        vector_slice(&part, worker->batch, &run->fields[i], indexes, rows);
        TRY(vector_copy_flat(worker->ctx, worker->batch, &part, rows, false, &self->columns[i]));
    }
done:
    return st;
}

static const SourceOps stream_ops = {
    .name = "windows", .prepare = source_one_morsel, .begin = stream_begin, .next = stream_next};

Status build_window_stream(Query *query, const WindowStage *stage, Stage *to)
{
    WindowStream *self = scope_new(query->scope, WindowStream);
    Status st = puller_init(query, stage->plan->children[0], &self->input);

    self->source.ops = &stream_ops;
    self->stage = stage;
    self->pull_max =
        node_is_volatile(stage->plan) || node_is_partial(stage->plan) ? 1 : BATCH_ROWS_MAX;
    pipeline_add(query, &self->source, to);
    return st;
}
