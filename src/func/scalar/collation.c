// SPDX-License-Identifier: Apache-2.0
//
// The functions that the binder puts around collated values (sql/plan/collation_key.h). The key of
// a text is text too: ICU's sort key in hexadecimal, a blank, and the original, which breaks ties
// and can be taken back out. The key of an array, a row or jsonb has such keys in place of its
// texts. Under a nondeterministic collation the original is left out, so that equal texts have
// equal keys.
#include "func/datum_kernel.h"
#include "types/blanks.h"
#include "types/collation/icu.h"
#include "types/compare.h"
#include "types/jsonb.h"
#include "types/record.h"

#include <stdio.h>

#define ORDER_DEPTH_MAX 100

/* A parsed order. With neither a collator nor fields it is bytewise. */
typedef struct Order {
    Collator *collator;
    bool is_nondeterministic;
    ARRAY(struct Order *) fields;
} Order;

typedef Status (*TextMapping)(FuncCall *call, const Order *order, Datum *text);

static Status open_collator(Ctx *ctx, Scope *scope, Str locale, void **out)
{
    return collator_open(ctx, scope, locale.ptr, (Collator **)out);
}

/* (value, collation): only marks an explicit COLLATE. */
DATUM_KERNEL(func_collate)
{
    *out = arg[0];
    return OK;
}

static Status parse_order(Ctx *ctx, Scope *scope, const char **at, int depth, Order **out)
{
    Status st = OK;
    size_t length = strcspn(*at, "(,)");

    *out = scope_new(scope, Order);
    if (length)
        TRY(collator_open(ctx, scope, scope_strndup(scope, *at, length), &(*out)->collator));
    (*out)->is_nondeterministic = locale_is_nondeterministic(str_make(*at, length));
    *at += length;
    if (length || **at != '(')
        return OK;
    do {
        Order *field;
        if (depth == ORDER_DEPTH_MAX)
            FAIL(ctx, E_STATEMENT_TOO_COMPLEX, "collated rows are nested too deeply");
        ++*at;
        TRY(parse_order(ctx, scope, at, depth + 1, &field));
        array_push(scope, &(*out)->fields, field);
    } while (**at == ',');
    *at += **at == ')';
done:
    return st;
}

static Status compile_order(Ctx *ctx, Scope *scope, Str text, void **out)
{
    return parse_order(ctx, scope, &text.ptr, 0, (Order **)out);
}

static Status text_to_key(FuncCall *call, const Order *order, Datum *value)
{
    Status st = OK;
    StrBuf *key = kernel_buffer(call), *text = kernel_buffer(call);

    TRY(scope_charge(call->ctx, call->scope, 8 * (size_t)value->string.len));
    TRY(collator_sort_key(call->ctx, order->collator,
                          significant_bytes(value->type.oid, datum_str(value)), key));
    char *digits = strbuf_reserve(text, 2 * key->len + 1);
    for (; text->len < 2 * key->len; text->len++)
        digits[text->len] =
            "0123456789abcdef"[(uint8_t)key->ptr[text->len / 2] >> (text->len % 2 ? 0 : 4) & 15];
    strbuf_append_char(text, ' ');
    if (!order->is_nondeterministic)
        strbuf_append_str(text, datum_str(value));
    TRY(type_keep_bytes(call->ctx, call->scope, strbuf_str(text), value));
done:
    return st;
}

static Status key_to_text(FuncCall *call UNUSED, const Order *order UNUSED, Datum *value)
{
    Str key = datum_str(value);
    const char *blank = memchr(key.ptr, ' ', key.len);
    size_t skipped = blank ? (size_t)(blank - key.ptr) + 1 : 0;

    return kernel_return(str_make(key.ptr + skipped, key.len - skipped), value);
}

static Status map_texts(FuncCall *call, TextMapping mapping, const Order *order, Datum *value);

