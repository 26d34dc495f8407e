// SPDX-License-Identifier: Apache-2.0
//
// The table options that publish a table to Iceberg readers. A publication belongs to one branch,
// so "iceberg" is stored as that branch's group in the object store, or as 0. On any other branch,
// and without an object store, the table is not published. Any thread.
#ifndef DBASPOT_CATALOG_ICEBERG_OPTION_H
#define DBASPOT_CATALOG_ICEBERG_OPTION_H

#include "catalog/partition/inheritance.h"

#define ICEBERG_OPTION           "iceberg"
#define ICEBERG_RETENTION_OPTION "iceberg_retention_seconds"
#define ICEBERG_SHARES_OPTION    "iceberg_shares_files"
#define ICEBERG_CLAMPS_OPTION    "iceberg_clamps_infinity"

/* Where a node publishes. */
typedef struct IcebergTarget {
    uint32_t group;      /* 0: it cannot */
    const char *refusal; /* why not */
} IcebergTarget;

/* Called once in a process, before the first session opens. */
void iceberg_register_target(IcebergTarget (*of_session)(Session *session));
/* That of the handle's session. */
IcebergTarget iceberg_target(const Catalog *catalog);

bool iceberg_is_published(const Table *table, uint32_t group);
/* How long a snapshot stays after the next one has replaced it. */
uint32_t iceberg_retention_seconds(const Table *table);
/* These are stored as "true" or "false". */
bool iceberg_shares_files(const Table *table);
bool iceberg_clamps_infinity(const Table *table);
/* Whether it has policies, or row security is enabled. */
bool iceberg_is_protected(const Catalog *catalog, Scope *scope, const Table *table);
/* The table, then all tables through which its rows can be read: as a partition or a child. */
Tables iceberg_lineage(const Catalog *catalog, Scope *scope, const Table *table);
/* Any table of its lineage is published, so it cannot be sharded. */
bool iceberg_reads_rows(const Catalog *catalog, const Table *table, uint32_t group);
/* Options as pg_class shows them. A publication is "iceberg=auto", which every server accepts, so
   that a dump can be restored anywhere. */
Str iceberg_shown_options(const Catalog *catalog, Scope *scope, Str options);
Str iceberg_unpublished_options(Scope *scope, Str options);

#endif
