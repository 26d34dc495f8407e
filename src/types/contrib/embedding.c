// SPDX-License-Identifier: Apache-2.0
//
// The types `vector` and `halfvec`: text and binary forms, order and casts, with pgvector's rules
// and messages. See embedding.h.
#include "types/contrib/embedding.h"

#include "base/hash.h"
#include "base/vectorize.h"
#include "types/array.h"
#include "types/cast_int.h"
#include "types/io_int.h"
#include "types/wire_reader.h"

#include <math.h>

#define HALF_INFINITY 0x7c00u
#define HALF_SIGN     0x8000u

// --- elements -----------------------------------------------------------------------------------

static inline uint32_t float_bits(float element)
{
    uint32_t bits;

    memcpy(&bits, &element, sizeof bits);
    return bits;
}

static inline float bits_float(uint32_t bits)
{
    float element;

    memcpy(&element, &bits, sizeof element);
    return element;
}

/* Of a finite half. The product moves the exponent's bias from 15 to 127. */
static inline float half_float(uint32_t half)
{
    return bits_float((half & HALF_SIGN) << 16 | (half & ~HALF_SIGN) << 13) * 0x1p112f;
}

/* Rounds to the nearest half, and ties to even. */
static uint16_t float_half(float element)
{
    uint32_t sign = float_bits(element) >> 16 & HALF_SIGN;
    float size = fabsf(element);
    uint32_t bits = float_bits(size);

    if (!(size < 65520))
        return (uint16_t)(sign | HALF_INFINITY);
    if (size < 0x1p-14f) /* subnormal: the sum rounds to a multiple of 2^-24 */
        return (uint16_t)(sign | (float_bits(size + 0.5f) - float_bits(0.5f)));
    return (uint16_t)(sign | (bits - (112u << 23) + 0xfff + (bits >> 13 & 1)) >> 13);
}

float embedding_round(Oid type, float element)
{
    if (type != OID_HALFVEC)
        return element;
    uint16_t half = float_half(element);
    return (half & HALF_INFINITY) == HALF_INFINITY ? copysignf(INFINITY, element)
                                                   : half_float(half);
}

static uint32_t element_bits(Str value, uint32_t bytes, uint32_t at)
{
    uint16_t half;

    if (bytes == sizeof(float))
        return float_bits(embedding_at(value, at));
    memcpy(&half, value.ptr + at * sizeof half, sizeof half);
    return half;
}

VECTORIZED_FLOATS static void widen_halves(const char *restrict halves, size_t count,
                                           float *restrict out)
{
    for (size_t i = 0; i < count; i++) {
        uint16_t half;
        memcpy(&half, halves + i * sizeof half, sizeof half);
        out[i] = half_float(half);
    }
}

Str embedding_widen(Oid type, Str value, float *out)
{
    size_t count = value.len / embedding_element_bytes(type);

    if (type == OID_HALFVEC)
        widen_halves(value.ptr, count, out);
    else
        memcpy(out, value.ptr, count * sizeof *out);
    return str_make((const char *)out, count * sizeof *out);
}

Str embedding_floats(Scope *scope, Oid type, Str value)
{
    if (type != OID_HALFVEC)
        return value;
    return embedding_widen(type, value, scope_alloc(scope, 2 * value.len));
}

// --- new values ---------------------------------------------------------------------------------

static const char *name_of(Oid type)
{
    return type_info(type)->name;
}

Status embedding_new(Ctx *ctx, Scope *scope, Oid type, int64_t dimensions, float **out)
{
    Status st = OK;

    *out = NULL;
    if (dimensions < 1)
        FAIL(ctx, E_DATA_EXCEPTION, "%s must have at least 1 dimension", name_of(type));
    if (dimensions > EMBEDDING_DIMENSIONS_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "%s cannot have more than %d dimensions", name_of(type),
             EMBEDDING_DIMENSIONS_MAX);
    TRY(scope_alloc_data(ctx, scope, (size_t)dimensions * sizeof(float), (void **)out));
done:
    return st;
}

Status embedding_check_typmod(Ctx *ctx, Str value, SqlType type)
{
    size_t dimensions = value.len / embedding_element_bytes(type.oid);

    if (type.typmod < 0 || dimensions == (size_t)type.typmod)
        return OK;
    return error_raise(ctx, E_DATA_EXCEPTION, "expected %d dimensions, not %zu", type.typmod,
                       dimensions);
}

Status embedding_make_typmod(Ctx *ctx, Oid type, int32_t dimensions, int32_t *out)
{
    if (dimensions < 1)
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                           "dimensions for type %s must be at least 1", name_of(type));
    if (dimensions > EMBEDDING_DIMENSIONS_MAX)
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                           "dimensions for type %s cannot exceed %d", name_of(type),
                           EMBEDDING_DIMENSIONS_MAX);
    *out = dimensions;
    return OK;
}

