// SPDX-License-Identifier: Apache-2.0
//
// A window that need not sort: its input comes in order, or it has no keys and its reader may stop
// or must see the effects of its input in order. It pulls rows into one run that grows, and passes
// each on as soon as the rows that it depends on are there. When the run is full, its unfinished
// partitions move to one of twice their size, in which the frames and aggregates start again.
#include "exec/demand/pace.h"
#include "exec/eval/scalar.h"
#include "exec/window/window.h"
#include "sql/plan/row_order.h"
#include "sql/plan/sorted_input.h"
#include "types/compare.h"

typedef struct WindowStream {
    Source source;
    const WindowStage *stage;
    Puller input;
    uint32_t pull_max; /* rows at a time */
    bool has_ended;    /* the input */
    Eval **computed;
    WindowCalls calls;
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

    if (!item->agg && item->expr->ignores_nulls)
        return true;
    if (kind == WINDOW_LAG || kind == WINDOW_LEAD || reads_first_row_only(item, frame))
        return false;
    if (kind < WINDOW_FIRST_VALUE)
        return kind > WINDOW_DENSE_RANK;
    return frame->mode != AST_FRAME_ROWS || frame->end == AST_BOUND_UNBOUNDED_FOLLOWING;
}

bool window_stream_suits(const Query *query, const WindowStage *stage, const Stage *to)
{
    const WindowPlan *plan = &stage->plan->window;

    if (window_has_sorted_input(stage->plan))
        return true;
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

    if (!item->agg && item->expr->ignores_nulls)
        return NO_ROW; /* up to the end of the partition */
    if (kind == WINDOW_LAG || kind == WINDOW_LEAD)
        return kind == WINDOW_LAG ? -shift_of(run, item, row) : shift_of(run, item, row);
    if (kind < WINDOW_FIRST_VALUE || frame->mode != AST_FRAME_ROWS ||
        reads_first_row_only(item, frame))
        return 0;
    int64_t end =
        frame->end == AST_BOUND_OFFSET_FOLLOWING ? run->stage->offsets[item->frame][1].int64 : 0;
    /* PostgreSQL's aggregates read one row past the frame, which a sequence would show. */
    return MIN(end, NO_ROW) + (item->agg && frame->end >= AST_BOUND_CURRENT_ROW);
}

static uint32_t last_start(const Starts *starts)
{
    return starts->rows[starts->count - 1];
}

/* Whether the run's last row lies behind the end of the row's RANGE frame. */
static Status is_range_read(Run *run, uint32_t frame, uint32_t row, bool *out)
{
    const WindowStage *stage = run->stage;
    const WindowPlan *plan = &stage->plan->window;
    uint32_t last = run->rows_count - 1, end = last;
    RangeSearch search = {.keys = &run->fields[stage->key_fields[plan->partition_count]],
                          .offset = &stage->offsets[frame][1],
                          .descending = plan->keys[plan->partition_count].descending,
                          .preceding = plan->frames[frame].end == AST_BOUND_OFFSET_PRECEDING,
                          .after = true};
    Status st = OK;

    if (!vector_is_null(search.keys, row) && !vector_is_null(search.keys, last))
        st = range_search(run, &search, row, (RowRange){last, last + 1}, &end);
    *out = end == last;
    return st;
}

/* Whether the call can be computed for a row of a partition that may go on. */
static Status is_call_ready(Run *run, const WindowItem *item, uint32_t row, bool *out)
{
    const WindowPlan *plan = &run->stage->plan->window;
    const WindowFrame *frame = &plan->frames[item->frame];
    FrameUse use = run->stage->frame_uses[item->frame];

    *out = row + rows_ahead(run, item, row) < run->rows_count;
    if (!*out || plan->keys_count == 0)
        return OK;
    *out = !window_call_needs_partition(plan, item->number) &&
           !(use.bounds && use.peers && row >= last_start(&run->peers[frame->order_count]));
    if (*out && use.bounds && frame->mode == AST_FRAME_RANGE && frame->end_offset)
        return is_range_read(run, item->frame, row, out);
    return OK;
}

