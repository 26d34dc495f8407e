// SPDX-License-Identifier: Apache-2.0
//
// Encoding a column chunk, once, and reading vectors out of it, in tight loops over one width each.
// See chunk.h. Any thread.
#include "storage/cache/chunk.h"
#include "base/scratch.h"
#include "base/vectorize.h"

/* Readable bytes after the strings, since a view is loaded as a whole. */
#define STRING_MARGIN 16
#define LINE_BYTES    64
/* The processor's own prefetching stops at the end of each page. */
#define AHEAD_BYTES   4096
#define STEP_ROWS     64

/* --- encoding: integers --------------------------------------------------------------------- */

typedef struct Limits {
    bool any; /* a row is not NULL */
    bool fits;
    int64_t min, max;
} Limits;

/* Its values lie in order, and none is NULL, so that loops over them can be vectorized. */
static bool is_dense(const Vector *v)
{
    return v->form == VECTOR_FLAT && !v->validity;
}

#define DEFINE_LIMITS(name, T)                                               \
    VECTORIZED static void name(const Vector *v, uint32_t rows, Limits *out) \
    {                                                                        \
        const T *values = v->values;                                         \
        uint32_t dense = is_dense(v) ? rows : 0;                             \
        bool any = dense > 0;                                                \
        T min = any ? values[0] : 0, max = min;                              \
                                                                             \
        for (uint32_t row = 0; row < dense; row++) {                         \
            min = values[row] < min ? values[row] : min;                     \
            max = values[row] > max ? values[row] : max;                     \
        }                                                                    \
        for (uint32_t row = dense; row < rows; row++) {                      \
            uint32_t at = vector_index(v, row);                              \
            if (v->validity && !bitmap_get(v->validity, at))                 \
                continue;                                                    \
            min = !any || values[at] < min ? values[at] : min;               \
            max = !any || values[at] > max ? values[at] : max;               \
            any = true;                                                      \
        }                                                                    \
        out->any = any;                                                      \
        out->fits = (T)(int64_t)min == min && (T)(int64_t)max == max;        \
        out->min = (int64_t)min;                                             \
        out->max = (int64_t)max;                                             \
    }
DEFINE_LIMITS(limits_2, int16_t)
DEFINE_LIMITS(limits_4, int32_t)
DEFINE_LIMITS(limits_8, int64_t)
DEFINE_LIMITS(limits_16, int128_t)

/* Bytes that differences up to `range` take. */
static uint8_t width_of(uint64_t range)
{
    return range == 0            ? 0
           : range <= UINT8_MAX  ? 1
           : range <= UINT16_MAX ? 2
           : range <= UINT32_MAX ? 4
                                 : 8;
}

#define DEFINE_NARROW(name, T, W)                                                        \
    VECTORIZED static void name(const Vector *v, uint32_t rows, int64_t base, void *out) \
    {                                                                                    \
        const T *values = v->values;                                                     \
        uint32_t dense = is_dense(v) ? rows : 0;                                         \
        W *to = out;                                                                     \
                                                                                         \
        for (uint32_t row = 0; row < dense; row++)                                       \
            to[row] = (W)((uint64_t)values[row] - (uint64_t)base);                       \
        for (uint32_t row = dense; row < rows; row++) {                                  \
            uint32_t at = vector_index(v, row);                                          \
            bool null = v->validity && !bitmap_get(v->validity, at);                     \
            to[row] = null ? 0 : (W)((uint64_t)values[at] - (uint64_t)base);             \
        }                                                                                \
    }
