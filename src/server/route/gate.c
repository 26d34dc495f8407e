// SPDX-License-Identifier: Apache-2.0
//
// The gate. A held message stays in the connection's input, and nothing of it has run, so holding
// costs no thread and survives a reopening of the node. Held connections are retried whenever the
// cluster changes. See route.h.
#include "base/memory.h"
#include "os/clock.h"
#include "server/conn_encoding.h"
#include "server/route/route_int.h"

/* Without a quorum, logins go on with the roles that this node has; see route_check_login. */
#define LOGIN_WAIT_NS     (1000 * ROUTE_MS_NS)
#define LED_LOGIN_WAIT_NS (5000 * ROUTE_MS_NS)
/* Backend process ids are unique across nodes, as long as each stays within its range. */
#define PID_RANGES        200
#define PID_RANGE         10000000

void route_open(Conn *conn)
{
    conn->route = mem_alloc_zero(sizeof *conn->route);
}

void route_close(Conn *conn)
{
    route_unhold(conn);
    route_set_leading(conn, false);
    route_set_busy(conn, false);
    relay_close(conn);
    errand_end(conn);
    stream_close(conn->route->twin.stream);
    conn->route->twin.stream = NULL;
    loop_cluster_check_released(conn->loop);
}

void route_free(Conn *conn)
{
    ConnRoute *route = conn->route;

    if (route->origin)
        atomic_fetch_sub(&conn->loop->server->relayed_sockets_count, 1);
    strbuf_free(&route->query);
    strbuf_free(&route->saved);
    strbuf_free(&route->bind);
    strbuf_free(&route->twin.unrun);
    strbuf_free(&route->relay.departure);
    strbuf_free(&route->relay.unanswered);
    mem_free(route);
}

bool route_is_twin(const Conn *conn)
{
    return conn->route && conn->route->origin;
}

bool route_is_visit(const Conn *conn)
{
    return conn->route && conn->route->twin.is_visit;
}

void route_set_leading(Conn *conn, bool is_leading)
{
    if (conn->route->is_leading != is_leading)
        atomic_fetch_add(&route_host(conn)->transactions, is_leading ? 1 : UINT32_MAX);
    conn->route->is_leading = is_leading;
}

void route_set_busy(Conn *conn, bool is_busy)
{
    if (conn->route->is_busy == is_busy || !cluster_store(route_host(conn)->cluster))
        return;
    atomic_fetch_add(&route_host(conn)->busy, is_busy ? 1 : UINT32_MAX);
    conn->route->is_busy = is_busy;
}

// --- holding ------------------------------------------------------------------------------------

void route_set_deadline(Conn *conn, int64_t at_ns)
{
    conn->route->deadline_ns = at_ns;
    if (!conn->is_closing)
        conn_timer_set(conn);
}

/* Answers the next message with the error. */
static void refuse_message(Conn *conn, Ctx *ctx)
{
    Str message = conn->session ? route_peek(conn) : (Str){0};

    conn->route->give_up_ns = 0;
    if (message.len == 0 || (conn->route->origin && message.ptr[0] == RELAY_STATE)) {
        conn_fatal_error(conn, ctx);
    } else {
        conn->in_at += message.len;
        conn->route->covered = 0;
        session_abandon_query(conn->session);
        conn_fail_request(conn, ctx,
                          message.ptr[0] == 'Q' || message.ptr[0] == 'S' || message.ptr[0] == 'F');
    }
    ctx_free(ctx);
}

/* statement_timeout covers the wait too. */
static int64_t patience_ns(const Conn *conn)
{
    int64_t limit_ns =
        conn->session ? session_statement_timeout_ms(conn->session) * ROUTE_MS_NS : 0;

    return limit_ns ? MIN(limit_ns, route_host(conn)->timeout_ns) : route_host(conn)->timeout_ns;
}

