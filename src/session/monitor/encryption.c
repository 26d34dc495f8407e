// SPDX-License-Identifier: Apache-2.0
//
// The views name paths, hosts and key services, so they have rows only for those who may read the
// settings that do. See encryption.h.
#include "session/monitor/encryption.h"

#include "audit/keys.h"
#include "catalog/acl.h"
#include "os/kms/kms.h"
#include "session/session_int.h"
#include "storage/keys/rotation.h"

static void write_time(RowWriter *writer, int64_t us)
{
    if (us)
        writer_int(writer, us - EPOCH_2000_US);
    else
        writer_null(writer);
}

static void write_optional(RowWriter *writer, const char *text)
{
    if (text)
        writer_c(writer, text);
    else
        writer_null(writer);
}

static void write_keys(const Node *node, RowWriter *writer)
{
    KeyStatus *keys = NULL;
    uint32_t count = node->dir ? rotation_status(writer_scope(writer), node->dir, &keys) : 0;

    for (uint32_t i = 0; i < count; i++) {
        const KeyStatus *key = &keys[i];
        const char *below = key->dir + strlen(node->dir);
        size_t scheme = strcspn(key->master_key, ":");

        writer_c(writer, *below ? below + 1 : ".");
        writer_int(writer, key->id);
        writer_c(writer, key->is_newest ? "active" : "retiring");
        write_time(writer, key->created_us);
        writer_text(writer, str_make(key->master_key, scheme));
        write_optional(writer, strlen(key->master_key) > scheme + 1 ? key->master_key : NULL);
        write_time(writer, key->wrapped_us);
        writer_end(writer);
    }
}

static void write_ports(const Node *node, RowWriter *writer)
{
    const NodeControl *control = &node->control;
    PortSecurity ports[PORTS_MAX];
    uint32_t count = control->ports ? control->ports(control->arg, writer_scope(writer), ports) : 0;

    for (uint32_t i = 0; i < count; i++) {
        writer_c(writer, ports[i].name);
        writer_c(writer, ports[i].address);
        write_optional(writer, ports[i].min_version);
        writer_bool(writer, ports[i].requires_tls);
        write_optional(writer, ports[i].peer_authentication);
        write_optional(writer, ports[i].subject);
        write_time(writer, ports[i].expires_us);
        writer_end(writer);
    }
}

static void write_rules(const Node *node, RowWriter *writer)
{
    if (node->control.rules)
        node->control.rules(node->control.arg, writer);
}

static const struct {
    const char *name;
    void (*write)(const Node *node, RowWriter *writer);
} views[] = {
    {"encryption_keys", write_keys}, {"tls", write_ports}, {"authentication_rules", write_rules}};

bool encryption_write_view(Session *session, const char *name, RowWriter *writer)
{
    for (size_t i = 0; i < ARRAY_COUNT(views); i++) {
        if (strcmp(name, views[i].name) != 0)
            continue;
        if (session_may_show(session, SETTING_ENCRYPTION_KEY))
            views[i].write(session->node, writer);
        return true;
    }
    return false;
}

/* The audit log's keys follow the data's master key, unless they have one of their own. */
static Status rewrap_audit_keys(Ctx *ctx, const Session *session)
{
    static Mutex mutex = MUTEX_INIT;
    Status st = OK;
    const Settings *settings = session->settings;

    if (!session->node->audit || settings_string(settings, SETTING_AUDIT_KEY).len)
        return OK;
    Scope *scope = scope_open(NULL, "audit keys");
    AuditDir dir = {files_os(), str_to_c(scope, settings_string(settings, SETTING_AUDIT_DIR)),
                    kms_provider_from_settings(scope, settings)};
    AuditKeys *keys;
    mutex_lock(&mutex);
    TRY(audit_keys_open(ctx, scope, &dir, false, &keys));
    if (!keys->is_master_local)
        TRY(audit_keys_rewrap(ctx, &dir, &dir.master));
done:
    mutex_unlock(&mutex);
    scope_close(scope);
    return st;
}

Status encryption_function(Session *session, Ctx *ctx, const char *name, int64_t *out,
                           bool *handled)
{
    static const char *const names[] = {[ROTATE_MASTER_KEY] = "dbaspot_rotate_master_key",
                                        [ROTATE_DATA_KEY] = "dbaspot_rotate_data_key",
                                        [ROTATE_RESUME] = "dbaspot_reencrypt"};
    Status st = OK;
    Node *node = session->node;
    size_t kind = 0;
    bool complete = false;

    while (kind < ARRAY_COUNT(names) && strcmp(name, names[kind]) != 0)
        kind++;
    *handled = kind < ARRAY_COUNT(names);
    if (!*handled)
        return OK;
    if (!acl_is_superuser(session->catalog, session->role))
        FAIL(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for function %s", name);
    if (!node->dir)
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE, "a database in memory is not encrypted");
    exec_pool_wait_begin(node->pool);
    st = rotation_run(ctx, node->dir, (RotationKind)kind, &complete);
    if (st == OK && kind == ROTATE_MASTER_KEY)
        st = rewrap_audit_keys(ctx, session);
    exec_pool_wait_end(node->pool);
    *out = complete;
done:
    return st;
}
