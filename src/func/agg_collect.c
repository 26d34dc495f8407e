// SPDX-License-Identifier: Apache-2.0
//
// Aggregates that keep every value: string_agg and array_agg. Rows come in the order that the call
// asked for. Buffers double in the aggregate's memory. See agg.h.
#include "func/agg_values.h"
#include "types/array_editor.h"
#include "types/xml/xml.h"

/* --- string_agg --- */

/* The text so far, each value led by its delimiter; the first one's is cut off at the end. */
typedef struct TextState {
    AggText text;
    size_t first_delimiter;
    bool any;
} TextState;

AGG_BYTES(string_agg, TextState)

static NOINLINE Status grow_text(AggCall *call, AggText *s, size_t more)
{
    Status st = OK;
    size_t cap = MAX(align_up(s->count + more, 16), s->cap * 2);
    void *bytes;

    TRY(ctx_check_cancel(call->ctx));
    if (s->count + more > (size_t)0x3fffffff)
        FAIL(call->ctx, E_PROGRAM_LIMIT_EXCEEDED, "string buffer exceeds maximum length");
    TRY(scope_alloc_data(call->ctx, call->scope, cap, &bytes));
    if (s->count)
        memcpy(bytes, s->bytes, s->count);
    s->bytes = bytes;
    s->cap = cap;
done:
    return st;
}

Status agg_text_reserve(AggCall *call, AggText *s, size_t more)
{
    return more > s->cap - s->count ? grow_text(call, s, more) : OK;
}

Status agg_text_append(AggCall *call, AggText *s, Str text)
{
    Status st = OK;

    if (text.len == 0)
        return OK;
    TRY(agg_text_reserve(call, s, text.len));
    memcpy(s->bytes + s->count, text.ptr, text.len);
    s->count += text.len;
done:
    return st;
}

static Status add_text(AggCall *call, TextState *s, const Vector *const *in, uint32_t row)
{
    Status st = OK;
    Str delimiter = {0};

    if (vector_is_null(in[0], row))
        goto done;
    if (!vector_is_null(in[1], row))
        delimiter = strview_str(&vector_at(in[1], StrView, row));
    if (!s->any)
        s->first_delimiter = delimiter.len;
    s->any = true;
    TRY(agg_text_append(call, &s->text, delimiter));
    TRY(agg_text_append(call, &s->text, strview_str(&vector_at(in[0], StrView, row))));
done:
    return st;
}

Status agg_string_agg_update(AggCall *call, const Vector *const *in, uint32_t rows,
                             void *const *states)
{
    Status st = OK;

    for (uint32_t i = 0; i < rows; i++)
        TRY(add_text(call, states[i], in, i));
done:
    return st;
}

Status agg_string_agg_update_one(AggCall *call, const Vector *const *in, uint32_t rows, void *state)
{
    Status st = OK;

    for (uint32_t i = 0; i < rows; i++)
        TRY(add_text(call, state, in, i));
done:
    return st;
}

Status agg_string_agg_combine(AggCall *call, void *into, const void *from)
{
    TextState *s = into;
    const TextState *f = from;

    if (!f->any)
        return OK;
    if (!s->any)
        s->first_delimiter = f->first_delimiter;
    s->any = true;
    return agg_text_append(call, &s->text, (Str){f->text.bytes, f->text.count});
}

AGG_FINISH(string_agg, TextState, !s->any,
           vector_flat(out, StrView)[i] = strview_make(s->text.count > s->first_delimiter
                                                           ? s->text.bytes + s->first_delimiter
                                                           : "",
                                                       s->text.count - s->first_delimiter))

/* --- xmlagg: the same without delimiters, and with one declaration for all values --- */

typedef struct XmlState {
    AggText content;
    XmlDeclaration declaration;
    bool any;
} XmlState;

AGG_BYTES(xmlagg, XmlState)

static Status append_xml(AggCall *call, XmlState *s, XmlDeclaration declaration, Str content)
{
    if (!s->any && declaration.version.ptr)
        s->declaration.version = str_copy(call->scope, declaration.version);
    if (!s->any)
        s->declaration.standalone = STR("yes");
    xml_declaration_merge(&s->declaration, declaration);
    s->any = true;
    return agg_text_append(call, &s->content, content);
}

static Status add_xml(AggCall *call, XmlState *s, const Vector *values, uint32_t row)
{
    if (vector_is_null(values, row))
        return OK;
    Str text = strview_str(&vector_at(values, StrView, row));
    XmlDeclaration own = xml_declaration(text);

    return append_xml(call, s, own, str_make(text.ptr + own.bytes, text.len - own.bytes));
}

