// SPDX-License-Identifier: Apache-2.0
//
// See export.h. Records are included because their fields may be enums; they have no external
// form other than text anyway.
// Any thread.
#include "types/export.h"

#include "types/ops.h"

static bool refers_to_catalog(Oid oid)
{
    switch (oid) {
    case OID_ANYARRAY:
    case OID_RECORD:
    case OID_REGPROC:
    case OID_REGPROCEDURE:
    case OID_REGOPER:
    case OID_REGOPERATOR:
    case OID_REGCLASS:
    case OID_REGTYPE:
    case OID_REGROLE:
    case OID_REGCOLLATION:
    case OID_REGNAMESPACE:
        return true;
        /* Also those whose in-memory form would mean nothing outside. */
    default:
        return type_is_user(oid) || (oid != OID_JSONB && type_ops(oid) && !type_info(oid)->element);
    }
}

SqlType type_exported(SqlType type)
{
    const TypeInfo *info = type_info(type.oid);

    if (info && info->element)
        return refers_to_catalog(info->element) ? sql_type(OID_TEXT_ARRAY) : type;
    return refers_to_catalog(type.oid) ? sql_type(OID_TEXT) : type;
}
