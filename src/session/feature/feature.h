// SPDX-License-Identifier: Apache-2.0
//
// What a layer above the session needs to be a feature: its registration, its state in the node and
// in each session, and access to the session's public fields. Together with nested/nested.h and
// own_session.h, this replaces the private session_int.h.
#ifndef DBASPOT_SESSION_FEATURE_FEATURE_H
#define DBASPOT_SESSION_FEATURE_FEATURE_H

#include "base/map.h"
#include "catalog/declare/declare.h"
#include "session/nested/nested.h"
#include "session/node_state.h"
#include "session/session_handle.h"

typedef enum FeatureEvent {
    FEATURE_REQUEST_STARTS,
    FEATURE_STATEMENT_ENDS, /* the innermost active statement: nested_active_statement */
    FEATURE_DISCARDS_TEMP,  /* DISCARD TEMP or ALL */
    FEATURE_SESSION_ENDS,
} FeatureEvent;

/* The commands of a connection with replication=database. */
typedef struct CommandDialect {
    /* Leaves the list empty if the text is not such a command. */
    Status (*parse)(Ctx *ctx, Scope *scope, Str text, AstList *statements);
    /* While the session streams, it is called again for each step. `scope` is the statement's. */
    Status (*run)(Session *session, Scope *scope, const AstNode *command);
    /* While the session streams. `type` is that of CopyData, CopyDone or CopyFail. */
    void (*receive)(Session *session, char type, Str payload);
} CommandDialect;

typedef struct Erasure {
    Status (*run)(Session *session, Scope *scope); /* VACUUM (ERASE) */
    /* Appends the state of this node, for the leader. */
    void (*describe_node)(Node *node, StrBuf *out);
} Erasure;

/* All but the declarations may be absent. */
typedef struct Feature {
    const Declaration *declarations;
    /* Makes its state in node->scope, before storage opens. */
    Status (*open_node)(Ctx *ctx, Node *node, void **out);
    /* After the jobs have stopped, and before storage closes. */
    void (*close_node)(void *state);
    /* Its state in a session starts as so many zero bytes. */
    size_t session_bytes;
    /* These two are called only for sessions that have such a state. */
    void (*on_event)(Session *session, void *state, FeatureEvent event);
    bool (*binds_to_node)(const void *state); /* the session must not move to another node */
    /* For EXPLAIN without ANALYZE, in a session that has a state. */
    void (*add_hypothetical_indexes)(Session *session, Scope *scope, HypotheticalIndexes *out);
    /* When a branch is first opened, before any job or client: ends what only its parent may go on
       with. It is repeated after a crash. */
    Status (*start_branch)(Ctx *ctx, Node *node);
    /* How long the node may sleep, in microseconds; 0: it has work now. Any thread. */
    int64_t (*sleep_us_max)(Node *node);
    const CommandDialect *dialect;
    const Erasure *erasure;
    uint32_t slot; /* set by feature_register */
} Feature;

/* These two are called once in a process, before the first node opens. */
void session_register_declarations(void);
void feature_register(Feature *feature);
/* The registered features, in order; NULL after the last. */
const Feature *feature_at(uint32_t slot);

static inline void *node_feature(const Node *node, const Feature *feature)
{
    return node->features[feature->slot];
}

/* The feature's state in this session, which is made on first use. The session's thread. */
void *session_feature(Session *session, const Feature *feature);

/* Each of these may be called by any thread of a running statement. */
Node *session_node(const Session *session);
Scope *session_scope(const Session *session);
const SessionInfo *session_info(const Session *session);
const SessionOptions *session_options(const Session *session);
Catalog *session_catalog(const Session *session);
Oid session_database_oid(const Session *session);
Oid session_role(const Session *session);
Txn *session_txn(const Session *session); /* NULL between transactions */
bool session_is_read_only(const Session *session);
/* The client is connected to a standby, or to a cluster node other than the leader. */
bool session_in_recovery(const Session *session);
/* It runs on an event loop, so a handler that would block must answer STATUS_TO_POOL. */
bool session_is_on_loop(const Session *session);
/* In BEGIN ISOLATION LEVEL REPEATABLE READ, before the first snapshot. */
bool session_awaits_repeatable_snapshot(const Session *session);

/* The session's thread. */
void session_bind_env(Session *session, BindEnv *env, SqlType *params, uint32_t params_count);
/* Identifies the role, the search path and the planner's settings. */
uint64_t session_plan_epoch(Session *session);
void session_exec_env(Session *session, const Snapshot *snapshot, const Datum *params,
                      uint32_t params_count, ExecEnv *out);
/* By search path or schema; NULL if there is none (no error is raised). */
const Object *session_find_relation(Session *session, const AstName *name);
const Settings *session_initial_settings(const Session *session); /* restored by RESET */
bool session_may_show(const Session *session, SettingId id);
/* As SHOW prints it. */
const char *session_setting_value(Session *session, Scope *scope, SettingId id);
/* NULL if there is no such cursor or portal. */
const PlannedStatement *session_cursor_plan(const Session *session, Str name);
Status session_txn_ensure(Session *session);
Status session_set(Session *session, Str name, Str value, bool local);
/* 25001 inside a transaction block. */
Status session_check_no_block(Session *session, const AstNode *ast);
void session_notice(Session *session, NoticeLevel level, const char *sqlstate, const char *format,
                    ...) PRINTF_LIKE(4, 5);
/* Moves an error of the session into the call's context, if that is another. Returns `status`. */
Status session_pass_error(Session *session, FuncCall *call, Status status);
/* From now on its own statements, but not those of triggers, ignore row security. */
void session_expire_rows(Session *session);
/* From now on it accepts the commands of the CommandDialect. */
void session_accept_commands(Session *session);
/* While it streams, each step answers STEP_COPY_IN and goes on without input or timeouts. */
void session_set_streaming(Session *session, bool is_streaming);

#endif
