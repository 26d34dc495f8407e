// SPDX-License-Identifier: Apache-2.0
//
// A table of a cursor's query in which WHERE CURRENT OF can find the cursor's row. The binder lists
// them, and the session reads the list when such a statement runs.
#ifndef DBASPOT_SQL_PLAN_CURSOR_KEY_H
#define DBASPOT_SQL_PLAN_CURSOR_KEY_H

#include "storage/relation.h"

typedef struct CursorKey {
    RelationId relation; /* 0: the column has the stamp of the previous entry's row, as bytea */
    bool is_locked;      /* the cursor locks its rows */
} CursorKey;

#endif
