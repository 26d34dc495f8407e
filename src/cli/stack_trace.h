// SPDX-License-Identifier: Apache-2.0
//
// Stack traces with function names and lines for the program's crash report (os/crash.h), from
// libbacktrace, which is safe to call in a signal handler.
#ifndef DBASPOT_CLI_STACK_TRACE_H
#define DBASPOT_CLI_STACK_TRACE_H

/* REQUIRES: no other thread has started. */
void stack_trace_report_crashes(void);

#endif
