// SPDX-License-Identifier: Apache-2.0
//
// Writes the changes of a published table to the change journal, in the statement's transaction.
// One thread.
#ifndef DBASPOT_EXEC_MODIFY_CAPTURE_H
#define DBASPOT_EXEC_MODIFY_CAPTURE_H

#include "exec/modify/row_writer.h"

/* REQUIRES: the plan's `published`. Fails if the statement's changes could not be replicated. */
Status capture_open(RowWriter *writer);
/* `rows` as for row_writer_insert, _update or _delete, after they are written. */
Status capture_rows(RowWriter *writer, ModifyKind kind, const Batch *rows);

#endif
