// SPDX-License-Identifier: Apache-2.0
//
// For each operator, the function that adds its steps to a query. build_plan chooses among them.
// The thread that builds the query.
#ifndef DBASPOT_EXEC_BUILDERS_H
#define DBASPOT_EXEC_BUILDERS_H

#include "exec/exec_int.h"

#define BUILD_DEF(name) Status build_##name(Query *query, const Plan *plan, Stage *to);
BUILD_DEF(scan)
BUILD_DEF(virtual)
BUILD_DEF(files)
BUILD_DEF(function)
BUILD_DEF(values)
BUILD_DEF(rows)
BUILD_DEF(filter)
BUILD_DEF(project)
BUILD_DEF(project_set)
BUILD_DEF(join)
BUILD_DEF(hash_join)
BUILD_DEF(nested_join)
BUILD_DEF(index_join)
BUILD_DEF(dependent_join)
BUILD_DEF(asof_join)
BUILD_DEF(aggregate)
BUILD_DEF(distinct)
BUILD_DEF(sort)
BUILD_DEF(limit)
BUILD_DEF(setop)
BUILD_DEF(enough)
BUILD_DEF(window)
BUILD_DEF(cte)
BUILD_DEF(cte_ref)
BUILD_DEF(recursive)
BUILD_DEF(modify)
BUILD_DEF(lock_rows)
#undef BUILD_DEF

#endif
