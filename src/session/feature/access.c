// SPDX-License-Identifier: Apache-2.0
//
// The fields of a session that features may read and change.
// See feature.h.
#include "catalog/security/tenant.h"
#include "exec/referential/referential.h"
#include "session/session_int.h"

Node *session_node(const Session *session)
{
    return session->node;
}

Scope *session_scope(const Session *session)
{
    return session->scope;
}

const SessionInfo *session_info(const Session *session)
{
    return &session->info;
}

const SessionOptions *session_options(const Session *session)
{
    return &session->options;
}

Catalog *session_catalog(const Session *session)
{
    return session->catalog;
}

uint64_t session_plan_epoch(Session *session)
{
    if (session->search_path_stale ||
        session->search_path_version != catalog_version(session->catalog))
        session_check_names(session);
    return session->plan_epoch;
}

Oid session_database_oid(const Session *session)
{
    return session->database;
}

Oid session_role(const Session *session)
{
    return session->role;
}

Txn *session_txn(const Session *session)
{
    return session->txn;
}

bool session_is_read_only(const Session *session)
{
    return session->read_only;
}

bool session_is_on_loop(const Session *session)
{
    return session->request.on_loop;
}

bool session_is_streaming(const Session *session)
{
    return session->is_streaming;
}

bool session_awaits_repeatable_snapshot(const Session *session)
{
    return session->block == BLOCK_EXPLICIT && session->isolation == ISOLATION_REPEATABLE_READ &&
           !(session->txn && txn_snapshot_ts(session->txn));
}

const PlannedStatement *session_cursor_plan(const Session *session, Str name)
{
    const Portal *portal = strmap_get(session->portals, name);

    return portal && portal->prepared ? &portal->prepared->plan : NULL;
}

Status session_pass_error(Session *session, FuncCall *call, Status status)
{
    if (status != OK && call->ctx != &session->ctx)
        error_adopt(call->ctx, &session->ctx);
    return status;
}

void session_expire_rows(Session *session)
{
    ASSERT(session->options.background);
    session->options.expires_rows = true;
}

void session_accept_commands(Session *session)
{
    session->takes_commands = true;
}

void session_set_streaming(Session *session, bool is_streaming)
{
    session->is_streaming = is_streaming;
    if (!is_streaming)
        return;
    session_set_deadline(&session->statement_deadline_ns, INT64_MAX);
    session_set_deadline(&session->transaction_deadline_ns, INT64_MAX);
}

const NestedFrame *nested_frame(const Session *session)
{
    return session->nested.frame;
}

const ActiveStatement *nested_active_statement(const Session *session)
{
    return session->nested.active;
}

Status nested_wait_for_lock(Session *session, Ctx *ctx)
{
    return session->nested.waiter.wait(session, ctx);
}

void nested_act_as_replica(Session *session, Oid table)
{
    session->nested.synced_table = table;
}

Status nested_begin_change(Session *session)
{
    Status st = OK;

    TRY(session_txn_ensure(session));
    deferred_keys_defer_claims(session->deferred);
    session->nested.applies_change = true;
done:
    return st;
}

void nested_end_change(Session *session)
{
    session->nested.applies_change = false;
}

bool nested_has_deferred_triggers(const Session *session)
{
    return session->txn && session->deferred && deferred_keys_triggers(session->deferred)->first;
}

void session_identity(const Session *session, SessionIdentity *out)
{
    const Catalog *catalog = session->catalog;
    const Object *role = catalog_by_oid(catalog, session->login_role);
    const Object *database = catalog_by_oid(catalog, session->database);

    *out = (SessionIdentity){
        .role = session->login_role,
        .database = session->database,
        .role_limit = role ? ((const Role *)role)->connection_limit : -1,
        .database_limit = database ? ((const Database *)database)->connection_limit : -1,
        .superuser = role && ((const Role *)role)->superuser,
        .tenant = session->info.tenant,
        .tenant_limit = (int32_t)tenant_limit(catalog_by_oid(catalog, session->info.tenant),
                                              TENANT_CONNECTIONS),
    };
}

Str session_user(const Session *session)
{
    return session->info.session_user;
}

Str session_database(const Session *session)
{
    return session->info.database;
}
