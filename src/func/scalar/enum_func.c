// SPDX-License-Identifier: Apache-2.0
//
// enum_first, enum_last and enum_range. Only the type of a single argument matters.
// See datum_kernel.h.
#include "func/datum_kernel.h"

/* The enum's values in order; with two arguments, those between them. */
static Status list_values(FuncCall *call, const Datum *arg, DatumList *out)
{
    Status st = OK;
    const TypeIoContext *io = kernel_io(call);
    RowField label;
    Datum value;

    for (uint32_t i = 0; io->row_field && io->row_field(io->reg_arg, arg->type.oid, i, &label);
         i++) {
        TRY(type_input(call->ctx, call->scope, arg->type, label.name, io, &value));
        if (call->args_count == 1 || ((arg[0].is_null || value.int64 >= arg[0].int64) &&
                                      (arg[1].is_null || value.int64 <= arg[1].int64)))
            TRY(kernel_push(call, out, value));
    }
done:
    return st;
}

DATUM_KERNEL(func_enum_range)
{
    DatumList values = {0};
    Status st = list_values(call, arg, &values);

    return st == OK ? kernel_return_array(call, &values, out) : st;
}

/* The variant is true for enum_last. */
DATUM_KERNEL(func_enum_end)
{
    Status st = OK;
    DatumList values = {0};

    TRY(list_values(call, arg, &values));
    if (values.count == 0)
        FAIL(call->ctx, E_NOT_IN_PREREQUISITE_STATE, "enum contains no values");
    *out = values.data[call->func->variant ? values.count - 1 : 0];
done:
    return st;
}
