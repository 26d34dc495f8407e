// SPDX-License-Identifier: Apache-2.0
//
// Functions that exist over windows only. Ranks follow from the bounds of partitions and peers;
// the others name a row for each row, whose value is then copied.
#include "exec/window/window.h"

// --- ranks -------------------------------------------------------------------------------------

static void fill_ranks(WindowKind kind, const Frame *f, uint32_t first, uint32_t rows, Vector *out)
{
    int64_t *to = out->values;
    double *real = out->values;

    for (uint32_t i = 0; i < rows; i++) {
        uint32_t begin = f->partition_begin[i], size = f->partition_end[i] - begin;
        switch (kind) {
        case WINDOW_ROW_NUMBER: to[i] = (int64_t)first + i - begin + 1; break;
        case WINDOW_RANK: to[i] = (int64_t)f->peer_begin[i] - begin + 1; break;
        case WINDOW_DENSE_RANK: to[i] = (int64_t)f->peer_number[i] + 1; break;
        case WINDOW_PERCENT_RANK:
            real[i] = size > 1 ? (double)(f->peer_begin[i] - begin) / (double)(size - 1) : 0;
            break;
        default: real[i] = (double)(f->peer_end[i] - begin) / (double)size; break;
        }
    }
}

/* The number of buckets is that of the partition's first row. */
static Status fill_ntile(Run *run, const WindowItem *item, const Frame *f, uint32_t first,
                         uint32_t rows, Vector *out)
{
    Status st = OK;
    const Vector *buckets;

    buckets = run_operand(run, run->worker->batch, &item->args[0]);
    for (uint32_t i = 0; i < rows; i++) {
        uint32_t begin = f->partition_begin[i], size = f->partition_end[i] - begin;
        uint32_t row = first + i - begin;
        if (vector_is_null(buckets, begin)) {
            bitmap_clear(vector_make_validity(out, run->worker->batch, rows), i);
            continue;
        }
        int32_t count = vector_at(buckets, int32_t, begin);
        if (count <= 0)
            FAIL(run->worker->ctx, E_INVALID_ARGUMENT_FOR_NTILE,
                 "argument of ntile must be greater than zero");
        uint32_t small = size / (uint32_t)count, larger = size % (uint32_t)count;
        uint32_t in_larger = larger * (small + 1);
        uint32_t bucket =
            row < in_larger ? row / (small + 1) : larger + (row - in_larger) / MAX(small, 1);
        vector_flat(out, int32_t)[i] = (int32_t)bucket + 1;
    }
done:
    return st;
}

// --- values of other rows ----------------------------------------------------------------------

#define PICK(T)                                                                         \
    for (uint32_t i = 0; i < rows; i++) {                                               \
        uint32_t row = at[i] == NO_ROW ? 0 : at[i];                                     \
        memcpy((T *)out->values + i, (const T *)from->values + vector_index(from, row), \
               sizeof(T));                                                              \
    }

typedef struct Bytes32 {
    uint64_t words[4];
} Bytes32;

/* The values of rows at[0..rows); NO_ROW gives NULL. */
static void pick_rows(Scope *scope, const Vector *from, const uint32_t *at, uint32_t rows,
                      Vector *out)
{
    switch (phys_size[from->phys]) {
    case 1: PICK(uint8_t) break;
    case 2: PICK(uint16_t) break;
    case 4: PICK(uint32_t) break;
    case 8: PICK(uint64_t) break;
    case 16: PICK(uint128_t) break;
    default: PICK(Bytes32) break;
    }
    for (uint32_t i = 0; i < rows; i++) {
        if (at[i] == NO_ROW || vector_is_null(from, at[i]))
            bitmap_clear(vector_make_validity(out, scope, rows), i);
    }
}

/* The rows that a call chooses among: all, or with IGNORE NULLS those that have a value. They are
   numbered through the run. */
typedef struct Choices {
    const uint32_t *rows, *before; /* see run_filter; NULL: all rows */
} Choices;

static Choices choices_of(const Run *run, const WindowItem *item)
{
    const uint32_t *rows = item->filtered ? run->passed[item->number] : NULL;

    return (Choices){rows, rows ? rows + run->capacity + 1 : NULL};
}

static inline uint32_t choices_before(Choices choices, uint32_t row)
{
    return choices.rows ? choices.before[row] : row;
}

static inline uint32_t chosen_row(Choices choices, uint32_t number)
{
    return choices.rows ? choices.rows[number] : number;
}

/* The row that is so many choices behind `row`, or before it; NO_ROW outside the partition. */
static inline uint32_t shifted_row(Choices choices, uint32_t row, int64_t shift, RowRange partition)
{
    if (shift == 0)
        return row;
    int64_t number = shift < 0 ? choices_before(choices, row) + shift
                               : choices_before(choices, row + 1) + shift - 1;

    if (number < choices_before(choices, partition.begin) ||
        number >= choices_before(choices, partition.end))
        return NO_ROW;
    return chosen_row(choices, (uint32_t)number);
}

