// SPDX-License-Identifier: Apache-2.0
//
// Only the simplest plans count as independent of statistics.
// See validity.h.
#include "sql/plan/validity.h"

#include "catalog/replica.h"

void plan_note_catalog(PlannedStatement *statement, const Catalog *catalog)
{
    statement->catalog_version = catalog_version(catalog);
    statement->database_version = catalog_database_version(catalog);
}

void plan_note_snapshot(PlannedStatement *statement, const Catalog *catalog, Timestamp snapshot_ts)
{
    statement->catalog_ts = catalog ? catalog_commit_ts(catalog) : 0;
    statement->snapshot_ts = snapshot_ts < statement->catalog_ts ? snapshot_ts : 0;
}

static void find_subquery(void *found, Expr **expr)
{
    *(bool *)found |= (*expr)->kind != EXPR_COLUMN && expr_has_subquery(*expr);
}

static bool has_subquery(const Plan *node)
{
    bool found = false;

    plan_each_expr((Plan *)node, find_subquery, &found);
    return found;
}

bool plan_uses_statistics(const Plan *plan)
{
    switch (plan->kind) {
    case PLAN_MODIFY:
    case PLAN_LOCK_ROWS:
    case PLAN_LIMIT:
    case PLAN_PROJECT:
    case PLAN_FILTER: return plan_uses_statistics(plan->children[0]) || has_subquery(plan);
    case PLAN_SCAN:
        return !plan->scan.unique_match || plan->scan.bounds.in_count || has_subquery(plan);
    case PLAN_ROWS:
    case PLAN_VALUES: return has_subquery(plan);
    default: return true;
    }
}
