// SPDX-License-Identifier: Apache-2.0
//
// A thread makes one attempt. After a failure the next begins a second later; what is known of the
// last one stays as long as the subscription. See workers.h.
#include "features/stream/workers.h"

#include "base/memory.h"
#include "catalog/acl.h"
#include "catalog/system_views.h"
#include "features/stream/follower.h"
#include "features/stream/stream_int.h"
#include "foreign/connection.h"
#include "os/clock.h"
#include "session/security/residency.h"
#include "types/scalar/lsn.h"

#define RETRY_NS INT64_C(1000000000)

typedef struct ApplyWorker {
    struct ApplyWorker *next;
    SubscriptionWorkers *all;
    Oid oid;
    Follower follower;
    Scope *scope; /* of the attempt; NULL: none runs */
    const Catalog *catalog;
    Thread thread;
    Event ended;
    _Atomic bool is_cancelled;
    _Atomic int64_t retry_ns;
    /* Under the mutex. */
    Session *session;
    uint64_t errors[2]; /* while applying, while copying */
    StrBuf last_error;
} ApplyWorker;

struct SubscriptionWorkers {
    Node *node;
    Mutex mutex;
    ApplyWorker *first;
    uint64_t catalog_version;
};

static void workers_free(void *arg)
{
    ASSERT(!((SubscriptionWorkers *)arg)->first);
    mutex_free(&((SubscriptionWorkers *)arg)->mutex);
}

SubscriptionWorkers *workers_new(Scope *scope, Node *node)
{
    SubscriptionWorkers *self = scope_new(scope, SubscriptionWorkers);

    self->node = node;
    self->catalog_version = UINT64_MAX;
    mutex_init(&self->mutex);
    scope_defer(scope, workers_free, self);
    return self;
}

// --- a worker's thread --------------------------------------------------------------------------

static void set_session(ApplyWorker *worker, Session *session)
{
    mutex_lock(&worker->all->mutex);
    worker->session = session;
    mutex_unlock(&worker->all->mutex);
}

static void report(ApplyWorker *worker, const Error *error)
{
    const Follower *follower = &worker->follower;
    const char *where = follower->failed_lsn
                            ? scope_printf(worker->scope, "in the transaction finished at %s: ",
                                           lsn_text(worker->scope, follower->failed_lsn))
                            : "";
    const char *text = scope_printf(worker->scope, "%s%s%s%s", where, error->message,
                                    error->detail ? ": " : "", error->detail ? error->detail : "");

    mutex_lock(&worker->all->mutex);
    bool is_new = !str_is(strbuf_str(&worker->last_error), text);
    worker->errors[follower->is_copying]++;
    strbuf_clear(&worker->last_error);
    strbuf_append_c(&worker->last_error, text);
    mutex_unlock(&worker->all->mutex);
    if (is_new)
        node_warn(worker->all->node,
                  scope_printf(worker->scope, "subscription \"%s\": %s",
                               follower->subscription->head.object.name.ptr, text));
}

static void disable(Follower *follower)
{
    StrBuf sql = {0};

    connection_append_quoted(&sql, "ROLLBACK; ALTER SUBSCRIPTION ",
                             follower->subscription->head.object.name, '"');
    strbuf_append_c(&sql, " DISABLE");
    if (own_session_query(&follower->own, strbuf_c(&sql)) != OK)
        error_clear(
            session_ctx(follower->own.session)); /* the next attempt fails, and tries again */
    strbuf_free(&sql);
}

static Status accept_copy(void *arg UNUSED, Ctx *ctx UNUSED, int format UNUSED,
                          uint32_t columns UNUSED)
{
    return OK;
}

static void worker_main(void *arg)
{
    Status st = OK;
    ApplyWorker *worker = arg;
    Follower *follower = &worker->follower;
    const Object *head = &follower->subscription->head.object;
    Scope *scope = scope_open(NULL, "subscription");
    Ctx ctx;

    ctx_init(&ctx);
    ctx.cancel = &worker->is_cancelled;
    follower->own.session = NULL;
    follower->has_failed_here = false;
    if (!acl_is_superuser(worker->catalog, head->owner))
        FAIL(&ctx, E_INSUFFICIENT_PRIVILEGE, "the owner of a subscription must be a superuser");
    TRY(own_session_open(&ctx, worker->all->node,
                         catalog_by_oid(worker->catalog, head->owner)->name,
                         catalog_by_oid(worker->catalog, head->database)->name, head->name,
                         &(SessionSink){.copy_in = accept_copy}, &follower->own));
    set_session(worker, follower->own.session);
    TRY(residency_check_node(&ctx, follower->own.session));
    TRY(follower_run(&ctx, scope, follower));
done:
    if (st != STATUS_RETRY && !worker->is_cancelled) {
        report(worker, &ctx.error);
        worker->retry_ns = clock_mono_ns() + RETRY_NS;
        /* A deadlock or a lost leader is worth another attempt. */
        if (follower->has_failed_here && follower->subscription->disables_on_error &&
            strncmp(error_sqlstate(st), "40", 2) != 0)
            disable(follower);
    }
    set_session(worker, NULL);
    if (follower->own.session)
        session_start_sync(follower->own.session); /* ends a COPY */
    scope_close(scope);
    session_close(follower->own.session);
    ctx_free(&ctx);
    event_set(&worker->ended);
}

