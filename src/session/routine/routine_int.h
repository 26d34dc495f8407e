// SPDX-License-Identifier: Apache-2.0
//
// What the files of routine/ share: the cache of compiled bodies and the steps of a call. Private
// to this folder; the session's thread.
#ifndef DBASPOT_SESSION_ROUTINE_ROUTINE_INT_H
#define DBASPOT_SESSION_ROUTINE_ROUTINE_INT_H

#include "exec/set_result.h"
#include "session/routine/language.h"
#include "session/session_int.h"

typedef struct Compiled {
    const Language *language;
    void *body;
    const RoutineCall *call; /* with the declared types */
    uint32_t leader_calls;   /* so many more go to the leader at once, since one has needed it */
} Compiled;

/* cache.c. The entry is specific to the trigger or the call's types, and valid while the
 * invocation's scope is. */
Status routine_compiled(Invocation *invocation, Oid routine, Compiled **out);
const Language *routine_language(const Routine *routine);

/* invoke.c. Runs invocation->call, or the trigger's function. `compiled` NULL: from the cache. */
Status routine_invoke(Session *session, Invocation *invocation, Compiled *compiled);

#endif
