// SPDX-License-Identifier: Apache-2.0
//
// Caches the plan of each nested statement until the catalog, the role, the search path or a
// variable's type changes. A statement that reads no table is evaluated without the executor, and
// without a snapshot unless it calls a STABLE routine. See nested.h.
#include "catalog/types/row_value.h"
#include "exec/demand/stream.h"
#include "exec/eval/assignment.h"
#include "exec/eval/scalar.h"
#include "exec/point.h"
#include "session/monitor/observed.h"
#include "session/nested/literals.h"
#include "session/open_query.h"
#include "session/route/cursors.h"
#include "session/route/delegation.h"
#include "session/route/move.h"
#include "session/run/lifecycle.h"
#include "session/session_int.h"
#include "session/session_spot.h"
#include "sql/optimise/estimate/common_value.h"
#include "sql/optimise/first_rows.h"
#include "sql/optimise/partition_trial.h"
#include "sql/plan/custom_plan.h"
#include "sql/plan/effects.h"
#include "sql/plan/literal_context.h"
#include "sql/plan/partition.h"
#include "sql/plan/traits.h"
#include "sql/plan/validity.h"

#define STACK_PARAMS_MAX 8

/* Planning a statement costs about as much as taking and releasing so many locks. */
#define LOCKS_PER_PLAN 64

/* How many rows a loop fetches at a time, as in PostgreSQL. */
#define LOOP_ROWS_FIRST 10
#define LOOP_ROWS_LATER 50

/* Reference-counted: a recursive call may replace a plan that its caller is running. */
typedef struct NestedPlan {
    uint32_t refs;
    uint64_t epoch;
    PlannedStatement statement;
    VariableRefs variables;
    RowShape shape;
    Scalar **scalars;        /* by column; NULL: the executor runs it */
    Scalar **stable_scalars; /* the same, if they need the statement's snapshot */
    const IntegerExpr *integer;
    PointQuery *point;
    LockStamp locks;
    bool needs_leader;              /* in a cluster with shards */
    const TypeIoContext *read_with; /* the settings that its literals need; NULL: any */
    SplitAssignment assignment;
    CustomPlanning planning;
    uint32_t custom_misses;
    uint64_t spared_txn;  /* the transaction in which custom plans last spared it its locks */
    uint32_t spared_runs; /* and how often */
} NestedPlan;

typedef struct Execution {
    Session *session;
    Scope *scope;
    NestedQuery *query;
    Variables *variables;
    NestedAssignment assignment; /* without a target: it is none */
    uint32_t first_rows;         /* that its reader is likely to stop after; 0: all */
    NestedPlan *attempted;       /* the generic plan of the last attempt */
    const NestedPlan *chosen;    /* what that attempt runs; NULL before it is admitted */
    NestedResult *result;
    const Datum **params;
    struct ArrayEditor **editors; /* see ScalarEnv */
    const Datum *room[STACK_PARAMS_MAX];
} Execution;

static void release_plan(void *arg)
{
    NestedPlan *plan = arg;

    if (plan && --plan->refs == 0)
        scope_close(plan->statement.scope);
}

static void release_query(void *query)
{
    release_plan(((NestedQuery *)query)->plan);
}

void nested_query_init(NestedQuery *query, Scope *scope, Str text, const AstNode *ast)
{
    *query = (NestedQuery){.text = text, .ast = ast};
    scope_defer(scope, release_query, query);
}

const VariableRefs *nested_query_refs(const NestedQuery *query)
{
    return query->plan ? &query->plan->variables : NULL;
}

/* A STABLE routine inherits a snapshot, and a volatile built-in function may read or write rows. */
static bool find_snapshot_use(void *found, Expr *expr)
{
    const FuncInfo *info = expr->kind == EXPR_FUNC ? expr->func.info : NULL;

    if (info && info->is_routine)
        *(bool *)found |= info->volatility == STABLE;
    else if (info)
        *(bool *)found |= info->volatility == VOLATILE && info->kernel && !info->uses_sequence &&
                          expr->args_count;
    return true;
}

