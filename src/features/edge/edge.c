// SPDX-License-Identifier: Apache-2.0
//
// Both sites are asked through dbaspot_sync(): the centre over a client connection, this node
// through a session of its own. See edge.h.
#include "features/edge/edge.h"

#include "base/hash.h"
#include "catalog/acl.h"
#include "catalog/security/tenant.h"
#include "catalog/sync/versions.h"
#include "catalog/system_views.h"
#include "features/edge/edge_int.h"
#include "features/edge/schema.h"
#include "foreign/connection.h"
#include "os/clock.h"
#include "os/host.h"
#include "os/random.h"
#include "session/own_session.h"
#include "session/security/residency.h"
#include "session/session_role.h"
#include "storage/export/attachment.h"
#include "storage/export/timeline.h"
#include "sync/link.h"

#define MS_NS    INT64_C(1000000)
#define RETRY_NS (1000 * MS_NS)
#define CALL     "SELECT pg_catalog.dbaspot_sync($1)"
#define SETUP                                                                   \
    "SET synchronous_commit = on; SET timezone = UTC; SET datestyle = ISO; "    \
    "SET intervalstyle = postgres; SET dbaspot.concurrency = pessimistic; SET " \
    "dbaspot.consistency = read_committed; "                                    \
    "SET default_transaction_isolation = 'read committed'; "                    \
    "SELECT current_database()::text, current_setting('region')"
/* Tables with policies or an error are compared again and again. The rest in between is so many
   intervals for each step that the last repair took; one after a sign of change. */
#define REST_INTERVALS 10

typedef struct TableState {
    const EdgeTable *plan;
    const char *warning; /* it is synced all the same */
    const char *problem; /* with its definition */
    StrBuf failure;      /* of a row that the edge could not take */
} TableState;

struct Edge {
    SyncLink link;
    Node *node;
    Str url;
    SyncTables wanted;
    int64_t interval_ns;
    Thread thread;
    Event ended;
    bool is_started;
    _Atomic bool is_cancelled;

    Connection *centre;
    OwnSession own;
    Prepared *prepared;
    Scope *result_scope;
    TextList result;
    Str database, centre_region;

    /* Until a catalog changes. */
    ARRAY(TableState) tables;
    TableState **linked; /* by their number in the link */
    bool has_deferred;   /* a step of the plan waits for the rows */

    int64_t repair_steps, repaired_ns; /* of the last repair: its length, and its end */
    bool is_hasty;

    Mutex mutex; /* for the rest */
    Session *session;
    EdgeStatus status;
    StrBuf last_error;
};

// --- the local session ---------------------------------------------------------------------------

static Status keep_rows(void *arg, Ctx *ctx UNUSED, const Batch *batch, uint32_t columns)
{
    Edge *self = arg;

    for (uint32_t i = 0; i < batch->rows_count * columns; i++) {
        Datum value = datum_from_vector(&batch->columns[i % columns], i / columns);
        bool is_text =
            !value.is_null && (value.type.oid == OID_TEXT || value.type.oid == OID_BYTEA);
        array_push(self->result_scope, &self->result,
                   is_text ? str_copy(self->result_scope, strview_str(&value.string)) : STR(""));
    }
    return OK;
}

static Status finish(Edge *self, Scope *scope)
{
    self->result_scope = scope;
    self->result = (TextList){0};
    Status st = own_session_finish(&self->own);
    if (st != OK)
        error_adopt(self->link.ctx, session_ctx(self->own.session));
    return st;
}

static Status run(Edge *self, Scope *scope, const char *sql)
{
    session_start_query(self->own.session, str_from(sql));
    return finish(self, scope);
}

static void replace_session(Edge *self, Session *session)
{
    Session *old = self->session;

    mutex_lock(&self->mutex);
    self->session = session;
    mutex_unlock(&self->mutex);
    if (self->prepared)
        session_prepared_unref(self->prepared);
    self->prepared = NULL;
    session_close(old);
}

static Status open_session(Edge *self, Scope *scope, Str database)
{
    Status st = own_session_open(
        self->link.ctx, self->node,
        own_session_role(catalog_open(self->node->catalogs, scope, 0, NULL)), database,
        STR("centre"), &(SessionSink){.arg = self, .batch = keep_rows}, &self->own);

    replace_session(self, st == OK ? self->own.session : NULL);
    return st;
}

