// SPDX-License-Identifier: Apache-2.0
//
// Converts what a routine returns to its declared type, and checks the shape of returned rows.
// The languages' RETURN statements call it, on the session's thread.
#include "base/scratch.h"
#include "catalog/sync/versions.h"
#include "exec/eval/scalar.h"
#include "session/routine/routine_int.h"

static Status deliver(Invocation *invocation, Scope *scratch, Datum value)
{
    Status st = OK;

    TRY(nested_cast(invocation->session, scratch, invocation->call->result, &value));
    if (!value.is_null)
        TRY(value_own(invocation->ctx,
                      invocation->set ? set_result_scope(invocation->set)
                                      : invocation->result_scope,
                      type_phys(value.type), value.bytes));
    if (invocation->set)
        return set_result_add(invocation->ctx, invocation->set, &value);
    invocation->result = value;
done:
    return st;
}

Status routine_check_row(Invocation *invocation, const RowShape *shape, const char *message)
{
    SqlType result = invocation->call->result.base;
    RowShape scalar = {.count = 1, .columns = &(Column){.type = result}};
    const RowShape *wanted =
        invocation->columns || type_is_row(result.oid) ? invocation->columns : &scalar;
    Ctx *ctx = invocation->ctx;

    for (uint32_t i = 0; wanted && i < MIN(wanted->count, shape->count); i++) {
        SqlType given = shape->columns[i].type, expected = wanted->columns[i].type;
        if (given.oid == expected.oid)
            continue;
        error_raise(ctx, E_DATATYPE_MISMATCH, "%s", message);
        error_detail(ctx, "Returned type %s does not match expected type %s in column %u.",
                     nested_type_name(invocation->session, invocation->scope, given),
                     nested_type_name(invocation->session, invocation->scope, expected), i + 1);
        return E_DATATYPE_MISMATCH;
    }
    if (wanted == NULL || wanted->count == shape->count)
        return OK;
    error_raise(ctx, E_DATATYPE_MISMATCH, "%s", message);
    error_detail(ctx, "Number of returned columns (%u) does not match expected column count (%u).",
                 shape->count, wanted->count);
    return E_DATATYPE_MISMATCH;
}

Status routine_return_row(Invocation *invocation, Scope *scratch, const RowShape *shape,
                          const Datum *fields)
{
    Status st = OK;
    const RowShape *wanted = invocation->columns ? invocation->columns : shape;
    TriggerFiring *trigger = invocation->trigger;
    Datum *values =
        scope_new_scratch(trigger ? invocation->result_scope : scratch, Datum, shape->count + 1);
    Datum row;

    if (trigger || wanted->count != shape->count)
        TRY(routine_check_row(
            invocation, shape,
            trigger ? "returned row structure does not match the structure of the triggering table"
                    : "returned record type does not match expected record type"));
    for (uint32_t i = 0; i < shape->count; i++) {
        const Column *column = &wanted->columns[i];
        Oid domain = column->domain == shape->columns[i].domain ? 0 : column->domain;
        values[i] = fields[i];
        if (domain || !type_equal(fields[i].type, column->type))
            TRY(nested_cast(invocation->session, scratch,
                            (DeclaredType){.base = column->type, .domain = domain}, &values[i]));
        if (trigger && !values[i].is_null)
            values[i] = datum_copy(invocation->result_scope, &values[i]);
    }
    if (trigger) {
        trigger->result = values;
        return OK;
    }
    TRY(row_shape_pack(invocation->ctx, scratch, wanted, values, &row));
    TRY(deliver(invocation, scratch, row));
done:
    return st;
}

/* A conflict function may be older than the last columns of its table. Those take the newer row's
   values, since an error would reject offline work. */
static const Datum *complete_conflict_row(Invocation *invocation, Scope *scratch, RowShape *shape,
                                          const Datum *fields)
{
    const Catalog *catalog = invocation->session->catalog;
    RowShape whole;

    if (!invocation->columns || shape->count >= invocation->columns->count ||
        !versioned_by_function(catalog, &invocation->call->routine->head.object) ||
        invocation->args[1].is_null || !type_is_row(invocation->args[1].type.oid))
        return fields;
    const Datum *newer = row_shape_unpack(catalog, scratch, &invocation->args[1], &whole);
    Datum *completed = scope_new_array(scratch, Datum, whole.count + 1);
    for (uint32_t i = 0; i < whole.count; i++)
        completed[i] = i < shape->count ? fields[i] : newer[i];
    *shape = whole;
    return completed;
}

Status routine_return_value(Invocation *invocation, Scope *scratch, Datum value)
{
    Oid wanted = invocation->call->result.base.oid;
    RowShape shape;

    if (value.is_null && invocation->trigger)
        return OK;
    if (value.is_null || !(invocation->trigger || type_is_row(wanted)) ||
        (type_is_composite(wanted) && value.type.oid == wanted))
        return deliver(invocation, scratch, value);
    if (!type_is_row(value.type.oid))
        return error_raise(
            invocation->ctx, E_DATATYPE_MISMATCH,
            "cannot return non-composite value from function returning composite type");
    const Datum *fields = row_shape_unpack(invocation->session->catalog, scratch, &value, &shape);
    fields = complete_conflict_row(invocation, scratch, &shape, fields);
    return routine_return_row(invocation, scratch, &shape, fields);
}
