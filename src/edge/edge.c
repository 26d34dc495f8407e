// SPDX-License-Identifier: Apache-2.0
//
// Both sites are asked through dbaspot_sync(): the centre over a client connection, this node
// through a session of its own. See edge.h.
#include "edge/edge.h"

#include "catalog/acl.h"
#include "catalog/system_views.h"
#include "edge/edge_int.h"
#include "edge/schema.h"
#include "foreign/connection.h"
#include "os/clock.h"
#include "os/host.h"
#include "os/random.h"
#include "session/own_session.h"
#include "session/security/residency.h"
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

static Status open_session(Edge *self, const Catalog *catalog, Str database)
{
    Status st = own_session_open(self->link.ctx, self->node, own_session_role(catalog), database,
                                 STR("centre"), &(SessionSink){.arg = self, .batch = keep_rows},
                                 &self->own);

    replace_session(self, st == OK ? self->own.session : NULL);
    return st;
}

static Status open_sites(Edge *self, Scope *scope)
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
    Str database = str_copy(scope, str_from(connection_value(self->centre, 0, 0)));
    const Catalog *catalog = catalog_open(self->node->catalogs, scope, 0, NULL);
    if (!catalog_database(catalog, database)) {
        connection_append_quoted(&create, "CREATE DATABASE ", database, '"');
        TRY(open_session(self, catalog, STR("postgres")));
        TRY(run(self, scope, strbuf_c(&create)));
    }
    TRY(open_session(self, catalog, database));
    TRY(residency_check_node(ctx, self->session));
    /* The centre is the receiver of what this site uploads. */
    TRY(session_parameter(ctx, self->session, STR("replication.region"),
                          str_from(connection_value(self->centre, 0, 1))));
    TRY(run(self, scope, SETUP));
    st = session_prepare_handle(self->session, STR(CALL), &self->prepared);
    if (st != OK)
        error_adopt(ctx, session_ctx(self->session));
done:
    strbuf_free(&create);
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

static Status run_at_both(Edge *self, Scope *scope, const char *sql)
{
    Status st = connection_execute(self->link.ctx, self->centre, sql);

    return st == OK ? run(self, scope, sql) : st;
}

/* Definitions need qualified names, but the bodies of triggers and functions their usual path. */
static Status start_link(Edge *self, Scope *scope)
{
    Status st = OK;
    Ctx *ctx = self->link.ctx;
    EdgeSchemas schemas = {.wanted = self->wanted};
    EdgePlan plan = {0};

    TRY(run_at_both(self, scope, "SET search_path = ''; SET check_function_bodies = off"));
    TRY(connection_execute(ctx, self->centre, edge_schema_query));
    for (uint32_t i = 0, width = connection_columns(self->centre);
         i < connection_rows(self->centre) * width; i++)
        array_push(scope, &schemas.rows[SIDE_CENTRE],
                   str_copy(scope, str_from(connection_value(self->centre, i / width, i % width))));
    for (int pass = 0; pass == 0 || (pass == 1 && plan.sql->len); pass++) {
        TRY(pass ? run(self, scope, strbuf_c(plan.sql)) : OK);
        TRY(run(self, scope, edge_schema_query));
        schemas.rows[SIDE_EDGE] = self->result;
        TRY(edge_plan(ctx, scope, &schemas, &plan));
    }
    TRY(run_at_both(self, scope, "RESET search_path"));
    self->link.tables = plan.tables;
    TRY(random_entropy(ctx, &self->link.tag, sizeof self->link.tag));
    TRY(sync_link_start(&self->link, plan.selection));
done:
    return st;
}

static void note_step(Edge *self, int64_t began_us)
{
    const SyncLink *link = &self->link;

    mutex_lock(&self->mutex);
    self->status.state = sync_link_is_repairing(link) ? "repairing"
                         : link->has_more             ? "syncing"
                                                      : "synced";
    self->status.synced_us = link->has_more ? self->status.synced_us : began_us;
    self->status.rows_sent += link->records[SIDE_EDGE];
    self->status.rows_received += link->records[SIDE_CENTRE];
    self->status.rows_rejected += link->rejections;
    strbuf_clear(&self->last_error);
    mutex_unlock(&self->mutex);
}

/* The definitions are read again whenever either catalog has changed. Never returns OK. */
static Status follow(Edge *self, Scope *scope)
{
    Status st = OK;
    SyncLink *link = &self->link;
    Scope *tables = scope_open(scope, "edge tables");
    SyncMessage hello = {0};

    link->scope = scope_open(scope, "sync step");
    TRY(open_sites(self, scope));
    for (;; scope_reset(tables)) {
        TRY(call(link, SIDE_CENTRE, &(SyncMessage){.call = SYNC_HELLO}, &hello));
        TRY(start_link(self, tables));
        for (uint64_t own = link->schemas[SIDE_EDGE];;) {
            int64_t began_us = clock_wall_us();
            st = sync_link_step(link);
            bool has_changed =
                link->schemas[SIDE_CENTRE] != hello.schema || link->schemas[SIDE_EDGE] != own;
            TRY(has_changed ? OK : st);
            error_clear(link->ctx);
            link->has_more |= has_changed;
            note_step(self, began_us);
            if (has_changed)
                break;
            TRY(link->has_more ? OK
                               : host_sleep_until(link->ctx, clock_mono_ns() + self->interval_ns));
        }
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
    self->status.state = error->status == E_CONNECTION_FAILURE ? "offline" : "failing";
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

    self->link = (SyncLink){.ctx = scope_new(scope, Ctx), .call = call};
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
