// SPDX-License-Identifier: Apache-2.0
//
// The stage between a query and the writer of its rows: INSERT … SELECT, or a sink that fills a
// table. Workers run the query, and the calling thread writes the rows in a serial run's order.
// REQUIRES: the query's snapshot hides what the statement writes. Private to this layer.
#ifndef DBASPOT_EXEC_MODIFY_FEED_H
#define DBASPOT_EXEC_MODIFY_FEED_H

#include "exec/exec_int.h"

/* Fewer rows cost less as rows than as a bulk load. */
#define LOAD_ROWS_MIN 32768

/* Whether workers may run `plan` at the very time that rows are inserted into `table`. */
bool feed_may_overlap(const ExecEnv *env, const Plan *plan, const Table *table);
/* Builds `plan`, whose rows go to the writer at `to`. Sets feed->is_large before the first does. */
Status build_feed(Query *query, const Plan *plan, WriteFeed *feed, Stage *to);

/* modify.c: the statement's own INSERT, if it takes its rows through a feed; otherwise NULL. */
const ModifyPlan *modify_fed_insert(const Plan *statement);

#endif
