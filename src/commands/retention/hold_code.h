// SPDX-License-Identifier: Apache-2.0
//
// What a legal hold's condition reads, and the users' code that it may run. One thread.
// For the guard in retention_ddl.c, which refuses changes to either.
#ifndef DBASPOT_COMMANDS_RETENTION_HOLD_CODE_H
#define DBASPOT_COMMANDS_RETENTION_HOLD_CODE_H

#include "catalog/routine/routine.h"
#include "commands/ddl_int.h"

/* Whether the condition reads stored values of the type whole. It may then cast them, or depend on
   the names and the number of their fields, as with to_jsonb(old). */
bool hold_reads_type(Ddl *d, const Trigger *hold, Oid type);
/* Whether the condition may call the routine, also through operators, casts and other routines. */
bool hold_may_call(Ddl *d, const Trigger *hold, Oid routine);
/* Whether a name in the body of such a routine may stand for the object: a routine, operator, type
   or schema. Bodies are text, so a name means something else when such an object comes or goes. */
bool hold_may_name(Ddl *d, const Trigger *hold, const Object *object);

/* Whether the condition or such a routine uses text search. Its configuration can be a value, so it
   may be any. */
bool hold_may_search_text(Ddl *d, const Trigger *hold);

#endif
