// SPDX-License-Identifier: Apache-2.0
//
// Reads rows of the system catalogs by the value of one column, without a query. The first look-ups
// use the catalog's keys (catalog/view_keys.h). Once they have cost as much as reading all of it,
// it is read and hashed. The session's thread.
#ifndef DBASPOT_COMMANDS_INTROSPECT_CATALOG_ROWS_H
#define DBASPOT_COMMANDS_INTROSPECT_CATALOG_ROWS_H

#include "base/array.h"
#include "catalog/system_views.h"

#define CATALOG_COLUMNS_MAX 5

/* A relation of pg_catalog that has a function, and the columns to read. NULL entries are skipped.
 */
typedef struct CatalogColumns {
    const char *relation;
    const char *names[CATALOG_COLUMNS_MAX];
} CatalogColumns;

/* Each row has a value for each entry of CatalogColumns.names. */
typedef ARRAY(const Datum *) CatalogRows;

typedef struct CatalogReader CatalogReader;

CatalogReader *catalog_reader_new(Scope *scope);
/* Before each use. It forgets all rows if the catalog, the role or postgres_version has changed. */
void catalog_reader_refresh(CatalogReader *self, const Catalog *catalog, Oid role);
/* The rows that have this oid or name in the column at `key_at`, valid until the next refresh.
   REQUIRES: `columns` is static. */
Status catalog_rows_by_oid(Ctx *ctx, CatalogReader *self, const CatalogColumns *columns,
                           uint32_t key_at, Oid oid, CatalogRows *out);
Status catalog_rows_by_name(Ctx *ctx, CatalogReader *self, const CatalogColumns *columns,
                            uint32_t key_at, Str name, CatalogRows *out);

#endif
