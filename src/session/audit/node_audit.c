// SPDX-License-Identifier: Apache-2.0
//
// Logins, and the mark of an audited database.
// See node_audit.h.
#include "session/audit/node_audit.h"

#include "audit/log.h"
#include "os/clock.h"
#include "os/kms/kms.h"
#include "session/node_state.h"

/* Of each text of a client that has not proved who it is. */
#define TEXT_BYTES_MAX ((size_t)512)

KeyProvider node_audit_master(Scope *scope, const Settings *settings)
{
    Str uris = settings_string(settings, SETTING_AUDIT_KEY);

    if (str_is(uris, AUDIT_KEY_UNPROTECTED))
        return (KeyProvider){0};
    return uris.len ? kms_provider(str_to_c(scope, uris))
                    : kms_provider_from_settings(scope, settings);
}

Status node_compliance_row(Ctx *ctx, Scope *scope, Node *node, Str key, Str *out)
{
    Snapshot snapshot = {.read_ts = TIMESTAMP_MAX, .view = storage_view_pin(node->storage)};
    bool found = false;
    Status st = table_get(ctx, scope, &snapshot, RELATION_COMPLIANCE, key, out, &found);

    *out = st == OK && found ? str_make(str_to_c(scope, *out), out->len) : (Str){0};
    storage_view_unpin(snapshot.view);
    return st;
}

Status node_audit_admit(Ctx *ctx, Node *node)
{
    Str mark;

    if (node->audit)
        return audit_log_check(ctx, node->audit, clock_mono_ns());
    if (node->is_audit_waived)
        return OK;
    Scope *scope = scope_open(NULL, "audit mark");
    Status st = node_compliance_row(ctx, scope, node, AUDITED_KEY, &mark);
    scope_close(scope);
    if (st != OK || !mark.ptr)
        return st;
    error_raise(ctx, E_CONFIG_FILE, "the database is audited, but audit_dir is not set");
    error_hint(ctx, "Set audit_dir to a directory, or to \"off\" to end auditing.");
    return E_CONFIG_FILE;
}

static Str cut(Str text)
{
    return str_make(text.ptr, MIN(text.len, TEXT_BYTES_MAX));
}

static void add_note(StrBuf *items, Str name, const char *text)
{
    if (text && *text)
        audit_item_encode(items, &(AuditItem){AUDIT_NOTE, 0, name, cut(str_from(text))});
}

void node_audit_login(Node *node, const AuditSource *source, const char *method, const Error *error)
{
    AuditEntry entry = {.event = AUDIT_LOGIN,
                        .outcome = error->status == OK ? AUDIT_SUCCEEDED : AUDIT_FAILED,
                        .source = *source};
    StrBuf items = {0};

    if (!node || !node->audit)
        return;
    add_note(&items, STR("method"), method);
    if (error->status != OK) {
        add_note(&items, STR("sqlstate"), error_code(error));
        add_note(&items, STR("reason"), error->message);
    }
    entry.time_us = clock_wall_us();
    entry.source.user = cut(source->user);
    entry.source.database = cut(source->database);
    entry.items = strbuf_str(&items);
    audit_log_add(node->audit, &entry);
    strbuf_free(&items);
}
