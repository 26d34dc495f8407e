// SPDX-License-Identifier: Apache-2.0
//
// The part of a Session that routing owns, and what the rest of the layer calls.
// One thread at a time.
#ifndef DBASPOT_SESSION_ROUTE_ROUTE_INT_H
#define DBASPOT_SESSION_ROUTE_ROUTE_INT_H

#include "session/route/route.h"
#include "sql/ast.h"

/* The choices of dbaspot.consistency. */
typedef enum Consistency { EVENTUAL, READ_COMMITTED, LINEARIZABLE } Consistency;

typedef struct Routing {
    RouteContext context;
    Route verdict;          /* of the request that stopped */
    uint32_t node;          /* of ROUTE_NODE */
    uint32_t resume_at;     /* its next statement */
    Timestamp seen_ts;      /* local reads must not be older */
    uint32_t twins_in_step; /* a bit for each twin session that has the same named statements */
    bool has_advanced;      /* that query ran a statement before it stopped */
    bool has_led;           /* the transaction has run a statement on this node as the leader */
    bool block_lost, wants_leader;
    bool savepoints_lost; /* with the node that ran the latest block */
    uint32_t starts_over; /* of the statement, after changes of leader */
    /* See delegation.h. */
    bool delegates;            /* this node coordinates the transaction */
    uint64_t admitted_version; /* of the definitions, when the last statement was admitted */
    bool has_arrived;          /* the transaction has moved here and is not adopted yet */
    bool is_first;             /* the running statement has found the transaction untouched */
    bool needs_leader;         /* it has reached something that only the leader has */
    StrBuf notices;            /* that are held, since noticed_ns */
    int64_t noticed_ns;
    bool keeps_copied; /* the COPY under way may yet move, with its input */
    bool copy_has_ended;
    StrBuf copied;
    struct RemoteTxn *departed;
    Timestamp shard_ts; /* as seen_ts, for sharded tables */
    _Atomic bool used_sequence;
} Routing;

/* Of a prepared statement. */
typedef struct PreparedTwin {
    uint32_t shared;   /* a bit for each twin session that has it */
    bool is_dormant;   /* imported, and not planned yet */
    uint32_t position; /* of its PREPARE among the statements of its text */
    uint64_t shape;    /* a hash of the result types that the client knows; 0: none */
} PreparedTwin;

/* session_prepared.c. The first parses a dormant statement but does not plan it; NULL, without an
 * error, if there is none. */
struct Prepared *route_find_prepared(Session *session, Str name);
struct Prepared *session_prepared_new(Session *session, Str name, Str text);
/* Raises 0A000: a prepared statement's result is no longer what the client was told. */
Status session_result_changed(Session *session);

/* session_notice.c: after an attempt of a statement. Held notices are sent if it stands. */
void session_settle_notices(Session *session, Status outcome);

Consistency route_consistency(const Session *session);
bool route_has_named_portals(const Session *session);
/* False: the statement of a simple query must not run here now. */
bool route_admit(Session *session, const AstNode *ast, Str text);
/* Raises the pending error of session_lose_block. */
Status route_check_lost(Session *session, const AstNode *ast);

#endif
