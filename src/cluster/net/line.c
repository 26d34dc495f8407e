// SPDX-License-Identifier: Apache-2.0
//
// A connection is set up as a Link on a private event loop, and then detached from it. A thread
// that finds another one sending leaves a short message to it. See line.h.
#include "cluster/net/line.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/socket.h"
#include "os/thread.h"

#define PIECE_BYTES ((size_t)64 << 10)
#define POLL_NS     (LINE_POLL_MS * INT64_C(1000000))

struct Line {
    LinkSocket socket;
    /* The receiver's. */
    StrBuf received, plain;
    PieceReader reader;
    bool may_have_more;
    /* The sender's. */
    StrBuf sending;
    size_t sent_bytes;

    Mutex mutex; /* guards the rest, and the state of TLS */
    Condition is_free;
    bool is_sending, has_ended;
    StrBuf piece, sealed;
};

Line *line_adopt(LinkSocket socket)
{
    Line *line = mem_alloc_zero(sizeof *line);

    line->socket = socket;
    mutex_init(&line->mutex);
    condition_init(&line->is_free);
    return line;
}

void line_free(Line *line)
{
    link_socket_close(line->socket);
    strbuf_free(&line->received);
    strbuf_free(&line->plain);
    strbuf_free(&line->sending);
    strbuf_free(&line->piece);
    strbuf_free(&line->sealed);
    condition_free(&line->is_free);
    mutex_free(&line->mutex);
    mem_free(line);
}

int line_fd(const Line *line)
{
    return line->socket.fd;
}

bool line_allow_waits(Line *line)
{
    return socket_wait_in_receive(line->socket.fd, LINE_POLL_MS);
}

static void cut_locked(Line *line)
{
    if (!line->has_ended)
        socket_shut_down(line->socket.fd);
    line->has_ended = true;
    condition_broadcast(&line->is_free);
}

void line_cut(Line *line)
{
    mutex_lock(&line->mutex);
    cut_locked(line);
    mutex_unlock(&line->mutex);
}

// --- connecting ---------------------------------------------------------------------------------

typedef struct Dial {
    uv_timer_t timer; /* first */
    Patience patience;
    Link *link; /* NULL once it is closed */
    Line *line;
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
    if (frame.kind == FRAME_WELCOME && link_detach(link, &socket)) {
        if (socket_wait_in_receive(socket.fd, LINE_POLL_MS))
            ((Dial *)link->owner)->line = line_adopt(socket);
        else
            link_socket_close(socket);
    }
    end_dial(link->owner);
    return OK;
}

static void on_failed(Link *link, const Error *error UNUSED)
{
    end_dial(link->owner);
}

Line *line_connect(Cluster *cluster, NodeId to, LinkPurpose purpose, Patience patience)
{
    static const LinkEvents events = {.received = on_answer, .failed = on_failed};
    Dial dial = {.patience = patience};
    uv_loop_t loop;

    if (uv_loop_init(&loop) != 0)
        return NULL;
    uv_timer_init(&loop, &dial.timer);
    uv_timer_start(&dial.timer, on_poll, LINE_POLL_MS, LINE_POLL_MS);
    dial.link = cluster_connect(cluster, &loop, to, purpose, &events, &dial);
    uv_run(&loop, UV_RUN_DEFAULT);
    int busy = uv_loop_close(&loop);
    ASSERT(busy == 0);
    return dial.line;
}

// --- sending ------------------------------------------------------------------------------------

/* Sends all that is sealed, unless another thread does. Without patience it stops at a full socket.
 */
static void flush_locked(Line *line, const Patience *patience)
{
    if (line->is_sending)
        return;
    line->is_sending = true;
    for (bool goes_on = true; goes_on && !line->has_ended;) {
        if (line->sent_bytes == line->sending.len) {
            StrBuf spent = line->sending;

            line->sending = line->sealed;
            line->sealed = spent;
            strbuf_clear(&line->sealed);
            line->sent_bytes = 0;
        }
        if (line->sending.len == 0)
            break;
        Str rest =
            str_make(line->sending.ptr + line->sent_bytes, line->sending.len - line->sent_bytes);
        mutex_unlock(&line->mutex);
        int64_t sent = socket_send(line->socket.fd, rest, patience ? LINE_POLL_MS : 0);
        goes_on = sent > 0 || (sent == 0 && patience && patience->holds(patience->arg));
        mutex_lock(&line->mutex);
        line->sent_bytes += (size_t)MAX(sent, 0);
        if (!goes_on && (sent < 0 || patience))
            cut_locked(line);
    }
    line->is_sending = false;
    condition_broadcast(&line->is_free);
}