static void compile_scalars(NestedPlan *plan, const BindEnv *env)
{
    const ExprList *exprs = routine_simple_exprs(plan->statement.plan);
    Scope *scope = plan->statement.scope;
    bool needs_snapshot = plan->statement.tables_count > 0;

    for (uint32_t i = 0; exprs && i < exprs->count; i++)
        expr_walk(exprs->data[i], find_snapshot_use, &needs_snapshot);
    if (exprs == NULL || exprs->count != plan->shape.count)
        return;
    if (needs_snapshot && (plan->statement.tables_count || plan_is_volatile(plan->statement.plan)))
        return;
    Scalar **scalars = scope_new_array(scope, Scalar *, exprs->count + 1);
    for (uint32_t i = 0; i < exprs->count; i++)
        scalars[i] = scalar_compile(scope, sql_fold(scope, env, exprs->data[i]));
    if (needs_snapshot)
        plan->stable_scalars = scalars;
    else
        plan->scalars = scalars;
}

static const IntegerExpr *compile_integer(const NestedPlan *plan, size_t stride)
{
    const VariableRefs *refs = &plan->variables;
    size_t *offsets = scope_new_array(plan->statement.scope, size_t, refs->count + 1);
    bool applies = stride && plan->scalars && plan->shape.count == 1 && !plan->assignment.change;

    for (uint32_t i = 0; i < refs->count; i++) {
        applies &= refs->data[i].field.len == 0;
        offsets[i] = refs->data[i].slot * stride;
    }
    return applies ? scalar_as_integer(plan->statement.scope, plan->scalars[0], offsets) : NULL;
}

static NestedPlan *new_plan(const Execution *e, BindEnv *env)
{
    Session *session = e->session;
    Scope *scope = scope_open(session->scope, "nested plan");
    NestedPlan *plan = scope_new(scope, NestedPlan);

    plan->refs = 1;
    plan->statement.scope = scope;
    catalog_pin(session->catalog, scope);
    session_bind_env(session, env, NULL, 0);
    env->text = e->query->text;
    routine_use_variables(env, e->variables, &plan->variables);
    return plan;
}

static Status bind_plan(const Execution *e, NestedPlan *plan, BindEnv *env)
{
    Scope *scope = plan->statement.scope;
    bool follows_session;
    Status st = literals_bind(e->session, scope, env, e->query, &plan->statement, &follows_session);

    if (follows_session)
        plan->read_with = memcpy(scope_new(scope, TypeIoContext), env->io, sizeof *env->io);
    return st;
}

/* What follows binding. */
static Status finish_plan(const Execution *e, NestedPlan *plan, const BindEnv *env)
{
    Status st = OK;
    Session *session = e->session;
    PlannedStatement *statement = &plan->statement;
    Scope *scope = statement->scope;

    /* Also without shards: the plan stays if another database gets the first. */
    bool may_delegate =
        session->routing.context.enabled || txn_manager_has_shards(session->node->txns);
    plan->needs_leader = may_delegate && !delegation_suits_plan(session, statement);
    statement->params_count = plan->variables.count;
    statement->params = scope_new_array(scope, SqlType, plan->variables.count + 1);
    for (uint32_t i = 0; i < plan->variables.count; i++)
        statement->params[i] = plan->variables.data[i].type;
    if (e->assignment.target && env->planner.fast_paths != FAST_PATHS_OFF)
        plan->assignment =
            assignment_split(statement, &plan->variables, e->assignment.slot, e->assignment.field);
    plan->shape = routine_result_shape(scope, statement);
    if (env->planner.fast_paths != FAST_PATHS_OFF)
        compile_scalars(plan, env);
    if (plan->scalars == NULL && plan->stable_scalars == NULL) {
        TrackedWork work = session_track_begin(session, e->query->ast, true);

        TRY(sql_optimise_first(&session->ctx, scope, env, session->node->storage,
                               e->first_rows ? e->first_rows : first_rows_of_query(e->query->ast),
                               statement));
        session_track_end(session, &work, e->query->text, 0);
        plan->point = point_query_new(scope, statement, &session->info);
        plan->planning = custom_plan_assess(statement);
    }
done:
    return st;
}