static Status connect_centre(Edge *self, Scope *scope)
{
    Status st = OK;
    Ctx *ctx = self->link.ctx;
    ConnectionOptions options = {
        .info = self->url, .application = "edge", .timeout_seconds = CONNECT_SECONDS};
    StrBuf create = {0};

    mutex_lock(&self->node->settings_mutex);
    options.tls = tls_client_from_settings(scope, self->node->settings);
    options.region = str_copy(scope, settings_string(self->node->settings, SETTING_REGION));
    mutex_unlock(&self->node->settings_mutex);
    TRY(connection_open(ctx, scope, &options, &self->centre));
    TRY(connection_execute(ctx, self->centre, SETUP));
    self->database = str_copy(scope, str_from(connection_value(self->centre, 0, 0)));
    self->centre_region = str_copy(scope, str_from(connection_value(self->centre, 0, 1)));
    if (!catalog_database(catalog_open(self->node->catalogs, scope, 0, NULL), self->database)) {
        connection_append_quoted(&create, "CREATE DATABASE ", self->database, '"');
        TRY(open_session(self, scope, STR("postgres")));
        TRY(run(self, scope, strbuf_c(&create)));
    }
done:
    strbuf_free(&create);
    return st;
}

/* Goes on after an error, whose text it returns; else NULL. */
static Status try_to_run(Edge *self, Scope *scope, const char *sql, const char **error)
{
    Ctx *ctx = self->link.ctx;

    *error = run(self, scope, sql) == OK ? NULL : scope_strdup(scope, ctx->error.message);
    error_clear(ctx);
    return ctx_check_cancel(ctx);
}

/* EDGE-2: as a superuser, the session only makes room for the plan. It then becomes the role that
   owns the tables, for good. What cannot be handed over fails later, with its table. */
static Status open_as_owner(Edge *self, Scope *scope, const EdgePlan *plan)
{
    Status st = OK;
    Ctx *ctx = self->link.ctx;
    const char *error;

    TRY(open_session(self, scope, self->database));
    TRY(residency_check_node(ctx, self->session));
    /* The centre is the receiver of what this site uploads. */
    TRY(session_parameter(ctx, self->session, STR("replication.region"), self->centre_region));
    TRY(run(self, scope, SETUP "; SET search_path = ''"));
    Catalog *catalog = catalog_open(self->node->catalogs, scope, 0, NULL);
    const Object *database = catalog_by_oid(catalog, session_database_oid(self->session));
    Str role = database && catalog_tenant_of(catalog, database->oid)
                   ? str_copy(scope, catalog_by_oid(catalog, database->owner)->name)
                   : STR(EDGE_ROLE);
    if (!catalog_role(catalog, role))
        TRY(run(self, scope, "CREATE ROLE " EDGE_ROLE " BYPASSRLS"));
    TRY(run(self, scope, edge_handover_query(scope, plan, role)));
    TextList statements = self->result;
    for (uint32_t i = 0; i < statements.count; i++)
        TRY(try_to_run(self, scope, statements.data[i].ptr, &error));
    TRY(run(self, scope, "RESET search_path"));
    catalog_refresh(session_catalog(self->session));
    const Role *owner = catalog_role(session_catalog(self->session), role);
    if (!owner)
        FAIL(ctx, E_UNDEFINED_OBJECT, "role \"%s\" does not exist", role.ptr);
    st = session_become_edge(self->session, owner->object.oid);
    if (st == OK)
        st = session_prepare_handle(self->session, STR(CALL), &self->prepared);
    if (st != OK)
        error_adopt(ctx, session_ctx(self->session));
done:
    return st;
}

// --- syncing -------------------------------------------------------------------------------------

