// SPDX-License-Identifier: Apache-2.0
//
// Types as server-side code declares them, and rows as lists of fields. Results point into the
// catalog and the given scope. Any thread.
#ifndef DBASPOT_CATALOG_ROUTINE_SHAPE_H
#define DBASPOT_CATALOG_ROUTINE_SHAPE_H

#include "catalog/routine/routine.h"

enum {
    OID_ANYCOMPATIBLE = 5077,
    OID_ANYCOMPATIBLEARRAY = 5078,
    OID_ANYCOMPATIBLENONARRAY = 5079,
    OID_ANYCOMPATIBLERANGE = 5080,
    OID_ANYCOMPATIBLEMULTIRANGE = 4538,
};

static inline bool type_is_anycompatible(Oid type)
{
    return (type >= OID_ANYCOMPATIBLE && type <= OID_ANYCOMPATIBLERANGE) ||
           type == OID_ANYCOMPATIBLEMULTIRANGE;
}

typedef struct DeclaredType {
    SqlType base;
    Oid domain;    /* 0: none */
    Oid collation; /* 0: none is declared */
} DeclaredType;

static inline DeclaredType column_declared_type(const Column *column)
{
    return (DeclaredType){column->type, column->domain, column->collation};
}

DeclaredType catalog_declared_type(const Catalog *catalog, Oid type);
bool routine_type_is_polymorphic(Oid type);
/* The type of each argument of a VARIADIC parameter. */
Oid routine_variadic_element(Oid array);

typedef struct RowShape {
    Oid type; /* a composite type, or `record` */
    uint32_t count;
    const Column *columns;
} RowShape;

/* NULL unless the type is composite. */
const RowShape *row_shape_of_type(const Catalog *catalog, Scope *scope, Oid type);
RowShape row_shape_of_relation(const Object *table_or_view);
/* shape->count if there is no such field. */
uint32_t row_shape_find(const RowShape *shape, Str name);
RowShape *row_shape_copy(Scope *scope, const RowShape *shape);
bool row_shape_equal(const RowShape *a, const RowShape *b);
Status row_shape_pack(Ctx *ctx, Scope *scope, const RowShape *shape, const Datum *fields,
                      Datum *out);
/* The fields of a row value that is not NULL. They share its bytes. */
Datum *row_shape_unpack(const Catalog *catalog, Scope *scope, const Datum *row, RowShape *shape);

#endif
