// SPDX-License-Identifier: Apache-2.0
//
// A statement that spans several transactions, such as a procedure that commits, appears in the
// entry of each. See audit.h.
#include "session/audit/audit.h"

#include "audit/trail.h"
#include "catalog/acl.h"
#include "catalog/system_views.h"
#include "os/clock.h"
#include "os/path.h"
#include "session/audit/node_audit.h"
#include "sql/redact/redact.h"
#include "txn/journal/audit.h"
#include "txn/prepared.h"

/* Beyond so many in one statement, a repeated access is recorded again. */
#define GRANTS_MAX 4096u

typedef struct Grant {
    Oid relation, role;
    AuditAccess access;
} Grant;

typedef struct SessionAudit {
    AuditTrail *trail;
    ARRAY(Grant) grants; /* of the statement */
    StrBuf name;
    bool has_statement; /* the trail ends with the statement that is running */
    bool has_error;     /* that statement's is recorded */
    bool is_stored;     /* the commit under way carries the entry */
} SessionAudit;

static const char *protocol_of(const Session *session)
{
    return session->options.background                        ? "background"
           : session->node->is_embedded                       ? "embedded"
           : str_is(session->options.origin.protocol, "http") ? "http"
                                                              : "postgresql";
}

Status session_audit_open(Ctx *ctx, Session *session)
{
    Status st = OK;
    const SessionOptions *options = &session->options;

    TRY(node_audit_admit(ctx, session->node));
    if (!session->node->audit)
        return OK;
    SessionAudit *self = session->audit = scope_new(session->scope, SessionAudit);
    strbuf_init_in(&self->name, session->scope);
    self->trail = audit_trail_new(session->node->audit,
                                  &(AuditSource){.session = (uint32_t)session->info.backend_pid,
                                                 .user = options->user,
                                                 .database = options->database,
                                                 .client = options->client_address,
                                                 .protocol = str_from(protocol_of(session))});
done:
    return st;
}

void session_audit_embedded_login(const Session *session, const Error *error)
{
    if (session->node->is_embedded && !session->options.background)
        node_audit_login(session->node,
                         &(AuditSource){.session = (uint32_t)session->info.backend_pid,
                                        .user = session->options.user,
                                        .database = session->options.database,
                                        .protocol = STR("embedded")},
                         "", error);
}

void session_audit_close(Session *session)
{
    if (!session->audit)
        return;
    session_audit_end(session, false);
    audit_trail_free(session->audit->trail);
    session->audit = NULL;
}

Status session_audit_admit(Session *session, const AstNode *ast)
{
    if (!session->audit ||
        (ast_is(ast, AST_TRANSACTION) && ((const AstTransaction *)ast)->kind == AST_TX_ROLLBACK))
        return OK;
    return audit_log_check(&session->ctx, session->node->audit, session->now_ns);
}

// --- statements ---------------------------------------------------------------------------------

void session_audit_begin(Session *session)
{
    if (session->audit)
        audit_trail_identify(session->audit->trail, session->txn ? txn_id(session->txn) : 0,
                             settings_string(session->settings, SETTING_APPLICATION_NAME));
}

static const Object *find_relation(void *arg, const AstName *name)
{
    return session_find_relation(arg, name);
}

static void add_redacted(Session *session, AuditItem item)
{
    RedactOptions options = {settings_bool(session->node->settings, SETTING_AUDIT_LITERALS),
                             session->ctx.cancel, find_relation, session};
    StrBuf scratch = {0};

    item.text = audit_redact(item.text, &options, &scratch);
    audit_trail_add(session->audit->trail, item);
    strbuf_free(&scratch);
}

static void add_statement(Session *session, Str text, int64_t start_us)
{
    SessionAudit *self = session->audit;

    if (audit_trail_is_empty(self->trail))
        session_audit_begin(session);
    self->grants.count = 0;
    add_redacted(session, (AuditItem){AUDIT_STATEMENT, (uint64_t)start_us, session->info.user,
                                      str_trim(text)});
}

static void ensure_statement(Session *session)
{
    const Request *request = &session->request;
    Str text = request->run.text;

    if (session->audit->has_statement || !request->running)
        return;
    if (request->parsed && request->at < request->statements.count) {
        const AstStatement *one = (const AstStatement *)request->statements.items[request->at];
        if ((size_t)one->start + one->length <= request->text.len && one->length)
            text = str_make(request->text.ptr + one->start, one->length);
    }
    add_statement(session, text, session->info.statement_start_us + EPOCH_2000_US);
    session->audit->has_statement = true;
}

void session_audit_statement(Session *session)
{
    if (!session->audit)
        return;
    session->audit->has_statement = session->audit->has_error = false;
    catalog_refresh(session->catalog); /* redaction looks up tables */
    ensure_statement(session);
}

