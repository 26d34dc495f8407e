// SPDX-License-Identifier: Apache-2.0
//
// Decides where a statement runs. A transaction begins on the client's node and moves to the leader
// at the first statement that needs it, so a statement that would tie a read-write transaction to a
// replica goes to the leader as well. See route.h.
#include "catalog/replica.h"
#include "catalog/system_views.h"
#include "catalog/table_reach.h"
#include "catalog/temporary.h"
#include "session/notify/notify.h"
#include "session/route/cursors.h"
#include "session/route/delegation.h"
#include "session/session_constraints.h"
#include "session/session_int.h"
#include "sql/plan/traits.h"
#include "sql/plan/validity.h"
#include "txn/remote.h"
#include "txn/replica.h"

/* A longer Parse goes to the leader unread, which saves parsing it twice. */
#define LOCAL_TEXT_BYTES_MAX    16384u
/* Of a lost request, which is parsed on an event loop. */
#define EXAMINED_TEXT_BYTES_MAX 65536u

typedef enum Need {
    NEED_NOTHING, /* only the session's own state */
    NEED_CATALOG, /* as this session last saw it */
    NEED_READ,
    NEED_STAY, /* a read that ties the transaction to its node */
    NEED_LEADER_IF_ANY,
    NEED_LEADER,
} Need;

typedef struct Routed {
    const AstNode *ast; /* NULL: an empty query */
    Str text;
    const Prepared *prepared;
    bool names_portal;
    bool is_direct; /* a query, modification, DECLARE, CALL or COPY with the client, by itself */
    bool is_parse;
} Routed;

Consistency route_consistency(const Session *session)
{
    return (Consistency)settings_int(session->settings, SETTING_CONSISTENCY);
}

// --- what a statement needs ---------------------------------------------------------------------

static Need need_of_transaction(const AstTransaction *statement)
{
    switch (statement->kind) {
    case AST_TX_PREPARE:
    case AST_TX_COMMIT_PREPARED:
    case AST_TX_ROLLBACK_PREPARED: return NEED_LEADER;
    default: return NEED_NOTHING;
    }
}

static Need need_of_set(const AstSet *set)
{
    if (set->kind == AST_SET_SNAPSHOT)
        return NEED_STAY;
    switch (set->name.ptr ? setting_find(set->name) : SETTINGS_COUNT) {
    case SETTING_CONSISTENCY: return NEED_NOTHING;
    case SETTING_ROLE:
    case SETTING_SESSION_AUTHORIZATION:
    case SETTING_READ_TIMESTAMP: return NEED_READ;
    default: return NEED_CATALOG;
    }
}

static Need need_of_inner(Routed *routed, const AstNode *inner)
{
    routed->ast = inner;
    return inner->kind == AST_SELECT ? NEED_READ : NEED_LEADER;
}

static Need need_of_cursor(Routed *routed, const AstDeclareCursor *cursor)
{
    routed->ast = cursor->query;
    return cursor->hold ? NEED_LEADER : NEED_STAY;
}

/* A transaction that a follower coordinates has its cursors there. */
static Need need_of_open_cursor(const Session *session, Need otherwise)
{
    return session_coordinates(session) ? NEED_NOTHING : otherwise;
}

static Need need_of_copy(Routed *routed, const AstCopy *copy)
{
    if (copy->is_from || copy->filename.ptr)
        return NEED_LEADER;
    return copy->query ? need_of_inner(routed, copy->query) : NEED_READ;
}

static Need need_of_execute(Session *session, Routed *routed, const AstExecute *execute)
{
    routed->prepared = route_find_prepared(session, execute->name);
    if (!routed->prepared || !routed->prepared->statement)
        return NEED_NOTHING;
    routed->text = routed->prepared->text;
    return need_of_inner(routed, routed->prepared->statement->body);
}

/* Leaves in `routed` the query inside the statement, if there is one. */
static Need need_of(Session *session, Routed *routed)
{
    const AstNode *statement = routed->ast;

    if (statement == NULL)
        return NEED_NOTHING;
    switch (statement->kind) {
#define PLANNED(kind, structure, tag, need) STATEMENT_CASE(kind, structure, need)
#define DDL(...)
#define UTILITY(kind, structure, tag, handler, need, pool) STATEMENT_CASE(kind, structure, need)
#define PROTOCOL                                           UTILITY
#include "sql/statements.def"
    default: return NEED_LEADER;
    }
}

static bool plan_needs_leader(Session *session UNUSED, const PlannedStatement *plan)
{
    return !plan->reads_only || statement_traits(plan).has_placement[ON_LEADER];
}

