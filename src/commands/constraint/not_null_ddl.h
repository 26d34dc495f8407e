// SPDX-License-Identifier: Apache-2.0
//
// Adds, names and removes NOT NULL constraints (catalog/constraint/not_null.h) for CREATE TABLE,
// ALTER TABLE and COMMENT. One thread.
#ifndef DBASPOT_COMMANDS_CONSTRAINT_NOT_NULL_DDL_H
#define DBASPOT_COMMANDS_CONSTRAINT_NOT_NULL_DDL_H

#include "catalog/constraint/not_null.h"
#include "commands/ddl_int.h"

/* Declares the column NOT NULL, or NOT NULL … NOT VALID. `ast` may be NULL. Rows are not read. */
Status ddl_add_not_null(Ddl *d, TableDraft *draft, uint32_t at, const AstConstraint *ast);
void ddl_remove_not_null(TableDraft *draft, uint32_t at);
/* Before a draft is stored: a validated constraint replaces its check, and under
   postgres_version = 18 derived names are kept, so that they outlast a rename. */
void ddl_settle_not_nulls(Ddl *d, TableDraft *draft);
/* DROP and VALIDATE CONSTRAINT of a NOT NULL become DROP and SET NOT NULL; others stay. */
const AstAlterCommand *ddl_not_null_command(Ddl *d, Oid table, const AstAlterCommand *command);
/* The draft's column with a valid constraint of that name, which is now stored; NULL: none. */
Column *ddl_draft_not_null(Ddl *d, TableDraft *draft, Str name);

#endif
