// SPDX-License-Identifier: Apache-2.0
//
// Changes to row values: assignment to a field, and the conversion of stored values when their type
// gains or loses an attribute. See datum_kernel.h.
#include "func/datum_kernel.h"
#include "func/parts/reshape.h"
#include "types/record.h"

/* (row, position, value). The binder replaces a NULL row with a row of NULLs. */
DATUM_KERNEL(func_row_set)
{
    uint32_t count = 0, at = (uint32_t)arg[1].int32;
    Datum *fields = arg[0].is_null ? NULL : record_fields(call->scope, datum_str(arg), &count);

    if (at >= count || fields[at].type.oid != arg[2].type.oid)
        return error_raise(call->ctx, E_DATATYPE_MISMATCH,
                           "row does not have the expected columns");
    fields[at] = arg[2];
    return record_make(call->ctx, call->scope, fields, count, (Str){0}, &out->string);
}

static Status reshape(FuncCall *call, const Reshape *change, Datum *value);

static Status reshape_array(FuncCall *call, const Reshape *change, Datum *value)
{
    Status st = OK;
    DatumList elements;
    ArrayView view;

    array_view(datum_str(value), &view);
    ArrayShape shape = array_shape(&view);
    TRY(kernel_elements(call, value, &elements));
    for (uint32_t i = 0; i < elements.count; i++)
        TRY(reshape(call, change, &elements.data[i]));
    TRY(array_make(call->ctx, call->scope, view.element, &shape, elements.data, &value->string));
done:
    return st;
}

static Status reshape(FuncCall *call, const Reshape *change, Datum *value)
{
    Status st = OK;
    uint32_t count;

    if (value->is_null || value->type.oid < OID_ROW_TYPE_MIN)
        return OK;
    if (!type_is_composite(value->type.oid))
        return reshape_array(call, change, value);
    Datum *fields = record_fields(call->scope, datum_str(value), &count);
    for (uint32_t i = 0; i < count; i++)
        TRY(reshape(call, change, &fields[i]));
    if (value->type.oid == change->type && type_info(change->added))
        fields[count++] = datum_null(sql_type(change->added));
    else if (value->type.oid == change->type && change->at < count)
        memmove(fields + change->at, fields + change->at + 1,
                (--count - change->at) * sizeof *fields);
    TRY(record_make(call->ctx, call->scope, fields, count, (Str){0}, &value->string));
done:
    return st;
}

Status row_reshape(Ctx *ctx, Scope *scope, const Reshape *change, Datum *value)
{
    return reshape(&(FuncCall){.ctx = ctx, .scope = scope}, change, value);
}

DATUM_KERNEL(func_row_reshape)
{
    *out = arg[0];
    return reshape(call, &(Reshape){(Oid)arg[1].int32, (uint32_t)arg[2].int32, (Oid)arg[3].int32},
                   out);
}
