// SPDX-License-Identifier: Apache-2.0
//
// DDL of typed tables (catalog/types/typed_table.h): linking a table to a composite type, and
// passing the changes of the type on to its tables. One thread.
#ifndef DBASPOT_COMMANDS_TYPES_TYPED_TABLE_H
#define DBASPOT_COMMANDS_TYPES_TYPED_TABLE_H

#include "catalog/types/typed_table.h"
#include "commands/ddl_int.h"

/* Finds and locks the composite type, and notes it in `table`. */
Status ddl_link_table_type(Ddl *d, const AstTypeName *name, Object *table, const UserType **out);
/* ALTER TABLE … OF; with `name` NULL, NOT OF. */
Status ddl_set_table_type(Ddl *d, const Table *table, const AstTypeName *name);
/* 42809 "cannot `action` typed table", unless the statement changes the type itself. */
Status ddl_check_untyped(Ddl *d, const Object *relation, const char *action);
/* These repeat a change of the type on its tables. Without CASCADE they raise 2BP01 for any. */
Status ddl_alter_typed_tables(Ddl *d, const Object *type, const AstAlterCommand *command);
Status ddl_rename_in_typed_tables(Ddl *d, const Object *type, const AstRename *ast);

#endif
