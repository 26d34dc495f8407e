// SPDX-License-Identifier: Apache-2.0
//
// COPY and INSERT into a sharded table with BEFORE ROW triggers, without a round trip for each row.
// A trigger must see the rows before its own, but most never look. So each row is checked after its
// triggers and then held back, and the rows are written together. The session stops a routine
// before it reads the table, writes, or sends a notice (HeldRows). The inserter's thread.
#ifndef DBASPOT_EXEC_MODIFY_ROW_HOLD_H
#define DBASPOT_EXEC_MODIFY_ROW_HOLD_H

#include "exec/modify/modify_int.h"

typedef struct RowHolder RowHolder;

/* NULL unless the writer has such triggers and shards. `*position` names the row at hand. */
RowHolder *row_holder_new(RowWriter *writer, const uint32_t *position);
/* As row_writer_apply for one row, which is held. STATUS_RETRY if its triggers must start again.
   REQUIRES: the rows that were due have been written. */
Status row_holder_apply(RowHolder *self, const Batch *row, Applied *applied);
/* For row_writer_write: takes a checked row of the writer, or of one of its partitions. */
Status row_holder_add(RowHolder *self, RowWriter *writer, const Batch *row);
/* Whether the held rows must be written before the next one is applied. */
bool row_holder_is_due(const RowHolder *self);
/* Writes the held rows. If one fails, *failed is its position. Afterwards none is held. */
Status row_holder_write(RowHolder *self, uint32_t *failed);

/* For a PLAN_MODIFY. Also NULL if the statement's own expressions could tell that rows are held. */
RowHolder *row_holder_for_statement(RowWriter *writer, const Plan *modify);
/* As row_writer_apply. Rows may stay held until row_holder_finish. */
Status row_holder_apply_all(RowHolder *self, const Batch *rows, Applied *applied);
Status row_holder_finish(RowHolder *self);

#endif