static void keep_plan(Execution *e, NestedPlan *plan)
{
    plan->integer = compile_integer(plan, e->variables->stride);
    e->query->integer_type = plan->integer ? plan->shape.columns[0].type.oid : 0;
    plan->epoch = plan->statement.reads_outside ? PLAN_EPOCH_NONE : e->session->plan_epoch;
    release_plan(e->query->plan);
    e->query->plan = plan;
}

/* A statement that runs once is planned for its arguments' values. If that fails, the generic plan
   decides whether they matter. */
static bool make_plan_for_arguments(Execution *e)
{
    const NestedQuery *query = e->query;
    Ctx *ctx = &e->session->ctx;
    BindEnv env;

    for (uint32_t i = 0; i < query->arguments_count; i++) {
        if (query->arguments[i].type.oid == OID_RECORD || datum_stalls_loop(&query->arguments[i]))
            return false;
    }
    NestedPlan *plan = new_plan(e, &env);
    Scope *scope = plan->statement.scope;
    for (uint32_t i = 0; i < query->arguments_count; i++)
        array_push(scope, &plan->variables,
                   (VariableRef){.slot = i, .type = query->arguments[i].type});
    env.param_values = query->arguments;
    if (sql_bind_to_run(ctx, scope, &env, query->ast, &plan->statement) != OK ||
        finish_plan(e, plan, &env) != OK) {
        error_clear(ctx);
        scope_close(scope);
        return false;
    }
    ASSERT(plan->variables.count == query->arguments_count);
    keep_plan(e, plan);
    return true;
}

static Status make_plan(Execution *e)
{
    Status st = OK;
    Session *session = e->session;
    BindEnv env;

    catalog_refresh(session->catalog);
    if (e->query->arguments_count && e->query->ast->kind != AST_CALL && make_plan_for_arguments(e))
        return OK;
    NestedPlan *plan = new_plan(e, &env);
    Scope *scope = plan->statement.scope;
    st = bind_plan(e, plan, &env);
    if (st != OK && session_coordinates(session)) { /* it may name one of the leader's files */
        error_clear(&session->ctx);
        st = move_to_leader(session, &session->ctx);
    }
    TRY(st);
    TRY(finish_plan(e, plan, &env));
    keep_plan(e, plan);
    return OK;
done:
    scope_close(scope);
    return st;
}

static const Datum *read_param(const void *execution, uint32_t at)
{
    return ((const Execution *)execution)->params[at];
}

/* A plan with many partitions takes their locks once in a transaction. That pays only in a loop. */
static bool may_spare_locks(const Session *session, NestedPlan *generic)
{
    if (generic->statement.tables_count < MANY_PARTITIONS ||
        lock_stamp_holds(&generic->locks, session->txn))
        return false;
    if (generic->spared_txn != txn_id(session->txn))
        generic->spared_runs = 0;
    generic->spared_txn = txn_id(session->txn);
    return generic->spared_runs++ < generic->statement.tables_count / LOCKS_PER_PLAN;
}

/* A plan for the variables' present values if that is clearly cheaper; else the generic one. It has
 * the same parameters and result. */
