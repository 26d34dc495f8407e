// SPDX-License-Identifier: Apache-2.0
//
// Nested statements: how server-side code runs SQL in its session. They use the caller's
// transaction, wait for locks in place and never ask the calling statement to restart. Errors go to
// the session's Ctx. The session's thread, which may block.
#ifndef DBASPOT_SESSION_NESTED_NESTED_H
#define DBASPOT_SESSION_NESTED_NESTED_H

#include "exec/result_store.h"
#include "session/session.h"
#include "session/session_txn.h"
#include "sql/bind/routine/routine.h"
#include "txn/frame.h"

/* One running routine. Lives on its caller's stack. */
typedef struct NestedFrame {
    struct NestedFrame *outer;
    bool read_only; /* not VOLATILE: it reads at the calling statement's snapshot */
    bool may_commit;
    Oid invoker; /* the role that has called a SECURITY DEFINER routine; else 0 */
    const TriggerFiring *trigger;
    const struct EventFiring *event; /* catalog/routine/event_trigger.h */
    /* Appends the frame's line of the error context; may be NULL. */
    void (*describe)(const void *arg, StrBuf *out);
    const void *describe_arg;
    const struct NestedQuery *running;
    Variables *utility_variables;
    TxnFrame txn;
    bool inherits;
    Snapshot inherited;
    bool has_own_cursors; /* see Cursor.opener */
} NestedFrame;

/* The caller sets read_only, may_commit and trigger. 54001 if the stack is too deep. */
Status nested_enter(Session *session, NestedFrame *frame);
void nested_leave(Session *session);
/* The innermost frame, and the innermost statement that runs routines; NULL if there is none. */
const NestedFrame *nested_frame(const Session *session);
const ActiveStatement *nested_active_statement(const Session *session);
/* After STATUS_LOCK_WAIT: waits until the lock is granted. */
Status nested_wait_for_lock(Session *session, Ctx *ctx);
/* The table's triggers fire as with session_replication_role = replica; 0 ends that. */
void nested_act_as_replica(Session *session, Oid table);
/* Between these two, a statement outside routines is a subscription's change of one row. It may set
   identity columns, and fires no statement triggers. Deferrable keys wait for the commit. */
Status nested_begin_change(Session *session);
void nested_end_change(Session *session);
/* Whether a deferred trigger waits for the commit. */
bool nested_has_deferred_triggers(const Session *session);
/* The call stack, innermost first. */
void nested_context(const Session *session, StrBuf *out);
/* Valid until the next nested statement. */
const Catalog *nested_catalog(const Session *session);
Status nested_bind_type(Session *session, Scope *scope, const AstTypeName *name, DeclaredType *out);
/* Sets the collation of a type. */
Status nested_bind_collation(Session *session, Scope *scope, const AstName *name,
                             DeclaredType *type);
const char *nested_type_name(Session *session, Scope *scope, SqlType type);
/* An assignment cast or, failing that, conversion through text; checks domain constraints. */
Status nested_cast(Session *session, Scope *scope, DeclaredType type, Datum *value);
Status nested_notice(Session *session, NoticeLevel level, const Error *notice);
bool nested_setting_is_on(const Session *session, SettingId id);

/* A parsed statement and its cached plan. It must not move after nested_query_init. */
typedef struct NestedQuery {
    Str text;
    const AstNode *ast;
    struct NestedPlan *plan;
    /* Names a statement of a PL/pgSQL routine on all nodes; see literals.h. 0: it is none. */
    uint64_t identity;
    Oid integer_type; /* of its value, if nested_integer applies; else 0 */
    /* May be set if it runs once, and its variables are these values as $1 and so on. */
    const Datum *arguments;
    uint32_t arguments_count;
} NestedQuery;

/* The plan is released when `scope` ends. */
void nested_query_init(NestedQuery *query, Scope *scope, Str text, const AstNode *ast);

