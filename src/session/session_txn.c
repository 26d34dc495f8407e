// SPDX-License-Identifier: Apache-2.0
//
// A session's transaction: begun by the first statement that needs one, ended by COMMIT, ROLLBACK
// or the end of the request. Settings changed inside it go back with it. One thread at a time.
#include "session/session_concurrency.h"
#include "session/session_constraints.h"
#include "session/session_cursor.h"
#include "session/session_int.h"
#include "session/session_past.h"
#include "session/session_replay.h"
#include "session/session_temp.h"

#include "catalog/acl.h"
#include "catalog/lookup.h"
#include "catalog/prepared.h"
#include "catalog/replica.h"
#include "catalog/temporary.h"
#include "exec/incremental/incremental.h"
#include "exec/referential/referential.h"
#include "foreign/remote.h"
#include "os/clock.h"
#include "session/audit/audit.h"
#include "session/notify/notify.h"
#include "session/open_query.h"
#include "session/route/move.h"
#include "storage/replica/gate.h"
#include "storage/replica/replica.h"
#include "txn/delegated.h"
#include "txn/drawn.h"
#include "txn/lock.h"
#include "txn/prepared.h"
#include "txn/read_only.h"
#include "txn/remote.h"
#include "txn/replica.h"
#include "txn/shown.h"
#include "txn/transient.h"
#include "txn/undo.h"

/* A session's own thread waits for no slower disk. */
#define LEAD_NS_MAX 1000000

static Isolation isolation_from(int64_t choice)
{
    static const Isolation by_choice[] = {ISOLATION_SERIALIZABLE, ISOLATION_REPEATABLE_READ,
                                          ISOLATION_READ_COMMITTED, ISOLATION_READ_COMMITTED};
    return by_choice[choice];
}

bool session_is_ahead_of_log(const Session *session)
{
    return session->shown_ts && session->shown_ts > storage_durable_ts(session->node->storage);
}

static void roll_back(Session *session)
{
    session->shown_ts = MAX(session->shown_ts, txn_shown_ts(session->txn));
    txn_abort(session->txn);
}

void session_read_clock(Session *session)
{
    if (session->txn == NULL && !session->has_start)
        session->io.now_us = clock_wall_us() - EPOCH_2000_US;
}

Status session_txn_ensure(Session *session)
{
    Status st = OK;

    if (session->txn) {
        txn_allow_temporary_writes(session->txn, false);
        catalog_begin_statement(session->catalog);
        return UNLIKELY(session->lacks_past) ? session_past_begin(session) : OK;
    }
    TxnOptions options = {
        .isolation = session->isolation,
        .read_only = session->read_only,
        .deferrable = session->deferrable,
        .autocommit = session->block == BLOCK_NONE,
        .wake = session->options.wake,
        .wake_arg = session->options.wake_arg,
        .pid = session->info.backend_pid,
        .waiter = &session->nested.waiter,
    };
    session_read_clock(session);
    session->has_start = false;
    session->info.transaction_start_us = session->io.now_us;
    TRY(txn_begin(&session->ctx, atomic_load(&session->node->txns), &options, &session->txn));
    txn_set_database(session->txn, session->database);
    if (session_is_ahead_of_log(session))
        txn_follow_holders(session->txn);
    session_audit_begin(session);
    activity_transaction(session->activity, txn_id(session->txn),
                         session->info.transaction_start_us);
    scope_reset(session->txn_scope);
    session->catalog =
        catalog_open(session->node->catalogs, session->txn_scope, session->database, session->txn);
    catalog_set_session(session->catalog, &session->info);
    catalog_set_temp(session->catalog, session->temp);
    catalog_forget_at_commit(session->catalog);
    catalog_begin_statement(session->catalog);
    session->deferred = deferred_keys_new(session->txn_scope);
    session->overlays = kept_overlays_new(session->txn_scope);
    if (UNLIKELY(session->remotes == NULL))
        session->remotes = remote_transactions_new(session->scope);
    session->info.remotes = session->remotes;
    tenancy_begin(session);
    st = session_past_begin(session);
    session->lacks_past = st != OK;
done:
    return st;
}

