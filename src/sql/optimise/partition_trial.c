// SPDX-License-Identifier: Apache-2.0
//
// Binds a statement, and if that leaves stand-ins for partitioned tables, optimises it as a trial
// and binds it again. The trial only informs: whatever goes wrong in it, the statement is bound
// without it, which raises a real error again. See partition_trial.h.
#include "sql/optimise/partition_trial.h"

#include "sql/bind/partition/surveyed.h"
#include "sql/optimise/optimise_int.h"

/* Binding and locking a partition in advance costs about as much as these. */
#define ROWS_PER_PARTITION 4.0
#define COST_PER_PARTITION 10.0

static bool is_worth_trying(const BindEnv *env)
{
    return !env->defines && !env->planner.as_written && env->planner.fast_paths != FAST_PATHS_OFF;
}

/* Whether all parts of the statement are cheap, and each modification gets few rows. */
static bool is_small(const Plan *plan, uint32_t partitions_count)
{
    const Plan *part = plan;

    while (part->kind != PLAN_MODIFY && part->children[0] && part->children[1] == NULL)
        part = part->children[0];
    if (part->kind == PLAN_CTE)
        return is_small(part->children[0], partitions_count) &&
               is_small(part->children[1], partitions_count);
    if (part->kind != PLAN_MODIFY)
        return plan->cost <= COST_PER_PARTITION * partitions_count;
    const Plan *source = part->children[0];

    return source->rows_estimate <= ROWS_PER_PARTITION * partitions_count &&
           is_small(source, partitions_count);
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
    /* An estimate may have to wait for an object store, so only an INSERT gets real sizes. */
    Storage *storage = survey.target_partitions ? catalog_storage(env->catalog) : NULL;

    if (st == OK && !survey.is_void)
        st = optimise_trial(ctx, trial, env, storage, out);
    if (st == STATUS_TO_POOL) {
        scope_close(trial);
        return st;
    }
    bool is_sound = st == OK && !survey.is_void;

    survey.is_small_insert = is_sound && survey.target_partitions &&
                             (env->planner.fast_paths == FAST_PATHS_FORCE ||
                              is_small(out->plan, survey.target_partitions));
    error_clear(ctx);
    survey.is_trial = false;
    survey.bound_count = survey.forecast_routings.count = 0;
    st = bind_surveyed(ctx, scope, env, statement, is_sound ? &survey : NULL, out);
    scope_close(trial);
    return st;
}
