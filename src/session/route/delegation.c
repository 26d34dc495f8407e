// SPDX-License-Identifier: Apache-2.0
//
// A follower runs a statement if its plan shows nothing that only the leader has. The statements of
// its routines and foreign keys are checked in the same way when they are reached (move.h). See
// delegation.h.
#include "session/route/delegation.h"

#include "catalog/incremental/incremental.h"
#include "catalog/partition/partition.h"
#include "catalog/replica.h"
#include "catalog/sync/versions.h"
#include "catalog/table_layout.h"
#include "catalog/table_reach.h"
#include "catalog/table_shards.h"
#include "exec/referential/referential.h"
#include "os/clock.h"
#include "session/open_query.h"
#include "session/route/cursors.h"
#include "session/route/move.h"
#include "session/session_concurrency.h"
#include "sql/plan/partition.h"
#include "sql/plan/traits.h"
#include "txn/remote.h"
#include "txn/replica.h"
#include "txn/undo.h"

#define CATCH_UP_POLL_NS 2000000
/* An event loop copies this input when its COPY moves. */
#define COPIED_BYTES_MAX (4u << 20)

static const Table *find_table(const Catalog *catalog, Oid oid)
{
    const Object *object = catalog_by_oid(catalog, oid);

    return object && object->kind == OBJECT_TABLE ? (const Table *)object : NULL;
}

// --- which statements ---------------------------------------------------------------------------

/* Change logs are in the home group. Notes on single rows do not go along to the leader. What a
   removed key leads to is found out when it happens. */
static bool suits_writing(const Session *session, const Table *table)
{
    bool suits = !table_is_versioned(&table->object) && !incremental_is_source(table);

    for (uint32_t i = 0; suits && i < table->foreign_keys_count; i++)
        suits = !deferred_keys_notes_rows(&table->foreign_keys[i]) &&
                table_is_distributed(session->catalog, table->foreign_keys[i].references);
    return suits;
}

static bool is_partitioned(const Catalog *catalog, const Table *table)
{
    Scope *scope = scope_open(NULL, "partition key");
    bool has_key = catalog_partition_key(catalog, scope, table->object.oid) != NULL;

    scope_close(scope);
    return has_key;
}

static bool suits_table(const Session *session, const Table *table, TableLock mode)
{
    return (mode < TABLE_ROW_EXCLUSIVE || suits_writing(session, table)) &&
           (relation_is_sharded(table->relation_id) ||
            (mode == TABLE_ACCESS_SHARE && table_layout(table->options).is_reference) ||
            is_partitioned(session->catalog, table));
}

/* Partitions that are bound late are checked one by one as they get rows. If any is unsharded, the
   statement might have to start again on the leader, so it begins there. */
static bool suits_late_partitions(const Session *session, const Plan *plan)
{
    const PartitionRouting *routing =
        plan && plan->kind == PLAN_MODIFY ? plan->modify.routing : NULL;

    return !routing || !routing->root || !routing->root->is_late ||
           table_is_distributed(session->catalog, plan->modify.table->object.oid);
}

bool delegation_suits_plan(const Session *session, const PlannedStatement *plan)
{
    if (!plan->reads_only && tenancy_limits_storage(session)) /* the leader keeps the ledger */
        return false;
    PlanTraits traits = statement_traits(plan);
    bool suits = !plan->reads_outside && !traits.has_virtual_table && !traits.has_placed_builtin;
    for (uint32_t i = 0; suits && i < plan->tables_count; i++) {
        const Table *table = find_table(session->catalog, plan->tables[i]);

        suits = !table || suits_table(session, table, plan->table_modes[i]);
    }
    return suits && suits_late_partitions(session, plan->plan);
}

bool delegation_suits_cursors(const Session *session, const PlannedStatement *plan)
{
    return plan->reads_only || !route_has_named_portals(session) ||
           !statement_traits(plan).removes_keys;
}

bool delegation_suits_session(const Session *session)
{
    return txn_manager_has_shards(session->node->txns) &&

           settings_bool(session->settings, SETTING_COORDINATE_LOCALLY) &&
           route_consistency(session) != LINEARIZABLE && !concurrency_is_optimistic(session) &&
           settings_string(session->settings, SETTING_READ_TIMESTAMP).len == 0;
}

bool delegation_admits(Session *session, const PlannedStatement *plan)
{
    bool is_new = !session_coordinates(session), admits = !is_new || plan->runs_routines;

    for (uint32_t i = 0; !admits && i < plan->tables_count; i++)
        admits = table_is_distributed(session->catalog, plan->tables[i]);
    admits = admits && delegation_suits_session(session) && delegation_suits_plan(session, plan);
    for (uint32_t i = 0; admits && is_new && i < plan->tables_count; i++)
        admits = txn_manager_covers(session->node->txns, session->database, plan->tables[i]);
    return admits && (!plan->runs_routines || delegation_admits_call(session));
}

