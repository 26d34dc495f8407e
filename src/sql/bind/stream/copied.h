// SPDX-License-Identifier: Apache-2.0
//
// The defaults, checks and generated columns that an edge has copied from its centre. The centre
// chose them, so they must not get the rights of whoever writes a row at the edge. One thread.
#ifndef DBASPOT_SQL_BIND_STREAM_COPIED_H
#define DBASPOT_SQL_BIND_STREAM_COPIED_H

#include "sql/sql.h"

/* Whether the object belongs to the role that an edge creates for the centre's definitions. */
bool copied_is_edges(const Catalog *catalog, const Object *object);
/* Whether expressions of the table must be bound without inlining, and go to copied_confine. */
bool copied_needs_confining(const BindEnv *env, const Table *table);
/* If the table needs that, makes the routines in the expression run as the table's owner. 42501 for
   a routine that the owner may not call, and for a built-in function that uses its caller's rights.
 */
Status copied_confine(Ctx *ctx, const BindEnv *env, const Table *table, Expr *expr);
/* The environment in which to bind one of the table's expressions outside a statement. */
BindEnv copied_env(BindEnv env, const Table *table);

#endif
