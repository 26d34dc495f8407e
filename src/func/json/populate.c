// SPDX-License-Identifier: Apache-2.0
//
// JSON objects as rows: json_populate_record, json_to_record, their set forms and their jsonb
// twins. The variant is the position of the JSON argument. See datum_kernel.h.
#include "func/datum_kernel.h"
#include "func/json_out.h"
#include "types/json.h"
#include "types/record.h"

static Status convert(FuncCall *call, JsonValue json, Datum *value);

/* The attributes of `row`: those of its composite type, or else of the value itself. */
static Status describe(FuncCall *call, const Datum *row, RowField **out, uint32_t *count)
{
    *out = NULL;
    *count = 0;
    if (type_is_composite(row->type.oid))
        return record_describe(call->ctx, call->scope, call->io, row->type.oid, out, count);
    if (row->is_null)
        return error_raise(call->ctx, E_FEATURE_NOT_SUPPORTED,
                           "could not determine row type for result of %s", call->func->name);
    Datum *fields = record_fields(call->scope, datum_str(row), count);
    *out = scope_new_array(call->scope, RowField, *count + 1);
    for (uint32_t i = 0; i < *count; i++) {
        SqlType type = fields[i].type;
        Str name = record_field_name(NULL, OID_RECORD, datum_str(row), i, &fields[i]);
        (*out)[i] =
            (RowField){name.len ? name : str_from(scope_printf(call->scope, "f%u", i + 1)), type};
    }
    return OK;
}

/* Fields without a member keep their value. */
static Status convert_row(FuncCall *call, JsonValue json, Datum *row)
{
    Status st = OK;
    RowField *attributes;
    uint32_t count, given = 0;
    JsonValue member;
    bool found;

    TRY(describe(call, row, &attributes, &count));
    if (json_kind(json) != JSON_OBJECT)
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "cannot call %s on %s", call->func->name,
             json_kind(json) == JSON_ARRAY ? "an array" : "a scalar");
    Datum *old = row->is_null ? NULL : record_fields(call->scope, datum_str(row), &given);
    Datum *fields = scope_new_array(call->scope, Datum, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        fields[i] = i < given ? old[i] : datum_null(attributes[i].type);
        TRY(json_member(call->ctx, json, attributes[i].name, &member, &found));
        if (!found)
            continue;
        fields[i].type = attributes[i].type;
        TRY(convert(call, member, &fields[i]));
    }
    row->is_null = false;
    TRY(record_make(call->ctx, call->scope, fields, count, (Str){0}, &row->string));
done:
    return st;
}

static Status gather(FuncCall *call, JsonValue json, SqlType element, const ArrayShape *shape,
                     int dimension, DatumList *out)
{
    Status st = OK;
    Datum value = datum_null(element);
    JsonWalk walk;
    bool more;

    if (dimension == shape->dimensions) {
        TRY(convert(call, json, &value));
        return kernel_push(call, out, element_from_datum(value));
    }
    if (json_kind(json) != JSON_ARRAY || json_count(json) != (uint32_t)shape->lengths[dimension])
        FAIL(call->ctx, E_INVALID_TEXT, "malformed JSON array");
    json_walk(&walk, json);
    for (int32_t i = 0; i < shape->lengths[dimension]; i++) {
        TRY(json_next(call->ctx, &walk, NULL, &json, &more));
        TRY(gather(call, json, element, shape, dimension + 1, out));
    }
done:
    return st;
}