/* A handle for binding and look-ups outside a transaction. */
static void open_plain_catalog(Session *session)
{
    scope_reset(session->txn_scope);
    if (session->info.remotes)
        remote_transactions_end(session->info.remotes);
    session->info.remotes = NULL;
    session->catalog =
        catalog_open(session->node->catalogs, session->txn_scope, session->database, NULL);
    catalog_set_session(session->catalog, &session->info);
    catalog_set_temp(session->catalog, session->temp);
}

static void keep_settings(Session *session, Settings *kept, Settings *dropped)
{
    if (kept) {
        session_keep_custom_names(session->settings, kept);
        settings_free(session->settings);
        session->settings = kept;
        session_apply_settings(session);
    }
    settings_free(dropped);
    session->settings_before = NULL;
    session->settings_after = NULL;
}

static void drop_savepoints(Session *session)
{
    for (Savepoint *at = session->savepoints; at; at = at->outer) {
        settings_free(at->settings);
        settings_free(at->settings_after);
    }
    session->savepoints = NULL;
}

static void back_to_defaults(Session *session)
{
    const Settings *settings = session->settings;

    session_close_portals(session, false);
    activity_transaction(session->activity, 0, 0);
    session_set_deadline(&session->transaction_deadline_ns, INT64_MAX);
    session->block = BLOCK_NONE;
    session->routing.has_led = session->routing.block_lost = false;
    session->routing.wants_leader = session->routing.is_first = false;
    session->routing.delegates = session->routing.has_arrived = false;
    session_release_departed(session);
    session->txn = NULL;
    session->imports_snapshot = false;
    replay_end(session);
    session->deferred = NULL;
    session->overlays = NULL;
    notify_reset(session->notify);
    drop_savepoints(session);
    session->isolation =
        isolation_from(settings_int(settings, SETTING_DEFAULT_TRANSACTION_ISOLATION));
    session->read_uncommitted =
        settings_int(settings, SETTING_DEFAULT_TRANSACTION_ISOLATION) == CHOICE_READ_UNCOMMITTED;
    session->read_only = settings_bool(settings, SETTING_DEFAULT_TRANSACTION_READ_ONLY);
    session->deferrable = settings_bool(settings, SETTING_DEFAULT_TRANSACTION_DEFERRABLE);
    open_plain_catalog(session);
}

static void wake_durable(DurableWaiter *waiter, Status status)
{
    Session *session = (Session *)((char *)waiter - offsetof(Session, durable));
    void (*wake)(void *) = session->options.wake;
    void *arg = session->options.wake_arg;

    atomic_store(&session->durable_state, status == OK ? 1 : status == E_OUTCOME_UNKNOWN ? 3 : 2);
    if (wake)
        wake(arg);
    atomic_fetch_sub(&session->durable_wakes, 1);
}

static void prepare_wait(Session *session, Timestamp ts)
{
    session->durable.ts = ts;
    session->durable.wake = wake_durable;
    atomic_store(&session->durable_state, 0);
    atomic_fetch_add(&session->durable_wakes, 1);
}

static void await_durable(Session *session, Timestamp durable_ts, bool *waits)
{
    Storage *storage = session->node->storage;

    *waits = false;
    if (durable_ts == 0)
        return;
    if (session->leads_flushes && storage_flush_ns(storage) < LEAD_NS_MAX)
        storage_lead_flush(storage);
    prepare_wait(session, durable_ts);
    *waits = !storage_on_durable(storage, &session->durable);
    if (!*waits)
        atomic_fetch_sub(&session->durable_wakes, 1);
}

SessionStep session_await_commit(Session *session)
{
    if (!session->request.committing)
        return STEP_DONE;
    int state = atomic_load(&session->durable_state);
    if (state == 0)
        return STEP_WAIT;
    if (session->commit_tail && !session->commit_tail->finish(session->commit_tail, state == 1))
        return STEP_POOL;
    session->commit_tail = NULL;
    session->request.committing = false;
    if (state == 2)
        error_raise(&session->ctx, E_IO, "the log could not be written");
    if (state == 3)
        (void)storage_outcome_unknown(&session->ctx, session->node->storage);
    return STEP_DONE;
}

/* synchronous_commit's second choice. The next login, on any node, must see a role or database. */
static bool acknowledges_early(const Session *session)
{
    return settings_int(session->settings, SETTING_SYNCHRONOUS_COMMIT) == 1 &&
           !(session->txn && catalog_changes_shared_objects(session->catalog));
}

