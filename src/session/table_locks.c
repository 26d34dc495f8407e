// SPDX-License-Identifier: Apache-2.0
//
// See table_locks.h. As in PostgreSQL, a partition needs no privilege of its own, and what a view
// reads is checked against the view's owner, or against the caller if it is security_invoker.
#include "session/table_locks.h"

#include "catalog/acl.h"
#include "catalog/partition/inheritance.h"
#include "catalog/property/property.h"
#include "catalog/system_views.h"
#include "os/clock.h"
#include "txn/delegated.h"
#include "txn/rows/row_lock.h"

#define SNAPSHOT_GRACE_NS INT64_C(200000000)
#define POLL_NS           INT64_C(2000000)

/* LOCK TABLE asks for one of the privileges whose statements take such locks. */
static Status check_privilege(Session *session, Oid role, const Object *relation, TableLock mode)
{
    uint32_t enough = ACL_UPDATE | ACL_DELETE | ACL_TRUNCATE;

    if (mode == TABLE_ACCESS_SHARE)
        enough = ACL_SELECT;
    else if (mode == TABLE_ROW_EXCLUSIVE)
        enough |= ACL_INSERT;
    if ((acl_privileges(session->catalog, role, relation) & enough) ||
        (!acl_has_role(session->catalog, role, relation->owner) &&
         acl_may_maintain(session->catalog, role, relation)))
        return OK;
    return error_raise(&session->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for %s %.*s",
                       relation->kind == OBJECT_VIEW ? "view" : "table", STR_ARGS(relation->name));
}

static bool is_lockable(const Object *relation)
{
    return relation->kind == OBJECT_VIEW ||
           (relation->kind == OBJECT_TABLE && ((const Table *)relation)->definition == NULL);
}

static Status lock_one(Session *session, const Object *relation, const AstLock *ast)
{
    TxnVerdict verdict = TXN_GRANTED;
    Status st = txn_lock_table(&session->ctx, session->txn, relation->oid, (TableLock)ast->mode,
                               ast->nowait, &verdict);

    if (st == E_LOCK_NOT_AVAILABLE && ast->nowait) {
        error_clear(&session->ctx);
        return error_raise(&session->ctx, st, "could not obtain lock on relation \"%.*s\"",
                           STR_ARGS(relation->name));
    }
    return st == OK && verdict != TXN_GRANTED ? STATUS_LOCK_WAIT : st;
}

static Status lock_all(Session *session, const Object *relation, const AstLock *ast, bool only);

static Status lock_sources(Session *session, const View *view, const AstLock *ast)
{
    Status st = OK;
    bool is_invoker = property_is_true(&view->object, PROPERTY_OPTION "security_invoker");

    for (uint32_t i = 0; i < view->depends_count; i++) {
        const Object *source = catalog_by_oid(session->catalog, view->depends[i]);
        if (source == NULL || !is_lockable(source))
            continue;
        TRY(check_privilege(session, is_invoker ? session->role : view->object.owner, source,
                            (TableLock)ast->mode));
        TRY(lock_all(session, source, ast, false));
    }
done:
    return st;
}

static Status lock_all(Session *session, const Object *relation, const AstLock *ast, bool only)
{
    Status st = OK;
    ClassObjects partitions = {0};

    TRY(ctx_check_cancel(&session->ctx));
    TRY(lock_one(session, relation, ast));
    if (relation->kind == OBJECT_VIEW)
        return lock_sources(session, (const View *)relation, ast);
    if (!only)
        partitions = catalog_partitions(session->catalog, session->request.scope, relation->oid);
    for (uint32_t i = 0; i < partitions.count; i++) {
        Oid partition = ((const Partition *)partitions.data[i])->table;
        TRY(lock_all(session, catalog_by_oid(session->catalog, partition), ast, false));
    }
    if (only || relation->kind != OBJECT_TABLE)
        return OK;
    Tables family =
        inheritance_family(session->catalog, session->request.scope, (const Table *)relation);

    for (uint32_t i = 1; i < family.count; i++)
        TRY(lock_one(session, &family.data[i]->object, ast));
done:
    return st;
}

Status table_locks_take(Session *session, const Object *relation, const AstLock *ast, bool only)
{
    Status st = OK;
    uint64_t version = catalog_version(session->catalog);

    TRY(check_privilege(session, session->role, relation, (TableLock)ast->mode));
    TRY(lock_all(session, relation, ast, only));
    catalog_refresh(session->catalog);
    if (catalog_version(session->catalog) != version)
        st = STATUS_RETRY;
done:
    return st;
}

Status table_locks_take_catalog(Session *session, const SystemView *catalog, const AstLock *ast)
{
    bool is_allowed = (TableLock)ast->mode == TABLE_ACCESS_SHARE
                          ? system_view_allows(catalog, session->catalog, session->role)
                          : acl_is_superuser(session->catalog, session->role);

    if (!is_allowed)
        return error_raise(&session->ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for %s %s",
                           system_view_is_table(catalog) ? "table" : "view", catalog->name);
    return lock_one(session, &(Object){.oid = catalog->oid, .name = str_from(catalog->name)}, ast);
}

Status table_locks_maintain(Session *session, const MaintenanceLock *request, bool *is_locked)
{
    const char *obstacle = NULL;
    TxnVerdict verdict;

    txn_wait_in_place(session->txn, true);
    Status st = txn_lock_table(&session->ctx, session->txn, request->table,
                               TABLE_SHARE_UPDATE_EXCLUSIVE, request->skips_locked, &verdict);
    txn_wait_in_place(session->txn, false);
    if (st == E_LOCK_NOT_AVAILABLE && request->skips_locked) {
        error_clear(&session->ctx);
        obstacle = "lock not available";
    } else if (st != OK) {
        return st;
    }
    catalog_refresh(session->catalog);
    if (obstacle == NULL && catalog_by_oid(session->catalog, request->table) == NULL)
        obstacle = "relation no longer exists";
    *is_locked = obstacle == NULL;
    if (obstacle && request->name)
        session_notice(session, NOTICE_WARNING, st == OK ? "42P01" : "55P03",
                       "skipping %s of \"%s\" --- %s", request->verb, request->name, obstacle);
    return OK;
}

/* pg_statistic, which PostgreSQL's ANALYZE locks in the same mode. */
static const LockTag ANALYSIS_LOCK = {.kind = LOCK_TABLE, .object = 2619};

Status table_locks_announce_analysis(Session *session)
{
    bool is_granted;

    return txn_lock_here(&session->ctx, session->txn, &ANALYSIS_LOCK,
                         table_lock_bit(TABLE_ROW_EXCLUSIVE), INT64_MAX, &is_granted);
}

Status table_locks_await_background(Session *session)
{
    Status st = OK;
    Timestamp ts = storage_durable_ts(session->node->storage);
    uint8_t mode = table_lock_bit(TABLE_SHARE);
    bool is_granted;
    Event never;

    TRY(txn_lock_here(&session->ctx, session->txn, &ANALYSIS_LOCK, mode, INT64_MAX, &is_granted));
    txn_unlock_last(session->txn, &ANALYSIS_LOCK, mode);
    event_init(&never);
    for (int64_t deadline_ns = clock_mono_ns() + SNAPSHOT_GRACE_NS;
         txn_manager_horizon(session->node->txns) < ts && clock_mono_ns() < deadline_ns;)
        event_wait_until(&never, clock_mono_ns() + POLL_NS);
done:
    return st;
}
