// SPDX-License-Identifier: Apache-2.0
//
// Binding and planning for a session: what the binder may look at, the search path resolved to
// schemas, the executor's surroundings. One thread at a time.
#include "session/open_query.h"
#include "session/session_constraints.h"
#include "session/session_int.h"

#include "base/hash.h"
#include "catalog/acl.h"
#include "os/file_wait.h"
#include "session/custom_plan.h"
#include "session/monitor/observed.h"
#include "session/session_spot.h"
#include "sql/cypher/graph.h"
#include "sql/hint/hints.h"
#include "sql/ident.h"
#include "sql/optimise/first_rows.h"
#include "sql/optimise/partition_trial.h"
#include "sql/plan/validity.h"
#include "txn/delegated.h"

#define SEARCH_PATH_MAX  64
/* So many operators of a tenant fit in its memory quota before they spill. */
#define TENANT_OPERATORS 8

static void add_schema(Session *session, Oid oid)
{
    for (uint32_t i = 0; i < session->search_path_count; i++) {
        if (session->search_path[i] == oid)
            return;
    }
    if (session->search_path_count < SEARCH_PATH_MAX)
        session->search_path[session->search_path_count++] = oid;
}

/* The path outlives the transaction that it was resolved in, and with it the catalog's names. */
static void keep_current_schema(Session *session, Str name)
{
    ASSERT(name.len <= sizeof session->schema_name);
    memcpy(session->schema_name, name.ptr, name.len);
    session->info.schema = (Str){session->schema_name, name.len};
}

/* What is temporary is looked at first, then pg_catalog, unless the path names them. A schema that
   the role may not use is passed over. */
static void resolve_search_path(Session *session)
{
    Scope *scope = scope_open(session->scope, "search path");
    Str list = settings_string(session->settings, SETTING_SEARCH_PATH);
    Str rest = list;
    Str name;
    bool names_catalog = false;
    bool names_temp = false;
    Oid temp = catalog_temp_schema(session->catalog);

    if (session->search_path == NULL)
        session->search_path = scope_new_array(session->scope, Oid, SEARCH_PATH_MAX);
    while (ident_next(scope, &rest, &name)) {
        names_catalog = names_catalog || str_is(name, "pg_catalog");
        names_temp = names_temp || str_is(name, "pg_temp");
    }
    session->search_path_count = 0;
    session->info.schema = (Str){0};
    if (temp && !names_temp)
        add_schema(session, temp);
    if (!names_catalog)
        add_schema(session, OID_SCHEMA_PG_CATALOG);
    for (rest = list; ident_next(scope, &rest, &name);) {
        if (str_is(name, "$user"))
            name = session->info.user;
        const Schema *schema = catalog_schema(session->catalog, name);
        if (schema == NULL && session->info.schema.ptr == NULL && str_is(name, "pg_temp"))
            keep_current_schema(session, name); /* its first object creates it */
        if (schema == NULL ||
            !(acl_privileges(session->catalog, session->role, &schema->object) & ACL_USAGE))
            continue;
        add_schema(session, schema->object.oid);
        if (session->info.schema.ptr == NULL)
            keep_current_schema(session, schema->object.name);
    }
    session->info.search_path = list;
    session->info.temp_schema = temp;
    session->search_path_version = catalog_version(session->catalog);
    session->search_path_stale = false;
    scope_close(scope);
}

static uint32_t disabled_methods(const Settings *settings)
{
    uint32_t disabled = 0;

    for (const MethodSetting *row = method_settings; row->method; row++)
        disabled |= settings_bool(settings, row->setting) ? 0 : row->method;
    return disabled;
}

static PlannerSettings planner_settings(const Session *session)
{
    const Settings *settings = session->settings;

    return (PlannerSettings){
        .join_collapse_limit = (uint32_t)settings_int(settings, SETTING_JOIN_COLLAPSE_LIMIT),
        .fragment_rows = (int32_t)settings_int(settings, SETTING_FRAGMENT_ROWS),
        .operator_kib = (uint32_t)MIN(
            (session->tenancy.memory_bytes / TENANT_OPERATORS + 1023) / 1024, (size_t)UINT32_MAX),
        .disabled = disabled_methods(settings),
        .fast_paths = (FastPaths)settings_int(settings, SETTING_FAST_PATHS),
        .refuses_policies = !settings_bool(settings, SETTING_ROW_SECURITY),
        .reads_past = session->plans_past,
        .verifies = settings_bool(settings, SETTING_VERIFY_PLANS),
        .underestimates = settings_bool(settings, SETTING_UNDERESTIMATE_FILTERS),
        .as_written = !settings_bool(settings, SETTING_OPTIMISER)};
}

