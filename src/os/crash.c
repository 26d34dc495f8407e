// SPDX-License-Identifier: Apache-2.0
//
// The handler writes the report with plain system calls, then restores the signal's earlier action,
// so that a core dump or a sanitizer's report follows as usual. See crash.h.
#include "os/crash.h"

#include "base/memory.h"

#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

#define STACK_BYTES         ((size_t)128 << 10)
#define STATEMENT_BYTES_MAX ((size_t)8 << 10)
#define REPORT_SECONDS_MAX  30

_Thread_local const Str *crash_statement;

static struct {
    int number;
    const char *name;
    struct sigaction before;
} signals[] = {{.number = SIGSEGV, .name = "segmentation fault"},
               {.number = SIGBUS, .name = "bus error"},
               {.number = SIGFPE, .name = "arithmetic error"},
               {.number = SIGILL, .name = "illegal instruction"},
               {.number = SIGABRT, .name = "abort"}};

static struct {
    void (*print_stack)(void);
    char log_path[PATH_MAX];
    int log_fd;
    _Atomic pid_t thread; /* the first to crash; only it writes a report */
} report = {.log_fd = -1};

static void print_bytes(const char *bytes, size_t count)
{
    if (report.log_fd >= 0 && write(report.log_fd, bytes, count) < 0)
        report.log_fd = -1;
    if (write(STDERR_FILENO, bytes, count) < 0)
        return; /* there is nowhere else to report it */
}

void crash_print(const char *text)
{
    print_bytes(text, strlen(text));
}

/* Control characters become spaces, so that a statement cannot forge lines of the log. */
static void print_statement(Str text)
{
    char line[STATEMENT_BYTES_MAX];
    size_t count = MIN(text.len, sizeof line);

    for (size_t i = 0; i < count; i++) {
        line[i] = text.ptr[i];
        if ((unsigned char)line[i] < ' ')
            line[i] = ' ';
    }
    crash_print("  STATEMENT: ");
    print_bytes(line, count);
    crash_print("\n");
}

static void write_report(const char *cause)
{
    alarm(REPORT_SECONDS_MAX); /* a report that hangs must not keep a broken process alive */
    if (report.log_path[0])
        report.log_fd = open(report.log_path, O_WRONLY | O_APPEND | O_CLOEXEC);
    crash_print("FATAL: dbaspot " DBASPOT_VERSION " crashed: ");
    crash_print(cause);
    crash_print("\n");
    report.print_stack();
    if (crash_statement && crash_statement->len)
        print_statement(*crash_statement);
}

static void on_signal(int number)
{
    pid_t first = 0;
    size_t at = 0;

    while (signals[at].number != number)
        at++;
    if (atomic_compare_exchange_strong(&report.thread, &first, (pid_t)syscall(SYS_gettid)))
        write_report(signals[at].name);
    else if (first != (pid_t)syscall(SYS_gettid))
        sleep(REPORT_SECONDS_MAX); /* the first thread ends the process after its report */
    sigaction(number, &signals[at].before, NULL);
    raise(number);
}

void *crash_prepare_thread(void)
{
    stack_t stack;
    sigset_t faults;

    if (report.print_stack == NULL)
        return NULL;
    sigemptyset(&faults);
    for (size_t i = 0; i < ARRAY_COUNT(signals); i++)
        sigaddset(&faults, signals[i].number);
    pthread_sigmask(SIG_UNBLOCK, &faults, NULL);
    if (sigaltstack(NULL, &stack) != 0 || !(stack.ss_flags & SS_DISABLE))
        return NULL; /* a sanitizer has provided one */
    stack = (stack_t){.ss_sp = mem_alloc(STACK_BYTES), .ss_size = STACK_BYTES};
    sigaltstack(&stack, NULL);
    return stack.ss_sp;
}

void crash_release_thread(void *stack)
{
    if (stack == NULL)
        return;
    sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL);
    mem_free(stack);
}

void crash_install(void (*print_stack)(void))
{
    static void *main_stack;
    struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_ONSTACK};

    ASSERT(main_stack == NULL);
    report.print_stack = print_stack;
    main_stack = crash_prepare_thread();
    for (size_t i = 0; i < ARRAY_COUNT(signals); i++)
        sigaction(signals[i].number, &action, &signals[i].before);
}

void crash_set_log_file(Str path)
{
    size_t length = path.len < sizeof report.log_path ? path.len : 0;

    if (length)
        memcpy(report.log_path, path.ptr, length);
    report.log_path[length] = '\0';
}
