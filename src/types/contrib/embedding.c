// SPDX-License-Identifier: Apache-2.0
//
// The type `vector`: text and binary forms, order and casts, with pgvector's rules and messages.
// See embedding.h.
#include "types/contrib/embedding.h"

#include "base/hash.h"
#include "types/array.h"
#include "types/cast_int.h"
#include "types/io_int.h"
#include "types/wire_reader.h"

#include <math.h>

Status embedding_new(Ctx *ctx, Scope *scope, int64_t dimensions, float **out)
{
    Status st = OK;

    *out = NULL;
    if (dimensions < 1)
        FAIL(ctx, E_DATA_EXCEPTION, "vector must have at least 1 dimension");
    if (dimensions > EMBEDDING_DIMENSIONS_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "vector cannot have more than %d dimensions",
             EMBEDDING_DIMENSIONS_MAX);
    TRY(scope_alloc_data(ctx, scope, (size_t)dimensions * sizeof(float), (void **)out));
done:
    return st;
}

Status embedding_check_typmod(Ctx *ctx, Str value, int32_t typmod)
{
    if (typmod < 0 || embedding_dimensions(value) == (uint32_t)typmod)
        return OK;
    return error_raise(ctx, E_DATA_EXCEPTION, "expected %d dimensions, not %u", typmod,
                       embedding_dimensions(value));
}

Status embedding_make_typmod(Ctx *ctx, int32_t dimensions, int32_t *out)
{
    if (dimensions < 1)
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                           "dimensions for type vector must be at least 1");
    if (dimensions > EMBEDDING_DIMENSIONS_MAX)
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                           "dimensions for type vector cannot exceed %d", EMBEDDING_DIMENSIONS_MAX);
    *out = dimensions;
    return OK;
}

/* Checks new elements against out->type and makes them the value. */
static Status finish(Ctx *ctx, const float *elements, uint32_t count, Datum *out)
{
    Str value = str_make((const char *)elements, count * sizeof(float));

    for (uint32_t i = 0; i < count; i++) {
        if (!isfinite(elements[i]))
            return error_raise(ctx, E_DATA_EXCEPTION, "%s not allowed in vector",
                               isnan(elements[i]) ? "NaN" : "infinite value");
    }
    out->string = strview_make(value.ptr, value.len);
    return embedding_check_typmod(ctx, value, out->type.typmod);
}

// --- text and binary forms ----------------------------------------------------------------------

/* Unlike a real, an element that underflows becomes zero. */
static Status parse_element(Ctx *ctx, Scope *scope, Str whole, Str text, float *out)
{
    Datum number;
    Status st = type_input(ctx, scope, sql_type(OID_FLOAT4), text, NULL, &number);

    if (st == OK) {
        *out = number.float32;
        return OK;
    }
    error_clear(ctx);
    if (st != E_NUMERIC_OUT_OF_RANGE)
        return io_bad_syntax(ctx, "vector", whole);
    if (type_input(ctx, scope, sql_type(OID_FLOAT8), text, NULL, &number) == OK &&
        fabs(number.float64) < 1) {
        *out = (float)number.float64;
        return OK;
    }
    error_clear(ctx);
    return error_raise(ctx, E_NUMERIC_OUT_OF_RANGE, "\"%.*s\" is out of range for type vector",
                       (int)text.len, text.ptr);
}

static Status embedding_input(TYPE_READ_PARAMS)
{
    Status st = OK;
    Str list = str_trim(text);
    float *elements;

    if (list.len < 2 || list.ptr[0] != '[' || list.ptr[list.len - 1] != ']')
        return io_bad_syntax(ctx, "vector", text);
    list = str_trim(str_make(list.ptr + 1, list.len - 2));
    uint32_t count = list.len > 0;
    for (size_t i = 0; i < list.len; i++)
        count += list.ptr[i] == ',';
    TRY(embedding_new(ctx, scope, count, &elements));
    for (size_t i = 0, start = 0; i < count; i++) {
        const char *comma = memchr(list.ptr + start, ',', list.len - start);
        size_t end = comma ? (size_t)(comma - list.ptr) : list.len;
        TRY(parse_element(ctx, scope, text, str_trim(str_make(list.ptr + start, end - start)),
                          &elements[i]));
        start = end + 1;
    }
    TRY(finish(ctx, elements, count, out));
done:
    return st;
}

static void embedding_output(TYPE_WRITE_PARAMS)
{
    Str value = vector_str(v, row);
    Datum element = {.type = sql_type(OID_FLOAT4)};

    for (uint32_t i = 0; i < embedding_dimensions(value); i++) {
        strbuf_append_char(out, i ? ',' : '[');
        element.float32 = embedding_at(value, i);
        type_output_datum(out, &element, NULL);
    }
    strbuf_append_char(out, ']');
}

