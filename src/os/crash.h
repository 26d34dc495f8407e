// SPDX-License-Identifier: Apache-2.0
//
// The report that the program writes when a signal such as SIGSEGV or a failed assertion ends it:
// the signal, the statement that the thread was running, and a stack trace. The embedded library
// leaves signals to its host program and never installs the handler.
#ifndef DBASPOT_OS_CRASH_H
#define DBASPOT_OS_CRASH_H

#include "base/str.h"

/* Installs the handler. `print_stack` runs inside it and calls crash_print. REQUIRES: no other
   thread has started. */
void crash_install(void (*print_stack)(void));
/* Gives the calling thread a stack for the handler, so that a stack overflow is reported too. The
   thread passes the result to crash_release_thread before it ends. */
void *crash_prepare_thread(void);
void crash_release_thread(void *stack);
/* The report is appended to this file as well as to standard error. An empty path turns that off.
 */
void crash_set_log_file(Str path);
/* Adds text to the report. Only for `print_stack`. */
void crash_print(const char *text);

/* Where the text of the statement that this thread works on is stored; NULL if there is none. */
extern _Thread_local const Str *crash_statement;

#endif
