// SPDX-License-Identifier: Apache-2.0
//
// array_reverse and array_sort.
// See array_order.h.
#include "func/scalar/array_order.h"

#include "types/compare.h"

#include <stdlib.h>

Status array_slices_read(FuncCall *call, const Datum *array, ArraySlices *out)
{
    Status st = OK;
    ArrayView view;
    void *order;

    array_view(datum_str(array), &view);
    *out = (ArraySlices){.shape = array_shape(&view),
                         .count = view.dimensions ? (uint32_t)view.lengths[0] : 0};
    out->width = out->count ? view.count / out->count : 0;
    TRY(kernel_elements(call, array, &out->elements));
    TRY(scope_alloc_data(call->ctx, call->scope, (out->count + 1) * sizeof *out->order, &order));
    out->order = order;
    for (uint32_t i = 0; i < out->count; i++)
        out->order[i] = i;
done:
    return st;
}

Status array_slices_return(FuncCall *call, const ArraySlices *slices, Datum *out)
{
    Status st = OK;
    ArrayShape shape = slices->shape;
    DatumList elements = {0};

    for (uint32_t i = 0; i < slices->count; i++) {
        for (uint32_t k = 0; k < slices->width; k++)
            TRY(kernel_push(call, &elements,
                            slices->elements.data[slices->order[i] * slices->width + k]));
    }
    shape.lengths[0] = (int32_t)slices->count;
    if (slices->count == 0)
        shape.dimensions = 0;
    TRY(array_make(call->ctx, call->scope, array_element_type(out->type), &shape, elements.data,
                   &out->string));
done:
    return st;
}

DATUM_KERNEL(func_array_reverse)
{
    ArraySlices slices;
    Status st = array_slices_read(call, arg, &slices);

    for (uint32_t i = 0; st == OK && i < slices.count; i++)
        slices.order[i] = slices.count - 1 - i;
    return st == OK ? array_slices_return(call, &slices, out) : st;
}

typedef struct Sorting {
    Ctx *ctx;
    const ArraySlices *slices;
    bool descends, nulls_first;
    Status status;
} Sorting;

/* Within a slice NULLs are the greatest, as in any comparison of arrays. */
static int compare_slices(const void *left, const void *right, void *arg)
{
    Sorting *sorting = arg;
    const ArraySlices *slices = sorting->slices;
    const Datum *a = slices->elements.data + (size_t) * (const uint32_t *)left * slices->width;
    const Datum *b = slices->elements.data + (size_t) * (const uint32_t *)right * slices->width;
    int order = 0;

    if (sorting->status == OK)
        sorting->status = ctx_check_cancel(sorting->ctx);
    if (sorting->status != OK)
        return 0;
    if (slices->shape.dimensions == 1 && a->is_null != b->is_null)
        return a->is_null == sorting->nulls_first ? -1 : 1;
    for (uint32_t i = 0; i < slices->width && order == 0; i++)
        order = a[i].is_null || b[i].is_null ? a[i].is_null - b[i].is_null
                                             : datum_compare(&a[i], &b[i]);
    order = (order > 0) - (order < 0);
    return sorting->descends ? -order : order;
}

DATUM_KERNEL(func_array_sort)
{
    Status st = OK;
    ArraySlices slices;
    Sorting sorting = {
        .ctx = call->ctx, .slices = &slices, .descends = call->args_count > 1 && arg[1].boolean};

    sorting.nulls_first = call->args_count > 2 ? arg[2].boolean : sorting.descends;
    TRY(array_slices_read(call, arg, &slices));

    qsort_r(slices.order, slices.count, sizeof *slices.order, compare_slices, &sorting);
    TRY(sorting.status);
    TRY(array_slices_return(call, &slices, out));
done:
    return st;
}
