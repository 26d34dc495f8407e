// SPDX-License-Identifier: Apache-2.0
//
// json_object, the pretty forms of row_to_json and array_to_json, and jsonb_set_lax.
// See datum_kernel.h.
#include "func/datum_kernel.h"
#include "func/json_out.h"

Status kernel_pairs(FuncCall *call, const Datum *arg, DatumList *out)
{
    Status st = OK;
    ArrayView keys, values;
    bool separate = call->args_count > 1;

    *out = (DatumList){0};
    array_view(datum_str(arg), &keys);
    array_view(datum_str(&arg[separate && !arg[1].is_null]), &values);
    if (keys.dimensions > 2 - separate || keys.dimensions != values.dimensions)
        FAIL(call->ctx, E_ARRAY_SUBSCRIPT, "wrong number of array subscripts");
    if (keys.count != values.count)
        FAIL(call->ctx, E_ARRAY_SUBSCRIPT, "mismatched array dimensions");
    if (!separate && (keys.dimensions == 2 ? keys.lengths[1] != 2 : keys.count % 2 != 0))
        FAIL(call->ctx, E_ARRAY_SUBSCRIPT, "array must have %s",
             keys.dimensions == 2 ? "two columns" : "even number of elements");
    for (uint32_t i = 0; i < keys.count; i += 2 - separate) {
        if (array_get(&keys, i).is_null)
            FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED, "null value not allowed for object key");
        TRY(kernel_push(call, out, array_get(&keys, i)));
        TRY(kernel_push(call, out,
                        arg[separate].is_null ? datum_null(keys.element)
                                              : array_get(&values, i + !separate)));
    }
done:
    return st;
}

DATUM_KERNEL(func_json_object)
{
    StrBuf *text = kernel_buffer(call);
    DatumList pairs;
    Status st = kernel_pairs(call, arg, &pairs);

    strbuf_append_char(text, '{');
    for (uint32_t i = 0; i < pairs.count; i++) {
        strbuf_append_c(text, i % 2 ? " : " : i ? ", " : "");
        json_append_datum(text, NULL, &pairs.data[i]);
    }
    strbuf_append_char(text, '}');
    return st == OK ? type_input(call->ctx, call->scope, out->type, strbuf_str(text), NULL, out)
                    : st;
}

/* A line break follows each comma of the outermost level. */
DATUM_KERNEL(func_to_json_pretty)
{
    StrBuf *plain = kernel_buffer(call), *pretty = kernel_buffer(call);
    int depth = 0;

    json_append_datum(plain, kernel_io(call), arg);
    for (Str rest = strbuf_str(plain); rest.len;) {
        KERNEL_CHECK_CANCEL();
        Str token = json_token(rest);
        size_t used = (size_t)(token.ptr + token.len - rest.ptr);
        strbuf_append(pretty, rest.ptr, used);
        rest = str_make(rest.ptr + used, rest.len - used);
        depth += (strchr("[{", *token.ptr) != NULL) - (strchr("]}", *token.ptr) != NULL);
        if (arg[1].boolean && depth == 1 && *token.ptr == ',')
            strbuf_append_c(pretty, "\n ");
    }
    return kernel_return(strbuf_str(pretty), out);
}

/* (target, path, value [, create [, null_value_treatment]]) */
DATUM_KERNEL(func_jsonb_set_lax)
{
    Status st = OK;
    Datum plain[] = {arg[0], arg[1], arg[2],
                     call->args_count > 3 ? arg[3]
                                          : (Datum){.type = sql_type(OID_BOOL), .boolean = true}};
    Str treatment = call->args_count < 5 ? STR("use_json_null")
                    : arg[4].is_null     ? STR("")
                                         : datum_str(&arg[4]);

    if (arg[0].is_null || arg[1].is_null || plain[3].is_null)
        return kernel_return_null(out);
    if (arg[2].is_null || (call->args_count > 4 && arg[4].is_null)) {
        if (str_is(treatment, "return_target"))
            return kernel_return(datum_str(arg), out);
        if (str_is(treatment, "delete_key"))
            return kernel_apply(call, func_jsonb_delete_path, arg, 2, out);
        if (str_is(treatment, "raise_exception"))
            FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED, "JSON value must not be null");
        if (!str_is(treatment, "use_json_null"))
            FAIL(call->ctx, E_INVALID_PARAMETER_VALUE,
                 "null_value_treatment must be \"delete_key\", \"return_target\", "
                 "\"use_json_null\", or \"raise_exception\"");
        TRY(type_input(call->ctx, call->scope, out->type, STR("null"), NULL, &plain[2]));
    }
    TRY(kernel_apply(call, func_jsonb_set, plain, ARRAY_COUNT(plain), out));
done:
    return st;
}
