// SPDX-License-Identifier: Apache-2.0
//
// Options of TCP and Unix sockets; see socket.h.
// The contract, and which thread may call, stands in the header.
#include "os/socket.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pwd.h>
#include <sys/socket.h>
#include <sys/types.h>

/* struct ucred, which the C library shows to GNU programs only. */
typedef struct PeerCredentials {
    pid_t process;
    uid_t user;
    gid_t group;
} PeerCredentials;

static void set(int fd, int level, int option, int value)
{
    (void)setsockopt(fd, level, option, &value, sizeof value);
}

void socket_keep_alive(int fd, const KeepAlive *options)
{
    set(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
    set(fd, IPPROTO_TCP, TCP_KEEPIDLE, options->idle_s);
    set(fd, IPPROTO_TCP, TCP_KEEPINTVL, options->interval_s);
    set(fd, IPPROTO_TCP, TCP_KEEPCNT, options->count);
    if (options->timeout_ms)
        set(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, options->timeout_ms);
}

Str socket_peer_user(int fd, Scope *scope)
{
    PeerCredentials peer;
    socklen_t bytes = sizeof peer;
    struct passwd entry, *found = NULL;
    char buffer[4096];

    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &bytes) != 0 || bytes != sizeof peer ||
        getpwuid_r(peer.user, &entry, buffer, sizeof buffer, &found) != 0 || found == NULL)
        return (Str){0};
    return str_copy(scope, str_from(found->pw_name));
}

static int64_t bytes_moved(ssize_t result)
{
    return result > 0 ? result : result < 0 && (errno == EAGAIN || errno == EINTR) ? 0 : -1;
}

int64_t socket_send(int fd, Str bytes, int timeout_ms)
{
    int64_t sent = bytes_moved(send(fd, bytes.ptr, bytes.len, MSG_NOSIGNAL));

    if (sent != 0 || poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, timeout_ms) <= 0)
        return sent;
    return bytes_moved(send(fd, bytes.ptr, bytes.len, MSG_NOSIGNAL));
}

int64_t socket_receive(int fd, char *buffer, size_t size, int timeout_ms)
{
    if (timeout_ms && poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, timeout_ms) <= 0)
        return 0;
    return bytes_moved(recv(fd, buffer, size, MSG_DONTWAIT));
}

void socket_shut_down(int fd)
{
    (void)shutdown(fd, SHUT_RDWR);
}
