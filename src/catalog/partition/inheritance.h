// SPDX-License-Identifier: Apache-2.0
//
// Table inheritance (INHERITS). A child is an ordinary table that has at least the columns and
// checks of its parents, matched by name. Only the links are stored; how many parents provide a
// column or check is counted from them. Partitions are not children in this sense. Any thread.
#ifndef DBASPOT_CATALOG_PARTITION_INHERITANCE_H
#define DBASPOT_CATALOG_PARTITION_INHERITANCE_H

#include "catalog/partition/partition.h"

/* A part of the parent, named by the oid of the child. */
typedef struct ChildTable {
    ClassObject head;
    Oid table;
    uint32_t position; /* among the child's parents, from 1 */
} ChildTable;

typedef ARRAY(const Table *) Tables;

/* The table's links to its parents, in their order. */
ClassObjects inheritance_links(const Catalog *catalog, Scope *scope, Oid table);
Tables inheritance_parents(const Catalog *catalog, Scope *scope, Oid table);
/* In the order of their creation. */
Tables inheritance_children(const Catalog *catalog, Scope *scope, Oid table);
/* The table, then its descendants level by level, each once. */
Tables inheritance_family(const Catalog *catalog, Scope *scope, const Table *table);
bool inheritance_has_children(const Catalog *catalog, Scope *scope, Oid table);
bool tables_contain(const Tables *tables, Oid table);

/* True for a partitioned table and for one with children. The keys of rows that are read through
   it begin with the id of their relation (sql/plan/partition.h). */
bool table_spans_relations(const Catalog *catalog, Scope *scope, Oid table);

/* NULL if there is none. */
const Column *table_column_named(const Table *table, Str name);
const CheckConstraint *table_check_named(const Table *table, Str name);
/* How many of the tables pass on a column, its NOT NULL, or a check of this name. */
uint32_t inheritance_column_count(const Tables *parents, Str name);
uint32_t inheritance_not_null_count(const Tables *parents, Str column);
uint32_t inheritance_check_count(const Tables *parents, Str name);

#endif