bool delegation_admits_call(Session *session)
{
    return txn_manager_covers(session->node->txns, session->database, 0);
}

// --- running them -------------------------------------------------------------------------------

bool delegation_reaches_shards(const Session *session, const PlannedStatement *plan)
{
    for (uint32_t i = 0; i < plan->tables_count; i++) {
        if (table_reaches_shards(session->catalog, plan->tables[i], false))
            return true;
    }
    return plan->runs_routines && txn_manager_has_shards(session->node->txns);
}

/* A commit in one set shows in the home group's log only with the next tick. */
static Status await_own_commits(Session *session)
{
    Status st = OK;
    int64_t deadline_ns = session_deadline_of(session, SETTING_CLUSTER_TIMEOUT);
    Event never;

    event_init(&never);
    exec_pool_wait_begin(session->node->pool);
    while (storage_durable_ts(session->node->storage) < session->routing.shard_ts) {
        TRY(ctx_check_cancel(&session->ctx));
        if (clock_mono_ns() > deadline_ns)
            FAIL(&session->ctx, E_CANNOT_CONNECT_NOW,
                 "this node is behind what the session has seen");
        event_wait_until(&never, clock_mono_ns() + CATCH_UP_POLL_NS);
    }
    catalog_begin_statement(session->catalog);
done:
    exec_pool_wait_end(session->node->pool);
    return st;
}

static Status pin_for_replicas(Session *session, const PlannedStatement *plan, bool on_pool)
{
    Status st = OK;
    Routing *routing = &session->routing;

    if (txn_has_read_snapshot(session->txn))
        return OK;
    if (session->isolation != ISOLATION_READ_COMMITTED ||
        delegation_reaches_shards(session, plan)) {
        if (txn_snapshot_ts(session->txn) < routing->shard_ts)
            TRY(on_pool ? await_own_commits(session) : STATUS_TO_POOL);
        Timestamp defined_ts = catalog_commit_ts(session->catalog);
        if (route_consistency(session) == EVENTUAL)
            txn_lower_pin(session->txn, MAX(defined_ts, MAX(routing->seen_ts, routing->shard_ts)));
    }
    Timestamp read_ts = txn_snapshot_ts(session->txn);
    if (plan->tables_count)
        routing->seen_ts = MAX(routing->seen_ts, read_ts);
done:
    return st;
}

/* False: the statement only reads this node's replicas. */
static bool delegate(Session *session)
{
    Txn *txn = session->txn;

    if (!txn_is_delegated(txn)) {
        if (!session->routing.delegates || txn_has_read_snapshot(txn))
            return false;
        txn_delegate(txn);
    }
    concurrency_choose(session);
    return true;
}

static Status enter_unpinned(Session *session)
{
    session->routing.has_led |= session->routing.context.is_leader;
    return session_coordinates(session) ? storage_leader_changed(&session->ctx) : OK;
}

Status delegation_enter(Session *session, const PlannedStatement *plan, bool on_pool)
{
    if (!txn_is_pinned(session->txn))
        return enter_unpinned(session);
    return delegate(session) || !txn_manager_has_shards(session->node->txns)
               ? OK
               : pin_for_replicas(session, plan, on_pool);
}

bool delegation_suits_loop(const Session *session, const PlannedStatement *plan)
{
    return plan->is_small && session->routing.context.enabled &&
           (!txn_is_pinned(session->txn) || session_coordinates(session));
}

bool delegation_holds_rows(const Session *session, const PlannedStatement *plan)
{
    if (session_coordinates(session))
        return plan->is_small || plan->runs_routines;
    return !plan->is_short && delegation_suits_loop(session, plan);
}

static Status validate(Session *session, bool runs_routines)
{
    bool is_valid = true;
    Status st = txn_validate_pin(&session->ctx, session->txn, runs_routines, &is_valid);

    if (st == OK && !is_valid)
        catalog_begin_statement(session->catalog);
    return st;
}

Status delegation_validate(Session *session, const PlannedStatement *plan)
{
    return validate(session, !plan || plan->runs_routines);
}