Status agg_xmlagg_update(AggCall *call, const Vector *const *in, uint32_t rows, void *const *states)
{
    Status st = OK;

    for (uint32_t i = 0; i < rows; i++)
        TRY(add_xml(call, states[i], in[0], i));
done:
    return st;
}

Status agg_xmlagg_update_one(AggCall *call, const Vector *const *in, uint32_t rows, void *state)
{
    Status st = OK;

    for (uint32_t i = 0; i < rows; i++)
        TRY(add_xml(call, state, in[0], i));
done:
    return st;
}

Status agg_xmlagg_combine(AggCall *call, void *into, const void *from)
{
    const XmlState *f = from;

    return f->any
               ? append_xml(call, into, f->declaration, (Str){f->content.bytes, f->content.count})
               : OK;
}

static Status finish_xml(AggCall *call, const XmlState *s, StrView *out)
{
    Status st = OK;
    AggText whole = s->content;
    StrBuf declaration = {0};

    xml_append_declaration(&declaration, s->declaration);
    if (declaration.len) {
        whole = (AggText){0};
        TRY(agg_text_append(call, &whole, strbuf_str(&declaration)));
        TRY(agg_text_append(call, &whole, (Str){s->content.bytes, s->content.count}));
    }
    *out = strview_make(whole.count ? whole.bytes : "", whole.count);
done:
    strbuf_free(&declaration);
    return st;
}

AGG_FINISH(xmlagg, XmlState, !s->any,
           if (finish_xml(call, s, &vector_flat(out, StrView)[i]) !=
               OK) return call->ctx->error.status)

/* --- array_agg --- */

Status agg_values_push(AggCall *call, AggValues *s, Datum element)
{
    Status st = OK;
    void *bytes;

    if (s->count == s->cap) {
        uint32_t cap = MAX(8, s->cap * 2);
        if (s->count >= ARRAY_ELEMENTS_MAX)
            FAIL(call->ctx, E_PROGRAM_LIMIT_EXCEEDED, "array size exceeds the maximum allowed (%d)",
                 ARRAY_ELEMENTS_MAX);
        TRY(scope_alloc_data(call->ctx, call->scope, cap * sizeof(Datum), &bytes));
        if (s->count)
            memcpy(bytes, s->elements, s->count * sizeof(Datum));
        s->elements = bytes;
        s->cap = cap;
    }
    if (!element.is_null)
        TRY(value_own(call->ctx, call->scope, type_phys(element.type), element.bytes));
    s->elements[s->count++] = element;
done:
    return st;
}

/* The elements lie as they will in the array: values of a fixed width side by side, zeroed for a
   NULL. A string has its length in front of it, which becomes an offset at the end. */
typedef struct ArrayState {
    AggText elements;
    AggText nulls; /* the uint32_t numbers of the elements that are NULL */
    uint32_t count;
    uint32_t arrays;  /* that array_agg(anyarray) has stacked */
    ArrayShape shape; /* of each of those; array_agg(anyelement) has no room for it */
} ArrayState;

AGG_BYTES(array_agg_arrays, ArrayState)

uint32_t agg_array_agg_bytes(UNUSED const SqlType *args)
{
    return (uint32_t)align_up(offsetof(ArrayState, shape), 16);
}

static Status check_size(Ctx *ctx, uint64_t count, uint64_t bytes)
{
    if (count <= ARRAY_ELEMENTS_MAX && bytes <= ARRAY_BYTES_MAX)
        return OK;
    return error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED, "array size exceeds the maximum allowed (%d)",
                       count > ARRAY_ELEMENTS_MAX ? ARRAY_ELEMENTS_MAX : (int)ARRAY_BYTES_MAX);
}

/* `value` is as it lies in a vector; NULL stands for SQL NULL. */
static Status push_element(AggCall *call, ArrayState *s, PhysType phys, const void *value)
{
    Status st = OK;
    Str text = value && phys == PHYS_STRING ? strview_str(value) : (Str){"", 0};
    uint32_t length = (uint32_t)text.len;
    size_t bytes = phys == PHYS_STRING ? sizeof length + length : phys_size[phys];

    TRY(check_size(call->ctx, (uint64_t)s->count + 1, s->elements.count + bytes));
    TRY(agg_text_reserve(call, &s->elements, bytes));
    char *to = s->elements.bytes + s->elements.count;
    if (phys == PHYS_STRING) {
        memcpy(to, &length, sizeof length);
        memcpy(to + sizeof length, text.ptr, length);
    } else if (value) {
        memcpy(to, value, bytes);
    } else {
        memset(to, 0, bytes);
    }
    if (value == NULL)
        TRY(agg_text_append(call, &s->nulls, (Str){(const char *)&s->count, sizeof s->count}));
    else if (phys == PHYS_NUMERIC)
        TRY(value_own(call->ctx, call->scope, phys, to));
    s->elements.count += bytes;
    s->count++;
done:
    return st;
}

