// SPDX-License-Identifier: Apache-2.0
//
// Statements that have no plan: data definition, PREPARE, LOCK, VACUUM, EXPLAIN and their like.
// What writes runs inside the transaction as a planned statement does. One thread at a time.
#include "func/extension/extension.h"
#include "session/session_constraints.h"
#include "session/session_cursor.h"
#include "session/session_replay.h"
#include "session/session_temp.h"
#include "session/session_text.h"

#include "bucket/bucket.h"
#include "catalog/acl.h"
#include "catalog/partition/partition.h"
#include "catalog/system_views.h"
#include "catalog/table_layout.h"
#include "catalog/table_shards.h"
#include "commands/introspect/system_name.h"
#include "commands/options.h"
#include "commands/table/clean_indexes.h"
#include "commands/table/vector_index.h"
#include "exec/index/pending.h"
#include "exec/pool.h"
#include "monitor/events.h"
#include "session/nested/script.h"
#include "session/notify/notify.h"
#include "session/open_query.h"
#include "session/routine/event.h"
#include "session/run/lifecycle.h"
#include "session/session_snapshot.h"
#include "session/system/stored_settings.h"
#include "session/table_locks.h"
#include "sql/set_form.h"
#include "storage/compaction/storage_vacuum.h"
#include "txn/remote.h"

#include <stdio.h>

static Status not_supported(Session *session, const AstNode *ast)
{
    const char *command = ast_command_tag(ast);

    if (ast->kind == AST_UNSUPPORTED) {
        Str feature = ((const AstUnsupported *)ast)->feature;
        return error_raise(&session->ctx, E_FEATURE_NOT_SUPPORTED, "%.*s is not supported",
                           (int)feature.len, feature.ptr);
    }
    return error_raise(&session->ctx, E_FEATURE_NOT_SUPPORTED, "%s is not supported", command);
}

static void ddl_notice(void *arg, const char *sqlstate, const char *message)
{
    session_notice(arg, strncmp(sqlstate, "01", 2) == 0 ? NOTICE_WARNING : NOTICE_NOTICE, sqlstate,
                   "%s", message);
}

Status session_check_no_block(Session *session, const AstNode *ast)
{
    if (session->block == BLOCK_NONE)
        return OK;
    if (session->block == BLOCK_IMPLICIT)
        return error_raise(&session->ctx, E_ACTIVE_SQL_TRANSACTION,
                           "%s cannot be executed from a function or multi-command string",
                           ast_command_tag(ast));
    return error_raise(&session->ctx, E_ACTIVE_SQL_TRANSACTION,
                       "%s cannot run inside a transaction block", ast_command_tag(ast));
}

void session_ddl_env(Session *session, Str text, const Snapshot *snapshot, BindEnv *bind,
                     DdlEnv *out)
{
    static const DdlHooks hooks = {session_run_as, session_vacate_database, routine_has_deferred,
                                   nested_run_script};

    const Settings *server = session->node->settings;

    session_bind_env(session, bind, NULL, 0);
    bind->text = text;
    *out = (DdlEnv){.bind = bind,
                    .placement =
                        settings_int(server, SETTING_PLACEMENT) == PLACEMENT_AUTO ? "auto" : NULL,
                    .hooks = &hooks,
                    .shards_new_tables = settings_bool(session->settings, SETTING_SHARD_NEW_TABLES),
                    .storage = session->node->storage,
                    .extension_directory = settings_string(server, SETTING_EXTENSION_DIRECTORY),
                    .source = text,
                    .notice = ddl_notice,
                    .notice_arg = session};
    session_exec_env(session, snapshot, NULL, 0, &out->exec);
}

/* In the statement's transaction, so that the event log has exactly the DDL that has committed. */
static Status log_ddl_event(Session *session, const Run *run)
{
    const Request *request = &session->request;
    StrBuf key = {0}, row = {0};
    Str text = run->text;

    if (!session->node->is_clustered || !txn_has_written(session->txn))
        return OK;
    if (request->parsed && text.ptr == request->text.ptr &&
        request->at < request->statements.count) {
        size_t start =
            MIN((size_t)((const AstStatement *)request->statements.items[request->at])->start,
                text.len);

        text = str_make(text.ptr + start, text.len - start);
    }
    text = cluster_event_statement_head(text);
    cluster_event_encode(
        &(ClusterEvent){.kind = EVENT_DDL,
                        .user = session->info.user,
                        .database = session_database(session),
                        .message = text.len ? text : str_from(ast_command_tag(run->ast))},
        &key, &row);
    Status st = txn_put_unlocked(&session->ctx, session->txn, RELATION_EVENTS, strbuf_str(&key),
                                 strbuf_str(&row));
    strbuf_free(&key);
    strbuf_free(&row);
    return st;
}

