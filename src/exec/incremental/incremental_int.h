// SPDX-License-Identifier: Apache-2.0
//
// One run of view maintenance, shared by the files of this folder. README.md describes the keys of
// the state relation.
#ifndef DBASPOT_EXEC_INCREMENTAL_INCREMENTAL_INT_H
#define DBASPOT_EXEC_INCREMENTAL_INCREMENTAL_INT_H

#include "base/bytes.h"
#include "base/map.h"
#include "catalog/incremental/incremental.h"
#include "exec/incremental/incremental.h"

#define INCREMENTAL_SCANS_MAX 16

/* The first byte of a key in the state relation. */
enum { STATE_GROUP = 'g', STATE_LOG = 'l', STATE_META = 'm' };

/* A freshly bound copy of the view's query. Running it consumes it. */
typedef struct ViewQuery {
    Scope *scope;
    AstNode *tree;
    BindEnv bind;
    PlannedStatement statement;
    Plan *aggregate; /* NULL: the view has none */
    Plan *scans[INCREMENTAL_SCANS_MAX];
    uint32_t scans_count;
} ViewQuery;

typedef struct Maintenance {
    Ctx *ctx;
    Scope *scope;
    Scope *scratch; /* reset after each batch */
    ExecEnv env;    /* its snapshot hides the writes of this run */
    const Table *view;
    RelationId state;
    WriteSet *overlay; /* takes the writes; NULL: the transaction does */
    bool keeps_state;  /* the states are written too, since later changes will need them */
    Timestamp floor;   /* no log entry has a lower stamp */
    /* The entries to apply, and a snapshot without overlays to read them. */
    KeyRange log;
    const Snapshot *log_snapshot;
    uint64_t last_row_id;
    bool rebuilds;      /* the view is computed from its tables alone */
    bool is_on_loop;    /* on an event loop: more than a little work raises STATUS_TO_POOL */
    const Plan *reader; /* a scan whose filters tell which groups matter; NULL: all do */
    ViewQuery shape;    /* never run */
    RowCodec *codec;
    StrBuf key, value;
    StrMap *changes; /* by group key or by row */
    struct Groups *groups;
} Maintenance;

// --- maintain.c ---------------------------------------------------------------------------------

Status maintenance_open(Ctx *ctx, Scope *scope, const ExecEnv *env, const Table *view,
                        Maintenance *m, bool *is_behind);
/* Applies m->log, or rebuilds the view and sets m->rebuilds. */
Status maintenance_run(Maintenance *m);

// --- change_log.c -------------------------------------------------------------------------------

KeyRange change_log_range(Scope *scope, Timestamp floor);
/* The entries that the transaction has written so far. */
KeyRange change_log_own_range(Scope *scope, Txn *txn);
/* Reads entries until about `bytes_max`. deltas[source number] gets the table's columns and a
   boolean that is true for a removed row. */
Status change_log_read(Maintenance *m, Scope *scope, RawScan *scan, size_t bytes_max, Batch *deltas,
                       bool *is_last);
/* The value as bytes that are equal for identical values. May clear padding in the datum. */
Str incremental_value_bytes(Datum *value);
void incremental_set_value(Scope *scope, Vector *v, uint32_t rows, uint32_t row,
                           const Datum *value);
Status incremental_corrupt(Ctx *ctx);

// --- view_query.c -------------------------------------------------------------------------------

Status view_query_bind(Ctx *ctx, Scope *scope, const ExecEnv *env, const Table *view,
                       ViewQuery *out);
/* Another copy of m->shape. */
Status view_query_bind_again(const Maintenance *m, Scope *scope, ViewQuery *out);
/* Replaces a node with rows, which have one more column than the node: the tag. */
void view_query_replace(ViewQuery *query, Plan *node, const Batch *rows);
/* Gives the group keys and one argument for each aggregate, followed by the tags. */
Status view_query_run_input(Maintenance *m, ViewQuery *query, ExprList conditions,
                            const ExecSink *sink);
/* Gives the view's columns, followed by the tags. */
Status view_query_run(Maintenance *m, ViewQuery *query, const ExecSink *sink);
/* What these two would give with `rows` in place of a node of m->shape: the aggregate's input for a
   scan below it, else the view's columns. False if that takes more than picking columns. */
bool view_query_pick(const Maintenance *m, Scope *scope, const Plan *node, const Batch *rows,
                     Batch *out);

// --- view_store.c -------------------------------------------------------------------------------

/* A value without a pointer deletes the key. */
Status view_store_write(Maintenance *m, RelationId relation, Str key, Str value);
Status view_store_erase(Maintenance *m, RelationId relation, KeyRange range);
/* Encodes the view's columns of a batch, in m->scratch. */
Status view_store_encode(Maintenance *m, const Batch *batch, Str **out);
Status view_store_get(Maintenance *m, uint64_t row_id, Str *out);
/* Changes a row and its index entries; either version may lack a pointer. */
Status view_store_replace(Maintenance *m, uint64_t row_id, Str old, Str row);

// --- wanted_groups.c ----------------------------------------------------------------------------

/* The statement's scan of the view, if it can be Maintenance.reader; else NULL. */
const Plan *wanted_groups_scan(const PlannedStatement *statement, const Table *view);
/* Sets the sign to 0 for the rows of the aggregate's input whose groups m->reader discards. */
Status wanted_groups_select(Maintenance *m, const Batch *batch, int8_t *signs);

// --- plain_rows.c, groups.c: views without and with aggregation ---------------------------------

/* signs[row] is 1 for an added row and -1 for a removed one. */
Status plain_rows_add(Maintenance *m, const Batch *batch, const int8_t *signs);
Status plain_rows_finish(Maintenance *m);
Status groups_open(Maintenance *m);
/* Rows with the sign 0 are skipped. */
Status groups_add(Maintenance *m, const Batch *batch, const int8_t *signs);
Status groups_finish(Maintenance *m);

#endif