static NestedPlan *choose_plan(const Execution *e, NestedPlan *generic)
{
    Session *session = e->session;
    const VariableRefs *refs = &generic->variables;
    BindEnv env;

    if (refs->count == 0 || e->query->arguments_count || generic->point ||
        generic->stable_scalars || generic->statement.procedure || generic->statement.reads_outside)
        return generic;
    CustomPlanning planning = generic->planning;
    bool spares_locks = may_spare_locks(session, generic);

    planning.may_gain |= spares_locks;
    if (!spares_locks || !custom_plan_is_expected(&generic->statement, generic->custom_misses))
        planning.is_atypical = common_value_is_sought(generic->statement.plan,
                                                      &(ParamReader){read_param, e, refs->count});
    if (!custom_plan_is_due(session->settings, planning, &generic->custom_misses))
        return generic;
    for (uint32_t i = 0; i < refs->count; i++) {
        if (datum_stalls_loop(e->params[i])) /* copying it would cost too much */
            return generic;
    }
    NestedPlan *plan = new_plan(e, &env);
    Scope *scope = plan->statement.scope;
    Datum *values = scope_new_array(scope, Datum, refs->count);
    for (uint32_t i = 0; i < refs->count; i++) {
        values[i] = datum_copy(scope, e->params[i]);
        array_push(scope, &plan->variables, refs->data[i]);
    }
    env.param_values = values;
    if (bind_plan(e, plan, &env) != OK || plan->variables.count != refs->count ||
        finish_plan(e, plan, &env) != OK || plan->scalars ||
        plan->needs_leader != generic->needs_leader ||
        !(planning.is_atypical ||
          (spares_locks && custom_plan_locks_less(&plan->statement, &generic->statement)) ||
          custom_plan_pays(session->settings, &plan->statement, &generic->statement))) {
        error_clear(&session->ctx);
        scope_close(scope);
        return generic;
    }
    generic->custom_misses = 0;
    scope_defer(e->scope, release_plan, plan);
    return plan;
}

/* Making an edited array compact can take long, so it is left to the expressions that need it. */
static Status fetch_edited(Execution *e, uint32_t at)
{
    const NestedPlan *plan = e->query->plan;
    const VariableRef *ref = &plan->variables.data[at];
    ScalarCell *cell = e->variables->cell(e->variables, ref);
    bool is_unread =
        plan->assignment.change && plan->assignment.param == at && !plan->assignment.is_read;

    if (cell == NULL || cell->editor == NULL || !(plan->scalars || is_unread))
        return e->variables->fetch(e->variables, e->scope, ref, &e->params[at]);
    Datum *stand_in = scope_new(e->scope, Datum);
    *stand_in = (Datum){.type = cell->value.type, .is_null = is_unread};
    e->params[at] = stand_in;
    if (e->editors == NULL)
        e->editors = scope_new_array(e->scope, struct ArrayEditor *, plan->variables.count);
    e->editors[at] = cell->editor;
    return OK;
}

static inline Status fetch_params(Execution *e, bool *fit)
{
    Status st = OK;
    const VariableRefs *refs = &e->query->plan->variables;

    e->params = refs->count <= STACK_PARAMS_MAX
                    ? e->room
                    : scope_new_array(e->scope, const Datum *, refs->count);
    e->editors = NULL;
    *fit = e->assignment.target || !e->query->plan->assignment.change;
    for (uint32_t i = 0; *fit && i < refs->count; i++) {
        if (e->variables->cell)
            TRY(fetch_edited(e, i));
        else
            TRY(e->variables->fetch(e->variables, e->scope, &refs->data[i], &e->params[i]));
        *fit = e->params[i] && type_equal(e->params[i]->type, refs->data[i].type);
    }
done:
    return st;
}

static inline bool is_current(const Session *session, const NestedPlan *plan)
{
    return plan->epoch == session->plan_epoch &&
           (!plan->read_with || literal_settings_equal(plan->read_with, &session->io)) &&
           plan_is_current(&plan->statement, session->catalog);
}

int64_t nested_integer(const Session *session, const NestedQuery *query, const Datum *values)
{
    return !session->search_path_stale && is_current(session, query->plan)
               ? integer_expr_run(query->plan->integer, (const char *)values)
               : INTEGER_UNDECIDED;
}

