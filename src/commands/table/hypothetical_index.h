// SPDX-License-Identifier: Apache-2.0
//
// What CREATE INDEX would make, without changing or locking anything (create_index.c).
// The session's thread.
#ifndef DBASPOT_COMMANDS_TABLE_HYPOTHETICAL_INDEX_H
#define DBASPOT_COMMANDS_TABLE_HYPOTHETICAL_INDEX_H

#include "sql/sql.h"

/* Checks the definition against `table`, whichever table it names. The index lies in `scope`, and
   has RELATION_HYPOTHETICAL, but neither an oid nor a name. */
Status ddl_hypothetical_index(Ctx *ctx, Scope *scope, BindEnv *bind, const AstCreateIndex *ast,
                              const Table *table, Index **out);

#endif
