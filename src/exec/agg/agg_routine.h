// SPDX-License-Identifier: Apache-2.0
//
// The kernels of user-defined aggregates. The AggInfo that they receive is the first member of a
// RoutineAggregate. The session's thread.
#ifndef DBASPOT_EXEC_AGG_AGG_ROUTINE_H
#define DBASPOT_EXEC_AGG_AGG_ROUTINE_H

#include "func/func.h"

extern const AggInfo agg_routine_kernels;

#endif