/* The domain of the first column of a query that has just run, with the domain's collation. */
DeclaredType nested_result_type(Session *session, const NestedQuery *query);

typedef enum NestedKeep {
    KEEP_NONE,
    KEEP_FIRST,        /* a query stops after its first row */
    KEEP_ONLY,         /* the first row; a query stops after its second */
    KEEP_FIRST_OF_ALL, /* the first row; a query runs to its end */
    KEEP_ALL,
} NestedKeep;

/* When the rows of a KEEP_ALL result are computed. */
typedef enum NestedPace {
    PACE_AT_ONCE,
    PACE_AT_ONCE_OR_NOT, /* a query that would rather run on demand does not run: no `rows` */
    PACE_ON_DEMAND,      /* within the transaction */
    PACE_ON_DEMAND_HELD, /* COMMIT and ROLLBACK compute the rest */
} NestedPace;

typedef struct NestedResult {
    Scope *scope;                 /* in: holds the result */
    NestedKeep keep;              /* in */
    NestedPace pace;              /* in; on demand, the AST must live as long as `scope` */
    bool may_stop;                /* in: a loop may end before it has read all rows */
    const struct ExecSink *sink;  /* in: if set, it gets a planned statement's rows instead */
    bool may_commit;              /* in: CALL and DO inherit the frame's transaction control */
    uint64_t count;               /* rows returned or modified */
    const RowShape *shape;        /* NULL: the statement returns no rows */
    Datum *first;                 /* NULL: no row, or KEEP_ALL */
    ResultStore *rows;            /* KEEP_ALL */
    struct OpenQuery *query;      /* adds to them; NULL: they are complete */
    const RoutineCall *procedure; /* of CALL */
    CursorKeys cursor_keys;
} NestedResult;

Status nested_run(Session *session, NestedQuery *query, Variables *variables, NestedResult *result);

typedef struct NestedAssignment {
    uint32_t slot;
    Str field;                 /* empty: the whole variable */
    struct CellTarget *target; /* exec/eval/cell_change.h; NULL: the value is not assigned */
} NestedAssignment;

/* The value of a query of one column and at most one row. It may share the bytes of a variable or
 * of the plan. An array or string that gets the value may be changed in its cell instead. */
Status nested_assigned_value(Session *session, Scope *scope, NestedQuery *query,
                             Variables *variables, NestedAssignment assignment, Datum *out);

static inline Status nested_value(Session *session, Scope *scope, NestedQuery *query,
                                  Variables *variables, Datum *out)
{
    return nested_assigned_value(session, scope, query, variables, (NestedAssignment){0}, out);
}

/* Computes rows until result->count is above `at`, or there are no more. */
Status nested_reach_row(const Session *session, NestedResult *result, uint64_t at);
/* Row `at` of a KEEP_ALL result, valid until the next call. */
Status nested_row(Ctx *ctx, Scope *scope, const NestedResult *result, uint64_t at, Datum **out);
/* The variables that the last run read; NULL for a utility statement. */
const VariableRefs *nested_query_refs(const NestedQuery *query);

typedef struct NestedCursor {
    Str name; /* absent: a name is chosen */
    bool scroll;
    bool pinned; /* it outlasts the transaction; the caller closes it */
} NestedCursor;

/* The cursor is the session's: the client can fetch from it too. */
Status nested_cursor_open(Session *session, NestedQuery *query, Variables *variables,
                          NestedCursor *cursor);

/* A subtransaction. */
void nested_savepoint(Session *session, Savepoint *savepoint);
void nested_release(Session *session, Savepoint *savepoint, bool roll_back);
/* Ends the transaction and starts the next; 2D000 where that is not allowed. */
Status nested_end_transaction(Session *session, bool commit, bool chain);
/* A shortcut for nested_value that may return INTEGER_UNDECIDED. `values` is the first variable.
 * REQUIRES: query->integer_type. */
int64_t nested_integer(const Session *session, const NestedQuery *query, const Datum *values);

#endif
