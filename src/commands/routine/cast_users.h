// SPDX-License-Identifier: Apache-2.0
//
// A stored expression finds users' casts whenever it is bound. So a cast must neither appear nor
// go while stored rows depend on such an expression. One thread.
#ifndef DBASPOT_COMMANDS_ROUTINE_CAST_USERS_H
#define DBASPOT_COMMANDS_ROUTINE_CAST_USERS_H

#include "catalog/routine/routine.h"
#include "commands/ddl_int.h"

/* 2BP01 if an index, partition key, check or generated column applies the cast, which is in the
 * catalog. `dropped` lists what goes together with it, and is empty for a new cast. */
Status ddl_check_cast_unused(Ddl *d, const UserCast *cast, OidList dropped);

#endif
