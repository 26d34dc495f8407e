// SPDX-License-Identifier: Apache-2.0
//
// Each fetch is one statement of the transaction, which takes up the kept snapshot and lets the
// executor's stream go on. See open_query.h.
#include "session/open_query.h"

#include "catalog/table_shards.h"
#include "exec/demand/stream.h"
#include "exec/eval/own_error.h"
#include "session/run/lifecycle.h"
#include "session/session_concurrency.h"
#include "session/session_int.h"
#include "sql/plan/traits.h"
#include "txn/delegated.h"
#include "txn/frame.h"
#include "txn/replica.h"

/* A paused fragment keeps a thread and a queue of rows in its set, and is lost with the set's
   leader. So a small result is read at once, and a session pauses only a few queries. */
#define SHARD_ROWS_AT_ONCE   2048.0
#define PAUSED_AT_SHARDS_MAX 4u

struct OpenQuery {
    Session *session;
    OpenQuery *next; /* among those of the session that have a stream */
    OpenQueryOptions options;
    Scope *stream_scope; /* NULL: it has ended or failed */
    ExecStream *stream;
    Snapshot snapshot;
    RelationId *relations; /* by table of a plan that runs routines, when it was opened */
    bool reads_shards, must_read_ahead;
    bool is_running, has_failed;
    Ctx deferred; /* the error of reading its shards ahead, which has ended the stream's work */
};

TempPlace session_temp_place(Session *session)
{
    return (TempPlace){storage_files(session->node->storage), session->node->temp_dir,
                       tenancy_temp_space(session), quota_spill_open(tenancy_quota(session))};
}

ResultStore *session_result_store(Session *session, Scope *scope)
{
    return result_store_new(scope, session_temp_place(session), session_work_mem(session));
}

static bool reads_shards(const Session *session, const PlannedStatement *statement)
{
    for (uint32_t i = 0; i < statement->tables_count; i++) {
        if (table_reaches_shards(session->catalog, statement->tables[i], false))
            return true;
    }
    return false;
}

/* A replica's snapshot holds no history in the sets. */
static bool may_pause_at_shards(const Session *session, const PlannedStatement *statement)
{
    uint32_t paused = 0;

    for (const OpenQuery *query = session->nested.open_queries; query; query = query->next)
        paused += query->reads_shards && !query->must_read_ahead;
    return statement->plan->rows_estimate > SHARD_ROWS_AT_ONCE && paused < PAUSED_AT_SHARDS_MAX &&
           !txn_manager_is_replica(session->node->txns);
}

/* A system view has no snapshot. */
static bool must_read_at_once(const Session *session, const PlannedStatement *statement)
{
    return (reads_shards(session, statement) && !may_pause_at_shards(session, statement)) ||
           plan_traits(statement->plan).has_virtual_table;
}

bool open_query_pays(const Session *session, const PlannedStatement *statement)
{
    return exec_stream_matters(statement) ||
           (!statement->is_short && !must_read_at_once(session, statement));
}

bool open_query_suits(const Session *session, const PlannedStatement *statement)
{
    return exec_stream_fits(statement) && !txn_is_delegated(session->txn) &&
           open_query_pays(session, statement);
}

bool open_query_suits_cursor(const Session *session, const PlannedStatement *statement)
{
    return open_query_suits(session, statement) ||
           (exec_stream_fits(statement) && !txn_is_delegated(session->txn) &&
            !statement->is_short && reads_shards(session, statement));
}

static Status keep_rows(void *arg, Ctx *ctx, const Batch *batch)
{
    const OpenQueryOptions *options = &((OpenQuery *)arg)->options;

    return result_store_add(ctx, options->rows, batch,
                            options->statement->result_columns_count +
                                options->statement->cursor_keys.count);
}

static void end_stream(void *arg)
{
    OpenQuery *query = arg;
    OpenQuery **link = &query->session->nested.open_queries;

    if (query->stream_scope == NULL)
        return;
    scope_close(query->stream_scope);
    query->stream_scope = NULL;
    ctx_free(&query->deferred);
    query->deferred = (Ctx){0};
    txn_snapshot_release(query->session->txn, &query->snapshot);
    while (*link != query)
        link = &(*link)->next;
    *link = query->next;
}

/* Runs until the store has `rows` rows; 0: only reads ahead. */
static Status run_stream(OpenQuery *query, uint64_t rows)
{
    Status st = OK;
    const ResultStore *store = query->options.rows;
    bool needs_all = false;

    query->is_running = true;
    query->session->nested.waiter.in_place++;
    if (rows == 0)
        TRY(exec_stream_read_ahead(query->stream, &needs_all));
    rows = needs_all ? UINT64_MAX : rows;
    while (result_store_rows(store) < rows && !exec_stream_has_ended(query->stream))
        TRY(exec_stream_run(query->stream, rows - result_store_rows(store)));
done:
    query->session->nested.waiter.in_place--;
    query->is_running = false;
    return st;
}

static Status start_stream(OpenQuery *query, const Snapshot *snapshot)
{
    Status st = OK;
    Session *session = query->session;
    const PlannedStatement *statement = query->options.statement;
    ExecEnv env;

    session_exec_env(session, snapshot, query->options.params, statement->params_count, &env);
    query->snapshot = txn_snapshot_keep(session->txn, snapshot);
    env.snapshot = &query->snapshot;
    query->stream_scope = scope_open(session->scope, "open query");
    query->next = session->nested.open_queries;
    session->nested.open_queries = query;
    TRY(exec_stream_open(&session->ctx, query->stream_scope, statement, &env,
                         (ExecSink){keep_rows, query}, &query->stream));
    if (query->must_read_ahead)
        st = run_stream(query, 0);
    if (query->reads_shards && eval_is_own_error(st)) { /* it belongs to a later fetch */
        error_adopt(&query->deferred, &session->ctx);
        scope_reset(query->stream_scope);
        return OK;
    }
done:
    if (st != OK || exec_stream_has_ended(query->stream))
        end_stream(query);
    return st;
}

