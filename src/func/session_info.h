// SPDX-License-Identifier: Apache-2.0
//
// What functions and system views know of the session that runs them, and the hooks by which they
// reach it. The session's thread, or a worker while the session waits for the query.
#ifndef DBASPOT_FUNC_SESSION_INFO_H
#define DBASPOT_FUNC_SESSION_INFO_H

#include "func/traits.h"
#include "types/datum.h"

typedef struct TypeIoContext TypeIoContext; /* types/io.h: DateStyle, TimeZone, reg* names … */
typedef struct Session Session;             /* session/session.h */
typedef struct SessionInfo SessionInfo;
typedef struct FuncCall FuncCall;
struct BindEnv;
struct Storage;
struct Txn;

/* How a session's client arrived, as the node that accepted it saw. */
typedef struct RequestOrigin {
    Str protocol, tls_identity, region;
    Str claims;     /* of an identity provider's verified token, as a JSON object; else empty */
    bool is_shared; /* it serves clients with different addresses and certificates */
} RequestOrigin;

/* What postgres_version = 18 makes of server_version and server_version_num. */
#define POSTGRES_18_VERSION     "18.6 (dbaspot " DBASPOT_VERSION ")"
#define POSTGRES_18_VERSION_NUM "180006"

struct SessionInfo {
    Str user;         /* current_user */
    Oid role;         /* its oid */
    Str session_user; /* who logged in, or SET SESSION AUTHORIZATION */
    Str database;
    Str schema;      /* current_schema(), empty if none */
    Str search_path; /* comma-separated, as SHOW prints it */
    int32_t backend_pid;
    Oid temp_schema;              /* where its temporary objects lie, 0: none yet */
    int64_t transaction_start_us; /* now(): microseconds since 2000-01-01 UTC */
    int64_t statement_start_us;
    Str client_address; /* empty for a Unix socket */
    uint16_t client_port;
    RequestOrigin origin;
    Oid tenant;                     /* of the role that logged in; 0: none */
    bool is_postgres_18;            /* the setting postgres_version */
    uint64_t generation;            /* changes with the settings and the role; never 0 */
    const TypeIoContext *io;        /* for views that print values; may be NULL */
    _Atomic uint64_t *random_state; /* random()'s; NULL: every call draws entropy, no setseed */
    /* Anything that needs the catalog, the transaction or the settings goes through these; NULL in
       unit tests. Implemented by api/session. */
    const struct SessionHooks *hooks;
    const struct RoutineHooks *routines; /* sql/plan/routine_call.h */
    void *session;
    /* The transaction's connections to foreign servers (foreign/remote.h); NULL outside one. */
    struct RemoteTransactions *remotes;
};

/* What functions reach above their room: sequences, settings, the transaction. Results in `scope`.
 */
typedef struct SessionHooks {
    /* The default of an identity column needs no privilege on its sequence. */
    Status (*sequence_next)(void *session, Ctx *ctx, Oid sequence, bool is_identity, int64_t *out);
    Status (*sequence_current)(void *session, Ctx *ctx, Oid sequence, int64_t *out);
    Status (*sequence_set)(void *session, Ctx *ctx, Oid sequence, int64_t value, bool is_called);
    Status (*last_value)(void *session, Ctx *ctx, int64_t *out);
    uint64_t (*transaction_id)(void *session);
    Status (*setting_get)(void *session, Ctx *ctx, Scope *scope, Str name, bool missing_ok,
                          Str *out, bool *found);
    Status (*setting_set)(void *session, Ctx *ctx, Str name, Str value, bool local);
    /* Up to `max` sessions that keep this one waiting for a lock; returns how many. */
    uint32_t (*blocking_pids)(void *session, int32_t pid, int32_t *out, uint32_t max);
    /* The calling thread begins or ends a long wait (pg_sleep). */
    void (*waits)(void *session, bool begins);
    /* Fails if a connected standby is outside the regions of a tenant, as this transaction has
     * them. */
    Status (*check_standbys)(void *session, Ctx *ctx);
    /* 42501 unless the current role may call the function. */
    Status (*check_call)(void *session, FuncCall *call);
    /* Before a system view is read: warns if this is not the node that the view is about. */
    void (*check_placement)(void *session, Placement placement, const char *name);
    /* One row of cursor_key_func, as in datum_kernel.h. */
    Status (*cursor_key)(void *session, FuncCall *call, const Datum *arg, Datum *out);
    /* How names resolve in the session now, and its node's storage. */
    void (*bind_env)(void *session, struct BindEnv *out);
    struct Storage *(*storage)(void *session);
    /* NULL between transactions. */
    struct Txn *(*txn)(void *session);
} SessionHooks;

#endif
