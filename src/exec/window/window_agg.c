// SPDX-License-Identifier: Apache-2.0
//
// Aggregates over frames. The bounds of a frame only grow within a partition, so a Slider follows
// them: rows enter at the end, into one state; rows leave at the front, where the states of all
// suffixes are at hand. When these are used up they are made anew of what has entered since. So
// each row is added at most twice, whatever the frame's size, and no aggregate needs an inverse.
#include "base/scratch.h"
#include "exec/window/window.h"
#include "func/analytics/sketch.h"

#define LEAVES           256
#define LEAVES_ADDED_MAX 4 /* more rows are added faster by one call */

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
    const uint32_t *rows; /* that pass FILTER; NULL without one */
    const uint32_t *rank; /* how many rows before this one pass */
    uint32_t *indexes;    /* for a view of the arguments */
    /* The states of single rows, if combining one is the same as adding the row; else NULL. */
    uint8_t *leaves;
    RowRange leaf_rows;
    Slider front, back; /* before and behind what EXCLUDE takes out */
    uint8_t *states;    /* of a batch: one for each distinct frame */
    void **pointers;
    uint32_t *state_at; /* by row */
    DistinctRows distinct;
};

static bool combines_exactly(const WindowItem *item)
{
    KnownAgg known = item->agg->known;

    if (item->expr->args_count && phys_has_payload(type_phys(item->arg_types[0])))
        return false;
    return item->agg->state_kind != AGG_STATE_OWN || known == AGG_COUNT || known == AGG_MIN ||
           known == AGG_MAX;
}

WindowAgg *window_agg_new(Worker *worker, const WindowItem *item, const WindowFrame *frame)
{
    WindowAgg *agg = scope_new(worker->scope, WindowAgg);

    agg->item = item;
    agg->state_bytes = (uint32_t)align_up(item->agg->state_bytes(item->arg_types), 16);
    agg->states = scope_alloc(worker->scope, (size_t)agg->state_bytes * BATCH_ROWS_MAX);
    agg->pointers = scope_new_scratch(worker->scope, void *, BATCH_ROWS_MAX);
    agg->state_at = scope_new_scratch(worker->scope, uint32_t, BATCH_ROWS_MAX);
    agg->indexes = scope_new_scratch(worker->scope, uint32_t, BATCH_ROWS_MAX);
    /* With EXCLUDE, rows enter at several places that may be far apart. */
    if (combines_exactly(item) && frame->exclude == AST_EXCLUDE_NONE)
        agg->leaves = scope_alloc_scratch(worker->scope, (size_t)agg->state_bytes * LEAVES);
    agg->front.tail = scope_alloc(worker->scope, agg->state_bytes);
    agg->back.tail = scope_alloc(worker->scope, agg->state_bytes);
    for (uint32_t i = 0; i < BATCH_ROWS_MAX; i++)
        agg->pointers[i] = agg->states + (size_t)i * agg->state_bytes;
    return agg;
}

void window_agg_begin(Run *run, WindowAgg *agg)
{
    const WindowItem *item = agg->item;

    agg->call = (AggCall){.states_are_copied = true,
                          .ctx = run->worker->ctx,
                          .scope = run->scope,
                          .agg = item->agg,
                          .arg_types = item->arg_types,
                          .result_type = item->expr->type,
                          .io = run->worker->query->env->io};
    if (agg_is_sketch(item->agg))
        agg->call.scope = scope_open(run->scope, "sketch");
    agg->front = (Slider){.tail = agg->front.tail};
    agg->back = (Slider){.tail = agg->back.tail};
    for (uint32_t i = 0; i < item->expr->args_count; i++)
        agg->args[i] = run_operand(run, run->scope, &item->args[i]);
    agg->leaf_rows = (RowRange){0};
    agg->distinct = (DistinctRows){.item = item};
    if (item->filtered) {
        agg->rows = run->passed[item->number];
        agg->rank = agg->rows + run->capacity + 1;
    }
}

static bool keeps_all_input(const AggInfo *info)
{
    return info->ordered || info->keeps_input || agg_is_sketch(info);
}

bool window_agg_can_seek(const WindowStage *stage, const WindowItem *item)
{
    const WindowFrame *frame = &stage->plan->window.frames[item->frame];
    bool only_grows =
        frame->start == AST_BOUND_UNBOUNDED_PRECEDING && frame->exclude == AST_EXCLUDE_NONE;

    return !keeps_all_input(item->agg) && !item->agg->is_routine && !item->expr->agg.distinct &&
           (only_grows || frame->end != AST_BOUND_UNBOUNDED_FOLLOWING);
}

// --- adding rows -------------------------------------------------------------------------------

/* States are multiples of 16 bytes, and mostly no more than that. */
static inline void copy_state(const WindowAgg *agg, void *to, const void *from)
{
    memcpy(to, from, 16);
    if (agg->state_bytes > 16)
        memcpy(to, from, agg->state_bytes);
}

