// SPDX-License-Identifier: Apache-2.0
//
// The types in which values leave the database. Enums and reg* values are numbers that only this
// catalog can interpret, so files and in-process clients get their names. Any thread.
#ifndef DBASPOT_TYPES_EXPORT_H
#define DBASPOT_TYPES_EXPORT_H

#include "types/type.h"

/* text or text[] for a type whose values refer to the catalog; otherwise the type itself. An
 * explicit cast converts the values. */
SqlType type_exported(SqlType type);

static inline bool type_leaves_as_name(Oid oid)
{
    return type_exported(sql_type(oid)).oid != oid;
}

#endif
