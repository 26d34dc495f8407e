// SPDX-License-Identifier: Apache-2.0
//
// What partitioning and inheritance change in the rows of pg_class, pg_attribute and pg_constraint.
// Each function amends the row that is being written. Private to the catalog layer.
#ifndef DBASPOT_CATALOG_PARTITION_VIEWS_H
#define DBASPOT_CATALOG_PARTITION_VIEWS_H

#include "catalog/view_int.h"

void view_partition_class(RowWriter *writer, const Object *relation);
void view_partition_attribute(RowWriter *writer, Oid relation, Str name);
/* The parent of a partition or of one of its indexes; else NULL. */
const Object *view_partition_parent(RowWriter *w, const Object *relation);
void view_partition_constraint(RowWriter *writer, const Table *table, Str name, bool is_check);
void view_partition_not_null(RowWriter *writer, const Table *table, const Column *column);

#endif
