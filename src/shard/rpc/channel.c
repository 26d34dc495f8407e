// SPDX-License-Identifier: Apache-2.0
//
// A connection has no reader thread. One waiting caller reads the replies for all callers. When its
// own reply arrives, another caller takes over. An event loop watches its own lines from its first
// request on, and reads them while no caller does. See channel.h.
#include "shard/rpc/channel.h"

#define BUCKETS_COUNT 64u
#define DIAL_POLL_NS  (20 * SHARD_MS_NS)
#define POLL_NS       (LINE_POLL_MS * SHARD_MS_NS)

typedef struct Lines Lines;

/* A line to another node. */
typedef struct Outlet {
    struct Outlet *next;
    Lines *lines;
    NodeId node;
    Lane lane;
    ShardLoop *loop;               /* NULL: only threads use it */
    struct Outlet *next_unflushed; /* these two are the loop's */
    bool is_unflushed;
    /* Under the mutex of `lines`. */
    Line *line;        /* NULL: it is being connected */
    LoopSocket socket; /* the loop changes it, under both mutexes */
    uint32_t users_count;
    int64_t used_ns;
    _Atomic bool is_retired; /* it takes no new channels */

    Mutex mutex; /* guards the rest, and the channels */
    bool is_receiving, has_ended;
    bool is_watched;       /* the loop's watch is on */
    uint32_t posted_count; /* channels with a waker */
    uint32_t last_stream;
    uint64_t pieces_count;
    Channel *buckets[BUCKETS_COUNT]; /* by stream */
    Channel *waiters;
} Outlet;

struct Channel {
    Channel *next, *next_waiter;
    Outlet *outlet;
    uint32_t stream;
    bool has_sent, is_answered, is_lost;
    StrBuf reply;
    Condition changed;
    TxnWaker waker; /* of a posted request */
};

struct Lines {
    ShardService *service;
    Mutex mutex;
    Condition changed;
    Outlet *first;
};

// --- receiving ----------------------------------------------------------------------------------

static Channel **find_locked(Outlet *outlet, uint32_t stream)
{
    Channel **at = &outlet->buckets[stream % BUCKETS_COUNT];

    while (*at && (*at)->stream != stream)
        at = &(*at)->next;
    return at;
}

static void set_waker_locked(Channel *channel, TxnWaker waker)
{
    channel->outlet->posted_count -= channel->waker.wake != NULL;
    channel->outlet->posted_count += waker.wake != NULL;
    channel->waker = waker;
}

static void wake_locked(Channel *channel)
{
    if (channel->waker.wake)
        channel->waker.wake(channel->waker.arg);
    set_waker_locked(channel, (TxnWaker){0});
    condition_signal(&channel->changed);
}

/* Replies to closed channels are dropped. */
static bool take_piece(void *arg, const Piece *piece)
{
    Outlet *outlet = arg;

    mutex_lock(&outlet->mutex);
    Channel *channel = *find_locked(outlet, piece->head.stream);
    bool is_right = !channel || (!channel->is_answered &&
                                 channel->reply.len + piece->bytes.len <= MESSAGE_BYTES_MAX);
    outlet->pieces_count++;
    if (channel && is_right) {
        strbuf_append_str(&channel->reply, piece->bytes);
        channel->is_lost = piece->head.flags & PIECE_CLOSES;
        channel->is_answered = !(piece->head.flags & PIECE_MORE);
        if (channel->is_answered)
            wake_locked(channel);
    }
    mutex_unlock(&outlet->mutex);
    return is_right;
}

/* Whether the loop awaits replies that nobody would read. */
static bool needs_watch_locked(const Outlet *outlet)
{
    return outlet->posted_count && !outlet->is_watched && outlet->socket.watch;
}

static void receive_locked(Outlet *outlet, bool waits)
{
    outlet->is_receiving = true;
    mutex_unlock(&outlet->mutex);
    bool is_open = line_receive(outlet->line, waits, take_piece, outlet);
    mutex_lock(&outlet->mutex);
    outlet->is_receiving = false;
    if (is_open && needs_watch_locked(outlet))
        shard_loop_request_review(outlet->loop);
    if (is_open)
        return;
    outlet->has_ended = true;
    outlet->is_retired = true;
    for (uint32_t i = 0; i < BUCKETS_COUNT; i++) {
        for (Channel *channel = outlet->buckets[i]; channel; channel = channel->next)
            wake_locked(channel);
    }
}