static Status call(SyncLink *link, SyncSide side, const SyncMessage *request, SyncMessage *reply)
{
    Status st = OK;
    Edge *self = (Edge *)link;
    Scope *scope = scope_open(link->scope, "call");
    Str sent, received;

    TRY(ctx_check_cancel(link->ctx));
    TRY(sync_message_encode(link->ctx, scope, request, &sent));
    if (side == SIDE_CENTRE) {
        TRY(connection_call(link->ctx, self->centre, CALL, sent, &received));
        mutex_lock(&self->mutex);
        self->status.bytes_sent += (int64_t)sent.len;
        self->status.bytes_received += (int64_t)received.len;
        mutex_unlock(&self->mutex);
    } else {
        Datum argument = datum_string(OID_BYTEA, sent);
        session_start_prepared(self->session, self->prepared, &argument);
        TRY(finish(self, scope));
        received = array_last(&self->result);
    }
    TRY(sync_message_decode(link->ctx, link->scope, received, reply));
done:
    scope_close(scope);
    return st;
}

static Status bracket(SyncLink *link, SyncBracket what)
{
    static const char *const statements[] = {
        [SYNC_BEGIN] = "BEGIN", [SYNC_COMMIT] = "COMMIT", [SYNC_ROLLBACK] = "ROLLBACK"};

    return connection_execute(link->ctx, ((Edge *)link)->centre, statements[what]);
}

static void note_table(SyncLink *link, uint32_t table, Str error)
{
    StrBuf *failure = &((Edge *)link)->linked[table]->failure;

    strbuf_clear(failure);
    strbuf_append_str(failure, error);
}

// --- definitions ---------------------------------------------------------------------------------

static Status query_centre(Edge *self, Scope *scope, const char *sql, TextList *out)
{
    Status st = connection_execute(self->link.ctx, self->centre, sql);
    uint32_t width = st == OK ? connection_columns(self->centre) : 0;

    for (uint32_t i = 0; width && i < connection_rows(self->centre) * width; i++)
        array_push(scope, out,
                   str_copy(scope, str_from(connection_value(self->centre, i / width, i % width))));
    return st;
}

static Status plan_tables(Edge *self, Scope *scope, EdgeSchemas *schemas, EdgePlan *out)
{
    Status st = OK;

    TRY(run(self, scope, edge_columns_query));
    schemas->columns[SIDE_EDGE] = self->result;
    TRY(run(self, scope, edge_checks_query));
    schemas->checks[SIDE_EDGE] = self->result;
    *out = edge_plan(scope, schemas);
done:
    return st;
}

/* Together if possible, so that no writer meets a table without its checks. */
static Status run_steps(Edge *self, Scope *scope, const EdgeTable *table, TableState *out)
{
    Status st = OK;
    StrBuf *all = scope_new(scope, StrBuf);
    const char *error = NULL;

    strbuf_init_in(all, scope);
    for (uint32_t i = 0; i < table->steps.count; i++)
        strbuf_printf(all, "%s;\n", table->steps.data[i].sql);
    if (all->len)
        TRY(try_to_run(self, scope, strbuf_c(all), &error));
    for (uint32_t i = 0, count = error ? table->steps.count : 0; i < count && !out->problem; i++) {
        StepNeed need = table->steps.data[i].need;
        TRY(try_to_run(self, scope, table->steps.data[i].sql, &error));
        if (error && need == STEP_NEEDED)
            out->problem = error;
        if (error && need == STEP_REPORTED)
            out->warning = scope_printf(scope, "only the centre enforces a check: %s", error);
        self->has_deferred |= error && need == STEP_DEFERRED;
    }
done:
    return st;
}

static const EdgeTable *find_planned(const EdgePlan *plan, const SyncTable *name)
{
    for (const EdgeTable *table = plan->data; table < plan->data + plan->count; table++) {
        if (str_equal(table->name.schema, name->schema) && str_equal(table->name.name, name->name))
            return table;
    }
    return NULL;
}

/* A table that lacks a part of its definition can still send its writes. Returns the link's
 * selection. */