static void give_up(Conn *conn)
{
    Ctx ctx;

    if (conn->route->origin && !conn->route->is_leading && !route_is_visit(conn)) {
        twin_say_goodbye(conn);
        return;
    }
    ctx_init(&ctx);
    if (!conn->session) {
        error_raise(&ctx, E_CANNOT_CONNECT_NOW, "the database system is starting up");
        /* packaging/container/dbaspot-container founds a cluster on the second of these texts. */
        if (cluster_own_id(route_host(conn)->cluster))
            error_detail(&ctx, "This node is joining its cluster or reopening its database.");
        else
            error_detail(&ctx, "This node is not a member of a cluster yet.");
    } else if (patience_ns(conn) < route_host(conn)->timeout_ns) {
        error_raise(&ctx, E_QUERY_CANCELED, "canceling statement due to statement timeout");
        error_detail(&ctx, "It was waiting for a leader with a quorum.");
    } else {
        error_raise(&ctx, E_CANNOT_CONNECT_NOW, "this node cannot reach a leader with a quorum");
        error_detail(&ctx, "The statement waited for cluster_timeout and was not run.");
        error_hint(&ctx, "Reads, also of dbaspot.nodes, work without a quorum after SET "
                         "dbaspot.consistency = eventual.");
    }
    refuse_message(conn, &ctx);
}

Gate route_hold(Conn *conn)
{
    ConnRoute *route = conn->route;
    LoopCluster *loop = conn->loop->cluster;
    int64_t now_ns = clock_mono_ns();
    bool has_limit = route->saved.len == 0; /* reopening ends by itself */

    if (has_limit && !route->give_up_ns) {
        route->give_up_ns = now_ns + patience_ns(conn);
        if (conn->session)
            session_take_cancel(conn->session); /* one that came too late for the last statement */
    }
    if (has_limit && now_ns >= route->give_up_ns) {
        give_up(conn);
        return GATE_AGAIN;
    }
    route->held_phase = conn->phase;
    conn->phase = CONN_HELD;
    route->next_held = loop->held;
    route->held_link = &loop->held;
    if (loop->held)
        loop->held->route->held_link = &route->next_held;
    loop->held = conn;
    atomic_store(&loop->has_held, true);
    if (route->changes != atomic_load(&route_host(conn)->changes)) { /* since the gate looked */
        loop->changes = route->changes;
        waker_set(&conn->loop->waker);
    }
    route_set_deadline(conn, route->relay.retry_ns > now_ns ? route->relay.retry_ns
                             : has_limit                    ? route->give_up_ns
                                                            : 0);
    return GATE_STOP;
}

void route_unhold(Conn *conn)
{
    ConnRoute *route = conn->route;

    if (conn->phase != CONN_HELD)
        return;
    *route->held_link = route->next_held;
    if (route->next_held)
        route->next_held->route->held_link = route->held_link;
    conn->phase = route->held_phase;
    route->deadline_ns = 0;
}

void route_retry(Conn *conn)
{
    if (conn->route->saved.len && (!conn->loop->has_node || conn->loop->cluster->is_detaching)) {
        route_unhold(conn);
        conn->route->changes = atomic_load(&route_host(conn)->changes);
        route_hold(conn);
        return;
    }
    route_unhold(conn);
    if (conn->route->saved.len)
        twin_restore(conn);
    conn_continue(conn);
}

static bool is_confirmed(const Conn *conn, size_t bytes)
{
    return conn->route->covered >= bytes &&
           cluster_barrier_passed(route_host(conn)->cluster, conn->route->ticket);
}

static Gate hold_for_barrier(Conn *conn, size_t bytes)
{
    if (conn->route->covered < bytes) {
        conn->route->ticket = cluster_request_barrier(route_host(conn)->cluster);
        conn->route->covered = MAX(conn->in.len - conn->in_at, bytes);
    }
    return route_hold(conn);
}

// --- the gate -----------------------------------------------------------------------------------

static ClusterView look(Conn *conn)
{
    conn->route->changes = atomic_load(&route_host(conn)->changes);
    ClusterView view = cluster_view(route_host(conn)->cluster);

    if (!conn->loop->has_node || conn->loop->cluster->is_detaching)
        view.role = CLUSTER_CHANGING;
    return view;
}

