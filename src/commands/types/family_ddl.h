// SPDX-License-Identifier: Apache-2.0
//
// DDL of operator families and classes (catalog/types/operator_family.h). DROP, RENAME, SET SCHEMA,
// OWNER TO and COMMENT are the generic ones. One thread.
#ifndef DBASPOT_COMMANDS_TYPES_FAMILY_DDL_H
#define DBASPOT_COMMANDS_TYPES_FAMILY_DDL_H

#include "catalog/types/operator_family.h"
#include "commands/class/class_ddl.h"
#include "sql/ast_define.h"

Status ddl_operator_family(Ddl *d, const AstOperatorFamily *ast);
/* A user's family or class; NULL if the name means a built-in one or none. */
const Object *ddl_find_by_method(Ddl *d, ObjectKind kind, IndexMethod method, const AstName *name);
/* The oid of the built-in one of that name; else 0. */
Oid ddl_built_in_by_method(ObjectKind kind, IndexMethod method, const AstName *name);

/* family_member.c: finds and checks a member. `type` is that of its class; 0: it has none. */
Status ddl_resolve_member(Ddl *d, const AstFamilyMember *ast, IndexMethod method, Oid type,
                          FamilyMember *out);
/* Sets only what tells the member from the others of its family. */
Status ddl_member_place(Ddl *d, const AstFamilyMember *ast, FamilyMember *out);

#endif
