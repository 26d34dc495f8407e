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
/* The users of an identity provider share a role, so none of them may give it a password or
 * defaults. A shared live query may be theirs too. */
Status ddl_check_shared_role(Ddl *d, const Role *role);
/* A schema named in front of a relation must be usable; one that does not exist is no error. */
Status ddl_check_usage(Ddl *d, const AstName *name);
/* The current role; one without any attribute if it has been dropped. */
const Role *ddl_current_role(const Ddl *d);
/* Requires a privilege on the current database; 3D000 if it has been dropped. */
Status ddl_check_database(Ddl *d, uint32_t privileges);
/* Everything that OWNER TO requires of the current role and of the new owner. */
Status ddl_check_new_owner(Ddl *d, const Object *object, const Role *owner);
/* Changes the owner, also as grantor and grantee in the object's ACL. */
Status ddl_put_owner(Ddl *d, const Object *object, Oid owner);

Status ddl_grant(Ddl *d, const AstGrant *ast);
Status ddl_grant_role(Ddl *d, const AstGrantRole *ast);
/* The kind of object that GRANT ... ON `type` is about. */
ObjectKind ddl_grant_kind(AstObjectType type);
/* Applies the statement to this object instead of those that it names. */
Status ddl_grant_on(Ddl *d, const AstGrant *ast, const Object *object);
Status ddl_alter_default_privileges(Ddl *d, const AstDefaultPrivileges *ast);
/* Gives a new object the default privileges of its owner and schema. */
void ddl_apply_default_acl(Ddl *d, Object *object);
/* Removes an entry of pg_default_acl that says no more than the built-in default. */
Status ddl_prune_default_acl(Ddl *d, Oid oid);

/* Deny by default: a command changes, drops or scans only objects that its role owns, unless it
   has applied another rule (TRUNCATE privilege, grant option, CREATEROLE) and called this. */
void ddl_permit(Ddl *d, Oid object);
/* Permits the table, or the index's table, if the role may maintain it. Returns whether it may. */
bool ddl_permit_maintenance(Ddl *d, const Object *relation);
/* 42501 unless the object is owned or permitted. */
Status ddl_check_permitted(Ddl *d, const Object *object);
/* The CatalogGuard that enforces this rule; `arg` is the Ddl. */
Status ddl_guard_catalog(void *arg, const Object *before, const Object *after);

#endif