static Status map_elements(FuncCall *call, TextMapping mapping, const Order *order, Datum *value)
{
    Status st = OK;
    Datum array = *value;
    DatumList elements = {0};
    ArrayView view;

    array_view(datum_str(&array), &view);
    ArrayShape shape = array_shape(&view);
    TRY(kernel_elements(call, &array, &elements));
    for (uint32_t i = 0; i < elements.count; i++)
        TRY(map_texts(call, mapping, order, &elements.data[i]));
    TRY(array_make(call->ctx, call->scope, view.element, &shape, elements.data, &value->string));
done:
    return st;
}

static Status map_fields(FuncCall *call, TextMapping mapping, const Order *order, Datum *value)
{
    Status st = OK;
    Datum row = *value;
    uint32_t count;
    Datum *fields = record_fields(call->scope, datum_str(&row), &count);

    for (uint32_t i = 0; i < MIN(count, order->fields.count); i++)
        TRY(map_texts(call, mapping, order->fields.data[i], &fields[i]));
    TRY(record_make(call->ctx, call->scope, fields, count, record_names_bytes(datum_str(&row)),
                    &value->string));
done:
    return st;
}

typedef struct JsonMapping {
    FuncCall *call;
    TextMapping mapping;
    const Order *order;
    JsonbBuilder *out;
} JsonMapping;

static Status put_mapped_string(const JsonMapping *m, Str text)
{
    Datum value = datum_string(OID_TEXT, text);
    Status st = m->mapping(m->call, m->order, &value);

    if (st == OK)
        jsonb_put_string(m->out, datum_str(&value));
    return st;
}

static void put_position(JsonbBuilder *out, uint32_t position)
{
    char digits[16];

    jsonb_put_key(out, str_make(digits, (size_t)snprintf(digits, sizeof digits, "%u", position)));
}

/* Objects are compared pair by pair in their stored order, which mapped names would change. So an
   object's key has the names as values too: {"0": name, "1": value, "2": name, ...}. */
static Status put_mapped_json(const JsonMapping *m, Str value)
{
    Status st = OK;
    JsonKind kind = jsonb_kind(value);

    if (kind == JSON_STRING)
        return put_mapped_string(m, jsonb_string(value));
    if (kind != JSON_ARRAY && kind != JSON_OBJECT) {
        jsonb_put(m->out, value);
        return OK;
    }
    jsonb_put_open(m->out, kind == JSON_OBJECT);
    for (uint32_t i = 0; i < jsonb_count(value); i++) {
        if (kind == JSON_OBJECT && m->mapping == text_to_key) {
            put_position(m->out, 2 * i);
            TRY(put_mapped_string(m, jsonb_key_at(value, i)));
            put_position(m->out, 2 * i + 1);
        } else if (kind == JSON_OBJECT) {
            Str name = jsonb_at(value, i++);

            if (jsonb_kind(name) != JSON_STRING || i == jsonb_count(value))
                FAIL(m->call->ctx, E_INVALID_PARAMETER_VALUE, "invalid collation key");
            Datum text = datum_string(OID_TEXT, jsonb_string(name));

            TRY(m->mapping(m->call, m->order, &text));
            jsonb_put_key(m->out, datum_str(&text));
        }
        TRY(put_mapped_json(m, jsonb_at(value, i)));
    }
    jsonb_put_close(m->out);
done:
    return st;
}

static Status map_json(FuncCall *call, TextMapping mapping, const Order *order, Datum *value)
{
    JsonMapping m = {call, mapping, order, jsonb_builder_new(call->scope)};
    Status st = put_mapped_json(&m, datum_str(value));

    return st == OK ? jsonb_take(call->ctx, m.out, call->scope, &value->string) : st;
}

static Status map_texts(FuncCall *call, TextMapping mapping, const Order *order, Datum *value)
{
    if (value->is_null || (order->collator == NULL && order->fields.count == 0))
        return OK;
    if (type_info(value->type.oid)->element)
        return map_elements(call, mapping, order, value);
    if (type_is_row(value->type.oid))
        return map_fields(call, mapping, order, value);
    if (order->collator && value->type.oid == OID_JSONB)
        return map_json(call, mapping, order, value);
    if (order->collator && type_phys(value->type) == PHYS_STRING)
        return mapping(call, order, value);
    return OK;
}

