// SPDX-License-Identifier: Apache-2.0
//
// A sort over a union whose arms are each in its order already. It merges them, and reads of each
// only as much as its own reader needs. One thread.
#ifndef DBASPOT_EXEC_DEMAND_MERGE_ARMS_H
#define DBASPOT_EXEC_DEMAND_MERGE_ARMS_H

#include "exec/exec_int.h"

/* REQUIRES: plan_merges_arms(sort). */
Status build_merged_arms(Query *query, const Plan *sort, Stage *to);

#endif
