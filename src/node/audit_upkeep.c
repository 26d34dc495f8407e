// SPDX-License-Identifier: Apache-2.0
//
// A round reads the journals at one snapshot, in commit order, and deletes entries only when the
// log has synced them. The log knows its newest commit, so a crash in between repeats nothing
// (AUDIT-1). See audit_upkeep.h.
#include "node/audit_upkeep.h"

#include "audit/log.h"
#include "base/memory.h"
#include "node/node_int.h"
#include "os/clock.h"
#include "os/path.h"
#include "session/audit/node_audit.h"
#include "session/node_state.h"
#include "storage/journal/journal.h"
#include "storage/sharded/shard_storage.h"
#include "txn/journal/audit.h"

#define ROUND_ENTRIES_MAX 16384u

typedef struct AuditUpkeep {
    Node *node;
    StrBuf from; /* the key that the next round starts at */
} AuditUpkeep;

typedef struct Round {
    WriteSet *deletions;
    StrBuf last_key;
    uint32_t count;
    Timestamp floor_ts; /* all entries up to it have been read */
    bool has_sets;
} Round;

static void warn(void *node, const char *message)
{
    node_warn(node, message);
}

static bool is_off(const Node *node)
{
    return str_is(settings_string(node->settings, SETTING_AUDIT_DIR), "off");
}

Status audit_upkeep_open_log(Ctx *ctx, Node *node, const NodeOptions *options)
{
    Str dir = settings_string(node->settings, SETTING_AUDIT_DIR);
    bool serves = options->embedded || options->clustered || options->served;

    node->is_audit_waived = options->read_only || is_off(node);
    node->ends_audit = serves && is_off(node);
    if (node->is_audit_waived || !serves || dir.len == 0)
        return OK;
    AuditLogOptions log = {.dir = {.files = files_os(),
                                   .path = files_absolute(node->scope, str_to_c(node->scope, dir)),
                                   .master = node_audit_master(node->scope, node->settings)},
                           .keeps_literals = settings_bool(node->settings, SETTING_AUDIT_LITERALS),
                           .warn = warn,
                           .warn_arg = node};
    if (node->dir && path_is_within(log.dir.path, node->dir))
        return error_raise(ctx, E_CONFIG_FILE, "audit_dir must be outside the data directory");
    if (!log.dir.master.wrap &&
        !str_is(settings_string(node->settings, SETTING_AUDIT_KEY), AUDIT_KEY_UNPROTECTED) &&
        audit_keys_require(ctx, node->scope, &log.dir) != OK)
        return ctx->error.status;
    return audit_log_open(ctx, &log, &node->audit);
}

static Status mark_database(Ctx *ctx, Scope *scope, Node *node, bool is_audited)
{
    Status st = OK;
    WriteSet *set = writeset_new();
    Timestamp ts;
    Str mark;

    TRY(node_compliance_row(ctx, scope, node, AUDITED_KEY, &mark));
    if ((mark.ptr != NULL) == is_audited)
        goto done;
    TRY(is_audited
            ? writeset_put(ctx, set, RELATION_COMPLIANCE, AUDITED_KEY, STR("\1"), TIMESTAMP_MAX)
            : writeset_delete(ctx, set, RELATION_COMPLIANCE, AUDITED_KEY, TIMESTAMP_MAX));
    TRY(storage_commit(ctx, node->storage, set, 0, NULL, NULL, &ts));
done:
    writeset_free(set);
    return st;
}

static Status read_entries(Ctx *ctx, Scope *scope, AuditUpkeep *self, Round *round)
{
    Status st = OK;
    Node *node = self->node;
    const Snapshot *snapshot;
    JournalEntry entry = {0};
    JournalScan *scan;
    Txn *txn = NULL;

    TRY(txn_begin(ctx, node->txns, &(TxnOptions){.read_only = true}, &txn));
    TRY(txn_statement_begin(ctx, txn, false, &snapshot));
    TRY(storage_wait_durable(ctx, node->storage, snapshot->read_ts));
    TRY(journal_scan_audit(ctx, scope, snapshot, (KeyRange){.low = strbuf_str(&self->from)},
                           &scan));
    for (; round->count < ROUND_ENTRIES_MAX; round->count++) {
        TRY(journal_scan_next(ctx, scan, &entry));
        if (entry.ts == 0)
            break;
        uint8_t set = entry.key.len > sizeof(JournalKey) ? entry.key.ptr[sizeof(JournalKey)] : 0;
        TRY(audit_log_add_commit(ctx, node->audit, (AuditCommit){entry.ts, entry.number, set},
                                 entry.bytes));
        if (set == 0)
            TRY(writeset_delete(ctx, round->deletions, RELATION_AUDIT, entry.key, TIMESTAMP_MAX));
        round->has_sets |= set != 0;
        strbuf_clear(&round->last_key);
        strbuf_append_str(&round->last_key, entry.key);
    }
    round->floor_ts = entry.ts ? entry.ts - 1 : snapshot->cluster_ts;
done:
    scope_reset(scope);
    if (txn)
        txn_abort(txn);
    return st;
}

static Status drain(Ctx *ctx, Scope *scope, AuditUpkeep *self, bool *has_more)
{
    Status st = OK;
    Node *node = self->node;
    Round round = {.deletions = writeset_new()};
    Timestamp ts;

    *has_more = false;
    if (!txn_manager_sees_all_audit(node->txns))
        goto done;
    TRY(read_entries(ctx, scope, self, &round));
    if (round.count) {
        TRY(audit_log_await(ctx, node->audit, AUDIT_EVERYTHING));
        if (!writeset_is_empty(round.deletions))
            TRY(storage_commit(ctx, node->storage, round.deletions, 0, NULL, NULL, &ts));
        if (round.has_sets)
            txn_manager_trim_audit(node->txns, round.floor_ts);
        strbuf_clear(&self->from);
        strbuf_append_str(&self->from, strbuf_str(&round.last_key));
        strbuf_append_char(&self->from, '\0');
    }
    *has_more = round.count == ROUND_ENTRIES_MAX;
done:
    strbuf_free(&round.last_key);
    writeset_free(round.deletions);
    return st;
}

Status audit_upkeep_step(Job *job)
{
    bool has_more;
    Status st = drain(job->ctx, job->scope, job->state, &has_more);

    if (has_more)
        job->rest_ns = 0;
    return st;
}

/* What is left stays in the database, for the next start or the next leader. */
Status audit_upkeep_finish(Job *job, bool saves UNUSED)
{
    bool has_more = true;

    while (has_more && !*job->ctx->cancel) {
        if (drain(job->ctx, job->scope, job->state, &has_more) != OK)
            error_clear(job->ctx);
    }
    return OK;
}

bool audit_upkeep_is_needed(const Node *node)
{
    return node->audit != NULL;
}

Status audit_upkeep_start(Job *job)
{
    AuditUpkeep *self = job->state = scope_new(job->lifetime, AuditUpkeep);

    self->node = job->node;
    strbuf_init_in(&self->from, job->lifetime);
    job->rest_ns = 0; /* for what a crash has left */
    return OK;
}

Status audit_upkeep_prepare(Ctx *ctx, Node *node)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "audit upkeep");
    AuditStatus status;

    if (node->audit || node->ends_audit)
        TRY(mark_database(ctx, scope, node, node->audit != NULL));
    if (!node->audit)
        goto done;
    /* After a restore, or with a clock that was set back, new commits must still sort last. */
    audit_log_status(node->audit, scope, &status);
    storage_raise_clock(node->storage, status.last_commit.ts);
done:
    scope_close(scope);
    return st;
}
