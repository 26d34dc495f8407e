// SPDX-License-Identifier: Apache-2.0
//
// DISTINCT in window aggregates. A hash table over the run numbers the distinct arguments once, so
// that a frame's set of values is an array of marks. A count follows a sliding frame with a counter
// for each value. The other aggregates have no inverse, and start again when the frame's start
// moves.
#include "exec/window/window.h"
#include "types/compare.h"

static Status allocate(Run *run, DistinctRows *rows)
{
    Status st = OK;
    size_t slots_count = 2, bytes = (size_t)run->capacity * sizeof(uint32_t);
    void *memory;

    while (slots_count < (size_t)run->capacity + run->capacity / 2 + 1)
        slots_count *= 2;
    TRY(run_alloc(run, 2 * bytes + slots_count * sizeof(uint32_t), &memory));
    rows->value_of = memory;
    rows->seen = rows->value_of + run->capacity;
    rows->slots = rows->seen + run->capacity;
    rows->slots_mask = slots_count - 1;
done:
    return st;
}

static bool have_equal_arguments(const Vector *const *args, uint32_t count, uint32_t a, uint32_t b)
{
    for (uint32_t i = 0; i < count; i++) {
        if (!vector_equal(args[i], a, args[i], b))
            return false;
    }
    return true;
}

static void number_rows(DistinctRows *rows, const Vector *const *args, uint32_t count)
{
    uint32_t args_count = rows->item->expr->args_count, first = rows->known_count;
    uint32_t indexes[BATCH_ROWS_MAX];
    uint64_t hashes[BATCH_ROWS_MAX];

    for (uint32_t i = 0; i < count; i++)
        indexes[i] = first + i;
    for (uint32_t k = 0; k < args_count; k++) {
        Vector view = *args[k];

        if (view.form == VECTOR_FLAT) {
            view.form = VECTOR_DICT;
            view.indexes = indexes;
        }
        vector_hash(&view, count, hashes, k > 0);
    }
    for (uint32_t i = 0; i < count; i++) {
        uint64_t at = hashes[i] & rows->slots_mask;

        while (rows->slots[at] &&
               !have_equal_arguments(args, args_count, rows->slots[at] - 1, first + i))
            at = (at + 1) & rows->slots_mask;
        if (rows->slots[at] == 0)
            rows->slots[at] = first + i + 1;
        rows->value_of[first + i] = rows->slots[at] - 1;
    }
    rows->known_count += count;
}

/* Rows that FILTER drops, and NULLs of a count, have no value. */
static void drop_rows(const Run *run, DistinctRows *rows, const Vector *first_arg, RowRange range)
{
    const WindowItem *item = rows->item;
    const uint32_t *rank = item->filtered ? run->passed[item->number] + run->capacity + 1 : NULL;

    for (uint32_t row = range.begin; row < range.end; row++) {
        if ((rank && rank[row + 1] == rank[row]) ||
            (item->agg->known == AGG_COUNT && vector_is_null(first_arg, row)))
            rows->value_of[row] = NO_ROW;
    }
}

Status distinct_prepare(Run *run, DistinctRows *rows)
{
    Status st = OK;
    const Vector *args[WINDOW_ARGS_MAX] = {0};

    ASSERT(rows->item->expr->args_count > 0);
    if (rows->value_of == NULL)
        TRY(allocate(run, rows));
    for (uint32_t i = 0; i < rows->item->expr->args_count; i++)
        args[i] = run_operand(run, run->worker->batch, &rows->item->args[i]);
    while (rows->known_count < run->rows_count) {
        uint32_t first = rows->known_count;

        TRY(ctx_check_cancel(run->worker->ctx));
        number_rows(rows, args, MIN(run->rows_count - first, BATCH_ROWS_MAX));
        drop_rows(run, rows, args[0], (RowRange){first, rows->known_count});
    }
done:
    return st;
}

uint32_t distinct_add(DistinctRows *rows, RowRange range, uint32_t *out)
{
    uint32_t count = 0;

    for (uint32_t row = range.begin; row < range.end; row++) {
        uint32_t value = rows->value_of[row];

        if (value != NO_ROW && rows->seen[value] != rows->epoch) {
            rows->seen[value] = rows->epoch;
            out[count++] = row;
        }
    }
    return count;
}

int64_t distinct_count(DistinctRows *rows, RowRange frame)
{
    RowRange *held = &rows->held;

    if (frame.begin >= frame.end)
        return 0;
    for (; held->end < frame.end; held->end++) {
        uint32_t value = rows->value_of[held->end];

        rows->values_count += value != NO_ROW && rows->seen[value]++ == 0;
    }
    for (; held->begin < frame.begin; held->begin++) {
        uint32_t value = rows->value_of[held->begin];

        rows->values_count -= value != NO_ROW && --rows->seen[value] == 0;
    }
    return rows->values_count;
}
