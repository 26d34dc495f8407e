// SPDX-License-Identifier: Apache-2.0
//
// What the files of this room share: the session and its request. session.c holds the state
// machine, session_run.c runs one statement; the README has the others. One thread at a time.
#ifndef DBASPOT_API_SESSION_INT_H
#define DBASPOT_API_SESSION_INT_H

#include "catalog/fill_time.h"
#include "commands/ddl.h"
#include "exec/internal.h"
#include "session/feature/registry.h"
#include "session/functions/functions.h"
#include "session/monitor/session_usage.h"
#include "session/nested/state.h"
#include "session/node_state.h"
#include "session/portal_types.h"
#include "session/route/route_int.h"
#include "session/security/tenancy.h"
#include "session/session_handle.h"
#include "session/session_locks.h"
#include "session/session_report.h"
#include "session/session_role.h"
#include "session/session_txn.h"
#include "sql/parse/parse.h"
#include "sql/sql.h"
#include "sql/statement.h"
#include "sql/stored/parse_cache.h"

typedef enum Block {
    BLOCK_NONE,     /* each statement commits by itself */
    BLOCK_IMPLICIT, /* several statements of one request */
    BLOCK_EXPLICIT, /* BEGIN */
    BLOCK_FAILED,   /* only ROLLBACK gets out */
} Block;

typedef enum RunPhase {
    RUN_PREPARE, /* bind, plan */
    RUN_EXECUTE,
    RUN_COPY, /* COPY FROM STDIN is between pieces */
    RUN_FINISH,
} RunPhase;

typedef enum RunAnswer { RUN_OK, RUN_FAILED, RUN_POOL, RUN_WAIT, RUN_COPY_IN } RunAnswer;

/* The statement that is being run. */
typedef struct Run {
    Scope *scope;
    RunPhase phase;
    Str text;
    const AstNode *ast;
    Prepared *prepared; /* whose plan is run; NULL: `plan` */
    Prepared *held;     /* a reference to what `ast` and `text` belong to; may be NULL */
    PlannedStatement plan;
    bool has_plan;
    const Datum *params;
    uint32_t params_count;
    Portal *portal;   /* row limits; NULL: none */
    Portal *declared; /* the cursor that is being made; the run's until it stands */
    uint64_t rows_max;
    uint64_t rows;
    bool columns_sent, rows_sent;
    bool is_done;       /* but for its commit */
    bool is_alone;      /* it is done, and is all that its transaction does */
    bool has_committed; /* see DdlEnv */
    bool want_columns;  /* the simple protocol describes rows by itself */
    struct CopyIn *copy_in;
    struct Lifecycle *copy_steps; /* of copy_in, which spans several steps of the request */
    bool suspended;               /* the row limit was reached */
    bool only_opens;              /* see session_start_open */
    char tag[96];                 /* empty: the command's own */
} Run;

typedef enum RequestKind {
    REQUEST_NONE,
    REQUEST_QUERY,
    REQUEST_PARSE,
    REQUEST_BIND,
    REQUEST_EXECUTE,
    REQUEST_SYNC,
    REQUEST_PREPARED, /* of the C API */
} RequestKind;

typedef struct Request {
    RequestKind kind;
    Scope *scope;
    bool parsed, running, on_loop;
    Str text;
    struct SharedText *shared_text; /* a copy of `text` for the statements that it prepares */
    AstList statements;
    uint32_t at;
    bool committing;       /* the transaction has been committed, the log is awaited */
    bool has_begun_commit; /* its next attempt must finish it, or else abort the transaction */
    bool fails_on_pool;    /* its error is raised, but the rollback waits for other nodes */
    bool lost;             /* the transaction is to be run again */
    Str name;              /* statement or portal */
    Oid *types;
    uint32_t types_count;
    uint64_t rows_max;
    bool only_opens;
    Prepared *prepared; /* REQUEST_PREPARED: the caller's */
    const Datum *params;
    Run run; /* the last member: all zero unless `running`, so that it is cleared once only */
} Request;

