// SPDX-License-Identifier: Apache-2.0
//
// Takes the role first, since planning checks its privileges. The snapshot comes last, after the
// tables are locked. See internal.h.
#include "exec/internal.h"

#include "sql/plan/routine_call.h"
#include "txn/delegated.h"

typedef struct InternalRun {
    Ctx *ctx;
    Scope *scope;
    const InternalStatement *statement;
    const PlannedStatement *plan;
    ExecEnv env;
    uint64_t *rows_affected;
} InternalRun;

static Status execute(const InternalRun *run)
{
    ExecCounters *counters = run->env.counters;

    if (counters)
        memset(counters->nodes, 0, counters->count * sizeof *counters->nodes);
    return exec_run(run->ctx, run->scope, run->plan, &run->env, run->statement->sink,
                    run->rows_affected);
}

static Status execute_after_writes(InternalRun *run, bool sees_newest)
{
    Snapshot outer;

    Status st = txn_exact_consequence_begin(run->ctx, run->env.txn, sees_newest, &outer,
                                            &run->env.snapshot);

    if (st != OK)
        return st;
    st = execute(run);
    txn_consequence_end(run->env.txn, &outer);
    return st;
}

static Status run_in_role(void *arg)
{
    Status st = OK;
    InternalRun *run = arg;
    const InternalStatement *statement = run->statement;
    const StatementPlanner *planner = run->env.planner;

    if (run->plan == NULL)
        TRY(planner->plan(planner->arg, run->ctx, statement->text, statement->param_types,
                          statement->params_count, &run->plan));
    if (statement->audit == INTERNAL_AUDITED)
        planner->audit(planner->arg, run->plan);
    switch (statement->snapshot) {
    case INTERNAL_SEES_GIVEN: return execute(run);
    case INTERNAL_SEES_WRITES: return execute_after_writes(run, false);
    case INTERNAL_SEES_NEWEST: return execute_after_writes(run, true);
    }
    ASSERT(false);
done:
    return st;
}

Status exec_run_internal(Ctx *ctx, Scope *scope, const ExecEnv *env,
                         const InternalStatement *statement, uint64_t *rows_affected)
{
    InternalRun run = {ctx, scope, statement, statement->plan, *env, NULL};

    ASSERT(statement->role != OID_INVALID && statement->snapshot && statement->audit);
    ASSERT(statement->snapshot != INTERNAL_SEES_GIVEN || env->snapshot);
    run.rows_affected = rows_affected;
    run.env.params = statement->params;
    run.env.params_count = statement->params_count;
    run.env.counters = statement->counters;
    run.env.feed = statement->feed;
    run.env.progress = NULL;
    if (statement->role == INTERNAL_CURRENT_ROLE)
        return run_in_role(&run);
    return env->session->routines->as_role(env->session->session, statement->role, run_in_role,
                                           &run);
}