/* A statement that locks exactly the one row that it reads, by its key. */
static RowOp expected_row(const PlannedStatement *statement)
{
    const Plan *plan = statement->plan;
    uint32_t nodes = 1;
    RowOp fetch = {0};

    for (; plan->kind != PLAN_SCAN && plan->children[0]; plan = plan->children[0], nodes++) {
        const ModifyPlan *modify = plan->kind == PLAN_MODIFY ? &plan->modify : NULL;
        if (modify && (modify->kind == MODIFY_UPDATE || modify->kind == MODIFY_DELETE))
            fetch = (RowOp){.kind = ROW_OP_FETCH,
                            .mode = modify->kind == MODIFY_DELETE ? ROW_UPDATE : ROW_NO_KEY_UPDATE};
        else if (plan->kind == PLAN_LOCK_ROWS && !plan->lock_rows.nowait &&
                 !plan->lock_rows.skip_locked && plan->lock_rows.mode != ROW_KEY_SHARE)
            fetch = (RowOp){.kind = ROW_OP_FETCH_DURABLE, .mode = plan->lock_rows.mode};
        else if (plan->kind != PLAN_PROJECT)
            return (RowOp){0};
    }
    if (plan->kind != PLAN_SCAN || nodes != statement->nodes_count || statement->runs_routines ||
        !plan->scan.unique_match || plan->scan.method != SCAN_KEY_RANGE || plan->scan.filters.count)
        return (RowOp){0};
    fetch.relation = plan->scan.table->relation_id;
    return fetch;
}

static void describe(Session *session, const PlannedStatement *plan)
{
    bool may_copy = settings_int(session->settings, SETTING_FAST_PATHS) != FAST_PATHS_OFF;

    txn_allow_shard_copies(session->txn, may_copy ? session_work_mem(session) : 0);
    txn_note_small_statement(session->txn, plan->is_small);
    if (!plan->reads_only && txn_isolation(session->txn) == ISOLATION_READ_COMMITTED)
        txn_expect_row(session->txn, expected_row(plan));
}

static Status begin_statement(Session *session, Scope *scope, const PlannedStatement *plan,
                              DelegatedStatement statement)
{
    ARRAY(RelationId) relations = {0};

    for (uint32_t i = 0; i < plan->tables_count; i++) {
        const Table *table = find_table(session->catalog, plan->tables[i]);
        RelationId *ids = NULL;
        uint32_t count = table && relation_is_sharded(table->relation_id)
                             ? table_relations(scope, table, &ids)
                             : 0;
        for (uint32_t k = 0; k < count; k++)
            array_push(scope, &relations, ids[k]);
    }
    statement.relations = relations.data;
    statement.relations_count = relations.count;
    statement.nests_snapshots |= plan->runs_routines;
    return txn_begin_delegated_statement(&session->ctx, session->txn, &statement);
}

Status delegation_begin(Session *session, Run *run, const PlannedStatement *plan)
{
    describe(session, plan);
    if (session->nested.frame)
        return OK;
    if (run)
        move_offer(session, run, plan);
    if (!session_coordinates(session))
        return OK;
    if (!delegation_suits_cursors(session, plan) ||
        (plan->database_version.definitions != session->routing.admitted_version &&
         !delegation_suits_plan(session, plan)))
        return move_to_leader(session, &session->ctx);
    bool rechecks = plan->waits_in_place && session->isolation == ISOLATION_READ_COMMITTED &&
                    !expected_row(plan).kind && statement_traits(plan).has_recheck;
    return begin_statement(session, run ? run->scope : session->request.scope, plan,
                           (DelegatedStatement){.can_retry = delegation_holds_rows(session, plan),
                                                .nests_snapshots = rechecks});
}

Status delegation_enter_unplanned(Session *session)
{
    move_note_start(session);
    if (!txn_is_pinned(session->txn))
        return enter_unpinned(session);
    return delegate(session) ? delegation_validate(session, NULL) : OK;
}

Status delegation_begin_call(Session *session)
{
    Status st = OK;

    session_settle_attempt(session, OK);
    TRY(delegation_enter_unplanned(session));
    move_offer(session, &session->request.run, NULL);
    if (session_coordinates(session))
        TRY(txn_begin_delegated_statement(&session->ctx, session->txn,
                                          &(DelegatedStatement){.nests_snapshots = true}));
done:
    return st;
}

/* No statement encloses those of the routines, so their work is undone here if it moves. */
Status delegation_end_call(Session *session, TxnSavepoint start, Status st)
{
    if (session->txn) /* a failed COMMIT leaves none */
        st = delegation_end(session, st);
    if (st == STATUS_MOVE) {
        txn_undo_writes(session->txn, start);
        txn_undo_hooks(session->txn, (uint32_t)start.hooks);
        session_settle_attempt(session, st);
    }
    return st;
}

static Status lock_referenced(Session *session, const PlannedStatement *plan)
{
    Status st = OK;
    TxnVerdict verdict;

    for (uint32_t i = 0; !plan->reads_only && i < plan->tables_count; i++) {
        const Table *table = find_table(session->catalog, plan->tables[i]);

        for (uint32_t k = 0; table && k < table->foreign_keys_count; k++)
            TRY(txn_lock_table(&session->ctx, session->txn, table->foreign_keys[k].references,
                               TABLE_ROW_SHARE, false, &verdict));
    }
done:
    return st;
}

