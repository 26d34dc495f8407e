// SPDX-License-Identifier: Apache-2.0
//
// Finds the objects behind user-defined types and the attributes of row types; see row_type.h.
// Only reads the catalog.
#include "catalog/types/row_type.h"
#include "catalog/system_views.h"
#include "catalog/types/domain.h"

Oid catalog_object_type(const Object *object)
{
    if (object && (object->kind == OBJECT_TABLE || object->kind == OBJECT_VIEW))
        return type_of_relation(object->oid);
    return object && object->kind == OBJECT_TYPE ? object->oid : OID_INVALID;
}

static Oid without_array(Oid type)
{
    return type_is_user(type) && type_info(type)->element ? type_info(type)->element : type;
}

static const Object *row_type_of(const SystemView *view)
{
    return view && view->row_type ? &view->row_type->object : NULL;
}

const Object *catalog_type_object(const Catalog *catalog, Oid type)
{
    type = without_array(domain_without_array(type));
    const Object *object = catalog_by_oid(catalog, type);

    if (object == NULL && type_is_composite(type))
        object = catalog_by_oid(catalog, type_relation(type));
    if (object == NULL && type_is_composite(type))
        object = row_type_of(system_view_by_oid(type_relation(type)));
    return catalog_object_type(object) == type ? object : NULL;
}

const Object *catalog_find_type(const Catalog *catalog, Oid schema, Str name)
{
    const Object *object = (const Object *)catalog_type(catalog, schema, name);

    if (object == NULL)
        object = catalog_relation(catalog, schema, name);
    if (object == NULL && (schema == OID_SCHEMA_PG_CATALOG || schema == OID_SCHEMA_INFORMATION))
        object = row_type_of(system_view_find(catalog_by_oid(catalog, schema)->name, name));
    return catalog_object_type(object) ? object : NULL;
}

RowType catalog_row_type(const Catalog *catalog, Oid type)
{
    const Object *object = type_is_composite(type) ? catalog_type_object(catalog, type) : NULL;

    if (object == NULL)
        return (RowType){0};
    if (object->kind == OBJECT_TABLE)
        return (RowType){((const Table *)object)->columns, ((const Table *)object)->columns_count};
    if (object->kind == OBJECT_VIEW)
        return (RowType){((const View *)object)->columns, ((const View *)object)->columns_count};
    return (RowType){((const UserType *)object)->columns,
                     ((const UserType *)object)->columns_count};
}

bool catalog_row_field(void *catalog, Oid type, uint32_t at, RowField *out)
{
    RowType row = catalog ? catalog_row_type(catalog, type) : (RowType){0};

    const UserType *labelled = catalog && type_info(type)->category == 'E'
                                   ? (const UserType *)catalog_by_oid(catalog, type)
                                   : NULL;
    if (labelled && at < labelled->labels_count) {
        *out = (RowField){labelled->labels[at].name, sql_type(type)};
        return true;
    }
    if (at < row.count)
        *out = (RowField){row.columns[at].name, row.columns[at].type};
    return at < row.count;
}

bool catalog_type_contains(const Catalog *catalog, Oid outer, Oid inner)
{
    RowType row = catalog_row_type(catalog, without_array(outer));

    for (uint32_t i = 0; without_array(outer) != inner && i < row.count; i++) {
        if (catalog_type_contains(catalog, row.columns[i].type.oid, inner))
            return true;
    }
    return without_array(outer) == inner;
}
