// SPDX-License-Identifier: Apache-2.0
//
// Catalog changes of prepared transactions. Such a transaction has left its session's catalog
// handle, so its changes are read back from the rows that it has written.
#ifndef DBASPOT_CATALOG_PREPARED_H
#define DBASPOT_CATALOG_PREPARED_H

#include "catalog/catalog.h"

/* A PreparedEnd.before_commit, whose argument is the CatalogManager. */
Status catalog_publish_prepared(void *manager, Ctx *ctx, Txn *txn, const WriteSet *writes);
/* Whether the handle's transaction has created, changed or dropped a temporary object. */
bool catalog_changes_temp_objects(const Catalog *catalog);

#endif
