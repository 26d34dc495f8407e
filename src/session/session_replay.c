// SPDX-License-Identifier: Apache-2.0
//
// See session_replay.h. The transaction keeps its locks while it begins anew, so the row that it
// lost by is its own the next time. What cannot be done twice (settings, cursors, COPY, functions
// that change something outside the transaction) makes it one that is not run again.
#include "session/session_replay.h"
#include "exec/incremental/incremental.h"

#include "foreign/remote.h"
#include "session/session_concurrency.h"

#include "base/hash.h"
#include "exec/referential/referential.h"
#include "session/open_query.h"
#include "sql/plan/traits.h"
#include "txn/delegated.h"
#include "txn/remote.h"
#include "txn/replica.h"
#include "types/compare.h"

/* Of a transaction. */
#define STATEMENTS_MAX      1000u
#define ROWS_MAX            10000u
#define BYTES_MAX           ((size_t)1 << 20)
/* Each time another row or another reader may be in the way. */
#define ATTEMPTS_MAX        20u
/* Few, since it may be the statement that makes the leaders fail. */
#define LEADER_ATTEMPTS_MAX 3u

/* A statement, and what the client knows of it. */
typedef struct Told {
    struct Told *next;
    Prepared *prepared; /* a reference; NULL: `text` */
    Str text;
    const Datum *params;
    uint64_t seen;
} Told;

struct Replay {
    Told *first, *last;
    uint32_t count, attempts;
    size_t bytes;
    bool is_hopeless;    /* something cannot be done twice */
    bool differs;        /* the client would see another result */
    bool at_commit;      /* it is the commit that has failed */
    uint64_t rows, seen; /* of the statement under way */
    Str message;         /* of the error that is held back */
};

void replay_begin(Session *session)
{
    session->replay = scope_new(session->scope, Replay);
}

void replay_forget_rows(Session *session)
{
    session->replay->rows = 0;
    session->replay->seen = 0;
}

bool replay_is_repeating(const Session *session)
{
    return session->replay->attempts > 0;
}

bool replay_is_wanted(const Session *session)
{
    if (session->txn == NULL || session->replay->is_hopeless || txn_read_only(session->txn))
        return false;
    return (txn_isolation(session->txn) != ISOLATION_READ_COMMITTED &&
            settings_bool(session->settings, SETTING_RETRY)) ||
           (session->block == BLOCK_NONE &&
            (txn_is_optimist(session->txn) || replay_is_repeating(session) ||
             (txn_is_distributed(session->txn) && txn_has_written(session->txn))));
}

void replay_note_rows(Session *session, const Batch *batch, uint32_t columns_count)
{
    Replay *replay = session->replay;

    replay->rows += batch->rows_count;
    if (!replay_is_wanted(session) || replay->rows > ROWS_MAX)
        return;
    uint64_t hashes[BATCH_ROWS_MAX];
    for (uint32_t i = 0; i < columns_count; i++)
        vector_hash(&batch->columns[i], batch->rows_count, hashes, i > 0);
    for (uint32_t row = 0; columns_count && row < batch->rows_count; row++)
        replay->seen = hash_combine(replay->seen, hashes[row]);
}

// --- what can be done twice --------------------------------------------------------------------

static const PlannedStatement *plan_of(const Run *run)
{
    return run->prepared ? &run->prepared->plan : &run->plan;
}

static bool may_repeat(const Run *run)
{
    bool once = !statement_is_planned(run->ast->kind) || run->rows_max || run->declared ||
                (run->portal && (run->portal->rows || run->portal->cursor));

    return !once && !plan_traits(plan_of(run)->plan).is_unrepeatable;
}

// --- keeping -----------------------------------------------------------------------------------

static uint64_t outcome(const Session *session, const Run *run)
{
    return hash_combine(hash_combine(session->replay->seen, session->replay->rows), run->rows);
}

static const Datum *copy_params(Scope *scope, const Run *run, size_t *bytes)
{
    Datum *params = scope_new_array(scope, Datum, run->params_count + 1);

    for (uint32_t i = 0; i < run->params_count; i++) {
        params[i] = datum_copy(scope, &run->params[i]);
        *bytes += sizeof(Datum);
        if (datum_payload(&params[i]))
            *bytes += params[i].string.len;
    }
    return params;
}

void replay_note_statement(Session *session)
{
    Replay *replay = session->replay;
    Run *run = &session->request.run;

    if (ast_is(run->ast, AST_TRANSACTION))
        return;
    run->is_alone = session->block == BLOCK_NONE && !replay->is_hopeless && !replay->count;
    if (!replay_is_wanted(session)) { /* what comes later cannot be repeated without this one */
        replay->is_hopeless = session->txn != NULL;
        return;
    }
    if (!may_repeat(run) || replay->rows > ROWS_MAX || replay->count >= STATEMENTS_MAX ||
        replay->bytes > BYTES_MAX) {
        replay->is_hopeless = true;
        return;
    }
    Told *told = scope_new(session->txn_scope, Told);
    if (run->held) {
        told->prepared = session_prepared_ref(run->held);
        told->params = copy_params(session->txn_scope, run, &replay->bytes);
    } else {
        const Request *request = &session->request;
        const AstStatement *statement =
            (const AstStatement *)request->statements.items[request->at];
        told->text = str_copy(session->txn_scope,
                              str_make(request->text.ptr + statement->start, statement->length));
        replay->bytes += statement->length;
    }
    told->seen = outcome(session, run);
    *(replay->last ? &replay->last->next : &replay->first) = told;
    replay->last = told;
    replay->count++;
}

