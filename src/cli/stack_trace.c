// SPDX-License-Identifier: Apache-2.0
//
// The adapter of libbacktrace. It reads the debug information only after a crash. A stripped
// program prints addresses alone. See stack_trace.h.
#include "cli/stack_trace.h"

#include "os/crash.h"

#include <backtrace.h>
#include <inttypes.h>
#include <stdio.h>

#define FRAMES_MAX 64

static struct backtrace_state *state;

static void ignore_error(void *arg UNUSED, const char *message UNUSED, int number UNUSED)
{
}

static void note_symbol(void *arg, uintptr_t address UNUSED, const char *name,
                        uintptr_t start UNUSED, uintptr_t size UNUSED)
{
    *(const char **)arg = name;
}

static int print_frame(void *arg, uintptr_t address, const char *file, int line,
                       const char *function)
{
    int *count = arg;
    char text[512];

    if (function == NULL)
        backtrace_syminfo(state, address, note_symbol, ignore_error, (void *)&function);
    snprintf(text, sizeof text, "  #%d 0x%" PRIxPTR " %.200s", *count, address,
             function ? function : "?");
    crash_print(text);
    if (file) {
        const char *slash = strrchr(file, '/');
        snprintf(text, sizeof text, " (%.200s:%d)", slash ? slash + 1 : file, line);
        crash_print(text);
    }
    crash_print("\n");
    return ++*count == FRAMES_MAX;
}

static void print_stack(void)
{
    int count = 0;

    if (state)
        backtrace_full(state, 1, print_frame, ignore_error, &count);
}

void stack_trace_report_crashes(void)
{
    state = backtrace_create_state(NULL, 0, ignore_error, NULL);
    crash_install(print_stack);
}
