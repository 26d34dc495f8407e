// SPDX-License-Identifier: Apache-2.0
//
// Sessions that are opened from another session's state: as the twin of another node's session, and
// on a reopened node for its own clients, whose connections stay open meanwhile. The client's node
// has authenticated the client; this one has authenticated that node.
#include "os/clock.h"
#include "server/inner/inner.h"
#include "server/route/route_int.h"

/* The twin of a visit ends after it has been idle for this long. */
#define VISIT_IDLE_NS (60000 * ROUTE_MS_NS)

enum { ORIGIN_IS_SHARED = 1, ORIGIN_HAS_CLAIMS = 2 };

void twin_put_client(Conn *conn, StrBuf *out)
{
    bytes_put_str(out, session_login_name(conn->session));
    bytes_put_str(out, session_database(conn->session));
    bytes_put_str(out, str_from(conn->client));
    bytes_put_u32(out, conn->client_port);
    bytes_put_str(out, str_from(conn->local));
    bytes_put_u32(out, conn->local_port);
    bytes_put_u32(out, (uint32_t)conn->pid);
    bytes_put_u32(out, (uint32_t)conn->secret);
    const RequestOrigin *origin = session_origin(conn->session);
    bytes_put_str(out, origin->protocol);
    bytes_put_str(out, origin->tls_identity);
    bytes_put_str(out, origin->region);
    bytes_put_u8(out, (origin->is_shared ? ORIGIN_IS_SHARED : 0) |
                          (origin->claims.len ? ORIGIN_HAS_CLAIMS : 0));
    if (origin->claims.len)
        bytes_put_str(out, origin->claims);
}

static Status open_for_client(Ctx *ctx, Conn *conn, ByteReader *reader)
{
    Status st = OK;
    Str user = bytes_take_str(reader);
    Str database = bytes_take_str(reader);

    if (conn->session)
        FAIL(ctx, E_PROTOCOL_VIOLATION, "the relayed session is already open");
    bytes_take_text(reader, conn->client, sizeof conn->client);
    conn->client_port = (uint16_t)bytes_take_u32(reader);
    bytes_take_text(reader, conn->local, sizeof conn->local);
    conn->local_port = (uint16_t)bytes_take_u32(reader);
    conn->pid = (int32_t)bytes_take_u32(reader);
    conn->secret = (int32_t)bytes_take_u32(reader);
    RequestOrigin origin = {.protocol = bytes_take_str(reader)};
    origin.tls_identity = bytes_take_str(reader);
    origin.region = bytes_take_str(reader);
    uint8_t flags = bytes_take_u8(reader);
    origin.is_shared = flags & ORIGIN_IS_SHARED;
    if (flags & ORIGIN_HAS_CLAIMS)
        origin.claims = bytes_take_str(reader);
    TRY(conn_open_session(ctx, conn, user, database, origin, true));
    if (conn->login_method) /* the saved state lacks it if the session was never routed */
        session_set_system_user(conn->session, conn->login_method, user);
    conn->phase = CONN_IDLE;
    conn->idle_ns = clock_mono_ns();
    server_add_cancellable(conn->loop->server, conn);
done:
    return st;
}

static void close_session(Conn *conn)
{
    route_unhold(conn);
    route_set_leading(conn, false);
    route_set_busy(conn, false);
    conn_close_session(conn);
    conn->phase = CONN_STARTUP;
    conn->opened_ns = clock_mono_ns();
    loop_cluster_check_released(conn->loop);
}

// --- a twin's stream ----------------------------------------------------------------------------

static void on_received(Stream *stream)
{
    Conn *conn = stream->owner;

    strbuf_append_str(&conn->in, stream->input);
    stream->input.len = 0;
    conn_received(conn);
}

static void on_failed(Stream *stream, bool was_refused UNUSED)
{
    Conn *conn = stream->owner;

    conn->route->twin.stream = NULL;
    conn->is_sending = false;
    conn_lose(conn);
}

static void on_drained(Stream *stream)
{
    conn_sent(stream->owner, true);
}

void twin_accept(Loop *loop, Stream *stream)
{
    static const StreamEvents events = {on_received, on_failed, on_drained};

    atomic_fetch_add(&loop->server->sockets_count, 1);
    atomic_fetch_add(&loop->server->relayed_sockets_count, 1);
    Conn *conn = conn_open(loop, CONN_NO_SOCKET, false);
    conn->route->origin = stream->node;
    conn->route->twin.stream = stream;
    stream->events = &events;
    stream->owner = conn;
}

bool twin_send(Conn *conn)
{
    Stream *stream = conn->route->twin.stream;

    if (!stream || conn->is_lost)
        return true;
    strbuf_append_str(&stream->output, strbuf_str(&conn->sending));
    stream_flush(stream);
    return stream_unsent_bytes(stream) == 0;
}

void twin_set_reading(Conn *conn, bool reading)
{
    if (conn->route->twin.stream)
        stream_set_reading(conn->route->twin.stream, reading);
}

