// SPDX-License-Identifier: Apache-2.0
//
// A relayed session at the client's node. The session's state leaves with the first message that
// belongs on another node, and is back when the transaction has ended. Messages are forwarded up to
// a Query or Sync and then wait for its ReadyForQuery, so after a failure it is known which are in
// flight. Nothing runs again unless it has certainly had no effect (SERVER-4).
#include "os/clock.h"
#include "server/route/route_int.h"

#define RETRY_NS          (20 * ROUTE_MS_NS)
/* For the answers and the goodbye of a leader that has a successor. */
#define GRACE_NS          (500 * ROUTE_MS_NS)
#define GRACES_MAX        (RELEASE_NS / GRACE_NS)
#define BUFFER_BYTES_KEPT ((size_t)32 << 10)
#define STAYS_MAX         64u
/* From this value of Relay.scatter on, a scattered visit makes the next transactions stay. */
#define SCATTER_LIMIT     3u

static uint32_t twin_of(NodeId node)
{
    return node % ROUTE_TWINS_MAX;
}

static void forget_unanswered(Relay *relay)
{
    relay->repeats_bind = false;
    strbuf_clear(&relay->unanswered);
    if (relay->unanswered.cap > BUFFER_BYTES_KEPT)
        strbuf_free(&relay->unanswered);
}

static void end_group(Relay *relay)
{
    forget_unanswered(relay);
    strbuf_clear(&relay->departure);
    relay->in_flight = relay->is_answered = relay->is_copying = relay->is_leaving = false;
    relay->awaited = 0;
    relay->copies_ended = 0;
}

static void come_home(Conn *conn)
{
    Relay *relay = &conn->route->relay;

    stream_set_reading(relay->stream, true);
    relay->stream = NULL;
    relay->allows_shortcuts = false;
    relay->ahead_count = 0;
    conn->phase = CONN_IDLE;
    conn->idle_ns = clock_mono_ns();
    conn->route->last_type = 0;
    route_set_deadline(conn, 0);
}

static void stay_longer(Relay *relay)
{
    relay->stays_left = relay->stays = MIN(2 * relay->stays + 1, STAYS_MAX);
}

static void close_twin(Relay *relay, uint32_t twin)
{
    stream_close(relay->twins[twin]);
    relay->twins[twin] = NULL;
}

// --- losing a twin ------------------------------------------------------------------------------

/* The twin has rolled back, and what is in flight has had no effect: that starts over here. */
static Status take_back(Ctx *ctx, Conn *conn, uint32_t twin)
{
    Relay *relay = &conn->route->relay;

    route_unread(conn, strbuf_str(&relay->unanswered));
    conn->route->mutes_bind = relay->repeats_bind;
    if (relay->departure.len)
        return session_import(ctx, conn->session, twin, strbuf_str(&relay->departure));
    session_lose_block(conn->session, relay->status == 'E');
    return OK;
}

static void tell_loss(Ctx *ctx, Conn *conn, uint32_t twin, bool is_clean)
{
    Relay *relay = &conn->route->relay;
    bool is_in_doubt = relay->in_flight && !is_clean;
    bool is_harmless = is_in_doubt && !relay->is_bound && !relay_may_have_committed(conn);

    /* Only the beginning of a visit runs again. A statement that crashed the leader would crash the
       next one too. A lost block takes its request back as well, and refuses all but ROLLBACK. */
    if (is_harmless && !(relay->departure.len ? relay->is_visit : relay->status != 'I')) {
        if (relay->status != 'I')
            session_lose_block(conn->session, true);
        if (storage_leader_changed(ctx) != OK)
            conn_fail_request(conn, ctx, relay->awaited != 0);
    } else if (is_in_doubt && !is_harmless) {
        /* Inside a block, nobody knows whether the request ended it. */
        if (outbox_outcome_unknown(ctx) != OK && relay->status == 'I' && relay->awaited &&
            !relay->is_bound)
            conn_fail_request(conn, ctx, true);
        else
            conn_fatal_error(conn, ctx);
    } else if (relay->is_bound) {
        twin_end_bound(conn);
    } else if ((relay->is_answered ? storage_leader_changed(ctx) : take_back(ctx, conn, twin)) !=
               OK) {
        conn_fatal_error(conn, ctx);
    }
}