/* For work that continues after the commit: a procedure, or waking listeners. */
static Status wait_durable_here(Session *session, Timestamp durable_ts)
{
    exec_pool_wait_begin(session->node->pool);
    Status st = storage_wait_durable(&session->ctx, session->node->storage, durable_ts);
    exec_pool_wait_end(session->node->pool);
    return st;
}

static bool session_holds_too(const LockRow *locks, uint32_t count, const LockRow *lock)
{
    for (uint32_t i = 0; i < count; i++) {
        if (locks[i].pid == lock->pid && locks[i].owner != lock->owner &&
            locks[i].tag.kind == LOCK_ADVISORY && locks[i].tag.object == lock->tag.object &&
            str_equal(locks[i].tag.key, lock->tag.key))
            return true;
    }
    return false;
}

/* A prepared transaction must not keep locks that would block its former session for good. */
static Status check_detachable(Session *session)
{
    Status st = OK;
    Scope *scope = scope_open(session->scope, "locks");
    bool uses_temp = catalog_changes_temp_objects(session->catalog);
    LockRow *locks;
    uint32_t count = 0;

    if (catalog_has_temp_objects(session->catalog) ||
        (session->advisory && advisory_holds_any(session->advisory)))
        lock_list(txn_manager_locks(session->node->txns), scope, &locks, &count);
    for (uint32_t i = 0; i < count; i++) {
        const LockRow *lock = &locks[i];

        if (lock->owner != txn_id(session->txn))
            continue;
        if (lock->tag.kind == LOCK_ADVISORY && session_holds_too(locks, count, lock))
            FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED,
                 "cannot PREPARE while holding both session-level and transaction-level locks on "
                 "the same object");
        const Object *object = lock->tag.kind == LOCK_TABLE
                                   ? catalog_by_oid(session->catalog, lock->tag.object)
                                   : NULL;

        uses_temp |= object && catalog_is_temp(session->catalog, object);
    }
    if (uses_temp)
        FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED,
             "cannot PREPARE a transaction that has operated on temporary objects");
done:
    scope_close(scope);
    return st;
}

/* An event loop commits in a shard or a commit log of its own node; *waits then says that this will
   wake the session. */
static Status try_commit(Session *session, Timestamp *durable_ts, bool *waits)
{
    bool parks = waits && session->request.on_loop && txn_is_distributed(session->txn);

    if (parks)
        prepare_wait(session, 0);
    txn_offer_waiter(session->txn, parks ? &session->durable : NULL, &session->commit_tail);
    Status st = txn_try_commit(&session->ctx, session->txn, durable_ts);
    session->request.has_begun_commit = st == STATUS_TO_POOL;
    if (!parks)
        return st;
    *waits = session->durable.ts || session->commit_tail;
    if (!session->durable.ts) {
        atomic_store(&session->durable_state, 1);
        atomic_fetch_sub(&session->durable_wakes, 1);
    }
    return st;
}

static Status commit_notifying(Session *session, Timestamp *durable_ts)
{
    NotifyCommit commit = {session->txn, session->node->txns, session->node->pool,
                           acknowledges_early(session)};

    return notify_commit(&session->ctx, session->notify, &commit, durable_ts);
}

static Status finish_txn(Session *session, PreparedInfo *prepared, Timestamp *durable_ts,
                         bool *waits)
{
    Txn *txn = session->txn;
    bool has_written = txn_has_written(txn);
    bool saw_shards = txn_is_distributed(txn) && (!txn_is_pinned(txn) || txn_is_delegated(txn));
    Status st = prepared ? txn_prepare(&session->ctx, txn, prepared, durable_ts)
                : notify_is_pending(session->notify) ? commit_notifying(session, durable_ts)
                                                     : try_commit(session, durable_ts, waits);

    if (st == STATUS_TO_POOL)
        return st;
    if (st == E_SERIALIZATION_FAILURE && !prepared) {
        session->request.lost = replay_is_possible(session, true);
        if (session->request.lost)
            return st;
        roll_back(session);
    }
    session->txn = NULL;
    if (saw_shards)
        session->routing.shard_ts = txn_manager_newest_ts(session->node->txns);
    if (session->routing.used_sequence && !has_written) /* its reservation must be durable */
        *durable_ts = storage_installed_ts(session->node->storage);
    atomic_store_explicit(&session->routing.used_sequence, false, memory_order_relaxed);
    session_usage_end(&session->usage, st == OK);
    if (session->tenancy.use)
        tenancy_end(session, st == OK && has_written);
    if (st == OK && has_written)
        concurrency_note_won(session);
    return st;
}

