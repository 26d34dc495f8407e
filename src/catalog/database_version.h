// SPDX-License-Identifier: Apache-2.0
//
// What has changed in one database. Unlike catalog_version, these numbers stay when another
// database changes, so one tenant's DDL does not cost the others their plans. The handle's thread.
#ifndef DBASPOT_CATALOG_DATABASE_VERSION_H
#define DBASPOT_CATALOG_DATABASE_VERSION_H

#include "catalog/catalog.h"

typedef struct DatabaseVersion {
    uint64_t definitions; /* changes with its objects, and with any role or database */
    uint64_t statistics;  /* changes with those too, and with ANALYZE */
} DatabaseVersion;

DatabaseVersion catalog_database_version(const Catalog *catalog);

#endif
