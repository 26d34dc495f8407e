// SPDX-License-Identifier: Apache-2.0
//
// Sessions that are opened from another session's state: on the leader for a follower's client, and
// on a reopened node for its own clients, whose connections stay open meanwhile. The client's node
// has authenticated the client; the leader has authenticated that node.
#include "os/clock.h"
#include "server/route/route_int.h"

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
    bytes_put_u8(out, origin->is_shared);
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
    origin.is_shared = bytes_take_u8(reader);
    TRY(conn_open_session(ctx, conn, user, database, origin));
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
    conn_close_session(conn);
    conn->phase = CONN_STARTUP;
    conn->opened_ns = clock_mono_ns();
    loop_cluster_check_released(conn->loop);
}

// --- on the leader ------------------------------------------------------------------------------

bool twin_receive(Conn *conn, Str message)
{
    Status st = OK;
    ByteReader payload = {
        .rest = {message.ptr + MESSAGE_HEADER_BYTES, message.len - MESSAGE_HEADER_BYTES}};
    Ctx ctx;

    ctx_init(&ctx);
    if (message.ptr[0] == RELAY_OPEN) {
        TRY(open_for_client(&ctx, conn, &payload));
    } else if (message.ptr[0] == RELAY_CLOSE) {
        close_session(conn);
        wire_empty(&conn->out, RELAY_CLOSE);
    } else if (!conn->session) {
        FAIL(&ctx, E_PROTOCOL_VIOLATION, "no relayed session is open");
    } else if (message.ptr[0] == RELAY_STATE) {
        TRY(session_import(&ctx, conn->session, payload.rest));
    } else {
        return false;
    }
done:
    conn->in_at += message.len;
    conn->route->covered = 0;
    conn->route->give_up_ns = 0;
    if (st != OK)
        conn_fatal_error(conn, &ctx);
    ctx_free(&ctx);
    return true;
}

void twin_send_state(Conn *conn)
{
    size_t start = wire_begin(&conn->out, RELAY_STATE);

    strbuf_append_char(&conn->out, session_is_bound(conn->session));
    session_export(conn->session, false, false, &conn->out);
    wire_end(&conn->out, start);
}

void twin_say_goodbye(Conn *conn)
{
    if (conn->route->has_left)
        return;
    close_session(conn);
    conn->route->has_left = true;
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
    twin_put_client(conn, &route->saved);
    session_export(conn->session, true, moves, &route->saved);
    close_session(conn);
    route_hold(conn);
}

void twin_release(Conn *conn)
{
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
    relay_lose(conn, false);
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
    TRY(session_import(&ctx, conn->session, saved.rest));
    if (route->lost_status != 'I')
        session_lose_block(conn->session, route->lost_status == 'E');
done:
    strbuf_free(&route->saved);
    if (st != OK)
        conn_fatal_error(conn, &ctx);
    ctx_free(&ctx);
}
