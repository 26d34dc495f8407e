// SPDX-License-Identifier: Apache-2.0
//
// Resolves names of system catalogs and views, for statements that the binder does not see.
// Any thread that may read the catalog handle.
#ifndef DBASPOT_COMMANDS_INTROSPECT_SYSTEM_NAME_H
#define DBASPOT_COMMANDS_INTROSPECT_SYSTEM_NAME_H

#include "catalog/system_views.h"
#include "sql/sql.h"

/* NULL if the name means another relation, or none. */
const SystemView *system_name_resolve(const BindEnv *env, const AstName *name);

#endif
