// SPDX-License-Identifier: Apache-2.0
//
// A stored definition finds users' casts whenever it is bound. Before a cast appears or goes, the
// conversions that this could change are written into the text, so that its meaning stays.
// Any thread.
#ifndef DBASPOT_SQL_STORED_CASTS_H
#define DBASPOT_SQL_STORED_CASTS_H

#include "catalog/routine/routine.h"
#include "sql/stored/definition.h"

/* Edits the definition for a cast that the catalog is about to gain or, if it has it, to lose. A
   conversion of a value without an expression of its own, as in a UNION, stays as it is. */
Status stored_pin_conversions(Ctx *ctx, Scope *scope, const BindEnv *env, const UserCast *cast,
                              StoredDefinition *definition);

typedef struct CastUse {
    bool binds;
    bool converts;
    bool renders; /* a built-in function calls the cast; PostgreSQL looks it up at run time too */
} CastUse;

/* How binding the definition applies the cast, even if it then fails. */
CastUse stored_cast_use(Scope *scope, const BindEnv *env, const StoredDefinition *definition,
                        Oid cast);

#endif
