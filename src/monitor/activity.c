// SPDX-License-Identifier: Apache-2.0
//
// See activity.h. A record's mutex is taken by its session twice a statement, with nobody in the
// way but somebody who looks; what changes with each transaction needs none.
#include "monitor/activity.h"

#include "base/array.h"
#include "base/memory.h"
#include "catalog/acl.h"
#include "catalog/security/tenant.h"
#include "catalog/system_views.h"
#include "monitor/activity_row.h"
#include "os/clock.h"
#include "txn/lock.h"
#include "types/scalar/inet.h"

/* PostgreSQL's track_activity_query_size. */
#define QUERY_BYTES_MAX 1023u

struct Activity {
    Activity *next, *before;
    ActivityList *list;
    ActivityOwner owner;
    /* Under the list's mutex: */
    bool is_upkeep;
    Oid vacated;                  /* the database whose sessions it waits for; 0: none */
    _Atomic uint64_t transaction; /* 0: none */
    _Atomic int64_t transaction_start_us;
    _Atomic bool is_queued;
    Mutex mutex; /* of what follows */
    ActivityState state;
    Oid role;
    char application_name[NAME_BYTES_MAX + 1];
    int64_t start_us, query_start_us, change_us; /* since 2000 */
    uint32_t query_bytes;
    char query[QUERY_BYTES_MAX];
};

struct ActivityList {
    Mutex mutex; /* taken before a record's */
    Activity *first;
    uint32_t count;
};

ActivityList *activity_list_new(void)
{
    ActivityList *list = mem_alloc_zero(sizeof *list);

    mutex_init(&list->mutex);
    return list;
}

void activity_list_free(ActivityList *list)
{
    if (list == NULL)
        return;
    ASSERT(list->first == NULL);
    mutex_free(&list->mutex);
    mem_free(list);
}

static int64_t now_us(void)
{
    return clock_wall_us() - EPOCH_2000_US;
}

Activity *activity_enter(ActivityList *list, const ActivityOwner *owner, Oid role)
{
    Activity *activity = mem_alloc_zero(sizeof *activity);

    mutex_init(&activity->mutex);
    activity->list = list;
    activity->owner = *owner;
    activity->start_us = activity->change_us = now_us();
    activity->role = role;
    mutex_lock(&list->mutex);
    activity->next = list->first;
    if (list->first)
        list->first->before = activity;
    list->first = activity;
    list->count++;
    mutex_unlock(&list->mutex);
    return activity;
}

void activity_leave(Activity *activity)
{
    if (activity == NULL)
        return;
    ActivityList *list = activity->list;
    mutex_lock(&list->mutex);
    if (activity->before)
        activity->before->next = activity->next;
    else
        list->first = activity->next;
    if (activity->next)
        activity->next->before = activity->before;
    list->count--;
    mutex_unlock(&list->mutex);
    mutex_free(&activity->mutex);
    mem_free(activity);
}

void activity_run(Activity *activity, Str text)
{
    int64_t now = activity->owner.info->statement_start_us;

    mutex_lock(&activity->mutex);
    activity->state = ACTIVITY_ACTIVE;
    activity->query_start_us = activity->change_us = now;
    activity->query_bytes = (uint32_t)MIN(text.len, QUERY_BYTES_MAX);
    /* Not in the middle of a character. */
    while (activity->query_bytes < text.len && activity->query_bytes > 0 &&
           (text.ptr[activity->query_bytes] & 0xC0) == 0x80)
        activity->query_bytes--;
    if (text.len)
        memcpy(activity->query, text.ptr, activity->query_bytes);
    mutex_unlock(&activity->mutex);
}

void activity_set_queued(Activity *activity, bool is_queued)
{
    activity->is_queued = is_queued;
}

