// SPDX-License-Identifier: Apache-2.0
//
// VACUUM (ERASE). It first replaces the live rows that may quote deleted ones (statistics, journal
// entries, rows with dropped columns, incremental views), then commits the request, and waits for
// the nodes. See retention.h.
#include "features/retention/erase_report.h"

#include "catalog/acl.h"
#include "features/retention/erase_copies.h"
#include "features/retention/retention_int.h"
#include "os/clock.h"
#include "os/host.h"
#include "session/audit/node_audit.h"
#include "session/node_state.h"
#include "session/route/route.h"
#include "session/session_role.h"
#include "storage/journal/journal.h"
#include "txn/journal/journal.h"
#include "txn/remote.h"

#define REQUEST_KEY    STR("erase")
#define REQUEST_FORMAT 1u
#define POLL_NS        INT64_C(50000000)
#define JOURNALS_NS    INT64_C(3000000000)
#define PATIENCE_MS    10000

Status erase_read_request(Ctx *ctx, Scope *scope, Node *node, EraseRequest *out)
{
    ByteReader row = {0};
    Status st = node_compliance_row(ctx, scope, node, REQUEST_KEY, &row.rest);

    out->ts = bytes_take_u8(&row) == REQUEST_FORMAT ? bytes_take_u64(&row) : 0;
    out->sets = row.rest;
    return st;
}

Status erase_put_request(Ctx *ctx, Storage *storage, EraseRequest request, WriteSet *set)
{
    StrBuf row = {0};

    bytes_put_u8(&row, REQUEST_FORMAT);
    bytes_put_u64(&row, request.ts);
    strbuf_append_str(&row, request.sets);
    Status st =
        writeset_put(ctx, set, RELATION_COMPLIANCE, REQUEST_KEY, strbuf_str(&row), TIMESTAMP_MAX);
    strbuf_free(&row);
    return st == OK ? storage_forget_hot_rows(ctx, storage, set) : st;
}

typedef struct Databases {
    Scope *scope;
    ARRAY(Oid) oids;
} Databases;

static bool add_database(void *arg, const Object *object)
{
    Databases *all = arg;

    if (object->oid != OID_DATABASE_TEMPLATE0)
        array_push(all->scope, &all->oids, object->oid);
    return true;
}

static int64_t patience_ms(const Session *session)
{
    int64_t ms = settings_int(session_settings(session), SETTING_LOCK_TIMEOUT);

    return ms ? ms : PATIENCE_MS;
}

static Status find_journal_entries(Ctx *ctx, Node *node, Timestamp ts, bool *has_entries)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "journals");
    JournalEntry change = {0}, audit = {0};
    JournalKey end;
    KeyRange range = {.high = journal_key(&end, ts + 1, 0), .has_high = true};
    const Snapshot *snapshot;
    JournalScan *scan;
    Txn *txn = NULL;

    TRY(txn_begin(ctx, node->txns, &(TxnOptions){.read_only = true}, &txn));
    TRY(txn_statement_begin(ctx, txn, false, &snapshot));
    TRY(journal_scan_open(ctx, scope, snapshot, range, false, &scan));
    TRY(journal_scan_next(ctx, scan, &change));
    TRY(journal_scan_audit(ctx, scope, snapshot, range, &scan));
    TRY(journal_scan_next(ctx, scan, &audit));
done:
    *has_entries = change.ts || audit.ts;
    scope_close(scope);
    if (txn)
        txn_abort(txn);
    return st;
}

static Status await_journals(Session *session, Copies *copies)
{
    Status st = OK;
    Timestamp ts = txn_manager_cluster_ts(session_node(session)->txns);
    int64_t deadline_ns = clock_mono_ns() + JOURNALS_NS;
    bool has_entries;

    while ((st = find_journal_entries(session_ctx(session), session_node(session), ts,
                                      &has_entries)) == OK &&
           has_entries && clock_mono_ns() < deadline_ns)
        TRY(host_sleep_until(session_ctx(session), clock_mono_ns() + POLL_NS));
    if (st == OK && has_entries)
        copies_add(copies, (ErasePlace){"journal", "of changes",
                                        "a replication slot or the audit log has not taken them "
                                        "yet; erase again when it has",
                                        false});
done:
    return st;
}