Status embedding_finish(Ctx *ctx, float *elements, uint32_t count, Datum *out)
{
    Oid type = out->type.oid;
    Str value = str_make((const char *)elements, (size_t)count * embedding_element_bytes(type));

    for (uint32_t i = 0; i < count; i++) {
        if (!isfinite(elements[i]))
            return error_raise(ctx, E_DATA_EXCEPTION, "%s not allowed in %s",
                               isnan(elements[i]) ? "NaN" : "infinite value", name_of(type));
        if (type != OID_HALFVEC)
            continue;
        uint16_t half = float_half(elements[i]);
        if ((half & HALF_INFINITY) == HALF_INFINITY)
            return error_raise(ctx, E_NUMERIC_OUT_OF_RANGE,
                               "\"%g\" is out of range for type halfvec", elements[i]);
        memcpy((char *)elements + i * sizeof half, &half, sizeof half);
    }
    out->string = strview_make(value.ptr, value.len);
    return embedding_check_typmod(ctx, value, out->type);
}

// --- text and binary forms ----------------------------------------------------------------------

/* Unlike a real, an element that underflows becomes zero. */
static Status parse_element(Ctx *ctx, Scope *scope, Oid type, Str whole, Str text, float *out)
{
    Datum number;
    Status st = type_input(ctx, scope, sql_type(OID_FLOAT4), text, NULL, &number);

    if (st == OK) {
        *out = number.float32;
        return OK;
    }
    error_clear(ctx);
    if (st != E_NUMERIC_OUT_OF_RANGE)
        return io_bad_syntax(ctx, name_of(type), whole);
    if (type_input(ctx, scope, sql_type(OID_FLOAT8), text, NULL, &number) == OK &&
        fabs(number.float64) < 1) {
        *out = (float)number.float64;
        return OK;
    }
    error_clear(ctx);
    return error_raise(ctx, E_NUMERIC_OUT_OF_RANGE, "\"%.*s\" is out of range for type %s",
                       (int)text.len, text.ptr, name_of(type));
}

static Status embedding_input(TYPE_READ_PARAMS)
{
    Status st = OK;
    Str list = str_trim(text);
    float *elements;

    if (list.len < 2 || list.ptr[0] != '[' || list.ptr[list.len - 1] != ']')
        return io_bad_syntax(ctx, name_of(out->type.oid), text);
    list = str_trim(str_make(list.ptr + 1, list.len - 2));
    uint32_t count = list.len > 0;
    for (size_t i = 0; i < list.len; i++)
        count += list.ptr[i] == ',';
    TRY(embedding_new(ctx, scope, out->type.oid, count, &elements));
    for (size_t i = 0, start = 0; i < count; i++) {
        const char *comma = memchr(list.ptr + start, ',', list.len - start);
        size_t end = comma ? (size_t)(comma - list.ptr) : list.len;
        TRY(parse_element(ctx, scope, out->type.oid, text,
                          str_trim(str_make(list.ptr + start, end - start)), &elements[i]));
        start = end + 1;
    }
    TRY(embedding_finish(ctx, elements, count, out));
done:
    return st;
}

static void embedding_output(TYPE_WRITE_PARAMS)
{
    Str value = vector_str(v, row);
    uint32_t bytes = embedding_element_bytes(v->type.oid);
    Datum element = {.type = sql_type(OID_FLOAT4)};

    for (uint32_t i = 0; i < value.len / bytes; i++) {
        uint32_t bits = element_bits(value, bytes, i);
        strbuf_append_char(out, i ? ',' : '[');
        element.float32 = bytes == sizeof(float) ? bits_float(bits) : half_float(bits);
        type_output_datum(out, &element, NULL);
    }
    strbuf_append_char(out, ']');
}

static float received_element(uint32_t bits, uint32_t bytes)
{
    if (bytes == sizeof(float))
        return bits_float(bits);
    if ((bits & HALF_INFINITY) != HALF_INFINITY)
        return half_float(bits);
    return (bits & ~HALF_SIGN) == HALF_INFINITY ? INFINITY : NAN;
}

static Status embedding_receive(TYPE_READ_PARAMS)
{
    Status st = OK;
    WireReader reader = {.rest = text};
    uint32_t bytes = embedding_element_bytes(out->type.oid);
    uint32_t count = (uint32_t)wire_take_uint(&reader, 2);
    uint32_t unused = (uint32_t)wire_take_uint(&reader, 2);
    Str sent = wire_take(&reader, (size_t)count * bytes);
    float *elements;

    TRY(wire_finish(ctx, &reader));
    if (unused)
        FAIL(ctx, E_DATA_EXCEPTION, "expected unused to be 0, not %u", unused);
    TRY(embedding_new(ctx, scope, out->type.oid, count, &elements));
    for (size_t i = 0; i < count; i++)
        elements[i] = received_element((uint32_t)io_get_be(sent.ptr + i * bytes, bytes), bytes);
    TRY(embedding_finish(ctx, elements, count, out));
done:
    return st;
}

static void embedding_send(TYPE_WRITE_PARAMS)
{
    Str value = vector_str(v, row);
    uint32_t bytes = embedding_element_bytes(v->type.oid);

    io_put_be(out, value.len / bytes, 2);
    io_put_be(out, 0, 2);
    for (uint32_t i = 0; i < value.len / bytes; i++)
        io_put_be(out, element_bits(value, bytes, i), bytes);
}

