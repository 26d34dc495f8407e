// SPDX-License-Identifier: Apache-2.0
//
// Keeps the meaning of the stored definitions when a cast appears or goes. Their texts are edited
// (sql/stored/casts.h). The statement fails with 2BP01 where that is not possible, and where stored
// rows depend on the text: a dump would restore it with the other meaning. One thread.
#ifndef DBASPOT_COMMANDS_ROUTINE_CAST_USERS_H
#define DBASPOT_COMMANDS_ROUTINE_CAST_USERS_H

#include "catalog/routine/routine.h"
#include "commands/stored/definitions.h"

/* Puts a new cast into the catalog. */
Status ddl_introduce_cast(Ddl *d, const UserCast *cast);
/* Before the cast is removed. `dropped` lists what goes together with it. */
Status ddl_release_cast(Ddl *d, const UserCast *cast, OidList dropped);
/* Appends the definitions that convert a value with the cast. */
Status ddl_find_cast_users(Ddl *d, const UserCast *cast, DefinitionOwners *out);
/* A CatalogAmender whose argument is the Ddl. It sets the marks of catalog/routine/cast_marks.h. */
const Object *ddl_mark_cast_user(void *ddl, const Object *before, const Object *after);

#endif
