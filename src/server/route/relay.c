// SPDX-License-Identifier: Apache-2.0
//
// The follower's end of a relayed session. The session's state leaves with the first message that
// needs the leader, and is back when the transaction has ended. Messages are forwarded up to a
// Query or Sync and then wait for its ReadyForQuery, so after a failure it is known which are in
// flight. Nothing is sent twice unless the leader has said that it had no effect (SERVER-4).
#include "os/clock.h"
#include "server/route/route_int.h"

#define RETRY_NS          (20 * ROUTE_MS_NS)
/* For the answers and the goodbye of a leader that has a successor. */
#define GRACE_NS          (500 * ROUTE_MS_NS)
#define BUFFER_BYTES_KEPT ((size_t)32 << 10)

static void forget_unanswered(Relay *relay)
{
    strbuf_clear(&relay->unanswered);
    if (relay->unanswered.cap > BUFFER_BYTES_KEPT)
        strbuf_free(&relay->unanswered);
}

static void end_group(Relay *relay)
{
    forget_unanswered(relay);
    strbuf_clear(&relay->departure);
    relay->in_flight = relay->is_answered = relay->is_copying = false;
    relay->awaited = 0;
    relay->copies_ended = 0;
}

static void come_home(Conn *conn)
{
    conn->phase = CONN_IDLE;
    conn->idle_ns = clock_mono_ns();
    conn->route->last_type = 0;
    route_set_deadline(conn, 0);
}

// --- losing the leader --------------------------------------------------------------------------

/* The leader has rolled back and did not run what is in flight: that starts over here. */
static Status take_back(Ctx *ctx, Conn *conn)
{
    Relay *relay = &conn->route->relay;

    route_unread(conn, strbuf_str(&relay->unanswered));
    if (relay->departure.len)
        return session_import(ctx, conn->session, strbuf_str(&relay->departure));
    session_lose_block(conn->session, relay->status == 'E');
    return OK;
}

void relay_lose(Conn *conn, bool is_clean)
{
    Relay *relay = &conn->route->relay;
    Ctx ctx;

    link_close(relay->link);
    relay->link = NULL;
    relay->is_welcome = relay->has_twin = relay->is_paused = false;
    relay->retry_ns = clock_mono_ns() + RETRY_NS;
    if (conn->phase != CONN_RELAYED)
        return;
    come_home(conn);
    if (conn->wants_close)
        return;
    ctx_init(&ctx);
    if (relay->in_flight && !is_clean && !relay->is_bound && !relay_may_have_committed(conn)) {
        /* Not sent again: if it crashed the leader, it would crash the next one. */
        if (relay->status != 'I')
            session_lose_block(conn->session, true);
        if (storage_leader_changed(&ctx) != OK)
            conn_fail_request(conn, &ctx, relay->awaited != 0);
    } else if (relay->in_flight && !is_clean) {
        /* Inside a block, nobody knows whether the request ended it. */
        if (outbox_outcome_unknown(&ctx) != OK && relay->status == 'I' && relay->awaited &&
            !relay->is_bound)
            conn_fail_request(conn, &ctx, true);
        else
            conn_fatal_error(conn, &ctx);
    } else if (relay->is_bound) {
        twin_end_bound(conn);
    } else if ((relay->is_answered ? storage_leader_changed(&ctx) : take_back(&ctx, conn)) != OK) {
        conn_fatal_error(conn, &ctx);
    }
    end_group(relay);
    ctx_free(&ctx);
}

void relay_note_view(Conn *conn, const ClusterView *view)
{
    Relay *relay = &conn->route->relay;

    if (conn->phase == CONN_RELAYED) {
        int64_t at_ns = clock_mono_ns() + (view->leader ? GRACE_NS : route_host(conn)->timeout_ns);

        route_set_deadline(conn,
                           view->leader == relay->leader ? 0 : MIN(at_ns, route_deadline_ns(conn)));
    } else if (view->leader && view->leader != relay->leader) {
        relay_lose(conn, true);
        relay->retry_ns = 0;
    }
}

