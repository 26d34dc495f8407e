// SPDX-License-Identifier: Apache-2.0
//
// Results that are text made here: SHOW's value and EXPLAIN's lines, one text column. One thread at
// a time.
#include "session/session_text.h"
#include "exec/offload/offload.h"
#include "explain/explain.h"
#include "session/feature/registry.h"

#include "os/clock.h"
#include "session/route/delegation.h"
#include "session/run/lifecycle.h"
#include <stdlib.h>

#include <stdio.h>

#define EXPLAIN_COLUMN "QUERY PLAN"

/* A statement without a plan whose result is one text column. */
static void text_statement(Scope *scope, const char *column, Oid type, PlannedStatement *out)
{
    *out = (PlannedStatement){.result_columns_count = 1};
    out->result_columns = scope_new(scope, PlanColumn);
    out->result_columns[0] = (PlanColumn){.type = sql_type(type), .name = column};
    out->result_tables = scope_new(scope, Oid);
    out->result_attnums = scope_new(scope, int16_t);
}

static void show_all_statement(Scope *scope, PlannedStatement *out)
{
    static const char *const names[] = {"name", "setting", "description"};

    *out = (PlannedStatement){.result_columns_count = ARRAY_COUNT(names)};
    out->result_columns = scope_new_array(scope, PlanColumn, ARRAY_COUNT(names));
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        out->result_columns[i] = (PlanColumn){.type = sql_type(OID_TEXT), .name = names[i]};
}

static int by_setting_name(const void *a, const void *b)
{
    return strcasecmp(setting_info(*(const SettingId *)a)->name,
                      setting_info(*(const SettingId *)b)->name);
}

Status session_show_all(Session *session)
{
    Status st = OK;
    Scope *scope = session->request.scope;
    const SessionSink *sink = &session->options.sink;
    PlannedStatement statement;
    SettingId ids[SETTINGS_COUNT];
    Vector columns[3];
    Batch batch = {.columns_count = ARRAY_COUNT(columns), .columns = columns};

    for (SettingId id = 0; id < SETTINGS_COUNT; id++) {
        if (session_may_show(session, id))
            ids[batch.rows_count++] = id;
    }
    qsort(ids, batch.rows_count, sizeof *ids, by_setting_name);
    for (uint32_t i = 0; i < batch.columns_count; i++)
        vector_init_flat(&columns[i], scope, sql_type(OID_TEXT), batch.rows_count);
    for (uint32_t row = 0; row < batch.rows_count; row++) {
        const SettingInfo *info = setting_info(ids[row]);
        const char *texts[] = {info->name, session_setting_value(session, scope, ids[row]),
                               info->help};
        for (uint32_t i = 0; i < batch.columns_count; i++)
            vector_flat(&columns[i], StrView)[row] = strview_make(texts[i], strlen(texts[i]));
    }
    show_all_statement(scope, &statement);
    if (sink->columns && session->request.run.want_columns)
        TRY(sink->columns(sink->arg, &session->ctx, &statement));
    if (sink->batch)
        TRY(sink->batch(sink->arg, &session->ctx, &batch, batch.columns_count));
done:
    return st;
}

/* The columns of another statement, as they are now. */
static void describe_as(Session *session, Prepared *prepared, const PlannedStatement *target)
{
    Scope *scope = prepared->scope;
    uint32_t count = target->result_columns_count;

    if (count == 0)
        return;
    PlannedStatement *plan = &prepared->plan;
    *plan = (PlannedStatement){.scope = scope_open(session->scope, "plan"),
                               .result_columns_count = count,
                               .returns_rows = true};
    plan->result_columns = scope_new_array(scope, PlanColumn, count);
    plan->result_tables = scope_new_array(scope, Oid, count);
    plan->result_attnums = scope_new_array(scope, int16_t, count);
    for (uint32_t i = 0; i < count; i++) {
        plan->result_columns[i] = target->result_columns[i];
        plan->result_columns[i].name = scope_strdup(scope, target->result_columns[i].name);
    }
}

const PlannedStatement *session_describe_named(Session *session, const Prepared *prepared)
{
    const AstNode *ast = prepared->statement ? prepared->statement->body : NULL;
    const Prepared *target = NULL;

    if (ast && ast->kind == AST_EXECUTE) {
        target = session_prepared_find(session, ((const AstExecute *)ast)->name);
        error_clear(&session->ctx); /* running it reports that */
    } else if (ast && ast->kind == AST_FETCH && !((const AstFetch *)ast)->move) {
        const Portal *portal = strmap_get(session->portals, ((const AstFetch *)ast)->cursor);
        target = portal ? portal->prepared : NULL;
    }
    return target ? &target->plan : &prepared->plan;
}

