// SPDX-License-Identifier: Apache-2.0
//
// Users' types: CREATE and ALTER of enums and domains, which ddl.c's dispatcher calls, and finding
// one by its name for what all objects share (COMMENT, RENAME). See ddl_int.h.
#ifndef DBASPOT_EXEC_DDL_TYPE_DDL_H
#define DBASPOT_EXEC_DDL_TYPE_DDL_H

#include "commands/ddl_int.h"

Status ddl_find_type(Ddl *d, const AstName *name, bool missing_ok, const UserType **out);
Status ddl_create_enum(Ddl *d, const AstCreateEnum *ast);
Status ddl_alter_enum(Ddl *d, const AstAlterEnum *ast);
Status ddl_create_domain(Ddl *d, const AstCreateDomain *ast);
Status ddl_alter_domain(Ddl *d, const AstAlterDomain *ast);
/* Gives a constraint a new name or comment; NULL keeps the old one. */
Status ddl_edit_domain_check(Ddl *d, const AstObject *ast, const Str *name, const Str *comment);
/* The table of one column, "value", over which a domain's checks are bound. */
const Table *ddl_value_table(Scope *scope, const UserType *type);

/* Finds the schema for a new type; 42710 if the name is taken. */
Status ddl_new_type_name(Ddl *d, const AstName *name, Oid *schema);
Status ddl_create_range(Ddl *d, const AstCreateRange *ast);
/* An unused oid for a range type over these bounds (types/range/range.h); 54000 if none is left. */
Status ddl_new_range_oid(Ddl *d, Oid bound_type, Oid *out);
Status ddl_create_collation(Ddl *d, const AstCreateCollation *ast);

#endif