/* `is_clean`: after RELAY_GOODBYE. */
static void lose(Conn *conn, Stream *stream, bool is_clean)
{
    Relay *relay = &conn->route->relay;
    uint32_t twin = twin_of(stream->node);
    Ctx ctx;

    close_twin(relay, twin);
    if (stream != relay->stream)
        return;
    if (relay->is_visit)
        stay_longer(relay);
    else
        relay->retry_ns = clock_mono_ns() + RETRY_NS;
    come_home(conn);
    if (conn->wants_close)
        return;
    ctx_init(&ctx);
    tell_loss(&ctx, conn, twin, is_clean);
    end_group(relay);
    ctx_free(&ctx);
}

void relay_lose_all(Conn *conn)
{
    Relay *relay = &conn->route->relay;

    for (uint32_t i = 0; i < ROUTE_TWINS_MAX; i++) {
        if (relay->twins[i])
            lose(conn, relay->twins[i], false);
    }
}

void relay_close(Conn *conn)
{
    Relay *relay = &conn->route->relay;

    relay->stream = NULL;
    if (conn->phase == CONN_RELAYED)
        conn->phase = CONN_IDLE;
    for (uint32_t i = 0; i < ROUTE_TWINS_MAX; i++)
        close_twin(relay, i);
}

void relay_note_view(Conn *conn, const ClusterView *view)
{
    Relay *relay = &conn->route->relay;

    if (conn->phase != CONN_RELAYED) {
        relay->retry_ns = 0;
    } else if (!relay->is_visit) {
        int64_t at_ns = clock_mono_ns() + (view->leader ? GRACE_NS : route_host(conn)->timeout_ns);

        route_set_deadline(
            conn, view->leader == relay->stream->node ? 0 : MIN(at_ns, route_deadline_ns(conn)));
    }
}

void relay_timeout(Conn *conn)
{
    Relay *relay = &conn->route->relay;

    /* A former leader that is still heard may only be slow to say goodbye. */
    if ((relay->is_visit || relay->graces_count++ < GRACES_MAX) &&
        cluster_is_reachable(route_host(conn)->cluster, relay->stream->node)) {
        route_set_deadline(conn, clock_mono_ns() + (relay->is_visit ? VISIT_POLL_NS : GRACE_NS));
        return;
    }
    stream_retire_trunk(relay->stream);
    lose(conn, relay->stream, false);
}

// --- from a twin --------------------------------------------------------------------------------

/* The next whole message with its header; empty: there is none. */
static Str take_message(Stream *stream)
{
    WireReader reader = {.rest = stream->input};

    wire_read_byte(&reader);
    uint32_t length = (uint32_t)wire_read_int32(&reader);
    size_t bytes = (size_t)MAX(length, 4u) + 1;
    Str message = {stream->input.ptr, bytes};
    if (reader.bad || stream->input.len < bytes || stream->is_closed)
        return (Str){0};
    stream->input = str_make(stream->input.ptr + bytes, stream->input.len - bytes);
    return message;
}

void relay_note_ready(Conn *conn, char status)
{
    Relay *relay = &conn->route->relay;
    Stream *returned = relay->returned_from ? relay->twins[twin_of(relay->returned_from)] : NULL;

    if (returned && returned != relay->stream) {
        wire_empty(&returned->output, RELAY_RELEASE);
        stream_flush(returned);
    }
    relay->returned_from = 0;
    conn->route->mutes_bind = conn->route->mutes_copy = false;
    conn->route->give_up_ns = 0;
    if (status != 'I')
        return;
    relay->stays_left -= relay->stays_left > 0;
    route_set_leading(conn, false);
    if (conn->route->is_busy)
        route_set_busy(conn, session_is_bound(conn->session));
}

/* A node that has more clients than it has twins relays even scattered transactions, since that
   spreads the work of running them. */
static void judge_visit(Conn *conn)
{
    Relay *relay = &conn->route->relay;
    const Server *server = conn->loop->server;

    relay->stays /= 2;
    relay->scatter =
        relay->is_scattered ? MIN(relay->scatter + 1, SCATTER_LIMIT) : relay->scatter / 2;
    if (relay->scatter >= SCATTER_LIMIT &&
        atomic_load(&server->relayed_conns_count) >= server_count_clients(server))
        relay->stays_left = STAYS_MAX;
}