/* Ends the first transaction of a statement that has two. */
static Status commit_first_part(Session *session, Run *run)
{
    Status st = OK;

    replay_forbid(session);
    TRY(session_txn_commit(session, NULL));
    run->has_committed = true;
    TRY(session_txn_ensure(session));
    replay_forbid(session);
    session->routing.has_led = session->routing.context.is_leader;
done:
    return st;
}

/* In CREATE TABLE AS EXECUTE, the prepared query takes the place of EXECUTE. */
static Status resolve_execute(Session *session, const Run *run, Run *query, const AstNode **out)
{
    Status st = OK;
    const AstCreateTableAs *ast = (const AstCreateTableAs *)run->ast;

    *out = run->ast;
    if (!ast_is(run->ast, AST_CREATE_TABLE_AS) || !ast_is(ast->query, AST_EXECUTE))
        return OK;
    *query = (Run){.scope = run->scope, .text = run->text, .ast = ast->query};
    TRY(session_execute_statement(session, query));
    if (!ast_is(query->ast, AST_SELECT))
        FAIL(&session->ctx, E_WRONG_OBJECT_TYPE, "prepared statement is not a SELECT");
    AstCreateTableAs *resolved = scope_new(session->request.scope, AstCreateTableAs);

    *resolved = *ast;
    resolved->query = (AstNode *)query->ast;
    *out = &resolved->node;
done:
    return st;
}

static void pass_arguments(Scope *scope, const Run *query, DdlEnv *env)
{
    SqlType *types = scope_new_array(scope, SqlType, query->params_count + 1);

    for (uint32_t i = 0; i < query->params_count; i++)
        types[i] = query->held->params[i];
    env->bind->params = types;
    env->bind->params_count = env->bind->params_cap = query->params_count;
    env->bind->text = env->source = query->text;
    env->exec.params = query->params;
    env->exec.params_count = query->params_count;
}

typedef struct DdlRun {
    const AstNode *statement;
    Run query; /* of CREATE TABLE AS EXECUTE */
    bool counts_plan;
    BindEnv bind;
    DdlEnv env;
} DdlRun;

static Status execute_ddl(Lifecycle *self)
{
    Status st = OK;
    Session *session = self->session;
    const Run *run = self->run;
    DdlRun *ddl = self->arg;
    DdlEnv *env = &ddl->env;

    catalog_refresh(session->catalog);
    session_ddl_env(session, run->text, self->snapshot, &ddl->bind, env);
    scope_reset(run->scope);
    if (ddl->query.held)
        pass_arguments(run->scope, &ddl->query, env);
    if (session->block == BLOCK_NONE && !txn_has_written(session->txn))
        env->txns = atomic_load(&session->node->txns);
    env->may_commit = env->txns && session->nested.frame == NULL;
    env->has_committed = run->has_committed;
    env->counts_plan = ddl->counts_plan;
    env->lock_timeout_ms = settings_int(session->settings, SETTING_LOCK_TIMEOUT);
    TRY(event_execute_ddl(session, run->scope, env, ddl->statement));
    TRY(open_queries_check_ddl(session, run->ast));
    TRY(log_ddl_event(session, run));
done:
    return st;
}

