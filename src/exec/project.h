// SPDX-License-Identifier: Apache-2.0
//
// What other stages can know about those of filters and projections.
// Any thread.
#ifndef DBASPOT_EXEC_PROJECT_H
#define DBASPOT_EXEC_PROJECT_H

#include "exec/exec_int.h"

/* Such a stage passes on at most one row for each that it gets. */
bool stage_is_filter_or_projection(const Stage *stage);

#endif
