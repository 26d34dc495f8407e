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
} Returning;

/* Keeps the RETURNING values of a batch of rows as they now are; NULL: there is none. */
Status returning_add(Worker *worker, Returning *returning, const Batch *rows);

typedef struct Applied {
    Returning *returning; /* NULL: none */
    uint64_t count;       /* grows by the rows that no trigger skipped */
} Applied;

/* Inserts, updates or deletes rows, as the writer's plan says, with checks and row triggers. */
Status row_writer_apply(RowWriter *writer, const Batch *rows, Applied *applied);
/* The triggers alone, for ON CONFLICT. The first may change the row, or skip it (no rows left). */
Status row_writer_before(RowWriter *writer, ModifyKind kind, Batch *row);
Status row_writer_after(RowWriter *writer, ModifyKind kind, const Batch *rows);

/* MERGE: its rows go to `buffer` before the first is written. */
Status build_merge(Query *query, const Plan *plan, RowStore *buffer);

typedef struct Conflict Conflict;
Status conflict_new(RowWriter *writer, Returning *returning, Conflict **out);
/* INSERT … ON CONFLICT for a batch; *written: rows inserted or updated. */
Status conflict_insert(Conflict *conflict, const Batch *rows, uint64_t *written);

/* The rows of a batch whose key (a bytea column) the set has not seen; adds them. */
Status keys_first_seen(Worker *worker, AggTable *seen, const Vector *keys, uint32_t rows,
                       uint32_t *fresh, uint32_t *count);

#endif
