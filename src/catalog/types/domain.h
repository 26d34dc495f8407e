// SPDX-License-Identifier: Apache-2.0
//
// Arrays of domains. Their values are arrays of the base type. They have no catalog object: where a
// domain's oid may stand, so may that oid with DOMAIN_ARRAY_BIT.
#ifndef DBASPOT_CATALOG_TYPES_DOMAIN_H
#define DBASPOT_CATALOG_TYPES_DOMAIN_H

#include "catalog/catalog.h"

/* The function that gives a value back or raises what a failed condition means; see func/enum.def.
 */
#define DOMAIN_FUNC_OID 9006

#define DOMAIN_ARRAY_BIT 0x20000000u

static inline bool domain_is_array(Oid type)
{
    return !type_is_user(type) && (type & DOMAIN_ARRAY_BIT);
}

/* Any other oid is returned as it is. */
static inline Oid domain_without_array(Oid type)
{
    return domain_is_array(type) ? type & ~DOMAIN_ARRAY_BIT : type;
}

/* The type of the values of the domain's array; its oid is 0 for a domain over an array. */
static inline SqlType domain_array_base(const UserType *domain)
{
    return (SqlType){type_info(domain->base.oid)->array, domain->base.typmod};
}

#endif
