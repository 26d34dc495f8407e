// SPDX-License-Identifier: Apache-2.0
//
// epoll. The waker is watched for edges, so it is never read.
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

bool poller_watch(Poller *self, int fd, void *owner, bool is_new)
{
    struct epoll_event event = {.events = EPOLLIN | EPOLLONESHOT, .data.ptr = owner};

    return epoll_ctl(self->fd, is_new ? EPOLL_CTL_ADD : EPOLL_CTL_MOD, fd, &event) == 0;
}

void *poller_wait(Poller *self, int timeout_ms)
{
    struct epoll_event event;

    return epoll_wait(self->fd, &event, 1, timeout_ms) == 1 ? event.data.ptr : NULL;
}

void poller_wake(Poller *self)
{
    (void)eventfd_write(self->wake_fd, 1);
}
