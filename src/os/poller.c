// SPDX-License-Identifier: Apache-2.0
//
// epoll, for edges. So the waker is never read.
// See poller.h.
#include "os/poller.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

bool poller_open(Poller *self)
{
    self->fd = epoll_create1(EPOLL_CLOEXEC);
    self->wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    return self->fd >= 0 && self->wake_fd >= 0 &&
           epoll_ctl(self->fd, EPOLL_CTL_ADD, self->wake_fd,
                     &(struct epoll_event){.events = EPOLLIN | EPOLLET}) == 0;
}

void poller_close(Poller *self)
{
    close(self->fd);
    close(self->wake_fd);
}

bool poller_watch(Poller *self, int fd, uint64_t key, bool is_new)
{
    struct epoll_event event = {.events = EPOLLIN | EPOLLRDHUP | EPOLLET, .data.u64 = key};

    return epoll_ctl(self->fd, is_new ? EPOLL_CTL_ADD : EPOLL_CTL_MOD, fd, &event) == 0;
}

uint32_t poller_wait(Poller *self, int timeout_ms, PollerEvent *out, uint32_t max)
{
    struct epoll_event events[POLLER_EVENTS_MAX];
    int count = epoll_wait(self->fd, events, (int)MIN(max, POLLER_EVENTS_MAX), timeout_ms);
    uint32_t kept = 0;

    for (int i = 0; i < count; i++) {
        if (events[i].data.u64)
            out[kept++] = (PollerEvent){events[i].data.u64, events[i].events != EPOLLIN};
    }
    return kept;
}

void poller_wake(Poller *self)
{
    (void)eventfd_write(self->wake_fd, 1);
}