static void pass_on_locked(const Outlet *outlet)
{
    Channel *waiter = outlet->is_receiving ? NULL : outlet->waiters;

    if (waiter)
        condition_signal(&waiter->changed);
}

static bool is_patient_locked(Outlet *outlet, Patience patience)
{
    pass_on_locked(outlet);
    mutex_unlock(&outlet->mutex);
    bool holds = patience.holds(patience.arg);
    mutex_lock(&outlet->mutex);
    return holds;
}

static void wait_locked(Channel *self, int64_t until_ns)
{
    Channel **at = &self->outlet->waiters;

    self->next_waiter = *at;
    *at = self;
    condition_wait_until(&self->changed, &self->outlet->mutex, until_ns);
    while (*at != self)
        at = &(*at)->next_waiter;
    *at = self->next_waiter;
}

bool channel_receive(Channel *self, StrBuf *reply, Patience patience)
{
    Outlet *outlet = self->outlet;
    int64_t look_ns = clock_mono_ns() + POLL_NS;

    mutex_lock(&outlet->mutex);
    set_waker_locked(self, (TxnWaker){0});
    uint64_t pieces_before = outlet->pieces_count;
    size_t bytes_before = self->reply.len;
    while (!self->is_answered && !outlet->has_ended) {
        if (outlet->is_receiving)
            wait_locked(self, look_ns);
        else
            receive_locked(outlet, true);
        if (self->is_answered || clock_mono_ns() < look_ns)
            continue;
        if (self->reply.len == bytes_before && !is_patient_locked(outlet, patience))
            break;
        bytes_before = self->reply.len;
        look_ns = clock_mono_ns() + POLL_NS;
    }
    /* After a network fault, a new connection works sooner than TCP sends again. */
    if (!self->is_answered && outlet->pieces_count == pieces_before)
        outlet->is_retired = true;
    bool has_reply = self->is_answered && !self->is_lost;
    StrBuf spare = *reply;
    *reply = self->reply;
    self->reply = spare;
    strbuf_clear(&self->reply);
    self->is_answered = false;
    pass_on_locked(outlet);
    mutex_unlock(&outlet->mutex);
    return has_reply;
}

bool channel_send(Channel *self, Str request, Patience patience)
{
    PieceHead head = {self->stream, self->has_sent ? 0 : PIECE_OPENS};

    self->has_sent = true;
    if (line_send(self->outlet->line, head, request, patience))
        return true;
    self->outlet->is_retired = true;
    return false;
}

// --- the lines ----------------------------------------------------------------------------------

Lines *lines_new(ShardService *service)
{
    Lines *lines = mem_alloc_zero(sizeof *lines);

    lines->service = service;
    mutex_init(&lines->mutex);
    condition_init(&lines->changed);
    return lines;
}

static void free_outlet_locked(Outlet **at)
{
    Outlet *outlet = *at;

    ASSERT(outlet->users_count == 0);
    *at = outlet->next;
    loop_socket_close(&outlet->socket);
    if (outlet->line)
        line_free(outlet->line);
    mutex_free(&outlet->mutex);
    mem_free(outlet);
}

/* Frees an outlet without users, or leaves that to the loop that has its socket. */
static void discard_locked(Outlet **at)
{
    Outlet *outlet = *at;

    outlet->is_retired = true;
    if (outlet->socket.watch && outlet->loop != shard_own_loop())
        shard_loop_request_review(outlet->loop);
    else
        free_outlet_locked(at);
}

void lines_free(Lines *lines)
{
    while (lines->first)
        free_outlet_locked(&lines->first);
    condition_free(&lines->changed);
    mutex_free(&lines->mutex);
    mem_free(lines);
}

static void leave(Outlet *outlet)
{
    Lines *lines = outlet->lines;
    Outlet **at = &lines->first;

    mutex_lock(&lines->mutex);
    outlet->used_ns = clock_mono_ns();
    if (--outlet->users_count == 0 && outlet->is_retired) {
        while (*at != outlet)
            at = &(*at)->next;
        discard_locked(at);
    }
    mutex_unlock(&lines->mutex);
}

/* Nobody has been receiving, so its end may have gone unnoticed. */
static bool has_gone_locked(Outlet *outlet)
{
    return outlet->users_count == 0 && clock_mono_ns() - outlet->used_ns > POLL_NS &&
           !line_receive(outlet->line, false, take_piece, outlet);
}

