// SPDX-License-Identifier: Apache-2.0
//
// Spares an UPDATE the reading of large values that it only copies to the new row.
// The last pass of the optimiser.
#ifndef DBASPOT_SQL_OPTIMISE_UNREAD_H
#define DBASPOT_SQL_OPTIMISE_UNREAD_H

#include "sql/plan/plan.h"

void unread_mark_columns(Scope *scope, Plan *plan);

#endif
