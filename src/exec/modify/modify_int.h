// SPDX-License-Identifier: Apache-2.0
//
// What MODIFY's stage and its ON CONFLICT share: RETURNING and the set of keys already written. One
// thread.
#ifndef DBASPOT_EXEC_MODIFY_MODIFY_INT_H
#define DBASPOT_EXEC_MODIFY_MODIFY_INT_H

#include "exec/agg/agg_table.h"
#include "exec/modify/row_writer.h"
#include "exec/row_store.h"

typedef struct Returning {
    Eval **evals;
    uint32_t count;
    Vector *columns;
    RowStore *rows;
    const uint32_t *positions; /* for a partition's rows: where the parent's columns are */
    uint32_t positions_count;
    uint32_t key_at; /* the column that takes the written row's key, for ctid; or UINT32_MAX */
    const Plan *plan;
    const Batch *merged;   /* MERGE: the child's rows; a written row ends in its number there */
    const Batch *replaced; /* ON CONFLICT: the old row; NULL if the row was inserted */
} Returning;

/* `rows` takes the values. */
Status returning_new(Worker *worker, const Plan *modify, RowStore *rows, Returning **out);

/* Keeps the RETURNING values of the rows that the writer has just written. */
Status returning_add(const RowWriter *writer, Returning *returning, const Batch *rows);

typedef struct Applied {
    Returning *returning;     /* NULL: none */
    uint64_t count;           /* grows by the rows that no trigger skipped */
    Batch last;               /* the rows that were written last, as the triggers left them */
    struct RowHolder *holder; /* takes the checked rows, to write them later; may be NULL */
} Applied;

/* Inserts, updates or deletes rows, as the writer's plan says, with checks and row triggers. */
Status row_writer_apply(RowWriter *writer, const Batch *rows, Applied *applied);
/* The same for rows whose BEFORE triggers have run. */
Status row_writer_write(RowWriter *writer, const Batch *rows, Applied *applied);
bool row_writer_has_before(const RowWriter *writer, ModifyKind kind);
/* The triggers alone, for ON CONFLICT. The first may change the row, or skip it (no rows left). */
Status row_writer_before(RowWriter *writer, ModifyKind kind, Batch *row);
Status row_writer_after(RowWriter *writer, ModifyKind kind, const Batch *rows);

/* As query_runs_routines, but false if the statement has none and only binds partitions late. */
bool modify_runs_routines(const Query *query, const ModifyPlan *plan);
/* Drops the rows that another part of the statement has written since the snapshot. */
Status rows_drop_rewritten(Worker *worker, const ModifyPlan *plan, Batch *rows);

/* row_writer_apply and row_writer_finish for a partitioned table. */
Status row_route_apply(RowWriter *root, const Batch *rows, Applied *applied);
Status row_route_finish(RowWriter *root);
/* Permutes the first `copies` groups of `count` columns. */
Batch rows_reorder(Scope *scope, const Batch *rows, const uint32_t *positions, uint32_t count,
                   uint32_t copies);
/* The same for groups of `width` columns, of which `count` remain. */
Batch rows_narrow(Scope *scope, const Batch *rows, const uint32_t *positions, uint32_t count,
                  uint32_t width, uint32_t copies);
/* Turns the rows of an UPDATE or DELETE of a parent into those of the child that has them. */
struct PartitionLeaf;
Status rows_for_child(RowWriter *root, const struct PartitionLeaf *leaf, const Batch *rows,
                      Batch *out);
/* Computes the generated columns that the plan has left to the leaf, whose order the rows have. */
Status rows_generate(Worker *worker, const struct PartitionLeaf *leaf, Batch *rows);
/* Sets xmax or tableoid, which an INSERT's rows may have from column `first` on. */
void rows_set_system_column(Scope *scope, Batch *rows, uint32_t first, Oid type, int64_t value);

/* MERGE: its rows go to `buffer` before the first is written. `returned` may be NULL. */
Status build_merge(Query *query, const Plan *plan, RowStore *buffer, RowStore *returned);

typedef struct Conflict Conflict;
Status conflict_new(RowWriter *writer, Returning *returning, Conflict **out);
/* INSERT … ON CONFLICT for a batch; *written: rows inserted or updated. */
Status conflict_insert(Conflict *conflict, const Batch *rows, uint64_t *written);

/* The rows of a batch whose key (a bytea column) the set has not seen; adds them. */
Status keys_first_seen(Worker *worker, AggTable *seen, const Vector *keys, uint32_t rows,
                       uint32_t *fresh, uint32_t *count);

#endif
