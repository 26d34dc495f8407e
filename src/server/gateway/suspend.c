// SPDX-License-Identifier: Apache-2.0
//
// Stops a server that has been idle for suspend_after. Each loop looks at its own connections now
// and then, so statements pay nothing. Open transactions, LISTEN, advisory locks and replication
// keep the server awake, as does work of the node; other idle connections are closed. See behind.h.
#include "server/gateway/behind.h"

#include "os/clock.h"
#include "session/route/route.h"

#define MS_NS       INT64_C(1000000)
#define LOOK_MS_MAX 1000
#define LOOKS_COUNT 4

static void raise_activity(Server *server, int64_t ns)
{
    int64_t known_ns = atomic_load(&server->active_ns);

    while (known_ns < ns && !atomic_compare_exchange_weak(&server->active_ns, &known_ns, ns)) {
    }
}

void suspend_postpone(Server *server)
{
    if (settings_int(server->settings, SETTING_SUSPEND_AFTER))
        raise_activity(server, clock_mono_ns());
}

/* A client that has not logged in counts only from when it connected. */
static int64_t last_active_ns(const Conn *conn)
{
    if (conn->phase == CONN_STARTUP || conn->phase == CONN_AUTH || !conn->session)
        return conn->far_client.sin6_family ? conn->opened_ns : 0;
    if (conn->phase != CONN_IDLE || conn->is_replication ||
        session_transaction_status(conn->session) != 'I' || session_is_on_duty(conn->session))
        return clock_mono_ns();
    return conn->idle_ns;
}

static void look(uv_timer_t *timer)
{
    Loop *loop = timer->data;
    Server *server = loop->server;
    int64_t after_ms = settings_int(server->settings, SETTING_SUSPEND_AFTER);

    for (const Conn *conn = loop->conns; conn; conn = conn->next)
        raise_activity(server, last_active_ns(conn));
    if (loop != server->loops || atomic_load(&server->stopping) ||
        (clock_mono_ns() - server->active_ns) / MS_NS < after_ms ||
        node_sleep_us_max(server->node) == 0)
        return;
    server_say(server, LOG_LEVEL_LOG, "suspending: the server has been idle for %g s",
               (double)after_ms / 1000);
    server_stop(server);
}

void suspend_watch(Loop *loop)
{
    int64_t after_ms = settings_int(loop->server->settings, SETTING_SUSPEND_AFTER);
    uint64_t look_ms = (uint64_t)MIN(after_ms / LOOKS_COUNT + 1, LOOK_MS_MAX);

    if (after_ms == 0)
        return;
    suspend_postpone(loop->server);
    uv_timer_init(&loop->uv, &loop->idle_look);
    loop->idle_look.data = loop;
    uv_timer_start(&loop->idle_look, look, look_ms, look_ms);
    uv_unref((uv_handle_t *)&loop->idle_look);
}
