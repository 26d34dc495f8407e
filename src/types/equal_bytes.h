// SPDX-License-Identifier: Apache-2.0
//
// Which types have one representation for each value, unlike 0 and -0, or 1.0 and 1.00. Their
// values can be read back from index keys, and hashed as bytes.
#ifndef DBASPOT_TYPES_EQUAL_BYTES_H
#define DBASPOT_TYPES_EQUAL_BYTES_H

#include "types/type.h"

static inline bool type_has_equal_bytes(SqlType type)
{
    switch (type.oid) {
    case OID_BOOL:
    case OID_INT2:
    case OID_INT4:
    case OID_INT8:
    case OID_TEXT:
    case OID_VARCHAR:
    case OID_BYTEA:
    case OID_UUID:
    case OID_DATE:
    case OID_TIME:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ: return true;
    default: return false;
    }
}

#endif