// --- order --------------------------------------------------------------------------------------

/* Ordered as the numbers are; the two zeros are equal. */
static uint32_t ordered_bits(Str value, uint32_t bytes, uint32_t at)
{
    uint32_t bits = element_bits(value, bytes, at), sign = UINT32_C(1) << (8 * bytes - 1);

    return bits > sign ? ~bits & (sign - 1) : bits | sign;
}

static int compare_values(Str a, Str b, uint32_t bytes)
{
    for (uint32_t i = 0; i < MIN(a.len, b.len) / bytes; i++) {
        if (ordered_bits(a, bytes, i) != ordered_bits(b, bytes, i))
            return ordered_bits(a, bytes, i) < ordered_bits(b, bytes, i) ? -1 : 1;
    }
    return (a.len > b.len) - (a.len < b.len);
}

static uint64_t hash_elements(Str value, uint32_t bytes)
{
    uint64_t hash = value.len;

    for (uint32_t i = 0; i < value.len / bytes; i++)
        hash = hash_combine(hash, ordered_bits(value, bytes, i));
    return hash_u64(hash);
}

static void put_sort_key(StrBuf *out, Str value, uint32_t bytes)
{
    for (uint32_t i = 0; i < value.len / bytes; i++)
        io_put_be(out, ordered_bits(value, bytes, i), bytes);
}

/* Any bits are safe to compute with, so a scan does not look at the elements. */
static Status check_length(Ctx *ctx, Str value, uint32_t bytes)
{
    if (value.len == 0 || value.len % bytes || value.len / bytes > EMBEDDING_DIMENSIONS_MAX)
        return error_raise(ctx, E_DATA_CORRUPTED, "invalid vector of %zu bytes", value.len);
    return OK;
}

#define DEFINE_OPS(name, Element)                                                     \
    static int name##_compare(Str a, Str b)                                           \
    {                                                                                 \
        return compare_values(a, b, sizeof(Element));                                 \
    }                                                                                 \
    static uint64_t name##_hash(Str value)                                            \
    {                                                                                 \
        return hash_elements(value, sizeof(Element));                                 \
    }                                                                                 \
    static void name##_sort_key(StrBuf *out, Str value)                               \
    {                                                                                 \
        put_sort_key(out, value, sizeof(Element));                                    \
    }                                                                                 \
    static Status name##_check(Ctx *ctx, Str value)                                   \
    {                                                                                 \
        return check_length(ctx, value, sizeof(Element));                             \
    }                                                                                 \
    const TypeOps name##_ops = {                                                      \
        .io = {embedding_input, embedding_output, embedding_receive, embedding_send}, \
        .compare = name##_compare,                                                    \
        .hash = name##_hash,                                                          \
        .sort_key = name##_sort_key,                                                  \
        .check = name##_check};

DEFINE_OPS(embedding, float)
DEFINE_OPS(halfvec, uint16_t)

// --- casts --------------------------------------------------------------------------------------

CAST_KERNEL(cast_array_embedding)
{
    Status st = OK;
    ArrayView array;
    float *elements;

    array_view(datum_str(in), &array);
    if (array.dimensions > 1)
        FAIL(call->ctx, E_DATA_EXCEPTION, "array must be 1-D");
    TRY(embedding_new(call->ctx, call->scope, out->type.oid, array.count, &elements));
    for (uint32_t i = 0; i < array.count; i++) {
        Datum element = array_get(&array, i);
        if (element.is_null)
            FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED, "array must not contain nulls");
        if (element.type.oid == OID_NUMERIC)
            TRY(cast_datum(call->ctx, call->scope, (Datum[]){element}, sql_type(OID_FLOAT4), true,
                           call->io, &element));
        elements[i] = element.type.oid == OID_INT4     ? (float)element.int32
                      : element.type.oid == OID_FLOAT8 ? (float)element.float64
                                                       : element.float32;
    }
    TRY(embedding_finish(call->ctx, elements, array.count, out));
done:
    return st;
}

CAST_KERNEL(cast_embedding_embedding)
{
    Status st = OK;
    uint32_t count = (uint32_t)(datum_str(in).len / embedding_element_bytes(in->type.oid));
    float *elements;

    TRY(embedding_new(call->ctx, call->scope, out->type.oid, count, &elements));
    embedding_widen(in->type.oid, datum_str(in), elements);
    TRY(embedding_finish(call->ctx, elements, count, out));
done:
    return st;
}

CAST_KERNEL(cast_embedding_array)
{
    Scope *scratch = scope_open(call->scope, "vector elements");
    Str value = embedding_floats(scratch, in->type.oid, datum_str(in));
    uint32_t count = embedding_dimensions(value);
    Datum *elements = scope_new_array(scratch, Datum, count);

    for (uint32_t i = 0; i < count; i++)
        elements[i] = (Datum){.type = sql_type(OID_FLOAT4), .float32 = embedding_at(value, i)};
    Status st =
        array_make_1d(call->ctx, call->scope, sql_type(OID_FLOAT4), elements, count, &out->string);
    scope_close(scratch);
    return st;
}