// --- from the leader ----------------------------------------------------------------------------

/* The next whole message with its header; empty: there is none. */
static Str take_message(Link *link)
{
    WireReader reader = {.rest = link->input};

    wire_read_byte(&reader);
    uint32_t length = (uint32_t)wire_read_int32(&reader);
    size_t bytes = (size_t)MAX(length, 4u) + 1;
    Str message = {link->input.ptr, bytes};
    if (reader.bad || link->input.len < bytes || link->is_closed)
        return (Str){0};
    link->input = str_make(link->input.ptr + bytes, link->input.len - bytes);
    return message;
}

static void note_ready(Conn *conn, char status)
{
    Relay *relay = &conn->route->relay;

    end_group(relay);
    relay->status = status;
    conn->route->give_up_ns = 0;
    conn->has_answer = true;
    if (status == 'I' && !relay->is_bound)
        come_home(conn);
    if (conn->shutdown_ns)
        conn_fatal(conn, E_ADMIN_SHUTDOWN, "terminating connection due to administrator command");
}

static Status answer(Ctx *ctx, Conn *conn, Str message)
{
    Relay *relay = &conn->route->relay;
    WireReader payload = {
        .rest = {message.ptr + MESSAGE_HEADER_BYTES, message.len - MESSAGE_HEADER_BYTES}};

    if (message.ptr[0] == 'A') { /* a notification answers no request */
        strbuf_append_str(&conn->out, message);
        return OK;
    }
    relay->is_answered = relay->in_flight;
    forget_unanswered(relay);
    if (message.ptr[0] == RELAY_STATE) {
        relay->is_bound = wire_read_byte(&payload);
        return session_import(ctx, conn->session, payload.rest);
    }
    strbuf_append_str(&conn->out, message);
    if (message.ptr[0] == 'Z') {
        note_ready(conn, (char)wire_read_byte(&payload));
    } else if (message.ptr[0] == 'E') {
        relay->is_copying = false;
        conn->wants_close = conn->wants_close || str_is(wire_read_string(&payload), "SFATAL");
    } else if (message.ptr[0] == 'G' && relay->copies_ended) {
        relay->copies_ended--;
    } else if (message.ptr[0] == 'G' || message.ptr[0] == 'W') {
        relay->is_copying = true;
        relay->awaited = relay->awaited == 'S' ? 0 : relay->awaited; /* COPY swallows that Sync */
    }
    return OK;
}

static Status on_received(Ctx *ctx, Link *link)
{
    Status st = OK;
    Conn *conn = link->owner;
    Relay *relay = &conn->route->relay;
    Frame frame;

    if (!relay->is_welcome) {
        TRY(link_take_frame(ctx, link, &frame, &relay->is_welcome));
        if (!relay->is_welcome)
            goto done;
        if (frame.kind != FRAME_WELCOME)
            FAIL(ctx, E_CONNECTION_FAILURE, "the leader refused the session");
    }
    for (Str message; !conn->is_closing && (message = take_message(link)).len;) {
        if (message.ptr[0] == RELAY_GOODBYE) {
            relay_lose(conn, true);
        } else if (conn->phase == CONN_RELAYED) {
            TRY(answer(ctx, conn, message));
        } else if (message.ptr[0] == 'E' && conn->session) { /* the idle twin was terminated */
            atomic_store(&conn->is_terminated, true);
            session_cancel(conn->session, CANCEL_SHUTDOWN);
        }
    }
    route_retry(conn);
done:
    return st;
}

static void on_failed(Link *link, const Error *error)
{
    Conn *conn = link->owner;

    if (conn->phase == CONN_RELAYED && error->status != E_CONNECTION_FAILURE)
        conn_fatal(conn, E_OUTCOME_UNKNOWN, error->message); /* its state may be half imported */
    if (!conn->is_closing)
        relay_lose(conn, false);
    route_retry(conn);
}

static void on_drained(Link *link)
{
    route_retry(link->owner);
}

static const LinkEvents relay_events = {on_received, on_failed, on_drained};

