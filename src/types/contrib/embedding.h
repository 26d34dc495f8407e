// SPDX-License-Identifier: Apache-2.0
//
// Values of the SQL types `vector` and `halfvec`, called embeddings here because a Vector is a
// column. A value is 1 to 16,000 finite floats or IEEE 754 half-precision numbers, little-endian
// and unaligned, without a header. Computations widen a halfvec to floats first. Any thread.
#ifndef DBASPOT_TYPES_CONTRIB_EMBEDDING_H
#define DBASPOT_TYPES_CONTRIB_EMBEDDING_H

#include "types/datum.h"

#define EMBEDDING_DIMENSIONS_MAX 16000
#define OID_HALFVEC              9152

extern const struct TypeOps halfvec_ops;

/* The distances that an index can order by. Stored in the names of index files. */
typedef enum EmbeddingMetric {
    NEAREST_L2,
    NEAREST_PRODUCT,
    NEAREST_COSINE,
    NEAREST_L1,
    NEAREST_METRICS
} EmbeddingMetric;

static inline bool type_is_embedding(Oid type)
{
    return type == OID_VECTOR || type == OID_HALFVEC;
}

static inline uint32_t embedding_element_bytes(Oid type)
{
    return type == OID_HALFVEC ? sizeof(uint16_t) : sizeof(float);
}

/* The next two are for values of floats. */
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

/* Writes the elements of a value of either type to `out`, and returns them as a value of floats. */
Str embedding_widen(Oid type, Str value, float *out);
/* The same in `scope`; a vector is returned as it is. */
Str embedding_floats(Scope *scope, Oid type, Str value);

/* Room for the elements of a new value; fails for a number of dimensions that the type lacks. */
Status embedding_new(Ctx *ctx, Scope *scope, Oid type, int64_t dimensions, float **out);
/* Checks new elements against out->type and makes them the value. They may be overwritten. */
Status embedding_finish(Ctx *ctx, float *elements, uint32_t count, Datum *out);
/* The nearest value that the type's elements can have; infinite beyond their range. */
float embedding_round(Oid type, float element);
/* 22000 unless the type's typmod is absent or is the value's number of dimensions. */
Status embedding_check_typmod(Ctx *ctx, Str value, SqlType type);
Status embedding_make_typmod(Ctx *ctx, Oid type, int32_t dimensions, int32_t *out);

#endif
