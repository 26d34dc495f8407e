// SPDX-License-Identifier: Apache-2.0
//
// The functions of hstore that no jsonb kernel serves.
// See datum_kernel.h and types/contrib/hstore.h.
#include "func/datum_kernel.h"
#include "types/compare.h"
#include "types/contrib/hstore.h"
#include "types/jsonb.h"
#include "types/record.h"

static Status push_pair(FuncCall *call, DatumList *list, Str key, Datum value)
{
    Status st = kernel_push(call, list, datum_string(OID_TEXT, key));

    return st == OK ? kernel_push(call, list, value) : st;
}

/* `parts`: HSTORE_KEYS, HSTORE_VALS, or both in turn. */
static Status push_all(FuncCall *call, const Datum *hstore, int parts, DatumList *out)
{
    Status st = OK;

    for (uint32_t i = 0; !hstore->is_null && i < jsonb_count(datum_str(hstore)); i++) {
        if (parts != HSTORE_VALS)
            TRY(kernel_push(call, out, datum_string(OID_TEXT, jsonb_key_at(datum_str(hstore), i))));
        if (parts != HSTORE_KEYS)
            TRY(kernel_push(call, out, hstore_value(datum_str(hstore), i)));
    }
done:
    return st;
}

static bool find(const Datum *hstore, const Datum *key, Datum *out)
{
    uint32_t at;
    bool found = !key->is_null && jsonb_find(datum_str(hstore), datum_str(key), &at);

    *out = found ? hstore_value(datum_str(hstore), at) : datum_null(sql_type(OID_TEXT));
    return found;
}

/* From a key and a value, or from arrays. */
DATUM_KERNEL(func_hstore_construct)
{
    DatumList pairs = {(Datum *)arg, 2, 2};

    if (arg->is_null)
        return kernel_return_null(out);
    Status st = type_info(arg->type.oid)->element ? kernel_pairs(call, arg, &pairs) : OK;
    return st == OK ? hstore_make(call->ctx, call->scope, pairs.data, pairs.count, out) : st;
}

DATUM_KERNEL(func_hstore_from_row)
{
    Status st = OK;
    DatumList pairs = {0};
    RowField *attributes;
    uint32_t count;
    Datum room, *fields = arg->is_null ? NULL : record_fields(call->scope, datum_str(arg), &count);

    if (fields == NULL)
        TRY(record_describe(call->ctx, call->scope, call->io, arg->type.oid, &attributes, &count));
    for (uint32_t i = 0; i < count; i++) {
        Str name = record_field_name(call->io, arg->type.oid, datum_str(arg), i, &room);
        Datum value = datum_null(sql_type(OID_TEXT));
        if (fields && !fields[i].is_null)
            TRY(kernel_apply(call, func_type_output, &fields[i], 1, &value));
        TRY(push_pair(call, &pairs,
                      name.len ? name : str_from(scope_printf(call->scope, "f%u", i + 1)), value));
    }
    TRY(hstore_make(call->ctx, call->scope, pairs.data, pairs.count, out));
done:
    return st;
}

/* (hstore, value, key) */
DATUM_KERNEL(func_hstore_assign)
{
    Status st = OK;
    DatumList pairs = {0};

    if (arg[2].is_null)
        FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED,
             "hstore subscript in assignment must not be null");
    TRY(push_pair(call, &pairs, datum_str(&arg[2]), arg[1]));
    TRY(push_all(call, arg, HSTORE_ARRAY, &pairs));
    TRY(hstore_make(call->ctx, call->scope, pairs.data, pairs.count, out));
done:
    return st;
}

DATUM_KERNEL(func_hstore_fetch)
{
    find(&arg[0], &arg[1], out);
    return OK;
}

DATUM_KERNEL(func_hstore_defined)
{
    Datum value;

    out->boolean = find(&arg[0], &arg[1], &value) && !value.is_null;
    return OK;
}

/* The values of the keys as an array, or their pairs as an hstore. */
DATUM_KERNEL(func_hstore_slice)
{
    Status st = OK;
    DatumList keys, pairs = {0};
    ArrayView view;

    TRY(kernel_elements(call, &arg[1], &keys));
    for (uint32_t i = 0; i < keys.count; i++) {
        Datum key = keys.data[i];
        if (find(arg, &key, &keys.data[i]))
            TRY(push_pair(call, &pairs, datum_str(&key), keys.data[i]));
    }
    if (out->type.oid == OID_HSTORE)
        return hstore_make(call->ctx, call->scope, pairs.data, pairs.count, out);
    array_view(datum_str(&arg[1]), &view);
    ArrayShape shape = array_shape(&view);
    TRY(array_make(call->ctx, call->scope, sql_type(OID_TEXT), &shape, keys.data, &out->string));
done:
    return st;
}

DATUM_KERNEL(func_hstore_delete_pairs)
{
    Status st = OK;
    DatumList all = {0}, kept = {0};
    Datum other;

    TRY(push_all(call, arg, HSTORE_ARRAY, &all));
    for (uint32_t i = 0; i < all.count; i += 2) {
        if (!find(&arg[1], &all.data[i], &other) || !datum_equal(&other, &all.data[i + 1]))
            TRY(push_pair(call, &kept, datum_str(&all.data[i]), all.data[i + 1]));
    }
    TRY(hstore_make(call->ctx, call->scope, kept.data, kept.count, out));
done:
    return st;
}

DATUM_KERNEL(func_hstore_array)
{
    DatumList texts = {0};
    Status st = push_all(call, arg, call->func->variant, &texts);
    ArrayShape matrix = {2, {(int32_t)texts.count / 2, 2}, {1, 1}};

    if (st == OK && call->func->variant == HSTORE_MATRIX && texts.count)
        return array_make(call->ctx, call->scope, sql_type(OID_TEXT), &matrix, texts.data,
                          &out->string);
    return st == OK ? kernel_return_array(call, &texts, out) : st;
}

DATUM_SET(set_hstore_rows)
{
    return push_all(call, arg, call->func->variant, out);
}

static bool is_json_number(Ctx *ctx, Str text)
{
    bool valid = text.len && strchr("-0123456789", *text.ptr) && str_trim(text).len == text.len &&
                 json_check(ctx, text) == OK;

    error_clear(ctx);
    return valid;
}

/* The variant is true for the loose forms, which leave booleans and numbers unquoted. */
DATUM_KERNEL(func_hstore_to_json)
{
    StrBuf *json = kernel_buffer(call);
    DatumList texts = {0};
    Status st = push_all(call, arg, HSTORE_ARRAY, &texts);

    strbuf_append_char(json, '{');
    for (uint32_t i = 0; i < texts.count && st == OK; i++) {
        Str text = datum_str(&texts.data[i]);
        bool loose = i % 2 && call->func->variant;
        strbuf_append_c(json, i % 2 ? ": " : i ? ", " : "");
        if (texts.data[i].is_null)
            strbuf_append_c(json, "null");
        else if (loose && (str_is(text, "t") || str_is(text, "f")))
            strbuf_append_c(json, *text.ptr == 't' ? "true" : "false");
        else
            (loose && is_json_number(call->ctx, text) ? strbuf_append_str
                                                      : json_append_string)(json, text);
    }
    strbuf_append_char(json, '}');
    return st == OK ? type_input(call->ctx, call->scope, out->type, strbuf_str(json), NULL, out)
                    : st;
}