static Status push_datum(AggCall *call, ArrayState *s, Datum element)
{
    return push_element(call, s, type_phys(element.type), element.is_null ? NULL : element.bytes);
}

static Status add_element(AggCall *call, ArrayState *s, const Vector *const *in, uint32_t row)
{
    const Vector *v = in[0];
    const char *value = (const char *)v->values + (size_t)vector_index(v, row) * phys_size[v->phys];

    if (v->type.oid == OID_NUMERIC)
        return push_datum(call, s, element_from_vector(v, row));
    return push_element(call, s, v->phys, vector_is_null(v, row) ? NULL : value);
}

static bool same_shape(const ArrayState *s, const ArrayView *view)
{
    if (s->shape.dimensions != view->dimensions)
        return false;
    for (int i = 0; i < view->dimensions; i++) {
        if (s->shape.lengths[i] != view->lengths[i] || s->shape.lower[i] != view->lower[i])
            return false;
    }
    return true;
}

static Status add_array(AggCall *call, ArrayState *s, const Vector *const *in, uint32_t row)
{
    Status st = OK;
    ArrayView view;

    if (vector_is_null(in[0], row))
        FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED, "cannot accumulate null arrays");
    array_view(strview_str(&vector_at(in[0], StrView, row)), &view);
    if (view.dimensions == 0)
        FAIL(call->ctx, E_ARRAY_SUBSCRIPT, "cannot accumulate empty arrays");
    if (view.dimensions == ARRAY_DIMENSIONS_MAX)
        FAIL(call->ctx, E_PROGRAM_LIMIT_EXCEEDED,
             "number of array dimensions (%d) exceeds the maximum allowed (%d)",
             view.dimensions + 1, ARRAY_DIMENSIONS_MAX);
    if (s->arrays == 0) {
        s->shape.dimensions = view.dimensions;
        memcpy(s->shape.lengths, view.lengths, sizeof view.lengths);
        memcpy(s->shape.lower, view.lower, sizeof view.lower);
    }
    if (!same_shape(s, &view))
        FAIL(call->ctx, E_ARRAY_SUBSCRIPT, "cannot accumulate arrays of different dimensionality");
    s->arrays++;
    for (uint32_t i = 0; i < view.count; i++)
        TRY(push_datum(call, s, array_get(&view, i)));
done:
    return st;
}

static uint32_t null_number(const ArrayState *s, size_t at)
{
    uint32_t number;

    memcpy(&number, s->nulls.bytes + at * sizeof number, sizeof number);
    return number;
}

/* REQUIRES: the digits of long numerics in `from` live as long as `into` is read. */
static Status combine(AggCall *call, void *into, const void *from)
{
    Status st = OK;
    ArrayState *s = into;
    const ArrayState *f = from;

    if (f->arrays && s->arrays == 0)
        s->shape = f->shape;
    else if (f->arrays && memcmp(&s->shape, &f->shape, sizeof s->shape) != 0)
        FAIL(call->ctx, E_ARRAY_SUBSCRIPT, "cannot accumulate arrays of different dimensionality");
    TRY(check_size(call->ctx, (uint64_t)s->count + f->count,
                   s->elements.count + f->elements.count));
    TRY(agg_text_append(call, &s->elements, (Str){f->elements.bytes, f->elements.count}));
    for (size_t i = 0; i < f->nulls.count / sizeof(uint32_t); i++) {
        uint32_t number = s->count + null_number(f, i);
        TRY(agg_text_append(call, &s->nulls, (Str){(const char *)&number, sizeof number}));
    }
    s->arrays += f->arrays;
    s->count += f->count;
done:
    return st;
}

/* The form of an array of numerics depends on their values, so array_make decides it. */
static Status finish_numerics(AggCall *call, const ArrayState *s, const ArrayShape *shape,
                              StrView *out)
{
    Status st = OK;
    Scope *scope = scope_open(call->scope, "elements");
    SqlType type = sql_type(OID_NUMERIC);
    Datum *elements;

    TRY(scope_alloc_data(call->ctx, scope, s->count * sizeof(Datum), (void **)&elements));
    for (uint32_t i = 0; i < s->count; i++)
        elements[i] = (Datum){.type = type, .numeric = ((const Numeric *)s->elements.bytes)[i]};
    for (size_t i = 0; i < s->nulls.count / sizeof(uint32_t); i++)
        elements[null_number(s, i)].is_null = true;
    TRY(array_make(call->ctx, call->scope, type, shape, elements, out));
done:
    scope_close(scope);
    return st;
}

