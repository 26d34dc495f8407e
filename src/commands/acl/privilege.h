// SPDX-License-Identifier: Apache-2.0
//
// What a role must be or have for a DDL statement, with PostgreSQL's errors: the checks of this
// room's statements, called before they change anything. Privileges are catalog/acl.h's bits. One
// thread, the statement's.
#ifndef DBASPOT_EXEC_DDL_PRIVILEGE_H
#define DBASPOT_EXEC_DDL_PRIVILEGE_H

#include "catalog/acl.h"
#include "commands/ddl_int.h"

/* 42501 "must be owner of table t". */
Status ddl_check_owner(Ddl *d, const Object *object);
/* 42501 "permission denied for table t", unless the role has all of them. */
Status ddl_check_privilege(Ddl *d, const Object *object, uint32_t privileges);
/* 42501 "must be member of role "r"", for what is given to that role. */
Status ddl_check_member(Ddl *d, const Role *role);
/* 42501 "permission denied to drop role"; superusers are for superusers. */
Status ddl_check_role_admin(Ddl *d, const Role *role, const char *verb);
/* A schema named in front of a relation must be usable; one that does not exist is no error. */
Status ddl_check_usage(Ddl *d, const AstName *name);

#endif