void replay_end(Session *session)
{
    for (Told *told = session->replay->first; told; told = told->next)
        session_prepared_unref(told->prepared);
    *session->replay = (Replay){0};
}

// --- running again -----------------------------------------------------------------------------

/* A statement on its own that has failed because a leader has changed, or because a set's new
   leader does not have its snapshot. */
static bool has_lost_leader(const Session *session)
{
    const Txn *txn = session->txn;
    Status st = session->ctx.error.status;

    return txn && session->block == BLOCK_NONE &&
           (st == E_LEADER_CHANGED ||
            (st == E_SERIALIZATION_FAILURE && session->isolation == ISOLATION_READ_COMMITTED &&
             txn_is_distributed(txn))) &&
           (!txn_is_pinned(txn) || txn_is_delegated(txn)) && !session->replay->is_hopeless &&
           session->request.running && may_repeat(&session->request.run);
}

static bool has_lost_set_leader(const Session *session)
{
    return has_lost_leader(session) && txn_is_distributed(session->txn) &&
           session->replay->attempts < LEADER_ATTEMPTS_MAX;
}

/* The same, in the commit that follows a simple query. The transaction has ended. */
static bool has_lost_commit(const Session *session)
{
    const Run *run = &session->request.run;
    Status st = session->ctx.error.status;

    return session->request.kind == REQUEST_QUERY && run->is_alone && !run->columns_sent &&
           (st == E_LEADER_CHANGED ||
            (st == E_SERIALIZATION_FAILURE && session->isolation == ISOLATION_READ_COMMITTED)) &&
           may_repeat(run);
}

bool replay_may_start_over(const Session *session)
{
    const PlannedStatement *plan = plan_of(&session->request.run);

    /* A routine may have sent notices. Without a plan, nobody knows what it would do. */
    if (!plan->plan || plan->runs_routines)
        return false;
    return session->txn ? has_lost_leader(session) && !session->replay->count
                        : has_lost_commit(session);
}

bool replay_is_possible(Session *session, bool at_commit)
{
    Replay *replay = session->replay;
    const Error *error = &session->ctx.error;
    bool has_lost_conflict = error->status == E_SERIALIZATION_FAILURE && replay_is_wanted(session);

    if (!(has_lost_conflict || (!at_commit && has_lost_set_leader(session))) ||
        remote_transactions_effects(session->info.remotes) || session->savepoints ||
        replay->attempts >= ATTEMPTS_MAX || atomic_load(&session->cancel))
        return false;
    replay->at_commit = at_commit;
    replay->message = str_copy(session->txn_scope, str_from(error->message));
    error_clear(&session->ctx);
    if (has_lost_conflict)
        concurrency_note_lost(session);
    return true;
}

static Status repeat(Session *session, const Told *told)
{
    Status st = OK;
    AstList statements;
    Run run = {.scope = scope_open(session->scope, "repeated statement"), .text = told->text};

    if (told->prepared) {
        run.text = told->prepared->text;
        run.ast = told->prepared->statement->body;
        run.prepared = told->prepared;
        run.params = told->params;
        run.params_count = told->prepared->params_count;
    } else {
        Scope *scope = session->request.scope; /* the run's own is emptied as it goes */
        TRY(sql_parse_lazily(&session->ctx, scope, run.text, &statements));
        run.ast = ((const AstStatement *)statements.items[0])->body;
    }
    TRY(session_run_to_end(session, &run));
    session->replay->differs = outcome(session, &run) != told->seen;
    if (session->replay->differs)
        FAIL(&session->ctx, E_SERIALIZATION_FAILURE, "%.*s", (int)session->replay->message.len,
             session->replay->message.ptr);
done:
    session_run_free(&run);
    return st;
}

static Status repeat_all(Session *session)
{
    Status st = OK;

    session->replay->attempts++;
    open_queries_end(session);
    txn_restart(session->txn);
    session->deferred = deferred_keys_new(session->txn_scope);
    session->overlays = kept_overlays_new(session->txn_scope);
    catalog_refresh(session->catalog);
    for (const Told *told = session->replay->first; told; told = told->next)
        TRY(repeat(session, told));
done:
    return st;
}

Status replay_run(Session *session)
{
    SessionSink sink = session->options.sink;
    bool again;
    Status st;

    session->options.sink = (SessionSink){0};
    do {
        st = repeat_all(session);
        /* Lost to somebody else meanwhile, unless the client would see another result. */
        again = st != OK && !session->replay->differs &&
                replay_is_possible(session, session->replay->at_commit);
    } while (again);
    session->options.sink = sink;
    if (st != OK && session->replay->at_commit)
        session_txn_abort(session);
    return st;
}

void replay_forbid(Session *session)
{
    session->replay->is_hopeless = true;
}
