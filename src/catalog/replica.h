// SPDX-License-Identifier: Apache-2.0
//
// The catalog of a replica: versions are built from the catalog rows of applied commits, and a
// statement uses the version that belongs to its snapshot.
#ifndef DBASPOT_CATALOG_REPLICA_H
#define DBASPOT_CATALOG_REPLICA_H

#include "catalog/catalog.h"

/* Installs a commit of the primary, publishing its catalog changes with it. The applying thread. */
Status catalog_apply(Ctx *ctx, CatalogManager *manager, WriteSet *set, Timestamp commit_ts);
/* What a node commits before it accepts writes: the first objects, or the removal of temporary
   tables whose sessions are gone. */
Status catalog_manager_promote(Ctx *ctx, CatalogManager *manager);
/* As catalog_refresh, for a transaction's handle before a statement is planned. On a replica it
   also takes the statement's snapshot, and catalog_refresh does nothing. */
void catalog_begin_statement(Catalog *catalog);

/* The last change that it sees; 0 if that was before the node was opened. */
Timestamp catalog_commit_ts(const Catalog *catalog);

#endif