void session_audit_result(Session *session)
{
    uint64_t rows = session->request.run.rows;

    if (session->audit && session->audit->has_statement &&
        (rows || statement_is_planned(session->request.run.ast->kind)))
        audit_trail_add(session->audit->trail, (AuditItem){.kind = AUDIT_RESULT, .number = rows});
}

static void end_trail(SessionAudit *self, AuditOutcome outcome)
{
    if (audit_trail_is_empty(self->trail))
        audit_trail_clear(self->trail);
    else
        audit_trail_end(self->trail, outcome);
    self->has_statement = false;
}

static bool is_in_transaction(const Session *session)
{
    return session->txn || session->block == BLOCK_EXPLICIT || session->block == BLOCK_FAILED;
}

void session_audit_finish(Session *session)
{
    if (!session->audit)
        return;
    if (!is_in_transaction(session) && !audit_trail_is_empty(session->audit->trail))
        end_trail(session->audit, AUDIT_SUCCEEDED);
    session->audit->has_statement = false;
}

void session_audit_retract(Session *session)
{
    if (!session->audit || !session->audit->has_statement)
        return;
    audit_trail_retract(session->audit->trail);
    session->audit->has_statement = false;
}

void session_audit_handled(Session *session)
{
    const Error *error = &session->ctx.error;

    if (!session->audit || error->status != E_INSUFFICIENT_PRIVILEGE)
        return;
    ensure_statement(session);
    audit_trail_add(session->audit->trail,
                    (AuditItem){AUDIT_DENIAL, 0, session->info.user, str_from(error->message)});
}

/* Other messages are left out, since they may quote values. */
static void add_error(Session *session)
{
    ensure_statement(session);
    session_audit_handled(session);
    audit_trail_add(session->audit->trail,
                    (AuditItem){AUDIT_RESULT, 0, str_from(error_code(&session->ctx.error)), {0}});
    session->audit->has_error = true;
}

static AuditOutcome outcome_of_error(const Session *session)
{
    return session->ctx.error.status == E_OUTCOME_UNKNOWN ? AUDIT_UNKNOWN : AUDIT_FAILED;
}

void session_audit_failure(Session *session, Str text)
{
    SessionAudit *self = session->audit;
    bool is_running = session->request.running;

    if (!self)
        return;
    if (!self->has_error || (!is_running && text.len)) {
        if (!is_running && text.len)
            add_statement(session, text, clock_wall_us());
        add_error(session);
    }
    if (!is_in_transaction(session))
        end_trail(self, outcome_of_error(session));
    self->has_statement = false;
}

// --- access decisions ---------------------------------------------------------------------------

void session_audit_access(Session *session, Oid relation, AuditAccess access)
{
    SessionAudit *self = session->audit;

    if (!self)
        return;
    ensure_statement(session);
    for (uint32_t i = 0; i < self->grants.count; i++) {
        const Grant *known = &self->grants.data[i];
        if (known->relation == relation && known->role == session->role && known->access == access)
            return;
    }
    const Object *object = catalog_by_oid(session->catalog, relation);
    const Object *schema = object ? catalog_by_oid(session->catalog, object->schema) : NULL;
    if (!schema)
        return;
    if (self->grants.count < GRANTS_MAX)
        array_push(session->scope, &self->grants, (Grant){relation, session->role, access});
    strbuf_clear(&self->name);
    strbuf_append_str(&self->name, schema->name);
    strbuf_append_char(&self->name, '.');
    strbuf_append_str(&self->name, object->name);
    audit_trail_add(self->trail,
                    (AuditItem){AUDIT_GRANT, access, session->info.user, strbuf_str(&self->name)});
}

void session_audit_plan(Session *session, const PlannedStatement *plan)
{
    for (uint32_t i = 0; session->audit && i < plan->tables_count; i++)
        session_audit_access(session, plan->tables[i],
                             plan->table_modes[i] == TABLE_ACCESS_SHARE ? AUDIT_READ
                             : plan->table_modes[i] == TABLE_ROW_SHARE  ? AUDIT_LOCK
                                                                        : AUDIT_WRITE);
}

void session_audit_nested(Session *session, const AstNode *ast, Str text)
{
    if (!session->audit || ast->kind == AST_FETCH || ast->kind == AST_CLOSE ||
        ast->kind == AST_DECLARE_CURSOR)
        return;
    ensure_statement(session);
    add_redacted(session, (AuditItem){AUDIT_GRANT, AUDIT_RUN, session->info.user, text});
}

// --- the end of a transaction -------------------------------------------------------------------

static Status encode(Session *session, AuditOutcome outcome, Str *out)
{
    Status st = audit_log_check(&session->ctx, session->node->audit, session->now_ns);

    ensure_statement(session);
    return st == OK ? audit_trail_encode(&session->ctx, session->audit->trail, outcome, out) : st;
}