/* Most queries begin with a table, and need not be bound to see that they read one. */
static bool begins_with_table(Session *session, const AstSelect *select)
{
    const AstNode *first = select->from.count && !select->with ? select->from.items[0] : NULL;

    while (ast_is(first, AST_JOIN))
        first = ((const AstJoin *)first)->left;
    if (!ast_is(first, AST_TABLE_REF))
        return false;
    if (!session->txn)
        catalog_refresh(session->catalog);
    const Object *relation = session_find_relation(session, &((const AstTableRef *)first)->name);
    return relation && relation->kind == OBJECT_TABLE;
}

/* A read barrier says nothing about commits in the sets. */
static bool needs_more_than_barrier(Session *session, const PlannedStatement *plan)
{
    return plan_needs_leader(session, plan) || delegation_reaches_shards(session, plan);
}

static bool plan_needs_client_node(Session *session, const PlannedStatement *plan)
{
    PlanTraits traits = statement_traits(plan);

    return traits.has_placement[ON_CLIENT_NODE] && !traits.has_placement[ON_LEADER] &&
           !traits.has_table && !traits.writes_shared &&
           !(plan->runs_routines && needs_more_than_barrier(session, plan));
}

/* It uses no view or routine, whose definition this replica may know only from before a change. */
static bool plan_suits_stale_client_node(Session *session, const PlannedStatement *plan)
{
    return plan->tables_count == 0 && !plan->runs_routines && plan_needs_client_node(session, plan);
}

/* A query that does not bind here may name something newer than this replica. */
static bool test_plan(Session *session, const Routed *routed,
                      bool (*test)(Session *, const PlannedStatement *), bool if_unbound)
{
    const Prepared *prepared = routed->prepared;
    bool passes = if_unbound;
    BindEnv env;

    if (session->txn)
        catalog_begin_statement(session->catalog);
    else
        catalog_refresh(session->catalog);
    if (prepared && prepared->plan.plan && prepared->plan_epoch == session->plan_epoch &&
        !session->search_path_stale && plan_is_current(&prepared->plan, session->catalog))
        return test(session, &prepared->plan);
    PlannedStatement plan = {.scope = scope_open(session->scope, "routing")};
    uint32_t count = prepared ? prepared->params_count : 0;
    SqlType *params = scope_new_array(plan.scope, SqlType, count + 1);
    for (uint32_t i = 0; i < count; i++)
        params[i] = prepared->params[i];
    session_bind_env(session, &env, params, count);
    env.text = routed->text;
    if (sql_bind(&session->ctx, plan.scope, &env, routed->ast, &plan) == OK)
        passes = test(session, &plan);
    error_clear(&session->ctx);
    session_plan_free(&plan);
    return passes;
}

// --- the decision -------------------------------------------------------------------------------

bool session_is_bound(const Session *session)
{
    uint32_t at = 0;
    void *portal;
    Str name;

    while (strmap_next(session->portals, &at, &name, &portal)) {
        if (((const Portal *)portal)->cursor && ((const Portal *)portal)->cursor->kept)
            return true;
    }
    return features_bind_to_node(session) || catalog_has_temp_objects(session->catalog) ||
           session_is_on_duty(session);
}

bool session_is_on_duty(const Session *session)
{
    return advisory_holds_any(session->advisory) || notify_is_listening(session->notify);
}

bool route_has_named_portals(const Session *session)
{
    return strmap_count(session->portals) != (strmap_get(session->portals, STR("")) != NULL);
}

bool session_can_move(const Session *session)
{
    const Routing *routing = &session->routing;

    if (!cursors_are_portable(session) || session->block == BLOCK_FAILED)
        return false;
    if (routing->has_arrived) /* the client's node passes it on */
        return !routing->context.is_leader;
    return !session->txn || !(routing->has_led || (txn_has_read_snapshot(session->txn) &&
                                                   !session_coordinates(session)));
}

bool session_is_distributed(const Session *session)
{
    return session_coordinates(session) || session->routing.has_arrived;
}

bool session_is_scattered(const Session *session, uint32_t requests_count)
{
    BranchCalls calls = session->txn ? txn_count_branch_calls(session->txn) : (BranchCalls){0};

    return calls.remote_count > 0 && calls.local_count <= requests_count / 2;
}

static bool leader_is_fresh(const Session *session)
{
    const RouteContext *node = &session->routing.context;

    return node->confirmed || route_consistency(session) == EVENTUAL ||
           (node->has_lease && route_consistency(session) == READ_COMMITTED);
}