static void note_ready(Conn *conn, char status)
{
    Relay *relay = &conn->route->relay;

    end_group(relay);
    relay->status = status;
    conn->has_answer = true;
    relay_note_ready(conn, status);
    if (!relay->is_visit) /* the leader has all of its transaction */
        route_set_busy(conn, false);
    if (status == 'I' && relay->is_visit)
        judge_visit(conn);
    if (status == 'I' && !relay->is_bound)
        come_home(conn);
    if (conn->shutdown_ns)
        conn_fatal(conn, E_ADMIN_SHUTDOWN, "terminating connection due to administrator command");
}

static Status take_state(Ctx *ctx, Conn *conn, WireReader *payload)
{
    Relay *relay = &conn->route->relay;
    uint8_t flags = wire_read_byte(payload);
    Str savepoint = flags & TWIN_ALLOWS_SHORTCUTS ? wire_read_string(payload) : STR("");

    if (relay->ahead_count == 0) {
        relay->allows_shortcuts = flags & TWIN_ALLOWS_SHORTCUTS;
        size_t bytes = MIN(savepoint.len, sizeof relay->savepoint - 1);
        memcpy(relay->savepoint, savepoint.ptr, bytes);
        relay->savepoint[bytes] = '\0';
    }
    relay->is_scattered = flags & TWIN_IS_SCATTERED;
    relay->is_bound = flags & TWIN_IS_BOUND;
    if (relay->is_bound && relay->is_visit) { /* it is the leader's, and the session stays there */
        relay->is_visit = false;
        route_set_deadline(conn, 0);
    }
    return session_import(ctx, conn->session, twin_of(relay->stream->node), payload->rest);
}

/* The gate then sends the transaction on. */
static Status take_return(Ctx *ctx, Conn *conn, Str payload)
{
    Relay *relay = &conn->route->relay;
    ByteReader reader = {.rest = payload};

    uint8_t flags = bytes_take_u8(&reader);
    conn->route->mutes_bind |= flags & RETURN_MUTES_BIND;
    conn->route->mutes_copy |= flags & RETURN_MUTES_COPY;
    route_unread(conn, bytes_take_str(&reader));
    relay->returned_from = relay->stream->node;
    stay_longer(relay);
    end_group(relay);
    come_home(conn);
    Status st = session_import(ctx, conn->session, twin_of(relay->returned_from), reader.rest);
    session_want_leader(conn->session);
    return st;
}

static bool is_fatal(WireReader error)
{
    return str_is(wire_read_string(&error), "SFATAL");
}

/* The twin's answer to a shortcut. If that has failed after all, so must the transaction. */
static Status confirm(Ctx *ctx, Conn *conn, Str message, WireReader *payload)
{
    Relay *relay = &conn->route->relay;

    switch (message.ptr[0]) {
    case RELAY_STATE: return take_state(ctx, conn, payload);
    case 'Z': relay->ahead_count--; break;
    case '2':
    case 'n':
    case 'C': break;
    case 'S':
    case 'N': strbuf_append_str(&conn->out, message); break;
    default: lose(conn, relay->stream, false); break; /* SERVER-6 */
    }
    return OK;
}

static Status answer(Ctx *ctx, Conn *conn, Str message)
{
    Relay *relay = &conn->route->relay;
    char type = message.ptr[0];
    WireReader payload = {
        .rest = {message.ptr + MESSAGE_HEADER_BYTES, message.len - MESSAGE_HEADER_BYTES}};

    if (type == 'A') { /* a notification answers no request */
        strbuf_append_str(&conn->out, message);
        return OK;
    }
    if (relay->ahead_count && !(type == 'E' && is_fatal(payload)))
        return confirm(ctx, conn, message, &payload);
    if (type == '2' && route_mutes_bind(conn))
        return OK;
    if (type == RELAY_LEAVING) {
        relay->is_leaving = true;
        wire_empty(&relay->stream->output, RELAY_LEAVING);
        stream_flush(relay->stream);
        return OK;
    }
    if (type == RELAY_RETURN)
        return take_return(ctx, conn, payload.rest);
    relay->is_answered = relay->in_flight;
    forget_unanswered(relay);
    if (type == RELAY_STATE)
        return take_state(ctx, conn, &payload);
    if (type != 'G' || !route_mutes_copy(conn))
        strbuf_append_str(&conn->out, message);
    if (type == 'Z') {
        note_ready(conn, (char)wire_read_byte(&payload));
    } else if (type == 'E') {
        relay->is_copying = false;
        conn->wants_close = conn->wants_close || is_fatal(payload);
    } else if (type == 'G' && relay->copies_ended) {
        relay->copies_ended--;
    } else if (type == 'G' || type == 'W') {
        relay->is_copying = true;
        relay->awaited = relay->awaited == 'S' ? 0 : relay->awaited; /* COPY swallows that Sync */
    }
    return OK;
}