// --- its messages -------------------------------------------------------------------------------

static bool is_resting(const Conn *conn)
{
    return conn->phase == CONN_IDLE && !conn->route->last_type &&
           session_transaction_status(conn->session) == 'I';
}

static void plan_poll(Conn *conn, bool rests)
{
    Twin *twin = &conn->route->twin;

    twin->poll_ns = twin->is_visit ? clock_mono_ns() + (rests ? VISIT_IDLE_NS : VISIT_POLL_NS) : 0;
}

/* The link between two followers can be cut while both are live. */
void twin_poll(Conn *conn)
{
    conn->route->twin.poll_ns = 0;
    if (!conn->session)
        return;
    if (is_resting(conn) && clock_mono_ns() - conn->idle_ns >= VISIT_IDLE_NS)
        twin_say_goodbye(conn);
    else if (is_resting(conn) ||
             cluster_is_reachable(route_host(conn)->cluster, conn->route->origin))
        plan_poll(conn, is_resting(conn));
    else
        conn_lose(conn);
    conn_flush(conn);
    if (!conn->is_closing)
        conn_timer_set(conn);
}

void twin_leave(Conn *conn)
{
    route_repeat_bind(conn);
    conn->route->twin.is_leaving = true;
    wire_empty(&conn->out, RELAY_LEAVING);
}

static void send_return(Conn *conn)
{
    Twin *twin = &conn->route->twin;
    size_t start = wire_begin(&conn->out, RELAY_RETURN);

    bytes_put_u8(&conn->out, (route_mutes_bind(conn) ? RETURN_MUTES_BIND : 0) |
                                 (route_mutes_copy(conn) ? RETURN_MUTES_COPY : 0));
    bytes_put_str(&conn->out, strbuf_str(&twin->unrun));
    session_export(conn->session, 0, false, true, &conn->out);
    wire_end(&conn->out, start);
    strbuf_free(&twin->unrun);
    twin->is_leaving = false;
    conn->route->last_type = 0;
    conn->query_ns = 0;
    conn->idle_ns = clock_mono_ns();
    route_set_leading(conn, false);
}

bool twin_intercept(Conn *conn, Str message)
{
    Twin *twin = &conn->route->twin;
    char type = message.ptr[0];

    if (twin->is_leaving && type == RELAY_LEAVING) {
        send_return(conn);
    } else if (twin->is_leaving) {
        strbuf_append_str(&twin->unrun, message);
    } else if (type == RELAY_RELEASE && conn->session) {
        session_release_departed(conn->session);
    } else {
        if ((type == RELAY_OPEN || type == RELAY_STATE) && message.len > MESSAGE_HEADER_BYTES) {
            twin->is_visit = message.ptr[MESSAGE_HEADER_BYTES] & RELAY_IS_VISIT;
            twin->is_from_leader = message.ptr[MESSAGE_HEADER_BYTES] & RELAY_FROM_LEADER;
        }
        return false;
    }
    conn->in_at += message.len;
    return true;
}

bool twin_receive(Conn *conn, Str message)
{
    Status st = OK;
    ByteReader payload = {
        .rest = {message.ptr + MESSAGE_HEADER_BYTES, message.len - MESSAGE_HEADER_BYTES}};
    Ctx ctx;

    if (conn->session && message.ptr[0] != RELAY_OPEN && message.ptr[0] != RELAY_STATE)
        return false;
    ctx_init(&ctx);
    bytes_take_u8(&payload); /* the flags */
    if (message.ptr[0] == RELAY_OPEN)
        TRY(open_for_client(&ctx, conn, &payload));
    else if (!conn->session)
        FAIL(&ctx, E_PROTOCOL_VIOLATION, "no relayed session is open");
    else
        TRY(session_import(&ctx, conn->session, 0, payload.rest));
    conn->route->twin.requests_count = 0;
    conn->route->twin.is_scattered = false;
    plan_poll(conn, false);
done:
    conn->in_at += message.len;
    conn->route->covered = 0;
    conn->route->give_up_ns = 0;
    if (st != OK && route_is_visit(conn)) /* this node may not know the role yet */
        twin_say_goodbye(conn);
    else if (st != OK)
        conn_fatal_error(conn, &ctx);
    ctx_free(&ctx);
    return true;
}

void twin_send_state(Conn *conn)
{
    Twin *twin = &conn->route->twin;
    bool rests = session_transaction_status(conn->session) == 'I';
    size_t start = wire_begin(&conn->out, RELAY_STATE);
    bool is_bound = session_is_bound(conn->session);
    Str savepoint;
    bool allows = session_allows_shortcuts(conn->session, &savepoint);

    twin->requests_count++;
    if (twin->is_visit && !rests) /* at least its COMMIT follows */
        twin->is_scattered = session_is_scattered(conn->session, twin->requests_count + 1);
    bytes_put_u8(&conn->out, (is_bound ? TWIN_IS_BOUND : 0) | (allows ? TWIN_ALLOWS_SHORTCUTS : 0) |
                                 (twin->is_scattered ? TWIN_IS_SCATTERED : 0));
    if (allows)
        wire_put_text(&conn->out, savepoint);
    session_export(conn->session, 0, false, false, &conn->out);
    wire_end(&conn->out, start);
    twin->is_visit &= !is_bound;
    plan_poll(conn, rests);
}

