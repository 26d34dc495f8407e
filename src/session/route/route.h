// SPDX-License-Identifier: Apache-2.0
//
// Where a cluster node runs a session's statements, and how a session moves between nodes. The
// server describes the node's state before each message. The session decides whether a statement
// can run here, either beforehand or by undoing it. Threads as in session.h.
#ifndef DBASPOT_SESSION_ROUTE_ROUTE_H
#define DBASPOT_SESSION_ROUTE_ROUTE_H

#include "session/session.h"

/* Twin sessions whose prepared statements a session keeps track of. */
#define ROUTE_TWINS_MAX 32u

typedef struct RouteContext {
    bool enabled;             /* false: everything runs here */
    bool is_leader;           /* this node serves the session's writes */
    bool has_lease;           /* no other node can have been elected */
    bool confirmed;           /* a read barrier has passed since the message arrived */
    bool has_leader;          /* some leader is known */
    bool reads_locally;       /* a read-only replica */
    bool is_damaged;          /* its replica is, so it leaves all that it can to the leader */
    bool is_relayed;          /* the client is connected to another node */
    bool is_client_on_leader; /* that node leads */
    bool can_rewind;          /* the server can start the request again, on any node */
    bool may_steer;           /* a transaction may begin on the node that leads its rows */
    bool carries_portals;     /* named portals and the input of a COPY can move */
    uint32_t node;            /* this one */
} RouteContext;

typedef enum Route {
    ROUTE_HERE,
    ROUTE_CONFIRM, /* after a read barrier */
    ROUTE_LEADER,
    ROUTE_NODE, /* that of session_route_node; running it here instead is no error */
} Route;

void session_set_route(Session *session, const RouteContext *context);
/* Before a Parse; before a Bind or the Describe of a statement. */
Route session_route_parse(Session *session, Str text);
Route session_route_bind(Session *session, Str portal, Str statement);
Route session_route_execute(Session *session);
/* Before a message after which the Bind of a portal that has yet to run could not be repeated. */
Route session_route_change(Session *session);
/* After a simple query or an Execute has ended. Other than ROUTE_HERE: it stopped before some
   statement, and continues there when it is started again, here or after a move. */
Route session_take_route(Session *session, bool *has_advanced);
/* Warns if a function or view that is about the client's node is evaluated on another. */
void session_check_placement(Session *session, Placement placement, const char *name);
uint32_t session_route_node(const Session *session);
/* After session_take_route. True: the statement is a COPY that had begun. Its input so far is
   in *data, which the caller frees, and *has_ended tells whether the client has sent it all. */
bool session_take_copied(Session *session, StrBuf *data, bool *has_ended);
/* The result formats of a named portal, as the server encodes them. They go along with the portal.
   ptr NULL: it has never been on a follower. */
void session_keep_formats(Session *session, Str name, Str formats);
Str session_kept_formats(const Session *session, Str name);
/* Whether a statement may turn out to belong elsewhere while it runs. */
bool session_may_be_undone(const Session *session);
/* The rest of the transaction runs on the leader. */
void session_want_leader(Session *session);
/* The leader has adopted the transaction that left, or never will. */
void session_release_departed(Session *session);
/* That query will not be continued. */
void session_abandon_query(Session *session);

/* It has temporary objects, session advisory locks or held cursors, which cannot move. */
bool session_is_bound(const Session *session);
/* Others rely on it while it is idle: it holds an advisory lock, or listens. */
bool session_is_on_duty(const Session *session);
/* Its transaction, if any, can move: it has no portals, and no writes, locks or snapshot that
 * only this node knows of. */
bool session_can_move(const Session *session);
/* Its transaction has branches in shards, so it can move only to the present leader. */
bool session_is_distributed(const Session *session);
/* Its transaction has called other nodes, and this node's sets for at most half of its requests.
 * Relaying those requests here has then cost more round trips than it has saved. */
bool session_is_scattered(const Session *session, uint32_t requests_count);
/* Its transaction block ran on a leader that is gone: the next statement fails with 40001, unless
 * the client knows that the block has failed. */
void session_lose_block(Session *session, bool has_failed);
bool session_has_lost_block(const Session *session);
/* False only if running the text, or the prepared statement, commits nothing. A ROLLBACK
   clears *in_block. */
bool session_text_may_commit(Session *session, Str text, bool *in_block);
bool session_statement_may_commit(Session *session, Str statement, bool *in_block);

typedef struct SavepointStep {
    bool releases;
    const char *tag;
    char name[NAME_BYTES_MAX + 1];
} SavepointStep;

/* SAVEPOINT would succeed now, and so would RELEASE of *savepoint unless that is empty. Nothing
   depends on when they arrive. */
bool session_allows_shortcuts(const Session *session, Str *savepoint);
/* False unless it is a lone SAVEPOINT or RELEASE, and perhaps even then. */
bool session_text_is_savepoint(Session *session, Str text, SavepointStep *out);
bool session_statement_is_savepoint(Session *session, Str statement, SavepointStep *out);

/* True once after session_cancel, for a request that is not being stepped here. */
bool session_take_cancel(Session *session);
/* Its statement_timeout; 0: none. */
int64_t session_statement_timeout_ms(const Session *session);

/* The role that authenticated, under which a twin session is opened. */
Str session_login_name(const Session *session);
/* Encodes settings, roles and prepared statements for the twin of that number; unless `complete`,
 * without what the twin has already. If it `moves`, the transaction goes along and is rolled back
 * here; otherwise the state is what a rollback would leave. */
void session_export(Session *session, uint32_t twin, bool complete, bool moves, StrBuf *out);
/* REQUIRES: no transaction is open. After an error, close the session. */
Status session_import(Ctx *ctx, Session *session, uint32_t twin, Str state);

#endif