static uint64_t link_tables(Edge *self, Scope *scope, const EdgePlan *plan)
{
    uint64_t selection = 0;

    self->link.tables = (SyncTables){0};
    self->linked = scope_new_array(scope, TableState *, self->tables.count + 1);
    for (uint32_t i = 0; i < self->tables.count; i++) {
        TableState *state = &self->tables.data[i];
        const EdgeTable *now = find_planned(plan, &state->plan->name);
        strbuf_init_in(&state->failure, scope);
        if (!now || now->problem || !now->exists) {
            if (!state->problem)
                state->problem = now && now->problem ? now->problem : "the edge cannot read it";
            continue;
        }
        self->linked[self->link.tables.count] = state;
        array_push(scope, &self->link.tables, now->name);
        selection = hash_combine(selection, now->identity);
    }
    return selection;
}

/* Writes under an earlier identity of this site may be unsent too. */
static Status evict_revoked(Edge *self, Scope *scope, const EdgePlan *plan)
{
    Status st = OK;
    TimelineHistory history = {0};
    SiteIds own = {0};

    array_push(scope, &own, self->link.sites[SIDE_EDGE]);
    if (self->node->dir)
        TRY(timeline_read(self->link.ctx, scope, self->node->storage, &history));
    for (uint32_t i = 0; i < history.count; i++)
        array_push(scope, &own, history.timelines[i].id);
    for (const EdgeTable *table = plan->data; table < plan->data + plan->count; table++) {
        if (table->is_revoked && table->exists)
            TRY(sync_link_evict(&self->link, table->name, own));
    }
done:
    return st;
}

/* Definitions need qualified names, but the bodies of triggers and functions their usual path. */
static Status start_link(Edge *self, Scope *scope, uint64_t centre_site)
{
    Status st = OK;
    Ctx *ctx = self->link.ctx;
    EdgeSchemas schemas = {.wanted = self->wanted, .centre_site = centre_site};
    SyncMessage reply;

    self->tables.count = self->tables.cap = 0;
    self->tables.data = NULL;
    self->has_deferred = false;
    TRY(connection_execute(ctx, self->centre, "SET search_path = ''"));
    TRY(query_centre(self, scope, edge_columns_query, &schemas.columns[SIDE_CENTRE]));
    TRY(query_centre(self, scope, edge_checks_query, &schemas.checks[SIDE_CENTRE]));
    TRY(query_centre(self, scope, edge_revoked_query, &schemas.revoked));
    TRY(connection_execute(ctx, self->centre, "RESET search_path"));
    EdgePlan plan = edge_plan(scope, &schemas);
    TRY(open_as_owner(self, scope, &plan));
    TRY(call(&self->link, SIDE_EDGE, &(SyncMessage){.call = SYNC_HELLO}, &reply));
    TRY(run(self, scope, "SET search_path = ''; SET check_function_bodies = off"));
    TRY(plan_tables(self, scope, &schemas, &plan));
    for (uint32_t i = 0; i < plan.count; i++) {
        TableState state = {.plan = &plan.data[i]};
        TRY(run_steps(self, scope, state.plan, &state));
        array_push(scope, &self->tables, state);
    }
    TRY(plan_tables(self, scope, &schemas, &plan));
    TRY(run(self, scope, "RESET search_path"));
    uint64_t selection = link_tables(self, scope, &plan);
    TRY(random_entropy(ctx, &self->link.tag, sizeof self->link.tag));
    TRY(sync_link_start(&self->link, selection));
    TRY(evict_revoked(self, scope, &plan));
done:
    return st;
}

// --- rounds --------------------------------------------------------------------------------------

/* What a policy shows can change without a write to its table, and an error can be cured. */
static void schedule_repairs(Edge *self)
{
    SyncLink *link = &self->link;
    int64_t rest_ns =
        self->repair_steps * self->interval_ns * (self->is_hasty ? 1 : REST_INTERVALS);

    if (!sync_link_is_repairing(link) && clock_mono_ns() >= self->repaired_ns + rest_ns) {
        self->is_hasty = false;
        self->repair_steps = 0;
        for (uint32_t i = 0; i < link->tables.count; i++) {
            if (self->linked[i]->plan->has_policies || sync_link_is_stuck(link, i))
                sync_link_repair(link, i);
        }
    }
    if (sync_link_is_repairing(link)) {
        self->repair_steps++;
        self->repaired_ns = clock_mono_ns();
    }
}