static Status embedding_receive(TYPE_READ_PARAMS)
{
    Status st = OK;
    WireReader reader = {.rest = text};
    uint32_t count = (uint32_t)wire_take_uint(&reader, 2);
    uint32_t unused = (uint32_t)wire_take_uint(&reader, 2);
    Str bytes = wire_take(&reader, count * sizeof(float));
    float *elements;

    TRY(wire_finish(ctx, &reader));
    if (unused)
        FAIL(ctx, E_DATA_EXCEPTION, "expected unused to be 0, not %u", unused);
    TRY(embedding_new(ctx, scope, count, &elements));
    for (uint32_t i = 0; i < count; i++) {
        uint32_t bits = (uint32_t)io_get_be(bytes.ptr + i * sizeof bits, sizeof bits);
        memcpy(&elements[i], &bits, sizeof bits);
    }
    TRY(finish(ctx, elements, count, out));
done:
    return st;
}

static uint32_t float_bits(float element)
{
    uint32_t bits;

    memcpy(&bits, &element, sizeof bits);
    return bits;
}

static void embedding_send(TYPE_WRITE_PARAMS)
{
    Str value = vector_str(v, row);

    io_put_be(out, embedding_dimensions(value), 2);
    io_put_be(out, 0, 2);
    for (uint32_t i = 0; i < embedding_dimensions(value); i++)
        io_put_be(out, float_bits(embedding_at(value, i)), 4);
}

// --- order --------------------------------------------------------------------------------------

/* Ordered as the floats are; the two zeros are equal. */
static uint32_t ordered_bits(Str value, uint32_t at)
{
    float element = embedding_at(value, at);
    uint32_t bits = element == 0 ? 0 : float_bits(element);

    return bits >> 31 ? ~bits : bits | UINT32_C(1) << 31;
}

static int embedding_compare(Str a, Str b)
{
    for (uint32_t i = 0; i < MIN(embedding_dimensions(a), embedding_dimensions(b)); i++) {
        if (ordered_bits(a, i) != ordered_bits(b, i))
            return ordered_bits(a, i) < ordered_bits(b, i) ? -1 : 1;
    }
    return (a.len > b.len) - (a.len < b.len);
}

static uint64_t embedding_hash(Str value)
{
    uint64_t hash = value.len;

    for (uint32_t i = 0; i < embedding_dimensions(value); i++)
        hash = hash_combine(hash, ordered_bits(value, i));
    return hash_u64(hash);
}

static void embedding_sort_key(StrBuf *out, Str value)
{
    for (uint32_t i = 0; i < embedding_dimensions(value); i++)
        io_put_be(out, ordered_bits(value, i), 4);
}

/* Any bits are safe to compute with, so a scan does not look at the elements. */
static Status embedding_check(Ctx *ctx, Str value)
{
    if (value.len == 0 || value.len % sizeof(float) ||
        value.len > EMBEDDING_DIMENSIONS_MAX * sizeof(float))
        return error_raise(ctx, E_DATA_CORRUPTED, "invalid vector of %zu bytes", value.len);
    return OK;
}

const TypeOps embedding_ops = {
    .io = {embedding_input, embedding_output, embedding_receive, embedding_send},
    .compare = embedding_compare,
    .hash = embedding_hash,
    .sort_key = embedding_sort_key,
    .check = embedding_check};

// --- casts --------------------------------------------------------------------------------------

CAST_KERNEL(cast_array_embedding)
{
    Status st = OK;
    ArrayView array;
    float *elements;

    array_view(datum_str(in), &array);
    if (array.dimensions > 1)
        FAIL(call->ctx, E_DATA_EXCEPTION, "array must be 1-D");
    TRY(embedding_new(call->ctx, call->scope, array.count, &elements));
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
    TRY(finish(call->ctx, elements, array.count, out));
done:
    return st;
}

CAST_KERNEL(cast_embedding_array)
{
    Str value = datum_str(in);
    uint32_t count = embedding_dimensions(value);
    Scope *scratch = scope_open(call->scope, "vector elements");
    Datum *elements = scope_new_array(scratch, Datum, count);

    for (uint32_t i = 0; i < count; i++)
        elements[i] = (Datum){.type = sql_type(OID_FLOAT4), .float32 = embedding_at(value, i)};
    Status st =
        array_make_1d(call->ctx, call->scope, sql_type(OID_FLOAT4), elements, count, &out->string);
    scope_close(scratch);
    return st;
}
