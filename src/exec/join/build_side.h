// SPDX-License-Identifier: Apache-2.0
//
// Under a row policy, the planner cannot tell how many rows a range has. So the side of a hash join
// that it has taken for the larger may have very few. The thread that builds the query.
#ifndef DBASPOT_EXEC_JOIN_BUILD_SIDE_H
#define DBASPOT_EXEC_JOIN_BUILD_SIDE_H

#include "exec/exec_int.h"

/* Replaces the hash join by a copy that builds on its probe side, if an index shows that this side
   has few rows. Its keys can then find the rows of the other side (exec/index/join_keys.h). */
Status build_side_choose(Query *query, const Plan **join);

#endif
