// SPDX-License-Identifier: Apache-2.0
//
// Assignment to an element or a slice of an array of any dimension. Both fill a box of subscripts.
// As in PostgreSQL, only empty and one-dimensional arrays grow. See datum_kernel.h.
#include "func/datum_kernel.h"
#include "types/array_splice.h"

/* Keeps one stray subscript from taking gigabytes. */
#define GAP_ELEMENTS_MAX (1 << 22)

/* Inclusive bounds; INT32_MIN and INT32_MAX stand for the omitted bounds of a slice. */
typedef struct Box {
    int dimensions;
    int64_t from[ARRAY_DIMENSIONS_MAX], to[ARRAY_DIMENSIONS_MAX];
} Box;

static Status read_box(FuncCall *call, const Datum *arg, bool slice, const ArrayView *old, Box *out)
{
    Status st = OK;
    int step = slice ? 2 : 1, given = (int)(call->args_count - 2) / step;

    out->dimensions = MAX(given, old->dimensions);
    for (uint32_t k = 2; k < call->args_count; k++) {
        if (arg[k].is_null)
            FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED,
                 "array subscript in assignment must not be null");
    }
    if (given == 0 || given > (old->dimensions ? old->dimensions : ARRAY_DIMENSIONS_MAX) ||
        (!slice && given < old->dimensions))
        FAIL(call->ctx, E_ARRAY_SUBSCRIPT, "wrong number of array subscripts");
    for (int d = 0; d < out->dimensions; d++) {
        int64_t from = d < given ? arg[2 + step * d].int32 : INT32_MIN;
        int64_t to = d < given ? arg[1 + step * (d + 1)].int32 : INT32_MAX;
        if (slice && old->dimensions == 0 && (from == INT32_MIN || to == INT32_MAX))
            FAIL(call->ctx, E_ARRAY_SUBSCRIPT,
                 "array slice subscript must provide both boundaries");
        out->from[d] = slice && from == INT32_MIN ? old->lower[d] : from;
        out->to[d] = slice && to == INT32_MAX ? (int64_t)old->lower[d] + old->lengths[d] - 1 : to;
        if (out->to[d] < out->from[d])
            FAIL(call->ctx, E_ARRAY_SUBSCRIPT, "upper bound cannot be less than lower bound");
    }
done:
    return st;
}

static Status grown_shape(Ctx *ctx, const ArrayView *old, const Box *box, ArrayShape *out,
                          int64_t *count)
{
    Status st = OK;

    *count = 1;
    out->dimensions = box->dimensions;
    for (int d = 0; d < box->dimensions; d++) {
        int64_t lower = box->from[d], end = box->to[d] + 1;
        if (old->dimensions) {
            lower = MIN(lower, old->lower[d]);
            end = MAX(end, (int64_t)old->lower[d] + old->lengths[d]);
        }
        if (old->dimensions > 1 && end - lower != old->lengths[d])
            FAIL(ctx, E_ARRAY_SUBSCRIPT, "array subscript out of range");
        *count *= end - lower;
        if (*count > ARRAY_ELEMENTS_MAX || end > INT32_MAX)
            FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "array size exceeds the maximum allowed (%d)",
                 ARRAY_ELEMENTS_MAX);
        out->lower[d] = (int32_t)lower;
        out->lengths[d] = (int32_t)(end - lower);
    }
done:
    return st;
}

static int64_t box_length(const Box *box, int dimension)
{
    return box->to[dimension] - box->from[dimension] + 1;
}

/* The position in the array of the box's element number `at`. Both count row-major from 0. */
static int64_t box_position(const Box *box, const ArrayShape *shape, int64_t at)
{
    int64_t position = 0, stride = 1;

    for (int d = box->dimensions - 1; d >= 0; d--) {
        position += (box->from[d] - shape->lower[d] + at % box_length(box, d)) * stride;
        at /= box_length(box, d);
        stride *= shape->lengths[d];
    }
    return position;
}

/* Adds the positions from `from` up to `end` of the old array. Those outside it are NULLs. */
static void add_kept(ArrayRuns *runs, const ArrayView *old, int64_t from, int64_t end)
{
    int64_t first = MIN(MAX(from, 0), end), last = MAX(MIN(end, old->count), first);

    if (first > from)
        runs->data[runs->count++] = (ArrayRun){.count = (uint32_t)(first - from)};
    if (last > first)
        runs->data[runs->count++] = (ArrayRun){old, (uint32_t)first, (uint32_t)(last - first)};
    if (end > last)
        runs->data[runs->count++] = (ArrayRun){.count = (uint32_t)(end - last)};
}

/* Each line of the box along the last dimension is one run of the source. */
static Status assign(FuncCall *call, const Datum *arg, bool slice, const ArrayView *source,
                     Datum *out)
{
    Status st = OK;
    ArrayView old = {0};
    ArrayShape shape = {0};
    Box box = {0};
    int64_t count, filled = 1, next = 0;
    void *memory;

    if (!arg[0].is_null)
        array_view(datum_str(arg), &old);
    TRY(read_box(call, arg, slice, &old, &box));
    TRY(grown_shape(call->ctx, &old, &box, &shape, &count));
    if (count - old.count - source->count > GAP_ELEMENTS_MAX)
        FAIL(call->ctx, E_PROGRAM_LIMIT_EXCEEDED,
             "array assignment would add more than %d NULL elements", GAP_ELEMENTS_MAX);
    for (int d = 0; d < box.dimensions; d++)
        filled *= box_length(&box, d);
    if (filled > source->count)
        FAIL(call->ctx, E_ARRAY_SUBSCRIPT, "source array too small");
    int64_t line = box_length(&box, box.dimensions - 1);
    int64_t shift = old.dimensions ? (int64_t)shape.lower[0] - old.lower[0] : 0;

    /* Kept elements precede each line and follow the last, and one gap of NULLs may be added. */
    TRY(scope_alloc_data(call->ctx, call->scope,
                         (size_t)(2 * (filled / line) + 2) * sizeof(ArrayRun), &memory));
    TRY(ctx_charge(call->ctx, (uint64_t)count * sizeof(Datum)));
    ArrayRuns runs = {.data = memory};
    for (int64_t used = 0; used < filled; used += line) {
        int64_t position = box_position(&box, &shape, used);

        add_kept(&runs, &old, next + shift, position + shift);
        runs.data[runs.count++] = (ArrayRun){source, (uint32_t)used, (uint32_t)line};
        next = position + line;
    }
    add_kept(&runs, &old, next + shift, count + shift);
    TRY(array_splice(call->ctx, call->scope, array_element_type(out->type), &shape, runs,
                     &out->string));
done:
    return st;
}

/* (array, value, subscript...) */
DATUM_KERNEL(func_array_set_element)
{
    Status st = OK;
    StrView packed;
    ArrayView source;

    TRY(array_make_1d(call->ctx, call->scope, array_element_type(out->type), &arg[1], 1, &packed));
    array_view(strview_str(&packed), &source);
    TRY(assign(call, arg, false, &source, out));
done:
    return st;
}

/* (array, values, from, to, from, to...) */
DATUM_KERNEL(func_array_set_slice)
{
    ArrayView source;

    if (arg[1].is_null) {
        *out = arg[0];
        return OK;
    }
    array_view(datum_str(&arg[1]), &source);
    return assign(call, arg, true, &source, out);
}
