// SPDX-License-Identifier: Apache-2.0
//
// Writes a row of a foreign table, at the point where a view would fire its INSTEAD OF triggers.
// The session's thread.
#ifndef DBASPOT_EXEC_MODIFY_ROW_FOREIGN_H
#define DBASPOT_EXEC_MODIFY_ROW_FOREIGN_H

#include "exec/modify/row_writer.h"

/* `row` has one row. It gets the values that the server has stored, or loses the row if the server
   has changed none. */
Status row_foreign_write(RowWriter *writer, Batch *row);

#endif
