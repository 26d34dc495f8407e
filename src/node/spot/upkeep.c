// SPDX-License-Identifier: Apache-2.0
//
// Views are folded with REFRESH MATERIALIZED VIEW CONCURRENTLY after a logging transaction has
// ended or the catalog has changed. A view rests in proportion to what its fold cost.
#include "node/node_int.h"

#include "base/map.h"
#include "catalog/incremental/incremental.h"
#include "catalog/property/stale.h"
#include "os/clock.h"
#include "session/own_session.h"
#include "txn/spot/append.h"

#define SECOND_NS    INT64_C(1000000000)
#define ROUND_NS     (SECOND_NS / 10)
#define REST_FACTOR  10
#define REST_MAX_NS  (5 * SECOND_NS)
#define LOCK_TIMEOUT "100ms"

/* What the views may have to catch up with. */
typedef struct Progress {
    uint64_t appends, catalog_version;
} Progress;

typedef struct ViewState {
    Progress folded;
    int64_t rests_until_ns;
} ViewState;

typedef struct SpotUpkeep {
    Node *node;
    Ctx *ctx; /* the job's: it keeps the first error */
    Scope *scope;
    U64Map *views;   /* oid -> ViewState * */
    Progress folded; /* by all views */
    bool has_views;
} SpotUpkeep;

typedef struct Round {
    SpotUpkeep *self;
    Scope *scope;
    Progress now;
    bool is_complete;
    const Catalog *catalog;
    OwnSession own;
} Round;

static bool is_same(Progress a, Progress b)
{
    return a.appends == b.appends && a.catalog_version == b.catalog_version;
}

static Status refresh(Round *round, const Object *view)
{
    Status st = OK;
    Ctx ctx;

    ctx_init(&ctx);
    TRY(own_session_open_for(&ctx, round->self->node, round->catalog, view,
                             STR("incremental views"), &round->own));
    Session *session = round->own.session;
    round->own.caller_cancel = round->self->ctx->cancel;
    TRY(session_parameter(&ctx, session, STR("lock_timeout"), STR(LOCK_TIMEOUT)));
    TRY(session_parameter(&ctx, session, STR("statement_timeout"), STR("0")));
    TRY(session_parameter(&ctx, session, STR("default_transaction_read_only"), STR("off")));
    TRY(session_parameter(&ctx, session, STR("default_transaction_isolation"),
                          STR("read committed")));
    st = own_session_run(&round->own, "REFRESH MATERIALIZED VIEW CONCURRENTLY",
                         catalog_by_oid(round->catalog, view->schema), view);
    if (st != OK)
        own_session_report(&round->own, round->self->ctx);
done:
    ctx_free(&ctx);
    return st;
}

static bool fold_view(void *arg, const Object *object)
{
    Round *round = arg;
    SpotUpkeep *self = round->self;

    if (!incremental_state_relation(object) || !((const Table *)object)->definition->populated ||
        table_is_stale((const Table *)object))
        return true;
    self->has_views = true;
    ViewState *state = u64map_get(self->views, object->oid);
    if (state == NULL) {
        state = scope_new(self->scope, ViewState);
        state->folded.appends = UINT64_MAX;
        u64map_put(self->views, object->oid, state);
    }
    int64_t start_ns = clock_mono_ns();
    if (!is_same(state->folded, round->now) && start_ns >= state->rests_until_ns) {
        bool is_done = refresh(round, object) == OK;
        int64_t end_ns = clock_mono_ns(), rest_ns = REST_FACTOR * (end_ns - start_ns);
        state->rests_until_ns =
            end_ns + (is_done ? MIN(rest_ns, REST_MAX_NS) : MAX(rest_ns, SECOND_NS));
        if (is_done)
            state->folded = round->now;
    }
    round->is_complete &= is_same(state->folded, round->now);
    return !*self->ctx->cancel;
}

static bool fold_database(void *arg, const Object *database)
{
    Round *round = arg;

    round->catalog = catalog_open(round->self->node->catalogs, round->scope, database->oid, NULL);
    round->own.session = NULL;
    catalog_each(round->catalog, OBJECT_TABLE, fold_view, round);
    if (round->own.session)
        session_close(round->own.session);
    return !*round->self->ctx->cancel;
}

static void fold_all(SpotUpkeep *self)
{
    Round round = {.self = self, .scope = scope_open(NULL, "folds"), .is_complete = true};
    const Catalog *catalog = catalog_open(self->node->catalogs, round.scope, 0, NULL);

    round.now = (Progress){txn_manager_appends(self->node->txns), catalog_version(catalog)};
    if (!is_same(round.now, self->folded)) {
        self->has_views = false;
        catalog_each(catalog, OBJECT_DATABASE, fold_database, &round);
    }
    if (round.is_complete)
        self->folded = round.now;
    scope_close(round.scope);
}

Status spot_fold_step(Job *job)
{
    SpotUpkeep *self = job->state;

    fold_all(self);
    if (self->has_views)
        job->rest_ns = ROUND_NS;
    return job->ctx->error.status;
}

Status spot_fold_start(Job *job)
{
    SpotUpkeep *self = job->state = scope_new(job->lifetime, SpotUpkeep);

    self->node = job->node;
    self->ctx = job->ctx;
    self->scope = job->lifetime;
    self->views = u64map_new(job->lifetime);
    self->folded.appends = UINT64_MAX;
    return OK;
}