static inline Status prepare(Execution *e)
{
    Status st = OK;
    Session *session = e->session;
    const NestedPlan *plan = e->query->plan;
    bool fit = false;

    if (session->search_path_stale)
        session_check_names(session);
    if (plan && is_current(session, plan))
        TRY(fetch_params(e, &fit));
    if (!fit) {
        TRY(make_plan(e));
        TRY(fetch_params(e, &fit));
    }
    if (!fit)
        FAIL(&session->ctx, E_INTERNAL, "a variable does not have its declared type");
    if (UNLIKELY(e->query->plan->needs_leader ||
                 (session->routing.context.enabled &&
                  !delegation_suits_cursors(session, &e->query->plan->statement))))
        TRY(move_to_leader(session, &session->ctx));
done:
    return st;
}

static inline ScalarEnv scalar_env(const Execution *e, const NestedPlan *plan)
{
    Session *session = e->session;

    return (ScalarEnv){&session->ctx,         e->scope,  &session->io, &session->info, e->params,
                       plan->variables.count, e->editors};
}

static inline Status run_scalars(const Execution *e, NestedPlan *plan, Datum *out)
{
    Status st = OK;
    ScalarEnv env = scalar_env(e, plan);
    Scalar **scalars = plan->scalars ? plan->scalars : plan->stable_scalars;

    for (uint32_t i = 0; i < plan->shape.count; i++)
        TRY(scalar_run(&env, scalars[i], &out[i]));
done:
    return st;
}

void nested_reset_result(Session *session, NestedResult *result)
{
    result->count = 0;
    result->first = NULL;
    result->query = NULL;
    result->rows = result->keep == KEEP_ALL ? session_result_store(session, result->scope) : NULL;
}

Status nested_keep_rows(void *result, Ctx *ctx, const Batch *batch)
{
    NestedResult *to = result;

    to->count += batch->rows_count;
    if (to->sink)
        return batch->rows_count ? to->sink->batch(to->sink->arg, ctx, batch) : OK;
    if (to->keep == KEEP_NONE || batch->rows_count == 0 || to->first)
        return OK;
    if (to->keep == KEEP_ALL)
        return result_store_add(ctx, to->rows, batch, to->shape->count + to->cursor_keys.count);
    to->first = scope_new_array(to->scope, Datum, to->shape->count + 1);
    for (uint32_t i = 0; i < to->shape->count; i++) {
        Datum value = datum_from_vector(&batch->columns[i], 0);
        to->first[i] = datum_copy(to->scope, &value);
    }
    return OK;
}

static bool stops_early(const NestedResult *result)
{
    return result->keep == KEEP_FIRST || result->keep == KEEP_ONLY;
}

static Status keep_enough(void *arg, Ctx *ctx, const Batch *batch)
{
    const NestedResult *result = arg;
    Status st = nested_keep_rows(arg, ctx, batch);
    bool has_enough = result->first && result->count > (result->keep == KEEP_ONLY);

    return st == OK && has_enough && stops_early(result) ? STATUS_ENOUGH : st;
}

Status nested_reach_row(const Session *session, NestedResult *result, uint64_t at)
{
    uint64_t ahead = session->nested.frame->may_commit ? 1 : at ? LOOP_ROWS_LATER : LOOP_ROWS_FIRST;

    if (result->query == NULL || at < result->count)
        return OK;
    Status st = open_query_fill(result->query, at + ahead);
    result->count = result_store_rows(result->rows);
    return st;
}

Status nested_row(Ctx *ctx, Scope *scope, const NestedResult *result, uint64_t at, Datum **out)
{
    Status st = OK;
    Batch batch;

    TRY(ctx_check_cancel(ctx));
    TRY(result_store_row(ctx, result->rows, &at, &batch));
    *out = scope_new_array(scope, Datum, batch.columns_count + 1);
    for (uint32_t i = 0; i < batch.columns_count; i++)
        (*out)[i] = datum_from_vector(&batch.columns[i], (uint32_t)at);
done:
    return st;
}

static Status run_simple(const Execution *e, NestedPlan *plan, NestedResult *result)
{
    Status st = OK;
    uint32_t count = plan->shape.count;
    Datum *row = scope_new_array(e->scope, Datum, count + 1);
    Batch batch = {1, count, scope_new_array(e->scope, Vector, count + 1)};

    TRY(run_scalars(e, plan, row));
    for (uint32_t i = 0; i < count; i++)
        datum_to_vector(&row[i], e->scope, &batch.columns[i]);
    TRY(nested_keep_rows(result, &e->session->ctx, &batch));
done:
    return st;
}

