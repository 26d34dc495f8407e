// SPDX-License-Identifier: Apache-2.0
//
// Makes an array from runs of other arrays' elements by copying their bytes. Concatenation, slices
// and assignment use it. Any thread.
#ifndef DBASPOT_TYPES_ARRAY_SPLICE_H
#define DBASPOT_TYPES_ARRAY_SPLICE_H

#include "types/array.h"

/* Consecutive elements of an array, row-major from 0. Without an array, `count` NULLs. */
typedef struct ArrayRun {
    const ArrayView *array;
    uint32_t first, count;
} ArrayRun;

typedef struct ArrayRuns {
    ArrayRun *data;
    uint32_t count;
} ArrayRuns;

/* Gives the bytes and the errors of array_make. REQUIRES: the runs have as many elements as the
   shape. */
Status array_splice(Ctx *ctx, Scope *scope, SqlType element, const ArrayShape *shape,
                    ArrayRuns runs, StrView *out);

#endif