static Status map_argument(FuncCall *call, TextMapping mapping, const Datum *arg, Datum *out)
{
    Status st = OK;
    Datum value = arg[0];
    void *order;

    TRY(kernel_compiled(call, datum_str(&arg[1]), compile_order, &order));
    TRY(map_texts(call, mapping, order, &value));
    out->string = value.string;
done:
    return st;
}

/* (value, order) */
DATUM_KERNEL(func_collation_key)
{
    return map_argument(call, text_to_key, arg, out);
}

/* (key, order) */
DATUM_KERNEL(func_collation_value)
{
    return map_argument(call, key_to_text, arg, out);
}

/* (array, value, order): the array with that value in place of the elements that equal it. */
DATUM_KERNEL(func_collation_respell)
{
    Status st = OK;
    DatumList elements = {0};
    Datum sought = arg[1];
    ArrayView view;
    void *order;

    *out = arg[0];
    if (arg[0].is_null || sought.is_null || arg[2].is_null || type_phys(sought.type) != PHYS_STRING)
        return OK;
    array_view(datum_str(&arg[0]), &view);
    ArrayShape shape = array_shape(&view);

    TRY(kernel_compiled(call, datum_str(&arg[2]), compile_order, &order));
    TRY(map_texts(call, text_to_key, order, &sought));
    TRY(kernel_elements(call, &arg[0], &elements));
    for (uint32_t i = 0; i < elements.count; i++) {
        Datum key = elements.data[i];

        TRY(map_texts(call, text_to_key, order, &key));
        if (!key.is_null && datum_equal(&key, &sought))
            elements.data[i].string = arg[1].string;
    }
    TRY(array_make(call->ctx, call->scope, view.element, &shape, elements.data, &out->string));
done:
    return st;
}

static_assert(CASE_UPPER == 1 && CASE_TITLE == 2 && CASE_FOLD == 3,
              "the variants in collation.def");

/* (text, locale); the variant is the CaseMapping. */
KERNEL_TEXT_ROWS(func_collation_case, {
    void *collator;
    TRY(kernel_compiled(call, KERNEL_STR(1), open_collator, &collator));
    TRY(collator_map_case(call->ctx, collator, KERNEL_STR(0), call->func->variant, &buf));
})

DATUM_KERNEL(func_uncollated_compare)
{
    if (!type_equal(arg[0].type, arg[1].type) ||
        (arg->type.oid != OID_JSONB && type_info(arg->type.oid)->element != OID_JSONB))
        return error_raise(call->ctx, E_DATATYPE_MISMATCH,
                           "the arguments must be jsonb or jsonb[]");
    int order = datum_compare(&arg[0], &arg[1]);

    out->int32 = (order > 0) - (order < 0);
    return OK;
}

/* The binder replaces the call where the collation is another one. */
DATUM_KERNEL(func_collation_for)
{
    const TypeInfo *type = type_info(arg->type.oid);

    if (type->oid == OID_UNKNOWN)
        return kernel_return_null(out);
    if (!type_is_collatable(type->oid))
        return error_raise(call->ctx, E_DATATYPE_MISMATCH,
                           "collations are not supported by type %s", type->sql_name);
    return kernel_return(type->oid == OID_NAME ? STR("\"C\"") : STR("\"default\""), out);
}

/* Stands for the text that is searched under a nondeterministic collation. */
Status func_collation_unsearchable(FuncCall *call, const Vector *const *args, uint32_t rows,
                                   Vector *out)
{
    for (uint32_t row = 0; row < rows; row++) {
        if (!vector_is_null(args[0], row) && !vector_is_null(args[1], row))
            return error_raise(call->ctx, E_FEATURE_NOT_SUPPORTED,
                               "nondeterministic collations are not supported for pattern matching "
                               "and substring searches");
    }
    vector_init_const(out, call->scope, out->type, NULL);
    return OK;
}
