// SPDX-License-Identifier: Apache-2.0
//
// The prepared statements, portals and cursors that a session holds between requests. Included
// through session_int.h; the session's thread owns them.
#ifndef DBASPOT_SESSION_PORTAL_TYPES_H
#define DBASPOT_SESSION_PORTAL_TYPES_H

#include "exec/result_store.h"
#include "session/nested/state.h"
#include "session/route/route_int.h"
#include "session/session_txn.h"
#include "sql/sql.h"
#include "txn/rows/row_lock.h"
#include "types/io.h"

/* The epoch of a plan that must be made again before its next use. */
#define PLAN_EPOCH_NONE UINT64_MAX

/* The transaction that has a cached plan's table locks, and since which txn_releases. */
typedef struct LockStamp {
    uint64_t txn, releases;
} LockStamp;

/* A statement known by a name (the unnamed one: empty). */
typedef struct Prepared {
    uint32_t refs; /* its name, portals, what runs */
    Scope *scope;  /* all of it, but for the plan's own scope */
    Str name;
    Str text;                      /* the whole text: AST locations point into it */
    const AstStatement *statement; /* NULL: an empty query */
    SqlType *params;
    AstList declared;   /* PREPARE's AstTypeNames */
    const Oid *domains; /* by declared type, once bound; 0: it is no domain */
    uint32_t params_count;
    PlannedStatement plan;    /* plan.scope NULL: not planned (yet), or a utility */
    struct PointQuery *point; /* the plan made ready, if it looks a row up by its key */
    bool point_known;         /* it has been looked whether it does */
    LockStamp locks;
    uint32_t replans_count;
    uint64_t plan_epoch; /* the session's when the plan was made */
    bool from_sql;       /* PREPARE: EXECUTE finds it */
    int64_t made_us;
    TypeIoContext io;   /* as when its plan was made; custom plans and twins read literals alike */
    uint64_t text_hash; /* of the statement, 0: not needed yet */
    uint32_t custom_misses; /* runs since a custom plan last paid */
    PreparedTwin twin;
    NestedQuery *call; /* of CALL and DO, once run */
} Prepared;

/* The text of its statement, without its neighbours. */
static inline Str session_prepared_text(const Prepared *prepared)
{
    return str_make(prepared->text.ptr + prepared->statement->start, prepared->statement->length);
}

/* session_bind_env and session_plan with the statement's parameters and their domains. */
void session_bind_env_for(Session *session, BindEnv *env, const Prepared *prepared);
Status session_plan_prepared(Session *session, const Prepared *prepared, SqlType **params,
                             uint32_t *params_count, PlannedStatement *out);

/* What DECLARE makes of a portal. */
typedef struct Cursor {
    Str statement; /* the DECLARE's text */
    bool hold, binary;
    bool scroll;
    bool kept; /* of a transaction that has committed: lives as long as the session */
    int64_t created_us;
    TxnMoment opened;
    /* Of the running routine that has opened it, if its statement may yet move; else NULL. */
    const NestedFrame *opener;
} Cursor;

typedef struct Portal {
    Scope *scope;
    Str name;
    Prepared *prepared; /* a reference */
    Datum *params;
    uint32_t params_count;
    ResultStore *rows; /* NULL until a row limit was given */
    uint64_t row_at; /* how many have been fetched; of a cursor: where it stands, 1 the first row */
    bool complete;   /* all rows are in the store, or `query` adds the rest */
    bool done;       /* run to its end */
    bool fetching;   /* a FETCH or MOVE is computing its rows */
    Cursor *cursor;  /* NULL: Bind's */
    struct OpenQuery *query; /* may be NULL */
    StrBuf *packed; /* its rows, if it can go along to the leader (route/cursors.h); else NULL */
    Str formats;    /* see session_keep_formats */
    /* The innermost when its query began. A rollback to it closes a cursor or an open query. */
    const Savepoint *savepoint;
} Portal;

#endif
