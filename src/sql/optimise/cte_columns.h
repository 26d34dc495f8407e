// SPDX-License-Identifier: Apache-2.0
//
// Columns of a materialized common table expression that none of its readers uses are neither
// computed nor stored. Runs before conditions are pushed down.
#ifndef DBASPOT_SQL_OPTIMISE_CTE_COLUMNS_H
#define DBASPOT_SQL_OPTIMISE_CTE_COLUMNS_H

#include "sql/optimise/optimise_int.h"

void cte_drop_columns(Optimiser *o, Plan *plan);

#endif