/* lag and lead: beyond the partition stands the default, of the current row. */
static void fill_shifted(Run *run, const WindowItem *item, const Frame *f, uint32_t first,
                         uint32_t rows, Vector *out)
{
    const Vector *values, *offsets = NULL, *defaults;
    uint32_t at[BATCH_ROWS_MAX], beyond[BATCH_ROWS_MAX], beyond_count = 0;
    bool back = item->expr->window->kind == WINDOW_LAG;
    Scope *scope = run->worker->batch;
    Choices choices = choices_of(run, item);

    values = run_operand(run, run->worker->batch, &item->args[0]);
    if (item->expr->args_count > 1)
        offsets = run_operand(run, run->worker->batch, &item->args[1]);
    for (uint32_t i = 0; i < rows; i++) {
        uint32_t row = first + i;
        bool unknown = offsets && vector_is_null(offsets, row);
        int64_t offset = offsets && !unknown ? vector_at(offsets, int32_t, row) : 1;
        RowRange partition = {f->partition_begin[i], f->partition_end[i]};
        at[i] = unknown ? NO_ROW : shifted_row(choices, row, back ? -offset : offset, partition);
        beyond[beyond_count] = i;
        beyond_count += at[i] == NO_ROW && !unknown;
    }
    pick_rows(scope, values, at, rows, out);
    if (item->expr->args_count < 3 || beyond_count == 0)
        return;
    defaults = run_operand(run, run->worker->batch, &item->args[2]);
    uint64_t *validity = vector_make_validity(out, scope, rows);
    size_t width = phys_size[out->phys];
    for (uint32_t i = 0; i < beyond_count; i++) {
        uint32_t to = beyond[i], row = first + to;
        if (vector_is_null(defaults, row))
            continue;
        bitmap_set(validity, to);
        memcpy((char *)out->values + to * width,
               (const char *)defaults->values + vector_index(defaults, row) * width, width);
    }
}

/* The frame's n-th row, from 0. */
static uint32_t nth_of_frame(Choices choices, const Frame *f, uint32_t i, uint32_t row, uint64_t n)
{
    RowRange ranges[3];
    uint32_t count = frame_ranges(f, i, row, ranges);

    for (uint32_t k = 0; k < count; k++) {
        uint32_t first = choices_before(choices, ranges[k].begin);
        uint32_t size = choices_before(choices, ranges[k].end) - first;
        if (n < size)
            return chosen_row(choices, first + (uint32_t)n);
        n -= size;
    }
    return NO_ROW;
}

static uint32_t last_of_frame(Choices choices, const Frame *f, uint32_t i, uint32_t row)
{
    RowRange ranges[3];

    for (uint32_t k = frame_ranges(f, i, row, ranges); k-- > 0;) {
        uint32_t end = choices_before(choices, ranges[k].end);
        if (end > choices_before(choices, ranges[k].begin))
            return chosen_row(choices, end - 1);
    }
    return NO_ROW;
}

static Status fill_nth(Run *run, const WindowItem *item, const Frame *f, uint32_t first,
                       uint32_t rows, Vector *out)
{
    Status st = OK;
    const Vector *values, *numbers = NULL;
    WindowKind kind = item->expr->window->kind;
    uint32_t at[BATCH_ROWS_MAX];
    Choices choices = choices_of(run, item);

    values = run_operand(run, run->worker->batch, &item->args[0]);
    if (kind == WINDOW_NTH_VALUE)
        numbers = run_operand(run, run->worker->batch, &item->args[1]);
    for (uint32_t i = 0; i < rows; i++) {
        uint32_t row = first + i;
        int32_t n = 1;
        at[i] = NO_ROW;
        if (kind == WINDOW_LAST_VALUE) {
            at[i] = last_of_frame(choices, f, i, row);
            continue;
        }
        if (numbers && vector_is_null(numbers, row))
            continue;
        if (numbers)
            n = vector_at(numbers, int32_t, row);
        if (n <= 0)
            FAIL(run->worker->ctx, E_INVALID_ARGUMENT_FOR_NTH_VALUE,
                 "argument of nth_value must be greater than zero");
        at[i] = nth_of_frame(choices, f, i, row, (uint64_t)n - 1);
    }
    pick_rows(run->worker->batch, values, at, rows, out);
done:
    return st;
}

Status window_value(Run *run, const WindowItem *item, const Frame *frame, uint32_t first,
                    uint32_t rows, Vector *out)
{
    WindowKind kind = item->expr->window->kind;

    vector_init_flat(out, run->worker->batch, item->expr->type, rows);
    switch (kind) {
    case WINDOW_NTILE: return fill_ntile(run, item, frame, first, rows, out);
    case WINDOW_LAG:
    case WINDOW_LEAD: fill_shifted(run, item, frame, first, rows, out); return OK;
    case WINDOW_FIRST_VALUE:
    case WINDOW_LAST_VALUE:
    case WINDOW_NTH_VALUE: return fill_nth(run, item, frame, first, rows, out);
    default: fill_ranks(kind, frame, first, rows, out); return OK;
    }
}
