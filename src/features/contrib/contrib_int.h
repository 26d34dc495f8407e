// SPDX-License-Identifier: Apache-2.0
//
// The handlers of contrib.def, and the feature's state in a session.
// The thread that runs the statement.
#ifndef DBASPOT_CONTRIB_CONTRIB_INT_H
#define DBASPOT_CONTRIB_CONTRIB_INT_H

#include "features/contrib/contrib.h"

#define DECLARATIONS "features/contrib/contrib.def"
#include "catalog/declare/prototypes.def"

typedef struct ContribSession {
    struct Link *links;                  /* the open connections of dblink */
    struct Hypotheticals *hypotheticals; /* may be NULL */
} ContribSession;

/* hypopg.c */
bool hypopg_is_in_use(const ContribSession *state);
void hypopg_add_indexes(Session *session, Scope *scope, HypotheticalIndexes *out);
/* Adds the index of the table and those of its partitions, or nothing if the definition does not
   suit the table. The session does not keep them. */
void hypopg_bind_definition(Session *session, Scope *scope, const AstCreateIndex *ast, Oid table,
                            HypotheticalIndexes *out);

#endif
