// SPDX-License-Identifier: Apache-2.0
//
// An index whose entries may differ from its table's rows, because a set has lost commits. No plan
// reads it, and it enforces nothing until REINDEX has checked or rebuilt it. Any thread.
#ifndef DBASPOT_CATALOG_PROPERTY_STALE_INDEX_H
#define DBASPOT_CATALOG_PROPERTY_STALE_INDEX_H

#include "catalog/property/property.h"

bool index_is_stale(const Index *index);
Status index_set_stale(Ctx *ctx, Scope *scope, Catalog *catalog, Oid index, bool is_stale);
/* Fails if it is stale. */
Status index_check_fresh(Ctx *ctx, const Index *index);

#endif
