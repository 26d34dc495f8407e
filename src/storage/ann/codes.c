// SPDX-License-Identifier: Apache-2.0
//
// Scalar quantization with one scale for each vector. Cosine distance orders unit vectors as
// Euclidean distance does, so both use the latter. Codes are padded with zeros to whole SIMD
// registers. See codes.h.
#include "storage/ann/codes.h"

#include "base/pages.h"
#include "base/vectorize.h"
#include "types/contrib/embedding.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>

#ifdef __x86_64__
#include <immintrin.h>
#endif

/* With fewer dimensions, rounding errors do not average out. */
#define BYTES_DIMENSIONS_MIN 96
#define BYTE_MAX             127
#define REGISTER_BYTES       32

typedef struct ByteCode {
    float scale;
    float squared_length; /* of the quantized vector */
    int8_t elements[];
} ByteCode;

typedef float Lanes __attribute__((vector_size(REGISTER_BYTES), aligned(4)));
typedef int32_t LaneBits __attribute__((vector_size(REGISTER_BYTES), aligned(4)));

// --- distances ----------------------------------------------------------------------------------

/* Sums of huge elements overflow. */
static inline float without_nan(float distance)
{
    return isnan(distance) ? FLT_MAX : distance;
}

#define DEFINE_FLOAT_DISTANCE(name, term)                                           \
    VECTORIZED_FLOATS static float name(const void *a, const void *b, size_t bytes) \
    {                                                                               \
        Lanes sum = {0};                                                            \
        for (size_t i = 0; i < bytes / sizeof sum; i++) {                           \
            Lanes x = ((const Lanes *)a)[i], y = ((const Lanes *)b)[i];             \
            sum += (term);                                                          \
        }                                                                           \
        return without_nan(((sum[0] + sum[4]) + (sum[2] + sum[6])) +                \
                           ((sum[1] + sum[5]) + (sum[3] + sum[7])));                \
    }

DEFINE_FLOAT_DISTANCE(floats_l2, ((x - y) * (x - y)))
DEFINE_FLOAT_DISTANCE(floats_product, (-(x * y)))
DEFINE_FLOAT_DISTANCE(floats_l1, ((Lanes)((LaneBits)(x - y) & INT32_MAX)))

#ifdef __x86_64__
/* vpmaddubsw wants one unsigned operand, so the signs of `a` move to `b`. */
__attribute__((target("avx2"))) static int32_t dot_avx2(const int8_t *a, const int8_t *b,
                                                        size_t count)
{
    __m256i sums = _mm256_setzero_si256(), ones = _mm256_set1_epi16(1);

    for (size_t i = 0; i < count; i += REGISTER_BYTES) {
        __m256i x = _mm256_loadu_si256((const void *)(a + i));
        __m256i y = _mm256_loadu_si256((const void *)(b + i));
        __m256i pairs = _mm256_maddubs_epi16(_mm256_abs_epi8(x), _mm256_sign_epi8(y, x));
        sums = _mm256_add_epi32(sums, _mm256_madd_epi16(pairs, ones));
    }
    __m128i sum = _mm_add_epi32(_mm256_castsi256_si128(sums), _mm256_extracti128_si256(sums, 1));
    sum = _mm_add_epi32(sum, _mm_shuffle_epi32(sum, 0x4e));
    return _mm_cvtsi128_si32(_mm_add_epi32(sum, _mm_shuffle_epi32(sum, 0xb1)));
}
#endif

static inline int32_t dot(const ByteCode *a, const ByteCode *b, size_t code_bytes)
{
    size_t count = code_bytes - sizeof *a;
    int32_t sum = 0;

#ifdef __x86_64__
    if (__builtin_cpu_supports("avx2"))
        return dot_avx2(a->elements, b->elements, count);
#endif
    for (size_t i = 0; i < count; i++)
        sum += a->elements[i] * b->elements[i];
    return sum;
}

static float bytes_product(const void *a, const void *b, size_t code_bytes)
{
    const ByteCode *x = a, *y = b;

    return without_nan(-(x->scale * y->scale * (float)dot(x, y, code_bytes)));
}

static float bytes_l2(const void *a, const void *b, size_t code_bytes)
{
    const ByteCode *x = a, *y = b;
    float product = x->scale * y->scale * (float)dot(x, y, code_bytes);

    return without_nan(x->squared_length + y->squared_length - 2 * product);
}

// --- encoding -----------------------------------------------------------------------------------

static size_t padded(size_t bytes)
{
    return (bytes + REGISTER_BYTES - 1) / REGISTER_BYTES * REGISTER_BYTES;
}

Quantizer quantizer_make(uint32_t metric, uint32_t dimensions)
{
    Quantizer self = {.metric = metric,
                      .dimensions = dimensions,
                      .has_bytes = dimensions >= BYTES_DIMENSIONS_MIN && metric != NEAREST_L1};

    if (self.has_bytes) {
        self.code_bytes = sizeof(ByteCode) + padded(dimensions);
        self.distance = metric == NEAREST_PRODUCT ? bytes_product : bytes_l2;
    } else {
        self.code_bytes = padded(dimensions * sizeof(float));
        self.distance = metric == NEAREST_PRODUCT ? floats_product
                        : metric == NEAREST_L1    ? floats_l1
                                                  : floats_l2;
    }
    return self;
}

