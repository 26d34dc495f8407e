// SPDX-License-Identifier: Apache-2.0
//
// A connection between two nodes on an event loop: TCP, mutually authenticated TLS 1.3, and
// buffers in both directions. Nothing blocks, and events never run inside the caller's own calls.
// A link belongs to the thread of its loop.
#ifndef DBASPOT_CLUSTER_NET_LINK_H
#define DBASPOT_CLUSTER_NET_LINK_H

#include "cluster/net/message.h"
#include "os/resolver.h"
#include "os/tls.h"

#include <uv.h>

typedef struct Link Link;

typedef struct LinkEvents {
    /* More input is there. An error fails the link. */
    Status (*received)(Ctx *ctx, Link *link);
    /* The link has failed and is closed. */
    void (*failed)(Link *link, const Error *error);
    /* Output that had to wait is sent. May be NULL. */
    void (*drained)(Link *link);
} LinkEvents;

/* What all links of a node share. Immutable. */
typedef struct LinkConfig {
    TlsContext *tls;
    struct sockaddr_storage source; /* of outgoing connections; family 0: any */
    Resolver *resolver;
    uint32_t timeout_ms; /* for connecting, and for the peer's host to answer */
} LinkConfig;

/* An established connection between two loops. */
typedef struct LinkSocket {
    int fd;
    Tls *tls;
} LinkSocket;

struct Link {
    const LinkEvents *events;
    void *owner;
    Str input;       /* received and not consumed; the owner advances it */
    StrBuf output;   /* the owner appends, link_flush sends */
    bool is_refused; /* it failed because nothing listens at the address */
    char address[MEMBER_ADDRESS_BYTES];
    /* The rest is link.c's. */
    const LinkConfig *config;
    uv_tcp_t tcp;
    uv_timer_t timer;

    uv_connect_t connector;
    uv_write_t writer;
    Tls *tls;
    StrBuf ciphertext, plaintext, sealed, sending;
    size_t read_bytes;
    int error; /* libuv's, to be reported by the timer */
    const char *lookup_failure;
    int references; /* handles that libuv still has */
    bool is_closed;
};

/* Splits HOST:PORT in place; false if it is malformed. */
bool link_split_address(char *address, char **host, char **port);

/* Output may be appended at once. The first frame must arrive within the timeout, which begins when
 * the host's name is known. */
Link *link_connect(uv_loop_t *loop, const LinkConfig *config, const char *address,
                   const LinkEvents *events, void *owner);
Link *link_accept(uv_stream_t *listener, const LinkConfig *config, const LinkEvents *events,
                  void *owner);
Link *link_adopt(uv_loop_t *loop, const LinkConfig *config, LinkSocket socket,
                 const LinkEvents *events, void *owner);
/* Closes the link but not its connection. False: that was not possible, and both are closed. */
bool link_detach(Link *link, LinkSocket *out);
void link_socket_close(LinkSocket socket);
/* No event follows; the memory lasts until the loop's next iteration. NULL allowed. */
void link_close(Link *link);

/* *found is false also when the link is closed. */
Status link_take_frame(Ctx *ctx, Link *link, Frame *out, bool *found);
void link_flush(Link *link);
size_t link_unsent_bytes(const Link *link);
/* Flow control: stops and resumes reading. */
void link_set_reading(Link *link, bool reading);
/* The link fails unless a frame is taken within this time. */
void link_expect_frame(Link *link, uint32_t timeout_ms);
/* The link fails when sent data stays unacknowledged for the timeout. Not for links whose reader
   may apply backpressure. */
void link_limit_retransmission(Link *link);

#endif
