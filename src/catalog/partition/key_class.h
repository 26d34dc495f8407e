// SPDX-License-Identifier: Apache-2.0
//
// The operator classes of a partition key's columns. A class other than the default is a property
// of the key; it has the default's order or hash. Any thread.
#ifndef DBASPOT_CATALOG_PARTITION_KEY_CLASS_H
#define DBASPOT_CATALOG_PARTITION_KEY_CLASS_H

#include "catalog/partition/partition.h"
#include "catalog/property/property.h"
#include "func/index/opclass.h"

#include <stdlib.h>

#define PROPERTY_KEY_CLASS "opclass.%u" /* the column's position */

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

#endif