void activity_rest(Activity *activity, ActivityState state, Oid role, const Settings *settings)
{
    /* Only the session changes it: it may look without the mutex. */
    if (activity->state == state && activity->query_start_us)
        return;
    Str name = settings_string(settings, SETTING_APPLICATION_NAME);
    int64_t now = now_us();
    mutex_lock(&activity->mutex);
    activity->state = state;
    activity->change_us = now;
    activity->role = role;
    size_t bytes = MIN(name.len, NAME_BYTES_MAX);
    memcpy(activity->application_name, name.ptr, bytes);
    activity->application_name[bytes] = '\0';
    mutex_unlock(&activity->mutex);
}

void activity_transaction(Activity *activity, uint64_t id, int64_t start_us)
{
    if (activity == NULL) /* the session is being opened or closed */
        return;
    atomic_store_explicit(&activity->transaction, id, memory_order_relaxed);
    atomic_store_explicit(&activity->transaction_start_us, start_us, memory_order_relaxed);
}

/* --- asking ---------------------------------------------------------------------------------- */

/* An identity provider's users share a role, so it gives them no rights over its other sessions. */
static bool acts_for_role(const Observer *asks, Oid role)
{
    return asks->info->origin.claims.len == 0 && acl_has_role(asks->catalog, asks->role, role);
}

Status activity_check_origin(Ctx *ctx, const Observer *asks)
{
    if (!asks->info->origin.is_shared)
        return OK;
    return error_raise(ctx, E_ORIGIN_IS_SHARED, "a shared live query cannot reach other sessions");
}

bool activity_is_visible(const Observer *asks, Oid role)
{
    return acts_for_role(asks, role) ||
           acl_has_role(asks->catalog, asks->role, ROLE_READ_ALL_STATS);
}

bool activity_shows_session(const Observer *asks, int32_t pid, Oid role)
{
    return activity_is_visible(asks, role) ||
           (pid == asks->info->backend_pid && acl_has_role(asks->catalog, asks->role, role));
}

bool activity_has_transaction(const Observer *asks, uint64_t id)
{
    ActivityList *list = asks->node.activity;
    bool found = false;

    mutex_lock(&list->mutex);
    for (const Activity *at = list->first; at && id && !found; at = at->next)
        found =
            at->owner.database == asks->own->owner.database && atomic_load(&at->transaction) == id;
    mutex_unlock(&list->mutex);
    return found;
}

static void put_text(Scope *scope, Datum *out, Str text)
{
    Str copy = str_copy(scope, text);
    *out = (Datum){.string = strview_make(copy.ptr, copy.len)};
}

static void put_time(Datum *out, int64_t us)
{
    *out = (Datum){.is_null = us == 0, .int64 = us};
}

static void put_wait(Scope *scope, TxnManager *txns, const Activity *activity, Datum *row)
{
    const char *type = "Lock";
    const char *event = lock_wait_event(txn_manager_locks(txns), activity->owner.info->backend_pid);

    if (activity->is_queued) {
        type = "ResourceGroup";
        event = "StatementQueue";
    }
    if (event == NULL && activity->state != ACTIVITY_ACTIVE) {
        type = "Client";
        event = "ClientRead";
    }
    if (event == NULL)
        return;
    put_text(scope, &row[COLUMN_WAIT_TYPE], str_from(type));
    put_text(scope, &row[COLUMN_WAIT_EVENT], str_from(event));
}

static void put_tls(Scope *scope, const ActivityOwner *owner, Datum *row)
{
    const TlsPeer *peer = owner->tls_peer;

    row[COLUMN_SSL] = (Datum){.boolean = owner->tls_version != NULL};
    if (owner->tls_version == NULL)
        return;
    put_text(scope, &row[COLUMN_SSL_VERSION], str_from(owner->tls_version));
    put_text(scope, &row[COLUMN_SSL_CIPHER], str_from(owner->tls_cipher));
    row[COLUMN_SSL_BITS] = (Datum){.int32 = peer->bits};
    if (*peer->subject)
        put_text(scope, &row[COLUMN_SSL_SUBJECT], str_from(peer->subject));
    if (*peer->serial)
        put_text(scope, &row[COLUMN_SSL_SERIAL], str_from(peer->serial));
    if (*peer->issuer)
        put_text(scope, &row[COLUMN_SSL_ISSUER], str_from(peer->issuer));
}