static Status convert_array(FuncCall *call, JsonValue json, Datum *array)
{
    Status st = OK;
    SqlType element = {type_info(array->type.oid)->element, array->type.typmod};
    ArrayShape shape = {0};
    DatumList elements = {0};

    for (JsonValue first = json; json_kind(first) == JSON_ARRAY;) {
        if (shape.dimensions == ARRAY_DIMENSIONS_MAX)
            FAIL(call->ctx, E_PROGRAM_LIMIT_EXCEEDED,
                 "number of array dimensions exceeds the maximum allowed (%d)",
                 ARRAY_DIMENSIONS_MAX);
        shape.lower[shape.dimensions] = 1;
        shape.lengths[shape.dimensions++] = (int32_t)json_count(first);
        if (!json_element(first, 0, &first))
            break;
    }
    if (shape.dimensions == 0)
        FAIL(call->ctx, E_INVALID_TEXT, "expected JSON array");
    TRY(gather(call, json, element, &shape, 0, &elements));
    shape.dimensions = elements.count ? shape.dimensions : 0;
    array->is_null = false;
    TRY(array_make(call->ctx, call->scope, element, &shape, elements.data, &array->string));
done:
    return st;
}

/* `value` comes with its type, and a row with its default fields. */
static Status convert(FuncCall *call, JsonValue json, Datum *value)
{
    Status st = OK;
    SqlType type = value->type;
    JsonKind kind = json_kind(json);
    StrBuf text;

    if (kind == JSON_NULL) {
        *value = datum_null(type);
        return OK;
    }
    if (kind != JSON_STRING && type_is_row(type.oid))
        return convert_row(call, json, value);
    if (kind != JSON_STRING && type_info(type.oid)->element)
        return convert_array(call, json, value);
    strbuf_init(&text);
    /* The values of an hstore are the text of the fields. */
    if ((type.oid == OID_JSON || type.oid == OID_JSONB) && call->func->args[1] != OID_HSTORE)
        json_print(&text, json);
    else
        TRY(json_print_plain(call->ctx, &text, json));
    TRY(type_input(call->ctx, call->scope, type, str_from(strbuf_c(&text)), kernel_io(call),
                   value));
done:
    strbuf_free(&text);
    return st;
}

Status json_populate_value(FuncCall *call, JsonValue json, Datum *value)
{
    return convert(call, json, value);
}

/* The base row; failing that, the column definition list (FuncInfo.template_arg). */
static Datum base_row(const FuncCall *call, const Datum *arg)
{
    const Datum *last = &arg[call->args_count - 1];
    Datum base = call->func->variant ? arg[0] : datum_null(sql_type(OID_RECORD));

    return base.is_null && last->type.oid == OID_RECORD ? *last : base;
}

static Status not_a_row(FuncCall *call)
{
    return error_raise(call->ctx, E_DATATYPE_MISMATCH, "first argument of %s must be a row type",
                       call->func->name);
}

DATUM_KERNEL(func_json_record)
{
    const Datum *json = &arg[call->func->variant];

    *out = base_row(call, arg);
    if (!type_is_row(out->type.oid))
        return not_a_row(call);
    return json->is_null
               ? OK
               : convert_row(call, json_value(datum_str(json), json->type.oid != OID_JSON), out);
}

DATUM_SET(set_json_records)
{
    Status st = OK;
    const Datum *json = &arg[call->func->variant];
    FuncCall scratch = *call;
    JsonWalk walk;
    bool more;

    if (!type_is_row(base_row(call, arg).type.oid))
        return not_a_row(call);
    if (json->is_null)
        return OK;
    JsonValue value = json_value(datum_str(json), json->type.oid == OID_JSONB);
    scratch.scope = scope_open(call->scope, "row");
    if (json_kind(value) != JSON_ARRAY)
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "cannot call %s on a non-array",
             call->func->name);
    for (json_walk(&walk, value);; scope_reset(scratch.scope)) {
        Datum row = base_row(call, arg);
        TRY(ctx_check_cancel(call->ctx));
        TRY(json_next(call->ctx, &walk, NULL, &value, &more));
        if (!more)
            break;
        TRY(convert_row(&scratch, value, &row));
        TRY(value_own(call->ctx, call->scope, PHYS_STRING, &row.string));
        TRY(kernel_push(call, out, row));
    }
done:
    scope_close(scratch.scope);
    return st;
}