/* How many of the next rows can be computed. */
static Status count_ready(WindowStream *self, uint32_t *out)
{
    Status st = OK;
    Run *run = &self->calls.run;
    bool is_ready;

    *out = MIN(run->rows_count - self->next, BATCH_ROWS_MAX);
    if (*out == 0 || self->has_ended)
        return OK;
    for (uint32_t row = MAX(self->next, last_start(&run->peers[0])); row < self->next + *out;
         row++) {
        for (uint32_t i = 0; i < self->stage->items_count; i++) {
            TRY(is_call_ready(run, &self->stage->items[i], row, &is_ready));
            if (!is_ready) {
                *out = row - self->next;
                return OK;
            }
        }
    }
done:
    return st;
}

// --- the run ------------------------------------------------------------------------------------

/* Stores rows [first, first + rows) of the vector behind those of the run. */
static Status append_field(Run *run, uint32_t field, const Vector *from, uint32_t first,
                           uint32_t rows)
{
    Vector *to = &run->fields[field];

    for (uint32_t i = 0; i < rows; i++) {
        Datum value = datum_from_vector(from, first + i);
        scalar_store(run->scope, &value, run->rows_count + i, run->capacity, to);
    }
    return vector_own(run->worker->ctx, run->scope, to, run->rows_count, rows);
}

static uint32_t count_equal_keys(const Run *run, uint32_t row)
{
    uint32_t key = 0;

    for (; key < run->stage->compared_keys; key++) {
        const Vector *values = &run->fields[run->stage->key_fields[key]];
        if (!vector_equal(values, row - 1, values, row))
            break;
    }
    return key;
}

/* The run's lists of peers, the first of which has the partitions. */
static uint32_t count_peer_lists(const WindowStage *stage)
{
    return stage->compared_keys - stage->plan->window.partition_count + 1;
}

/* Makes so many rows, which every field has got, part of the run. */
static Status accept_rows(Run *run, uint32_t rows)
{
    uint32_t first = run->rows_count, lists = count_peer_lists(run->stage);
    uint32_t partition_keys = run->stage->plan->window.partition_count;

    run->rows_count += rows;
    for (uint32_t row = MAX(first, 1); row < run->rows_count; row++) {
        uint32_t equal = count_equal_keys(run, row);
        for (uint32_t i = 0; i < lists; i++) {
            if (equal < partition_keys + i)
                run->peers[i].rows[run->peers[i].count++] = row;
        }
    }
    for (uint32_t i = 0; i < lists; i++)
        run->peers[i].rows[run->peers[i].count] = run->rows_count;
    run->partitions = run->peers[0];
    return run_filter(run, first);
}

/* Gives the run a new scope, and no rows. */
static Status open_run(Run *run, uint32_t capacity)
{
    Status st = OK;
    const WindowStage *stage = run->stage;
    size_t validity_bytes = capacity / 64 * sizeof(uint64_t);
    void *memory;

    run->scope = scope_open(run->worker->scope, "run");
    run->capacity = capacity;
    run->rows_count = 0;
    run->passed = NULL;
    run->fields = scope_new_array(run->scope, Vector, stage->fields_count + 1);
    run->peers = scope_new_array(run->scope, Starts, count_peer_lists(stage));
    for (uint32_t i = 0; i < stage->fields_count; i++) {
        Vector *field = &run->fields[i];
        *field = (Vector){.type = stage->types[i],
                          .phys = (uint8_t)type_phys(stage->types[i]),
                          .form = VECTOR_FLAT};
        TRY(run_alloc(run, (size_t)capacity * phys_size[field->phys], &field->values));
        TRY(run_alloc(run, validity_bytes, &memory));
        field->validity = memset(memory, 0xff, validity_bytes);
    }
    for (uint32_t i = 0; i < count_peer_lists(stage); i++) {
        size_t starts = stage->plan->window.partition_count + i ? capacity : 1;
        TRY(run_alloc(run, (starts + 1) * sizeof(uint32_t), &memory));
        run->peers[i] = (Starts){.rows = memory, .count = 1};
    }
done:
    return st;
}

