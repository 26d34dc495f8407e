// SPDX-License-Identifier: Apache-2.0
//
// Passes the private state of sessions to monitor/, which does not know them.
// See observed.h.
#include "session/monitor/observed.h"

#include "monitor/cluster_activity.h"
#include "monitor/vacate.h"
#include "os/clock.h"
#include "session/monitor/figures.h"
#include "session/session_int.h"
#include "sql/statement.h"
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

/* The text of the simple query's statement that has run, without its neighbours. */
static Str running_text(const Request *request)
{
    const AstStatement *statement = (const AstStatement *)request->statements.items[request->at];

    return str_make(request->text.ptr + statement->start, statement->length);
}

/* The choices of pg_stat_statements.track, in their order. */
enum { TRACK_NONE, TRACK_TOP, TRACK_ALL };

static bool is_tracked(const Session *session, const AstNode *ast, bool is_nested)
{
    return settings_int(session->settings, SETTING_PG_STAT_STATEMENTS_TRACK) >=
               (is_nested ? TRACK_ALL : TRACK_TOP) &&
           (statement_is_planned(ast->kind) ||
            settings_bool(session->settings, SETTING_PG_STAT_STATEMENTS_TRACK_UTILITY));
}

static StatementTally one_run(const Session *session, uint64_t hash, int64_t ns)
{
    double ms = (double)ns / 1e6;

    return (StatementTally){.hash = hash,
                            .role = session->role,
                            .database = session->database,
                            .calls = 1,
                            .total_ms = ms,
                            .least_ms = ms,
                            .most_ms = ms,
                            .mean_ms = ms};
}

void session_count_statement(Session *session, int64_t ns)
{
    const Request *request = &session->request;
    Prepared *prepared = request->run.held;

    if (!is_tracked(session, prepared ? prepared->statement->body : request->run.ast, false))
        return;
    Str text = prepared ? session_prepared_text(prepared) : running_text(request);
    uint64_t hash = prepared && prepared->text_hash ? prepared->text_hash : sql_text_hash(text);
    StatementTally run = one_run(session, hash, ns);

    if (prepared)
        prepared->text_hash = hash;
    run.rows = session->request.run.rows;
    run.temp_read_bytes = session->tenancy.temp.read_bytes;
    run.temp_written_bytes = session->tenancy.temp.written_bytes;
    statement_stats_note(session->node->statements, &session->tally, &run, text);
}

TrackedWork session_track_begin(const Session *session, const AstNode *ast, bool is_plan)
{
    bool is_nested = session->nested.frame != NULL;

    if (!is_tracked(session, ast, is_nested) ||
        (is_plan && !settings_bool(session->settings, SETTING_PG_STAT_STATEMENTS_TRACK_PLANNING)))
        return (TrackedWork){0};
    return (TrackedWork){.began_ns = clock_mono_ns(),
                         .is_plan = is_plan,
                         .temp_read_bytes = session->tenancy.temp.read_bytes,
                         .temp_written_bytes = session->tenancy.temp.written_bytes};
}

void session_track_end(Session *session, const TrackedWork *work, Str text, uint64_t rows)
{
    if (work->began_ns == 0 || text.len == 0)
        return;
    StatementTally run = one_run(session, sql_text_hash(text), clock_mono_ns() - work->began_ns);

    run.is_nested = session->nested.frame != NULL;
    run.rows = rows;
    run.temp_read_bytes = session->tenancy.temp.read_bytes - work->temp_read_bytes;
    run.temp_written_bytes = session->tenancy.temp.written_bytes - work->temp_written_bytes;
    statement_stats_add(session->node->statements, &run, work->is_plan, text);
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

Status session_write_statements_info(Session *session, Ctx *ctx UNUSED, RowWriter *writer)
{
    statement_stats_write_info(session->node->statements, writer);
    return OK;
}

Status session_reset_statements(Session *session, FuncCall *call, const Datum *arg,
                                Datum *out UNUSED)
{
    StatementFilter filter = {.role = call->args_count > 0 ? (Oid)arg[0].int64 : 0,
                              .database = call->args_count > 1 ? (Oid)arg[1].int64 : 0,
                              .hash = call->args_count > 2 ? (uint64_t)arg[2].int64 : 0};

    statement_stats_tell(session->node->statements, &session->tally);
    return cluster_figures_reset_statements(call->ctx, call->scope, session_figures(session),
                                            filter);
}
