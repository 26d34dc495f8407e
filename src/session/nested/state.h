// SPDX-License-Identifier: Apache-2.0
//
// A session's state for server-side code, and the points at which the rest of the session calls
// into nested/ and routine/. Private to this layer.
#ifndef DBASPOT_SESSION_NESTED_STATE_H
#define DBASPOT_SESSION_NESTED_STATE_H

#include "base/map.h"
#include "session/nested/nested.h"

struct Run;
struct Prepared;

typedef struct NestedState {
    NestedFrame *frame; /* innermost; NULL: no routine runs */
    ActiveStatement *active;
    struct OpenQuery *open_queries; /* that have rows left to compute */
    HeldRows *held_rows;            /* of the INSERT whose trigger runs; NULL: it holds none back */
    uintptr_t stack_base;
    TxnWaiter waiter;
    uint64_t last_txn; /* the last transaction in which a routine ran */
    /* The number of the last unnamed cursor; and what it was before the statement's attempt. */
    uint32_t cursors_named, cursors_settled;
    uint32_t key_actions; /* running actions of foreign keys; each counts as a trigger level */
    Oid synced_table;     /* it is being written on behalf of another site */
    bool applies_change;  /* see nested_begin_change */
    StrMap *epochs;       /* role, search path and planner settings -> plan_epoch */
    struct RoutineCache *cache;
    struct LiteralReadings *readings;  /* see literals.h; NULL: none */
    struct ObjectAddresses *addresses; /* of this transaction; NULL until they are needed */
} NestedState;

void nested_init(Session *session);
/* session_replication_role = replica */
bool session_is_replica_role(const Session *session);
uint32_t nested_trigger_depth(const Session *session);
/* Before a routine does what must follow the writing of held rows. Fails if any are waiting. */
Status nested_need_held_rows(Session *session);
/* Runs a statement that has no plan. */
Status nested_run_utility(Session *session, const NestedQuery *query, Variables *variables,
                          NestedResult *result);
/* An ExecSink that fills a NestedResult whose shape is set. */
Status nested_keep_rows(void *result, Ctx *ctx, const Batch *batch);
void nested_reset_result(Session *session, NestedResult *result);
/* The statement's result columns for a client. */
void nested_describe(Scope *scope, const RowShape *shape, PlannedStatement *out);

/* routine/ */
extern const RoutineHooks routine_hooks;
void routine_cache_close(Session *session);
/* SELECT $1::domain, from the session's cache; valid while `scope` is. */
Status routine_domain_query(Session *session, Scope *scope, Oid domain, NestedQuery **out);
/* Runs result->procedure on result->first, and replaces that by its output. */
Status routine_run_procedure(Session *session, NestedResult *result);
Status routine_run_block(Session *session, const AstDo *block, NestedResult *result);
/* CALL and DO from a client. */
Status routine_run_statement(Session *session, struct Run *run);
Status routine_describe_call(Session *session, struct Prepared *prepared);
Status routine_fire(void *session, Scope *scope, TriggerFiring *firing);
Status routine_fire_now(Session *session, Scope *scope, TriggerFiring *firing);
/* Fires the queued constraint triggers that are no longer deferred or, before a commit, all. */
Status routine_fire_deferred(Session *session, bool at_commit);
/* Whether an event of one of the table's triggers waits for that. */
bool routine_has_deferred(void *session, Oid table);

#endif