static bool reads_locally(const Session *session)
{
    const RouteContext *node = &session->routing.context;

    return !node->is_damaged && (route_consistency(session) == EVENTUAL || node->reads_locally);
}

/* An eventual read outside a delegated transaction has the nearest replicas instead. */
static bool is_for_delegation(Session *session, const PlannedStatement *plan)
{
    return (session_coordinates(session) || route_consistency(session) != EVENTUAL ||
            !plan->reads_only) &&
           delegation_admits(session, plan);
}

/* A table that is copied out is read like that of a query. */
static bool admits_unplanned(Session *session, const AstNode *ast)
{
    const AstCopy *copy = ast_is(ast, AST_COPY) ? (const AstCopy *)ast : NULL;

    if (copy && !copy->is_from && !session_coordinates(session)) {
        if (!session->txn)
            catalog_refresh(session->catalog);
        const Object *table = session_find_relation(session, &copy->table->name);
        if (route_consistency(session) == EVENTUAL || !table ||
            !table_is_distributed(session->catalog, table->oid))
            return false;
    }
    return delegation_admits_call(session);
}

static bool coordinates_here(Session *session, const Routed *routed)
{
    if (!routed->is_direct || !delegation_suits_session(session) ||
        (session->routing.context.is_damaged && !session_coordinates(session)))
        return false;
    if (UNLIKELY(settings_string(session->settings, SETTING_FAILPOINT_DIRECTORY).len))
        (void)delegation_admits_call(session); /* a test may wait for the lease and its catalog */
    if (statement_is_planned(routed->ast->kind)
            ? !test_plan(session, routed, is_for_delegation, false)
            : !admits_unplanned(session, routed->ast))
        return false;
    if (!routed->is_parse) {
        session->routing.delegates = true;
        session->routing.admitted_version = catalog_database_version(session->catalog).definitions;
    }
    return true;
}

static bool carries_portal(Session *session, const PlannedStatement *plan)
{
    return session->routing.context.carries_portals && plan->plan && cursors_suit_plan(plan);
}

/* A portal with a name stays only if it can go along. */
static bool binds_portably(Session *session, const Routed *routed)
{
    return routed->is_direct && ast_is(routed->prepared->statement->body, AST_SELECT) &&
           test_plan(session, routed, carries_portal, false);
}

static bool must_leave(const Session *session)
{
    return session->routing.wants_leader || session->routing.has_arrived;
}

/* Any other query may need the leader, at once or later in its transaction. */
static bool is_about_this_node(Session *session, const Routed *routed, Need need, bool if_unbound)
{
    return routed->ast->kind == AST_SELECT && need == NEED_READ && routed->is_direct &&
           session->block == BLOCK_NONE &&
           !begins_with_table(session, (const AstSelect *)routed->ast) &&
           test_plan(session, routed, plan_needs_client_node, if_unbound);
}

static Route route_on_replica(Session *session, const Routed *routed, Need need)
{
    const RouteContext *node = &session->routing.context;
    bool is_eventual = route_consistency(session) == EVENTUAL;
    bool is_behind = storage_installed_ts(session->node->storage) < session->routing.seen_ts;
    bool can_move = session_can_move(session);
    bool has_portal = need == NEED_STAY || routed->names_portal;
    bool keeps_snapshot = need == NEED_READ && session->block != BLOCK_NONE &&
                          session->isolation != ISOLATION_READ_COMMITTED;

    if (can_move && must_leave(session))
        return ROUTE_LEADER;
    if (can_move &&
        (routed->names_portal ? binds_portably(session, routed)
                              : keeps_snapshot || need == NEED_STAY) &&
        coordinates_here(session, routed))
        return ROUTE_HERE;
    if (can_move && (has_portal || keeps_snapshot) &&
        (!reads_locally(session) || session->routing.delegates ||
         (!is_eventual && txn_manager_has_shards(session->node->txns)) ||
         (!session->read_only && (node->has_leader || !is_eventual))))
        return ROUTE_LEADER;
    if (need == NEED_NOTHING)
        return ROUTE_HERE;
    if (need == NEED_CATALOG)
        return is_behind && node->has_leader && !node->confirmed ? ROUTE_CONFIRM : ROUTE_HERE;
    if (need == NEED_LEADER_IF_ANY)
        return can_move && node->has_leader ? ROUTE_LEADER : ROUTE_HERE;
    bool may_be_stale = !node->confirmed && (is_behind || !is_eventual);
    /* A view that the session has just created may not have arrived yet. It may arrive between the
       two tests, so the second repeats the first. */
    if (is_about_this_node(session, routed, need,
                           is_behind && node->has_leader && !node->confirmed))
        return may_be_stale && !test_plan(session, routed, plan_suits_stale_client_node, false)
                   ? ROUTE_CONFIRM
                   : ROUTE_HERE;
    if (can_move && coordinates_here(session, routed))
        return ROUTE_HERE;
    if (can_move && (need == NEED_LEADER || !reads_locally(session) || session->routing.delegates))
        return ROUTE_LEADER;
    if (may_be_stale && !(session->txn && txn_has_read_snapshot(session->txn)))
        return ROUTE_CONFIRM;
    return can_move && routed->ast->kind == AST_SELECT &&
                   test_plan(session, routed,
                             is_eventual ? plan_needs_leader : needs_more_than_barrier,
                             node->has_leader)
               ? ROUTE_LEADER
               : ROUTE_HERE;
}