static inline void clear_state(const WindowAgg *agg, void *state)
{
    memset(state, 0, 16);
    if (agg->state_bytes > 16)
        memset(state, 0, agg->state_bytes);
}

static inline uint32_t passing_before(const WindowAgg *agg, uint32_t row)
{
    return agg->rank ? agg->rank[row] : row;
}

/* The arguments of `count` passing rows, from the one with number `from` among those that pass. */
static void show_rows(const WindowAgg *agg, uint32_t from, uint32_t count, Vector *views,
                      const Vector **args)
{
    for (uint32_t i = 0; i < agg->item->expr->args_count; i++) {
        Vector *view = &views[i];

        *view = *agg->args[i];
        args[i] = view;
        if (view->form != VECTOR_FLAT)
            continue;
        if (agg->rows == NULL && view->validity == NULL) {
            view->values = (char *)view->values + (size_t)from * phys_size[view->phys];
            continue;
        }
        for (uint32_t k = 0; agg->rows == NULL && k < count; k++)
            agg->indexes[k] = from + k;
        view->form = VECTOR_DICT;
        view->indexes = agg->rows ? agg->rows + from : agg->indexes;
    }
}

/* Sets the own states of rows [begin, end), which lie one behind the other. */
static Status fill_leaves(WindowAgg *agg, uint8_t *leaves, uint32_t begin, uint32_t end)
{
    Status st = OK;
    Vector views[WINDOW_ARGS_MAX];
    const Vector *args[WINDOW_ARGS_MAX];
    void *states[BATCH_ROWS_MAX];
    uint32_t from = passing_before(agg, begin), to = passing_before(agg, end);

    memset(leaves, 0, (size_t)(end - begin) * agg->state_bytes);
    while (from < to) {
        uint32_t count = MIN(to - from, BATCH_ROWS_MAX);
        TRY(ctx_check_cancel(agg->call.ctx));
        show_rows(agg, from, count, views, args);
        for (uint32_t i = 0; i < count; i++) {
            uint32_t row = agg->rows ? agg->rows[from + i] : from + i;

            states[i] = leaves + (size_t)(row - begin) * agg->state_bytes;
        }
        TRY(agg->item->agg->update(&agg->call, args, count, states));
        from += count;
    }
done:
    return st;
}

static Status update_state(WindowAgg *agg, uint32_t begin, uint32_t end, void *state)
{
    Status st = OK;
    Vector views[WINDOW_ARGS_MAX];
    const Vector *args[WINDOW_ARGS_MAX];
    const AggInfo *info = agg->item->agg;
    uint32_t from = passing_before(agg, begin), to = passing_before(agg, end);

    for (uint32_t count; from < to; from += count) {
        count = info->update_one ? MIN(to - from, BATCH_ROWS_MAX) : 1;
        show_rows(agg, from, count, views, args);
        TRY(info->update_one ? info->update_one(&agg->call, args, count, state)
                             : info->update(&agg->call, args, 1, &state));
        if (from + count < to)
            TRY(ctx_check_cancel(agg->call.ctx));
    }
done:
    return st;
}

/* Adds rows [begin, end) to one state. A frame mostly gains one row at a time, and a call of the
   aggregate's kernel for one row costs several times as much as combining two states. */
static inline Status add_rows(const Run *run, WindowAgg *agg, uint32_t begin, uint32_t end,
                              void *state)
{
    Status st = OK;
    RowRange *held = &agg->leaf_rows;

    if (agg->leaves == NULL || end - begin > LEAVES_ADDED_MAX)
        return update_state(agg, begin, end, state);
    for (uint32_t row = begin; row < end; row++) {
        if (row < held->begin || row >= held->end) {
            *held = (RowRange){row, row + MIN(run->rows_count - row, LEAVES)};
            TRY(fill_leaves(agg, agg->leaves, held->begin, held->end));
        }
        TRY(agg->item->agg->combine(&agg->call, state,
                                    agg->leaves + (size_t)(row - held->begin) * agg->state_bytes));
    }
done:
    return st;
}

// --- sliding -----------------------------------------------------------------------------------

static uint8_t *suffix_at(const WindowAgg *agg, const Slider *slider, uint32_t row)
{
    return slider->suffixes + (size_t)(row - slider->suffix_first) * agg->state_bytes;
}

