// SPDX-License-Identifier: Apache-2.0
//
// Rows into a table, batch by batch, with every check and every index kept: what COPY and table
// rewrites use, and INSERT itself. Also filling a new index. An inserter belongs to one thread; the
// statement's snapshot and transaction are in the environment.
#ifndef DBASPOT_EXEC_INSERT_H
#define DBASPOT_EXEC_INSERT_H

#include "exec/exec.h"

typedef struct Inserter Inserter;

/* `plan` is a resolved INSERT without ON CONFLICT; its checks and index expressions see the new
   row's columns in slots 0 … */
Status inserter_open(Ctx *ctx, Scope *scope, const ExecEnv *env, const ModifyPlan *plan,
                     Inserter **out);
/* The rows will come from a query with this feed, which must outlive the inserter. */
void inserter_set_feed(Inserter *inserter, const WriteFeed *feed);
/* All columns of the table, in order; may hold more behind them. After STATUS_LOCK_WAIT or
   STATUS_RETRY the caller undoes the batch's writes and gives the batch again. */
Status inserter_batch(Ctx *ctx, Inserter *inserter, const Batch *rows);
/* After a batch has failed: which of its rows the error is about, from 1. 0: that is not known. */
uint32_t inserter_failed_row(const Inserter *inserter);
/* For a caller that gives single rows, and names each by `*position`. Rows for shards may then be
   held back after their BEFORE triggers (modify/row_hold.h). */
void inserter_hold_rows(Inserter *inserter, const uint32_t *position);
/* Writes those, or with `if_due` only if the next row must not come first. To be called so before
   each attempt of a row, and otherwise after the last one and before any error is reported. *failed
   is the position of a row that fails. */
Status inserter_write_held(Ctx *ctx, Inserter *inserter, bool if_due, uint32_t *failed);
/* After the last batch: foreign keys. It cannot be repeated after STATUS_LOCK_WAIT. */
Status inserter_finish(Ctx *ctx, Inserter *inserter);
/* The same without foreign keys: the rows are where later statements look for them. */
Status inserter_end_load(Ctx *ctx, Inserter *inserter);
uint64_t inserter_rows(const Inserter *inserter);

/* A prepared INSERT of one row of values, made ready once a transaction and run many times. What a
   run answers other than OK is for the caller to undo, as for inserter_batch. */
typedef struct InsertQuery InsertQuery;
bool insert_query_fits(const PlannedStatement *statement);
/* REQUIRES: it fits. `env` is copied. */
Status insert_query_new(Ctx *ctx, Scope *scope, const ExecEnv *env,
                        const PlannedStatement *statement, InsertQuery **out);
/* True if it needs of its surroundings but the parameters and the snapshot, where they are. */
bool insert_query_is_plain(const InsertQuery *query);
/* With `env`, whose transaction is the one that it was made for; NULL, if it is plain: that of the
   last run. */
Status insert_query_run(Ctx *ctx, InsertQuery *query, const ExecEnv *env);

typedef struct IndexBuild {
    const Table *table; /* as it is now */
    const Index *index; /* its relation is empty, unless it is to be checked */
    /* By index column: bound over the table's columns (slots = positions); NULL for a plain column.
       The whole array may be NULL. */
    Expr **exprs;
    Expr *predicate; /* NULL: none */
    /* Nothing is written: the entries that are there must be those of the rows (XX002). */
    bool check_only;
    const struct Backfill
        *backfill; /* one round of an online build; NULL: writers are locked out */
    /* Instead of building, removes stale entries (exec/index/pending.h); NULL: no. */
    struct PendingCleaning *cleaning;
} IndexBuild;

/* Writes an entry for each row that the environment's snapshot sees. 23505 "could not create unique
   index" with the duplicate key as detail. REQUIRES: a table lock that keeps writers out. */
Status index_build(Ctx *ctx, Scope *scope, const ExecEnv *env, const IndexBuild *build);

#endif