bool quantizer_prepare(const Quantizer *self, float *vector)
{
    double sum = 0;

    for (uint32_t i = 0; i < self->dimensions; i++)
        sum += (double)vector[i] * vector[i];
    if (self->metric != NEAREST_COSINE || sum == 0 || !isfinite(sum))
        return isfinite(sum) && self->metric != NEAREST_COSINE;
    double factor = 1 / sqrt(sum);
    for (uint32_t i = 0; i < self->dimensions; i++)
        vector[i] = (float)(vector[i] * factor);
    return true;
}

static int compare_floats(const void *a, const void *b)
{
    float x = *(const float *)a, y = *(const float *)b;

    return (x > y) - (x < y);
}

/* Medians, since one outlier would drag a mean far from all other vectors. Inner products change
   when vectors are moved, so theirs is the origin. */
void quantizer_find_centre(const Quantizer *self, const float *sample, uint32_t count,
                           float *scratch, float *out)
{
    memset(out, 0, self->dimensions * sizeof *out);
    if (!self->has_bytes || self->metric == NEAREST_PRODUCT || count == 0)
        return;
    for (uint32_t i = 0; i < self->dimensions; i++) {
        for (size_t k = 0; k < count; k++)
            scratch[k] = sample[k * self->dimensions + i];
        qsort(scratch, count, sizeof *scratch, compare_floats);
        out[i] = scratch[count / 2];
    }
}

void quantizer_encode(const Quantizer *self, float *vector, void *out)
{
    ByteCode *code = memset(out, 0, self->code_bytes);
    float largest = FLT_MIN * BYTE_MAX;

    if (!self->has_bytes) {
        memcpy(out, vector, self->dimensions * sizeof *vector);
        return;
    }
    for (uint32_t i = 0; i < self->dimensions; i++) {
        vector[i] = MAX(-FLT_MAX, MIN(vector[i] - self->centre[i], FLT_MAX));
        largest = MAX(largest, fabsf(vector[i]));
    }
    code->scale = largest / BYTE_MAX;
    for (uint32_t i = 0; i < self->dimensions; i++)
        code->elements[i] = (int8_t)(vector[i] / code->scale + copysignf(0.5f, vector[i]));
    code->squared_length = code->scale * code->scale * (float)dot(code, code, self->code_bytes);
}

Status codes_alloc(Ctx *ctx, Scope *scope, size_t bytes, char **out)
{
    Status st = scope_alloc_data(ctx, scope, bytes, (void **)out);

    if (st == OK && bytes >= 2 * PAGES_HUGE_BYTES) {
        size_t skipped = align_up((uintptr_t)*out, PAGES_HUGE_BYTES) - (uintptr_t)*out;
        pages_advise_huge(*out + skipped, (bytes - skipped) / PAGES_HUGE_BYTES * PAGES_HUGE_BYTES);
    }
    return st;
}

// --- signs --------------------------------------------------------------------------------------

uint32_t codes_sign_words(const Quantizer *self)
{
    return (self->dimensions + 63) / 64;
}

CodeSize codes_signs(const Quantizer *self, const void *code, uint64_t *words)
{
    const ByteCode *bytes = code;
    size_t count = self->code_bytes - sizeof *bytes;
    int32_t sum = 0;

    ASSERT(self->has_bytes);
    memset(words, 0, codes_sign_words(self) * sizeof *words);
    for (size_t i = 0; i < count / 8; i++) {
        uint64_t eight;
        memcpy(&eight, bytes->elements + 8 * i, sizeof eight);
        words[i / 8] |= (eight & UINT64_C(0x8080808080808080)) >> i % 8;
    }
    for (size_t i = 0; i < count; i++)
        sum += abs(bytes->elements[i]);
    return (CodeSize){bytes->squared_length,
                      sum ? bytes->scale * (float)dot(bytes, bytes, self->code_bytes) / (float)sum
                          : 0};
}

// --- vectors without codes ----------------------------------------------------------------------

size_t codes_padded_bytes(uint32_t dimensions)
{
    return padded(dimensions * sizeof(float));
}

VECTORIZED_FLOATS static void scale(float *vector, size_t bytes, float factor)
{
    for (size_t i = 0; i < bytes / sizeof(Lanes); i++)
        ((Lanes *)vector)[i] *= factor;
}

float codes_exact_distance(uint32_t metric, uint32_t dimensions, const float *target, float *vector)
{
    size_t bytes = codes_padded_bytes(dimensions);

    if (metric == NEAREST_COSINE) {
        float squared_length = -floats_product(vector, vector, bytes);
        if (!isnormal(squared_length) || squared_length < 0)
            return NAN;
        scale(vector, bytes, 1 / sqrtf(squared_length));
    }
    float distance = metric == NEAREST_PRODUCT ? floats_product(target, vector, bytes)
                     : metric == NEAREST_L1    ? floats_l1(target, vector, bytes)
                                               : floats_l2(target, vector, bytes);
    return fabsf(distance) < FLT_MAX ? distance : NAN;
}