/* An idle twin's messages can arrive while a pool thread has the session. */
static void take_messages(Conn *conn, Stream *stream)
{
    Ctx ctx;

    ctx_init(&ctx);
    for (Str message; !conn->is_closing && (message = take_message(stream)).len;) {
        if (message.ptr[0] == RELAY_GOODBYE) {
            lose(conn, stream, true);
        } else if (stream == conn->route->relay.stream) {
            if (answer(&ctx, conn, message) != OK) { /* its state may be half imported */
                conn_fatal(conn, E_OUTCOME_UNKNOWN, ctx.error.message);
                break;
            }
        } else if (message.ptr[0] == 'E' && conn->session) { /* the idle twin was terminated */
            atomic_store(&conn->is_terminated, true);
            session_cancel(conn->session, CANCEL_SHUTDOWN);
        }
    }
    ctx_free(&ctx);
}

static void on_received(Stream *stream)
{
    Conn *conn = stream->owner;
    bool is_in_use = stream == conn->route->relay.stream;

    if (conn->route->relay.is_parked)
        return;
    take_messages(conn, stream);
    if (is_in_use)
        route_retry(conn);
}

/* A leader that stops can close a connection that it has only just accepted, without a goodbye. It
   has a successor by then, unlike one that the statement has crashed. */
static bool has_missed_goodbye(Conn *conn)
{
    const Relay *relay = &conn->route->relay;
    NodeId leader = cluster_view(route_host(conn)->cluster).leader;

    return leader && leader != relay->stream->node && relay->in_flight && relay->departure.len &&
           !relay->is_visit && !relay->is_answered && !relay->is_bound &&
           !relay_may_have_committed(conn);
}

static void on_failed(Stream *stream, bool was_refused)
{
    Conn *conn = stream->owner;
    bool is_in_use = stream == conn->route->relay.stream;

    if (conn->route->relay.is_parked) {
        relay_close(conn);
        conn_lose(conn);
        return;
    }
    lose(conn, stream, was_refused || (is_in_use && has_missed_goodbye(conn)));
    if (is_in_use)
        route_retry(conn);
}

static void on_drained(Stream *stream)
{
    Conn *conn = stream->owner;

    if (stream == conn->route->relay.stream)
        route_retry(conn);
}

static void take_parked(Stream *stream)
{
    take_messages(stream->owner, stream);
}

void relay_park(Conn *conn)
{
    Relay *relay = &conn->route->relay;

    for (uint32_t i = 0; i < ROUTE_TWINS_MAX; i++) {
        if (relay->twins[i] != relay->stream)
            close_twin(relay, i);
    }
    stream_set_reading(relay->stream, false);
    relay->is_parked = true;
}

void relay_unpark(Conn *conn)
{
    Relay *relay = &conn->route->relay;
    Stream *stream = relay->stream;
    ClusterView view = cluster_view(route_host(conn)->cluster);

    relay->is_parked = false;
    conn->phase = CONN_RELAYED;
    route_set_deadline(conn, relay->is_visit ? clock_mono_ns() + VISIT_POLL_NS : 0);
    relay_note_view(conn, &view);
    stream_set_reading(stream, true);
    stream_deliver_again(stream, take_parked);
}

void relay_settle(Conn *conn)
{
    if (conn->phase == CONN_RELAYED)
        stream_set_reading(conn->route->relay.stream, !conn_is_clogged(conn));
}

