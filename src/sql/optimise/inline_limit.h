// SPDX-License-Identifier: Apache-2.0
//
// Bounds the size that expressions reach when computed columns are inlined into them. Part of
// normalise, on the planning thread.
#ifndef DBASPOT_SQL_OPTIMISE_INLINE_LIMIT_H
#define DBASPOT_SQL_OPTIMISE_INLINE_LIMIT_H

#include "sql/optimise/optimise_int.h"

/* Call it for each plan node, children first. `added` starts empty, and maps a column to the number
   of nodes that inlining it adds. May put a node between the plan and its child. */
void inline_limit(Optimiser *o, U64Map *added, Plan *plan);

#endif
