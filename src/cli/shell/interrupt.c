// SPDX-License-Identifier: Apache-2.0
//
// Ctrl-C; see interrupt.h. One process has one terminal, so the state is the process's: a flag, and
// events that wake whoever waits. Only the handler runs outside the shell's and the watching
// thread.
#include "cli/shell/interrupt.h"

#include "os/clock.h"
#include "os/thread.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#define CANCEL_AGAIN_NS 200000000

static struct {
    atomic_bool is_set;
    atomic_bool is_closing;
    Event event;  /* for the watching thread */
    Event waited; /* for interrupt_wait_until */
    Mutex mutex;
    Target *guarded; /* under the mutex */
    Thread thread;
} interrupt = {.mutex = MUTEX_INIT};

static void handle(int signal_number UNUSED)
{
    atomic_store(&interrupt.is_set, true);
    event_set(&interrupt.event);
    event_set(&interrupt.waited);
}

/* The event is taken down before the flag is read: a signal in between sets it again. A statement
   that had not quite begun does not notice the first cancel, so it is said again until it ends. */
static void watch(void *arg UNUSED)
{
    bool is_canceling = false;

    while (!atomic_load(&interrupt.is_closing)) {
        if (is_canceling)
            (void)event_wait_until(&interrupt.event, clock_mono_ns() + CANCEL_AGAIN_NS);
        else
            event_wait(&interrupt.event);
        event_init(&interrupt.event);
        mutex_lock(&interrupt.mutex);
        is_canceling = atomic_load(&interrupt.is_set) && interrupt.guarded;
        if (is_canceling)
            target_cancel(interrupt.guarded);
        mutex_unlock(&interrupt.mutex);
    }
}

Status interrupt_open(Ctx *ctx)
{
    /* No SA_RESTART: a read from the terminal must return. */
    struct sigaction action = {.sa_handler = handle};

    event_init(&interrupt.event);
    (void)sigaction(SIGINT, &action, NULL);
    return thread_start(ctx, &interrupt.thread, "interrupt", watch, NULL);
}

void interrupt_close(void)
{
    atomic_store(&interrupt.is_closing, true);
    event_set(&interrupt.event);
    thread_join(&interrupt.thread);
}

void interrupt_guard(Target *target)
{
    mutex_lock(&interrupt.mutex);
    interrupt.guarded = target;
    mutex_unlock(&interrupt.mutex);
    if (target && interrupt_is_set())
        event_set(&interrupt.event);
}

bool interrupt_is_set(void)
{
    return atomic_load(&interrupt.is_set);
}

void interrupt_clear(void)
{
    atomic_store(&interrupt.is_set, false);
}

/* The signal is let in only while the thread waits: none can slip in between look and wait. */
static bool wait_input(int fd)
{
    struct pollfd input = {.fd = fd, .events = POLLIN};
    sigset_t only, old;
    int ready = 0;

    sigemptyset(&only);
    sigaddset(&only, SIGINT);
    (void)sigprocmask(SIG_BLOCK, &only, &old);
    if (!interrupt_is_set())
        ready = ppoll(&input, 1, NULL, &old);
    (void)sigprocmask(SIG_SETMASK, &old, NULL);
    return ready > 0;
}

/* Ctrl-C and Ctrl-Z empty a terminal's queue, so the input that ended the wait may be gone. */
ssize_t interrupt_read(int fd, void *buffer, size_t size)
{
    if (!wait_input(fd)) {
        errno = EINTR;
        return -1;
    }
    int flags = isatty(fd) ? fcntl(fd, F_GETFL) : -1;
    if (flags < 0)
        return read(fd, buffer, size);
    (void)fcntl(fd, F_SETFL, flags | O_NONBLOCK);
    ssize_t count = read(fd, buffer, size);
    int error = errno;
    (void)fcntl(fd, F_SETFL, flags);
    errno = error == EAGAIN ? EINTR : error;
    return count;
}

void interrupt_wait_until(int64_t deadline_ns)
{
    event_init(&interrupt.waited);
    if (!interrupt_is_set())
        (void)event_wait_until(&interrupt.waited, deadline_ns);
}