// --- to a twin ----------------------------------------------------------------------------------

static size_t begin_message(StrBuf *out, RelayMessage type, uint8_t flags)
{
    size_t start = wire_begin(out, (char)type);

    bytes_put_u8(out, flags);
    return start;
}

/* False: there is no stream to that node yet. */
static bool depart(Conn *conn, NodeId node, uint8_t flags)
{
    static const StreamEvents events = {on_received, on_failed, on_drained};
    Relay *relay = &conn->route->relay;
    Stream **stream = &relay->twins[twin_of(node)];
    size_t start;

    if (*stream && ((*stream)->node != node || stream_is_retired(*stream)))
        close_twin(relay, twin_of(node));
    bool is_new = *stream == NULL;
    if (is_new && ((flags & RELAY_IS_VISIT) || clock_mono_ns() >= relay->retry_ns))
        *stream = stream_open(conn->loop, node, &events, conn, &relay->retry_ns);
    if (!*stream)
        return false;
    StrBuf *out = &(*stream)->output;
    if (is_new) {
        start = begin_message(out, RELAY_OPEN, flags);
        twin_put_client(conn, out);
        wire_end(out, start);
    }
    relay->status = session_transaction_status(conn->session);
    session_take_cancel(conn->session);
    session_export(conn->session, twin_of(node), is_new, true, &relay->departure);
    start = begin_message(out, RELAY_STATE, flags);
    strbuf_append_str(out, strbuf_str(&relay->departure));
    wire_end(out, start);
    route_repeat_bind(conn);
    relay->repeats_bind = conn->route->mutes_bind;
    relay->stream = *stream;
    relay->graces_count = 0;
    relay->is_visit = flags & RELAY_IS_VISIT;
    conn->route->covered = 0;
    conn->phase = CONN_RELAYED;
    route_set_deadline(conn, relay->is_visit ? clock_mono_ns() + VISIT_POLL_NS : 0);
    return true;
}

Gate relay_depart(Conn *conn, NodeId leader)
{
    bool leaves_branches = session_is_distributed(conn->session);

    if (!depart(conn, leader, 0))
        return route_hold(conn);
    if (!leaves_branches) /* a rebase need not wait for it, and an erasure waits for the rebase */
        route_set_busy(conn, false);
    return relay_forward(conn);
}

Gate relay_visit(Conn *conn, NodeId node, bool is_leader)
{
    if (session_can_move(conn->session) &&
        depart(conn, node, RELAY_IS_VISIT | (is_leader ? RELAY_FROM_LEADER : 0)))
        return relay_forward(conn);
    conn->route->relay.stays_left = 1;
    return GATE_AGAIN;
}

static void forward(Relay *relay, Str message)
{
    char type = message.ptr[0];

    if (relay->is_copying ? type == 'S' || type == 'H' : !relay->in_flight && strchr("Hdcf", type))
        return; /* the twin would ignore it */
    strbuf_append_str(&relay->stream->output, message);
    relay->in_flight = true;
    if (!relay->is_answered)
        strbuf_append_str(&relay->unanswered, message);
    if (relay->is_copying)
        relay->is_copying = type == 'd';
    else if (type == 'c' || type == 'f')
        relay->copies_ended++;
    else if (type == 'Q' || type == 'S' || type == 'F')
        relay->awaited = type;
}

Gate relay_forward(Conn *conn)
{
    Relay *relay = &conn->route->relay;

    for (Str message; !route_is_waiting(conn) && (message = route_peek(conn)).len;) {
        if (shortcut_take(conn))
            continue;
        conn->in_at += message.len;
        if (message.ptr[0] == 'X') {
            conn->wants_close = true;
            break;
        }
        if (message.ptr[0] == '\0' || !strchr("QPBDECSFHdcf", message.ptr[0])) { /* SERVER-5 */
            conn_fatal(conn, E_PROTOCOL_VIOLATION, "invalid frontend message type");
            break;
        }
        forward(relay, message);
        if (stream_unsent_bytes(relay->stream) > RELAY_BYTES_MAX)
            stream_flush(relay->stream);
    }
    if (relay->stream && (relay->in_flight || relay->ahead_count == 0))
        stream_flush(relay->stream);
    return GATE_STOP;
}