Status session_run_counted_ddl(Session *session, Run *run, const Plan **plan,
                               ExecCounters *counters)
{
    static const LifecycleOps ops = {.execute = execute_ddl, .rewind = lifecycle_rewind_nothing};
    Status st = OK;
    DdlRun ddl = {.counts_plan = plan != NULL};
    Lifecycle steps = {
        .session = session, .path = PATH_UTILITY, .run = run, .ops = &ops, .arg = &ddl};

    if (ddl_needs_no_block(run->ast))
        TRY(session_check_no_block(session, run->ast));
    TRY(session_txn_ensure(session));
    if (txn_read_only(session->txn))
        FAIL(&session->ctx, E_READ_ONLY_TRANSACTION, "cannot execute %s in a read-only transaction",
             ast_command_tag(run->ast));
    TRY(open_queries_read_ahead(session));
    TRY(resolve_execute(session, run, &ddl.query, &ddl.statement));
    error_clear(&session->ctx);
    while ((st = lifecycle_run(&steps)) == OK && ddl.env.goes_on)
        TRY(commit_first_part(session, run));
    if (plan) {
        *plan = ddl.env.plan;
        *counters = ddl.env.counters;
    }
    usage_prune(&session->usage.counters, session->catalog);
    if (st == OK && run->ast->kind == AST_CREATE_TABLE_AS && !ddl.env.is_skipped &&
        (ddl.query.held || !((const AstCreateTableAs *)run->ast)->with_no_data))
        snprintf(run->tag, sizeof run->tag, "SELECT %llu", (unsigned long long)ddl.env.rows);
done:
    if (ddl.query.held)
        session_prepared_unref(ddl.query.held);
    return st;
}

static Status run_ddl(Session *session, Run *run)
{
    return session_run_counted_ddl(session, run, NULL, NULL);
}

static const Object *find_relation(Session *session, const AstName *name)
{
    const Object *object = session_find_relation(session, name);

    if (session_check_schema(session, &session->ctx, name) != OK)
        return NULL;
    if (object == NULL)
        error_raise(&session->ctx, E_UNDEFINED_TABLE, "relation \"%.*s\" does not exist",
                    (int)name->name.len, name->name.ptr);
    return object;
}

static Status lock_named(Session *session, const AstLock *ast, const AstTableRef *ref)
{
    BindEnv env;
    Status st;

    session_bind_env(session, &env, NULL, 0);
    const SystemView *catalog = system_name_resolve(&env, &ref->name);
    if (catalog)
        return table_locks_take_catalog(session, catalog, ast);
    do {
        const Object *object = find_relation(session, &ref->name);
        st = object ? table_locks_take(session, object, ast, ref->only) : session->ctx.error.status;
    } while (st == STATUS_RETRY);
    return st;
}

static Status lock_statement(Session *session, const AstLock *ast)
{
    Status st = OK;

    if (session->block == BLOCK_NONE)
        return error_raise(&session->ctx, E_NO_ACTIVE_TRANSACTION,
                           "LOCK TABLE can only be used in transaction blocks");
    TRY(session_txn_ensure(session));
    for (uint32_t i = 0; i < ast->tables.count; i++)
        TRY(lock_named(session, ast, (const AstTableRef *)ast->tables.items[i]));
done:
    return st;
}

typedef struct TableList {
    Session *session;
    Scope *scope;
    const char *verb; /* what is to be done with them */
    bool skips_locked;
    bool only_indexes;
    ARRAY(MaintenanceLock) tables;
    ARRAY(Oid) oids; /* those that were not skipped */
} TableList;

static void add_table(TableList *list, Oid table, const char *name)
{
    array_push(list->scope, &list->tables,
               ((MaintenanceLock){table, name, list->verb, list->skips_locked}));
}

static void add_partitions(TableList *list, Oid table)
{
    ClassObjects all = catalog_partitions(list->session->catalog, list->scope, table);

    for (uint32_t i = 0; i < all.count; i++) {
        add_table(list, ((const Partition *)all.data[i])->table, NULL);
        add_partitions(list, ((const Partition *)all.data[i])->table);
    }
}

/* Others' tables are passed over. */
static bool collect_table(void *arg, const Object *object)
{
    TableList *list = arg;
    Session *session = list->session;

    const Object *database = catalog_by_oid(session->catalog, session->database);
    if (!acl_may_maintain(session->catalog, session->role, object) &&
        !(database && acl_has_role(session->catalog, session->role, database->owner))) {
        session_notice(session, NOTICE_WARNING, "01000",
                       "skipping \"%.*s\" --- only table or database owner can %s it",
                       (int)object->name.len, object->name.ptr, list->verb);
        return true;
    }
    add_table(list, object->oid, NULL);
    return true;
}

static Status check_columns(Session *session, const Table *table, const AstNames *names)
{
    for (uint32_t i = 0; i < names->count; i++) {
        Str name = names->items[i];
        uint32_t at = 0;
        while (at < table->columns_count && !str_equal(table->columns[at].name, name))
            at++;
        if (at == table->columns_count)
            return error_raise(&session->ctx, E_UNDEFINED_COLUMN,
                               "column \"%.*s\" of relation \"%s\" does not exist", (int)name.len,
                               name.ptr, table->object.name.ptr);
    }
    return OK;
}

