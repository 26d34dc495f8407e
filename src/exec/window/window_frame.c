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
    frame->use = stage->frame_uses[at];
    frame->offsets = stage->offsets[at];
    for (uint32_t i = 0; i < ARRAY_COUNT(arrays); i++)
        *arrays[i] = scope_new_scratch(scope, uint32_t, BATCH_ROWS_MAX);
}

void frame_begin(const Run *run, Frame *frame)
{
    const WindowStage *stage = run->stage;

    frame->partitions = &run->partitions;
    frame->peers = frame->use.peers ? &run->peers[frame->plan->order_count] : NULL;
    frame->partition = frame->peer = frame->number = 0;
    frame->range_key = NULL;
    if (frame->use.bounds && frame_has_range_offset(frame->plan))
        frame->range_key = &run->fields[stage->key_fields[stage->plan->window.partition_count]];
}

/* A later time plus a month may be an earlier one, and so may a later time plus a day where clocks
   change. A bound then stays where an earlier row has put it, as in PostgreSQL. */
bool frame_can_seek(const WindowStage *stage, uint32_t at)
{
    const WindowPlan *plan = &stage->plan->window;
    const Expr *exprs[2] = {plan->frames[at].start_offset, plan->frames[at].end_offset};

    for (uint32_t i = 0; i < 2; i++) {
        const Datum *offset = &stage->offsets[at][i];

        if (exprs[i] == NULL || offset->type.oid != OID_INTERVAL)
            continue;
        bool has_zone = plan->keys[plan->partition_count].expr->type.oid == OID_TIMESTAMPTZ;
        if (offset->interval.months || (offset->interval.days && has_zone))
            return false;
    }
    return true;
}

/* The number of the partition, or of the peers, that the row belongs to. */
static uint32_t starts_find(const Starts *starts, uint32_t row)
{
    uint32_t low = 0, high = starts->count;

    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;

        if (starts->rows[middle] <= row)
            low = middle;
        else
            high = middle;
    }
    return low;
}

/* For RANGE with offsets. NULLs stand at one end of a partition and are nobody's neighbours but
   each other's. */
static void enter_partition(Frame *frame, uint32_t begin, uint32_t end)
{
    const Starts *peers = frame->peers;

    if (vector_is_null(frame->range_key, begin))
        begin = peers->rows[starts_find(peers, begin) + 1];
    if (end > begin && vector_is_null(frame->range_key, end - 1))
        end = peers->rows[starts_find(peers, end - 1)];
    frame->valued_end = end;
    frame->found[0] = frame->found[1] = begin;
}

void frame_extend(Frame *frame)
{
    if (frame->range_key == NULL)
        return;
    const uint32_t *partition = &frame->partitions->rows[frame->partition];
    uint32_t start = frame->found[0], end = frame->found[1];

    enter_partition(frame, partition[0], partition[1]);
    frame->found[0] = start;
    frame->found[1] = end;
}

void frame_seek(Frame *frame, uint32_t row)
{
    frame->partition = starts_find(frame->partitions, row);
    const uint32_t *partition = &frame->partitions->rows[frame->partition];

    if (frame->peers) {
        frame->peer = starts_find(frame->peers, row);
        frame->number = frame->peer - starts_find(frame->peers, partition[0]);
    }
    if (frame->range_key)
        enter_partition(frame, partition[0], partition[1]);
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
            enter_partition(frame, first + i, frame->partition_end[i]);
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
    if (frame->peers)
        fill_peers(frame, first, rows);
    if (!frame->use.bounds)
        return OK;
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

    if (exclude == AST_EXCLUDE_NONE)
        return add_range(out, 0, begin, end);
    uint32_t hole_begin = only_row ? row : frame->peer_begin[i];
    uint32_t hole_end = only_row ? row + 1 : frame->peer_end[i];
    count = add_range(out, count, begin, MIN(end, hole_begin));
    if (exclude == AST_EXCLUDE_TIES && row >= begin && row < end)
        count = add_range(out, count, row, row + 1);
    return add_range(out, count, MAX(begin, hole_end), end);
}
