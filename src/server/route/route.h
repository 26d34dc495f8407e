// SPDX-License-Identifier: Apache-2.0
//
// Client connections on a cluster node. Each message passes a gate that lets it run here, holds it
// until a leader or a read barrier is there, or relays it to another node. A lone server has no
// ConnRoute and calls none of this. The loop's thread, unless stated otherwise.
#ifndef DBASPOT_SERVER_ROUTE_ROUTE_H
#define DBASPOT_SERVER_ROUTE_ROUTE_H

#include "server/conn.h"

/* host.c: the cluster of a server. The first loop's thread. */
Status server_cluster_open(Ctx *ctx, Server *server);
/* On a signal: the server stops when leadership has been handed over. */
void server_cluster_retire(Server *server);
/* After the loops have ended. Returns the failure that stopped the node, if any. */
Status server_cluster_close(Ctx *ctx, Server *server);
struct TlsContext *server_cluster_tls(Server *server);
/* The loop was woken, or is about to close. */
void loop_cluster_woken(Loop *loop);
void loop_cluster_close(Loop *loop);

/* spread.c: for a new client. The first loop's thread. */
bool spread_prefers_first_loop(Server *server);

/* trunk.c: at the end of each turn of the loop. */
void trunks_flush(Loop *loop);
/* Refuses new sessions of other nodes, and holds the loop until they know. */
bool trunks_have_streams(const Loop *loop);
void trunks_stop(Loop *loop);

typedef enum Gate {
    GATE_PASS,  /* handle the next message as a lone server would */
    GATE_AGAIN, /* something was done; ask again */
    GATE_STOP,
} Gate;

/* gate.c */
void route_open(Conn *conn);
void route_close(Conn *conn);
void route_free(Conn *conn);
Gate route_gate(Conn *conn);
/* False: the StartupMessage is held until this node knows the current roles. */
bool route_admit_login(Conn *conn);
/* 57P03 if the role was found in a catalog older than cluster_stale_logins. */
Status route_check_login(Ctx *ctx, const Conn *conn);
/* Before every ReadyForQuery. */
void route_note_ready(Conn *conn, char status);
/* After input was handled. */
void route_settle(Conn *conn);
/* Another node relays its session here. */
bool route_is_twin(const Conn *conn);
/* It does so only for transactions on this node's shards. */
bool route_is_visit(const Conn *conn);
/* It handles no input until something else happens. */
bool route_is_waiting(const Conn *conn);
/* `out` has only the first part of an answer, and another node will soon supply the rest: the
   request has just been relayed whole, or it waits for an errand. */
bool route_awaits_answer(const Conn *conn);
/* A wake in the phase CONN_HELD or CONN_RELAYED: a cancel request. */
void route_woken(Conn *conn);
/* True: the connection ends by itself, soon. */
bool route_shutdown(Conn *conn);
/* True: the start-up and idle timeouts are another node's business. */
bool route_is_timeless(const Conn *conn);
int64_t route_deadline_ns(const Conn *conn);
void route_timeout(Conn *conn);

/* rewind.c */
/* After a simple query or an Execute. True: it stopped early, and is the next message again. */
bool route_rewind(Conn *conn);
/* True if the Bind, or the start of the COPY, is a repetition whose answer the client has already.
 */
bool route_mutes_bind(Conn *conn);
bool route_mutes_copy(Conn *conn);

/* calls.c, on the loop's thread: before it sleeps, and when it has stopped. */
void loop_calls_flush(void);
/* loop_resume_woken must follow. */
void loop_calls_resume(const Loop *loop);
void loop_calls_close(void);

/* errand.c: after every step on the loop. True: the statement waits, in place of going to the
   pool. */
bool route_runs_errand(Conn *conn, SessionStep step);

/* twin.c: takes `sending`. False: conn_sent follows when more may be sent. */
bool twin_send(Conn *conn);
void twin_set_reading(Conn *conn, bool reading);

/* NULL outside a cluster. */
struct ShardService *server_shards(const Server *server);

#endif