static bool is_direct(const AstNode *ast)
{
    const AstCopy *copy = ast_is(ast, AST_COPY) ? (const AstCopy *)ast : NULL;

    if (copy)
        return !copy->filename.ptr && (!copy->query || copy->query->kind == AST_SELECT);
    if (ast_is(ast, AST_DECLARE_CURSOR))
        return !((const AstDeclareCursor *)ast)->hold;
    return ast && (statement_is_planned(ast->kind) || ast->kind == AST_CALL);
}

static Route route(Session *session, Routed routed)
{
    routed.is_direct = is_direct(routed.ast);
    Need need = need_of(session, &routed);

    if (session->block == BLOCK_FAILED)
        return ROUTE_HERE;
    if (!session->routing.context.is_leader)
        return route_on_replica(session, &routed, need);
    if (need <= NEED_CATALOG)
        return ROUTE_HERE;
    if (!leader_is_fresh(session))
        return ROUTE_CONFIRM;
    session->routing.has_led = true;
    return ROUTE_HERE;
}

void session_set_route(Session *session, const RouteContext *context)
{
    session->reports.stale |=
        context->is_leader != session->routing.context.is_leader ||
        context->is_client_on_leader != session->routing.context.is_client_on_leader;
    session->routing.context = *context;
}

Route session_route_parse(Session *session, Str text)
{
    Route verdict = ROUTE_HERE; /* where a syntax error is reported */
    AstList statements;

    if (session->routing.context.is_leader && leader_is_fresh(session))
        return ROUTE_HERE;
    if (text.len > LOCAL_TEXT_BYTES_MAX && !session->routing.context.is_leader &&
        !reads_locally(session) && session_can_move(session))
        return ROUTE_LEADER;
    Scope *scope = scope_open(session->scope, "routing");
    if (type_check_utf8(&session->ctx, text) == OK &&
        sql_parse_lazily(&session->ctx, scope, text, &statements) == OK && statements.count == 1)
        verdict = route(session, (Routed){.ast = ((AstStatement *)statements.items[0])->body,
                                          .text = text,
                                          .is_parse = true});
    error_clear(&session->ctx);
    scope_close(scope);
    return verdict;
}

Route session_route_bind(Session *session, Str portal, Str statement)
{
    const Prepared *prepared = route_find_prepared(session, statement);

    if (!prepared)
        return ROUTE_HERE;
    return route(session, (Routed){.ast = prepared->statement ? prepared->statement->body : NULL,
                                   .text = prepared->text,
                                   .prepared = prepared,
                                   .names_portal = portal.len > 0});
}

static Route leave_if(const Session *session, bool should)
{
    return should && !session->routing.context.is_leader && session_can_move(session) ? ROUTE_LEADER
                                                                                      : ROUTE_HERE;
}

Route session_route_execute(Session *session)
{
    return leave_if(session, must_leave(session));
}

Route session_route_change(Session *session)
{
    return leave_if(session, session->routing.delegates);
}

bool route_admit(Session *session, const AstNode *ast, Str text)
{
    Routing *routing = &session->routing;

    routing->verdict = route(session, (Routed){.ast = ast, .text = text});
    routing->has_advanced |= routing->verdict == ROUTE_HERE;
    routing->resume_at = routing->verdict == ROUTE_HERE ? 0 : session->request.at;
    return routing->verdict == ROUTE_HERE;
}