struct Session {
    Node *node;
    Scope *scope;
    Ctx ctx;
    SessionOptions options;
    SessionInfo info;
    _Atomic uint64_t random_state; /* random()'s */
    uint64_t random_settled;       /* what it was before the statement's attempt */
    Settings *settings;
    const Settings *settings_seen; /* the node's, at the login or the last reload that it took */
    Settings *settings_initial;    /* what RESET goes back to; NULL: the node's */
    Settings *settings_before;     /* what ROLLBACK goes back to */
    Settings *settings_after;      /* what COMMIT leaves: with SET, without SET LOCAL */
    TypeIoContext io;
    const Encoding *encoding;
    SettingReports reports;
    Oid database, role; /* whose privileges statements have */
    Oid session_role;   /* SET SESSION AUTHORIZATION's */
    Oid login_role;     /* who has proved to be who */
    char user[NAME_BYTES_MAX + 1], session_user[NAME_BYTES_MAX + 1]; /* info's */
    RoleState role_state;
    Oid *search_path;
    uint32_t search_path_count;
    uint64_t search_path_version;
    char schema_name[NAME_BYTES_MAX]; /* info.schema */
    bool search_path_stale;           /* or the role: names may mean other things */
    uint32_t plan_generation;
    uint64_t prepared_cypher; /* a hash of what cypher(NULL, NULL) means in that generation */
    bool plans_past;          /* PlannerSettings.reads_past, as of plan_epoch */
    bool lacks_past;          /* the transaction could not begin at its read_timestamp */
    bool imports_snapshot;    /* its txn_past comes from SET TRANSACTION SNAPSHOT */
    uint64_t plan_epoch;      /* identifies the role, search path and planner settings */
    Str system_user;          /* empty: the client was trusted */
    Activity *activity;
    ExecProgress progress;
    AdvisoryLocks *advisory; /* those that outlast a transaction */
    Block block;
    Txn *txn;
    Txn *reader; /* for point reads outside transaction blocks; NULL until needed */
    Scope *txn_scope;
    TempCatalog *temp;
    Catalog *catalog; /* of the transaction, or of the request when there is none */
    Savepoint *savepoints;
    struct DeferredKeys *deferred; /* of the transaction */
    struct KeptOverlays *overlays; /* likewise */
    struct RemoteTransactions
        *remotes; /* info.remotes within a transaction; NULL before the first */
    struct InternalPlans *internal_plans;
    bool plans_referential; /* one of them is being made */
    Isolation isolation;
    bool read_uncommitted; /* READ COMMITTED was requested under that name */
    bool read_only, deferrable;
    struct SessionAudit *audit; /* NULL: the node has no audit log */
    StrMap *prepared, *portals;
    Portal *unopened;     /* see session_unopened_portal; may be NULL */
    StatementTally tally; /* statement_stats.h */
    SessionUsage usage;
    struct SpotReader *spot;
    Request request;
    StrBuf failed;           /* the text of the request that has failed last */
    U64Map *sequence_values; /* currval: oid -> int64_t* */
    Oid last_sequence;
    ARRAY(struct EarlierValue) earlier_values; /* what the statement has replaced in those two */
    Oid earlier_sequence;
    Mutex sequence_mutex; /* guards the four above: nextval may run on workers */
    Timestamp shown_ts;   /* txn_shown_ts of its transactions that ended without a sync */
    DurableWaiter durable;
    bool leads_flushes;
    _Atomic int durable_state;      /* 0 waiting, 1 durable, 2 failed, 3 unknown */
    struct CommitTail *commit_tail; /* may be NULL */
    _Atomic uint32_t durable_wakes; /* on their way: the session must not go before they are done */
    _Atomic bool cancel;
    _Atomic(CancelReason) cancel_reason;
    _Atomic int64_t statement_deadline_ns, transaction_deadline_ns; /* INT64_MAX: none */
    _Atomic int64_t lock_deadline_ns; /* INT64_MAX: none, or no wait */
    /* For log_lock_waits: when the wait began, and when it is reported. 0: there is none. */
    _Atomic int64_t lock_began_ns, lock_report_ns;
    struct Watchdog *watchdog; /* NULL until options.keeps_time needs it */
    bool waits_for_lock;
    struct Replay *replay;          /* session_replay.h */
    uint32_t careful, careful_left; /* session_concurrency.h: transactions that lock as they go */
    int64_t now_ns, now_us;         /* for the next statement; 0: ask the clocks. us: since 2000 */
    bool has_start; /* io.now_us is the start of the transaction that is about to begin */
    int64_t run_started_ns, slow_ns; /* who takes longer leaves his plan */
    StrBuf slow_plan;
    const HypotheticalIndexes *hypothetical; /* for the next call of session_plan alone */
    ParseCache parsed;
    Routing routing;
    Tenancy tenancy;
    NestedState nested;
    bool takes_commands, is_streaming; /* see feature.h */
    void **features;                   /* their states, by slot; NULL until one has any */
    struct NotifyState *notify;        /* NULL until LISTEN or NOTIFY */
};

