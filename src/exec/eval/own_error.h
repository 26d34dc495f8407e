// SPDX-License-Identifier: Apache-2.0
//
// An expression that is evaluated before it is known to be needed must not fail the statement.
// Its caller drops such an error, and goes on in the written order. Any thread.
#ifndef DBASPOT_EXEC_EVAL_OWN_ERROR_H
#define DBASPOT_EXEC_EVAL_OWN_ERROR_H

#include "base/error.h"

#include <string.h>

/* Any error of the expression itself, whose message could also show a row that a policy hides. A
   routine can raise any SQLSTATE, so only those about the statement's course are excepted. */
static inline bool eval_is_own_error(Status st)
{
    return st != OK && st != STATUS_TO_POOL && st != STATUS_LOCK_WAIT &&
           strncmp(error_sqlstate(st), "40", 2) != 0 && strncmp(error_sqlstate(st), "57", 2) != 0;
}

#endif