static uint64_t hash_attached_hints(const Settings *settings)
{
    uint64_t hash = 0;
    Str name, value;

    for (uint32_t i = 0; settings_custom_at(settings, i, &name, &value); i++) {
        if (value.len && hints_are_in_setting(name))
            hash = hash_combine(hash, hash_combine(hash_str(name), hash_str(value)));
    }
    return hash;
}

/* Plans depend on these custom settings too. */
static void check_custom_settings(Session *session)
{
    Str graph = settings_custom(session->settings, STR(PREPARED_GRAPH));
    Str query = settings_custom(session->settings, STR(PREPARED_CYPHER));
    uint64_t hash = graph.len && query.len ? hash_combine(hash_str(graph), hash_str(query)) : 0;

    hash ^= hash_attached_hints(session->settings);
    session->plan_generation += hash != session->prepared_cypher;
    session->prepared_cypher = hash;
}

void session_check_names(Session *session)
{
    /* The transaction stays in the past when the setting is reset. */
    session->plans_past = settings_string(session->settings, SETTING_READ_TIMESTAMP).len ||
                          (session->txn && txn_past(session->txn));
    PlannerSettings settings = planner_settings(session);
    uint32_t words[5 + SEARCH_PATH_MAX] = {
        session->role, settings.join_collapse_limit,
        settings.as_written | settings.refuses_policies << 1 | settings.verifies << 2 |
            settings.reads_past << 3 | session->info.is_postgres_18 << 4 |
            settings.fast_paths << 5 | settings.underestimates << 7 | settings.disabled << 8,
        (uint32_t)settings.fragment_rows, settings.operator_kib};
    StrMap *epochs = session->nested.epochs;

    session_refresh_role_names(session);
    resolve_search_path(session);
    check_custom_settings(session);
    memcpy(words + 5, session->search_path, session->search_path_count * sizeof(Oid));
    /* Numbered, not counted up: plans stay valid across a call that switches the role and back. */
    Str key = {(const char *)words, (5 + session->search_path_count) * sizeof *words};
    uint64_t *epoch = strmap_get(epochs, key);
    if (epoch == NULL) {
        epoch = scope_new(session->scope, uint64_t);
        *epoch = strmap_count(epochs) + 1;
        strmap_put(epochs, str_copy(session->scope, key), epoch);
    }
    session->plan_epoch = (uint64_t)session->plan_generation << 32 | *epoch;
}

/* Empty unless a statement of a simple query is running. */
static Str running_statement(const Request *request)
{
    if (!request->parsed || !request->running || request->at >= request->statements.count)
        return (Str){0};
    const AstStatement *statement = (const AstStatement *)request->statements.items[request->at];

    return str_make(request->text.ptr + statement->start, statement->length);
}

void session_bind_env(Session *session, BindEnv *env, SqlType *params, uint32_t params_count)
{
    const NestedFrame *frame = session->nested.frame;
    bool is_edge = settings_string(session->settings, SETTING_EDGE_OF).len > 0;

    if (session->search_path_stale || session->info.schema.ptr == NULL ||
        session->search_path_version != catalog_version(session->catalog))
        session_check_names(session);
    *env = (BindEnv){
        .catalog = session->catalog,
        .database = session->database,
        .role = session->role,
        .search_path = session->search_path,
        .search_path_count = session->search_path_count,
        .server_settings = session->node->settings,
        .io = &session->io,
        .session = &session->info,
        .running = running_statement(&session->request),
        .params = params,
        .params_count = params_count,
        .params_cap = params_count,
        .planner = planner_settings(session),
        .snapshot_ts = session_snapshot_time(session),
        .parsed = &session->parsed,
        .is_referential = session->plans_referential || (session->options.expires_rows && !frame),
        .is_edge_user = is_edge && !session->options.background,
        .edge_table = is_edge ? session->nested.synced_table : 0,
        .is_applied = session->nested.applies_change && !frame,
        .routes_late = true,
        .variables = frame && params_count == 0 ? frame->utility_variables : NULL,
        .trigger = frame ? frame->trigger : NULL,
    };
}

/* An estimate that would have to wait for an object store comes out as zero. */
static Status optimise(Session *session, BindEnv *env, const AstNode *ast, PlannedStatement *plan)
{
    static const bool never = false;
    FileWait outer = file_wait;

    file_wait.is_committed = env->on_loop ? &never : NULL;
    file_wait.has_refused = false;
    Status st = sql_optimise_first(&session->ctx, plan->scope, env, session->node->storage,
                                   first_rows_of_query(ast), plan);
    if (file_wait.has_refused)
        st = STATUS_TO_POOL;
    file_wait = outer;
    return st;
}

void session_bind_env_for(Session *session, BindEnv *env, const Prepared *prepared)
{
    session_bind_env(session, env, prepared->params, prepared->params_count);
    env->io = &prepared->io;
    env->param_domains = prepared->domains;
    env->param_domains_count = prepared->domains ? prepared->declared.count : 0;
}