static Status check_volatility(const Execution *e, const PlannedStatement *statement)
{
    Session *session = e->session;

    for (uint32_t i = 0; session->nested.frame->read_only && i < statement->tables_count; i++) {
        if (statement->table_modes[i] > TABLE_ACCESS_SHARE)
            return error_raise(&session->ctx, E_FEATURE_NOT_SUPPORTED,
                               "%s is not allowed in a non-volatile function",
                               statement->table_modes[i] == TABLE_ROW_SHARE
                                   ? "SELECT FOR UPDATE"
                                   : ast_command_tag(e->query->ast));
    }
    return OK;
}

/* The variables may change while the query is open, so it gets copies. */
static Status open_on_demand(const Execution *e, const NestedPlan *plan, const Snapshot *snapshot,
                             NestedResult *result)
{
    Datum *params = scope_new_array(e->scope, Datum, plan->variables.count + 1);
    OpenQueryOptions options = {.statement = &plan->statement,
                                .params = params,
                                .rows = result->rows,
                                .outlives_transaction = result->pace == PACE_ON_DEMAND_HELD};

    if (result->pace == PACE_AT_ONCE_OR_NOT) {
        result->rows = NULL;
        return OK;
    }
    for (uint32_t i = 0; i < plan->variables.count; i++)
        params[i] = datum_copy(e->scope, e->params[i]);
    return open_query_new(e->session, e->scope, &options, snapshot, &result->query);
}

static Status execute(const Execution *e, const NestedPlan *plan, const Snapshot *snapshot,
                      NestedResult *result)
{
    Status st = OK;
    Session *session = e->session;
    Datum *params = scope_new_array(e->scope, Datum, plan->variables.count + 1);
    ExecSink sink = {keep_enough, result};
    ExecEnv env;
    Batch found;

    for (uint32_t i = 0; i < plan->variables.count; i++)
        params[i] = *e->params[i];
    if (plan->point) {
        session_use_spot(session, session->txn);
        TRY(point_query_look(&session->ctx, e->scope, plan->point, snapshot, params, &found));
        session_usage_point_read(&session->usage, point_query_index(plan->point), found.rows_count);
        return nested_keep_rows(result, &session->ctx, &found);
    }
    bool is_paced = result->pace != PACE_AT_ONCE && ast_is(e->query->ast, AST_SELECT);
    bool is_cursor = is_paced && ((const AstSelect *)e->query->ast)->for_cursor;
    if (is_paced && move_is_possible(session) &&
        (is_cursor ? open_query_pays(session, &plan->statement)
                   : exec_stream_matters(&plan->statement)))
        TRY(move_to_leader(session, &session->ctx)); /* which computes rows on demand */
    if (is_cursor ? open_query_suits_cursor(session, &plan->statement)
                  : is_paced && open_query_suits(session, &plan->statement))
        return open_on_demand(e, plan, snapshot, result);
    session_exec_env(session, snapshot, params, plan->variables.count, &env);
    env.wants_first_rows = ast_is(e->query->ast, AST_SELECT) && stops_early(result);
    st = exec_run(&session->ctx, e->scope, &plan->statement, &env, &sink, &result->count);
    if (is_cursor)
        st = cursors_defer_error(session, st);
done:
    return st;
}

/* Takes a reference to the current plan, and starts the result afresh. */
static inline Status take_plan(Execution *e)
{
    NestedResult *result = e->result;
    Status st = prepare(e);

    if (st != OK)
        return st;
    NestedPlan *plan = e->query->plan;
    e->attempted = plan;
    plan->refs++;
    scope_defer(e->scope, release_plan, plan);
    nested_reset_result(e->session, result);
    result->procedure = plan->statement.procedure;
    result->cursor_keys = plan->statement.cursor_keys;
    result->shape = plan->shape.count || result->procedure || ast_is(e->query->ast, AST_SELECT)
                        ? &plan->shape
                        : NULL;
    return OK;
}