#define DEFINE_NARROW_TO(W, bytes)                 \
    DEFINE_NARROW(narrow_2_to_##bytes, int16_t, W) \
    DEFINE_NARROW(narrow_4_to_##bytes, int32_t, W) \
    DEFINE_NARROW(narrow_8_to_##bytes, int64_t, W) \
    DEFINE_NARROW(narrow_16_to_##bytes, int128_t, W)
DEFINE_NARROW_TO(uint8_t, 1)
DEFINE_NARROW_TO(uint16_t, 2)
DEFINE_NARROW_TO(uint32_t, 4)
DEFINE_NARROW_TO(uint64_t, 8)

typedef void (*Narrow)(const Vector *v, uint32_t rows, int64_t base, void *out);

/* Of 2^n bytes to 2^m bytes. */
static const Narrow narrow[5][4] = {
    [1] = {narrow_2_to_1, narrow_2_to_2, narrow_2_to_4, narrow_2_to_8},
    [2] = {narrow_4_to_1, narrow_4_to_2, narrow_4_to_4, narrow_4_to_8},
    [3] = {narrow_8_to_1, narrow_8_to_2, narrow_8_to_4, narrow_8_to_8},
    [4] = {narrow_16_to_1, narrow_16_to_2, narrow_16_to_4, narrow_16_to_8},
};

static uint32_t log_of(uint32_t width)
{
    return (uint32_t)__builtin_ctz(width);
}

/* False if plain values are as small. */
static Status make_integers(Ctx *ctx, Scope *scope, const Vector *v, Chunk *out, bool *made)
{
    Status st = OK;
    uint32_t size = phys_size[v->phys];
    Limits limits = {0};
    void *values;

    *made = false;
    switch (size) {
    case 2: limits_2(v, out->rows_count, &limits); break;
    case 4: limits_4(v, out->rows_count, &limits); break;
    case 8: limits_8(v, out->rows_count, &limits); break;
    default: limits_16(v, out->rows_count, &limits); break;
    }
    uint8_t width = width_of((uint64_t)limits.max - (uint64_t)limits.min);
    if (!limits.fits || width >= size)
        goto done;
    out->form = CHUNK_INTEGERS;
    out->width = width;
    out->base = limits.min;
    *made = true;
    if (width == 0)
        goto done;
    TRY(scope_alloc_data(ctx, scope, (size_t)width * out->rows_count, &values));
    narrow[log_of(size)][log_of(width)](v, out->rows_count, limits.min, values);
    out->values = values;
done:
    return st;
}

static Status make_plain(Ctx *ctx, Scope *scope, const Vector *v, Chunk *out)
{
    Status st = OK;
    size_t size = phys_size[v->phys];
    void *values;

    TRY(scope_alloc_data(ctx, scope, size * out->rows_count, &values));
    if (v->form == VECTOR_FLAT) {
        memcpy(values, v->values, size * out->rows_count);
    } else {
        for (uint32_t row = 0; row < out->rows_count; row++)
            memcpy((char *)values + row * size,
                   (const char *)v->values + vector_index(v, row) * size, size);
    }
    Vector copy = {.phys = v->phys, .values = values, .validity = (uint64_t *)out->validity};
    TRY(vector_own(ctx, scope, &copy, 0, out->rows_count));
    out->form = CHUNK_PLAIN;
    out->values = values;
done:
    return st;
}

/* --- encoding: strings ---------------------------------------------------------------------- */

static Status copy_dictionary(Ctx *ctx, Scope *scope, const Vector *v, uint32_t count, Chunk *out)
{
    Status st = OK;
    const StrView *from = v->values;
    size_t bytes = 0;
    void *views, *heap;

    for (uint32_t i = 0; i < count; i++) {
        bool null = v->validity && !bitmap_get(v->validity, i);
        bytes += !null && from[i].len > STRVIEW_INLINE_MAX ? from[i].len : 0;
    }
    TRY(scope_alloc_data(ctx, scope, count * sizeof(StrView), &views));
    TRY(scope_alloc_data(ctx, scope, bytes + 1, &heap));
    StrView *to = views;
    char *at = heap;
    for (uint32_t i = 0; i < count; i++) {
        if (v->validity && !bitmap_get(v->validity, i)) {
            to[i] = (StrView){0};
            continue;
        }
        to[i] = from[i];
        if (from[i].len > STRVIEW_INLINE_MAX) {
            memcpy(at, from[i].ptr, from[i].len);
            to[i].ptr = at;
            at += from[i].len;
        }
    }
    out->dictionary = to;
    out->dictionary_count = count;
    if (v->validity) {
        uint64_t *validity = scope_new_array(scope, uint64_t, bitmap_words(count));
        memcpy(validity, v->validity, bitmap_words(count) * sizeof *validity);
        out->validity = validity;
    }
done:
    return st;
}

static Status make_codes(Ctx *ctx, Scope *scope, const Vector *v, Chunk *out)
{
    Status st = OK;
    uint32_t greatest = 0;
    void *codes;

    for (uint32_t row = 0; row < out->rows_count; row++)
        greatest = MAX(greatest, v->indexes[row]);
    out->form = CHUNK_CODES;
    out->width = width_of(greatest);
    TRY(copy_dictionary(ctx, scope, v, greatest + 1, out));
    if (out->width == 0)
        goto done;
    TRY(scope_alloc_data(ctx, scope, (size_t)out->width * out->rows_count, &codes));
    for (uint32_t row = 0; row < out->rows_count; row++) {
        switch (out->width) {
        case 1: ((uint8_t *)codes)[row] = (uint8_t)v->indexes[row]; break;
        case 2: ((uint16_t *)codes)[row] = (uint16_t)v->indexes[row]; break;
        default: ((uint32_t *)codes)[row] = v->indexes[row]; break;
        }
    }
    out->values = codes;
done:
    return st;
}

static Str string_at(const Vector *v, uint32_t row)
{
    return vector_is_null(v, row) ? str_make(NULL, 0)
                                  : strview_str((const StrView *)v->values + vector_index(v, row));
}

static Status make_strings(Ctx *ctx, Scope *scope, const Vector *v, Chunk *out)
{
    Status st = OK;
    size_t bytes = 0;
    bool same = true;
    void *heap, *ends = NULL;

    for (uint32_t row = 0; row < out->rows_count; row++) {
        size_t len = string_at(v, row).len;

        same = same && (row == 0 || len == out->length);
        out->length = (uint32_t)len;
        bytes += len;
    }
    if (bytes > UINT32_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "a row group has more than 4 GiB of one column");
    TRY(scope_alloc_data(ctx, scope, bytes + STRING_MARGIN, &heap));
    memset((char *)heap + bytes, 0, STRING_MARGIN);
    if (!same)
        TRY(scope_alloc_data(ctx, scope, out->rows_count * sizeof(uint32_t), &ends));
    char *at = heap;
    out->form = CHUNK_STRINGS;
    out->bytes = at;
    out->ends = ends;
    for (uint32_t row = 0; row < out->rows_count; row++) {
        Str string = string_at(v, row);

        if (string.len)
            memcpy(at, string.ptr, string.len);
        at += string.len;
        if (ends)
            ((uint32_t *)ends)[row] = (uint32_t)(at - out->bytes);
    }
done:
    return st;
}

/* By row, whatever the vector's form. */
static void copy_validity(Scope *scope, const Vector *v, Chunk *out)
{
    uint64_t *validity = NULL;

    for (uint32_t row = 0; v->validity && row < out->rows_count; row++) {
        if (!vector_is_null(v, row))
            continue;
        if (!validity) {
            size_t words = bitmap_words(out->rows_count);

            validity = scope_new_array(scope, uint64_t, words);
            memset(validity, 0xff, words * sizeof *validity);
        }
        bitmap_clear(validity, row);
    }
    out->validity = validity;
}

static bool is_integer(uint8_t phys)
{
    return phys == PHYS_INT16 || phys == PHYS_INT32 || phys == PHYS_INT64 || phys == PHYS_INT128;
}

Status chunk_make(Ctx *ctx, Scope *scope, const Vector *v, uint32_t rows, Chunk *out)
{
    Status st = OK;
    bool made = false;

    *out = (Chunk){.type = v->type, .phys = v->phys, .rows_count = rows};
    if (v->phys == PHYS_STRING && v->form == VECTOR_DICT && rows)
        return make_codes(ctx, scope, v, out);
    copy_validity(scope, v, out);
    if (v->phys == PHYS_STRING)
        return make_strings(ctx, scope, v, out);
    if (is_integer(v->phys))
        TRY(make_integers(ctx, scope, v, out, &made));
    if (!made)
        TRY(make_plain(ctx, scope, v, out));
done:
    return st;
}

/* --- reading: integers ---------------------------------------------------------------------- */

/* Row i of the result is row rows[i] of the chunk, or, where rows is NULL, first + i. */
typedef struct Pick {
    uint32_t first;
    const uint32_t *rows;
    uint32_t count;
} Pick;

static ALWAYS_INLINE void fetch_ahead(const void *at, size_t bytes)
{
    for (size_t line = 0; line < bytes; line += LINE_BYTES)
        prefetch_far((const void *)((uintptr_t)at + AHEAD_BYTES + line));
}

#define DEFINE_WIDEN(name, T, W)                                                          \
    VECTORIZED static void name(const Chunk *chunk, const Pick *pick, void *restrict out) \
    {                                                                                     \
        const W *from = (const W *)chunk->values + pick->first;                           \
        const uint32_t *rows = pick->rows;                                                \
        size_t count = pick->count, i = 0;                                                \
        uint64_t base = (uint64_t)chunk->base;                                            \
        T *to = out;                                                                      \
                                                                                          \
        for (; !rows && i + STEP_ROWS <= count; i += STEP_ROWS) {                         \
            fetch_ahead(from + i, STEP_ROWS * sizeof *from);                              \
            for (size_t k = 0; k < STEP_ROWS; k++)                                        \
                to[i + k] = (T)(int64_t)(from[i + k] + base);                             \
        }                                                                                 \
        for (; !rows && i < count; i++)                                                   \
            to[i] = (T)(int64_t)(from[i] + base);                                         \
        for (; i < count; i++)                                                            \
            to[i] = (T)(int64_t)(from[rows[i]] + base);                                   \
    }
#define DEFINE_WIDEN_FROM(W, bytes)                \
    DEFINE_WIDEN(widen_##bytes##_to_2, int16_t, W) \
    DEFINE_WIDEN(widen_##bytes##_to_4, int32_t, W) \
    DEFINE_WIDEN(widen_##bytes##_to_8, int64_t, W) \
    DEFINE_WIDEN(widen_##bytes##_to_16, int128_t, W)
DEFINE_WIDEN_FROM(uint8_t, 1)
DEFINE_WIDEN_FROM(uint16_t, 2)
DEFINE_WIDEN_FROM(uint32_t, 4)
DEFINE_WIDEN_FROM(uint64_t, 8)

#define DEFINE_FILL(name, T)                                          \
    static void name(const Chunk *chunk, const Pick *pick, void *out) \
    {                                                                 \
        T *to = out;                                                  \
                                                                      \
        for (uint32_t i = 0; i < pick->count; i++)                    \
            to[i] = (T)chunk->base;                                   \
    }
DEFINE_FILL(fill_2, int16_t)
DEFINE_FILL(fill_4, int32_t)
DEFINE_FILL(fill_8, int64_t)
DEFINE_FILL(fill_16, int128_t)

typedef void (*Widen)(const Chunk *chunk, const Pick *pick, void *out);

/* All rows have one value; to 2^m bytes. */
static const Widen fill[5] = {NULL, fill_2, fill_4, fill_8, fill_16};

/* Of 2^n bytes to 2^m bytes. */
static const Widen widen[4][5] = {
    {NULL, widen_1_to_2, widen_1_to_4, widen_1_to_8, widen_1_to_16},
    {NULL, widen_2_to_2, widen_2_to_4, widen_2_to_8, widen_2_to_16},
    {NULL, widen_4_to_2, widen_4_to_4, widen_4_to_8, widen_4_to_16},
    {NULL, widen_8_to_2, widen_8_to_4, widen_8_to_8, widen_8_to_16},
};

static void read_integers(const Chunk *chunk, const Pick *pick, uint32_t size, void *out)
{
    (chunk->width ? widen[log_of(chunk->width)] : fill)[log_of(size)](chunk, pick, out);
}

/* --- reading: the other forms --------------------------------------------------------------- */

#define DEFINE_PICK(name, T)                                          \
    static void name(const void *values, const Pick *pick, void *out) \
    {                                                                 \
        const T *from = (const T *)values + pick->first;              \
        const uint32_t *rows = pick->rows;                            \
        uint32_t count = pick->count;                                 \
        T *to = out;                                                  \
                                                                      \
        for (uint32_t i = 0; i < count; i++)                          \
            to[i] = from[rows[i]];                                    \
    }
DEFINE_PICK(pick_1, uint8_t)
DEFINE_PICK(pick_2, uint16_t)
DEFINE_PICK(pick_4, uint32_t)
DEFINE_PICK(pick_8, uint64_t)
DEFINE_PICK(pick_16, uint128_t)
DEFINE_PICK(pick_32, Numeric)

static void pick_plain(const Chunk *chunk, const Pick *pick, void *out)
{
    switch (phys_size[chunk->phys]) {
    case 1: pick_1(chunk->values, pick, out); break;
    case 2: pick_2(chunk->values, pick, out); break;
    case 4: pick_4(chunk->values, pick, out); break;
    case 8: pick_8(chunk->values, pick, out); break;
    case 16: pick_16(chunk->values, pick, out); break;
    case 32: pick_32(chunk->values, pick, out); break;
    default: ASSERT(false && "a width without a loop");
    }
}

/* Loads as many bytes as a view can hold, so that nothing branches on the length. */
static ALWAYS_INLINE void make_view(const char *bytes, uint32_t len, StrView *out)
{
    static const uint8_t ramp[2 * STRVIEW_INLINE_MAX] = {255, 255, 255, 255, 255, 255,
                                                         255, 255, 255, 255, 255, 255};
    const uint8_t *mask = ramp + STRVIEW_INLINE_MAX - MIN(len, STRVIEW_INLINE_MAX);
    uint64_t rest, rest_mask, is_long = -(uint64_t)(len > STRVIEW_INLINE_MAX);
    uint32_t prefix, prefix_mask;

    memcpy(&prefix, bytes, sizeof prefix);
    memcpy(&prefix_mask, mask, sizeof prefix);
    memcpy(&rest, bytes + sizeof prefix, sizeof rest);
    memcpy(&rest_mask, mask + sizeof prefix, sizeof rest);
    uint64_t words[2] = {(uint64_t)(prefix & prefix_mask) << 32 | len,
                         (rest & rest_mask & ~is_long) | ((uintptr_t)bytes & is_long)};
    memcpy(out, words, sizeof words);
}

static void read_strings(const Chunk *chunk, const Pick *from, StrView *out)
{
    const Pick pick = *from;
    const uint32_t *ends = chunk->ends;
    const char *bytes = chunk->bytes;
    uint32_t length = chunk->length;

    if (ends && !pick.rows) {
        for (uint32_t i = 0, start = pick.first ? ends[pick.first - 1] : 0; i < pick.count; i++) {
            uint32_t end = ends[pick.first + i];

            fetch_ahead(bytes + start, (size_t)2 * LINE_BYTES);
            make_view(bytes + start, end - start, &out[i]);
            start = end;
        }
        return;
    }
    for (uint32_t i = 0; i < pick.count; i++) {
        uint32_t row = pick.first + (pick.rows ? pick.rows[i] : i);

        if (ends) {
            uint32_t start = row ? ends[row - 1] : 0;
            make_view(bytes + start, ends[row] - start, &out[i]);
        } else {
            make_view(bytes + (size_t)row * length, length, &out[i]);
        }
    }
}

/* --- reading: NULLs ------------------------------------------------------------------------- */

static uint64_t *read_validity(const Chunk *chunk, const Pick *pick, const ChunkBuffer *buffer)
{
    uint64_t *out = buffer->validity;
    size_t words = bitmap_words(pick->count);

    if (!chunk->validity)
        return NULL;
    if (pick->rows) {
        for (uint32_t first = 0; first < pick->count; first += 64) {
            uint64_t word = 0;
            for (uint32_t i = MIN(first + 64, pick->count); i-- > first;)
                word = word << 1 | bitmap_get(chunk->validity, pick->first + pick->rows[i]);
            out[first / 64] = word;
        }
        return out;
    }
    uint32_t shift = pick->first & 63;
    const uint64_t *from = chunk->validity + (pick->first >> 6);
    const uint64_t *end = chunk->validity + bitmap_words(chunk->rows_count);
    for (size_t i = 0; i < words; i++) {
        out[i] = from[i] >> shift;
        if (shift && from + i + 1 < end)
            out[i] |= from[i + 1] << (64 - shift);
    }
    return out;
}

/* --- reading -------------------------------------------------------------------------------- */

/* A wide store that crosses a cache line costs as much as two. */
static void *alloc_lines(Scope *scope, size_t bytes)
{
    if (bytes < AHEAD_BYTES)
        return scope_alloc(scope, bytes);
    char *at = scope_new_scratch(scope, char, bytes + LINE_BYTES);
    return memset(at + -(uintptr_t)at % LINE_BYTES, 0, bytes);
}

void chunk_buffer_init(ChunkBuffer *out, Scope *scope, SqlType type, uint32_t rows)
{
    PhysType phys = type_phys(type);

    out->values = alloc_lines(scope, (size_t)phys_size[phys] * rows);
    out->validity = scope_new_array(scope, uint64_t, bitmap_words(rows));
    out->indexes = phys == PHYS_STRING ? alloc_lines(scope, rows * sizeof(uint32_t)) : NULL;
}

static ALWAYS_INLINE void gather_values(char *restrict to, const Vector *from, size_t size,
                                        const uint32_t *rows, uint32_t count)
{
    const char *values = from->values;

    if (from->form == VECTOR_DICT && !rows) {
        for (uint32_t i = 0; i < count; i++)
            memcpy(to + i * size, values + from->indexes[i] * size, size);
        return;
    }
    for (uint32_t i = 0; i < count; i++)
        memcpy(to + i * size, values + vector_index(from, rows ? rows[i] : i) * size, size);
}

void chunk_buffer_gather(const ChunkBuffer *buffer, const Vector *from, const uint32_t *rows,
                         uint32_t count, Vector *out)
{
    bool has_nulls = false;

    switch (phys_size[from->phys]) {
    case 4: gather_values(buffer->values, from, 4, rows, count); break;
    case 8: gather_values(buffer->values, from, 8, rows, count); break;
    case 16: gather_values(buffer->values, from, 16, rows, count); break;
    default: gather_values(buffer->values, from, phys_size[from->phys], rows, count); break;
    }
    for (uint32_t i = 0; from->validity && i < count; i++) {
        if (!vector_is_null(from, rows ? rows[i] : i))
            continue;
        if (!has_nulls)
            memset(buffer->validity, 0xff, bitmap_words(count) * sizeof *buffer->validity);
        has_nulls = true;
        bitmap_clear(buffer->validity, i);
    }
    *out = (Vector){.type = from->type,
                    .phys = from->phys,
                    .form = VECTOR_FLAT,
                    .values = buffer->values,
                    .validity = has_nulls ? buffer->validity : NULL};
}

static void read_codes(const Chunk *chunk, const Pick *pick, const ChunkBuffer *buffer, Vector *out)
{
    read_integers(chunk, pick, sizeof *buffer->indexes, buffer->indexes);
    out->form = VECTOR_DICT;
    out->values = (void *)chunk->dictionary;
    out->indexes = buffer->indexes;
    out->validity = (uint64_t *)chunk->validity;
}

static void read_rows(const Chunk *chunk, const Pick *pick, const ChunkBuffer *buffer, Vector *out)
{
    ASSERT(pick->count <= BATCH_ROWS_MAX);
    *out = (Vector){.type = chunk->type, .phys = chunk->phys, .form = VECTOR_FLAT};
    if (chunk->form == CHUNK_CODES) {
        read_codes(chunk, pick, buffer, out);
        return;
    }
    out->values = buffer->values;
    out->validity = read_validity(chunk, pick, buffer);
    if (chunk->form == CHUNK_INTEGERS)
        read_integers(chunk, pick, phys_size[chunk->phys], buffer->values);
    else if (chunk->form == CHUNK_STRINGS)
        read_strings(chunk, pick, buffer->values);
    else if (pick->rows)
        pick_plain(chunk, pick, buffer->values);
    else
        out->values = (char *)chunk->values + (size_t)pick->first * phys_size[chunk->phys];
}

void chunk_read(const Chunk *chunk, uint32_t first, uint32_t count, const ChunkBuffer *buffer,
                Vector *out)
{
    Pick pick = {.first = first, .count = count};

    ASSERT(first + count <= chunk->rows_count);
    read_rows(chunk, &pick, buffer, out);
}

void chunk_gather(const Chunk *chunk, const uint32_t *rows, uint32_t count,
                  const ChunkBuffer *buffer, Vector *out)
{
    Pick pick = {.rows = rows, .count = count};

    read_rows(chunk, &pick, buffer, out);
}

void chunk_prefetch(const Chunk *chunk, const uint32_t *rows, uint32_t count)
{
    const char *values = chunk->form == CHUNK_STRINGS ? (const void *)chunk->ends : chunk->values;
    size_t width = chunk->form == CHUNK_STRINGS ? sizeof *chunk->ends
                   : chunk->form == CHUNK_PLAIN ? phys_size[chunk->phys]
                                                : chunk->width;

    if (values == NULL || count == 0)
        return;
    size_t first = rows[0] * width, last = rows[count - 1] * width;
    if (count > 1 && last - first < (size_t)count * LINE_BYTES / 2)
        return; /* the processor finds a sequence itself */
    for (uint32_t i = 0; i < count; i++)
        prefetch_far(values + rows[i] * width);
}

void chunk_prefetch_strings(const Chunk *chunk, const uint32_t *rows, uint32_t count)
{
    for (uint32_t i = 0; chunk->form == CHUNK_STRINGS && i < count; i++) {
        Str string = chunk_string(chunk, rows[i]);

        prefetch_far(string.ptr);
        prefetch_far(string.ptr + MIN(string.len, (size_t)LINE_BYTES));
    }
}

uint32_t chunk_find_code(const Chunk *chunk, const Vector *v, uint32_t row)
{
    const StrView *value = &vector_at(v, StrView, row);
    bool null = vector_is_null(v, row);
    uint32_t code = 0;

    for (; code < chunk->dictionary_count; code++) {
        bool is_null = chunk->validity && !bitmap_get(chunk->validity, code);

        if (null == is_null && (null || strview_equal(value, &chunk->dictionary[code])))
            break;
    }
    return code;
}
