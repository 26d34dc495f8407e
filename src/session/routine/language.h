// SPDX-License-Identifier: Apache-2.0
//
// The interface between the session and a language of routines. The session caches compiled bodies,
// sets up the frame, role and settings, and converts results; the language runs the body.
#ifndef DBASPOT_SESSION_ROUTINE_LANGUAGE_H
#define DBASPOT_SESSION_ROUTINE_LANGUAGE_H

#include "session/nested/nested.h"

typedef struct Invocation {
    Session *session;
    Ctx *ctx;
    Scope *scope; /* ends with the call */
    const RoutineCall *call;
    const Datum *args;       /* of the passed parameters */
    const RowShape *columns; /* the result row that the caller expects; NULL: any, or a scalar */
    TriggerFiring *trigger;
    NestedFrame frame;
    Scope *result_scope;
    Datum result;
    struct SetResult *set;
    bool may_pause; /* the language may return before the set is complete */
    /* It has: its state. The scope stays open, and `run` is called again for the next rows. */
    void *paused;
    struct Compiled *compiled; /* while it is paused */
} Invocation;

typedef struct Language {
    Status (*compile)(Session *session, Scope *scope, const Routine *routine, void **out);
    /* Further checks for CREATE; may be NULL. */
    Status (*validate)(Session *session, void *compiled);
    Status (*run)(Invocation *invocation, void *compiled);
} Language;

/* Before the first session opens. */
void routine_register_languages(const Language *sql, const Language *plpgsql);
/* These convert and copy the result, or the next row of a set. `scratch` is for temporary values.
 */
Status routine_return_value(Invocation *invocation, Scope *scratch, Datum value);
Status routine_return_row(Invocation *invocation, Scope *scratch, const RowShape *shape,
                          const Datum *fields);
/* 42804 with `message` unless the row has the types that the caller expects. */
Status routine_check_row(Invocation *invocation, const RowShape *shape, const char *message);
/* "f(integer,text)" */
void routine_append_signature(const Invocation *invocation, StrBuf *out);

#endif
