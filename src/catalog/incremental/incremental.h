// SPDX-License-Identifier: Apache-2.0
//
// Incremental materialized views in the catalog. A property of the view names its state relation,
// and each source table has a property for each populated view that reads it. Any thread.
#ifndef DBASPOT_CATALOG_INCREMENTAL_INCREMENTAL_H
#define DBASPOT_CATALOG_INCREMENTAL_INCREMENTAL_H

#include "catalog/catalog.h"

/* The relation with the view's change log and aggregate states; 0 for any other object or NULL. */
RelationId incremental_state_relation(const Object *object);
void incremental_set_state_relation(Scope *scope, Object *view, RelationId relation);

/* Iterates over the views for which a table's changes are logged. *rest starts as the table's
   properties. */
bool incremental_next_view(Str *rest, Oid *view);
bool incremental_is_source(const Table *table);

void incremental_subscribe(Scope *scope, Object *table, Oid view, bool subscribed);

/* Whether the view's query reads this column of a source table. */
bool incremental_reads_column(const Table *view, const Table *source, uint32_t position);
/* The position of a table in the view's `sources`; UINT32_MAX if it is no source. */
uint32_t incremental_source_number(const Table *view, Oid table);

#endif