/* A busy follower, or one that has just reopened, needs longer to learn of a new role or database.
   Gossip may call its leader unreachable just then, so only Raft's view counts. */
static int64_t login_patience_ns(const Conn *conn, const ClusterView *view)
{
    bool is_led = view->leader && view->leader != view->self;

    return MIN(is_led ? LED_LOGIN_WAIT_NS : LOGIN_WAIT_NS, route_host(conn)->timeout_ns / 2);
}

bool route_admit_login(Conn *conn)
{
    ConnRoute *route = conn->route;
    ClusterView view = look(conn);
    int64_t waited_ns = conn->opened_ns + login_patience_ns(conn, &view);

    if (conn->loop->stopping) {
        conn_fatal(conn, E_CANNOT_CONNECT_NOW, "the database system is shutting down");
        return false;
    }
    route->has_unconfirmed_login =
        !(view.has_lease && view.role != CLUSTER_FOLLOWING) && !is_confirmed(conn, 1);
    if (view.role == CLUSTER_CHANGING ||
        (route->has_unconfirmed_login && clock_mono_ns() < waited_ns)) {
        if (hold_for_barrier(conn, 1) == GATE_STOP && view.role != CLUSTER_CHANGING)
            route_set_deadline(conn, waited_ns);
        return false;
    }
    route->give_up_ns = 0;
    route->covered = 0;
    conn->pid = (int32_t)((view.self - 1) % PID_RANGES) * PID_RANGE + conn->pid % PID_RANGE;
    return true;
}

Status route_check_login(Ctx *ctx, const Conn *conn)
{
    const ServerCluster *host = route_host(conn);
    int64_t limit_ms = settings_int(conn->config->settings, SETTING_CLUSTER_STALE_LOGINS);

    /* A superuser must be able to inspect and repair the cluster. */
    if (!conn->route->has_unconfirmed_login || conn->identity.superuser || limit_ms < 0)
        return OK;
    if (cluster_has_caught_up(host->cluster) &&
        (host->is_led || clock_mono_ns() - host->led_ns < limit_ms * ROUTE_MS_NS))
        return OK;
    error_raise(ctx, E_CANNOT_CONNECT_NOW, "this node cannot confirm its roles with a quorum");
    error_hint(ctx, "Only superusers can log in here until it can; see cluster_stale_logins.");
    return E_CANNOT_CONNECT_NOW;
}

static Route route_message(Conn *conn, Str message)
{
    WireReader reader = {
        .rest = {message.ptr + MESSAGE_HEADER_BYTES, message.len - MESSAGE_HEADER_BYTES}};
    Route verdict = conn->route->verdict;
    StrBuf decoded = {0};

    conn->route->verdict = ROUTE_HERE;
    if (route_loses_bind(conn, message) && session_route_change(conn->session) == ROUTE_LEADER)
        return ROUTE_LEADER;
    if (message.ptr[0] == 'E' && verdict == ROUTE_HERE)
        return session_route_execute(conn->session);
    if (message.ptr[0] == 'D' && wire_read_byte(&reader) == 'S')
        return session_route_bind(conn->session, STR(""), wire_read_string(&reader));
    if (message.ptr[0] != 'B' && message.ptr[0] != 'P')
        return verdict;
    Str first = wire_read_string(&reader);
    Str second = wire_read_string(&reader);
    if (reader.bad)
        return ROUTE_HERE;
    if (message.ptr[0] == 'B')
        return session_route_bind(conn->session, first, second);
    if (conn_decode_text(conn, &second, &decoded) == OK)
        verdict = session_route_parse(conn->session, second);
    strbuf_free(&decoded);
    return verdict;
}

static Gate pass(Conn *conn, Str message)
{
    ConnRoute *route = conn->route;

    route->covered_before = route->covered;
    route->covered -= MIN(route->covered, message.len);
    route->last_type = message.ptr[0];
    if (route->last_type == 'F') /* it runs as a simple query */
        route->last_type = 'Q';
    if (route->last_type != 'Q')
        route->give_up_ns = 0;
    route_remember(conn, message);
    return GATE_PASS;
}

