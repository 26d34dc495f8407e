// SPDX-License-Identifier: Apache-2.0
//
// The relay has one buffer for each direction, and reads only when that is empty, so a slow reader
// slows its writer. See dial.h.
#include "os/net/dial.h"

#include "base/memory.h"
#include "os/host.h"
#include "os/socket.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define BACKLOG      512
#define SOCKET_TYPE  (SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC)
#define BUFFER_BYTES ((size_t)64 << 10)
#define STOP_LOOK_MS 200
#define REST_MS      50

typedef struct Direction {
    int from, to;
    size_t start, end; /* of what is still to be sent */
    bool has_ended;
    char bytes[BUFFER_BYTES];
} Direction;

/* NULL if it is malformed or unknown. */
static struct addrinfo *resolve(const char *address)
{
    const char *colon = strrchr(address, ':');
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV}, *found = NULL;

    if (!colon || colon == address || !colon[1])
        return NULL;
    int brackets = address[0] == '[' && colon[-1] == ']';
    char *host = mem_printf("%.*s", (int)(colon - address) - 2 * brackets, address + brackets);
    int failed = getaddrinfo(host, colon + 1, &hints, &found);
    mem_free(host);
    return failed ? NULL : found;
}

static void describe(const struct sockaddr_storage *address, socklen_t length, DialPeer *out)
{
    *out = (DialPeer){.port = ntohs(((const struct sockaddr_in *)address)->sin_port)};
    (void)getnameinfo((const struct sockaddr *)address, length, out->host, sizeof out->host, NULL,
                      0, NI_NUMERICHOST);
}

static void enable(int fd, int level, int option)
{
    (void)setsockopt(fd, level, option, &(int){1}, sizeof(int)); /* a Unix socket lacks some */
}

Status dial_listen(Ctx *ctx, const char *address, int *fd, DialPeer *bound)
{
    struct addrinfo *found = resolve(address);
    struct sockaddr_storage own = {0};
    socklen_t length = sizeof own;
    char reason[128];

    if (!found)
        return error_raise(ctx, E_CONFIG_FILE, "invalid listen address \"%s\": expected ADDR:PORT",
                           address);
    *fd = socket(found->ai_family, SOCKET_TYPE, 0);
    enable(*fd, SOL_SOCKET, SO_REUSEADDR);
    bool listens = *fd >= 0 && bind(*fd, found->ai_addr, found->ai_addrlen) == 0 &&
                   listen(*fd, BACKLOG) == 0 &&
                   getsockname(*fd, (struct sockaddr *)&own, &length) == 0;
    int error = errno;
    freeaddrinfo(found);
    if (!listens)
        return error_raise(ctx, E_IO, "could not listen on %s: %s", address,
                           strerror_r(error, reason, sizeof reason));
    describe(&own, length, bound);
    return OK;
}

int dial_accept(int listener, int timeout_ms, DialPeer *peer)
{
    struct sockaddr_storage address = {0};
    socklen_t length = sizeof address;

    if (!host_wait_readable(listener, timeout_ms))
        return -1;
    int fd = accept4(listener, (struct sockaddr *)&address, &length, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0) {
        if (errno == EMFILE || errno == ENFILE) /* the listener stays readable */
            poll(NULL, 0, REST_MS);
        return -1;
    }
    enable(fd, IPPROTO_TCP, TCP_NODELAY);
    describe(&address, length, peer);
    peer->is_own_account = socket_peer_is_own_account(fd);
    return fd;
}

static int connect_to(const struct sockaddr *address, socklen_t length, int timeout_ms)
{
    int fd = socket(address->sa_family, SOCKET_TYPE, 0), error = 0;
    socklen_t size = sizeof error;

    if (fd >= 0 && (connect(fd, address, length) == 0 ||
                    (errno == EINPROGRESS && host_wait_writable(fd, timeout_ms) &&
                     getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error == 0))) {
        enable(fd, IPPROTO_TCP, TCP_NODELAY);
        return fd;
    }
    dial_close(fd);
    return -1;
}

int dial_connect(const char *address, int timeout_ms)
{
    struct sockaddr_un path = {.sun_family = AF_UNIX};
    int fd = -1;

    if (address[0] == '/') {
        if (strlen(address) >= sizeof path.sun_path)
            return -1;
        memcpy(path.sun_path, address, strlen(address));
        return connect_to((const struct sockaddr *)&path, sizeof path, timeout_ms);
    }
    struct addrinfo *found = resolve(address);
    for (const struct addrinfo *each = found; each && fd < 0; each = each->ai_next)
        fd = connect_to(each->ai_addr, each->ai_addrlen, timeout_ms);
    if (found)
        freeaddrinfo(found);
    return fd;
}

void dial_close(int fd)
{
    if (fd >= 0)
        (void)close(fd);
}

static bool is_passing(void)
{
    return errno == EAGAIN || errno == EINTR;
}

/* False: its receiver has failed. */
static bool move(Direction *self, bool is_readable)
{
    if (is_readable && self->start == self->end && !self->has_ended) {
        ssize_t got = recv(self->from, self->bytes, sizeof self->bytes, 0);

        self->start = 0;
        self->end = (size_t)MAX(got, 0);
        self->has_ended = got == 0 || (got < 0 && !is_passing());
        if (self->has_ended)
            (void)shutdown(self->to, SHUT_WR);
    }
    if (self->start == self->end)
        return true;
    ssize_t sent = send(self->to, self->bytes + self->start, self->end - self->start, MSG_NOSIGNAL);
    self->start += (size_t)MAX(sent, 0);
    return sent >= 0 || is_passing();
}

static struct pollfd wish(const Direction *reads, const Direction *writes)
{
    short events = (short)((reads->start == reads->end && !reads->has_ended ? POLLIN : 0) |
                           (writes->start < writes->end ? POLLOUT : 0));

    return (struct pollfd){.fd = events ? reads->from : -1, .events = events};
}

void dial_relay(int client, int server, const _Atomic bool *stop)
{
    Direction *up = mem_alloc_zero(2 * sizeof *up), *down = up + 1;

    up->from = down->to = client;
    up->to = down->from = server;
    while (!down->has_ended && !atomic_load(stop)) {
        struct pollfd fds[] = {wish(up, down), wish(down, up)};

        if (poll(fds, ARRAY_COUNT(fds), STOP_LOOK_MS) <= 0)
            continue;
        if (!move(up,
                  fds[0].revents & ~POLLOUT)) { /* the server's last words may still be unread */
            up->start = up->end;
            up->has_ended = true;
        }
        if (!move(down, fds[1].revents & ~POLLOUT))
            break;
    }
    mem_free(up);
}
