// SPDX-License-Identifier: Apache-2.0
//
// Incremental materialized views in the catalog. A property of the view names its state relation.
// Each source table, and each of its partitions, has a property for each populated view that reads
// it. Any thread.
#ifndef DBASPOT_CATALOG_INCREMENTAL_INCREMENTAL_H
#define DBASPOT_CATALOG_INCREMENTAL_INCREMENTAL_H

#include "base/array.h"
#include "catalog/catalog.h"

/* How many incremental views can lie on top of each other. */
#define INCREMENTAL_LEVELS_MAX 8

/* The relation with the view's change log and aggregate states; 0 for any other object or NULL. */
RelationId incremental_state_relation(const Object *object);
void incremental_set_state_relation(Scope *scope, Object *view, RelationId relation);

/* Iterates over the views for which a table's changes are logged. *rest starts as the table's
   properties. */
bool incremental_next_view(Str *rest, Oid *view);
bool incremental_is_source(const Table *table);

void incremental_subscribe(Scope *scope, Object *table, Oid view, bool subscribed);

bool incremental_is_subscribed(Scope *scope, const Object *table, Oid view);

typedef ARRAY(const Object *) Relations;

/* The relations that the view's query names, followed by those that it reaches through ordinary
   views. A source's number is its first position here. */
Relations incremental_sources(const Catalog *catalog, Scope *scope, const Table *view);
/* UINT32_MAX if the relation is no source. */
uint32_t incremental_source_number(const Relations *sources, Oid relation);
/* Whether the view's query, or an ordinary view among its sources, reads this column. */
bool incremental_reads_column(const Table *view, const Relations *sources, const Table *source,
                              uint32_t position);
/* Appends the partitions at all levels of the listed tables, also those that are being detached. */
void incremental_add_partitions(const Catalog *catalog, Scope *scope, Relations *relations);
/* 0 unless it is an incremental view; else one more than the highest level among its sources. The
   count stops at INCREMENTAL_LEVELS_MAX + 1, which a view that reads itself reaches too. */
uint32_t incremental_level(const Catalog *catalog, Scope *scope, const Object *object);
/* 42501 if policies bind a role with whose rights the view reads a table. */
Status incremental_refuse_policies(Ctx *ctx, const Catalog *catalog, const Table *view);

#endif