/* REQUIRES: the record's mutex. */
static void put_row_locked(Scope *scope, TxnManager *txns, const Activity *activity, Datum *row)
{
    static const char *const states[] = {"idle", "active", "idle in transaction",
                                         "idle in transaction (aborted)"};
    uint64_t transaction = atomic_load(&activity->transaction);
    const SessionInfo *info = activity->owner.info;

    row[COLUMN_DATABASE] = (Datum){.int64 = activity->owner.database};
    row[COLUMN_PID] = (Datum){.int32 = info->backend_pid};
    row[COLUMN_ROLE] = (Datum){.int64 = activity->role};
    put_text(scope, &row[COLUMN_APPLICATION], str_from(activity->application_name));
    put_text(scope, &row[COLUMN_STATE], str_from(states[activity->state]));
    put_text(scope, &row[COLUMN_QUERY], (Str){activity->query, activity->query_bytes});
    put_wait(scope, txns, activity, row);
    put_time(&row[COLUMN_TRANSACTION_START], atomic_load(&activity->transaction_start_us));
    put_time(&row[COLUMN_QUERY_START], activity->query_start_us);
    put_time(&row[COLUMN_START], activity->start_us);
    put_time(&row[COLUMN_CHANGE], activity->change_us);
    Inet address;
    if (inet_parse(info->client_address, false, &address))
        row[COLUMN_ADDRESS] = (Datum){.string = inet_pack(scope, address)};
    row[COLUMN_PORT] = (Datum){.int32 = info->client_address.len ? info->client_port : -1};
    if (transaction) /* xid has 32 bits */
        row[COLUMN_TRANSACTION] = (Datum){.int64 = (uint32_t)transaction};
    put_text(scope, &row[COLUMN_TYPE],
             activity->owner.is_background ? STR("autovacuum worker") : STR("client backend"));
    put_tls(scope, &activity->owner, row);
}

Datum *activity_list_rows(Scope *scope, const MonitoredNode *node, const Datum *pid,
                          uint32_t *count)
{
    ActivityList *list = node->activity;

    *count = 0;
    mutex_lock(&list->mutex);
    Datum *rows = scope_new_array(scope, Datum, (size_t)list->count * COLUMNS_COUNT + 1);
    for (Activity *activity = list->first; activity; activity = activity->next) {
        Datum *row = rows + (size_t)*count * COLUMNS_COUNT;
        if (!pid->is_null && pid->int32 != activity->owner.info->backend_pid)
            continue;
        for (uint32_t i = 0; i < COLUMNS_COUNT; i++)
            row[i].is_null = true;
        mutex_lock(&activity->mutex);
        put_row_locked(scope, node->txns, activity, row);
        mutex_unlock(&activity->mutex);
        (*count)++;
    }
    mutex_unlock(&list->mutex);
    return rows;
}

static void write_name(const Catalog *catalog, Oid oid, RowWriter *writer)
{
    const Object *object = catalog_by_oid(catalog, oid);

    writer_text(writer, object ? object->name : STR("?"));
}

Status activity_write_running(Ctx *ctx, const Observer *asks, RowWriter *writer)
{
    Status st = OK;
    ActivityList *list = asks->node.activity;
    const Catalog *catalog = asks->catalog;

    TRY(activity_check_origin(ctx, asks));
    mutex_lock(&list->mutex);
    for (Activity *activity = list->first; activity; activity = activity->next) {
        mutex_lock(&activity->mutex);
        if (activity->state == ACTIVITY_ACTIVE &&
            activity_shows_session(asks, activity->owner.info->backend_pid, activity->role) &&
            catalog_shows_database(catalog, activity->owner.database)) {
            double progress = activity->owner.progress(activity->owner.info->session);
            writer_int(writer, activity->owner.info->backend_pid);
            write_name(catalog, activity->owner.database, writer);
            write_name(catalog, activity->role, writer);
            writer_int(writer, activity->query_start_us);
            if (progress < 0)
                writer_null(writer);
            else
                writer_real(writer, progress);
            writer_text(writer, (Str){activity->query, activity->query_bytes});
            writer_end(writer);
        }
        mutex_unlock(&activity->mutex);
    }
    mutex_unlock(&list->mutex);
done:
    return st;
}

