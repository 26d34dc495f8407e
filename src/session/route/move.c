// SPDX-License-Identifier: Apache-2.0
//
// A transaction whose first statement moves starts over, so it takes along only the session's
// state. A later statement can move only to the leader, which adopts the transaction. See move.h.
#include "session/route/move.h"

#include "catalog/sequence.h"
#include "session/audit/audit.h"
#include "session/route/cursors.h"
#include "session/route/delegation.h"
#include "session/session_replay.h"
#include "sql/plan/partition.h"
#include "txn/drawn.h"

/* Few, since it may be the statement that makes the leaders fail. A node that stops hands over its
   sets and the cluster one after another. */
#define STARTS_OVER_MAX 3u

void move_note_start(Session *session)
{
    session->routing.is_first = txn_is_untouched(session->txn) && !replay_is_repeating(session);
    session->routing.needs_leader = false;
}

static bool may_steer(const Session *session, const Run *run)
{
    const Routing *routing = &session->routing;

    return routing->is_first && routing->context.may_steer && routing->context.can_rewind &&
           !routing->wants_leader && !replay_is_repeating(session) && !run->declared &&
           !(run->prepared && run->prepared->from_sql) &&
           settings_bool(session->settings, SETTING_ROUTE_TRANSACTIONS) &&
           delegation_suits_session(session) && !route_has_named_portals(session) &&
           !session_is_bound(session);
}

/* It takes one call from any node, and the next one probably goes to another set. */
static bool is_lone_insert(const Session *session, const PlannedStatement *plan)
{
    return session->block == BLOCK_NONE && plan->plan->kind == PLAN_MODIFY &&
           plan->plan->modify.kind == MODIFY_INSERT && plan->tables_count == 1;
}

/* Binding partitions late is no reason to plan the statement again on another node. */
static bool calls_routines(const PlannedStatement *plan)
{
    const Plan *top = plan->plan;
    const PartitionRouting *routing = top && top->kind == PLAN_MODIFY ? top->modify.routing : NULL;

    return plan->runs_routines && !(routing && routing->expects_no_routines);
}

void move_offer(Session *session, const Run *run, const PlannedStatement *plan)
{
    bool is_worth = !plan || calls_routines(plan) ||
                    (plan->is_small && !plan->is_short && !is_lone_insert(session, plan));

    txn_offer_route(session->txn, is_worth && may_steer(session, run) &&
                                      (session_coordinates(session) ||
                                       (session->routing.context.is_leader &&
                                        (!plan || delegation_suits_plan(session, plan)))));
}

bool move_is_possible(const Session *session)
{
    return session->txn && (txn_is_delegated(session->txn) || txn_offers_route(session->txn));
}

Status move_to_leader(Session *session, Ctx *ctx)
{
    if (!move_is_possible(session))
        return OK;
    session->routing.needs_leader = true;
    txn_offer_route(session->txn, false);
    return session_coordinates(session) ? txn_move(ctx, session->txn, 0) : OK;
}

/* The request ends without an error, and the server hands it to the gate again. */
static void rewind_request(Session *session, Route verdict, bool starts_over)
{
    Routing *routing = &session->routing;
    const Request *request = &session->request;

    error_clear(&session->ctx);
    session_audit_retract(session);
    routing->wants_leader = verdict != ROUTE_NODE;
    routing->verdict = verdict;
    routing->resume_at = request->kind == REQUEST_QUERY ? request->at : 0;
    if (starts_over && session->txn) {
        txn_start_over(session->txn);
        routing->has_led = false;
    }
    session_rest(session);
}

static bool can_rewind(Session *session)
{
    return session->routing.context.can_rewind && !session->request.run.rows_sent &&
           cursors_are_portable(session);
}

bool move_can_take(Session *session)
{
    return session->ctx.error.status == STATUS_MOVE && can_rewind(session);
}

bool move_take(Session *session)
{
    Routing *routing = &session->routing;

    if (!move_can_take(session))
        return false;
    routing->node = txn_move_target(session->txn);
    rewind_request(session, routing->node ? ROUTE_NODE : ROUTE_LEADER, routing->is_first);
    return true;
}

/* A twin may be about to close. Its client's node can take a request back only while nothing of it
   has been answered, and a Bind has been. */
static bool can_outlast_twin(const Session *session)
{
    return !session->routing.context.is_relayed ||
           (session->request.kind == REQUEST_QUERY && session->request.statements.count == 1);
}

bool move_after_leader_change(Session *session)
{
    Routing *routing = &session->routing;

    if (!routing->context.enabled || !session->request.running || !can_rewind(session) ||
        !can_outlast_twin(session) || session_is_bound(session) ||
        routing->starts_over == STARTS_OVER_MAX || !replay_may_start_over(session))
        return false;
    routing->starts_over++;
    if (session->txn)
        txn_cancel_wait(session->txn);
    if (session->txn && !sequences_are_durable(session->node->catalogs))
        txn_forget_drawn(session->txn);
    session->waits_for_lock = false;
    rewind_request(session, ROUTE_CONFIRM, true);
    return true;
}
