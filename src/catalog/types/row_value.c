// SPDX-License-Identifier: Apache-2.0
//
// Compares the number of fields and their physical types.
// See row_value.h.
#include "catalog/types/row_value.h"

#include "catalog/types/row_type.h"
#include "types/array.h"
#include "types/record.h"

/* NULL if all are. */
static Datum first_element(const Datum *array)
{
    Datum element = {.is_null = true};
    ArrayView view;

    array_view(datum_str(array), &view);
    for (uint32_t i = 0; i < view.count && element.is_null; i++)
        element = array_get(&view, i);
    return element;
}

/* The type of a row in the value that differs from it; 0 if there is none. */
static Oid outdated_type(Scope *scope, const Catalog *catalog, Datum value)
{
    Oid found = OID_INVALID;
    uint32_t count;

    if (value.is_null || value.type.oid < OID_ROW_TYPE_MIN)
        return OID_INVALID;
    if (!type_is_composite(value.type.oid))
        return outdated_type(scope, catalog, first_element(&value));
    RowType type = catalog_row_type(catalog, value.type.oid);
    const Datum *fields = record_fields(scope, datum_str(&value), &count);
    if (count != type.count)
        return value.type.oid;
    for (uint32_t i = 0; !found && i < count; i++) {
        if (!fields[i].is_null && type_phys(sql_type(fields[i].type.oid)) !=
                                      type_phys(sql_type(type.columns[i].type.oid)))
            return value.type.oid;
        found = outdated_type(scope, catalog, fields[i]);
    }
    return found;
}

Status row_value_check(Ctx *ctx, Scope *scope, const Catalog *catalog, const Datum *value,
                       const Oid *tables, uint32_t tables_count)
{
    Oid type = outdated_type(scope, catalog, *value);

    for (uint32_t i = 0; type && i < tables_count; i++) {
        const Object *table = catalog_by_oid(catalog, tables[i]);
        Oid own = table ? catalog_object_type(table) : OID_INVALID;

        if (own == type || !catalog_type_contains(catalog, own, type))
            continue;
        error_raise(ctx, E_DATATYPE_MISMATCH,
                    "a variable holds a row from before a change of its type");
        error_hint(ctx, "Declare and assign the variable in a block that begins after the change.");
        return E_DATATYPE_MISMATCH;
    }
    return OK;
}
