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
/* Records the snapshot that it was made for, as in BindEnv.snapshot_ts. */
void plan_note_snapshot(PlannedStatement *statement, const Catalog *catalog, Timestamp snapshot_ts);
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

/* A plan for a snapshot that is older than the catalog serves only that snapshot. Any other serves
   all that are at least as new as its catalog. `snapshot_ts` is as in BindEnv. */
static inline bool plan_suits_snapshot(const PlannedStatement *statement, Timestamp snapshot_ts)
{
    if (statement->snapshot_ts)
        return statement->snapshot_ts == snapshot_ts;
    return snapshot_ts == 0 || snapshot_ts >= statement->catalog_ts;
}

#endif
