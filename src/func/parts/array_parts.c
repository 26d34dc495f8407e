// SPDX-License-Identifier: Apache-2.0
//
// Assignment to an element or a slice of an array of any dimension. Both fill a box of subscripts.
// As in PostgreSQL, only empty and one-dimensional arrays grow. See datum_kernel.h.
#include "func/datum_kernel.h"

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

static bool box_contains(const Box *box, const ArrayShape *shape, int64_t element)
{
    for (int d = shape->dimensions - 1; d >= 0; d--) {
        int64_t subscript = shape->lower[d] + element % shape->lengths[d];
        if (subscript < box->from[d] || subscript > box->to[d])
            return false;
        element /= shape->lengths[d];
    }
    return true;
}

static Status assign(FuncCall *call, const Datum *arg, bool slice, const DatumList *source,
                     Datum *out)
{
    Status st = OK;
    SqlType element = array_element_type(out->type);
    ArrayView old = {0};
    ArrayShape shape = {0};
    Box box = {0};
    int64_t count;
    uint32_t used = 0;
    void *memory;

    if (!arg[0].is_null)
        array_view(datum_str(arg), &old);
    TRY(read_box(call, arg, slice, &old, &box));
    TRY(grown_shape(call->ctx, &old, &box, &shape, &count));
    if (count - old.count - source->count > GAP_ELEMENTS_MAX)
        FAIL(call->ctx, E_PROGRAM_LIMIT_EXCEEDED,
             "array assignment would add more than %d NULL elements", GAP_ELEMENTS_MAX);
    TRY(ctx_charge(call->ctx, (uint64_t)count * sizeof(Datum)));
    TRY(scope_alloc_data(call->ctx, call->scope, (size_t)count * sizeof(Datum), &memory));
    Datum *elements = memory;
    for (int64_t k = 0; k < count; k++) {
        int64_t was = k + shape.lower[0] - old.lower[0];
        if (!box_contains(&box, &shape, k))
            elements[k] =
                was >= 0 && was < old.count ? array_get(&old, (uint32_t)was) : datum_null(element);
        else if (used < source->count)
            elements[k] = source->data[used++];
        else
            FAIL(call->ctx, E_ARRAY_SUBSCRIPT, "source array too small");
    }
    TRY(array_make(call->ctx, call->scope, element, &shape, elements, &out->string));
done:
    return st;
}

/* (array, value, subscript...) */
DATUM_KERNEL(func_array_set_element)
{
    Datum value = arg[1];

    return assign(call, arg, false, &(DatumList){&value, 1, 1}, out);
}

/* (array, values, from, to, from, to...) */
DATUM_KERNEL(func_array_set_slice)
{
    DatumList source;

    if (arg[1].is_null) {
        *out = arg[0];
        return OK;
    }
    Status st = kernel_elements(call, &arg[1], &source);
    return st == OK ? assign(call, arg, true, &source, out) : st;
}
