// SPDX-License-Identifier: Apache-2.0
//
// A run of a prepared statement calls this before it executes. The statement's own plan stays as it
// is. See custom_plan.h.
#include "session/custom_plan.h"

#include "session/monitor/observed.h"
#include "sql/optimise/estimate/common_value.h"
#include "sql/optimise/first_rows.h"
#include "sql/optimise/partition_trial.h"
#include "sql/plan/custom_plan.h"
#include "sql/plan/effects.h"
#include "sql/plan/partition.h"

/* `values` may be NULL. The caller frees the plan, also after a failure. */
static Status plan_run(Session *session, const Run *run, const Datum *values, uint32_t first_rows,
                       PlannedStatement *plan)
{
    TrackedWork work = session_track_begin(session, run->prepared->statement->body, true);
    BindEnv env;

    session_bind_env_for(session, &env, run->prepared);
    env.text = run->prepared->text;
    env.on_loop = session->request.on_loop;
    env.param_values = values;
    *plan = (PlannedStatement){.scope = scope_open(session->scope, "plan")};
    catalog_pin(session->catalog, plan->scope);
    Status st =
        sql_bind_to_run(&session->ctx, plan->scope, &env, run->prepared->statement->body, plan);
    if (st == OK)
        st = sql_optimise_first(&session->ctx, plan->scope, &env, session->node->storage,
                                first_rows, plan);
    if (st == OK)
        session_track_end(session, &work, session_prepared_text(run->prepared), 0);
    return st;
}

Status custom_plan_for_portal(Session *session, const Run *run, PlannedStatement *out)
{
    uint32_t first_rows = first_rows_of_query(run->ast), misses = 0;
    bool uses_values =
        run->has_plan ||
        custom_plan_is_due(session->settings, custom_plan_assess(&run->prepared->plan), &misses);

    if (run->rows_max <= PORTAL_FEW_ROWS_MAX && !run->only_opens)
        first_rows = MAX((uint32_t)run->rows_max, FIRST_ROWS_OF_CURSOR);
    return plan_run(session, run, uses_values ? run->params : NULL, first_rows, out);
}

static const Datum *read_param(const void *params, uint32_t at)
{
    return (const Datum *)params + at;
}

static bool has_large_value(const Run *run)
{
    for (uint32_t i = 0; i < run->params_count; i++) {
        if (datum_stalls_loop(&run->params[i]))
            return true;
    }
    return false;
}

/* In a cluster, a statement is routed by its own plan, which must therefore be complete. */
bool custom_plan_may_outline(const Session *session, const Prepared *prepared)
{
    return prepared->statement->params_max > 0 && prepared->custom_misses == 0 &&
           !session->routing.context.enabled && custom_plan_is_allowed(session->settings);
}

Status custom_plan_replace_outline(Session *session, Run *run)
{
    Prepared *prepared = run->prepared;
    PlannedStatement *plan = &run->plan;

    /* A portal's rows may be those of an attempt that is being repeated. */
    if (run->portal && (run->portal->complete || run->portal->done))
        return OK;
    uint32_t first_rows = first_rows_of_query(run->ast);
    bool uses_values = custom_plan_is_allowed(session->settings) && !has_large_value(run);
    Status st = plan_run(session, run, uses_values ? run->params : NULL, first_rows, plan);

    if (st != OK && st != STATUS_TO_POOL && uses_values) {
        error_clear(&session->ctx);
        session_plan_free(plan);
        st = plan_run(session, run, NULL, first_rows, plan);
    }
    if (st == STATUS_TO_POOL)
        error_clear(&session->ctx);
    if (st != OK) {
        session_plan_free(plan);
        return st;
    }
    run->has_plan = true;
    /* The values rule out too little, so the next run makes a complete plan and keeps it. */
    if (plan->tables_count >= MANY_PARTITIONS) {
        prepared->custom_misses++;
        prepared->plan_epoch = PLAN_EPOCH_NONE;
    }
    return OK;
}

static bool seeks_common_value(const Run *run)
{
    return common_value_is_sought(run->prepared->plan.plan,
                                  &(ParamReader){read_param, run->params, run->params_count});
}

Status custom_plan_try(Session *session, Run *run)
{
    Prepared *prepared = run->prepared;
    PlannedStatement *plan = &run->plan;

    if (prepared == NULL || run->params_count == 0 || run->has_plan ||
        (run->portal && (run->portal->rows || run->portal->done)))
        return OK;
    uint32_t misses = prepared->custom_misses;
    CustomPlanning planning = {.may_gain = true};
    bool is_assessed = !custom_plan_is_expected(&prepared->plan, misses);

    if (is_assessed) {
        planning = custom_plan_assess_locking(&prepared->plan);
        planning.is_atypical = seeks_common_value(run);
    }
    if (!custom_plan_is_due(session->settings, planning, &prepared->custom_misses) ||
        has_large_value(run))
        return OK;
    Status st = plan_run(session, run, run->params, first_rows_of_query(run->ast), plan);
    if (st == OK)
        run->has_plan = planning.is_atypical || custom_plan_locks_less(plan, &prepared->plan) ||
                        (!is_assessed && seeks_common_value(run)) ||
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