/* Makes suffixes of all rows in the slider. */
static Status renew_suffixes(Run *run, WindowAgg *agg, Slider *slider)
{
    Status st = OK;
    uint32_t count = slider->end - slider->begin;
    void *memory;

    if (count > slider->capacity) {
        slider->capacity = MAX(count, 2 * slider->capacity);
        TRY(scope_alloc_data(agg->call.ctx, run->scope, (size_t)slider->capacity * agg->state_bytes,
                             &memory));
        slider->suffixes = memory;
    }
    slider->suffix_first = slider->begin;
    TRY(fill_leaves(agg, slider->suffixes, slider->begin, slider->end));
    for (uint32_t row = slider->end - 1; row > slider->begin; row--) {
        if (row % BATCH_ROWS_MAX == 0)
            TRY(ctx_check_cancel(agg->call.ctx));
        TRY(agg->item->agg->combine(&agg->call, suffix_at(agg, slider, row - 1),
                                    suffix_at(agg, slider, row)));
    }
    slider->middle = slider->end;
    clear_state(agg, slider->tail);
done:
    return st;
}

static void restart(const WindowAgg *agg, Slider *slider, uint32_t row)
{
    slider->begin = slider->middle = slider->end = row;
    clear_state(agg, slider->tail);
}

/* How a floating-point sum is rounded depends on where the suffixes were renewed. A small frame
   begins anew with each slice, so that this does not depend on which worker had the one before. A
   large frame goes on, as it would cost more to fill again than the slice does. */
void window_agg_seek(WindowAgg *agg)
{
    if (agg->front.end - agg->front.begin < WINDOW_SLICE_ROWS)
        restart(agg, &agg->front, 0);
    if (agg->back.end - agg->back.begin < WINDOW_SLICE_ROWS)
        restart(agg, &agg->back, 0);
}

/* Adds rows [range) to the state `into`; `only`: they are all that goes there. (A copy of the tail
   shares its buffers, so nothing may be added to it.) */
static ALWAYS_INLINE Status slide(Run *run, WindowAgg *agg, Slider *slider, RowRange range,
                                  void *into, bool only)
{
    Status st = OK;
    const AggInfo *info = agg->item->agg;

    /* What keeps all its input cannot be put together cheaply: it begins anew. */
    if (range.begin >= slider->end || (keeps_all_input(info) && range.begin > slider->middle))
        restart(agg, slider, range.begin);
    TRY(add_rows(run, agg, slider->end, range.end, slider->tail));
    slider->begin = range.begin;
    slider->end = range.end;
    if (range.begin > slider->middle)
        TRY(renew_suffixes(run, agg, slider));
    if (only && range.begin == slider->middle) {
        copy_state(agg, into, slider->tail);
        goto done;
    }
    if (only && agg->leaves)
        copy_state(agg, into, suffix_at(agg, slider, range.begin));
    else if (range.begin < slider->middle)
        TRY(info->combine(&agg->call, into, suffix_at(agg, slider, range.begin)));
    TRY(info->combine(&agg->call, into, slider->tail));
done:
    return st;
}

static Status frame_state(Run *run, WindowAgg *agg, const Frame *frame, uint32_t i, uint32_t row,
                          void *into)
{
    Status st = OK;
    RowRange ranges[3], whole = {frame->begin[i], frame->end[i]};

    clear_state(agg, into);
    if (frame->plan->exclude == AST_EXCLUDE_NONE)
        return whole.begin < whole.end ? slide(run, agg, &agg->front, whole, into, true) : OK;
    uint32_t count = frame_ranges(frame, i, row, ranges);
    for (uint32_t k = 0; k < count; k++) {
        bool is_row = frame->plan->exclude == AST_EXCLUDE_TIES && ranges[k].begin == row &&
                      ranges[k].end == row + 1;
        bool is_front = ranges[k].end <= row + 1;
        if (is_row)
            TRY(add_rows(run, agg, row, row + 1, into));
        else
            TRY(slide(run, agg, is_front ? &agg->front : &agg->back, ranges[k], into, count == 1));
    }
done:
    return st;
}

// --- DISTINCT ----------------------------------------------------------------------------------

static Status add_distinct_rows(WindowAgg *agg, AggCall *call, RowRange range, void *state)
{
    Status st = OK;
    Vector views[WINDOW_ARGS_MAX];
    const Vector *args[WINDOW_ARGS_MAX];
    void *states[BATCH_ROWS_MAX];

    for (uint32_t begin = range.begin, end; begin < range.end; begin = end) {
        end = begin + MIN(range.end - begin, BATCH_ROWS_MAX);
        uint32_t count = distinct_add(&agg->distinct, (RowRange){begin, end}, agg->indexes);

        TRY(ctx_check_cancel(call->ctx));
        for (uint32_t i = 0; i < agg->item->expr->args_count; i++) {
            views[i] = *agg->args[i];
            args[i] = &views[i];
            if (views[i].form == VECTOR_FLAT) {
                views[i].form = VECTOR_DICT;
                views[i].indexes = agg->indexes;
            }
        }
        for (uint32_t i = 0; i < count; i++)
            states[i] = state;
        if (count > 0)
            TRY(agg->item->agg->update(call, args, count, states));
    }
done:
    return st;
}

