// SPDX-License-Identifier: Apache-2.0
//
// A query: statements that run as one transaction on a backend, with their encoded result. The
// owner fills in the first part, starts it, and hears of it through events, always from a task
// (HTTP-1). Closing its scope stops it. The loop's thread.
#ifndef DBASPOT_HTTP_QUERY_QUERY_H
#define DBASPOT_HTTP_QUERY_QUERY_H

#include "base/array.h"
#include "http/auth/token.h"
#include "http/query/encoder.h"

typedef struct Backend Backend;
typedef struct Query Query;

typedef struct HttpPeer {
    InnerOrigin origin;
    char host[ADDRESS_BYTES_MAX];
    bool has_certificate;
    char certificate_name[NAME_BYTES_MAX + 1];
} HttpPeer;

/* Who asks, and for what kind of session. */
typedef struct Access {
    const HttpPeer *peer;
    Str token;          /* empty for a login, which sets it */
    Str user, password; /* of a login */
    Str database;       /* empty: the token's */
    Str consistency;    /* empty: the role's default */
    bool is_read_only;
    bool is_shared; /* a topic's: any session of a topic with the same `user` will do */
} Access;

typedef struct QueryStatement {
    Str sql;
    Str params; /* as in a Bind message: the length and text of each */
    uint32_t params_count;
    /* The same with arrays as JSON instead of SQL arrays; empty if there are none. The type of each
       parameter decides between the two. */
    Str json_params;
    uint32_t texts_count; /* the first ones are text, unless their type is an array */
} QueryStatement;

typedef struct QueryEvents {
    /* Optional: adds the statements once there is a session. */
    Status (*prepare)(Ctx *ctx, Query *query, Session *session);
    /* Optional. While true, no results are read; call query_resume when it may have changed. */
    bool (*is_blocked)(Query *query);
    /* The encoder may have more output. Only `done` may close the scope. */
    void (*progress)(Query *query);
    void (*done)(Query *query);
} QueryEvents;

struct Query {
    Scope *scope;
    HttpLoop *loop;
    const QueryEvents *events;
    Access access;
    ARRAY(QueryStatement) statements; /* none: it only authenticates */
    bool is_script;                   /* one text with any number of statements */
    bool keeps_backend;               /* the owner takes `backend` over in `done` */
    bool listens;                     /* it goes on after its statement, for notifications */
    Backend *backend;                 /* may be given; else from the pool */
    Encoder encoder;

    const Failure *failure;
    TokenLease lease;
    int64_t sent_ns;
    uint32_t sent_count;       /* of the statements */
    const char *prepared_name; /* of the last one that was parsed */
    Str param_types;           /* its ParameterDescription; empty: none has come */
    enum { TYPES_NOT_ASKED, TYPES_AWAITED, TYPES_ARRIVING, TYPES_KNOWN } types_state;
    HttpTask task;
    TAILQ_ENTRY(Query) link;
    TAILQ_ENTRY(Query) keys_link;
    uint64_t awaited_fetch; /* of the provider's keys; 0: it is not waiting for one */
    bool has_awaited_keys;
    int64_t slot_ends; /* at this tick; 0: it has none */
    bool is_waiting, is_sent, is_ready, is_cancelled, is_done;
};

void query_init(Query *query, Scope *scope, HttpLoop *loop, const QueryEvents *events);
void query_add(Query *query, Str sql);
void query_start(Query *query);
void query_resume(Query *query);
/* `done` follows, with 57014 unless it was too late. */
void query_cancel(Query *query);
/* Fails it without waiting for the session. */
void query_abort(Query *query, Status status, const char *message);
/* Resumes the queries for which the provider's keys have been fetched. */
void query_resume_awaiting_keys(HttpLoop *loop);

#endif
