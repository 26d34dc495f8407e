// SPDX-License-Identifier: Apache-2.0
//
// A run of a prepared statement calls this before it executes. The statement's own plan stays as it
// is. See custom_plan.h.
#include "session/custom_plan.h"

#include "sql/optimise/partition_trial.h"
#include "sql/plan/custom_plan.h"
#include "sql/plan/effects.h"

Status custom_plan_try(Session *session, Run *run)
{
    Prepared *prepared = run->prepared;
    PlannedStatement *plan = &run->plan;
    BindEnv env;

    /* A portal that is fetched in parts outlives the run. */
    if (prepared == NULL || run->params_count == 0 || run->has_plan || run->rows_max ||
        (run->portal && (run->portal->rows || run->portal->done)))
        return OK;
    uint32_t misses = prepared->custom_misses;
    CustomPlanning planning = custom_plan_assess_locking(&prepared->plan);
    if (!custom_plan_is_due(session->settings, planning, &prepared->custom_misses))
        return OK;
    for (uint32_t i = 0; i < run->params_count; i++) {
        if (datum_stalls_loop(&run->params[i]))
            return OK;
    }
    session_bind_env_for(session, &env, prepared);
    env.text = prepared->text;
    env.on_loop = session->request.on_loop;
    env.param_values = run->params;
    *plan = (PlannedStatement){.scope = scope_open(session->scope, "plan")};
    catalog_pin(session->catalog, plan->scope);
    Status st = sql_bind_to_run(&session->ctx, plan->scope, &env, prepared->statement->body, plan);
    if (st == OK &&
        sql_optimise(&session->ctx, plan->scope, &env, session->node->storage, plan) == OK)
        run->has_plan = custom_plan_locks_less(plan, &prepared->plan) ||
                        custom_plan_pays(session->settings, plan, &prepared->plan);
    error_clear(&session->ctx); /* the prepared plan serves then */
    if (run->has_plan)
        prepared->custom_misses = 0;
    else
        session_plan_free(plan);
    if (st != STATUS_TO_POOL)
        return OK;
    prepared->custom_misses = misses;
    return st;
}