static Status plan_statement(Session *session, BindEnv *env, const AstNode *ast, SqlType **params,
                             uint32_t *params_count, PlannedStatement *out)
{
    Status st = OK;

    *out = (PlannedStatement){.scope = scope_open(session->scope, "plan")};
    catalog_pin(session->catalog, out->scope);
    env->on_loop = session->request.on_loop;
    TRY(sql_bind_to_run(&session->ctx, out->scope, env, ast, out));
    TRY(optimise(session, env, ast, out));
    plan_note_catalog(out, session->catalog);
    *params = out->params;
    *params_count = out->params_count;
done:
    if (st == STATUS_TO_POOL)
        error_clear(&session->ctx);
    if (st != OK) {
        session_plan_free(out);
    }
    return st;
}

Status session_plan(Session *session, const AstNode *ast, Str text, SqlType **params,
                    uint32_t *params_count, PlannedStatement *out)
{
    BindEnv env;

    session_bind_env(session, &env, *params, *params_count);
    env.text = text;
    env.planner.hypothetical = session->hypothetical;
    session->hypothetical = NULL; /* statements that run during planning must not use them */
    TrackedWork work = session_track_begin(session, ast, true);
    Status st = plan_statement(session, &env, ast, params, params_count, out);

    if (st == OK && !session->nested.frame)
        session_track_end(session, &work, env.running, 0);
    return st;
}

Status session_plan_for_copy(Session *session, const AstNode *ast, Str text, PlannedStatement *out)
{
    SqlType *params;
    uint32_t params_count;
    BindEnv env;

    session_bind_env(session, &env, NULL, 0);
    env.text = text;
    env.routes_late = false;
    return plan_statement(session, &env, ast, &params, &params_count, out);
}

Status session_plan_prepared(Session *session, const Prepared *prepared, SqlType **params,
                             uint32_t *params_count, PlannedStatement *out)
{
    BindEnv env;

    session_bind_env_for(session, &env, prepared);
    env.text = prepared->text;
    env.may_outline = custom_plan_may_outline(session, prepared);
    TrackedWork work = session_track_begin(session, prepared->statement->body, true);
    Status st = plan_statement(session, &env, prepared->statement->body, params, params_count, out);

    if (st == OK)
        session_track_end(session, &work, session_prepared_text(prepared), 0);
    return st;
}

void session_plan_free(PlannedStatement *plan)
{
    scope_close(plan->scope);
    *plan = (PlannedStatement){0};
}

size_t session_work_mem(const Session *session)
{
    size_t wanted = (size_t)settings_int(session->settings, SETTING_WORK_MEM);

    if (session->tenancy.memory_bytes)
        wanted = MIN(wanted, session->tenancy.memory_bytes / TENANT_OPERATORS);
    return MIN(wanted, memory_pool_share(storage_pool(session->node->storage)));
}

void session_exec_env(Session *session, const Snapshot *snapshot, const Datum *params,
                      uint32_t params_count, ExecEnv *out)
{
    int64_t threads = settings_int(session->settings, SETTING_QUERY_THREADS);

    if (session->txn && snapshot)
        session_use_spot(session, session->txn);
    *out = (ExecEnv){
        .txn = session->txn,
        .snapshot = snapshot,
        .catalog = session->catalog,
        .params = params,
        .params_count = params_count,
        .io = &session->io,
        .session = &session->info,
        .pool = session->node->pool,
        .threads = threads ? (uint32_t)threads : session->node->threads,
        .work_mem = session_work_mem(session),
        .memory = storage_pool(session->node->storage),
        .temp_dir = session->node->temp_dir,
        .temp_files = storage_files(session->node->storage),
        .temp_space = tenancy_temp_space(session),
        .outside = storage_outside_files(session->node->storage),
        .usage = &session->usage.counters,
        .planner = session_planner(session),
        .deferred = session->deferred,
        .overlays = session->overlays,
        .quota = tenancy_quota(session),
        .gpu = (uint8_t)settings_int(session->settings, SETTING_GPU),
        .gpu_hash = (uint8_t)settings_int(session->settings, SETTING_GPU_HASH),
        .skips_foreign_keys = session_is_replica_role(session),
    };
}

const Object *session_find_relation(Session *session, const AstName *name)
{
    const Object *object = NULL;
    BindEnv env;

    session_bind_env(session, &env, NULL, 0);
    if (name->schema.ptr) {
        const Schema *schema = catalog_schema(session->catalog, name->schema);
        return schema ? catalog_relation(session->catalog, schema->object.oid, name->name) : NULL;
    }
    for (uint32_t i = 0; object == NULL && i < env.search_path_count; i++)
        object = catalog_relation(session->catalog, env.search_path[i], name->name);
    return object;
}

Status session_check_schema(Session *session, Ctx *ctx, const AstName *name)
{
    return acl_check_schema_name(ctx, session->catalog, session->role, name->schema);
}
