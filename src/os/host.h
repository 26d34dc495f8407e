// SPDX-License-Identifier: Apache-2.0
//
// Services of the host system for optional features: environment variables, shared libraries that
// are loaded on first use, and waits outside an event loop. Any thread.
#ifndef DBASPOT_OS_HOST_H
#define DBASPOT_OS_HOST_H

#include "base/error.h"

/* NULL if it is unset or empty. */
const char *host_variable(const char *name);
/* Only while the process starts: other threads may be reading the environment. */
void host_set_variable(const char *name, const char *value);
/* Stores the address of a function in *out, a function pointer. The library stays loaded. False:
   the library or the symbol is missing. */
bool host_load_function(const char *library, const char *name, void *out);
/* Why that has just failed on this thread. */
const char *host_load_error(void);
/* Runs a library's start-up, then undoes what it did to the process's signal handlers and this
 * thread's signal stack. LLVM replaces both. */
void host_keep_signals(void (*start)(void *arg), void *arg);
/* Runs a library's start-up so that the threads it creates leave signals to the host program. */
void host_call_without_signals(void (*start)(void *arg), void *arg);
/* Waits until the socket has input or has failed, or for `timeout_ms`. False: it has not. */
bool host_wait_readable(int fd, int timeout_ms);
bool host_wait_writable(int fd, int timeout_ms);
/* Makes a connection attempt that is in progress on this socket fail. */
void host_abort_connecting(int fd);
/* Sleeps until a clock_mono_ns time; E_QUERY_CANCELED soon after the context is cancelled. */
Status host_sleep_until(Ctx *ctx, int64_t deadline_ns);

#endif
