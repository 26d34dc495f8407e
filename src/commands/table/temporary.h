// SPDX-License-Identifier: Apache-2.0
//
// What CREATE TABLE says of a temporary table's rows at a commit. What then happens is behind
// ddl_before_commit (ddl.h). Private to this room; one thread.
#ifndef DBASPOT_EXEC_DDL_TEMPORARY_H
#define DBASPOT_EXEC_DDL_TEMPORARY_H

#include "commands/ddl_int.h"

/* 42P16 for a table that is not temporary. */
Status ddl_check_on_commit(Ddl *d, Oid schema, AstOnCommit action);
void ddl_set_on_commit(Ddl *d, const Table *table, AstOnCommit action);

#endif