static bool is_temporary_relation(void *arg, RelationId relation)
{
    Session *session = arg;
    const Object *object = catalog_by_relation_id(session->catalog, session->txn_scope, relation);

    return object && catalog_is_temp(session->catalog, object);
}

/* As finish_txn. Writes to temporary tables need not be durable, but the session must see them. */
static Status finish_with_temp(Session *session, Timestamp *durable_ts, bool *waits)
{
    txn_check_transient(session->txn, session->txn_scope, is_temporary_relation, session);
    Status st = finish_txn(session, NULL, durable_ts, waits);

    if (st == OK) {
        session->shown_ts = MAX(session->shown_ts, *durable_ts);
        *durable_ts = txn_without_transient(session->node->txns, *durable_ts);
    }
    return st;
}

/* There is no two-phase commit with other servers. They commit last before this one. */
static Status commit_remotes(Session *session, bool prepares)
{
    if (!remote_transactions_have_writes(session->info.remotes))
        return OK;
    if (prepares)
        return error_raise(&session->ctx, E_FEATURE_NOT_SUPPORTED,
                           "cannot PREPARE a transaction that has written to foreign tables");
    return remote_transactions_commit(&session->ctx, session->info.remotes);
}

/* Commits, or prepares under a name. Without `waits`, it returns when that is durable. */
static Status end_txn(Session *session, PreparedInfo *prepared, bool *waits)
{
    Status st = OK;
    Timestamp durable_ts = 0;

    if (waits)
        *waits = false;
    if (open_queries_complete(session) != OK || routine_fire_deferred(session, true) != OK ||
        session_check_deferred(session) != OK || (prepared && check_detachable(session) != OK) ||
        session_temp_before_commit(session) != OK ||
        notify_check(&session->ctx, session->notify, prepared != NULL) != OK ||
        (prepared ? session_audit_prepared(session, prepared->name, AUDIT_PREPARED,
                                           &prepared->audit_entry)
                  : session_audit_store(session)) != OK ||
        commit_remotes(session, prepared != NULL) != OK) {
        st = session->ctx.error.status;
        ASSERT(st != OK); /* a check that asked for the pool would lose the transaction unnoticed */
        if (session->block != BLOCK_EXPLICIT || !move_can_take(session))
            session_txn_abort(session);
        return st;
    }
    open_queries_end(session);
    bool early = prepared == NULL && acknowledges_early(session);
    bool notifies = notify_is_pending(session->notify);
    bool has_temp = session->txn && catalog_temp_schema(session->catalog) != OID_INVALID;
    if (has_temp && !prepared && !notifies && !session->routing.context.enabled)
        st = finish_with_temp(session, &durable_ts, waits);
    else if (session->txn)
        st = finish_txn(session, prepared, &durable_ts, waits);
    if (session->txn) /* to be committed on the pool, or to be run again */
        return st;
    session_audit_end(session, st == OK);
    if (st != OK) {
        keep_settings(session, session->settings_before, session->settings_after);
        back_to_defaults(session);
        return st;
    }
    keep_settings(session, session->settings_after, session->settings_before);
    session_keep_cursors(session);
    back_to_defaults(session);
    if (early)
        txn_acknowledge_early(atomic_load(&session->node->txns), durable_ts);
    else if (waits == NULL || session->nested.frame || notifies)
        st = wait_durable_here(session, durable_ts);
    else if (!*waits)
        await_durable(session, durable_ts, waits);
    if (notifies)
        notify_wake_listeners(session->notify);
    return st;
}

Status session_txn_commit(Session *session, bool *waits)
{
    return end_txn(session, NULL, waits);
}

void session_txn_abort(Session *session)
{
    open_queries_end(session);
    session_audit_end(session, false);
    if (session->txn) {
        roll_back(session);
        session_usage_end(&session->usage, false);
        quota_end(&session->tenancy.storage, false);
    }
    session->txn = NULL;
    session->waits_for_lock = session->has_start = false;
    keep_settings(session, session->settings_before, session->settings_after);
    back_to_defaults(session);
}