Status activity_may_stop_role(Ctx *ctx, const Observer *asks, Oid role, bool terminate)
{
    const Catalog *catalog = asks->catalog;

    if (role == 0 || acl_is_superuser(catalog, asks->role))
        return OK;
    if (acl_is_superuser(catalog, role))
        return error_raise(ctx, E_INSUFFICIENT_PRIVILEGE, "must be a superuser to %s",
                           terminate ? "terminate superuser process" : "cancel superuser query");
    if (acts_for_role(asks, role) || acl_has_role(catalog, asks->role, ROLE_SIGNAL_BACKEND))
        return OK;
    if (asks->info->origin.claims.len)
        return error_raise(ctx, E_INSUFFICIENT_PRIVILEGE,
                           "a session with an identity provider's token must be a member of "
                           "pg_signal_backend to stop sessions");
    return error_raise(ctx, E_INSUFFICIENT_PRIVILEGE,
                       "must be a member of the role whose %s or member of pg_signal_backend",
                       terminate ? "process is being terminated" : "query is being canceled");
}

void activity_list_users(Scope *scope, const Observer *asks, Oid database, DatabaseUsers *out)
{
    ActivityList *list = asks->node.activity;

    mutex_lock(&list->mutex);
    for (Activity *at = list->first; at; at = at->next) {
        if (at->owner.database != database || at == asks->own || at->is_upkeep)
            continue;
        mutex_lock(&at->mutex);
        array_push(scope, out, ((DatabaseUser){at->owner.info->backend_pid, at->role}));
        mutex_unlock(&at->mutex);
    }
    mutex_unlock(&list->mutex);
}

bool activity_stop(const MonitoredNode *node, int32_t pid, bool terminate)
{
    ActivityList *list = node->activity;
    bool found = false;

    if (pid < ACTIVITY_OWN_PID_MIN)
        return node->control->stop && node->control->stop(node->control->arg, pid, terminate);
    mutex_lock(&list->mutex);
    for (const Activity *at = list->first; at && !found; at = at->next) {
        found = at->owner.info->backend_pid == pid;
        if (found) /* such a session ends with its statement */
            at->owner.cancel(at->owner.info->session);
    }
    mutex_unlock(&list->mutex);
    return found;
}

bool activity_cancel_upkeep(ActivityList *list, Oid database)
{
    bool has_any = false;

    mutex_lock(&list->mutex);
    for (const Activity *at = list->first; at; at = at->next) {
        if (at->is_upkeep && at->owner.database == database) {
            at->owner.cancel(at->owner.info->session);
            has_any = true;
        }
    }
    mutex_unlock(&list->mutex);
    return has_any;
}

Status activity_begin_upkeep(Ctx *ctx, Activity *activity)
{
    ActivityList *list = activity->list;
    bool is_vacated = false;

    ASSERT(activity->owner.is_background);
    mutex_lock(&list->mutex);
    activity->is_upkeep = true;
    for (const Activity *at = list->first; at; at = at->next)
        is_vacated |= at->vacated == activity->owner.database;
    mutex_unlock(&list->mutex);
    return is_vacated ? error_raise(ctx, E_LOCK_NOT_AVAILABLE, "could not obtain lock on database")
                      : OK;
}

void activity_set_vacated(Activity *activity, Oid database)
{
    ActivityList *list = activity->list;

    mutex_lock(&list->mutex);
    activity->vacated = database;
    mutex_unlock(&list->mutex);
}
