// SPDX-License-Identifier: Apache-2.0
//
// The names of PostgreSQL's system columns, which no column of a table can have.
// Any thread.
#ifndef DBASPOT_CATALOG_TYPES_SYSTEM_COLUMN_H
#define DBASPOT_CATALOG_TYPES_SYSTEM_COLUMN_H

#include "base/str.h"

#define TABLEOID_ATTNUM (-6)

static inline bool is_system_column(Str name)
{
    static const char *const names[] = {"ctid", "xmin", "cmin", "xmax", "cmax", "tableoid"};

    for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
        if (str_is(name, names[i]))
            return true;
    }
    return false;
}

#endif
