// SPDX-License-Identifier: Apache-2.0
//
// The views name paths, hosts and key services, so they have rows only for those who may read the
// settings that do. See encryption.h.
#include "features/admin/encryption.h"

#include "audit/keys.h"
#include "features/admin/admin_int.h"
#include "monitor/local_events.h"
#include "os/clock.h"
#include "os/host.h"
#include "os/kms/kms.h"
#include "os/resources.h"
#include "storage/keys/rotation.h"

/* How long a rotation waits for a closed replica, unless a copy makes progress. */
#define OPENING_NS       INT64_C(10000000000)
#define OPENING_POLL_NS  INT64_C(20000000)
#define PROGRESS_POLL_NS INT64_C(1000000000)

static void write_optional(RowWriter *writer, const char *text)
{
    if (text)
        writer_c(writer, text);
    else
        writer_null(writer);
}

Status admin_write_keys(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    const Node *node = session_node(session);
    KeyStatus *keys = NULL;
    uint32_t count = node->dir ? rotation_status(writer_scope(writer), node->dir, &keys) : 0;

    for (uint32_t i = 0; i < count; i++) {
        const KeyStatus *key = &keys[i];
        const char *below = key->dir + strlen(node->dir);
        size_t scheme = strcspn(key->master_key, ":");

        writer_c(writer, *below ? below + 1 : ".");
        writer_int(writer, key->id);
        writer_c(writer, key->is_newest ? "active" : "retiring");
        admin_write_time(writer, key->created_us);
        writer_text(writer, str_make(key->master_key, scheme));
        write_optional(writer, strlen(key->master_key) > scheme + 1 ? key->master_key : NULL);
        admin_write_time(writer, key->wrapped_us);
        writer_end(writer);
    }
    return OK;
}

Status admin_write_ports(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    const Node *node = session_node(session);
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
        admin_write_time(writer, ports[i].expires_us);
        writer_end(writer);
    }
    return OK;
}

/* The audit log's keys follow the data's master key, unless they have one of their own. */
static Status rewrap_audit_keys(Ctx *ctx, const Session *session)
{
    static Mutex mutex = MUTEX_INIT;
    Status st = OK;
    const Settings *settings = session_settings(session);

    if (!session_node(session)->audit || settings_string(settings, SETTING_AUDIT_KEY).len)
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

typedef Status (*AddKeyrings)(Ctx *ctx, Scope *scope, const char *dir, KeyringDirs *dirs);

static Status add_own_keyring(Ctx *ctx, Scope *scope, const char *dir, KeyringDirs *dirs)
{
    bool exists;
    Status st =
        files_exists(ctx, files_os(), scope_printf(scope, "%s/" KEYRING_NAME, dir), &exists);

    if (st == OK && exists)
        array_push(scope, dirs, dir);
    return st;
}

/* `parent` need not exist. */
static Status add_children(Ctx *ctx, Scope *scope, const char *parent, AddKeyrings add,
                           KeyringDirs *dirs)
{
    uint32_t count;
    char **names;
    Status st = files_list(ctx, scope, files_os(), parent, &names, &count);

    if (st == E_UNDEFINED_FILE) {
        error_clear(ctx);
        return OK;
    }
    for (uint32_t i = 0; st == OK && i < count; i++)
        st = add(ctx, scope, scope_printf(scope, "%s/%s", parent, names[i]), dirs);
    return st;
}

/* Those of a snapshot that waits beside the Raft log, of the log, and of the database. */
static Status add_replica(Ctx *ctx, Scope *scope, const char *dir, KeyringDirs *dirs)
{
    Status st = OK;
    const char *raft = scope_printf(scope, "%s/" NODE_RAFT_DIR, dir);

    /* Twice, since a snapshot is renamed once, which can hide it from one listing. */
    TRY(add_children(ctx, scope, raft, add_own_keyring, dirs));
    TRY(add_children(ctx, scope, raft, add_own_keyring, dirs));
    TRY(add_own_keyring(ctx, scope, raft, dirs));
    TRY(add_own_keyring(ctx, scope, dir, dirs));
done:
    return st;
}

typedef struct KeyringSearch {
    const char *dir; /* the node's */
    Scope *scope;    /* of the last list */
} KeyringSearch;

/* The size of the snapshots among them, which lie beside their Raft logs. */
static uint64_t count_copied_bytes(const KeyringSearch *search, const KeyringDirs *dirs)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < dirs->count; i++) {
        if (strstr(dirs->data[i] + strlen(search->dir), "/" NODE_RAFT_DIR "/"))
            bytes += resources_tree_bytes(dirs->data[i]);
    }
    return bytes;
}

/* A cluster node has replicas closed after its start, a lost election or a snapshot. */
static Status find_keyrings(Ctx *ctx, void *arg, KeyringDirs *out, bool *has_given_up)
{
    Status st = OK;
    KeyringSearch *search = arg;
    Scope *scope = search->scope;
    int64_t progress_ns = clock_mono_ns(), counted_ns = progress_ns;
    uint64_t copied_bytes = 0;

    for (;;) {
        int64_t now_ns = clock_mono_ns();

        scope_reset(scope);
        *out = (KeyringDirs){0};
        TRY(add_replica(ctx, scope, search->dir, out));
        TRY(add_children(ctx, scope, scope_printf(scope, "%s/" NODE_SETS_DIR, search->dir),
                         add_replica, out));
        if (now_ns - counted_ns >= PROGRESS_POLL_NS) {
            uint64_t bytes = count_copied_bytes(search, out);

            if (bytes != copied_bytes)
                progress_ns = now_ns;
            copied_bytes = bytes;
            counted_ns = now_ns;
        }
        bool are_open = !rotation_find_closed(out);
        *has_given_up = !are_open && now_ns - progress_ns >= OPENING_NS;
        if (are_open || *has_given_up)
            break;
        TRY(host_sleep_until(ctx, now_ns + OPENING_POLL_NS));
    }
done:
    return st;
}

static Status rotate_node(Ctx *ctx, const Node *node, RotationKind kind, bool *complete)
{
    KeyringSearch search = {node->dir, scope_open(NULL, "keyrings")};
    KeyringFinder finder = {find_keyrings, &search};
    Status st = rotation_run(ctx, node->dir, node->is_clustered ? &finder : NULL, kind, complete);

    scope_close(search.scope);
    return st;
}

/* The variant is the RotationKind. */
Status admin_rotate_keys(Session *session, FuncCall *call, const Datum *arg UNUSED, Datum *out)
{
    Status st = OK;
    Node *node = session_node(session);
    RotationKind kind = (RotationKind)call->func->variant;
    bool complete = false;

    if (!node->dir)
        FAIL(call->ctx, E_NOT_IN_PREREQUISITE_STATE, "a database in memory is not encrypted");
    exec_pool_wait_begin(node->pool);
    st = rotate_node(call->ctx, node, kind, &complete);
    if (st == OK && kind == ROTATE_MASTER_KEY)
        st = rewrap_audit_keys(call->ctx, session);
    else if (st == OK) /* a retired key stays in memory, so the file can still be read */
        st = local_events_rewrite(call->ctx, storage_files(node->storage),
                                  storage_files(node->storage), node->dir);
    exec_pool_wait_end(node->pool);
    out->boolean = complete;
done:
    return st;
}