static RelationId *list_relations(const Session *session, Scope *scope,
                                  const PlannedStatement *plan)
{
    RelationId *relations = scope_new_array(scope, RelationId, plan->tables_count + 1);

    for (uint32_t i = 0; i < plan->tables_count; i++) {
        const Object *table = catalog_by_oid(session->catalog, plan->tables[i]);

        if (table && table->kind == OBJECT_TABLE)
            relations[i] = ((const Table *)table)->relation_id;
    }
    return relations;
}

Status open_query_new(Session *session, Scope *scope, const OpenQueryOptions *options,
                      const Snapshot *snapshot, OpenQuery **out)
{
    OpenQuery *query = scope_new(scope, OpenQuery);

    ASSERT(!session->request.on_loop);
    *query = (OpenQuery){.session = session,
                         .options = *options,
                         .reads_shards = reads_shards(session, options->statement),
                         .must_read_ahead = must_read_at_once(session, options->statement)};
    if (options->statement->runs_routines)
        query->relations = list_relations(session, scope, options->statement);
    scope_defer(scope, end_stream, query);
    *out = query;
    return start_stream(query, snapshot);
}

static Status start_again(Lifecycle *self)
{
    return start_stream(self->arg, self->snapshot);
}

/* The plan's materialized views may have other relations at a new snapshot. */
static bool can_start_again(Lifecycle *self)
{
    const OpenQueryOptions *options = &((const OpenQuery *)self->arg)->options;

    return result_store_rows(options->rows) == 0 && !options->statement->reads_materialized;
}

/* A plan that locks one row has no recheck: it starts again if that row has changed. */
static Status restart(OpenQuery *query)
{
    static const LifecycleOps ops = {.execute = start_again, .rewind = can_start_again};
    Lifecycle steps = {.session = query->session, .path = PATH_CURSOR, .ops = &ops, .arg = query};

    error_clear(&query->session->ctx);
    return can_start_again(&steps) ? lifecycle_run(&steps) : lifecycle_refuse_retry(query->session);
}

static Status resume(OpenQuery *query, uint64_t rows)
{
    Status st = OK;
    Session *session = query->session;
    TxnResumed resumed;

    if (query->deferred.error.status != OK) {
        st = query->deferred.error.status;
        error_adopt(&session->ctx, &query->deferred);
        goto done;
    }
    concurrency_choose(session);
    TRY(txn_statement_resume(&session->ctx, session->txn, &query->snapshot, &resumed));
    st = run_stream(query, rows);
    ASSERT(st != STATUS_LOCK_WAIT && st != STATUS_TO_POOL);
    txn_statement_pause(session->txn, &resumed, st == OK);
done:
    if (st != OK || exec_stream_has_ended(query->stream))
        end_stream(query);
    if (st == STATUS_RETRY)
        st = restart(query);
    query->has_failed = st != OK;
    return st;
}

Status open_query_fill(OpenQuery *query, uint64_t rows)
{
    Status st = OK;

    if (query == NULL)
        return OK;
    if (query->has_failed || query->is_running)
        FAIL(&query->session->ctx, E_NOT_IN_PREREQUISITE_STATE, "portal cannot be run");
    while (query->stream_scope && result_store_rows(query->options.rows) < rows)
        TRY(query->session->request.on_loop ? STATUS_TO_POOL : resume(query, rows));
done:
    return st;
}

/* A query that runs may open and close others, so the search starts again after each. */
static OpenQuery *find_paused(const Session *session, bool (*test)(const OpenQuery *))
{
    OpenQuery *query = session->nested.open_queries;

    while (query && (query->is_running || !test(query)))
        query = query->next;
    return query;
}

static bool reads_tables(const OpenQuery *query)
{
    return !query->must_read_ahead;
}

Status open_queries_read_ahead(Session *session)
{
    Status st = OK;

    for (OpenQuery *query; (query = find_paused(session, reads_tables));) {
        query->must_read_ahead = true;
        TRY(resume(query, 0));
    }
done:
    return st;
}

/* Routines are planned when a fetch calls them, but read at the query's snapshot. That does not see
   the rows that the transaction has copied since. */
Status open_queries_check_ddl(Session *session, const AstNode *ddl)
{
    for (const OpenQuery *query = session->nested.open_queries; query; query = query->next) {
        const PlannedStatement *plan = query->options.statement;

        for (uint32_t i = 0; plan->runs_routines && i < plan->tables_count; i++) {
            const Object *table = catalog_by_oid(session->catalog, plan->tables[i]);

            if (table && table->kind == OBJECT_TABLE && table->version == UINT64_MAX &&
                ((const Table *)table)->relation_id != query->relations[i])
                return error_raise(
                    &session->ctx, E_OBJECT_IN_USE,
                    "cannot %s \"%.*s\" because it is being used by active queries in this session",
                    ast_command_tag(ddl), STR_ARGS(table->name));
        }
    }
    return OK;
}

static bool outlives_transaction(const OpenQuery *query)
{
    return query->options.outlives_transaction;
}

Status open_queries_complete(Session *session)
{
    Status st = OK;

    for (OpenQuery *query; (query = find_paused(session, outlives_transaction));)
        TRY(resume(query, UINT64_MAX));
done:
    return st;
}

void open_queries_end(Session *session)
{
    for (OpenQuery *query; (query = session->nested.open_queries);) {
        ASSERT(!query->is_running);
        query->has_failed = true;
        end_stream(query);
    }
}