/* Whether something keeps writes to a selected table from being exchanged. */
static bool describe_tables(const Edge *self, StrBuf *out, bool *is_failing)
{
    bool is_behind = self->tables.count == 0;

    if (self->tables.count == 0)
        strbuf_append_c(out, "the centre has no multi-writer table that this role can read");
    *is_failing = is_behind;
    for (uint32_t i = 0; i < self->link.tables.count; i++) {
        if (sync_link_is_stuck(&self->link, i) && self->linked[i]->failure.len == 0)
            strbuf_append_c(&self->linked[i]->failure, "a row could not be stored");
    }
    for (uint32_t i = 0; i < self->tables.count; i++) {
        TableState *table = &self->tables.data[i];
        const char *error = table->problem       ? table->problem
                            : table->failure.len ? strbuf_c(&table->failure)
                                                 : NULL;
        *is_failing |= error != NULL;
        is_behind |= error && !table->plan->is_abandoned;
        if (error || table->warning)
            strbuf_printf(out, "%stable \"%s\": %s", out->len ? "; " : "",
                          table->plan->name.name.ptr, error ? error : table->warning);
    }
    return is_behind;
}

static void note_step(Edge *self, int64_t began_us)
{
    const SyncLink *link = &self->link;
    StrBuf errors = {0};
    bool is_failing, is_behind = describe_tables(self, &errors, &is_failing) || link->has_more;

    self->is_hasty |= link->has_hidden;
    if (errors.len && !str_equal(strbuf_str(&errors), strbuf_str(&self->last_error)))
        node_warn(self->node,
                  scope_printf(link->scope, "cannot sync all tables: %s", strbuf_c(&errors)));
    mutex_lock(&self->mutex);
    self->status.state = is_failing                     ? "failing"
                         : sync_link_is_repairing(link) ? "repairing"
                         : link->has_more               ? "syncing"
                                                        : "synced";
    self->status.synced_us = is_behind ? self->status.synced_us : began_us;
    self->status.rows_sent += link->records[SIDE_EDGE];
    self->status.rows_received += link->records[SIDE_CENTRE];
    self->status.rows_rejected += link->rejections;
    strbuf_clear(&self->last_error);
    strbuf_append_str(&self->last_error, strbuf_str(&errors));
    mutex_unlock(&self->mutex);
    strbuf_free(&errors);
}

/* Until either catalog has changed, or the rows have arrived that a step of the plan waits for. */
static Status run_rounds(Edge *self, uint64_t centre_schema, bool *retries)
{
    Status st = OK;
    SyncLink *link = &self->link;

    for (uint64_t own = link->schemas[SIDE_EDGE];;) {
        int64_t began_us = clock_wall_us();
        schedule_repairs(self);
        st = sync_link_step(link);
        bool has_changed =
            link->schemas[SIDE_CENTRE] != centre_schema || link->schemas[SIDE_EDGE] != own;
        TRY(has_changed ? OK : st);
        error_clear(link->ctx);
        bool is_retry = !has_changed && self->has_deferred && !*retries && !link->has_more;
        link->has_more |= has_changed || is_retry;
        note_step(self, began_us);
        if (has_changed || is_retry) {
            *retries = is_retry;
            return OK;
        }
        if (!link->has_more)
            TRY(host_sleep_until(link->ctx, clock_mono_ns() + self->interval_ns));
    }
done:
    return st;
}

/* Never returns OK. */
static Status follow(Edge *self, Scope *scope)
{
    Status st = OK;
    SyncLink *link = &self->link;
    Scope *tables = scope_open(scope, "edge tables");
    SyncMessage hello = {0};

    link->scope = scope_open(scope, "sync step");
    TRY(attachment_require(link->ctx, self->node->storage, "sync with other sites"));
    TRY(connect_centre(self, scope));
    for (bool retries = false;; scope_reset(tables)) {
        TRY(call(link, SIDE_CENTRE, &(SyncMessage){.call = SYNC_HELLO}, &hello));
        TRY(start_link(self, tables, hello.site));
        self->is_hasty = true;
        TRY(run_rounds(self, hello.schema, &retries));
    }
done:
    replace_session(self, NULL);
    return st;
}

