// SPDX-License-Identifier: Apache-2.0
//
// Data definition: runs one DDL statement inside the caller's transaction (catalog rows, backfills,
// locks), so that a rollback takes all of it back. A table lock that must be waited for comes back
// as STATUS_LOCK_WAIT: the caller undoes the statement and runs it again. The thread may take long.
#ifndef DBASPOT_EXEC_DDL_DDL_H
#define DBASPOT_EXEC_DDL_DDL_H

#include "exec/exec.h"
#include "sql/sql.h"

/* The statements of an extension, and how they run. */
typedef struct DdlScript {
    Str text, search_path;
    Oid role;
} DdlScript;

/* What commands need from their session, which is exec.session->session. */
typedef struct DdlHooks {
    /* Calls `fn` with `role` as the current role. It cannot change roles, and settings that it
     * changes are restored. */
    Status (*run_as)(void *session, Oid role, Status (*fn)(void *arg), void *arg);
    /* Waits briefly for other sessions to leave the database, else 55006. `force` terminates them.
     */
    Status (*vacate_database)(void *session, const Object *database, bool force);
    /* Whether a deferred trigger of the table has still to fire. */
    bool (*has_pending_triggers)(void *session, Oid table);
    /* Runs the statements inside the current one, under the restrictions of run_as. */
    Status (*run_script)(void *session, Scope *scope, const DdlScript *script);
} DdlHooks;

typedef struct DdlEnv {
    ExecEnv exec; /* txn, snapshot, catalog, pool, session … */
    BindEnv *bind;
    const DdlHooks *hooks;
    Storage *storage;
    TxnManager *txns; /* set if the statement is a transaction by itself, and so may run online */
    int64_t lock_timeout_ms; /* 0: none */
    bool may_commit;         /* the client has sent the statement as a transaction by itself */
    bool goes_on;       /* out, only with may_commit: commit, and execute the statement again */
    bool has_committed; /* this is that second execution */
    bool shards_new_tables;
    const char *placement; /* of new databases; NULL: none */
    Str extension_directory;
    Str source; /* the whole text: AST locations point into it */
    /* "relation "t" already exists, skipping": level NOTICE. */
    void (*notice)(void *arg, const char *sqlstate, const char *message);
    void *notice_arg;
    struct DdlLog *log; /* out, unless it is NULL: for event triggers (event/ddl_log.h) */
    bool counts_plan;   /* EXPLAIN ANALYZE runs the statement */
    const Plan *plan; /* out, with counts_plan: of the query that has filled a table, if one has */
    ExecCounters counters; /* out: of that plan */
    uint64_t rows;         /* out: rows of CREATE TABLE AS */
    bool is_skipped;       /* out: CREATE TABLE IF NOT EXISTS … AS has found its table */
} DdlEnv;

/* True if it may not run inside a transaction block (CREATE DATABASE …): 25001 is the caller's. */
bool ddl_needs_no_block(const AstNode *statement);
/* A DDL row of sql/statements.def, or the rewrite of VACUUM (FULL). */
Status ddl_execute(Ctx *ctx, Scope *scope, DdlEnv *env, const AstNode *statement);
/* ANALYZE [table]: statistics into the catalog. `table` NULL: all of the database. */
Status ddl_analyze(Ctx *ctx, Scope *scope, DdlEnv *env, const Table *table);

/* Before a commit: tables made ON COMMIT DROP go, those of ON COMMIT DELETE ROWS lose their rows.
 */
Status ddl_before_commit(Ctx *ctx, Scope *scope, DdlEnv *env);
/* DISCARD TEMP, and the session's end. */
Status ddl_drop_temporary(Ctx *ctx, Scope *scope, DdlEnv *env);

#endif
