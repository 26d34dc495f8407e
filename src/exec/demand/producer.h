// SPDX-License-Identifier: Apache-2.0
//
// A producer is a query that runs only as far as its reader needs. It pauses between two batches of
// a pipeline that ends in its result. Earlier steps, such as a sort or the build side of a hash
// join, run to their end, in parallel where they can. It belongs to one thread at a time.
#ifndef DBASPOT_EXEC_DEMAND_PRODUCER_H
#define DBASPOT_EXEC_DEMAND_PRODUCER_H

#include "exec/exec_int.h"
#include "exec/row_store.h"

/* `query` has no steps yet. The producer lives in its scope. */
Status producer_new(Query *query, const Plan *plan, ExecSink sink, Producer **out);
/* The same as a part of `parent`, with its outer rows and its CTEs. It lives in `scope`, and does
   not see what the statement writes. */
Status producer_new_part(Query *parent, Scope *scope, const Plan *plan, ExecSink sink,
                         Producer **out);
/* The same for a plan without effects, in a parent that writes nothing. It may run ahead of its
   reader: the further it has come, the more morsels it takes at once, in parallel. In a subquery it
   keeps the parent's environment, and so shares the invariants of the queries around it. */
Status producer_new_pure_part(Query *parent, const Plan *plan, ExecSink sink, Producer **out);
/* The same for a subquery of the worker's query, which has `row` as its innermost outer row. */
Status producer_new_nested(Worker *worker, Scope *scope, const OuterFrame *row, const Plan *plan,
                           ExecSink sink, Producer **out);
/* As producer_new, for steps that `build` adds instead of a plan. */
Status producer_new_built(Query *query, Status (*build)(Query *query, void *arg, Stage *to),
                          void *arg, ExecSink sink, Producer **out);
/* Runs until the sink has got a row or there are no more. Expressions with effects are evaluated
   for at most `wanted` rows, but the sink may get more. */
Status producer_run(Producer *producer, uint64_t wanted);
/* Whether the query is a pure part, and has workers to share its morsels. */
bool producer_runs_ahead(const Query *query);
bool producer_has_ended(const Producer *producer);
/* Runs to their end those of its parts that read tables, so that only expressions and row locks
   are left. *needs_all: the producer reads tables itself, and nothing was done. */
Status producer_read_ahead(Producer *producer, bool *needs_all);

/* How many more rows the producer wants in which these stages end; 0 if they end in none. */
uint64_t producer_rows_wanted(const Stage *stage);

/* A sink that appends to a store. */
ExecSink row_store_sink(RowStore *store);

/* A position in a store that is still growing. */
typedef struct StoreReader {
    uint32_t batch, row;
} StoreReader;

/* At most `rows_max` rows; none if the reader has seen all that are there. */
void store_reader_next(StoreReader *reader, Scope *scope, const RowStore *store, uint64_t rows_max,
                       Batch *out);

/* A query without steps that is no subquery: it has the outer rows and the CTEs of `parent`. */
Query *query_new_part(const Query *parent, Scope *scope, const ExecEnv *env);
/* query.c: a subquery of the worker's query, without steps. `row` may be NULL. */
Status query_new_nested(Worker *worker, Scope *scope, const ExecEnv *env, const OuterFrame *row,
                        Query **out);

#endif
