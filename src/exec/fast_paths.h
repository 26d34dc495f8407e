// SPDX-License-Identifier: Apache-2.0
//
// Whether operators may use their specialized methods. With dbaspot.fast_paths off they use the
// general ones, which tests compare against.
#ifndef DBASPOT_EXEC_FAST_PATHS_H
#define DBASPOT_EXEC_FAST_PATHS_H

#include "exec/exec_int.h"

static inline bool query_has_fast_paths(const Query *query)
{
    return query->env->snapshot == NULL || !query->env->snapshot->no_fast_paths;
}

#endif