/* A frame that only grows keeps one state for its partition. Any other is computed by itself, in
   memory that ends with the batch. */
static Status distinct_state(Run *run, WindowAgg *agg, const Frame *frame, uint32_t i, uint32_t row,
                             void *into)
{
    Status st = OK;
    DistinctRows *rows = &agg->distinct;
    RowRange ranges[3];
    uint32_t count = frame_ranges(frame, i, row, ranges);

    clear_state(agg, into);
    if (frame->plan->start != AST_BOUND_UNBOUNDED_PRECEDING ||
        frame->plan->exclude != AST_EXCLUDE_NONE) {
        AggCall call = agg->call;

        call.scope = run->worker->batch;
        rows->epoch++;
        for (uint32_t k = 0; k < count; k++)
            TRY(add_distinct_rows(agg, &call, ranges[k], into));
    } else if (count > 0) {
        if (rows->epoch == 0 || rows->held.begin != ranges[0].begin) {
            rows->epoch++;
            rows->held = (RowRange){ranges[0].begin, ranges[0].begin};
            clear_state(agg, agg->front.tail);
        }
        TRY(add_distinct_rows(agg, &agg->call, (RowRange){rows->held.end, ranges[0].end},
                              agg->front.tail));
        rows->held.end = ranges[0].end;
        copy_state(agg, into, agg->front.tail);
    }
done:
    return st;
}

static void count_distinct(Run *run, WindowAgg *agg, const Frame *frame, uint32_t rows, Vector *out)
{
    vector_init_flat(out, run->worker->batch, agg->item->expr->type, rows);
    for (uint32_t i = 0; i < rows; i++)
        vector_flat(out, int64_t)[i] =
            distinct_count(&agg->distinct, (RowRange){frame->begin[i], frame->end[i]});
}

// --- a batch -----------------------------------------------------------------------------------

static bool same_frame(const Frame *frame, uint32_t i)
{
    return frame->plan->exclude == AST_EXCLUDE_NONE && frame->begin[i] == frame->begin[i - 1] &&
           frame->end[i] == frame->end[i - 1];
}

/* A sketch changes in place, so each frame's result is computed before the next frame's rows are
   added. A frame that does not extend the last one begins anew, in the same memory. */
static Status finish_each_frame(Run *run, WindowAgg *agg, const Frame *frame, RowRange rows,
                                Vector *out)
{
    Status st = OK;
    AggCall finish = agg->call;
    uint32_t count = rows.end - rows.begin;
    bool has_distinct = agg->item->expr->agg.distinct;
    Vector one;

    finish.scope = run->worker->batch;
    vector_init_flat(out, finish.scope, finish.result_type, count);
    vector_init_flat(&one, finish.scope, finish.result_type, 1);
    for (uint32_t i = 0; i < count; i++) {
        size_t size = phys_size[out->phys];

        if (i == 0 || !same_frame(frame, i)) {
            one.validity = NULL;
            if (!has_distinct &&
                (frame->plan->exclude != AST_EXCLUDE_NONE || frame->begin[i] != agg->front.begin)) {
                restart(agg, &agg->front, 0);
                restart(agg, &agg->back, 0);
                scope_reset(agg->call.scope);
            }
            TRY((has_distinct ? distinct_state : frame_state)(run, agg, frame, i, rows.begin + i,
                                                              agg->pointers[0]));
            TRY(agg->item->agg->finish(&finish, agg->pointers, 1, &one));
        }
        if (vector_is_null(&one, 0))
            bitmap_clear(vector_make_validity(out, finish.scope, count), i);
        else
            memcpy((char *)out->values + i * size, one.values, size);
    }
done:
    return st;
}

Status window_agg_batch(Run *run, WindowAgg *agg, const Frame *frame, uint32_t first, uint32_t rows,
                        Vector *out)
{
    Status st = OK;
    uint32_t count = 0;
    AggCall finish = agg->call;
    Vector distinct;
    bool has_distinct = agg->item->expr->agg.distinct;

    if (has_distinct)
        TRY(distinct_prepare(run, &agg->distinct));
    if (has_distinct && agg->item->agg->known == AGG_COUNT &&
        frame->plan->exclude == AST_EXCLUDE_NONE) {
        count_distinct(run, agg, frame, rows, out);
        return OK;
    }
    if (agg_is_sketch(agg->item->agg))
        return finish_each_frame(run, agg, frame, (RowRange){first, first + rows}, out);
    for (uint32_t i = 0; i < rows; i++) {
        if (keeps_all_input(agg->item->agg)) /* each row may collect its whole frame again */
            TRY(ctx_check_cancel(agg->call.ctx));
        if (i == 0 || !same_frame(frame, i))
            TRY((has_distinct ? distinct_state : frame_state)(run, agg, frame, i, first + i,
                                                              agg->pointers[count++]));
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