static void report(Edge *self, Scope *scope, const Error *error)
{
    const char *text = scope_printf(scope, "%s%s%s", error->message, error->detail ? ": " : "",
                                    error->detail ? error->detail : "");

    if (!str_is(strbuf_str(&self->last_error), text))
        node_warn(self->node, scope_printf(scope, "cannot sync with the centre: %s", text));
    mutex_lock(&self->mutex);
    /* The centre's own errors have that status too, and name the command. */
    bool is_offline = error->status == E_CONNECTION_FAILURE && !error->where;
    self->status.state = is_offline ? "offline" : "failing";
    strbuf_clear(&self->last_error);
    strbuf_append_c(&self->last_error, text);
    mutex_unlock(&self->mutex);
}

static void edge_main(void *arg)
{
    Edge *self = arg;
    Scope *scope = scope_open(NULL, "edge");
    Ctx *ctx = self->link.ctx;

    do {
        if (follow(self, scope) != OK && !self->is_cancelled)
            report(self, scope, &ctx->error);
        error_clear(ctx);
        scope_reset(scope);
    } while (host_sleep_until(ctx, clock_mono_ns() + MAX(self->interval_ns, RETRY_NS)) == OK);
    error_clear(ctx);
    scope_close(scope);
    event_set(&self->ended);
}

// --- for the node --------------------------------------------------------------------------------

static void edge_free(void *arg)
{
    Edge *self = arg;

    sync_link_free(&self->link);
    strbuf_free(&self->last_error);
    mutex_free(&self->mutex);
}

Status edge_new(Ctx *ctx, Scope *scope, Node *node, Edge **out)
{
    Edge *self = *out = scope_new(scope, Edge);

    self->link = (SyncLink){
        .ctx = scope_new(scope, Ctx), .call = call, .bracket = bracket, .note_table = note_table};
    ctx_init(self->link.ctx);
    self->link.ctx->cancel = &self->is_cancelled;
    self->node = node;
    self->url = str_copy(scope, settings_string(node->settings, SETTING_EDGE_OF));
    self->interval_ns = settings_int(node->settings, SETTING_EDGE_INTERVAL) * MS_NS;
    self->status.state = self->url.len ? "offline" : NULL;
    mutex_init(&self->mutex);
    scope_defer(scope, edge_free, self);
    return edge_parse_tables(ctx, scope, settings_string(node->settings, SETTING_EDGE_TABLES),
                             &self->wanted);
}

Status edge_start(Ctx *ctx, Edge *self)
{
    if (self->is_started || self->url.len == 0)
        return OK;
    self->is_cancelled = false;
    event_init(&self->ended);
    Status st = thread_start(ctx, &self->thread, "edge", edge_main, self);
    self->is_started = st == OK;
    return st;
}

void edge_stop(Edge *self)
{
    if (!self->is_started)
        return;
    self->is_cancelled = true;
    own_session_cancel_until(&self->ended, &self->mutex, &self->session);
    thread_join(&self->thread);
    self->is_started = false;
}

EdgeStatus node_edge_status(const Node *node)
{
    mutex_lock(&edge_node(node)->edge->mutex);
    EdgeStatus status = edge_node(node)->edge->status;
    mutex_unlock(&edge_node(node)->edge->mutex);
    return status;
}

/* An error can quote a row or the centre's address. */
Status edge_write_view(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    Edge *self = edge_node(session_node(session))->edge;
    const EdgeStatus *status = &self->status;

    if (self->url.len == 0)
        return OK;
    mutex_lock(&self->mutex);
    writer_c(writer, status->state);
    writer_nonzero(writer, status->synced_us ? status->synced_us - EPOCH_2000_US : 0);
    writer_int(writer, status->rows_sent);
    writer_int(writer, status->rows_received);
    writer_int(writer, status->rows_rejected);
    writer_int(writer, status->bytes_sent);
    writer_int(writer, status->bytes_received);
    if (self->last_error.len && acl_is_superuser(session_catalog(session), session_role(session)))
        writer_text(writer, str_copy(writer_scope(writer), strbuf_str(&self->last_error)));
    else
        writer_null(writer);
    writer_end(writer);
    mutex_unlock(&self->mutex);
    return OK;
}
