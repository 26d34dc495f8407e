// SPDX-License-Identifier: Apache-2.0
//
// Frames: for each row of a batch its partition, its peers, and the rows its frame holds. Bounds
// only ever grow within a partition, so that each is found by going on from the last one.
#include "base/scratch.h"
#include "exec/window/window.h"

void frame_init(Frame *frame, Scope *scope, const WindowStage *stage, uint32_t at)
{
    uint32_t **arrays[] = {
        &frame->partition_begin, &frame->partition_end, &frame->peer_begin, &frame->peer_end,
        &frame->peer_at,         &frame->peer_number,   &frame->begin,      &frame->end};

    frame->plan = &stage->plan->window.frames[at];
    frame->offsets = stage->offsets[at];
    for (uint32_t i = 0; i < ARRAY_COUNT(arrays); i++)
        *arrays[i] = scope_new_scratch(scope, uint32_t, BATCH_ROWS_MAX);
}

static bool by_range(const WindowFrame *frame)
{
    return frame->mode == AST_FRAME_RANGE && (frame->start_offset || frame->end_offset);
}

Status frame_begin(Run *run, Frame *frame)
{
    Status st = OK;
    const WindowStage *stage = run->stage;

    frame->partitions = &run->partitions;
    frame->partition = frame->peer = frame->number = 0;
    frame->range_key = NULL;
    TRY(run_peers(run, frame->plan->order_count, &frame->peers));
    if (by_range(frame->plan))
        TRY(run_field(run, stage->key_fields[stage->plan->window.partition_count],
                      &frame->range_key));
done:
    return st;
}

// --- partitions and peers ----------------------------------------------------------------------

static void fill_partitions(Frame *frame, uint32_t first, uint32_t rows)
{
    const uint32_t *starts = frame->partitions->rows;
    uint32_t at = frame->partition;

    for (uint32_t i = 0; i < rows; i++) {
        at += first + i >= starts[at + 1];
        frame->partition_begin[i] = starts[at];
        frame->partition_end[i] = starts[at + 1];
    }
    frame->partition = at;
}

/* REQUIRES: the partitions are filled. */
static void fill_peers(Frame *frame, uint32_t first, uint32_t rows)
{
    const uint32_t *starts = frame->peers->rows;
    uint32_t at = frame->peer, number = frame->number;

    for (uint32_t i = 0; i < rows; i++) {
        bool next = first + i >= starts[at + 1];
        at += next;
        number = first + i == frame->partition_begin[i] ? 0 : number + next;
        frame->peer_begin[i] = starts[at];
        frame->peer_end[i] = starts[at + 1];
        frame->peer_at[i] = at;
        frame->peer_number[i] = number;
    }
    frame->peer = at;
    frame->number = number;
}

// --- ROWS and GROUPS ---------------------------------------------------------------------------

/* A bound's distance in rows or groups, signed; small enough to be added to a row. */
static int64_t distance_of(const Frame *frame, bool is_end)
{
    AstFrameBound bound = is_end ? frame->plan->end : frame->plan->start;
    int64_t distance = MIN(frame->offsets[is_end].int64, INT64_MAX / 4);

    return bound == AST_BOUND_OFFSET_PRECEDING ? -distance : distance;
}

static uint32_t rows_bound(const Frame *frame, uint32_t i, uint32_t row, int64_t distance)
{
    int64_t begin = frame->partition_begin[i], end = frame->partition_end[i];

    if (distance < begin - row)
        return (uint32_t)begin;
    return distance > end - row ? (uint32_t)end : (uint32_t)(row + distance);
}

/* The first row of the peers `distance` further. */
static uint32_t groups_bound(const Frame *frame, uint32_t i, int64_t distance)
{
    int64_t left = (int64_t)frame->peers->count - frame->peer_at[i];

    if (distance < -(int64_t)frame->peer_number[i])
        return frame->partition_begin[i];
    return MIN(frame->peers->rows[frame->peer_at[i] + MIN(distance, left)],
               frame->partition_end[i]);
}

