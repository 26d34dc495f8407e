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
/* Whether the condition may call the routine, also through operators, casts and other routines.
   Bodies name their callees as text, so a routine that they name counts whether it exists or not.
   `routine` 0 asks for the name alone. */
bool hold_may_call(Ddl *d, const Trigger *hold, Oid routine, Str name);

#endif
