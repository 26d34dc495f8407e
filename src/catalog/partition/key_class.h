// SPDX-License-Identifier: Apache-2.0
//
// The operator classes of a partition key's columns. A class other than the default is a property
// of the key. A built-in one has the default's order or hash. With a user's hash class, the column
// is an expression that calls the class's function. Any thread.
#ifndef DBASPOT_CATALOG_PARTITION_KEY_CLASS_H
#define DBASPOT_CATALOG_PARTITION_KEY_CLASS_H

#include "catalog/partition/partition.h"
#include "catalog/property/property.h"
#include "func/index/opclass.h"

#include <stdlib.h>

#define PROPERTY_KEY_CLASS "opclass.%u" /* the column's position */
#define PROPERTY_KEY_USER_CLASS \
    "user_opclass.%u" /* its value is a position in the key's dependencies */

static inline IndexMethod partition_key_method(const PartitionKey *key)
{
    return key->strategy == PARTITION_HASH ? METHOD_HASH : METHOD_BTREE;
}

/* 0: the default. */
static inline Oid partition_key_class_oid(Scope *scope, const PartitionKey *key, uint32_t at)
{
    const char *oid = property_get(&key->head.object, scope_printf(scope, PROPERTY_KEY_CLASS, at));

    return oid ? (Oid)strtoul(oid, NULL, 10) : OID_INVALID;
}

/* NULL if the type has none. */
static inline const OpClass *partition_key_opclass(Scope *scope, const PartitionKey *key,
                                                   uint32_t at)
{
    return opclass_of(partition_key_method(key), partition_key_class_oid(scope, key, at),
                      key->columns[at].type.oid);
}

/* NULL unless the column has one. */
static inline const Object *partition_key_user_class(const Catalog *catalog, Scope *scope,
                                                     const PartitionKey *key, uint32_t at)
{
    const char *place =
        property_get(&key->head.object, scope_printf(scope, PROPERTY_KEY_USER_CLASS, at));

    return place ? catalog_by_oid(catalog, key->head.depends[strtoul(place, NULL, 10)].oid) : NULL;
}

#endif