/* The tables that the statement names, or all. */
static Status collect_tables(Session *session, const AstVacuum *ast, TableList *list)
{
    for (uint32_t i = 0; i < ast->tables.count; i++) {
        const AstVacuumTable *item = (const AstVacuumTable *)ast->tables.items[i];
        const AstName *name = &item->table->name;

        /* vacuumdb lists the catalogs, which are computed and need nothing. */
        if (session_find_relation(session, name) == NULL &&
            system_view_find(name->schema.len ? name->schema : STR("pg_catalog"), name->name))
            continue;
        const Object *object = find_relation(session, name);
        if (object == NULL)
            return session->ctx.error.status;
        if (object->kind == OBJECT_TABLE &&
            check_columns(session, (const Table *)object, &item->columns) != OK)
            return E_UNDEFINED_COLUMN;
        uint32_t at = list->tables.count;
        if (object->kind == OBJECT_TABLE)
            collect_table(list, object);
        if (list->tables.count > at) {
            list->tables.data[at].name = str_to_c(list->scope, object->name);
            add_partitions(list, object->oid);
        }
        if (object->kind != OBJECT_TABLE)
            session_notice(session, NOTICE_WARNING, "01000",
                           "skipping \"%.*s\" --- cannot vacuum or analyze non-tables",
                           (int)object->name.len, object->name.ptr);
    }
    if (ast->tables.count == 0)
        catalog_each(session->catalog, OBJECT_TABLE, collect_table, list);
    return OK;
}

static Status execute_analyze(Lifecycle *self)
{
    Status st = OK;
    Session *session = self->session;
    const TableList *list = self->arg;
    BindEnv bind;
    DdlEnv env;

    catalog_refresh(session->catalog);
    session_ddl_env(session, self->run->text, self->snapshot, &bind, &env);
    for (uint32_t i = 0; i < list->oids.count; i++) {
        const Object *table = catalog_by_oid(session->catalog, list->oids.data[i]);
        if (table)
            TRY(ddl_analyze(&session->ctx, self->run->scope, &env, (const Table *)table));
    }
done:
    return st;
}

static Status analyze(Session *session, Run *run, TableList *list)
{
    static const LifecycleOps ops = {.execute = execute_analyze,
                                     .rewind = lifecycle_rewind_nothing};
    Status st = OK;

    TRY(session_txn_ensure(session));
    if (session->options.background)
        TRY(table_locks_announce_analysis(session));
    TRY(lifecycle_run(&(Lifecycle){
        .session = session, .path = PATH_UTILITY, .run = run, .ops = &ops, .arg = list}));
done:
    return st;
}

static Status execute_cleaning(Lifecycle *self)
{
    Session *session = self->session;
    BindEnv bind;
    DdlEnv env;

    catalog_refresh(session->catalog);
    session_ddl_env(session, self->run->text, self->snapshot, &bind, &env);
    env.txns = atomic_load(&session->node->txns);
    env.lock_timeout_ms = settings_int(session->settings, SETTING_LOCK_TIMEOUT);
    return ddl_clean_indexes(&session->ctx, self->run->scope, &env, self->arg);
}

/* Removes the entries of deleted rows from the table's inverted indexes. */
static Status clean_indexes(Session *session, Run *run, const TableList *list, Oid oid)
{
    static const LifecycleOps ops = {.execute = execute_cleaning,
                                     .rewind = lifecycle_rewind_nothing};
    const Table *table = (const Table *)catalog_by_oid(session->catalog, oid);
    IndexCleaning request = {.table = oid, .effort = CLEAN_UNLOCKED};

    if (!table_may_defer(table) || node_is_replica(session->node))
        return OK;
    if (session->options.background && list->skips_locked)
        request.effort = CLEAN_SOME;
    else if (list->only_indexes && !list->skips_locked)
        request.effort = CLEAN_ALL;
    Status st = lifecycle_run(&(Lifecycle){
        .session = session, .path = PATH_UTILITY, .run = run, .ops = &ops, .arg = &request});
    run->rows += request.cleaned_count;
    return st;
}

/* What is new in the table and its indexes goes to the column store, and its files get
   their vector indexes. */