/* The transaction is counted before the role is read, so a transfer or a rebase cannot miss it. */
static ClusterView enter(Conn *conn)
{
    bool was_leading = conn->route->is_leading, was_busy = conn->route->is_busy;

    route_set_leading(conn, true);
    route_set_busy(conn, true);
    ClusterView view = look(conn);
    if (!was_busy && route_host(conn)->is_draining) {
        route_set_busy(conn, false);
        view.role = CLUSTER_CHANGING;
    }
    if (view.role == CLUSTER_HANDING_OVER)
        view.role = was_leading ? CLUSTER_LEADING : CLUSTER_CHANGING;
    route_set_leading(conn, view.role == CLUSTER_LEADING);
    return view;
}

/* A visit needs no leader, but it does not wait for a node that is not ready to take it. */
static bool turns_twin_away(const Conn *conn, const ClusterView *view, char type)
{
    if (!route_is_visit(conn))
        return view->role != CLUSTER_LEADING && view->leader != view->self;
    return view->role == CLUSTER_CHANGING && (type == RELAY_OPEN || type == RELAY_STATE);
}

static void describe_node(Conn *conn, const ClusterView *view, Str message)
{
    const ConnRoute *route = conn->route;

    session_set_route(conn->session,
                      &(RouteContext){.enabled = true,
                                      .node = view->self,
                                      .is_leader = view->role == CLUSTER_LEADING,
                                      .has_lease = view->has_lease,
                                      .confirmed = is_confirmed(conn, message.len),
                                      .has_leader = view->leader != 0,
                                      .reads_locally = route_host(conn)->reads_locally,
                                      .is_damaged = view->is_damaged && view->leader != 0,
                                      .is_relayed = route->origin != 0,
                                      .is_client_on_leader = route->twin.is_from_leader,
                                      .can_rewind = message.ptr[0] != 'E' || route->bind.len,
                                      .carries_portals = !route_loses_bind(conn, message),
                                      .may_steer = !route->origin && !route->relay.stays_left});
}

static Gate send_to_leader(Conn *conn, const ClusterView *view)
{
    if (conn->route->origin) {
        twin_leave(conn);
        return GATE_AGAIN;
    }
    return view->leader && view->leader != view->self ? relay_depart(conn, view->leader)
                                                      : route_hold(conn);
}

static Gate gate_message(Conn *conn, Str message)
{
    ConnRoute *route = conn->route;
    char type = message.ptr[0];

    if (route->origin && twin_intercept(conn, message))
        return GATE_AGAIN;
    if (conn->session && (conn->skip_to_sync || strchr("SHXdcf", type))) /* these read nothing */
        return pass(conn, message);
    ClusterView view = enter(conn);
    if (route->origin && turns_twin_away(conn, &view, type)) {
        twin_say_goodbye(conn);
        return GATE_AGAIN;
    }
    if (view.role == CLUSTER_CHANGING ||
        (route->origin && !route_is_visit(conn) && view.role != CLUSTER_LEADING)) {
        route->verdict = ROUTE_HERE;
        return route_hold(conn);
    }
    if (route->origin && twin_receive(conn, message))
        return GATE_AGAIN;
    describe_node(conn, &view, message);
    Route verdict = route_message(conn, message);
    if (verdict == ROUTE_CONFIRM && !is_confirmed(conn, message.len))
        return hold_for_barrier(conn, message.len);
    if (verdict == ROUTE_LEADER && view.role != CLUSTER_LEADING)
        return send_to_leader(conn, &view);
    if (verdict == ROUTE_NODE)
        return relay_visit(conn, session_route_node(conn->session), view.role == CLUSTER_LEADING);
    return verdict == ROUTE_HERE ? pass(conn, message) : GATE_AGAIN;
}

