// SPDX-License-Identifier: Apache-2.0
//
// Thin wrappers over getenv, dlopen and poll. A cancellable sleep wakes at short intervals, because
// cancellation is a flag that nobody signals. See host.h.
#include "os/host.h"

#include "os/bundle.h"
#include "os/clock.h"
#include "os/thread.h"

#include <dlfcn.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#define CANCEL_CHECK_NS INT64_C(50000000)

const char *host_variable(const char *name)
{
    const char *value = getenv(name);

    return value && *value ? value : NULL;
}

void host_set_variable(const char *name, const char *value)
{
    const char *old = getenv(name);

    if (old == NULL || strcmp(old, value) != 0)
        setenv(name, value, 1);
}

bool host_load_function(const char *library, const char *name, void *out)
{
    void *handle = bundle_open_library(library);

    if (handle == NULL)
        handle = dlopen(library, RTLD_NOW | RTLD_LOCAL);
    void *address = handle ? dlsym(handle, name) : NULL;
    memcpy(out, &address, sizeof address);
    return address != NULL;
}

const char *host_load_error(void)
{
    const char *reason = dlerror();

    return reason ? reason : "unknown error";
}

bool host_wait_readable(int fd, int timeout_ms)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, timeout_ms) > 0;
}

bool host_wait_writable(int fd, int timeout_ms)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, timeout_ms) > 0;
}

void host_abort_connecting(int fd)
{
    (void)shutdown(fd, SHUT_RDWR);
}

Status host_sleep_until(Ctx *ctx, int64_t deadline_ns)
{
    Event never;

    event_init(&never);
    for (;;) {
        Status st = ctx_check_cancel(ctx);
        int64_t now_ns = clock_mono_ns();

        if (st != OK || now_ns >= deadline_ns)
            return st;
        event_wait_until(&never, MIN(deadline_ns, now_ns + CANCEL_CHECK_NS));
    }
}

static bool is_ours(const struct sigaction *action)
{
    static const char here = 0;
    const void *address;
    Dl_info handler, own;

    memcpy(&address, &action->sa_handler, sizeof address);
    return dladdr(address, &handler) && dladdr(&here, &own) && handler.dli_fbase == own.dli_fbase;
}

void host_keep_signals(void (*start)(void *arg), void *arg)
{
    enum { STANDARD_SIGNALS = 32 };
    struct sigaction before[STANDARD_SIGNALS] = {0}, now;
    stack_t stack;

    (void)sigaltstack(NULL, &stack);
    for (int i = 1; i < STANDARD_SIGNALS; i++)
        (void)sigaction(i, NULL, &before[i]);
    start(arg);
    for (int i = 1; i < STANDARD_SIGNALS; i++) {
        /* Another of our threads may have installed one meanwhile. */
        if (sigaction(i, NULL, &now) == 0 && now.sa_handler != before[i].sa_handler &&
            !is_ours(&now))
            (void)sigaction(i, &before[i], NULL);
    }
    (void)sigaltstack(&stack, NULL);
}

void host_call_without_signals(void (*start)(void *arg), void *arg)
{
    static const int faults[] = {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT};
    sigset_t blocked, before;

    sigfillset(&blocked);
    for (size_t i = 0; i < ARRAY_COUNT(faults); i++)
        sigdelset(&blocked, faults[i]);
    pthread_sigmask(SIG_BLOCK, &blocked, &before);
    start(arg);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}