/* The parameters of DECLARE and EXPLAIN are those of their query. */
static Status infer_params(Session *session, Prepared *prepared, const AstNode *query)
{
    PlannedStatement plan;
    Status st = session_plan(session, query, prepared->text, &prepared->params,
                             &prepared->params_count, &plan);

    if (st != OK)
        return st;
    SqlType *params = scope_new_array(prepared->scope, SqlType, MAX(prepared->params_count, 1));
    for (uint32_t i = 0; i < prepared->params_count; i++)
        params[i] = prepared->params[i];
    prepared->plan.params = prepared->params = params;
    prepared->plan.params_count = prepared->params_count;
    session_plan_free(&plan);
    return OK;
}

static Oid explain_type(Session *session, const AstExplain *ast);

/* A cursor or a new table is explained by its query. */
static const AstNode *explained_query(const AstExplain *ast)
{
    switch (ast->statement->kind) {
    case AST_DECLARE_CURSOR: return ((const AstDeclareCursor *)ast->statement)->query;
    case AST_CREATE_TABLE_AS: return ((const AstCreateTableAs *)ast->statement)->query;
    default: return ast->statement;
    }
}

Status session_describe_utility(Session *session, Prepared *prepared)
{
    const AstNode *ast = prepared->statement->body;
    const char *column = EXPLAIN_COLUMN;

    if (ast->kind == AST_SHOW) {
        SettingId id = setting_find(((const AstShow *)ast)->name);
        column = id == SETTINGS_COUNT ? "setting" : setting_info(id)->name;
    } else if (ast->kind == AST_EXECUTE || ast->kind == AST_FETCH) {
        const PlannedStatement *named = session_describe_named(session, prepared);
        if (named != &prepared->plan)
            describe_as(session, prepared, named);
        return OK;
    } else if (ast->kind == AST_CALL) {
        return routine_describe_call(session, prepared);
    } else if (ast->kind == AST_DECLARE_CURSOR) {
        return infer_params(session, prepared, ((const AstDeclareCursor *)ast)->query);
    } else if (ast->kind != AST_EXPLAIN) {
        return OK;
    } else if (prepared->statement->params_max &&
               statement_is_planned(explained_query((const AstExplain *)ast)->kind)) {
        Status st = infer_params(session, prepared, explained_query((const AstExplain *)ast));
        if (st != OK)
            return st;
    }
    if (ast->kind == AST_SHOW && str_is(((const AstShow *)ast)->name, "all"))
        show_all_statement(prepared->scope, &prepared->plan);
    else
        text_statement(prepared->scope, column,
                       ast->kind == AST_EXPLAIN ? explain_type(session, (const AstExplain *)ast)
                                                : OID_TEXT,
                       &prepared->plan);
    prepared->plan.params = prepared->params;
    prepared->plan.params_count = prepared->params_count;
    prepared->plan.scope = scope_open(session->scope, "plan");
    return OK;
}

static Status send_values(Session *session, const char *column, Oid type, const Str *lines,
                          uint32_t count)
{
    Status st = OK;
    Scope *scope = session->request.scope;
    const SessionSink *sink = &session->options.sink;
    const Run *run = &session->request.run;
    PlannedStatement statement;

    text_statement(scope, column, type, &statement);
    if (sink->columns && run->want_columns)
        TRY(sink->columns(sink->arg, &session->ctx, &statement));
    for (uint32_t first = 0; sink->batch && first < count; first += BATCH_ROWS_MAX) {
        uint32_t rows = MIN(count - first, BATCH_ROWS_MAX);
        Vector texts;
        vector_init_flat(&texts, scope, sql_type(type), rows);
        for (uint32_t i = 0; i < rows; i++)
            vector_flat(&texts, StrView)[i] =
                strview_make(lines[first + i].ptr, lines[first + i].len);
        Batch batch = {.rows_count = rows, .columns_count = 1, .columns = &texts};
        TRY(sink->batch(sink->arg, &session->ctx, &batch, 1));
    }
done:
    return st;
}

Status session_send_text(Session *session, const char *column, const Str *lines, uint32_t count)
{
    return send_values(session, column, OID_TEXT, lines, count);
}

