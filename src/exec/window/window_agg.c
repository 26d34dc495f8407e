// SPDX-License-Identifier: Apache-2.0
//
// Aggregates over frames. The bounds of a frame only grow within a partition, so a Slider follows
// them: rows enter at the end, into one state; rows leave at the front, where the states of all
// suffixes are at hand. When these are used up they are made anew of what has entered since. So
// each row is added at most twice, whatever the frame's size, and no aggregate needs an inverse.
#include "base/scratch.h"
#include "exec/window/window.h"

typedef struct Slider {
    uint32_t begin, middle, end; /* suffixes of [begin, middle), one state of [middle, end) */
    uint8_t *suffixes;           /* of row `suffix_first` on */
    uint32_t suffix_first, capacity;
    uint8_t *tail;
} Slider;

struct WindowAgg {
    const WindowItem *item;
    AggCall call;
    uint32_t state_bytes;
    const Vector *args[WINDOW_ARGS_MAX];
    const uint32_t *rows; /* that pass FILTER */
    const uint32_t *rank; /* how many rows before this one pass */
    const Vector *filter;
    uint32_t *passed;   /* with FILTER: the memory of `rows` and `rank` */
    Slider front, back; /* before and behind what EXCLUDE takes out */
    uint8_t *states;    /* of a batch: one for each distinct frame */
    void **pointers;
    uint32_t *state_at; /* by row */
};

WindowAgg *window_agg_new(Worker *worker, const WindowItem *item)
{
    WindowAgg *agg = scope_new(worker->scope, WindowAgg);

    agg->item = item;
    agg->state_bytes = (uint32_t)align_up(item->agg->state_bytes(item->arg_types), 16);
    agg->states = scope_alloc(worker->scope, (size_t)agg->state_bytes * BATCH_ROWS_MAX);
    agg->pointers = scope_new_scratch(worker->scope, void *, BATCH_ROWS_MAX);
    agg->state_at = scope_new_scratch(worker->scope, uint32_t, BATCH_ROWS_MAX);
    agg->front.tail = scope_alloc(worker->scope, agg->state_bytes);
    agg->back.tail = scope_alloc(worker->scope, agg->state_bytes);
    for (uint32_t i = 0; i < BATCH_ROWS_MAX; i++)
        agg->pointers[i] = agg->states + (size_t)i * agg->state_bytes;
    return agg;
}

void window_agg_extend(const Run *run, WindowAgg *agg, uint32_t first)
{
    if (!agg->item->filtered)
        return;
    uint32_t *rows = agg->passed, *rank = rows + run->capacity + 1, count = rank[first];

    for (uint32_t i = first; i < run->rows_count; i++) {
        rank[i] = count;
        rows[count] = i;
        count += eval_bool_at(agg->filter, i) == 1;
    }
    rank[run->rows_count] = count;
}

static Status filter_rows(Run *run, WindowAgg *agg)
{
    Status st = OK;
    void *memory;

    TRY(run_operand(run, &agg->item->filter, &agg->filter));
    TRY(run_alloc(run, ((size_t)run->capacity + 1) * 2 * sizeof(uint32_t), &memory));
    agg->rows = agg->passed = memory;
    agg->rank = agg->rows + run->capacity + 1;
    window_agg_extend(run, agg, 0);
done:
    return st;
}

Status window_agg_begin(Run *run, WindowAgg *agg)
{
    Status st = OK;
    const WindowItem *item = agg->item;

    agg->call = (AggCall){.states_are_copied = true,
                          .ctx = run->worker->ctx,
                          .scope = run->scope,
                          .agg = item->agg,
                          .arg_types = item->arg_types,
                          .result_type = item->expr->type,
                          .io = run->worker->query->env->io};
    agg->front = (Slider){.tail = agg->front.tail};
    agg->back = (Slider){.tail = agg->back.tail};
    for (uint32_t i = 0; i < item->expr->args_count; i++)
        TRY(run_operand(run, &item->args[i], &agg->args[i]));
    TRY(run_identity(run, &agg->rows));
    agg->rank = agg->rows;
    if (item->filtered)
        TRY(filter_rows(run, agg));
done:
    return st;
}

// --- adding rows -------------------------------------------------------------------------------

/* The arguments of passing rows [from, to): by number among those that pass. */
static void show_rows(const WindowAgg *agg, uint32_t from, Vector *views, const Vector **args)
{
    for (uint32_t i = 0; i < agg->item->expr->args_count; i++) {
        views[i] = *agg->args[i];
        args[i] = &views[i];
        if (views[i].form != VECTOR_FLAT)
            continue;
        views[i].form = VECTOR_DICT;
        views[i].indexes = agg->rows + from;
    }
}

/* Adds rows [begin, end) to one state. */
static Status add_rows(WindowAgg *agg, uint32_t begin, uint32_t end, void *state)
{
    Status st = OK;
    Vector views[WINDOW_ARGS_MAX];
    const Vector *args[WINDOW_ARGS_MAX];
    const AggInfo *info = agg->item->agg;
    uint32_t from = agg->rank[begin], to = agg->rank[end];

    for (uint32_t count; from < to; from += count) {
        count = info->update_one ? MIN(to - from, BATCH_ROWS_MAX) : 1;
        show_rows(agg, from, views, args);
        TRY(info->update_one ? info->update_one(&agg->call, args, count, state)
                             : info->update(&agg->call, args, 1, &state));
        if (from + count < to)
            TRY(ctx_check_cancel(agg->call.ctx));
    }
done:
    return st;
}

// --- sliding -----------------------------------------------------------------------------------

