// SPDX-License-Identifier: Apache-2.0
//
// How long a kept plan serves: until a definition in its database changes, or a role. ANALYZE in
// that database ends it too, unless the statement reads at most one row by a unique key. In a
// cluster a session has plans on every node, so each needless change costs several. Any thread.
#ifndef DBASPOT_SQL_PLAN_VALIDITY_H
#define DBASPOT_SQL_PLAN_VALIDITY_H

#include "sql/plan/plan.h"

/* Records the catalog that the statement was made with. */
void plan_note_catalog(PlannedStatement *statement, const Catalog *catalog);
/* Of an optimised plan. */
bool plan_uses_statistics(const Plan *plan);

static inline bool plan_is_current(const PlannedStatement *statement, const Catalog *catalog)
{
    if (statement->catalog_version == catalog_version(catalog))
        return true;
    DatabaseVersion now = catalog_database_version(catalog);
    if (statement->uses_statistics)
        return statement->database_version.statistics == now.statistics;
    return statement->database_version.definitions == now.definitions;
}

#endif
