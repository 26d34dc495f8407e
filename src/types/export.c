// SPDX-License-Identifier: Apache-2.0
//
// See export.h. Records are included because their fields may be enums; they have no external
// form other than text anyway.
// Any thread.
#include "types/export.h"

static bool refers_to_catalog(Oid oid)
{
    switch (oid) {
    case OID_RECORD:
    case OID_REGPROC:
    case OID_REGPROCEDURE:
    case OID_REGOPER:
    case OID_REGOPERATOR:
    case OID_REGCLASS:
    case OID_REGTYPE:
    case OID_REGROLE:
    case OID_REGNAMESPACE: return true;
    default: return type_is_user(oid);
    }
}

SqlType type_exported(SqlType type)
{
    const TypeInfo *info = type_info(type.oid);

    if (info && info->element)
        return refers_to_catalog(info->element) ? sql_type(OID_TEXT_ARRAY) : type;
    return refers_to_catalog(type.oid) ? sql_type(OID_TEXT) : type;
}
