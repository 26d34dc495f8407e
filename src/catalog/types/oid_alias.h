// SPDX-License-Identifier: Apache-2.0
//
// Which of regclass, regrole and regnamespace names an object, if any. The others print its oid as
// a number. Any thread.
#ifndef DBASPOT_CATALOG_TYPES_OID_ALIAS_H
#define DBASPOT_CATALOG_TYPES_OID_ALIAS_H

#include "catalog/object.h"

static inline Oid oid_alias_of(const Object *object)
{
    switch (object->kind) {
    case OBJECT_ROLE: return OID_REGROLE;
    case OBJECT_SCHEMA: return OID_REGNAMESPACE;
    case OBJECT_TABLE:
    case OBJECT_INDEX:
    case OBJECT_SEQUENCE:
    case OBJECT_VIEW: return OID_REGCLASS;
    default: return OID_INVALID;
    }
}

#endif
