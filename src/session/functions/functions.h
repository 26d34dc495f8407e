// SPDX-License-Identifier: Apache-2.0
//
// The handlers of functions.def. Private to this layer.
// The thread that runs the statement.
#ifndef DBASPOT_SESSION_FUNCTIONS_FUNCTIONS_H
#define DBASPOT_SESSION_FUNCTIONS_FUNCTIONS_H

#include "catalog/declare/declare.h"

/* Bits of the variants of the advisory lock functions. */
enum { ADVISORY_IS_SHARED = 1, ADVISORY_IS_TRANSACTIONAL = 2, ADVISORY_IS_ATTEMPT = 4 };

#define DECLARATIONS "session/functions/functions.def"
#include "catalog/declare/prototypes.def"

/* SessionHooks.cursor_key */
Status session_cursor_key(void *session, FuncCall *call, const Datum *arg, Datum *out);

#endif
