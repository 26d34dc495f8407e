// SPDX-License-Identifier: Apache-2.0
//
// The last rewrite of a plan that reads sharded tables: bottom-up, as much of it as possible is
// left on the shards, and exchanges (sql/plan/exchange.h) are put in. Private to the optimiser.
#ifndef DBASPOT_SQL_OPTIMISE_DISTRIBUTE_DISTRIBUTE_H
#define DBASPOT_SQL_OPTIMISE_DISTRIBUTE_DISTRIBUTE_H

#include "catalog/table_shards.h"
#include "sql/optimise/optimise_int.h"

/* A range that the coordinator looks up costs a round trip, as much as this many rows. */
#define ROUND_TRIP_ROWS 100.0

/* Where the rows of a plan are. */
typedef struct Spread {
    const Table *table; /* on its shards; NULL: on the coordinator */
    /* Lists of columns, each of which has the value whose hash chose the row's shard. */
    ARRAY(const ColumnId *) keys;
    uint32_t key_length;
    ExprList pinned; /* the one shard key that all rows have; empty: any */
    bool is_whole;   /* the table is placed with its database, in one shard */
} Spread;

void distribute(Optimiser *o, Plan **slot);

/* Puts a gather above as much of the plan as fits a fragment, if it all reads one shard. */
void distribute_to_one_shard(Optimiser *o, Plan **slot);
Spread distribute_plan(Optimiser *o, Plan **slot);
void distribute_gather(Optimiser *o, Plan **slot, const Spread *spread);
/* For a plan that is part of a fragment as it is: the subqueries of all its nodes. */
void distribute_all_subqueries(Optimiser *o, Plan *plan);
/* The spread of a union of partitions that is worth one fragment; none for any other plan. */
Spread distribute_partitions(Optimiser *o, Plan *plan);
/* Whether the node's own expressions can run on a data node. */
bool distribute_can_ship(Plan *plan);
/* The spread of a scan that can run on the shards, whatever its size. */
Spread distribute_scan(Optimiser *o, Plan *scan);
/* The values that the scan's bounds give the shard key; empty unless they fix all of it. */
ExprList distribute_bound_key(Optimiser *o, const ScanPlan *scan);
/* The column, also behind a cast that keeps its slot; 0: another expression. */
ColumnId distribute_column(const Expr *expr);

/* The values of the other side that the join requires of this scan's shard key; may be empty. */
ExprList distribute_implied_key(Optimiser *o, const Plan *join, int side);
Spread distribute_join(Optimiser *o, Plan *join);
/* Leaves as much of the aggregate on the shards as is worth it; false: none. */
bool distribute_aggregate(Optimiser *o, Plan **slot, Spread *spread);

/* True if each row of the spread is on the shard of `table` that these values belong to. */
bool distribute_lies_by(const Spread *spread, const Table *table, const ExprList *values);
/* Moves the plan's rows to the shards of `table` that their `keys` belong to, or without keys to
   all of them, unless they are there. Returns their spread. */
Spread distribute_bring(Optimiser *o, Plan **slot, const Spread *from, const Table *table,
                        ExprList keys);
/* Brings rows with equal `exprs` together on the shards, if they are not, and if it is worth it for
   so many different values. False: it changes nothing. */
bool distribute_regroup(Optimiser *o, Plan **slot, Spread *spread, const ExprList *exprs,
                        double groups);
/* Rows with equal `exprs` are on one shard. */
bool distribute_is_grouped(const Spread *spread, const ExprList *exprs);
/* The spread of the plan, whose first outputs are these expressions over rows with `below`. */
Spread distribute_renamed(Optimiser *o, const Spread *below, const Plan *plan,
                          const ExprList *exprs);

/* Whether the statement reaches a shard. */
bool distribute_is_needed(const Optimiser *o);

#endif
