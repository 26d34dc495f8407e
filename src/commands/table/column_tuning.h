// SPDX-License-Identifier: Apache-2.0
//
// The parts of ALTER COLUMN that tables share with foreign tables and indexes.
// The statement's thread.
#ifndef DBASPOT_COMMANDS_TABLE_COLUMN_TUNING_H
#define DBASPOT_COMMANDS_TABLE_COLUMN_TUNING_H

#include "commands/ddl_int.h"

/* Records SET STATISTICS, STORAGE or COMPRESSION in the properties of the column's relation. */
Status column_tuning_set(Ddl *d, const Column *column, const AstAlterCommand *command,
                         Object *relation);
/* Records how many dimensions an array column was declared with. Clients derive its type from that.
 */
void column_note_dimensions(Ddl *d, uint32_t column_id, const AstTypeName *type, Object *relation);
/* 0A000 if a view reads the column, whose type is to change. */
Status alter_check_column_views(Ddl *d, const Table *table, const Column *column);

#endif
