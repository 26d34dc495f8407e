// SPDX-License-Identifier: Apache-2.0
//
// The oids by which clients know the types of extensions. Their own oids are stored in catalogs and
// values, and are below 10,000. asyncpg takes such a type for one of PostgreSQL's own, and refuses
// it. So the wire protocol, the catalog views and regtype use a higher number. type_info() accepts
// both. Any thread.
#ifndef DBASPOT_TYPES_PUBLIC_OID_H
#define DBASPOT_TYPES_PUBLIC_OID_H

#include "types/type.h"

#define EXTENSION_TYPE_OID_MIN 9150u
#define EXTENSION_TYPE_OID_MAX 9299u
#define PUBLIC_OID_OFFSET      6000u

static inline bool type_has_public_oid(Oid oid)
{
    return oid >= EXTENSION_TYPE_OID_MIN && oid <= EXTENSION_TYPE_OID_MAX && type_info(oid);
}

/* Both return any other oid as it is. */
static inline Oid type_public_oid(Oid oid)
{
    return type_has_public_oid(oid) ? oid + PUBLIC_OID_OFFSET : oid;
}

static inline Oid type_own_oid(Oid oid)
{
    return type_has_public_oid(oid - PUBLIC_OID_OFFSET) ? oid - PUBLIC_OID_OFFSET : oid;
}

#endif