// --- supervising --------------------------------------------------------------------------------

static void stop(ApplyWorker *worker)
{
    worker->is_cancelled = true;
    if (worker->scope)
        own_session_cancel_until(&worker->ended, &worker->all->mutex, &worker->session);
    thread_join(&worker->thread);
    scope_close(worker->scope);
    worker->thread = (Thread){0};
    worker->scope = NULL;
}

static bool is_current(const ApplyWorker *worker, Catalog *catalog)
{
    Txn *txn = NULL;
    Ctx ctx;

    ctx_init(&ctx);
    bool is = txn_begin(&ctx, worker->all->node->txns, &(TxnOptions){0}, &txn) == OK &&
              follower_is_current(&worker->follower, txn, catalog);
    if (txn)
        txn_abort(txn);
    ctx_free(&ctx);
    return is;
}

static void start(ApplyWorker *worker, Catalog *newest)
{
    Ctx ctx;

    ctx_init(&ctx);
    worker->scope = scope_open(NULL, "subscription");
    worker->catalog = catalog_open(worker->all->node->catalogs, worker->scope, 0, NULL);
    const Subscription *subscription = worker->follower.subscription =
        (const Subscription *)catalog_by_oid(worker->catalog, worker->oid);
    worker->is_cancelled = false;
    event_init(&worker->ended);
    if (!subscription || !subscription->is_enabled || !is_current(worker, newest) ||
        thread_start(&ctx, &worker->thread, "subscription", worker_main, worker) != OK)
        event_set(&worker->ended);
    ctx_free(&ctx);
}

static void remove_worker(SubscriptionWorkers *self, ApplyWorker **at)
{
    ApplyWorker *worker = *at;

    stop(worker);
    mutex_lock(&self->mutex);
    *at = worker->next;
    mutex_unlock(&self->mutex);
    strbuf_free(&worker->last_error);
    mem_free(worker);
}

static bool add_worker(void *arg, const Object *subscription)
{
    SubscriptionWorkers *self = arg;
    ApplyWorker **at = &self->first;

    mutex_lock(&self->mutex);
    while (*at && (*at)->oid != subscription->oid)
        at = &(*at)->next;
    if (!*at) {
        *at = mem_alloc_zero(sizeof **at);
        (*at)->all = self;
        (*at)->oid = subscription->oid;
    }
    mutex_unlock(&self->mutex);
    return true;
}

uint32_t workers_supervise(SubscriptionWorkers *self)
{
    Scope *scope = scope_open(NULL, "subscriptions");
    Catalog *catalog = catalog_open(self->node->catalogs, scope, 0, NULL);
    uint32_t count = 0;

    if (self->catalog_version != catalog_version(catalog))
        catalog_each(catalog, OBJECT_SUBSCRIPTION, add_worker, self);
    self->catalog_version = catalog_version(catalog);
    for (ApplyWorker **at = &self->first, *worker; (worker = *at) != NULL;) {
        if (!catalog_by_oid(catalog, worker->oid)) {
            remove_worker(self, at);
            continue;
        }
        /* One that has failed may be disabling its own subscription. */
        if (worker->scope && (event_is_set(&worker->ended) ||
                              (worker->retry_ns < clock_mono_ns() && !is_current(worker, catalog))))
            stop(worker);
        if (!worker->scope && clock_mono_ns() >= worker->retry_ns)
            start(worker, catalog);
        at = &worker->next;
        count++;
    }
    scope_close(scope);
    return count;
}

void workers_stop(SubscriptionWorkers *self)
{
    while (self->first)
        remove_worker(self, &self->first);
}

/* An error can quote a row or the publisher's address. */
Status workers_write_view(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    SubscriptionWorkers *self = stream_node(session_node(session))->subscriptions;

    mutex_lock(&self->mutex);
    for (const ApplyWorker *worker = self->first; worker; worker = worker->next) {
        const Object *head = catalog_by_oid(session_catalog(session), worker->oid);
        if (!head || head->database != session_database_oid(session))
            continue;
        writer_int(writer, worker->oid);
        writer_text(writer, head->name);
        writer_nonzero(writer, worker->session ? session_info(worker->session)->backend_pid : 0);
        writer_lsn(writer, worker->follower.received_lsn);
        writer_lsn(writer, worker->follower.applied_lsn);
        writer_nonzero(writer, worker->follower.sent_us);
        writer_nonzero(writer, worker->follower.received_us);
        writer_int(writer, (int64_t)worker->errors[0]);
        writer_int(writer, (int64_t)worker->errors[1]);
        if (worker->last_error.len &&
            acl_is_superuser(session_catalog(session), session_role(session)))
            writer_text(writer, str_copy(writer_scope(writer), strbuf_str(&worker->last_error)));
        else
            writer_null(writer);
        writer_end(writer);
    }
    mutex_unlock(&self->mutex);
    return OK;
}