/* The first row of the partition that must stay, since not all its rows have been given. */
static uint32_t first_row_kept(const WindowStream *self)
{
    const Starts *partitions = &self->calls.run.partitions;
    uint32_t at = partitions->count;

    while (at > 0 && partitions->rows[at - 1] > self->next)
        at--;
    return at ? partitions->rows[at - 1] : 0;
}

/* A frame's bounds go on from those of the rows before, so these are found again. */
static Status replay_frames(WindowStream *self)
{
    Status st = OK;
    WindowCalls *calls = &self->calls;

    for (uint32_t i = 0; i < self->stage->plan->window.frames_count; i++) {
        for (uint32_t row = 0; calls->frames[i].plan && row < self->next; row += BATCH_ROWS_MAX)
            TRY(frame_batch(&calls->run, &calls->frames[i], row,
                            MIN(self->next - row, BATCH_ROWS_MAX)));
    }
done:
    return st;
}

/* Moves to a run that has room for so many more rows. */
static Status grow(WindowStream *self, uint32_t more)
{
    Status st = OK;
    Run *run = &self->calls.run, before = *run;
    uint32_t first = first_row_kept(self), kept = before.rows_count - first;
    uint64_t rows = (uint64_t)kept + more;

    if (rows >= NO_ROW / 4)
        return error_raise(run->worker->ctx, E_PROGRAM_LIMIT_EXCEEDED,
                           "too many rows in one window");
    TRY(open_run(run, (uint32_t)align_up(2 * rows, 64)));
    for (uint32_t i = 0; kept && i < self->stage->fields_count; i++)
        TRY(append_field(run, i, &before.fields[i], first, kept));
    TRY(accept_rows(run, kept));
    scope_close(before.scope);
    self->next -= first;
    window_calls_begin(&self->calls);
    TRY(replay_frames(self));
done:
    return st;
}

static Status pull(Worker *worker, WindowStream *self)
{
    Status st = OK;
    const WindowStage *stage = self->stage;
    Run *run = &self->calls.run;
    uint32_t columns = stage->fields_count - stage->computed.count;
    Batch in;

    scope_reset(worker->batch);
    TRY(ctx_check_cancel(worker->ctx));
    TRY(puller_next(&self->input, worker->batch, 1, self->pull_max, &in));
    self->has_ended = in.rows_count == 0;
    if (self->has_ended)
        return OK;
    if (run->capacity == 0)
        TRY(window_eval_offsets(worker->query, stage));
    if (in.rows_count > run->capacity - run->rows_count)
        TRY(grow(self, in.rows_count));
    for (uint32_t i = 0; i < stage->fields_count; i++) {
        const Vector *values = i < columns ? &in.columns[i] : NULL;
        if (i >= columns)
            TRY(eval_run(worker, self->computed[i - columns], &in, &values));
        TRY(append_field(run, i, values, 0, in.rows_count));
    }
    TRY(accept_rows(run, in.rows_count));
    for (uint32_t i = 0; self->next && i < stage->plan->window.frames_count; i++)
        frame_extend(&self->calls.frames[i]);
done:
    return st;
}

static Status stream_begin(Worker *worker, Source *source, uint32_t morsel UNUSED,
                           void **state UNUSED)
{
    WindowStream *self = (WindowStream *)source;
    const WindowStage *stage = self->stage;
    Visible visible = visible_of(stage->plan->children[0]);

    window_calls_init(worker, stage, &self->calls);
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

    TRY(count_ready(self, &rows));
    while (rows == 0 && !self->has_ended) {
        TRY(pull(worker, self));
        TRY(count_ready(self, &rows));
    }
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
    /* With keys, the window could as well have sorted all rows, and raised their errors. */
    bool has_effects = node_is_volatile(stage->plan) || node_is_partial(stage->plan);
    self->pull_max = has_effects && stage->plan->window.keys_count == 0 ? 1 : BATCH_ROWS_MAX;
    pipeline_add(query, &self->source, to);
    return st;
}
