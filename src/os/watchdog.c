// SPDX-License-Identifier: Apache-2.0
//
// A thread that sleeps until the next deadline. It is woken only for an earlier one, so a
// series of short statements costs no system calls. See watchdog.h.
#include "os/watchdog.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/thread.h"

struct Watchdog {
    WatchdogCheck check;
    void *arg;
    Thread thread;
    Mutex mutex; /* guards the rest */
    Condition changed;
    int64_t wakes_ns;
    bool is_armed, is_closing;
};

static void watch(void *arg)
{
    Watchdog *self = arg;

    mutex_lock(&self->mutex);
    while (!self->is_closing) {
        int64_t now_ns = clock_mono_ns();
        if (self->is_armed)
            self->wakes_ns = self->check(self->arg, now_ns);
        else if (self->wakes_ns <= now_ns)
            self->wakes_ns = INT64_MAX;
        if (self->wakes_ns == INT64_MAX)
            condition_wait(&self->changed, &self->mutex);
        else
            (void)condition_wait_until(&self->changed, &self->mutex, self->wakes_ns);
    }
    mutex_unlock(&self->mutex);
}

/* Without a thread the statement runs unwatched, and the next one tries again. */
static void start(Watchdog *self)
{
    Ctx ctx;

    ctx_init(&ctx);
    if (thread_start(&ctx, &self->thread, "watchdog", watch, self) != OK)
        error_clear(&ctx);
}

void watchdog_arm(Watchdog **watchdog, WatchdogCheck check, void *arg)
{
    Watchdog *self = *watchdog;

    if (self == NULL) {
        self = *watchdog = mem_alloc_zero(sizeof *self);
        self->check = check;
        self->arg = arg;
        self->wakes_ns = INT64_MAX;
        mutex_init(&self->mutex);
        condition_init(&self->changed);
    }
    if (!self->thread.started)
        start(self);
    mutex_lock(&self->mutex);
    self->is_armed = true;
    int64_t deadline_ns = check(arg, clock_mono_ns()); /* one may have passed already */
    if (deadline_ns < self->wakes_ns) {
        self->wakes_ns = deadline_ns;
        condition_signal(&self->changed);
    }
    mutex_unlock(&self->mutex);
}

void watchdog_disarm(Watchdog *self)
{
    mutex_lock(&self->mutex);
    self->is_armed = false;
    mutex_unlock(&self->mutex);
}

void watchdog_free(Watchdog *self)
{
    if (self == NULL)
        return;
    mutex_lock(&self->mutex);
    self->is_closing = true;
    condition_signal(&self->changed);
    mutex_unlock(&self->mutex);
    thread_join(&self->thread);
    condition_free(&self->changed);
    mutex_free(&self->mutex);
    mem_free(self);
}
