// SPDX-License-Identifier: Apache-2.0
//
// The value of an expression that depends only on the session's settings and identity, such as
// current_setting('app.tenant')::int. It is computed again only after those have changed, which
// keeps a policy cheap on the point path. The session's thread.
#ifndef DBASPOT_EXEC_SHARE_SESSION_VALUE_H
#define DBASPOT_EXEC_SHARE_SESSION_VALUE_H

#include "exec/eval/scalar.h"

typedef struct SessionValue {
    Scalar *scalar;
    Scope *scope;
    uint64_t generation; /* of the settings that `value` follows from; 0: none yet */
    Datum value;
} SessionValue;

bool session_value_suits(const Expr *expr);
/* It must not outlive the plan. */
SessionValue *session_value_new(Scope *scope, const Expr *expr);
Status session_value_renew(Ctx *ctx, SessionValue *self, const SessionInfo *session);

/* Makes `value` current. */
static inline Status session_value_update(Ctx *ctx, SessionValue *self, const SessionInfo *session)
{
    return self->generation == session->generation ? OK : session_value_renew(ctx, self, session);
}

#endif