/* One that can take a channel, or else one that is being connected. */
static Outlet *find_outlet_locked(Lines *lines, const Outlet *wanted)
{
    Outlet *connecting = NULL;

    for (Outlet **at = &lines->first; *at;) {
        Outlet *outlet = *at;
        bool fits = outlet->node == wanted->node && outlet->lane == wanted->lane &&
                    outlet->loop == wanted->loop && !outlet->is_retired;

        if (fits && outlet->line && has_gone_locked(outlet)) {
            discard_locked(at);
            continue;
        }
        if (fits && outlet->line)
            return outlet;
        if (fits)
            connecting = outlet;
        at = &outlet->next;
    }
    return connecting;
}

static Outlet *connect_locked(Lines *lines, const Outlet *wanted, Patience patience)
{
    Outlet *outlet = mem_alloc(sizeof *outlet);

    *outlet = (Outlet){.next = lines->first,
                       .lines = lines,
                       .node = wanted->node,
                       .lane = wanted->lane,
                       .loop = wanted->loop};
    mutex_init(&outlet->mutex);
    lines->first = outlet;
    mutex_unlock(&lines->mutex);
    Line *line = line_connect(*lines->service->home, wanted->node,
                              wanted->loop ? LINK_LOOP_CALLS : LINK_CALLS, patience);
    mutex_lock(&lines->mutex);
    outlet->line = line;
    outlet->is_retired = !line;
    condition_broadcast(&lines->changed);
    return outlet;
}

/* A TLS handshake costs as much as dozens of calls, so the others wait for the one under way. */
static Outlet *enter(Lines *lines, const Outlet *wanted, Patience patience)
{
    mutex_lock(&lines->mutex);
    Outlet *outlet = find_outlet_locked(lines, wanted);
    for (bool has_waited = false; !outlet || !outlet->line; has_waited = true) {
        if (outlet && has_waited)
            condition_wait_until(&lines->changed, &lines->mutex, clock_mono_ns() + DIAL_POLL_NS);
        mutex_unlock(&lines->mutex);
        if (!patience.holds(patience.arg))
            return NULL;
        mutex_lock(&lines->mutex);
        outlet = find_outlet_locked(lines, wanted);
        if (!outlet) {
            outlet = connect_locked(lines, wanted, patience);
            break;
        }
    }
    bool is_connected = outlet->line != NULL;
    outlet->users_count++;
    mutex_unlock(&lines->mutex);
    if (!is_connected)
        leave(outlet);
    return is_connected ? outlet : NULL;
}

// --- a channel's life ---------------------------------------------------------------------------

/* REQUIRES: it has been counted as a user. */
static Channel *add_channel(Outlet *outlet)
{
    Channel *self = mem_alloc_zero(sizeof *self);
    self->outlet = outlet;
    condition_init(&self->changed);
    mutex_lock(&outlet->mutex);
    while (!self->stream || *find_locked(outlet, self->stream))
        self->stream = outlet->last_stream = outlet->last_stream % PIECE_STREAM_MAX + 1;
    *find_locked(outlet, self->stream) = self;
    mutex_unlock(&outlet->mutex);
    return self;
}

Channel *channel_open(Lines *lines, NodeId node, Lane lane, ShardLoop *loop, Patience patience)
{
    Outlet wanted = {.node = node, .lane = lane, .loop = loop};
    Outlet *outlet = enter(lines, &wanted, patience);

    return outlet ? add_channel(outlet) : NULL;
}

void channel_release(Channel *self)
{
    Outlet *outlet = self->outlet;

    mutex_lock(&outlet->mutex);
    set_waker_locked(self, (TxnWaker){0});
    *find_locked(outlet, self->stream) = self->next;
    mutex_unlock(&outlet->mutex);
    strbuf_free(&self->reply);
    condition_free(&self->changed);
    mem_free(self);
    leave(outlet);
}

void channel_close(Channel *self)
{
    if (!self)
        return;
    line_send_close(self->outlet->line, self->stream);
    channel_release(self);
}

// --- on an event loop ---------------------------------------------------------------------------