static Status plan_nested(Lifecycle *self, bool is_stale)
{
    Status st = OK;
    Execution *e = self->arg;

    if (is_stale)
        e->query->plan->epoch = PLAN_EPOCH_NONE;
    if (e->chosen)
        TRY(take_plan(e));
    NestedPlan *generic = e->attempted;
    TRY(check_volatility(e, &generic->statement));
    e->chosen = generic->scalars ? generic : choose_plan(e, generic);
    self->plan = &e->chosen->statement;
    self->locks = e->chosen == generic ? &generic->locks : NULL;
done:
    return st;
}

/* An incremental view shows the changes of its sources. */
static bool may_tell_held_rows(const PlannedStatement *statement, Oid table)
{
    for (uint32_t i = 0; i < statement->tables_count; i++) {
        if (statement->tables[i] == table)
            return true;
    }
    return !statement->reads_only || statement->reads_materialized ||
           plan_is_volatile(statement->plan) || plan_traits(statement->plan).has_virtual_table;
}

static Status execute_nested(Lifecycle *self)
{
    Status st = OK;
    const Execution *e = self->arg;
    Session *session = e->session;
    const NestedFrame *frame = session->nested.frame;
    const PlannedStatement *generic = &e->attempted->statement;

    if (UNLIKELY(e->attempted->scalars)) /* since it was planned again */
        return run_simple(e, e->attempted, e->result);
    if (UNLIKELY(session->nested.held_rows) &&
        may_tell_held_rows(&e->chosen->statement, session->nested.held_rows->table))
        TRY(nested_need_held_rows(session));
    for (uint32_t i = 0; !generic->reads_only && i < e->attempted->variables.count; i++) {
        if (e->params[i]->type.oid >= OID_ROW_TYPE_MIN)
            TRY(row_value_check(&session->ctx, e->scope, session->catalog, e->params[i],
                                generic->tables, generic->tables_count));
    }
    const Snapshot *snapshot = frame->inherits ? &frame->inherited : self->snapshot;
    if (e->attempted->stable_scalars)
        st = run_simple(e, e->attempted, e->result);
    else
        st = execute(e, e->chosen, snapshot, e->result);
    if (UNLIKELY(st == STATUS_RETRY) && frame->inherits) { /* it would get the same snapshot */
        error_clear(&session->ctx);
        st = txn_ask_for_retry(&session->ctx, session->txn);
    }
done:
    return st;
}

static Status run_planned(Execution *e, NestedResult *result)
{
    static const LifecycleOps ops = {
        .plan = plan_nested, .execute = execute_nested, .rewind = lifecycle_rewind_nothing};

    e->result = result;
    e->chosen = NULL;
    Status st = take_plan(e);

    if (st != OK)
        return st;
    if (e->attempted->scalars)
        return run_simple(e, e->attempted, result);
    return lifecycle_run(&(Lifecycle){
        .session = e->session, .path = PATH_ROUTINE, .ast = e->query->ast, .ops = &ops, .arg = e});
}

static Status dispatch(Execution *e, NestedResult *result)
{
    Status st = OK;
    Session *session = e->session;
    const AstNode *ast = e->query->ast;
    NestedKeep keep = result->keep;

    if (statement_is_planned(ast->kind))
        return run_planned(e, result);
    if (session->nested.frame->read_only && ast->kind != AST_FETCH && ast->kind != AST_CLOSE)
        FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED, "%s is not allowed in a non-volatile function",
             ast_command_tag(ast));
    TRY(nested_need_held_rows(session));
    nested_reset_result(session, result);
    result->shape = NULL;
    if (ast->kind == AST_DO)
        return routine_run_block(session, (const AstDo *)ast, result);
    if (ast->kind != AST_CALL)
        return nested_run_utility(session, e->query, e->variables, result);
    result->keep = KEEP_FIRST;
    TRY(run_planned(e, result));
    result->keep = keep;
    TRY(routine_run_procedure(session, result));