static bool copy_runs_routines(const PlannedStatement *plan, const CopyIn *in)
{
    return plan->runs_routines || (in && in->where && expr_traits(in->where).has_routine);
}

/* The notices of rows that ON_ERROR skips are sent at once, so such a COPY cannot run again. */
static bool suits_copy(const Session *session, const PlannedStatement *plan, const CopyIn *in)
{
    const RouteContext *node = &session->routing.context;

    if (in == NULL)
        return plan->reads_only && !plan->runs_routines;
    if (copy_runs_routines(plan, in) &&
        (!node->carries_portals || !node->can_rewind || in->options.skips_errors))
        return false;
    return !copy_in_draws_singly(in, session->catalog) &&
           !(in->where && expr_traits(in->where).has_placed_builtin);
}

Status delegation_admit_copy(Session *session, const PlannedStatement *plan, const CopyIn *in)
{
    if (!session_coordinates(session))
        return OK;
    if (!suits_copy(session, plan, in) || !delegation_suits_plan(session, plan))
        return move_to_leader(session, &session->ctx);
    return lock_referenced(session, plan);
}

Status delegation_begin_copy(Session *session, const PlannedStatement *plan, const CopyIn *in)
{
    bool may_move = copy_runs_routines(plan, in);

    if (!session_coordinates(session))
        return OK;
    Status st =
        begin_statement(session, session->request.scope, plan,
                        (DelegatedStatement){.nests_snapshots = may_move, .is_final = !may_move});
    session->routing.keeps_copied = may_move && st == OK;
    return st;
}

Status delegation_check_copied(Session *session)
{
    return session->routing.copied.len > COPIED_BYTES_MAX ? move_to_leader(session, &session->ctx)
                                                          : OK;
}

void delegation_end_copy(Session *session, Run *run, Status st)
{
    Routing *routing = &session->routing;

    if (!session_coordinates(session) || !routing->keeps_copied)
        return;
    routing->copy_has_ended = run->copy_in->client_done;
    routing->keeps_copied = st == STATUS_MOVE && run->rows_sent && cursors_are_portable(session);
    if (routing->keeps_copied)
        run->rows_sent = false;
    else
        strbuf_free(&routing->copied);
}

void delegation_fail_copy(Session *session)
{
    session->routing.keeps_copied = false;
    strbuf_free(&session->routing.copied);
    if (session->txn)
        (void)delegation_end(session, E_QUERY_CANCELED);
}

Status delegation_admit_consequence(Session *session, const PlannedStatement *plan)
{
    return !session_coordinates(session) ||
                   (delegation_suits_plan(session, plan) && delegation_suits_cursors(session, plan))
               ? OK
               : move_to_leader(session, &session->ctx);
}

Status delegation_admit_partition(Session *session, Oid partition)
{
    const Table *table = find_table(session->catalog, partition);

    if (!session_coordinates(session))
        return OK;
    if (table && !suits_table(session, table, TABLE_ROW_EXCLUSIVE))
        return move_to_leader(session, &session->ctx);
    return txn_confirm_definitions(&session->ctx, session->txn);
}

Status delegation_enter_checks(Session *session)
{
    if (!session_coordinates(session))
        return OK;
    catalog_begin_statement(session->catalog);
    move_note_start(session);
    return txn_is_pinned(session->txn) ? validate(session, false) : enter_unpinned(session);
}

Status delegation_begin_checks(Session *session)
{
    if (!session_coordinates(session))
        return OK;
    return txn_begin_delegated_statement(&session->ctx, session->txn,
                                         &(DelegatedStatement){.can_retry = true});
}

Status delegation_begin_nested(Session *session, const PlannedStatement *plan)
{
    describe(session, plan);
    if (!session_coordinates(session))
        return OK;
    DelegatedStatement statement = {
        .nests_snapshots = true, .is_nested = true, .inherits = session->nested.frame->inherits};
    return txn_begin_delegated_statement(&session->ctx, session->txn, &statement);
}

Status delegation_end(Session *session, Status st)
{
    txn_expect_row(session->txn, (RowOp){0});
    txn_note_small_statement(session->txn, false);
    if (session->nested.frame)
        return st;
    txn_drop_shard_copies(session->txn);
    if (st == OK && session_coordinates(session))
        st = txn_fix_delegated_snapshot(&session->ctx, session->txn);
    txn_offer_route(session->txn, false);
    txn_end_delegated_statement(session->txn);
    session_settle_notices(session, st);
    return st;
}
