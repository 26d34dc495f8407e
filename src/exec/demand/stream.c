// SPDX-License-Identifier: Apache-2.0
//
// A stream is a statement's query with a producer as its last stage.
// See stream.h.
#include "exec/demand/stream.h"

#include "exec/demand/pace.h"
#include "exec/demand/producer.h"
#include "sql/plan/routine_call.h"
#include "sql/plan/traits.h"

struct ExecStream {
    ActiveStatement active;
    ExecEnv env;
    Producer *producer;
};

bool exec_stream_fits(const PlannedStatement *statement)
{
    return !exec_plan_modifies(statement->plan);
}

bool exec_stream_matters(const PlannedStatement *statement)
{
    return pace_plan_has_effects(statement->plan) || plan_traits(statement->plan).is_recursive;
}

Status exec_stream_open(Ctx *ctx, Scope *scope, const PlannedStatement *statement,
                        const ExecEnv *env, ExecSink sink, ExecStream **out)
{
    Status st = OK;
    ExecStream *stream = scope_new(scope, ExecStream);
    Query *query;

    ASSERT(exec_stream_fits(statement) && !env->counters && !env->rows_sent);
    stream->active.statement = statement;
    stream->env = *env;
    TRY(query_of_statement(ctx, scope, statement, &stream->env, true, &query));
    TRY(producer_new(query, statement->plan, sink, &stream->producer));
    *out = stream;
done:
    return st;
}

static void enter(ExecStream *stream)
{
    const SessionInfo *session = stream->env.session;

    if (stream->active.statement->runs_routines)
        session->routines->enter(session->session, &stream->active);
}

static Status leave(const ExecStream *stream, Status st)
{
    const SessionInfo *session = stream->env.session;

    if (stream->active.statement->runs_routines)
        session->routines->leave(session->session);
    return st;
}

Status exec_stream_run(ExecStream *stream, uint64_t wanted)
{
    enter(stream);
    return leave(stream, producer_run(stream->producer, wanted));
}

bool exec_stream_has_ended(const ExecStream *stream)
{
    return producer_has_ended(stream->producer);
}

Status exec_stream_read_ahead(ExecStream *stream, bool *needs_all)
{
    enter(stream);
    return leave(stream, producer_read_ahead(stream->producer, needs_all));
}