/* The sets come first: a node that sees the request can count on theirs. */
static Status request(Ctx *ctx, Node *node, const Copies *copies, Timestamp *out)
{
    Status st = OK;
    WriteSet *set = writeset_new();
    StrBuf sets = {0};
    Timestamp commit_ts;

    *out = txn_manager_cluster_ts(node->txns);
    TRY(txn_manager_erase_sets(ctx, node->txns, out, &sets));
    TRY(erase_put_request(ctx, node->storage, (EraseRequest){*out, strbuf_str(&sets)}, set));
    TRY(copies_put(ctx, copies, *out, set));
    TRY(storage_commit(ctx, node->storage, set, 0, NULL, NULL, &commit_ts));
    TRY(storage_wait_durable(ctx, node->storage, commit_ts));
done:
    strbuf_free(&sets);
    writeset_free(set);
    return st;
}

/* Until all nodes are done, or the others have been held up for a while. */
static Status await_nodes(Session *session, Scope *scope, Timestamp ts, EraseReport *out)
{
    Status st = OK;

    for (int64_t active_ns = clock_mono_ns();;) {
        scope_reset(scope);
        erase_report_nodes(scope, session_node(session), ts, out);
        active_ns = out->is_working ? clock_mono_ns() : active_ns;
        if (out->is_finished || clock_mono_ns() - active_ns > patience_ms(session) * 1000000)
            break;
        TRY(host_sleep_until(session_ctx(session), clock_mono_ns() + POLL_NS));
    }
    TRY(erase_report(session_ctx(session), scope, session_node(session), ts, out));
done:
    return st;
}

static Status check_allowed(Session *session)
{
    Ctx *ctx = session_ctx(session);

    if (!acl_is_superuser(session_catalog(session), session_role(session)))
        return error_raise(ctx, E_INSUFFICIENT_PRIVILEGE, "must be superuser to erase");
    if (node_is_replica(session_node(session)) || session_is_read_only(session))
        return error_raise(ctx, E_READ_ONLY_TRANSACTION,
                           "cannot execute VACUUM (ERASE) in a read-only transaction");
    return storage_writable_dir(session_node(session)->storage)
               ? OK
               : error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                             "VACUUM (ERASE) needs a writable data directory");
}

static Status erase(Session *session, Scope *scope)
{
    Status st = OK;
    Databases databases = {.scope = scope};
    Copies *copies = copies_new(scope, session, patience_ms(session));
    EraseReport report = {0};
    Timestamp ts;

    catalog_each(catalog_open(session_node(session)->catalogs, scope, 0, NULL), OBJECT_DATABASE,
                 add_database, &databases);
    for (uint32_t i = 0; i < databases.oids.count; i++)
        TRY(copies_renew(copies, databases.oids.data[i]));
    TRY(await_journals(session, copies));
    TRY(request(session_ctx(session), session_node(session), copies, &ts));
    TRY(copies_check_views(copies, ts));
    TRY(await_nodes(session, scope_open(scope, "erase report"), ts, &report));
    for (uint32_t i = 0; i < report.places.count; i++) {
        const ErasePlace *place = &report.places.data[i];
        if (!place->is_erased)
            session_notice(session, NOTICE_WARNING, "01000", "deleted rows may remain in %s %s: %s",
                           place->kind, place->name, place->detail);
    }
done:
    return st;
}

Status session_erase(Session *session, Scope *scope)
{
    Status st = check_allowed(session);

    if (st != OK)
        return st;
    exec_pool_wait_begin(session_node(session)->pool);
    st = erase(session, scope);
    exec_pool_wait_end(session_node(session)->pool);
    return st;
}