void session_set_savepoints(Session *session, Savepoint *innermost)
{
    session->savepoints = innermost;
    if (session->info.remotes)
        remote_transactions_set_depth(session->info.remotes, innermost ? innermost->depth : 0,
                                      false);
}

void session_push_savepoint(Session *session, Savepoint *savepoint)
{
    savepoint->mark = txn_savepoint(session->txn);
    savepoint->read_only = session->read_only;
    savepoint->outer = session->savepoints;
    savepoint->depth = savepoint->outer ? savepoint->outer->depth + 1 : 1;
    session_set_savepoints(session, savepoint);
}

void session_undo_remote_writes(Session *session, Savepoint *savepoint)
{
    ASSERT(savepoint->depth > 0);
    if (session->info.remotes)
        remote_transactions_set_depth(session->info.remotes, savepoint->depth - 1, true);
}

static void roll_back_to(Session *session, TxnSavepoint mark, void (*undo)(Txn *, TxnSavepoint))
{
    txn_cancel_wait(session->txn);
    mark.locks = MIN(mark.locks, txn_savepoint(session->txn).locks); /* before it is adopted */
    undo(session->txn, mark);
    catalog_refresh(session->catalog);
}

/* A rollback to a savepoint does not release them. */
static void keep_sequence_locks(Session *session)
{
    LockOwner *owner = txn_lock_owner(session->txn);
    uint8_t mode;
    LockTag tag;

    for (uint32_t i = 0; i < owner->held_count; i++) {
        lock_held_at(owner, i, &tag, &mode);
        const Object *object =
            tag.kind == LOCK_TABLE ? catalog_by_oid(session->catalog, tag.object) : NULL;

        if (object && object->kind == OBJECT_SEQUENCE)
            txn_keep_lock_at(session->txn, i);
    }
}

/* It takes its locks in the order in which the follower had them. */
Status session_txn_adopt(Session *session)
{
    uint64_t before = txn_savepoint(session->txn).locks;

    session->routing.has_arrived = false;
    Status st = session->block == BLOCK_FAILED ? OK : txn_adopt(&session->ctx, session->txn);
    uint64_t after = txn_savepoint(session->txn).locks;
    for (Savepoint *at = session->savepoints; at; at = at->outer)
        at->mark.locks = MIN(before + at->mark.locks, after);
    keep_sequence_locks(session);
    return st;
}

/* A failed block keeps nobody waiting: what it did since the last savepoint is undone at once. */
void session_txn_fail(Session *session)
{
    session->unopened = NULL;
    if (!session->request.has_begun_commit &&
        (session->block == BLOCK_EXPLICIT || session->block == BLOCK_FAILED)) {
        if (session->txn && session->block == BLOCK_EXPLICIT && session->savepoints)
            roll_back_to(session, session->savepoints->mark, txn_fail_to);
        else if (session->txn && session->block == BLOCK_EXPLICIT)
            roll_back_to(session, TXN_BEGINNING, txn_rollback_to);
        session->block = BLOCK_FAILED;
        return;
    }
    session_txn_abort(session);
}

static void set_modes(Session *session, const AstTransactionModes *modes)
{
    static const Isolation by_level[] = {ISOLATION_READ_COMMITTED, ISOLATION_READ_COMMITTED,
                                         ISOLATION_READ_COMMITTED, ISOLATION_REPEATABLE_READ,
                                         ISOLATION_SERIALIZABLE};

    if (modes->isolation != AST_ISOLATION_NONE) {
        session->isolation = by_level[modes->isolation];
        session->read_uncommitted = modes->isolation == AST_ISOLATION_READ_UNCOMMITTED;
    }
    if (modes->read_only != AST_UNSAID)
        session->read_only = modes->read_only == AST_ON;
    if (modes->deferrable != AST_UNSAID)
        session->deferrable = modes->deferrable == AST_ON;
}

static RunAnswer begin_block(Session *session, const AstTransaction *statement)
{
    if (session->block == BLOCK_EXPLICIT) {
        session_notice(session, NOTICE_WARNING, "25001",
                       "there is already a transaction in progress");
        AstSet set = {.kind = AST_SET_TRANSACTION, .modes = statement->modes};
        return session_answer(session, session_set_modes(session, &set));
    }
    session->block = BLOCK_EXPLICIT;
    session->routing.savepoints_lost = false;
    set_modes(session, &statement->modes);
    Status st = session_txn_ensure(session);
    if (st == OK)
        st = txn_set(&session->ctx, session->txn, session->isolation, session->read_only,
                     session->deferrable);
    if (st == OK)
        return RUN_OK;
    session_txn_abort(session);
    return RUN_FAILED;
}

