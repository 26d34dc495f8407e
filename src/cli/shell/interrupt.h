// SPDX-License-Identifier: Apache-2.0
//
// Ctrl-C: stops the statement that runs, or else the line being typed or the script. The signal's
// handler only sets a flag and wakes a thread of its own, which asks the target to cancel: neither
// libpq's nor the engine's cancel belongs in a handler's hands.
#ifndef DBASPOT_CLI_SHELL_INTERRUPT_H
#define DBASPOT_CLI_SHELL_INTERRUPT_H

#include "cli/shell/target/target.h"

#include <sys/types.h>

/* Takes over SIGINT for the process. */
Status interrupt_open(Ctx *ctx);
void interrupt_close(void);
/* What an interrupt cancels from now on; NULL: nothing. */
void interrupt_guard(Target *target);
bool interrupt_is_set(void);
void interrupt_clear(void);
/* As read(2), but it never waits once an interrupt has come. It fails with EINTR then, and after
   other signals. */
ssize_t interrupt_read(int fd, void *buffer, size_t size);
/* Returns at that clock_mono_ns time, or as soon as an interrupt comes. */
void interrupt_wait_until(int64_t deadline_ns);

#endif
