// SPDX-License-Identifier: Apache-2.0
//
// DROP OWNED and REASSIGN OWNED, which clear a role's ties to the current database
// so that the role can be dropped.
#ifndef DBASPOT_COMMANDS_ACL_OWNED_H
#define DBASPOT_COMMANDS_ACL_OWNED_H

#include "commands/ddl_int.h"

Status ddl_change_owned(Ddl *d, const AstExternal *ast);
/* Revokes all that the role holds on the object, and what it has granted on. In grant.c. */
Status ddl_revoke_role(Ddl *d, const Object *object, Oid role);

#endif
