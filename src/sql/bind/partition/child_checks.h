// SPDX-License-Identifier: Apache-2.0
//
// The policies and views of a parent also check the rows that a statement writes to its children.
// A condition that reads tableoid is bound once for each child, with that child's oid as a
// constant (CheckExpr.only_table). Private to the binder; one thread.
#ifndef DBASPOT_SQL_BIND_PARTITION_CHILD_CHECKS_H
#define DBASPOT_SQL_BIND_PARTITION_CHILD_CHECKS_H

#include "sql/bind/query_int.h"

typedef ARRAY(Oid) CheckedChildren;

/* Whether a stored definition may read tableoid. */
bool sql_names_tableoid(Str sql);
/* The tables to bind a condition for, the parent among them; a single 0 if one binding serves all.
   REQUIRES: bind_row_checks has run. */
CheckedChildren bind_checked_children(Binder *b, const ModifyPlan *modify, bool reads_tableoid);
/* RangeItem.tableoid for one of these. */
Expr *bind_child_tableoid(Binder *b, Oid child);

#endif
