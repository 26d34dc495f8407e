// SPDX-License-Identifier: Apache-2.0
//
// How many rows a node with effects gets at a time. An effect is a volatile call, a row lock or an
// error for ordinary values. It must not happen for a row that nobody reads, and, where the order
// can be observed (sql/plan/row_order.h), not before the row in front has been finished.
#ifndef DBASPOT_EXEC_DEMAND_PACE_H
#define DBASPOT_EXEC_DEMAND_PACE_H

#include "exec/demand/producer.h"
#include "exec/exec_int.h"

/* Whether these stages may stop before their input ends. */
bool pace_may_end_early(const Query *query, const Stage *stage);
/* How many rows to compute next for these stages; 0 if they have all they need. */
uint64_t pace_rows(const Query *query, const Stage *stage);
/* Whether any node of the plan has an effect. Errors in a scan's own conditions do not count. */
bool pace_plan_has_effects(const Plan *plan);

/* Whether the rows of `stage` go to a reader that wanted only the first, and has them. */
bool pace_reader_is_done(const Query *query, const Stage *stage);
/* build_plan for rows that follow others into `to`. The plan does not run if those were enough. */
Status build_unless_satisfied(Query *query, const Plan *plan, Stage *to);
/* build_unless_pruned for such rows. A subquery that runs for each outer row builds the steps of
   these partitions only once it needs them, since that costs more than reading one row. */
Status build_later_partitions(Query *query, const Plan *plan, Stage *to);

/* `to` is a stage of `node`. Returns where the node's input is to be pushed. */
Stage *pace_before(Query *query, const Plan *node, Stage *to);
/* Whether `node` must fetch its input from a producer, so that its query can pause at any row. */
bool pace_pulls(const Query *query, const Plan *node, const Stage *to);
Status build_pulled(Query *query, const Plan *input, Stage *to);

/* The input of a node that asks for its rows, and so can pause at any of them. */
typedef struct Puller {
    Producer *input;
    RowStore rows; /* that the input gave beyond those that were taken */
    StoreReader reader;
} Puller;

Status puller_init(Query *query, const Plan *input, Puller *out);
/* At most `rows_max` rows, valid until the next call; none at the end. Effects happen for at most
   `wanted` rows. */
Status puller_next(Puller *puller, Scope *scope, uint64_t wanted, uint64_t rows_max, Batch *out);

#endif
