// SPDX-License-Identifier: Apache-2.0
//
// Removes the values of dropped columns from stored rows, for VACUUM (FULL) and VACUUM (ERASE).
// One thread.
#ifndef DBASPOT_COMMANDS_RETENTION_PURGE_H
#define DBASPOT_COMMANDS_RETENTION_PURGE_H

#include "commands/ddl.h"

struct Ddl;

/* Whether the table's own files may have values of a dropped column, its definition has the value
   with which a column was added, or it keeps the versions of a multi-writer table. */
bool table_needs_purge(const Catalog *catalog, Scope *scope, const Table *table);
/* Purges those of the statement's tables, and of their partitions, that do. Skips tables of other
   owners and multi-writer tables. */
Status ddl_vacuum_full(struct Ddl *d, const AstVacuum *ast);

#endif
