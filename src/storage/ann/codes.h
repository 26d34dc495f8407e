// SPDX-License-Identifier: Apache-2.0
//
// Codes: vectors as a graph stores and compares them. Long vectors are quantized to one byte an
// element, so their distances are estimates, and the executor ranks candidates by the true ones.
// Any thread.
#ifndef DBASPOT_STORAGE_ANN_CODES_H
#define DBASPOT_STORAGE_ANN_CODES_H

#include "base/scope.h"
#include "storage/ann/hnsw.h"

typedef struct Quantizer {
    uint32_t metric, dimensions;
    bool has_bytes;      /* instead of floats */
    const float *centre; /* subtracted from each vector, so that the bytes cover what differs */
    size_t code_bytes;   /* a multiple of 8 */
    HnswDistance distance;
} Quantizer;

/* Without its centre. */
Quantizer quantizer_make(uint32_t metric, uint32_t dimensions);
/* For cosine distance, scales the vector to length 1. False if it has no distances. */
bool quantizer_prepare(const Quantizer *self, float *vector);
/* From `count` prepared vectors, one after the other. `scratch` has room for `count` floats. */
void quantizer_find_centre(const Quantizer *self, const float *sample, uint32_t count,
                           float *scratch, float *out);
/* Overwrites the prepared vector. */
void quantizer_encode(const Quantizer *self, float *vector, void *out);

/* Memory that searches read at random, in huge pages where the system has them. */
Status codes_alloc(Ctx *ctx, Scope *scope, size_t bytes, char **out);

typedef struct CodeSize {
    float squared_length;
    float magnitude; /* its signs times this have the same projection on it as it has itself */
} CodeSize;

/* For codes of bytes: the 64-bit words that hold one bit for each element. */
uint32_t codes_sign_words(const Quantizer *self);
/* Fills those words with the elements' signs, in a fixed order. */
CodeSize codes_signs(const Quantizer *self, const void *code, uint64_t *words);

/* The room for a vector of floats that is padded with zeros to whole SIMD registers. */
size_t codes_padded_bytes(uint32_t dimensions);
/* Orders padded vectors as the metric does, without quantizing; NaN if floats cannot tell. The
   target is prepared, and `vector` is overwritten. */
float codes_exact_distance(uint32_t metric, uint32_t dimensions, const float *target,
                           float *vector);

#endif