static Status settle(Session *session, Scope *scope, Oid oid)
{
    const Table *table = (const Table *)catalog_by_oid(session->catalog, oid);
    DdlEnv env = {.storage = session->node->storage, .exec.threads = session->node->threads};

    if (relation_is_sharded(table->relation_id))
        return txn_shard_command(
            &session->ctx, session->txn,
            &(ShardCommand){.kind = SHARD_SETTLE, .relation = table->relation_id});
    Status st = OK;

    /* The indexes come first. They have more keys, which the purge of the table's rows from tier 3
       would otherwise copy to new files just before they are purged themselves. */
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (index_has_files(table->indexes[i]))
            TRY(storage_settle(&session->ctx, env.storage, table->indexes[i]->relation_id));
    }
    TRY(storage_settle(&session->ctx, env.storage, table->relation_id));
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        if (!index_has_files(table->indexes[i]))
            TRY(vector_index_build(&session->ctx, scope, &env, table, table->indexes[i]));
    }
done:
    return st;
}

/* Locks one table at a time, so that a wait holds up nobody on the others. VACUUM cleans and
   settles it. An automatic ANALYZE keeps its locks: once VACUUM waits for it, it must not wait for
   a table. */
static Status visit_tables(Session *session, Run *run, TableList *list, bool vacuums)
{
    Status st = OK;
    bool is_locked, settles = vacuums && !list->only_indexes;

    TRY(session_txn_ensure(session));
    if (settles && !list->skips_locked)
        TRY(table_locks_await_background(session));
    for (uint32_t i = 0; i < list->tables.count; i++) {
        TxnSavepoint before = txn_savepoint(session->txn);
        TRY(table_locks_maintain(session, &list->tables.data[i], &is_locked));
        if (is_locked)
            array_push(list->scope, &list->oids, list->tables.data[i].table);
        if (is_locked && vacuums)
            TRY(clean_indexes(session, run, list, list->tables.data[i].table));
        if (is_locked && settles)
            TRY(settle(session, list->scope, list->tables.data[i].table));
        if (!txn_is_distributed(session->txn) && (vacuums || !session->options.background))
            txn_rollback_to(session->txn, before);
    }
    if (settles)
        TRY(storage_vacuum(&session->ctx, session->node->storage));
done:
    return st;
}

static void count_maintenance(Session *session, const TableList *list, UsageCounter count,
                              UsageCounter time)
{
    for (uint32_t i = 0; i < list->oids.count; i++) {
        usage_add(&session->usage.counters, list->oids.data[i], count, 1);
        usage_add(&session->usage.counters, list->oids.data[i], time,
                  (uint64_t)session->info.statement_start_us);
    }
}

/* Background work does the same by itself, in time; with ANALYZE it gathers statistics too. */
static Status vacuum(Session *session, Run *run)
{
    Status st = OK;
    const AstVacuum *ast = (const AstVacuum *)run->ast;
    const AstOption *option = ast_option_find(&ast->options, "analyze");
    TableList list = {
        .session = session, .scope = run->scope, .verb = ast->vacuum ? "vacuum" : "analyze"};
    bool wants_statistics = !ast->vacuum;

    if (ast->vacuum)
        TRY(session_check_no_block(session, run->ast));
    TRY(options_check(&session->ctx, run->scope, &ast->options,
                      ast->vacuum ? OPTION_VACUUM : OPTION_ANALYZE));
    if (option)
        TRY(ast_option_bool(&session->ctx, option, &wants_statistics));
    option = ast_option_find(&ast->options, "only_database_stats");
    bool skips_tables = false;
    if (option)
        TRY(ast_option_bool(&session->ctx, option, &skips_tables));
    if (skips_tables) /* there are no frozen transaction ids to record */
        goto done;
    option = ast_option_find(&ast->options, "full");
    bool is_full = false, erases = false;
    if (option)
        TRY(ast_option_bool(&session->ctx, option, &is_full));
    option = ast_option_find(&ast->options, "erase");
    if (option)
        TRY(ast_option_bool(&session->ctx, option, &erases));
    if (erases && ast->tables.count)
        FAIL(&session->ctx, E_SYNTAX, "VACUUM (ERASE) takes no tables: it covers all databases");
    option = ast_option_find(&ast->options, "only_indexes");
    if (option)
        TRY(ast_option_bool(&session->ctx, option, &list.only_indexes));
    if (erases && list.only_indexes)
        FAIL(&session->ctx, E_SYNTAX, "VACUUM cannot have both ERASE and ONLY_INDEXES");
    if (erases)
        return features_erasure()->run(session, run->scope);
    option = ast_option_find(&ast->options, "skip_locked");
    if (option)
        TRY(ast_option_bool(&session->ctx, option, &list.skips_locked));
    TRY(collect_tables(session, ast, &list));
    TRY(visit_tables(session, run, &list, ast->vacuum));
    if (wants_statistics)
        TRY(analyze(session, run, &list));
    if (is_full && !session->read_only && !node_is_replica(session->node)) {
        Run rewrite = *run; /* run_ddl resets its scope, which has the list */
        rewrite.scope = scope_open(run->scope, "vacuum full");
        TRY(run_ddl(session, &rewrite));
    }
    if (ast->vacuum && !list.only_indexes)
        count_maintenance(session, &list, USAGE_VACUUMS, USAGE_LAST_VACUUM);
    if (wants_statistics && session->options.background)
        count_maintenance(session, &list, USAGE_AUTO_ANALYZES, USAGE_LAST_AUTO_ANALYZE);
    else if (wants_statistics)
        count_maintenance(session, &list, USAGE_ANALYZES, USAGE_LAST_ANALYZE);
done:
    return st;
}

