// SPDX-License-Identifier: Apache-2.0
//
// The rows of COPY FROM on their way into a table. The statement sets the surroundings, the table
// and the options, binds the defaults, starts, and then feeds the parser. One thread at a time.
#ifndef DBASPOT_COPY_COPY_IN_H
#define DBASPOT_COPY_COPY_IN_H

#include "copy/copy_screen.h"
#include "exec/insert.h"

typedef struct CopyIn {
    Ctx *ctx;
    Txn *txn;
    const TypeIoContext *io;
    CopyNotices notices;
    Scope *scope; /* as long as the statement */
    Scope *batch_scope;
    CopyOptions options;
    CopyParser *parser;
    struct CopyUpload *upload; /* of Parquet, in place of the parser and the inserter */
    CopyScreen *screen;        /* may be NULL */
    PlannedStatement target;   /* see copy_insert_text */
    const Table *table;
    uint32_t columns_count;    /* in the input */
    const uint32_t *column_at; /* position in the table of each */
    Expr **defaults;           /* by table column; NULL: in the input */
    Expr *where;
    ExecEnv env;
    Inserter *inserter;
    Str *texts;
    const Batch *given; /* rows that come as vectors: session_copy_batch */
    Batch input;        /* the table's columns, of which those with defaults are not filled */
    uint32_t input_at;  /* the first of its rows that is not pending or inserted */
    uint32_t pending_at;
    const uint32_t *kept; /* by pending row: its number before WHERE; NULL: there is no WHERE */
    bool has_lines;       /* the input is text that was parsed */
    bool row_by_row;      /* see sql/plan/row_order.h */
    Batch pending;        /* complete, not yet inserted: a lock was met */
    bool has_pending;
    bool client_done;
    Str fail_reason; /* CopyFail; ptr NULL: none */
    Ctx late;        /* an error behind rows that are not written yet */
} CopyIn;

/* For the columns that are not in the input. */
Status copy_in_bind_defaults(CopyIn *copy, const BindEnv *names);
/* Whether one of them may draw from a sequence that has no CACHE. */
bool copy_in_draws_singly(const CopyIn *copy, const Catalog *catalog);
/* Makes the parser and the inserter. REQUIRES: `env` and `where` are set. */
Status copy_in_start(CopyIn *copy, const BindEnv *names);
/* Inserts all whole records that have come. REQUIRES: locks are waited for in place. */
Status copy_in_drain(CopyIn *copy);

#endif