void relay_settle(Conn *conn)
{
    Relay *relay = &conn->route->relay;
    bool pauses = conn->phase == CONN_RELAYED && conn_is_clogged(conn);

    if (relay->link && pauses != relay->is_paused)
        link_set_reading(relay->link, !pauses);
    relay->is_paused = pauses;
}

// --- the pool of links --------------------------------------------------------------------------

static Status on_spare_received(Ctx *ctx, Link *link)
{
    SpareLink *spare = link->owner;
    Str message = take_message(link);

    spare->is_ready = message.len && message.ptr[0] == RELAY_CLOSE && link->input.len == 0;
    return spare->is_ready ? OK : error_raise(ctx, E_CONNECTION_FAILURE, "the leader has left");
}

static void on_spare_failed(Link *link, const Error *error UNUSED)
{
    *(SpareLink *)link->owner = (SpareLink){0};
}

void relay_close(Conn *conn)
{
    static const LinkEvents events = {.received = on_spare_received, .failed = on_spare_failed};
    Relay *relay = &conn->route->relay;
    SpareLink *spares = conn->loop->cluster->spares;
    Link *link = relay->link;

    relay->link = NULL;
    if (conn->phase == CONN_RELAYED)
        conn->phase = CONN_IDLE;
    for (uint32_t i = 0; i < SPARE_LINKS_MAX && relay->is_welcome && !relay->in_flight &&
                         !relay->is_paused && !link->is_closed;
         i++) {
        if (spares[i].link)
            continue;
        spares[i] = (SpareLink){.link = link, .leader = relay->leader};
        link->events = &events;
        link->owner = &spares[i];
        wire_empty(&link->output, RELAY_CLOSE);
        link_flush(link);
        return;
    }
    link_close(link);
}

static void acquire_link(Conn *conn, NodeId leader)
{
    Relay *relay = &conn->route->relay;
    SpareLink *spares = conn->loop->cluster->spares;

    relay->leader = leader;
    for (uint32_t i = 0; i < SPARE_LINKS_MAX; i++) {
        if (!spares[i].is_ready || spares[i].leader != leader)
            continue;
        relay->link = spares[i].link;
        relay->link->events = &relay_events;
        relay->link->owner = conn;
        relay->is_welcome = true;
        spares[i] = (SpareLink){0};
        return;
    }
    relay->link = cluster_connect(route_host(conn)->cluster, &conn->loop->uv, leader, LINK_SESSION,
                                  &relay_events, conn);
}

// --- to the leader ------------------------------------------------------------------------------

Gate relay_depart(Conn *conn, NodeId leader)
{
    Relay *relay = &conn->route->relay;
    size_t start;

    if (relay->link && relay->leader != leader)
        relay_lose(conn, true);
    if (!relay->link && clock_mono_ns() >= relay->retry_ns)
        acquire_link(conn, leader);
    if (!relay->is_welcome)
        return route_hold(conn);
    StrBuf *out = &relay->link->output;
    if (!relay->has_twin) {
        start = wire_begin(out, RELAY_OPEN);
        twin_put_client(conn, out);
        wire_end(out, start);
    }
    relay->status = session_transaction_status(conn->session);
    session_take_cancel(conn->session);
    session_export(conn->session, !relay->has_twin, true, &relay->departure);
    start = wire_begin(out, RELAY_STATE);
    strbuf_append_str(out, strbuf_str(&relay->departure));
    wire_end(out, start);
    relay->has_twin = true;
    conn->route->covered = 0;
    conn->phase = CONN_RELAYED;
    route_set_deadline(conn, 0);
    return relay_forward(conn);
}

static void forward(Relay *relay, Str message)
{
    char type = message.ptr[0];

    if (relay->is_copying ? type == 'S' || type == 'H' : !relay->in_flight && strchr("Hdcf", type))
        return; /* the leader would ignore it */
    strbuf_append_str(&relay->link->output, message);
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
        if (relay->link->output.len > RELAY_BYTES_MAX)
            link_flush(relay->link);
    }
    if (relay->link)
        link_flush(relay->link);
    return GATE_STOP;
}