static RunAnswer end_block(Session *session, bool commit, bool chain)
{
    static const AstIsolation levels[] = {
        [ISOLATION_READ_COMMITTED] = AST_ISOLATION_READ_COMMITTED,
        [ISOLATION_REPEATABLE_READ] = AST_ISOLATION_REPEATABLE_READ,
        [ISOLATION_SERIALIZABLE] = AST_ISOLATION_SERIALIZABLE,
    };
    AstTransaction again = {.kind = AST_TX_BEGIN,
                            .modes = {.isolation = levels[session->isolation],
                                      .read_only = session->read_only ? AST_ON : AST_OFF,
                                      .deferrable = session->deferrable ? AST_ON : AST_OFF}};
    bool waits = false;
    RunAnswer answer = RUN_OK;

    if (session->block != BLOCK_EXPLICIT && session->block != BLOCK_FAILED) {
        if (chain)
            return session_answer(session,
                                  error_raise(&session->ctx, E_NO_ACTIVE_TRANSACTION,
                                              "%s AND CHAIN can only be used in transaction blocks",
                                              commit ? "COMMIT" : "ROLLBACK"));
        session_notice(session, NOTICE_WARNING, "25P01", "there is no transaction in progress");
    }
    if (session->isolation == ISOLATION_READ_COMMITTED && session->read_uncommitted)
        again.modes.isolation = AST_ISOLATION_READ_UNCOMMITTED;
    if (commit && session->block != BLOCK_FAILED)
        answer = session_answer(session, session_txn_commit(session, &waits));
    else
        session_txn_abort(session);
    if (answer == RUN_OK && chain)
        answer = begin_block(session, &again);
    session->request.committing = waits;
    return answer;
}

static Savepoint *find_savepoint(Session *session, Str name)
{
    Savepoint *at = session->savepoints;

    while (at && !str_equal(at->name, name))
        at = at->outer;
    if (at == NULL)
        error_raise(&session->ctx, E_INVALID_SAVEPOINT, "savepoint \"%.*s\" does not exist",
                    (int)name.len, name.ptr);
    return at;
}

static const char *savepoint_command(AstTransactionKind kind)
{
    return kind == AST_TX_SAVEPOINT ? "SAVEPOINT"
           : kind == AST_TX_RELEASE ? "RELEASE SAVEPOINT"
                                    : "ROLLBACK TO SAVEPOINT";
}

static RunAnswer savepoint_statement(Session *session, const AstTransaction *statement)
{
    Savepoint *savepoint;

    if (session->block != BLOCK_EXPLICIT && session->block != BLOCK_FAILED)
        return session_answer(session, error_raise(&session->ctx, E_NO_ACTIVE_TRANSACTION,
                                                   "%s can only be used in transaction blocks",
                                                   savepoint_command(statement->kind)));
    if (statement->kind == AST_TX_SAVEPOINT) {
        savepoint = scope_new(session->txn_scope, Savepoint);
        savepoint->name = str_copy(session->txn_scope, statement->savepoint);
        session_push_savepoint(session, savepoint);
        return RUN_OK;
    }
    if (session->block == BLOCK_FAILED && !session->savepoints && session->routing.savepoints_lost)
        return session_answer(session, storage_leader_changed(&session->ctx));
    savepoint = find_savepoint(session, statement->savepoint);
    if (savepoint == NULL)
        return RUN_FAILED;
    if (session->read_only != savepoint->read_only && !txn_past(session->txn)) {
        session->read_only = savepoint->read_only;
        txn_suspend_writes(session->txn, session->read_only);
    }
    if (statement->kind == AST_TX_RELEASE) {
        session_settings_release(session, savepoint);
        session_set_savepoints(session, savepoint->outer);
        return RUN_OK;
    }
    session_close_cursors_since(session, savepoint);
    session_settings_rollback(session, savepoint);
    roll_back_to(session, savepoint->mark, txn_rollback_to);
    session_undo_remote_writes(session, savepoint);
    session_set_savepoints(session, savepoint);
    session->block = BLOCK_EXPLICIT;
    return RUN_OK;
}