static Oid format_type(const ExplainFormat *format)
{
    return format->write == explain_json ? OID_JSON : OID_TEXT;
}

static Oid explain_type(Session *session, const AstExplain *ast)
{
    ExplainOptions options;

    if (explain_read_options(&session->ctx, session->request.scope, ast, &options) == OK)
        return format_type(options.format);
    error_clear(&session->ctx); /* running it reports that */
    return OID_TEXT;
}

static Status discard_batch(void *arg, Ctx *ctx, const Batch *batch)
{
    (void)arg;
    (void)ctx;
    (void)batch;
    return OK;
}

ExecCounters *session_count_plan(Session *session, const PlannedStatement *statement)
{
    if (session->slow_ns == INT64_MAX)
        return NULL;
    ExecCounters *counters = scope_new(session->request.scope, ExecCounters);
    counters->count = statement->nodes_count;
    counters->nodes = scope_new_array(session->request.scope, ExecCounter, counters->count + 1);
    return counters;
}

void session_keep_plan(Session *session, const PlannedStatement *statement,
                       const ExecCounters *counters)
{
    if (clock_mono_ns() - session->run_started_ns < session->slow_ns)
        return;
    Scope *scope = scope_open(NULL, "slow plan");
    strbuf_clear(&session->slow_plan);
    explain_text(&session->slow_plan,
                 &(ExplainTree){.root = plan_explain(scope, statement->plan, true, counters)});
    scope_close(scope);
}

static Status send_lines(Session *session, Str text)
{
    Scope *scope = session->request.scope;
    ARRAY(Str) lines = {0};

    while (text.len) {
        const char *end = memchr(text.ptr, '\n', text.len);
        size_t length = end ? (size_t)(end - text.ptr) : text.len;
        array_push(scope, &lines, (Str){text.ptr, length});
        length += end != NULL;
        text = (Str){text.ptr + length, text.len - length};
    }
    return session_send_text(session, EXPLAIN_COLUMN, lines.data, lines.count);
}

/* Text is sent as a row for each line, and any other format as one value. */
static Status send_tree(Session *session, const ExplainFormat *format, const ExplainTree *tree)
{
    StrBuf text = {0};

    format->write(&text, tree);
    Str value = strbuf_str(&text);
    Status st = format->write == explain_text
                    ? send_lines(session, value)
                    : send_values(session, EXPLAIN_COLUMN, format_type(format), &value, 1);
    strbuf_free(&text);
    return st;
}

/* The statement that is explained: EXECUTE stands for the prepared one with its arguments. */
static Status explained(Session *session, const Run *run, Run *out)
{
    Status st = OK;

    *out = (Run){.scope = run->scope,
                 .text = run->text,
                 .ast = explained_query((const AstExplain *)run->ast),
                 .params = run->params,
                 .params_count = run->params_count};
    if (ast_is(out->ast, AST_EXECUTE))
        TRY(session_execute_statement(session, out));
    if (!statement_is_planned(out->ast->kind))
        FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED, "EXPLAIN %s is not supported",
             ast_command_tag(out->ast));
done:
    return st;
}

typedef struct Explained {
    Run what; /* the statement, and its parameters' values */
    PlannedStatement plan;
    ExecCounters counters;
    int64_t planning_ns, running_ns;
} Explained;

static Status make_plan(Session *session, Explained *e)
{
    const Run *what = &e->what;
    uint32_t params_count = what->held ? what->held->params_count : what->params_count;
    SqlType *params = scope_new_array(what->scope, SqlType, params_count + 1);
    int64_t start_ns = clock_mono_ns();

    for (uint32_t i = 0; i < params_count; i++)
        params[i] = what->held ? what->held->params[i] : what->params[i].type;
    session_plan_free(&e->plan);
    Status st = session_plan(session, what->ast, what->text, &params, &params_count, &e->plan);
    e->planning_ns = clock_mono_ns() - start_ns;
    return st;
}

static void reset_counters(Session *session, Explained *e)
{
    e->counters.count = e->plan.nodes_count;
    e->counters.nodes = scope_new_array(session->request.scope, ExecCounter, e->plan.nodes_count);
}

static Status plan_analyzed(Lifecycle *self, bool is_stale)
{
    Explained *e = self->arg;

    self->plan = &e->plan;
    return is_stale ? make_plan(self->session, e) : OK;
}

