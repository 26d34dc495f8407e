// SPDX-License-Identifier: Apache-2.0
//
// When a table's rows were copied into their present relation. An older snapshot would miss rows
// there, so it must not read the table. Any thread.
#ifndef DBASPOT_CATALOG_FILL_TIME_H
#define DBASPOT_CATALOG_FILL_TIME_H

#include "catalog/object.h"

/* When the object became what it is. ANALYZE does not change a table in this sense. */
uint64_t object_changed_at(const Object *object);

/* 0 if every snapshot may read the table. */
uint64_t table_fill_time(const Object *table);
void table_set_fill_time(Scope *scope, Object *table, uint64_t time);
/* For a table that the transaction at hand fills: the time is that of its commit. */
void table_fill_at_commit(Scope *scope, Object *table);
/* `next` replaces `old` in the catalog, and keeps its time. `old` may be NULL. */
void table_keep_fill_time(Scope *scope, const Table *old, Table *next);

#endif