/* PREPARE TRANSACTION: the transaction leaves the session. */
static RunAnswer prepare_block(Session *session, const AstTransaction *statement)
{
    bool waits = false;
    PreparedInfo info = {.name = statement->gid,
                         .owner = session->role,
                         .database = session->database,
                         .prepared_us = clock_wall_us()};

    if (session->block != BLOCK_EXPLICIT) {
        if (session->block != BLOCK_FAILED)
            session_notice(session, NOTICE_WARNING, "25P01", "there is no transaction in progress");
        session_txn_abort(session);
        return RUN_OK;
    }
    if (info.name.len > PREPARED_NAME_BYTES_MAX)
        return session_answer(session, error_raise(&session->ctx, E_INVALID_PARAMETER_VALUE,
                                                   "transaction identifier \"%.*s\" is too long",
                                                   (int)info.name.len, info.name.ptr));
    info.transaction = txn_id(session->txn);
    RunAnswer answer = session_answer(session, end_txn(session, &info, &waits));
    session->request.committing = waits;
    return answer;
}

/* Whose it is: others, and other databases, leave it alone. Unknown names are found out later.
   Earlier releases could drop its database; it can then be rolled back from any. */
static Status check_prepared(Session *session, Str name, bool commits)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "prepared transactions");
    PreparedInfo *all;
    uint32_t count;

    txn_list_prepared(atomic_load(&session->node->txns), scope, &all, &count);
    for (uint32_t i = 0; i < count; i++) {
        if (!str_equal(all[i].name, name))
            continue;
        if (all[i].owner != session->role && !acl_is_superuser(session->catalog, session->role)) {
            error_raise(&session->ctx, E_INSUFFICIENT_PRIVILEGE,
                        "permission denied to finish prepared transaction");
            error_hint(&session->ctx,
                       "Must be superuser or the user that prepared the transaction.");
            st = E_INSUFFICIENT_PRIVILEGE;
        } else if (all[i].database != session->database &&
                   (commits || catalog_by_oid(session->catalog, all[i].database))) {
            error_raise(&session->ctx, E_FEATURE_NOT_SUPPORTED,
                        "prepared transaction belongs to another database");
            error_hint(&session->ctx, "Connect to the database where the transaction was prepared "
                                      "to finish it.");
            st = E_FEATURE_NOT_SUPPORTED;
        }
    }
    scope_close(scope);
    return st;
}

static RunAnswer finish_prepared(Session *session, const AstTransaction *statement)
{
    Status st = OK;
    Timestamp durable_ts = 0;
    bool waits = false;

    TRY(session_check_no_block(session, &statement->node));
    bool commits = statement->kind == AST_TX_COMMIT_PREPARED;
    TRY(check_prepared(session, statement->gid, commits));
    Str entry;
    TRY(session_audit_prepared(session, statement->gid,
                               commits ? AUDIT_COMMITTED : AUDIT_ROLLED_BACK, &entry));
    PreparedEnd end = {commits, entry, catalog_publish_prepared, catalog_manager(session->catalog)};

    st = txn_finish_prepared(&session->ctx, atomic_load(&session->node->txns), statement->gid, &end,
                             &durable_ts);
    session_audit_end(session, st == OK);
    TRY(st);
    await_durable(session, durable_ts, &waits);
    session->request.committing = waits;
done:
    return session_answer(session, st);
}

RunAnswer session_transaction_statement(Session *session, const AstTransaction *statement)
{
    switch (statement->kind) {
    case AST_TX_BEGIN:
    case AST_TX_START: return begin_block(session, statement);
    case AST_TX_COMMIT:
    case AST_TX_ROLLBACK:
        return end_block(session, statement->kind == AST_TX_COMMIT, statement->chain);
    case AST_TX_SAVEPOINT:
    case AST_TX_RELEASE:
    case AST_TX_ROLLBACK_TO: return savepoint_statement(session, statement);
    case AST_TX_PREPARE: return prepare_block(session, statement);
    case AST_TX_COMMIT_PREPARED:
    case AST_TX_ROLLBACK_PREPARED: break;
    }
    return finish_prepared(session, statement);
}
