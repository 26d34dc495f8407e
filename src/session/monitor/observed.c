// SPDX-License-Identifier: Apache-2.0
//
// Passes the private state of sessions to monitor/, which does not know them.
// See observed.h.
#include "session/monitor/observed.h"

#include "monitor/cluster_activity.h"
#include "monitor/vacate.h"
#include "session/monitor/figures.h"
#include "session/session_int.h"
#include "sql/text_hash.h"

MonitoredNode node_monitored(Node *node)
{
    return (MonitoredNode){node->activity, &node->control, node->pool,
                           node->storage,  node->txns,     node->catalogs};
}

void node_answer_leader(Scope *scope, Node *node, ByteReader *request, StrBuf *answer)
{
    MonitoredNode monitored = node_monitored(node);

    if (!cluster_activity_serve(scope, &monitored, request, answer))
        features_erasure()->describe_node(node, answer);
}

ReplicationMonitor *node_replication(Node *node)
{
    return node->replication;
}

Status session_check_replication(Ctx *ctx, const Session *session)
{
    Scope *scope = scope_open(NULL, "privilege");
    bool may = replication_is_allowed(catalog_open(session->node->catalogs, scope, 0, NULL),
                                      session->role);

    scope_close(scope);
    if (may)
        return OK;
    return error_raise(ctx, E_INSUFFICIENT_PRIVILEGE,
                       "permission denied: backup and replication need a role with REPLICATION");
}

// --- activity -----------------------------------------------------------------------------------

Activity *session_activity(const Session *session)
{
    return session->activity;
}

Observer session_observer(const Session *session)
{
    return (Observer){node_monitored(session->node), session->activity, &session->info,
                      session->catalog, session->role};
}

static void cancel(void *session)
{
    session_cancel(session, CANCEL_USER);
}

static double progress(const void *session)
{
    return session_progress(session);
}

void session_enter_activity(Session *session)
{
    const SessionOptions *options = &session->options;
    ActivityOwner owner = {.info = &session->info,
                           .database = session->database,
                           .is_background = options->background,
                           .tls_version = options->tls_version,
                           .tls_cipher = options->tls_cipher,
                           .tls_peer = &options->tls_peer,
                           .cancel = cancel,
                           .progress = progress};

    session->activity = activity_enter(session->node->activity, &owner, session->role);
}

void session_rest(Session *session)
{
    static const ActivityState states[] = {[BLOCK_NONE] = ACTIVITY_IDLE,
                                           [BLOCK_IMPLICIT] = ACTIVITY_IDLE,
                                           [BLOCK_EXPLICIT] = ACTIVITY_IN_TRANSACTION,
                                           [BLOCK_FAILED] = ACTIVITY_IN_FAILED_TRANSACTION};

    activity_rest(session->activity, states[session->block], session->session_role,
                  session->settings);
}

Status session_vacate_database(void *arg, const Object *database, bool force)
{
    Session *session = arg;
    Observer asks = session_observer(session);

    return vacate_database(&session->ctx, session->request.scope, &asks, database, force);
}

Status session_write_running(Session *session, Ctx *ctx, RowWriter *writer)
{
    Observer asks = session_observer(session);

    return activity_write_running(ctx, &asks, writer);
}

// --- pg_stat_statements -------------------------------------------------------------------------

/* The text of the statement that has run, without its neighbours. */
static Str text_of(const Session *session, uint64_t **hash)
{
    const Request *request = &session->request;
    Prepared *prepared = request->run.held;
    const AstStatement *statement;
    Str text;

    *hash = NULL;
    if (prepared) {
        *hash = &prepared->text_hash;
        statement = prepared->statement;
        text = prepared->text;
    } else {
        statement = (const AstStatement *)request->statements.items[request->at];
        text = request->text;
    }
    return str_make(text.ptr + statement->start, statement->length);
}

void session_count_statement(Session *session, int64_t ns)
{
    uint64_t *known;
    double ms = (double)ns / 1e6;

    if (settings_int(session->settings, SETTING_PG_STAT_STATEMENTS_TRACK) == 0)
        return;
    Str text = text_of(session, &known);
    uint64_t hash = known && *known ? *known : sql_text_hash(text);
    if (known)
        *known = hash;
    StatementTally run = {.hash = hash,
                          .role = session->role,
                          .database = session->database,
                          .calls = 1,
                          .rows = session->request.run.rows,
                          .temp_read_bytes = session->tenancy.temp.read_bytes,
                          .temp_written_bytes = session->tenancy.temp.written_bytes,
                          .total_ms = ms,
                          .least_ms = ms,
                          .most_ms = ms,
                          .mean_ms = ms};
    statement_stats_note(session->node->statements, &session->tally, &run, text);
}

Status session_write_statements(Session *session, Ctx *ctx, RowWriter *writer)
{
    Observer asks = session_observer(session);
    StatementStats *stats;

    statement_stats_tell(session->node->statements, &session->tally);
    Status st =
        cluster_figures_statements(ctx, writer_scope(writer), session_figures(session), &stats);
    return st == OK ? statement_stats_write(ctx, stats, &asks, writer) : st;
}

Status session_reset_statements(Session *session, FuncCall *call, const Datum *arg UNUSED,
                                Datum *out UNUSED)
{
    return cluster_figures_reset_statements(call->ctx, call->scope, session_figures(session));
}
