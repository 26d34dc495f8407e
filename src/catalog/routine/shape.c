// SPDX-License-Identifier: Apache-2.0
//
// Converts between packed row values and lists of fields, and resolves domains to their base types.
// See shape.h.
#include "catalog/routine/shape.h"

#include "catalog/types/domain.h"
#include "catalog/types/row_type.h"
#include "types/record.h"

DeclaredType catalog_declared_type(const Catalog *catalog, Oid type)
{
    const Object *object =
        type_info(type) == NULL ? catalog_by_oid(catalog, domain_without_array(type)) : NULL;

    if (object && object->kind == OBJECT_TYPE && ((const UserType *)object)->is_domain)
        return (DeclaredType){domain_is_array(type) ? domain_array_base((const UserType *)object)
                                                    : ((const UserType *)object)->base,
                              type, ((const UserType *)object)->collation};
    return (DeclaredType){.base = sql_type(type)};
}

bool routine_type_is_polymorphic(Oid type)
{
    return type == OID_ANYELEMENT || type == OID_ANYARRAY || type == OID_ANYNONARRAY ||
           type == OID_ANYENUM || type == OID_ANYRANGE || type == OID_ANYMULTIRANGE ||
           type_is_anycompatible(type);
}

Oid routine_variadic_element(Oid array)
{
    if (array == OID_ANYARRAY)
        return OID_ANYELEMENT;
    if (array == OID_ANYCOMPATIBLEARRAY)
        return OID_ANYCOMPATIBLE;
    if (domain_is_array(array))
        return domain_without_array(array);
    const TypeInfo *info = type_info(array);
    return info ? info->element : OID_INVALID;
}

const RowShape *row_shape_of_type(const Catalog *catalog, Scope *scope, Oid type)
{
    if (!type_is_composite(type))
        return NULL;
    RowType row = catalog_row_type(catalog, type);
    RowShape *shape = scope_new(scope, RowShape);
    *shape = (RowShape){type, row.count, row.columns};
    return shape;
}

RowShape row_shape_of_relation(const Object *table_or_view)
{
    const Table *table = (const Table *)table_or_view;
    const View *view = (const View *)table_or_view;
    Oid type = type_of_relation(table_or_view->oid);

    return table_or_view->kind == OBJECT_TABLE
               ? (RowShape){type, table->columns_count, table->columns}
               : (RowShape){type, view->columns_count, view->columns};
}

uint32_t row_shape_find(const RowShape *shape, Str name)
{
    uint32_t at = 0;

    while (at < shape->count && !str_equal(shape->columns[at].name, name))
        at++;
    return at;
}

RowShape *row_shape_copy(Scope *scope, const RowShape *shape)
{
    RowShape *copy = scope_new(scope, RowShape);
    Column *columns = scope_new_array(scope, Column, shape->count + 1);

    for (uint32_t i = 0; i < shape->count; i++) {
        const Column *from = &shape->columns[i];
        columns[i] = (Column){.name = str_copy(scope, from->name),
                              .type = from->type,
                              .domain = from->domain,
                              .collation = from->collation};
    }
    *copy = (RowShape){shape->type, shape->count, columns};
    return copy;
}

bool row_shape_equal(const RowShape *a, const RowShape *b)
{
    bool equal = a->type == b->type && a->count == b->count;

    for (uint32_t i = 0; equal && a->columns != b->columns && i < a->count; i++)
        equal = type_equal(a->columns[i].type, b->columns[i].type) &&
                a->columns[i].collation == b->columns[i].collation &&
                str_equal(a->columns[i].name, b->columns[i].name);
    return equal;
}

Status row_shape_pack(Ctx *ctx, Scope *scope, const RowShape *shape, const Datum *fields,
                      Datum *out)
{
    *out = (Datum){.type = sql_type(shape->type)};
    if (shape->type != OID_RECORD)
        return record_make(ctx, scope, fields, shape->count, (Str){0}, &out->string);
    RowField *names = scope_new_array(scope, RowField, shape->count + 1);
    for (uint32_t i = 0; i < shape->count; i++)
        names[i] = (RowField){shape->columns[i].name, shape->columns[i].type};
    return record_make_named(ctx, scope, fields, names, shape->count, &out->string);
}

Datum *row_shape_unpack(const Catalog *catalog, Scope *scope, const Datum *row, RowShape *shape)
{
    uint32_t count;
    Datum *fields = record_fields(scope, datum_str(row), &count);
    RowType declared = catalog_row_type(catalog, row->type.oid);
    ArrayView names = {0};

    *shape = (RowShape){row->type.oid, count, declared.columns};
    if (type_is_composite(row->type.oid) && declared.count == count)
        return fields;
    Column *columns = scope_new_array(scope, Column, count + 1);
    bool named = record_names(datum_str(row), &names);
    for (uint32_t i = 0; i < count; i++) {
        Datum name =
            named && i < names.count ? array_get(&names, i) : datum_null(sql_type(OID_TEXT));
        columns[i].name = name.is_null ? str_from(scope_printf(scope, "f%u", i + 1))
                                       : str_copy(scope, datum_str(&name));
        columns[i].type = fields[i].type;
    }
    *shape = (RowShape){OID_RECORD, count, columns};
    return fields;
}
