// SPDX-License-Identifier: Apache-2.0
//
// A connection is set up as a Link on a private event loop, and then detached from it.
// See channel.h.
#include "cluster/net/channel.h"

#include "base/memory.h"
#include "os/socket.h"

#define POLL_MS           100
#define PIECE_BYTES       ((size_t)64 << 10)
#define LENGTH_BYTES      sizeof(uint64_t)
/* A row of the greatest size, and then some. */
#define MESSAGE_BYTES_MAX ((uint64_t)3 << 30)

struct Channel {
    LinkSocket socket;
    StrBuf plain, sealed;
};

Channel *channel_adopt(LinkSocket socket)
{
    Channel *channel = mem_alloc_zero(sizeof *channel);

    channel->socket = socket;
    return channel;
}

void channel_close(Channel *channel)
{
    if (!channel)
        return;
    link_socket_close(channel->socket);
    strbuf_free(&channel->plain);
    strbuf_free(&channel->sealed);
    mem_free(channel);
}

typedef struct Dial {
    uv_timer_t timer; /* first */
    Patience patience;
    Link *link; /* NULL once it is closed */
    Channel *channel;
} Dial;

static void end_dial(Dial *dial)
{
    link_close(dial->link);
    dial->link = NULL;
    if (!uv_is_closing((uv_handle_t *)&dial->timer))
        uv_close((uv_handle_t *)&dial->timer, NULL);
}

static void on_poll(uv_timer_t *timer)
{
    Dial *dial = (Dial *)timer;

    if (!dial->patience.holds(dial->patience.arg))
        end_dial(dial);
}

static Status on_answer(Ctx *ctx, Link *link)
{
    LinkSocket socket;
    Frame frame;
    bool found;
    Status st = link_take_frame(ctx, link, &frame, &found);

    if (st != OK || !found)
        return st;
    link_limit_retransmission(link);
    if (frame.kind == FRAME_WELCOME && link_detach(link, &socket))
        ((Dial *)link->owner)->channel = channel_adopt(socket);
    end_dial(link->owner);
    return OK;
}

static void on_failed(Link *link, const Error *error UNUSED)
{
    end_dial(link->owner);
}

Channel *channel_connect(Cluster *cluster, NodeId to, Patience patience)
{
    static const LinkEvents events = {.received = on_answer, .failed = on_failed};
    Dial dial = {.patience = patience};
    uv_loop_t loop;

    if (uv_loop_init(&loop) != 0)
        return NULL;
    uv_timer_init(&loop, &dial.timer);
    uv_timer_start(&dial.timer, on_poll, POLL_MS, POLL_MS);
    dial.link = cluster_connect(cluster, &loop, to, LINK_CALLS, &events, &dial);
    uv_run(&loop, UV_RUN_DEFAULT);
    int busy = uv_loop_close(&loop);
    ASSERT(busy == 0);
    return dial.channel;
}

static bool send_plain(Channel *channel, Str plain, Patience patience)
{
    tls_send(channel->socket.tls, plain, &channel->sealed);
    for (ByteReader unsent = {.rest = strbuf_str(&channel->sealed)}; unsent.rest.len;) {
        int64_t sent = socket_send(channel->socket.fd, unsent.rest, POLL_MS);
        if (sent < 0 || (sent == 0 && !patience.holds(patience.arg)))
            return false;
        bytes_take(&unsent, (size_t)sent);
    }
    strbuf_clear(&channel->sealed);
    return true;
}

bool channel_send(Channel *channel, Str message, Patience patience)
{
    ByteReader unsent = {.rest = message};

    strbuf_clear(&channel->plain);
    bytes_put_u64(&channel->plain, message.len);
    strbuf_append_str(&channel->plain,
                      bytes_take(&unsent, MIN(message.len, PIECE_BYTES - LENGTH_BYTES)));
    bool is_sent = send_plain(channel, strbuf_str(&channel->plain), patience);
    while (is_sent && unsent.rest.len)
        is_sent =
            send_plain(channel, bytes_take(&unsent, MIN(unsent.rest.len, PIECE_BYTES)), patience);
    return is_sent;
}

static bool receive_more(Channel *channel, StrBuf *buffer, Patience patience)
{
    Ctx ctx;

    strbuf_clear(&channel->plain);
    char *room = strbuf_reserve(&channel->plain, PIECE_BYTES);
    int64_t count = socket_receive(channel->socket.fd, room, PIECE_BYTES, POLL_MS);
    if (count <= 0)
        return count == 0 && patience.holds(patience.arg);
    ctx_init(&ctx);
    Status st = tls_receive(&ctx, channel->socket.tls, str_make(room, (size_t)count), buffer,
                            &channel->sealed);
    ctx_free(&ctx);
    return st == OK;
}

bool channel_receive(Channel *channel, StrBuf *buffer, Patience patience, Str *out)
{
    strbuf_clear(buffer);
    while (receive_more(channel, buffer, patience)) {
        ByteReader reader = {.rest = strbuf_str(buffer)};
        uint64_t length = bytes_take_u64(&reader);
        *out = reader.rest;
        if (!reader.bad && (reader.rest.len >= length || length > MESSAGE_BYTES_MAX))
            return reader.rest.len == length;
    }
    return false;
}
