// SPDX-License-Identifier: Apache-2.0
//
// Runs a shell command that an administrator has configured, and collects its output. The caller
// waits for it. Any thread.
#ifndef DBASPOT_OS_SUBPROCESS_H
#define DBASPOT_OS_SUBPROCESS_H

#include "base/str.h"

/* The output, of at most 64 KiB, is in `scope`. E_IO if the command fails or is late; a late or
   cancelled one is killed. Messages call it `name`, since its text may hold secrets. */
Status subprocess_run(Ctx *ctx, Scope *scope, const char *name, const char *command,
                      int timeout_seconds, Str *out);

/* Starts this program again, with these arguments, which end with NULL and include its name. It
   writes to our standard error. */
Status subprocess_start_self(Ctx *ctx, const char *const *arguments, int *pid);
/* False while it runs. Once it is true, the id must not be used again. A process that was
   stopped has not failed if the signal ended it, as it does one that is still starting. */
bool subprocess_has_ended(int pid, bool was_stopped, bool *has_failed);
/* Sends it SIGTERM. */
void subprocess_stop(int pid);

#endif