void twin_say_goodbye(Conn *conn)
{
    if (conn->route->twin.has_left)
        return;
    close_session(conn);
    conn->route->twin.has_left = true;
    wire_empty(&conn->out, RELAY_GOODBYE); /* SERVER-4 */
    route_set_deadline(conn, clock_mono_ns() + RELEASE_NS);
}

// --- across a reopening -------------------------------------------------------------------------

void twin_end_bound(Conn *conn)
{
    conn_fatal(conn, E_ADMIN_SHUTDOWN,
               "terminating connection because the leader changed, and the session's temporary "
               "tables, advisory locks, held cursors or LISTEN channels are lost");
}

static void suspend(Conn *conn)
{
    ConnRoute *route = conn->route;
    bool has_portal = route->last_type == 'B' || route->last_type == 'D';
    bool moves =
        session_can_move(conn->session) && !has_portal && !session_is_distributed(conn->session);
    Ctx ctx;

    ctx_init(&ctx);
    if (!moves && route->last_type && !conn->skip_to_sync && storage_leader_changed(&ctx) != OK) {
        if (route->last_type == 'Q') /* it was held half way */
            conn->in_at += route_peek(conn).len;
        session_abandon_query(conn->session);
        conn_fail_request(conn, &ctx, route->last_type == 'Q');
    }
    ctx_free(&ctx);
    route->lost_status = moves ? 'I'
                         : session_has_lost_block(conn->session)
                             ? 'T'
                             : session_transaction_status(conn->session);
    route->verdict = ROUTE_HERE;
    if (moves)
        route_repeat_bind(conn);
    twin_put_client(conn, &route->saved);
    session_export(conn->session, 0, true, moves, &route->saved);
    close_session(conn);
    route_hold(conn);
}

/* The twin has the transaction and whatever else cannot move, so this end keeps only the settings.
 */
static void park(Conn *conn)
{
    ConnRoute *route = conn->route;

    relay_park(conn);
    route->lost_status = 'I';
    twin_put_client(conn, &route->saved);
    session_export(conn->session, 0, true, false, &route->saved);
    close_session(conn);
    route_hold(conn);
}

void twin_release(Conn *conn)
{
    /* On a node that stops, a visit gets some time to end its transaction. */
    if (route_is_visit(conn) && conn->session && !conn->loop->cluster->is_detaching &&
        !is_resting(conn)) {
        if (conn->route->deadline_ns == 0)
            route_set_deadline(conn, clock_mono_ns() + RELEASE_NS);
        return;
    }
    if (conn->phase == CONN_COPY)
        conn_fail_copy(conn, STR("the leader changed"));
    if (conn->phase == CONN_POOL || conn->phase == CONN_WAIT) {
        if (conn->route->deadline_ns == 0) {
            session_cancel(conn->session, CANCEL_LEADER_CHANGE);
            route_set_deadline(conn, clock_mono_ns() + RELEASE_NS);
        }
        return;
    }
    if (conn->route->origin && !conn->is_closing)
        twin_say_goodbye(conn);
    if (!conn->session)
        return;
    route_unhold(conn);
    if (conn->phase == CONN_RELAYED && route_host(conn)->is_draining && !conn->wants_close) {
        park(conn);
        return;
    }
    relay_lose_all(conn);
    if (conn->is_replication && !conn->wants_close)
        conn_fatal(conn, E_ADMIN_SHUTDOWN, "terminating connection because the leader changed");
    if (!conn->wants_close && session_is_bound(conn->session))
        twin_end_bound(conn);
    if (!conn->wants_close)
        suspend(conn);
    else if (conn->session) /* a slow reader must not keep the node open */
        close_session(conn);
}

void twin_restore(Conn *conn)
{
    Status st = OK;
    ConnRoute *route = conn->route;
    ByteReader saved = {.rest = strbuf_str(&route->saved)};
    Ctx ctx;

    ctx_init(&ctx);
    if (conn->is_closing || conn->wants_close)
        goto done;
    TRY(open_for_client(&ctx, conn, &saved));
    TRY(session_import(&ctx, conn->session, 0, saved.rest));
    if (route->lost_status != 'I')
        session_lose_block(conn->session, route->lost_status == 'E');
done:
    strbuf_free(&route->saved);
    if (st != OK)
        conn_fatal_error(conn, &ctx);
    else if (route->relay.is_parked && conn->session)
        relay_unpark(conn);
    ctx_free(&ctx);
}