/* Input that a thread is about to read would keep the loop spinning, so it stops watching. */
static void receive_on_loop(void *arg)
{
    Outlet *outlet = arg;

    mutex_lock(&outlet->lines->mutex);
    outlet->users_count++;
    mutex_unlock(&outlet->lines->mutex);
    mutex_lock(&outlet->mutex);
    if (!outlet->is_receiving && !outlet->has_ended) {
        receive_locked(outlet, false);
        pass_on_locked(outlet);
    }
    if (outlet->is_receiving || outlet->has_ended) {
        outlet->is_watched = false;
        loop_socket_switch(&outlet->socket, false);
    }
    mutex_unlock(&outlet->mutex);
    leave(outlet);
}

static void watch_if_needed_locked(Outlet *outlet)
{
    if (!needs_watch_locked(outlet))
        return;
    outlet->is_watched = true;
    loop_socket_switch(&outlet->socket, true);
}

/* If this fails, the line is cut, and a thread finds that out when the parked call is due. */
static void open_socket(Outlet *outlet)
{
    mutex_lock(&outlet->lines->mutex);
    mutex_lock(&outlet->mutex);
    outlet->socket = (LoopSocket){.on_input = receive_on_loop, .arg = outlet};
    bool is_open = loop_socket_open(&outlet->socket, line_fd(outlet->line));
    mutex_unlock(&outlet->mutex);
    mutex_unlock(&outlet->lines->mutex);
    if (!line_allow_waits(outlet->line) || !is_open)
        line_cut(outlet->line);
}

Channel *channel_try_open(Lines *lines, NodeId node, ShardLoop *loop)
{
    Outlet wanted = {.node = node, .lane = LANE_ROWS, .loop = loop};

    mutex_lock(&lines->mutex);
    Outlet *outlet = find_outlet_locked(lines, &wanted);
    bool is_connected = outlet && outlet->line;
    if (is_connected)
        outlet->users_count++;
    mutex_unlock(&lines->mutex);
    return is_connected ? add_channel(outlet) : NULL;
}

const ShardLoop *channel_loop(const Channel *self)
{
    return self->outlet->loop;
}

void channel_post(Channel *self, Str request, TxnWaker waker)
{
    Outlet *outlet = self->outlet;
    PieceHead head = {self->stream, self->has_sent ? 0 : PIECE_OPENS};

    self->has_sent = true;
    if (!outlet->socket.watch)
        open_socket(outlet);
    mutex_lock(&outlet->mutex);
    set_waker_locked(self, waker);
    watch_if_needed_locked(outlet);
    mutex_unlock(&outlet->mutex);
    line_post(outlet->line, head, request);
    if (outlet->is_unflushed)
        return;
    mutex_lock(&outlet->lines->mutex);
    outlet->users_count++;
    mutex_unlock(&outlet->lines->mutex);
    outlet->is_unflushed = true;
    outlet->next_unflushed = outlet->loop->unflushed;
    outlet->loop->unflushed = outlet;
}

bool channel_peek(Channel *self, Str *reply)
{
    mutex_lock(&self->outlet->mutex);
    bool is_over = self->is_answered || self->outlet->has_ended;
    *reply = self->is_answered && !self->is_lost ? strbuf_str(&self->reply) : STR("");
    mutex_unlock(&self->outlet->mutex);
    return is_over;
}

void lines_flush(ShardLoop *loop)
{
    while (loop->unflushed) {
        Outlet *outlet = loop->unflushed;

        loop->unflushed = outlet->next_unflushed;
        outlet->is_unflushed = false;
        line_flush(outlet->line);
        leave(outlet);
    }
}

void lines_review_on_loop(Lines *lines, const ShardLoop *loop)
{
    mutex_lock(&lines->mutex);
    for (Outlet **at = &lines->first; *at;) {
        Outlet *outlet = *at;
        bool is_own = outlet->loop == loop && outlet->socket.watch;

        if (is_own && outlet->is_retired && outlet->users_count == 0) {
            free_outlet_locked(at);
            continue;
        }
        if (is_own) {
            mutex_lock(&outlet->mutex);
            watch_if_needed_locked(outlet);
            mutex_unlock(&outlet->mutex);
        }
        at = &outlet->next;
    }
    mutex_unlock(&lines->mutex);
}

void lines_remove_loop(Lines *lines, const ShardLoop *loop)
{
    mutex_lock(&lines->mutex);
    for (Outlet *outlet = lines->first; outlet; outlet = outlet->next) {
        if (outlet->loop != loop)
            continue;
        mutex_lock(&outlet->mutex);
        loop_socket_close(&outlet->socket);
        mutex_unlock(&outlet->mutex);
    }
    mutex_unlock(&lines->mutex);
}
