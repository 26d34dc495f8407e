// SPDX-License-Identifier: Apache-2.0
//
// GRANT, REVOKE and default privileges on objects that are part of the program. Those on the
// functions of extensions are stored (catalog/external/function_acl.h). The others are fixed, so a
// statement that would change them raises 0A000. One thread, the statement's.
#ifndef DBASPOT_COMMANDS_ACL_BUILT_IN_H
#define DBASPOT_COMMANDS_ACL_BUILT_IN_H

#include "commands/ddl_int.h"

/* Applies the statement to a function that no user has defined. `*found`: there is one. */
Status ddl_grant_on_built_in(Ddl *d, const AstGrant *ast, const AstObject *name, bool *found);
/* The same for ALL TABLES or FUNCTIONS IN SCHEMA. */
Status ddl_grant_on_built_ins_in(Ddl *d, const AstGrant *ast, Oid schema, uint32_t privileges);
/* Gives the functions of a new extension the default privileges of their owner. */
Status ddl_apply_extension_acl(Ddl *d, const Object *extension);

#endif
