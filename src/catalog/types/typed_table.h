// SPDX-License-Identifier: Apache-2.0
//
// Typed tables: tables whose columns are the attributes of a composite type, and follow its
// changes. The link is a property of the table. Any thread.
#ifndef DBASPOT_CATALOG_TYPES_TYPED_TABLE_H
#define DBASPOT_CATALOG_TYPES_TYPED_TABLE_H

#include "catalog/property/property.h"

#include <stdlib.h>

#define PROPERTY_OF_TYPE "of_type"

/* 0 unless it is a typed table. */
static inline Oid typed_table_type(const Object *relation)
{
    const char *oid = property_get(relation, PROPERTY_OF_TYPE);

    return oid ? (Oid)strtoul(oid, NULL, 10) : OID_INVALID;
}

/* `type` 0 makes it an ordinary table. */
static inline void typed_table_set(Scope *scope, Object *table, Oid type)
{
    property_set(scope, table, "",
                 (Property){PROPERTY_OF_TYPE, type ? scope_printf(scope, "%u", type) : NULL});
}

#endif