Gate route_gate(Conn *conn)
{
    if (conn->route->twin.has_left) { /* the client's node closes the stream */
        conn->in_at = conn->in.len;
        return GATE_STOP;
    }
    if (conn->phase == CONN_RELAYED)
        return relay_forward(conn);
    if (conn->phase == CONN_AUTH && look(conn).role == CLUSTER_CHANGING)
        return route_hold(conn);
    if (conn->is_replication)
        route_set_busy(conn, true);
    if (conn->is_replication ||
        (conn->phase != CONN_IDLE && !(conn->phase == CONN_STARTUP && conn->route->origin)))
        return GATE_PASS;
    Str message = route_peek(conn);
    return message.len ? gate_message(conn, message) : GATE_STOP;
}

void route_note_ready(Conn *conn, char status)
{
    conn->route->last_type = 0;
    conn->route->give_up_ns = 0;
    if (status != 'T')
        route_forget_bind(conn);
    relay_note_ready(conn, status);
    if (conn->route->origin)
        twin_send_state(conn);
}

// --- events -------------------------------------------------------------------------------------

void route_settle(Conn *conn)
{
    if (conn->loop->cluster->is_detaching || (conn->route->origin && conn->loop->stopping))
        twin_release(conn);
    relay_settle(conn);
}

bool route_is_waiting(const Conn *conn)
{
    const Relay *relay = &conn->route->relay;

    return conn->phase == CONN_HELD ||
           (conn->phase == CONN_RELAYED &&
            ((relay->awaited && !relay->is_copying) || relay->is_leaving ||
             stream_unsent_bytes(relay->stream) > RELAY_BYTES_MAX));
}

bool route_awaits_answer(const Conn *conn)
{
    const Relay *relay = &conn->route->relay;

    if (conn->has_answer || conn->wants_close)
        return false;
    if (conn->phase == CONN_WAIT)
        return conn->route->errand.until_ns != 0;
    return conn->phase == CONN_RELAYED && relay->awaited == 'S' && relay->departure.len &&
           !relay->is_answered;
}

void route_woken(Conn *conn)
{
    Ctx ctx;

    if (!conn->session || !session_take_cancel(conn->session))
        return;
    if (conn->phase == CONN_RELAYED) {
        cluster_cancel(route_host(conn)->cluster, conn->route->relay.stream->node, conn->pid,
                       conn->secret);
    } else if (!conn->route->origin || conn->route->is_leading || route_is_visit(conn)) {
        ctx_init(&ctx);
        error_raise(&ctx, E_QUERY_CANCELED, "canceling statement due to user request");
        route_unhold(conn);
        refuse_message(conn, &ctx);
        conn_continue(conn);
    }
}

bool route_shutdown(Conn *conn)
{
    if (conn->route->origin) {
        twin_release(conn);
        conn_flush(conn);
        return true;
    }
    if (conn->phase != CONN_RELAYED || !conn->route->relay.awaited)
        return false;
    conn->shutdown_ns = clock_mono_ns() + RELEASE_NS; /* the client should learn the outcome */
    conn_timer_set(conn);
    return true;
}

bool route_is_timeless(const Conn *conn)
{
    return conn->route->origin &&
           (!conn->session ||
            (conn->phase == CONN_IDLE && session_transaction_status(conn->session) == 'I' &&
             !session_is_bound(conn->session)));
}

int64_t route_deadline_ns(const Conn *conn)
{
    const ConnRoute *route = conn->route;

    int64_t at_ns = MIN(route->deadline_ns ? route->deadline_ns : INT64_MAX,
                        route->twin.poll_ns ? route->twin.poll_ns : INT64_MAX);

    return errand_has_deadline(&route->errand) ? MIN(at_ns, route->errand.until_ns) : at_ns;
}

void route_timeout(Conn *conn)
{
    if (errand_has_deadline(&conn->route->errand) &&
        route_deadline_ns(conn) == conn->route->errand.until_ns) {
        errand_resume(conn, (Str){0});
        return;
    }
    if (route_deadline_ns(conn) != conn->route->deadline_ns) {
        twin_poll(conn);
        return;
    }
    conn->route->deadline_ns = 0;
    if (conn->phase == CONN_RELAYED)
        relay_timeout(conn);
    else if (conn->phase != CONN_HELD) /* it did not let go in time */
        conn_lose(conn);
    route_retry(conn);
}
