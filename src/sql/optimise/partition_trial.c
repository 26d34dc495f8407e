// SPDX-License-Identifier: Apache-2.0
//
// Binds a statement, and if that leaves stand-ins for partitioned tables, optimises it as a trial
// and binds it again. The trial only informs: whatever goes wrong in it, the statement is bound
// without it, which raises a real error again. See partition_trial.h.
#include "sql/optimise/partition_trial.h"

#include "sql/bind/partition/surveyed.h"
#include "sql/optimise/optimise_int.h"

static bool is_worth_trying(const BindEnv *env)
{
    return !env->defines && !env->planner.as_written && env->planner.fast_paths != FAST_PATHS_OFF;
}

Status sql_bind_to_run(Ctx *ctx, Scope *scope, BindEnv *env, const AstNode *statement,
                       PlannedStatement *out)
{
    PartitionSurvey survey = {.is_trial = true};

    if (!is_worth_trying(env))
        return sql_bind(ctx, scope, env, statement, out);
    Status st = bind_surveyed(ctx, scope, env, statement, &survey, out);

    if (!survey.has_stand_ins || st == STATUS_TO_POOL)
        return st;
    Scope *trial = scope_open(scope, "trial plan");
    bool is_sound = st == OK && !survey.is_void && optimise_trial(ctx, trial, env, out) == OK;

    error_clear(ctx);
    survey.is_trial = false;
    survey.bound_count = 0;
    st = bind_surveyed(ctx, scope, env, statement, is_sound ? &survey : NULL, out);
    scope_close(trial);
    return st;
}