Route session_take_route(Session *session, bool *has_advanced)
{
    Route verdict = session->routing.verdict;

    *has_advanced = session->routing.has_advanced;
    session->routing.has_advanced = false;
    session->routing.verdict = ROUTE_HERE;
    return verdict;
}

bool session_take_copied(Session *session, StrBuf *data, bool *has_ended)
{
    Routing *routing = &session->routing;
    bool has_begun = routing->keeps_copied;

    *data = routing->copied;
    *has_ended = routing->copy_has_ended;
    routing->copied = (StrBuf){0};
    routing->keeps_copied = false;
    return has_begun;
}

void session_check_placement(Session *session, Placement placement, const char *name)
{
    const RouteContext *node = &session->routing.context;

    if (placement == ON_CLIENT_NODE && node->is_relayed)
        session_notice(
            session, NOTICE_WARNING, "01000",
            "%s is evaluated on node %u, not on the node that this session is connected to", name,
            node->node);
}

uint32_t session_route_node(const Session *session)
{
    return session->routing.node;
}

bool session_may_be_undone(const Session *session)
{
    return txn_manager_has_shards(session->node->txns);
}

void session_want_leader(Session *session)
{
    session->routing.wants_leader = true;
}

void session_abandon_query(Session *session)
{
    session->routing.resume_at = 0;
}

// --- losses -------------------------------------------------------------------------------------

static bool may_commit(Session *session, Routed routed, bool *in_block)
{
    if (ast_is(routed.ast, AST_TRANSACTION)) {
        AstTransactionKind kind = ((const AstTransaction *)routed.ast)->kind;

        if (!*in_block)
            return true;
        *in_block = kind != AST_TX_ROLLBACK;
        return kind != AST_TX_BEGIN && kind != AST_TX_SAVEPOINT && kind != AST_TX_RELEASE &&
               kind != AST_TX_ROLLBACK_TO && kind != AST_TX_ROLLBACK;
    }
    return !*in_block && (!ast_is(routed.ast, AST_SELECT) ||
                          test_plan(session, &routed, plan_needs_leader, true));
}

bool session_text_may_commit(Session *session, Str text, bool *in_block)
{
    Scope *scope = scope_open(session->scope, "routing");
    AstList statements;
    bool may = text.len > EXAMINED_TEXT_BYTES_MAX || type_check_utf8(&session->ctx, text) != OK ||
               sql_parse_lazily(&session->ctx, scope, text, &statements) != OK;

    for (uint32_t i = 0; !may && i < statements.count; i++) {
        const AstNode *ast = ((AstStatement *)statements.items[i])->body;

        may = !ast || may_commit(session, (Routed){.ast = ast, .text = text}, in_block);
    }
    error_clear(&session->ctx);
    scope_close(scope);
    return may;
}

bool session_statement_may_commit(Session *session, Str statement, bool *in_block)
{
    const Prepared *prepared = route_find_prepared(session, statement);

    return !prepared || !prepared->statement ||
           may_commit(session,
                      (Routed){.ast = prepared->statement->body,
                               .text = prepared->text,
                               .prepared = prepared},
                      in_block);
}

void session_release_departed(Session *session)
{
    if (session->routing.departed)
        txn_release_departed(session->node->txns, session->routing.departed);
    session->routing.departed = NULL;
}

void session_lose_block(Session *session, bool has_failed)
{
    session_txn_abort(session);
    session->block = BLOCK_FAILED;
    session->routing.block_lost = !has_failed;
    session->routing.savepoints_lost = true;
    session->reports.stale = true;
}

bool session_has_lost_block(const Session *session)
{
    return session->routing.block_lost;
}

Status route_check_lost(Session *session, const AstNode *ast)
{
    AstTransactionKind kind =
        ast_is(ast, AST_TRANSACTION) ? ((const AstTransaction *)ast)->kind : AST_TX_BEGIN;

    if (kind == AST_TX_ROLLBACK)
        return OK;
    session->routing.block_lost = false;
    if (kind == AST_TX_COMMIT || kind == AST_TX_PREPARE)
        session->block = BLOCK_NONE; /* the error ends the block */
    return storage_leader_changed(&session->ctx);
}

bool session_take_cancel(Session *session)
{
    return atomic_exchange(&session->cancel, false);
}

int64_t session_statement_timeout_ms(const Session *session)
{
    return settings_int(session->settings, SETTING_STATEMENT_TIMEOUT);
}

bool session_in_recovery(const Session *session)
{
    const RouteContext *node = &session->routing.context;

    return node->is_relayed ? !node->is_client_on_leader : node_is_replica(session->node);
}
