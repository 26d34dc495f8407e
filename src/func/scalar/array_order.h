// SPDX-License-Identifier: Apache-2.0
//
// An array as the slices of its first dimension, which functions put in another order.
// Private to this layer; one thread.
#ifndef DBASPOT_FUNC_SCALAR_ARRAY_ORDER_H
#define DBASPOT_FUNC_SCALAR_ARRAY_ORDER_H

#include "func/datum_kernel.h"

typedef struct ArraySlices {
    ArrayShape shape;
    DatumList elements;
    uint32_t width;  /* elements of a slice */
    uint32_t *order; /* the slices of the result; at first all, as they are */
    uint32_t count;
} ArraySlices;

Status array_slices_read(FuncCall *call, const Datum *array, ArraySlices *out);
Status array_slices_return(FuncCall *call, const ArraySlices *slices, Datum *out);

#endif