/* AUDIT-4 */
Status session_audit_store(Session *session)
{
    Status st = OK;
    Str entry;

    if (!session->audit)
        return OK;
    session->audit->is_stored = false;
    if (!session->txn || !txn_has_written(session->txn))
        return OK;
    TRY(encode(session, AUDIT_COMMITTED, &entry));
    TRY(txn_audit_store(&session->ctx, session->txn, entry, &session->audit->is_stored));
done:
    return st;
}

Status session_audit_prepared(Session *session, Str name, AuditOutcome outcome, Str *out)
{
    PreparedInfo *all;
    uint32_t count = 0;

    *out = (Str){0};
    if (!session->audit)
        return OK;
    if (outcome != AUDIT_PREPARED)
        txn_list_prepared(session->node->txns, session->request.scope, &all, &count);
    for (uint32_t i = 0; i < count; i++) {
        if (str_equal(all[i].name, name))
            audit_trail_identify(session->audit->trail, all[i].transaction,
                                 settings_string(session->settings, SETTING_APPLICATION_NAME));
    }
    Status st = encode(session, outcome, out);
    session->audit->is_stored = st == OK;
    return st;
}

void session_audit_end(Session *session, bool has_committed)
{
    SessionAudit *self = session->audit;
    RequestKind kind = session->request.kind;

    if (!self)
        return;
    bool has_failed = !has_committed && session->ctx.error.status != OK && kind != REQUEST_NONE;
    if (has_failed && !self->has_error && (session->request.running || kind == REQUEST_SYNC))
        add_error(session);
    if (has_committed && self->is_stored)
        audit_trail_clear(self->trail);
    self->is_stored = false;
    end_trail(self, has_committed ? AUDIT_COMMITTED
                    : has_failed  ? outcome_of_error(session)
                                  : AUDIT_ROLLED_BACK);
}

void session_audit_export(Session *session, StrBuf *out)
{
    if (session->audit && !audit_trail_is_empty(session->audit->trail))
        audit_trail_export(session->audit->trail, out);
}

void session_audit_import(Session *session, ByteReader *reader)
{
    if (!session->audit || reader->rest.len == 0)
        return;
    audit_trail_import(session->audit->trail, reader);
    session_audit_begin(session);
}

// --- what SQL can see and do --------------------------------------------------------------------

Status session_audit_check_path(void *arg, Ctx *ctx, const char *path)
{
    const Session *session = arg;
    Scope *scope = scope_open(NULL, "audit status");
    AuditStatus status = {0};

    if (session->audit)
        audit_log_status(session->node->audit, scope, &status);
    bool is_within = status.dir && path_is_within(path, status.dir);
    scope_close(scope);
    if (is_within)
        return error_raise(ctx, E_INSUFFICIENT_PRIVILEGE,
                           "permission denied to write into the audit directory");
    return OK;
}

Status session_audit_create_file(Session *session, const char *path, File **out)
{
    Status st = session_audit_check_path(session, &session->ctx, path);

    return st == OK ? file_open(&session->ctx, files_os(), path, FILE_WRITE | FILE_EXTERNAL, out)
                    : st;
}

static void write_secret(RowWriter *writer, bool is_shown, const char *text)
{
    if (is_shown && text)
        writer_c(writer, text);
    else
        writer_null(writer);
}

Status session_audit_write_view(Session *session, Ctx *ctx, RowWriter *writer)
{
    Scope *scope = writer_scope(writer);
    bool is_shown = acl_has_role(session->catalog, session->role, ROLE_READ_ALL_SETTINGS);
    AuditStatus status = {0};
    StrBuf checkpoint = {0};

    if (session->audit) {
        audit_log_status(session->node->audit, scope, &status);
        audit_checkpoint_print(&checkpoint, &status.last);
    }
    writer_bool(writer, session->audit != NULL);
    writer_bool(writer, session->audit &&
                            audit_log_check(ctx, session->node->audit, clock_mono_ns()) == OK);
    error_clear(ctx);
    write_secret(writer, is_shown, status.dir);
    writer_bool(writer, session->audit && !status.is_master_local);
    writer_bool(writer, status.keeps_literals);
    writer_nonzero(writer, is_shown ? (int64_t)status.last.last_entry : 0);
    writer_int(writer, (int64_t)status.failures_count);
    writer_nonzero(writer, status.last.block ? status.last.time_us - EPOCH_2000_US : 0);
    write_secret(writer, is_shown,
                 checkpoint.len ? str_to_c(scope, strbuf_str(&checkpoint)) : NULL);
    writer_end(writer);
    strbuf_free(&checkpoint);
    return OK;
}