static uint8_t *suffix_at(const WindowAgg *agg, const Slider *slider, uint32_t row)
{
    return slider->suffixes + (size_t)(row - slider->suffix_first) * agg->state_bytes;
}

/* The rows' own states, a batch at a time. */
static Status fill_leaves(WindowAgg *agg, const Slider *slider, uint32_t begin, uint32_t end)
{
    Status st = OK;
    Vector views[WINDOW_ARGS_MAX];
    const Vector *args[WINDOW_ARGS_MAX];
    void *states[BATCH_ROWS_MAX];
    uint32_t from = agg->rank[begin], to = agg->rank[end];

    while (from < to) {
        uint32_t count = MIN(to - from, BATCH_ROWS_MAX);
        TRY(ctx_check_cancel(agg->call.ctx));
        show_rows(agg, from, views, args);
        for (uint32_t i = 0; i < count; i++)
            states[i] = suffix_at(agg, slider, agg->rows[from + i]);
        TRY(agg->item->agg->update(&agg->call, args, count, states));
        from += count;
    }
done:
    return st;
}

/* Makes suffixes of all rows in the slider. */
static Status renew_suffixes(Run *run, WindowAgg *agg, Slider *slider)
{
    Status st = OK;
    uint32_t count = slider->end - slider->begin;
    void *memory;

    if (count > slider->capacity) {
        slider->capacity = MAX(count, 2 * slider->capacity);
        TRY(run_alloc(run, (size_t)slider->capacity * agg->state_bytes, &memory));
        slider->suffixes = memory;
    } else {
        memset(slider->suffixes, 0, (size_t)count * agg->state_bytes);
    }
    slider->suffix_first = slider->begin;
    TRY(fill_leaves(agg, slider, slider->begin, slider->end));
    for (uint32_t row = slider->end - 1; row > slider->begin; row--) {
        if (row % BATCH_ROWS_MAX == 0)
            TRY(ctx_check_cancel(agg->call.ctx));
        TRY(agg->item->agg->combine(&agg->call, suffix_at(agg, slider, row - 1),
                                    suffix_at(agg, slider, row)));
    }
    slider->middle = slider->end;
    memset(slider->tail, 0, agg->state_bytes);
done:
    return st;
}

static void restart(const WindowAgg *agg, Slider *slider, uint32_t row)
{
    slider->begin = slider->middle = slider->end = row;
    memset(slider->tail, 0, agg->state_bytes);
}

/* Adds rows [range) to the state `into`; `only`: they are all that goes there. (A copy of the tail
   shares its buffers, so nothing may be added to it.) */
static Status slide(Run *run, WindowAgg *agg, Slider *slider, RowRange range, void *into, bool only)
{
    Status st = OK;
    const AggInfo *info = agg->item->agg;

    /* What keeps all its input cannot be put together cheaply: it begins anew. */
    if (range.begin >= slider->end || (info->ordered && range.begin > slider->middle))
        restart(agg, slider, range.begin);
    TRY(add_rows(agg, slider->end, range.end, slider->tail));
    slider->begin = range.begin;
    slider->end = range.end;
    if (range.begin > slider->middle)
        TRY(renew_suffixes(run, agg, slider));
    if (only && range.begin == slider->middle) {
        memcpy(into, slider->tail, agg->state_bytes);
        goto done;
    }
    if (range.begin < slider->middle)
        TRY(info->combine(&agg->call, into, suffix_at(agg, slider, range.begin)));
    TRY(info->combine(&agg->call, into, slider->tail));
done:
    return st;
}

static Status frame_state(Run *run, WindowAgg *agg, const Frame *frame, uint32_t i, uint32_t row,
                          void *into)
{
    Status st = OK;
    RowRange ranges[3];
    uint32_t count = frame_ranges(frame, i, row, ranges);

    memset(into, 0, agg->state_bytes);
    for (uint32_t k = 0; k < count; k++) {
        bool is_row = frame->plan->exclude == AST_EXCLUDE_TIES && ranges[k].begin == row &&
                      ranges[k].end == row + 1;
        bool is_front = ranges[k].end <= row + 1 || frame->plan->exclude == AST_EXCLUDE_NONE;
        if (is_row)
            TRY(add_rows(agg, row, row + 1, into));
        else
            TRY(slide(run, agg, is_front ? &agg->front : &agg->back, ranges[k], into, count == 1));
    }
done:
    return st;
}

// --- a batch -----------------------------------------------------------------------------------

static bool same_frame(const Frame *frame, uint32_t i)
{
    return frame->plan->exclude == AST_EXCLUDE_NONE && frame->begin[i] == frame->begin[i - 1] &&
           frame->end[i] == frame->end[i - 1];
}

Status window_agg_batch(Run *run, WindowAgg *agg, const Frame *frame, uint32_t first, uint32_t rows,
                        Vector *out)
{
    Status st = OK;
    uint32_t count = 0;
    AggCall finish = agg->call;
    Vector distinct;

    for (uint32_t i = 0; i < rows; i++) {
        if (agg->item->agg->ordered) /* each row may collect its whole frame again */
            TRY(ctx_check_cancel(agg->call.ctx));
        if (i == 0 || !same_frame(frame, i))
            TRY(frame_state(run, agg, frame, i, first + i, agg->pointers[count++]));
        agg->state_at[i] = count - 1;
    }
    finish.scope = run->worker->batch;
    vector_init_flat(&distinct, finish.scope, agg->item->expr->type, count);
    TRY(agg->item->agg->finish(&finish, agg->pointers, count, &distinct));
    if (count == rows)
        *out = distinct;
    else
        vector_slice(out, finish.scope, &distinct, agg->state_at, rows);
done:
    return st;
}