static Status execute_analyzed(Lifecycle *self)
{
    Session *session = self->session;
    Explained *e = self->arg;
    int64_t start_ns = clock_mono_ns();
    ExecEnv env;

    reset_counters(session, e);
    session_exec_env(session, self->snapshot, e->what.params, e->what.params_count, &env);
    env.counters = &e->counters;
    Status st = exec_run(&session->ctx, self->run->scope, &e->plan, &env,
                         &(ExecSink){.batch = discard_batch}, &self->run->rows);
    e->running_ns = clock_mono_ns() - start_ns;
    return st;
}

static Status forecast_devices(Lifecycle *self)
{
    Explained *e = self->arg;
    ExecEnv env;

    session_exec_env(self->session, self->snapshot, e->what.params, e->what.params_count, &env);
    offload_mark_plan(self->session->request.scope, &e->plan, &env, &e->counters);
    return OK;
}

static Status fill_counters(Session *session, Run *run, Explained *e, bool analyzes)
{
    static const LifecycleOps analysis = {
        .plan = plan_analyzed, .execute = execute_analyzed, .rewind = lifecycle_rewind_nothing};
    static const LifecycleOps forecast = {.execute = forecast_devices};
    Status st = OK;
    Lifecycle steps = {.session = session,
                       .path = analyzes ? PATH_EXPLAIN : PATH_UTILITY,
                       .ast = e->what.ast,
                       .run = run,
                       .ops = analyzes ? &analysis : &forecast,
                       .arg = e};

    e->counters = (ExecCounters){0, NULL, !analyzes};
    reset_counters(session, e);
    if (analyzes && session->routing.context.enabled && !session->nested.frame)
        TRY(delegation_enter(session, &e->plan, true));
    if (analyzes || settings_int(session->settings, SETTING_GPU) != GPU_OFF)
        TRY(lifecycle_run(&steps));
done:
    return st;
}

static Status explain_query(Session *session, Run *run, ExplainOptions options)
{
    Status st = OK;
    Explained e = {0};

    TRY(session_txn_ensure(session));
    TRY(explained(session, run, &e.what));
    if (!options.analyze)
        session->hypothetical = features_hypothetical_indexes(session, run->scope);
    TRY(make_plan(session, &e));
    TRY(fill_counters(session, run, &e, options.analyze));
    ExplainTree tree = {.root = plan_explain(run->scope, e.plan.plan, options.costs, &e.counters)};
    if (options.summary)
        array_push(run->scope, &tree.times,
                   (ExplainTime){"Planning Time", (double)e.planning_ns / 1e6});
    if (options.summary && options.analyze)
        array_push(run->scope, &tree.times,
                   (ExplainTime){"Execution Time", (double)e.running_ns / 1e6});
    TRY(send_tree(session, options.format, &tree));
done:
    session_plan_free(&e.plan);
    session_prepared_unref(e.what.held);
    return st;
}

/* EXPLAIN ANALYZE of CREATE TABLE AS makes the table. */
static Status explain_creation(Session *session, Run *run, ExplainOptions options)
{
    Status st = OK;
    Run creation = {.scope = scope_open(run->scope, "explained statement"),
                    .text = run->text,
                    .ast = ((const AstExplain *)run->ast)->statement};
    int64_t started_ns = clock_mono_ns();
    ExecCounters counters;
    const Plan *plan;

    TRY(session_run_counted_ddl(session, &creation, &plan, &counters));
    if (plan == NULL) {
        options.analyze = false;
        return explain_query(session, run, options);
    }
    ExplainTime time = {"Execution Time", (double)(clock_mono_ns() - started_ns) / 1e6};
    ExplainTree tree = {.root = plan_explain(run->scope, plan, options.costs, &counters)};

    if (options.summary)
        array_push(run->scope, &tree.times, time);
    TRY(send_tree(session, options.format, &tree));
done:
    return st;
}

Status session_explain(Session *session, Run *run)
{
    Status st = OK;
    const AstExplain *ast = (const AstExplain *)run->ast;
    ExplainOptions options;

    TRY(explain_read_options(&session->ctx, session->request.scope, ast, &options));
    if (options.analyze && ast_is(ast->statement, AST_CREATE_TABLE_AS))
        TRY(explain_creation(session, run, options));
    else
        TRY(explain_query(session, run, options));
    snprintf(run->tag, sizeof run->tag, "EXPLAIN");
done:
    return st;
}
