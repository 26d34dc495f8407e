// SPDX-License-Identifier: Apache-2.0
//
// Runs an extension's script as nested statements of the CREATE or ALTER EXTENSION that has read
// it. The session's thread.
#ifndef DBASPOT_SESSION_NESTED_SCRIPT_H
#define DBASPOT_SESSION_NESTED_SCRIPT_H

#include "commands/ddl.h"

/* DdlHooks.run_script; `arg` is the session. */
Status nested_run_script(void *arg, Scope *scope, const DdlScript *script);

#endif