/* Without a full barrier, which each statement would pay for several times. */
static inline void session_set_deadline(_Atomic int64_t *deadline, int64_t ns)
{
    atomic_store_explicit(deadline, ns, memory_order_release);
}

/* The snapshot that the next statement will read at; 0 if it takes a new one. */
static inline Timestamp session_snapshot_time(const Session *session)
{
    const NestedFrame *frame = session->nested.frame;

    if (frame && frame->inherits)
        return snapshot_time(&frame->inherited);
    return session->txn ? txn_fixed_ts(session->txn) : 0;
}

/* session.c: statement_timeout for preparing a statement outside a request. The second also puts
   the reason into the error of a cancelled statement. */
void session_begin_preparing(Session *session);
void session_end_preparing(Session *session);

/* session_txn.c */
/* Its client may know of a commit that is not durable yet (TXN-12). */
bool session_is_ahead_of_log(const Session *session);
/* Commits; *waits says that durable_state must be awaited before anything is acknowledged. */
Status session_txn_commit(Session *session, bool *waits);
/* API-1. STEP_DONE once the commit, if there is one, is durable and known. A failed log is an
 * error. */
SessionStep session_await_commit(Session *session);
/* Continues the transaction that has moved here. */
Status session_txn_adopt(Session *session);
/* After a failed statement: an explicit block is marked failed, everything else rolled back. */
void session_txn_fail(Session *session);
RunAnswer session_transaction_statement(Session *session, const AstTransaction *statement);

/* session_plan.c */
/* Binds and optimises; `out` has a scope of its own. */
Status session_plan(Session *session, const AstNode *ast, Str text, SqlType **params,
                    uint32_t *params_count, PlannedStatement *out);
/* The same for a statement that COPY makes up. The one row of its INSERT stands for any number. */
Status session_plan_for_copy(Session *session, const AstNode *ast, Str text, PlannedStatement *out);
void session_plan_free(PlannedStatement *plan);
/* After SET: plans that were made for another search path or role are made anew. */
void session_check_names(Session *session);

/* session_run.c */
RunAnswer session_run(Session *session, Run *run, bool on_pool);
/* The same on a thread that may block, where it waits for locks. */
Status session_run_to_end(Session *session, Run *run);
void session_run_free(Run *run);
RunAnswer session_answer(Session *session, Status status);
/* 25P02 if the statement may not run in a failed transaction. */
Status session_check_failed(Session *session, const AstNode *ast);

/* session_utility.c: statements that need no plan. */
RunAnswer session_utility(Session *session, Run *run, bool on_pool);
void session_apply_settings(Session *session);
/* Checks the values that need more than the table's checks. */
Status session_check_setting(Session *session, SettingId id, Str value);
void session_reset_settings(Session *session); /* RESET ALL */

Status session_set_modes(Session *session, const AstSet *ast);
/* ROLLBACK TO and RELEASE of a savepoint. */
void session_settings_rollback(Session *session, Savepoint *savepoint);
void session_settings_release(Session *session, Savepoint *savepoint);

/* session_prepared.c */
Prepared *session_prepared_find(Session *session, Str name);
Portal *session_portal_find(Session *session, Str name);
/* Outside a transaction, sets io.now_us unless has_start. */
void session_read_clock(Session *session);
Status session_prepared_add(Session *session, Prepared *prepared);
Status session_prepare_text(Session *session, Str name, Str text, const Oid *types, uint32_t count);
Prepared *session_prepared_ref(Prepared *prepared);
void session_portal_free(Portal *portal);
/* They end with their transaction, but for kept cursors; `all`: these too. */
void session_close_portals(Session *session, bool all);
Portal *session_portal_new(Session *session, Str name, Prepared *prepared);
/* The statement inside the PREPARE or DECLARE that is run, as a prepared one of its own. */
Status session_prepare_inner(Session *session, const Run *run, Str name, const SqlType *params,
                             uint32_t params_count, Prepared **out);
Status session_execute_statement(Session *session, Run *run);
Status session_prepare_statement(Session *session, Run *run);

/* session_copy.c */
RunAnswer session_copy(Session *session, Run *run);
RunAnswer session_copy_continue(Session *session, Run *run);
void session_copy_free(Run *run);
/* session_hooks.c */
extern const SessionHooks session_hooks;
/* After an attempt of a statement. If it will run again, currval, lastval, random() and the numbers
 * of unnamed cursors go back. */
void session_settle_attempt(Session *session, Status outcome);

#endif