done:
    return st;
}

static Status run_in_frame(Execution *e, NestedResult *result)
{
    Session *session = e->session;
    NestedQuery *query = e->query;
    NestedFrame *frame = session->nested.frame;

    frame->running = query;
    TrackedWork work = session_track_begin(session, query->ast, false);
    Status st = dispatch(e, result);
    frame->running = NULL;
    if (st == OK)
        session_track_end(session, &work, query->text, result->count);
    if (st != OK && frame->describe && query->text.len)
        error_add_context(&session->ctx, "SQL statement \"%.*s\"", STR_ARGS(query->text));
    return st;
}

static uint32_t first_rows_read(const NestedResult *result)
{
    if (stops_early(result))
        return 2;
    return result->may_stop ? FIRST_ROWS_OF_CURSOR : 0;
}

Status nested_run(Session *session, NestedQuery *query, Variables *variables, NestedResult *result)
{
    Execution e = {.session = session,
                   .scope = result->scope,
                   .query = query,
                   .variables = variables,
                   .first_rows = first_rows_read(result)};

    return run_in_frame(&e, result);
}

/* The plan's columns are the operands of the change. */
static Status run_change(Execution *e, NestedPlan *plan, Datum *out)
{
    Status st = OK;
    Datum few[STACK_PARAMS_MAX], *operands = few;

    e->attempted = plan; /* a wait for a lock may lead to another */
    if (plan->scalars) {
        if (plan->statement.runs_routines) { /* a recursive call may replace the plan */
            plan->refs++;
            scope_defer(e->scope, release_plan, plan);
        }
        if (plan->shape.count > ARRAY_COUNT(few))
            operands = scope_new_array(e->scope, Datum, plan->shape.count);
        TRY(run_scalars(e, plan, operands));
    } else {
        NestedResult result = {.scope = e->scope, .keep = KEEP_FIRST};

        TRY(run_in_frame(e, &result));
        operands = result.first;
    }
    ASSERT(operands != NULL);
    const CellChange *change = e->attempted->assignment.change;
    ScalarEnv env = scalar_env(e, e->attempted);
    *out = operands[0];
    if (change)
        TRY(cell_change_apply(&env, change, operands, e->assignment.target, out));
done:
    return st;
}

Status nested_assigned_value(Session *session, Scope *scope, NestedQuery *query,
                             Variables *variables, NestedAssignment assignment, Datum *out)
{
    Status st = OK;
    Execution e; /* not cleared: this is the interpreter's inner loop */

    e.session = session;
    e.scope = scope;
    e.query = query;
    e.variables = variables;
    e.assignment = assignment;
    e.first_rows = 0;
    TRY(prepare(&e));
    NestedPlan *plan = query->plan;
    if (plan->assignment.change)
        return run_change(&e, plan, out);
    if (plan->shape.count != 1)
        FAIL(&session->ctx, E_SYNTAX, "query returned %u columns", plan->shape.count);
    if (plan->scalars && !plan->statement.runs_routines)
        return run_scalars(&e, plan, out);
    if (plan->scalars) {
        plan->refs++;
        scope_defer(scope, release_plan, plan);
        return run_scalars(&e, plan, out);
    }
    NestedResult result = {.scope = scope, .keep = KEEP_ONLY};
    TRY(nested_run(session, query, variables, &result));
    if (result.count > 1)
        FAIL(&session->ctx, E_CARDINALITY_VIOLATION, "query returned more than one row");
    *out = result.first ? result.first[0] : datum_null(result.shape->columns[0].type);
done:
    return st;
}

DeclaredType nested_result_type(Session *session, const NestedQuery *query)
{
    const Oid *domains = query->plan ? query->plan->statement.result_domains : NULL;

    return domains && domains[0] ? catalog_declared_type(session->catalog, domains[0])
                                 : (DeclaredType){0};
}