/* All bounds but RANGE with an offset. */
static void fill_bound(Frame *frame, uint32_t first, uint32_t rows, bool is_end)
{
    AstFrameBound bound = is_end ? frame->plan->end : frame->plan->start;
    uint32_t *out = is_end ? frame->end : frame->begin;
    const uint32_t *peers = is_end ? frame->peer_end : frame->peer_begin;
    bool by_rows = frame->plan->mode == AST_FRAME_ROWS;
    int64_t distance;

    switch (bound) {
    case AST_BOUND_UNBOUNDED_PRECEDING:
        memcpy(out, frame->partition_begin, rows * sizeof *out);
        return;
    case AST_BOUND_UNBOUNDED_FOLLOWING:
        memcpy(out, frame->partition_end, rows * sizeof *out);
        return;
    case AST_BOUND_CURRENT_ROW:
        for (uint32_t i = 0; i < rows; i++)
            out[i] = by_rows ? first + i + is_end : peers[i];
        return;
    default: break;
    }
    distance = distance_of(frame, is_end) + is_end;
    for (uint32_t i = 0; i < rows; i++)
        out[i] =
            by_rows ? rows_bound(frame, i, first + i, distance) : groups_bound(frame, i, distance);
}

// --- RANGE with offsets ------------------------------------------------------------------------

/* NULLs stand at one end of a partition and are nobody's neighbours but each other's. */
static void enter_partition(Frame *frame, uint32_t i)
{
    const uint32_t *starts = frame->peers->rows;
    uint32_t begin = frame->partition_begin[i], end = frame->partition_end[i];
    uint32_t last = end;

    if (vector_is_null(frame->range_key, begin))
        begin = starts[frame->peer_at[i] + 1];
    while (last > begin && vector_is_null(frame->range_key, last - 1))
        last--;
    frame->valued_end = last;
    frame->found[0] = frame->found[1] = begin;
}

static Status range_bound(Run *run, Frame *frame, uint32_t i, uint32_t row, bool is_end)
{
    Status st = OK;
    const WindowPlan *plan = &run->stage->plan->window;
    AstFrameBound bound = is_end ? frame->plan->end : frame->plan->start;
    uint32_t *out = is_end ? &frame->end[i] : &frame->begin[i];
    RangeSearch search = {.keys = frame->range_key,
                          .offset = &frame->offsets[is_end],
                          .descending = plan->keys[plan->partition_count].descending,
                          .preceding = bound == AST_BOUND_OFFSET_PRECEDING,
                          .after = is_end};

    if (bound != AST_BOUND_OFFSET_PRECEDING && bound != AST_BOUND_OFFSET_FOLLOWING)
        goto done;
    *out = is_end ? frame->peer_end[i] : frame->peer_begin[i];
    if (vector_is_null(frame->range_key, row))
        goto done;
    RowRange within = {frame->found[is_end], frame->valued_end};
    TRY(range_search(run, &search, row, within, out));
    frame->found[is_end] = *out;
done:
    return st;
}

static Status fill_ranges(Run *run, Frame *frame, uint32_t first, uint32_t rows)
{
    Status st = OK;

    for (uint32_t i = 0; i < rows; i++) {
        if (first + i == frame->partition_begin[i])
            enter_partition(frame, i);
        TRY(range_bound(run, frame, i, first + i, false));
        TRY(range_bound(run, frame, i, first + i, true));
    }
done:
    return st;
}

// --- a batch -----------------------------------------------------------------------------------

Status frame_batch(Run *run, Frame *frame, uint32_t first, uint32_t rows)
{
    Status st = OK;
    bool range = frame->range_key != NULL;

    fill_partitions(frame, first, rows);
    fill_peers(frame, first, rows);
    if (!range || frame->plan->start_offset == NULL)
        fill_bound(frame, first, rows, false);
    if (!range || frame->plan->end_offset == NULL)
        fill_bound(frame, first, rows, true);
    if (range)
        TRY(fill_ranges(run, frame, first, rows));
    for (uint32_t i = 0; i < rows; i++)
        frame->end[i] = MAX(frame->end[i], frame->begin[i]);
done:
    return st;
}

static uint32_t add_range(RowRange *out, uint32_t count, uint32_t begin, uint32_t end)
{
    out[count] = (RowRange){begin, end};
    return count + (begin < end);
}

uint32_t frame_ranges(const Frame *frame, uint32_t i, uint32_t row, RowRange out[3])
{
    uint32_t begin = frame->begin[i], end = frame->end[i], count = 0;
    AstFrameExclude exclude = frame->plan->exclude;
    bool only_row = exclude == AST_EXCLUDE_CURRENT_ROW;
    uint32_t hole_begin = only_row ? row : frame->peer_begin[i];
    uint32_t hole_end = only_row ? row + 1 : frame->peer_end[i];

    if (exclude == AST_EXCLUDE_NONE)
        return add_range(out, 0, begin, end);
    count = add_range(out, count, begin, MIN(end, hole_begin));
    if (exclude == AST_EXCLUDE_TIES && row >= begin && row < end)
        count = add_range(out, count, row, row + 1);
    return add_range(out, count, MAX(begin, hole_end), end);
}
