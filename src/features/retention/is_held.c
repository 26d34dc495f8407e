// SPDX-License-Identifier: Apache-2.0
//
// The function dbaspot_is_held, by which expiry leaves out held rows.
// The session's thread.
#include "catalog/partition/inheritance.h"
#include "catalog/retention/policy.h"
#include "catalog/types/row_type.h"
#include "features/retention/retention_int.h"
#include "session/routine/hold.h"

static bool is_held_type(const Catalog *catalog, Scope *scope, const Trigger *hold, Oid type)
{
    const Object *table = catalog_by_oid(catalog, hold->head.parent);

    if (type == catalog_object_type(table))
        return true;
    Tables family = inheritance_family(catalog, scope, (const Table *)table);
    for (uint32_t i = 0; i < family.count; i++) {
        if (type == catalog_object_type(&family.data[i]->object))
            return true;
    }
    return false;
}

Status retention_is_held(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    const Catalog *catalog = session_catalog(session);
    const Object *object = catalog_by_oid(catalog, (Oid)arg[0].int32);
    const Trigger *hold = (const Trigger *)object;
    HoldTest *test = call->state;
    RowShape shape;

    if (!object || !object_is_legal_hold(object) ||
        object->database != session_database_oid(session))
        return error_raise(call->ctx, E_UNDEFINED_OBJECT, "legal hold %u does not exist",
                           (Oid)arg[0].int32);
    if (!is_held_type(catalog, call->scope, hold, arg[1].type.oid))
        return error_raise(call->ctx, E_DATATYPE_MISMATCH,
                           "the row is not of the table of legal hold \"%s\"", object->name.ptr);
    out->boolean = true;
    if (hold->when_sql.len == 0)
        return OK;
    if (!test || test->hold != hold) {
        if (test)
            scope_close(test->scope);
        Scope *scope = scope_open(call->state_scope, "legal hold");
        test = call->state = scope_new(scope, HoldTest);
        *test = (HoldTest){.scope = scope, .hold = hold};
    }
    const Datum *row = row_shape_unpack(catalog, call->scope, &arg[1], &shape);
    return session_test_hold(
        session, test, retention_held_row(catalog, call->scope, hold, &shape, row), &out->boolean);
}