static void seal_locked(Line *line, PieceHead head, Str bytes)
{
    strbuf_clear(&line->piece);
    piece_put_head(&line->piece, head, bytes.len);
    strbuf_append_str(&line->piece, bytes);
    tls_send(line->socket.tls, strbuf_str(&line->piece), &line->sealed);
}

static void await_turn_locked(Line *line, Patience patience)
{
    while (line->is_sending && !line->has_ended) {
        if (condition_wait_until(&line->is_free, &line->mutex, clock_mono_ns() + POLL_NS))
            continue;
        mutex_unlock(&line->mutex);
        bool holds = patience.holds(patience.arg);
        mutex_lock(&line->mutex);
        if (!holds)
            cut_locked(line);
    }
}

bool line_send(Line *line, PieceHead head, Str message, Patience patience)
{
    ByteReader unsent = {.rest = message};

    ASSERT(message.len > 0);
    mutex_lock(&line->mutex);
    while (unsent.rest.len && !line->has_ended) {
        Str bytes = bytes_take(&unsent, MIN(unsent.rest.len, PIECE_BYTES));

        if (message.len > PIECE_BYTES)
            await_turn_locked(line, patience);
        seal_locked(line, (PieceHead){head.stream, head.flags | (unsent.rest.len ? PIECE_MORE : 0)},
                    bytes);
        flush_locked(line, &patience);
    }
    bool is_open = !line->has_ended;
    mutex_unlock(&line->mutex);
    return is_open;
}

void line_post(Line *line, PieceHead head, Str message)
{
    ByteReader unsent = {.rest = message};

    mutex_lock(&line->mutex);
    while (unsent.rest.len && !line->has_ended) {
        Str bytes = bytes_take(&unsent, MIN(unsent.rest.len, PIECE_BYTES));

        seal_locked(line, (PieceHead){head.stream, head.flags | (unsent.rest.len ? PIECE_MORE : 0)},
                    bytes);
    }
    mutex_unlock(&line->mutex);
}

void line_send_close(Line *line, uint32_t stream)
{
    mutex_lock(&line->mutex);
    seal_locked(line, (PieceHead){stream, PIECE_CLOSES}, STR(""));
    flush_locked(line, NULL);
    mutex_unlock(&line->mutex);
}

void line_flush(Line *line)
{
    mutex_lock(&line->mutex);
    flush_locked(line, NULL);
    mutex_unlock(&line->mutex);
}

// --- receiving ----------------------------------------------------------------------------------

static bool unseal(Line *line, Str received)
{
    Ctx ctx;

    ctx_init(&ctx);
    mutex_lock(&line->mutex);
    bool is_open = !received.len ||
                   tls_receive(&ctx, line->socket.tls, received, &line->plain, &line->sealed) == OK;
    flush_locked(line, NULL);
    mutex_unlock(&line->mutex);
    ctx_free(&ctx);
    return is_open;
}

bool line_receive(Line *line, bool waits, bool (*take)(void *arg, const Piece *piece), void *arg)
{
    char *room = strbuf_reserve(&line->received, PIECE_BYTES);
    int64_t count = waits ? socket_receive_waiting(line->socket.fd, room, PIECE_BYTES)
                          : socket_receive(line->socket.fd, room, PIECE_BYTES, 0);
    bool is_open = count >= 0 && unseal(line, str_make(room, (size_t)count));
    ByteReader input = {.rest = strbuf_str(&line->plain)};

    line->may_have_more = count == (int64_t)PIECE_BYTES;
    for (Piece piece; is_open && piece_take(&line->reader, &input, &piece);)
        is_open = take(arg, &piece);
    if (input.rest.len)
        memmove(line->plain.ptr, input.rest.ptr, input.rest.len);
    line->plain.len = input.rest.len;
    if (!is_open)
        line_cut(line);
    return is_open;
}

bool line_may_have_more(const Line *line)
{
    return line->may_have_more;
}
