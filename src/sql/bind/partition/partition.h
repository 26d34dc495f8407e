// SPDX-License-Identifier: Apache-2.0
//
// Binding of partitioned tables and of the system columns that identify rows. Private to the
// binder; one thread.
#ifndef DBASPOT_SQL_BIND_PARTITION_PARTITION_H
#define DBASPOT_SQL_BIND_PARTITION_PARTITION_H

#include "sql/bind/partition/late.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/plan/partition.h"

/* Replaces the item's scan of a partitioned table by the scans of its leaves, followed by a
 * tableoid column. */
Status bind_partitions(Binder *b, Level *level, RangeItem *item, const AstTableRef *ref);
/* Adds a partition's bound to the checks of a new row, which `level` shows. */
Status bind_partition_check(Binder *b, Level *level, const Table *table, CheckList *checks);
/* True if the plan only passes its rows on to the plans of its table and of the descendants. */
bool bind_routes_to_children(Binder *b, const ModifyPlan *modify);
/* The VALUES node from which an INSERT's source takes all its rows; NULL if there is none. */
const Plan *bind_source_values(const Plan *source);
/* `source`: that of an INSERT statement; else NULL. */
Status bind_routing(Binder *b, ModifyPlan *modify, const Plan *source);
/* See sql_bind_late_partition. */
Status bind_late_partition(Binder *b, const LatePartition *late, RoutingNode **out);

/* What is known, while binding, about the rows of a partitioned table that a statement touches. */
typedef struct KnownRows {
    const Table *table;
    ColumnId *ids; /* of its columns in `conditions` */
    ExprList conditions;
    ExprList surveyed;  /* SurveyedTable.conditions */
    const Plan *values; /* or the rows themselves */
} KnownRows;

/* The same for the rows of a view. */
typedef struct KnownView {
    const View *view;
    const AstSelect *query; /* its own, once that has been parsed */
    KnownRows rows;
} KnownView;

/* NULL if nothing is known, or if it could not exclude a partition. */
KnownView *partition_view_rows_wanted(Binder *b, const Level *level, const View *view,
                                      const AstTableRef *ref);
KnownRows partition_rows_wanted(Binder *b, const Level *level, const RangeItem *item,
                                const AstTableRef *ref);
/* The partitions of `table` that can hold such a row, in the order of their bounds. The list may be
   the catalog's own, and must not be changed. */
ClassObjects partitions_needed(Binder *b, const KnownRows *known, Oid table);

/* Whether the statement may name ctid, for which scans must give their keys. */
bool bind_may_use_ctid(const Binder *b);
/* The value of a system column, or NULL where an outer join found no row of the item. */
Expr *bind_if_matched(Binder *b, const RangeItem *item, Expr *value);

/* Whether the statement, or a policy of the table, may read xmin or ctid; and the same for a view.
 */
bool bind_may_use_xmin(const Binder *b, const Table *table);
bool bind_view_may_use_xmin(const View *view);
/* Whether the statement may read xmin, xmax, cmin or cmax. */
bool bind_may_use_row_version(const Binder *b);
/* A system column of a catalog that has one value in all rows. */
Expr *bind_fixed_system_column(Binder *b, const RangeItem *item, Oid type, int value);
/* If the operator orders a ctid against a bound, replaces both operands: see ctid_order_expr. */
Status bind_ctid_order(Binder *b, Str op, Expr **left, Expr **right);
/* ctid, xmin or xmax of a table's row; NULL for other names. */
Expr *bind_row_identity(Binder *b, const RangeItem *item, Str name);
/* Gives the rows of an INSERT the xmax and tableoid columns that the executor fills in for
 * RETURNING, whose row is `item`. */
void bind_insert_identity(Binder *b, Level *level, RangeItem *item, Plan *insert);
/* The oid of the leaf in which the item's row belongs. */
Status bind_leaf_of_row(Binder *b, RangeItem *item, Expr **out);
/* Gives the item of an UPDATE's RETURNING its tableoid, which is that of the new row. */
Status bind_update_identity(Binder *b, RangeItem *item, const RangeItem *scanned);

#endif
