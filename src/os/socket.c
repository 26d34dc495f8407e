// SPDX-License-Identifier: Apache-2.0
//
// Options of TCP and Unix sockets; see socket.h.
// The contract, and which thread may call, stands in the header.
#include "os/socket.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pwd.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/types.h>
#include <unistd.h>

/* The kernel reports this for every account that the user namespace does not map. */
#define UID_UNMAPPED 65534u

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

typedef union Address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
} Address;

static void put_endpoint(const Address *address, uint32_t host[4], uint16_t *port)
{
    if (address->any.sa_family == AF_INET) {
        host[0] = address->v4.sin_addr.s_addr;
        *port = address->v4.sin_port;
    } else {
        memcpy(host, &address->v6.sin6_addr, sizeof address->v6.sin6_addr);
        *port = address->v6.sin6_port;
    }
}

/* Looks up the client's end of a TCP connection in the kernel's socket table (sock_diag(7)). */
static uid_t find_tcp_owner(const Address *client, const Address *server)
{
    struct {
        struct nlmsghdr header;
        struct inet_diag_req_v2 body;
    } request = {.header = {.nlmsg_len = sizeof request,
                            .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                            .nlmsg_flags = NLM_F_REQUEST},
                 .body = {.sdiag_family = (uint8_t)client->any.sa_family,
                          .sdiag_protocol = IPPROTO_TCP,
                          .id.idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE}}};
    struct {
        struct nlmsghdr header;
        struct inet_diag_msg body;
    } reply = {0};
    struct inet_diag_sockid *id = &request.body.id;
    int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);

    if (fd < 0)
        return UID_UNMAPPED;
    put_endpoint(client, id->idiag_src, &id->idiag_sport);
    put_endpoint(server, id->idiag_dst, &id->idiag_dport);
    bool is_found = send(fd, &request, sizeof request, 0) == (ssize_t)sizeof request &&
                    recv(fd, &reply, sizeof reply, MSG_DONTWAIT) == (ssize_t)sizeof reply &&
                    reply.header.nlmsg_type == SOCK_DIAG_BY_FAMILY;
    close(fd);
    /* A socket that its process has closed has no inode, and is reported as root's. Without a
       connected socket, the kernel answers with a listener on the client's port. */
    if (!is_found || reply.body.idiag_inode == 0 || reply.body.id.idiag_dport != id->idiag_dport)
        return UID_UNMAPPED;
    return reply.body.idiag_uid;
}

bool socket_peer_is_own_account(int fd)
{
    Address own = {0}, other = {0};
    PeerCredentials peer = {.user = UID_UNMAPPED};

    if (getsockname(fd, &own.any, &(socklen_t){sizeof own}) != 0)
        return false;
    if (own.any.sa_family == AF_UNIX)
        (void)getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer});
    else if (getpeername(fd, &other.any, &(socklen_t){sizeof other}) == 0)
        peer.user = find_tcp_owner(&other, &own);
    return peer.user != UID_UNMAPPED && peer.user == geteuid();
}

static int64_t bytes_moved(ssize_t result)
{
    return result > 0 ? result : result < 0 && (errno == EAGAIN || errno == EINTR) ? 0 : -1;
}

int64_t socket_send(int fd, Str bytes, int timeout_ms)
{
    int64_t sent = bytes_moved(send(fd, bytes.ptr, bytes.len, MSG_NOSIGNAL | MSG_DONTWAIT));

    if (sent != 0 || poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, timeout_ms) <= 0)
        return sent;
    return bytes_moved(send(fd, bytes.ptr, bytes.len, MSG_NOSIGNAL | MSG_DONTWAIT));
}

int64_t socket_receive(int fd, char *buffer, size_t size, int timeout_ms)
{
    if (timeout_ms && poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, timeout_ms) <= 0)
        return 0;
    return bytes_moved(recv(fd, buffer, size, MSG_DONTWAIT));
}

bool socket_wait_in_receive(int fd, int timeout_ms)
{
    struct timeval timeout = {timeout_ms / 1000, timeout_ms % 1000 * 1000L};

    return setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) == 0 &&
           ioctl(fd, FIONBIO, &(int){0}) == 0;
}

int64_t socket_receive_waiting(int fd, char *buffer, size_t size)
{
    return bytes_moved(recv(fd, buffer, size, 0));
}

void socket_shut_down(int fd)
{
    (void)shutdown(fd, SHUT_RDWR);
}