static uint8_t *put_validity(const ArrayState *s, uint8_t *to)
{
    size_t bytes = (s->count + 7) / 8;

    memset(to, 0xff, bytes);
    to[bytes - 1] = (uint8_t)(0xff >> (bytes * 8 - s->count));
    for (size_t i = 0; i < s->nulls.count / sizeof(uint32_t); i++) {
        uint32_t number = null_number(s, i);
        to[number / 8] &= (uint8_t) ~(1U << number % 8);
    }
    return to + bytes;
}

static void put_strings(const ArrayState *s, uint8_t *offsets)
{
    uint8_t *strings = offsets + ((size_t)s->count + 1) * sizeof(uint32_t);
    const char *from = s->elements.bytes;
    uint32_t offset = 0, length;

    for (uint32_t i = 0; i < s->count; i++, offsets += sizeof offset) {
        memcpy(offsets, &offset, sizeof offset);
        memcpy(&length, from, sizeof length);
        memcpy(strings + offset, from + sizeof length, length);
        from += sizeof length + length;
        offset += length;
    }
    memcpy(offsets, &offset, sizeof offset);
}

static ArrayShape result_shape(const ArrayState *s)
{
    ArrayShape shape = {.dimensions = 1, .lengths = {(int32_t)s->count}, .lower = {1}};

    if (s->arrays == 0)
        return shape;
    shape.dimensions += s->shape.dimensions;
    shape.lengths[0] = (int32_t)s->arrays;
    memcpy(shape.lengths + 1, s->shape.lengths, (size_t)s->shape.dimensions * sizeof(int32_t));
    memcpy(shape.lower + 1, s->shape.lower, (size_t)s->shape.dimensions * sizeof(int32_t));
    return shape;
}

static Status finish_one(AggCall *call, const ArrayState *s, StrView *out)
{
    Status st = OK;
    ArrayShape shape = result_shape(s);
    ArrayView view = {.element = sql_type(array_element_type(call->result_type).oid),
                      .dimensions = shape.dimensions,
                      .count = s->count};
    PhysType phys = type_phys(view.element);
    void *memory;

    if (phys == PHYS_NUMERIC)
        return finish_numerics(call, s, &shape, out);
    view.width = phys == PHYS_STRING ? 0 : phys_size[phys];
    memcpy(view.lengths, shape.lengths, sizeof view.lengths);
    memcpy(view.lower, shape.lower, sizeof view.lower);
    size_t bytes = array_header_bytes(view.dimensions) + s->elements.count +
                   (s->nulls.count ? (s->count + 7) / 8 : 0) + (view.width ? 0 : sizeof(uint32_t));
    TRY(check_size(call->ctx, s->count, bytes));
    TRY(scope_alloc_data(call->ctx, call->scope, bytes, &memory));
    uint8_t *to = array_put_header(memory, &view, s->nulls.count > 0);
    if (s->nulls.count)
        to = put_validity(s, to);
    if (view.width)
        memcpy(to, s->elements.bytes, s->elements.count);
    else
        put_strings(s, to);
    *out = strview_make(memory, bytes);
done:
    return st;
}

#define ARRAY_AGG(prefix, add)                                                                    \
    AGG_UPDATE_BY_ROW(prefix, add)                                                                \
    Status agg_##prefix##_combine(AggCall *call, void *into, const void *from)                    \
    {                                                                                             \
        return combine(call, into, from);                                                         \
    }                                                                                             \
    Status agg_##prefix##_finish(AggCall *call, void *const *states, uint32_t count, Vector *out) \
    {                                                                                             \
        Status st = OK;                                                                           \
        for (uint32_t i = 0; i < count; i++) {                                                    \
            TRY(ctx_check_cancel(call->ctx));                                                     \
            const ArrayState *s = states[i];                                                      \
            if (s->count == 0)                                                                    \
                bitmap_clear(vector_make_validity(out, call->scope, count), i);                   \
            else                                                                                  \
                TRY(finish_one(call, s, &vector_flat(out, StrView)[i]));                          \
        }                                                                                         \
done:                                                                                             \
        return st;                                                                                \
    }

ARRAY_AGG(array_agg, add_element)
ARRAY_AGG(array_agg_arrays, add_array)
