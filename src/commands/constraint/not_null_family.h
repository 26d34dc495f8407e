// SPDX-License-Identifier: Apache-2.0
//
// NOT NULL among parents and their heirs, which are children or partitions. As in PostgreSQL 18, an
// heir keeps the constraint that a parent drops if it declares it itself or has it from another
// parent. One thread.
#ifndef DBASPOT_COMMANDS_CONSTRAINT_NOT_NULL_FAMILY_H
#define DBASPOT_COMMANDS_CONSTRAINT_NOT_NULL_FAMILY_H

#include "commands/partition/partition_ddl.h"

/* Whether a parent has the constraint, valid or not. */
bool ddl_inherits_not_null(Ddl *d, Oid table, Str column);
/* Before the table gets a parent. */
Status ddl_note_own_not_nulls(Ddl *d, Oid table);
/* Before any command of ALTER TABLE. */
Status ddl_prepare_not_null(Ddl *d, Oid table, const AstAlterCommand *command, bool only);
/* Whether it is a DROP NOT NULL for the next function. Version 15 drops that of every heir. */
bool ddl_drop_spares_heirs(Ddl *d, Oid table, const AstAlterCommand *command);
Status ddl_drop_not_null_below(Ddl *d, Oid table, const AstAlterCommand *command, bool only,
                               AlterAction action);

#endif