static Status set_statement(Session *session, const AstSet *ast)
{
    Status st = OK;
    Scope *scope = session->request.scope;
    Str text;
    SettingId id = ast->name.ptr ? setting_find(ast->name) : SETTINGS_COUNT;
    AstSetForm form = set_form_of(id);

    switch (ast->kind) {
    case AST_SET_VALUE:
        TRY(ast_set_text(&session->ctx, scope, ast, form, &text));
        return session_set(session, ast->name, text, ast->local);
    case AST_SET_DEFAULT:
    case AST_SET_RESET:
        if (id == SETTINGS_COUNT) {
            text = settings_custom(session_initial_settings(session), ast->name);
            return session_set(session, ast->name, text.ptr ? text : STR(""), ast->local);
        }
        text = id == SETTING_SESSION_AUTHORIZATION /* the role may have been renamed */
                   ? str_copy(scope, session_login_name(session))
                   : settings_show(session_initial_settings(session), scope, id);
        return session_set(session, ast->name, text, ast->local);
    case AST_SET_RESET_ALL:
        session_reset_settings(session);
        return session_txn_ensure(session); /* its end applies the default transaction modes */
    case AST_SET_TRANSACTION:
    case AST_SET_SESSION_CHARACTERISTICS: return session_set_modes(session, ast);
    case AST_SET_SNAPSHOT:
        TRY(ast_set_text(&session->ctx, scope, ast, form, &text));
        return session_import_snapshot(session, text);
    case AST_SET_CURRENT:
        return error_raise(&session->ctx, E_FEATURE_NOT_SUPPORTED,
                           "this form of SET is not supported");
    }
done:
    return st;
}

static Status show_statement(Session *session, const AstShow *ast)
{
    SettingId id = setting_find(ast->name);

    if (str_is(ast->name, "all"))
        return session_show_all(session);
    if (session_check_show(session, &session->ctx, ast->name) != OK)
        return E_INSUFFICIENT_PRIVILEGE;
    Str value = str_from(session_setting(session, session->request.scope, ast->name));
    if (value.ptr == NULL)
        return error_raise(&session->ctx, E_UNDEFINED_OBJECT,
                           "unrecognized configuration parameter \"%.*s\"", (int)ast->name.len,
                           ast->name.ptr);
    const char *column =
        id == SETTINGS_COUNT ? str_to_c(session->request.scope, ast->name) : setting_info(id)->name;
    return session_send_text(session, column, &value, 1);
}

static void forget_prepared(Session *session)
{
    uint32_t at = 0;
    Str name;
    void *value;

    while (strmap_next(session->prepared, &at, &name, &value)) {
        if (name.len == 0)
            continue;
        session_close_statement(session, ((Prepared *)value)->name);
        at = 0;
    }
}

static void forget_sequences(Session *session)
{
    uint64_t oid;
    void *value;

    for (uint32_t at = 0; u64map_next(session->sequence_values, &at, &oid, &value);)
        ((Datum *)value)->is_null = true;
    session->last_sequence = 0;
}

