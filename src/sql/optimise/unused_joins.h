// SPDX-License-Identifier: Apache-2.0
//
// Removes each LEFT JOIN that finds at most one row and gives no column that is read, as views and
// ORMs make them. One thread.
#ifndef DBASPOT_SQL_OPTIMISE_UNUSED_JOINS_H
#define DBASPOT_SQL_OPTIMISE_UNUSED_JOINS_H

#include "sql/optimise/optimise_int.h"

void drop_unused_joins(Optimiser *o, Plan *plan);

#endif
