// SPDX-License-Identifier: Apache-2.0
//
// Whether the readers of a common table expression are likely to want only its first rows. This is
// a question of speed alone: cte.c decides where effects require rows to be computed on demand.
// Any thread.
#ifndef DBASPOT_EXEC_DEMAND_CTE_DEMAND_H
#define DBASPOT_EXEC_DEMAND_CTE_DEMAND_H

#include "exec/exec_int.h"

typedef enum CteDemand {
    CTE_DEMAND_ALL,        /* it is best computed whole, before its readers run */
    CTE_DEMAND_FIRST_ROWS, /* each reader may stop, and runs in the query's calling thread */
    CTE_DEMAND_ONE_THREAD, /* the same, if the query gives up its other workers */
} CteDemand;

/* `cte` is a PLAN_CTE whose rows go to `to`. */
CteDemand cte_demand(const Query *query, const Plan *cte, const Stage *to);

#endif
