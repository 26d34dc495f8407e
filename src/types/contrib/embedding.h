// SPDX-License-Identifier: Apache-2.0
//
// Values of the SQL type `vector`, called embeddings here because a Vector is a column. A value is
// 1 to 16,000 finite floats, little-endian and unaligned, without a header. Any thread.
#ifndef DBASPOT_TYPES_CONTRIB_EMBEDDING_H
#define DBASPOT_TYPES_CONTRIB_EMBEDDING_H

#include "types/datum.h"

#define EMBEDDING_DIMENSIONS_MAX 16000

static inline uint32_t embedding_dimensions(Str value)
{
    return (uint32_t)(value.len / sizeof(float));
}

static inline float embedding_at(Str value, uint32_t at)
{
    float element;

    memcpy(&element, value.ptr + at * sizeof element, sizeof element);
    return element;
}

/* Room for the elements of a new value; fails for a number of dimensions that the type lacks. */
Status embedding_new(Ctx *ctx, Scope *scope, int64_t dimensions, float **out);
/* 22000 unless the typmod is absent or is the value's number of dimensions. */
Status embedding_check_typmod(Ctx *ctx, Str value, int32_t typmod);
Status embedding_make_typmod(Ctx *ctx, int32_t dimensions, int32_t *out);

#endif
