// SPDX-License-Identifier: Apache-2.0
//
// The objects that define types. Enums, domains and composite types are UserType objects; every
// table and view also defines a row type, whose oid follows from its own (type_of_relation).
// Results live as long as those of catalog.h.
#ifndef DBASPOT_CATALOG_TYPES_ROW_TYPE_H
#define DBASPOT_CATALOG_TYPES_ROW_TYPE_H

#include "catalog/catalog.h"
#include "types/io.h"

/* The object that defines a type or, for an array, its element type; NULL for built-in types. */
const Object *catalog_type_object(const Catalog *catalog, Oid type);
/* The same by name. */
const Object *catalog_find_type(const Catalog *catalog, Oid schema, Str name);
/* The type that an object defines; 0 if it defines none or is NULL. */
Oid catalog_object_type(const Object *object);

typedef struct RowType {
    const Column *columns;
    uint32_t count;
} RowType;
/* The attributes of a composite type or row type; none for other types. */
RowType catalog_row_type(const Catalog *catalog, Oid type);
/* TypeIoContext.row_field with a Catalog as its argument. */
bool catalog_row_field(void *catalog, Oid type, uint32_t at, RowField *out);
/* True if values of `outer` are or contain values of the row type `inner`. */
bool catalog_type_contains(const Catalog *catalog, Oid outer, Oid inner);

#endif
