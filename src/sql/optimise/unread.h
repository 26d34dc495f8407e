// SPDX-License-Identifier: Apache-2.0
//
// Spares an UPDATE the reading of large values that it only copies to the new row, and a DELETE the
// columns that nothing looks at. The last passes of the optimiser.
#ifndef DBASPOT_SQL_OPTIMISE_UNREAD_H
#define DBASPOT_SQL_OPTIMISE_UNREAD_H

#include "sql/plan/plan.h"

/* Before plan_resolve. */
void unread_drop_deleted_columns(Scope *scope, Plan *plan);
/* After it. */
void unread_mark_columns(Scope *scope, Plan *plan);

#endif