static Status discard(Session *session, const AstDiscard *ast)
{
    Status st = OK;

    if (ast->target == AST_DISCARD_ALL) {
        TRY(session_check_no_block(session, &ast->node));
        TRY(notify_command(session, &(AstNotify){.kind = AST_NOTIFY_UNLISTEN}));
    }
    if (ast->target == AST_DISCARD_ALL || ast->target == AST_DISCARD_TEMP) {
        TRY(session_txn_ensure(session));
        TRY(session_temp_drop(session));
        features_notify(session, FEATURE_DISCARDS_TEMP);
    }
    if (ast->target == AST_DISCARD_ALL || ast->target == AST_DISCARD_SEQUENCES)
        forget_sequences(session);
    if (ast->target != AST_DISCARD_ALL)
        return OK;
    TRY(session_close_cursor(session, &(AstClose){0}));
    forget_prepared(session);
    advisory_unlock_all(session->advisory);
    TRY(set_statement(session, &(AstSet){.kind = AST_SET_RESET_ALL}));
    TRY(set_statement(session,
                      &(AstSet){.kind = AST_SET_RESET, .name = STR("session_authorization")}));
done:
    return st;
}

static Status deallocate(Session *session, const AstDeallocate *ast)
{
    if (ast->name.ptr == NULL) {
        forget_prepared(session);
        return OK;
    }
    if (!strmap_get(session->prepared, ast->name) && !session_prepared_find(session, ast->name))
        return E_INVALID_STATEMENT_NAME;
    session_close_statement(session, ast->name);
    return OK;
}

static Status checkpoint(Session *session)
{
    if (!acl_has_role(session->catalog, session->role, ROLE_CHECKPOINT))
        return error_raise(
            &session->ctx, E_INSUFFICIENT_PRIVILEGE,
            "must be superuser or have privileges of pg_checkpoint to do CHECKPOINT");
    usage_add(&session->usage.counters, 0, USAGE_CHECKPOINTS, 1);
    Status st = storage_checkpoint(&session->ctx, session->node->storage);
    if (st != OK || !session->node->bucket)
        return st;
    exec_pool_wait_begin(session->node->pool);
    st = bucket_publish(&session->ctx, session->node->bucket, false);
    exec_pool_wait_end(session->node->pool);
    return st;
}

static RunAnswer transaction_statement(Session *session, Run *run, const AstTransaction *ast)
{
    if ((ast->kind == AST_TX_COMMIT && session->block == BLOCK_FAILED) ||
        (ast->kind == AST_TX_PREPARE && session->block != BLOCK_EXPLICIT))
        snprintf(run->tag, sizeof run->tag, "ROLLBACK");
    return session_transaction_statement(session, ast);
}

static RunAnswer replication_command(Session *session, Run *run)
{
    Status st = features_dialect()->run(session, run->scope, run->ast);
    RunAnswer answer = session_answer(session, st);

    run->phase = RUN_EXECUTE;
    return answer == RUN_OK && session_is_streaming(session) ? RUN_COPY_IN : answer;
}

/* These wait for the sets of a cluster. */
static bool is_two_phase(const AstTransaction *ast)
{
    return ast->kind == AST_TX_PREPARE || ast->kind == AST_TX_COMMIT_PREPARED ||
           ast->kind == AST_TX_ROLLBACK_PREPARED;
}

static bool needs_pool(const AstNode *statement)
{
    switch (statement->kind) {
#define PLANNED(...)
#define DDL(...)
#define UTILITY(kind, structure, tag, handler, need, pool) STATEMENT_CASE(kind, structure, pool)
#define PROTOCOL                                           UTILITY
#include "sql/statements.def"
    default: return true;
    }
}

RunAnswer session_utility(Session *session, Run *run, bool on_pool)
{
    const AstNode *statement = run->ast;

    ASSERT(!statement_is_planned(statement->kind));
    if (!on_pool && needs_pool(statement))
        return RUN_POOL;
    if (run->phase == RUN_PREPARE && statement->kind != AST_TRANSACTION)
        catalog_refresh(session->catalog); /* privileges may have been revoked */
    switch (statement->kind) {
#define PLANNED(...)
#define DDL(...)
#define UTILITY(kind, structure, tag, handler, ...) \
    STATEMENT_CASE(kind, structure, session_answer(session, handler))
#define PROTOCOL(kind, structure, tag, handler, ...) STATEMENT_CASE(kind, structure, handler)
#include "sql/statements.def"
    default: return session_answer(session, run_ddl(session, run));
    }
}
