// SPDX-License-Identifier: Apache-2.0
//
// A connection's one timer: start-up that takes too long, the timeouts of statements, lock waits
// and idle transactions, and the end of patience when the server stops. Most requests only move a
// deadline further away, so the timer is left running and looks again when it fires. Loop's thread.
#include "os/clock.h"
#include "server/conn.h"
#include "server/replication/protocol.h"
#include "server/route/route.h"

/* A pool thread may start a statement, and with it a deadline, without telling the loop. */
#define POOL_LOOK_MS 100

static int64_t after_ms(int64_t since_ns, int64_t ms)
{
    return ms ? since_ns + ms * 1000000 : INT64_MAX;
}

/* When something must be done if nothing happens before. */
static int64_t deadline(const Conn *conn)
{
    int64_t limit_ns = conn->shutdown_ns ? conn->shutdown_ns : INT64_MAX;

    if (conn->route)
        limit_ns = MIN(limit_ns, route_deadline_ns(conn));
    if (conn->route && route_is_timeless(conn))
        return limit_ns;
    switch (conn->phase) {
    case CONN_HELD: break;
    case CONN_RELAYED: return conn->at_eof ? MIN(limit_ns, conn->probe_ns) : limit_ns;
    case CONN_STARTUP:
    case CONN_AUTH:
        return MIN(limit_ns, after_ms(conn->opened_ns, conn->config->authentication_ms));
    case CONN_POOL:
        limit_ns = MIN(limit_ns, after_ms(clock_mono_ns(), POOL_LOOK_MS));
        /* fall through */
    case CONN_WAIT:
        if (conn->at_eof)
            limit_ns = MIN(limit_ns, conn->probe_ns);
        return MIN(limit_ns, session_deadline_ns(conn->session));
    case CONN_IDLE:
        if (conn->is_replication)
            return MIN(limit_ns, after_ms(conn->idle_ns, REPLICATION_IDLE_MS));
        limit_ns = MIN(limit_ns, session_transaction_deadline_ns(conn->session));
        return MIN(limit_ns, after_ms(conn->idle_ns, session_idle_limit_ms(conn->session)));
    case CONN_COPY: break;
    }
    return limit_ns;
}

static void on_timer(uv_timer_t *timer)
{
    Conn *conn = timer->data;
    int64_t now_ns = clock_mono_ns();

    conn->timer_ns = INT64_MAX;
    if (conn->is_closing)
        return;
    if (deadline(conn) > now_ns) {
        conn_timer_set(conn);
    } else if (conn->shutdown_ns && conn->shutdown_ns <= now_ns) {
        conn_lose(conn);
    } else if (conn->route && route_deadline_ns(conn) <= now_ns) {
        route_timeout(conn);
    } else if (conn->phase == CONN_STARTUP || conn->phase == CONN_AUTH) {
        conn_fatal(conn, E_QUERY_CANCELED, "canceling authentication due to timeout");
    } else if (conn->phase == CONN_IDLE) {
        if (session_transaction_deadline_ns(conn->session) <= now_ns)
            conn_fatal(conn, E_TRANSACTION_TIMEOUT,
                       "terminating connection due to transaction timeout");
        else if (session_transaction_status(conn->session) == 'I')
            conn_fatal(conn, E_IDLE_SESSION_TIMEOUT,
                       "terminating connection due to idle-session timeout");
        else
            conn_fatal(conn, E_IDLE_IN_TRANSACTION_TIMEOUT,
                       "terminating connection due to idle-in-transaction timeout");
    } else {
        session_cancel_overdue(conn->session, now_ns);
        if (conn->at_eof && conn->probe_ns <= now_ns)
            conn_probe(conn);
        if (!conn->is_closing)
            conn_timer_set(conn);
    }
}

void conn_timer_open(Conn *conn)
{
    uv_timer_init(&conn->loop->uv, &conn->timer);
    conn->timer.data = conn;
    conn->timer_ns = INT64_MAX;
}

void conn_timer_set(Conn *conn)
{
    int64_t at_ns = deadline(conn);

    if (at_ns >= conn->timer_ns)
        return;
    conn->timer_ns = at_ns;
    int64_t left_ms = (at_ns - clock_mono_ns()) / 1000000 + 1;
    uv_timer_start(&conn->timer, on_timer, (uint64_t)MAX(left_ms, 1), 0);
}
