// SPDX-License-Identifier: Apache-2.0
//
// Encoding a column chunk, once, and reading vectors out of it, in tight loops over one width each.
// See chunk.h. Any thread.
#include "storage/cache/chunk.h"
#include "base/vectorize.h"

/* Readable bytes before a string: the last 16 that end with a short one are loaded as a whole. */
#define STRING_MARGIN 16

/* --- encoding: integers --------------------------------------------------------------------- */

typedef struct Limits {
    bool any; /* a row is not NULL */
    bool fits;
    int64_t min, max;
} Limits;

#define DEFINE_LIMITS(name, T)                                        \
    static void name(const Vector *v, uint32_t rows, Limits *out)     \
    {                                                                 \
        const T *values = v->values;                                  \
        T min = 0, max = 0;                                           \
        bool any = false;                                             \
                                                                      \
        for (uint32_t row = 0; row < rows; row++) {                   \
            uint32_t at = vector_index(v, row);                       \
            if (v->validity && !bitmap_get(v->validity, at))          \
                continue;                                             \
            min = !any || values[at] < min ? values[at] : min;        \
            max = !any || values[at] > max ? values[at] : max;        \
            any = true;                                               \
        }                                                             \
        out->any = any;                                               \
        out->fits = (T)(int64_t)min == min && (T)(int64_t)max == max; \
        out->min = (int64_t)min;                                      \
        out->max = (int64_t)max;                                      \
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

#define DEFINE_NARROW(name, T, W)                                             \
    static void name(const Vector *v, uint32_t rows, int64_t base, void *out) \
    {                                                                         \
        const T *values = v->values;                                          \
        W *to = out;                                                          \
                                                                              \
        for (uint32_t row = 0; row < rows; row++) {                           \
            uint32_t at = vector_index(v, row);                               \
            bool null = v->validity && !bitmap_get(v->validity, at);          \
            to[row] = null ? 0 : (W)((uint64_t)values[at] - (uint64_t)base);  \
        }                                                                     \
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
    memset(heap, 0, STRING_MARGIN);
    if (!same)
        TRY(scope_alloc_data(ctx, scope, out->rows_count * sizeof(uint32_t), &ends));
    char *at = (char *)heap + STRING_MARGIN;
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

#define DEFINE_WIDEN(name, T, W)                                                 \
    VECTORIZED static void name(const Chunk *chunk, const Pick *pick, void *out) \
    {                                                                            \
        const W *from = (const W *)chunk->values + pick->first;                  \
        const uint32_t *rows = pick->rows;                                       \
        uint32_t count = pick->count;                                            \
        uint64_t base = (uint64_t)chunk->base;                                   \
        T *to = out;                                                             \
                                                                                 \
        if (rows) {                                                              \
            for (uint32_t i = 0; i < count; i++)                                 \
                to[i] = (T)(int64_t)(from[rows[i]] + base);                      \
        } else {                                                                 \
            for (uint32_t i = 0; i < count; i++)                                 \
                to[i] = (T)(int64_t)(from[i] + base);                            \
        }                                                                        \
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

#define DEFINE_CODES(name, W)                                             \
    static void name(const Chunk *chunk, const Pick *pick, uint32_t *out) \
    {                                                                     \
        const W *from = (const W *)chunk->values + pick->first;           \
        const uint32_t *rows = pick->rows;                                \
        uint32_t count = pick->count;                                     \
                                                                          \
        for (uint32_t i = 0; i < count; i++)                              \
            out[i] = from[rows ? rows[i] : i];                            \
    }
DEFINE_CODES(codes_1, uint8_t)
DEFINE_CODES(codes_2, uint16_t)
DEFINE_CODES(codes_4, uint32_t)

/* The bytes have STRING_MARGIN readable ones before them: a short string is one load of the 16
   bytes that end where it does, shifted into place. */
static ALWAYS_INLINE void make_view(const char *bytes, uint32_t len, StrView *out)
{
    if (len > STRVIEW_INLINE_MAX) {
        out->len = len;
        memcpy(out->prefix, bytes, 4);
        out->ptr = bytes;
        return;
    }
    uint128_t word = 0;
    if (len) {
        memcpy(&word, bytes + len - 16, 16);
        word >>= 8 * (16 - len);
    }
    word = word << 32 | len;
    memcpy(out, &word, 16);
}

static void read_strings(const Chunk *chunk, const Pick *from, StrView *out)
{
    const Pick pick = *from;
    enum { LINE_BYTES = 64, PREFETCH_ROWS = 32 };
    const uint32_t *ends = chunk->ends;
    const char *bytes = chunk->bytes;
    uint32_t length = chunk->length;

    for (uint32_t i = 0; i < pick.count; i++) {
        uint32_t row = pick.first + (pick.rows ? pick.rows[i] : i);

        if (ends) {
            uint32_t start = row ? ends[row - 1] : 0;
            /* Long values are too far apart for the processor's own prefetching. */
            if (ends[row] - start >= LINE_BYTES && !pick.rows && i + PREFETCH_ROWS < pick.count) {
                __builtin_prefetch(bytes + ends[row + PREFETCH_ROWS]);
                __builtin_prefetch(bytes + ends[row + PREFETCH_ROWS] + LINE_BYTES);
            }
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
        memset(out, 0, words * sizeof *out);
        for (uint32_t i = 0; i < pick->count; i++)
            out[i >> 6] |= (uint64_t)bitmap_get(chunk->validity, pick->first + pick->rows[i])
                           << (i & 63);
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

void chunk_buffer_init(ChunkBuffer *out, Scope *scope, SqlType type, uint32_t rows)
{
    PhysType phys = type_phys(type);

    out->values = scope_alloc(scope, (size_t)phys_size[phys] * rows);
    out->validity = scope_new_array(scope, uint64_t, bitmap_words(rows));
    out->indexes = phys == PHYS_STRING ? scope_new_array(scope, uint32_t, rows) : NULL;
}

static void read_codes(const Chunk *chunk, const Pick *pick, const ChunkBuffer *buffer, Vector *out)
{
    switch (chunk->width) {
    case 0: memset(buffer->indexes, 0, pick->count * sizeof *buffer->indexes); break;
    case 1: codes_1(chunk, pick, buffer->indexes); break;
    case 2: codes_2(chunk, pick, buffer->indexes); break;
    default: codes_4(chunk, pick, buffer->indexes); break;
    }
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
    uint32_t size_log = log_of(phys_size[chunk->phys]);
    if (chunk->form == CHUNK_INTEGERS)
        (chunk->width ? widen[log_of(chunk->width)] : fill)[size_log](chunk, pick, buffer->values);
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
