// SPDX-License-Identifier: Apache-2.0
//
// CREATE TYPE … AS (…) and its ALTERs, and what a change of attributes means for the stored values
// of any row type. One thread.
#ifndef DBASPOT_COMMANDS_TYPES_COMPOSITE_H
#define DBASPOT_COMMANDS_TYPES_COMPOSITE_H

#include "catalog/types/row_type.h"
#include "commands/ddl_int.h"

Status ddl_create_composite(Ddl *d, const AstCreateComposite *ast);
Status ddl_alter_composite(Ddl *d, const AstAlterTable *ast);
Status ddl_rename_attribute(Ddl *d, const AstRename *ast);
Status ddl_comment_attribute(Ddl *d, const AstComment *ast);
/* REQUIRES: the type is locked, and the call is within a RowChange. */
Status ddl_drop_attribute(Ddl *d, Oid oid, uint32_t id, bool cascade);

/* Brackets a step that may add, drop or retype one column of a table or composite type. The end
 * rewrites the tables that store values of its row type, or refuses the change. */
typedef struct RowChange {
    Oid type;
    RowType before;
} RowChange;
RowChange ddl_row_change_begin(Ddl *d, Oid object);
Status ddl_row_change_end(Ddl *d, const RowChange *change);

#endif
