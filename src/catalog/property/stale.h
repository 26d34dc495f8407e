// SPDX-License-Identifier: Apache-2.0
//
// Tables and indexes of which a set may have lost commits. A stale table's rows may violate its
// constraints, and a stale index may differ from the rows. No plan relies on either, and the index
// enforces nothing, until REINDEX has checked them. An incremental view of such a table is stale
// too, and cannot be read until REFRESH has computed it again. Any thread.
#ifndef DBASPOT_CATALOG_PROPERTY_STALE_H
#define DBASPOT_CATALOG_PROPERTY_STALE_H

#include "catalog/property/property.h"

bool index_is_stale(const Index *index);
Status index_set_stale(Ctx *ctx, Scope *scope, Catalog *catalog, Oid index, bool is_stale);
/* Fails if it is stale. */
Status index_check_fresh(Ctx *ctx, const Index *index);

bool table_is_stale(const Table *table);
Status table_set_stale(Ctx *ctx, Scope *scope, Catalog *catalog, Oid table, bool is_stale);
/* Fails if the incremental view is stale. */
Status view_check_fresh(Ctx *ctx, const Table *view);
/* Fails for a materialized view that has no data. */
Status view_check_populated(Ctx *ctx, const Table *table);

#endif
