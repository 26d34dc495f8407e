// SPDX-License-Identifier: Apache-2.0
//
// The room's door: which statements are data definition, and who runs which. Also REINDEX.
// One thread.
#include "commands/ddl.h"

#include "catalog/amend.h"
#include "catalog/property/stale.h"
#include "commands/acl/privilege.h"
#include "commands/analyze/statistics_ddl.h"
#include "commands/event/ddl_log.h"
#include "commands/event/event_ddl.h"
#include "commands/external/external_ddl.h"
#include "commands/external/script.h"
#include "commands/iceberg/iceberg_ddl.h"
#include "commands/incremental/incremental_ddl.h"
#include "commands/materialized.h"
#include "commands/options.h"
#include "commands/partition/partition_ddl.h"
#include "commands/property/properties.h"
#include "commands/retention/purge.h"
#include "commands/retention/retention_ddl.h"
#include "commands/routine/cast_users.h"
#include "commands/routine/routine_ddl.h"
#include "commands/rule/rule_ddl.h"
#include "commands/security/security_ddl.h"
#include "commands/stored/revalidate.h"
#include "commands/stored/stored.h"
#include "commands/stored/used.h"
#include "commands/stream/stream_ddl.h"
#include "commands/table/online.h"
#include "commands/table/rewrite.h"
#include "commands/table/sharding.h"
#include "commands/type_ddl.h"
#include "commands/types/composite.h"
#include "commands/types/family_ddl.h"
#include "commands/types/text_search_ddl.h"
#include "sql/statement.h"

bool ddl_needs_no_block(const AstNode *statement)
{
    switch (statement->kind) {
#define PLANNED(...)
#define DDL(kind, structure, tag, handler, in_block) STATEMENT_CASE(kind, structure, !(in_block))
#define UTILITY(...)
#define PROTOCOL(...)
#include "sql/statements.def"
    default: return false;
    }
}

// --- REINDEX ------------------------------------------------------------------------------------

Status ddl_rebuild_index(Ddl *d, const Index *damaged)
{
    Status st = OK;

    TRY(ddl_lock(d, damaged->table, TABLE_ACCESS_EXCLUSIVE));
    Index index = *(const Index *)catalog_by_oid(d->catalog, damaged->object.oid);
    TRY(txn_drop_relation(d->ctx, d->txn, index.relation_id));
    index.relation_id =
        sharding_index_relation(d, (const Table *)catalog_by_oid(d->catalog, index.table));
    TRY(catalog_put(d->ctx, d->catalog, &index.object));
    TRY(ddl_build_index(d, (const Table *)catalog_by_oid(d->catalog, index.table),
                        (const Index *)catalog_by_oid(d->catalog, index.object.oid)));
done:
    return st;
}

static Status check_index(Ddl *d, const Table *table, const Index *index)
{
    Status st = OK;
    const AstOption *option =
        ast_option_find(&((const AstReindex *)d->statement)->options, "repair");
    bool repairs = false;

    if (option)
        TRY(ast_option_bool(d->ctx, option, &repairs));
    st = ddl_check_index(d, table, index);
    /* Only building it looks for rows that exclude each other. */
    if ((st == E_INDEX_CORRUPTED && repairs) ||
        (st == OK && index->exclusion && index_is_stale(index))) {
        error_clear(d->ctx);
        st = ddl_rebuild_index(d, index);
    }
    if (st == OK)
        return index_set_stale(d->ctx, d->scope, d->catalog, index->object.oid, false);
    if (st == E_INDEX_CORRUPTED)
        error_hint(d->ctx, "REINDEX (REPAIR) builds it again.");
done:
    return st;
}

/* A check reads one snapshot, so CONCURRENTLY lets writers go on. As in PostgreSQL, it waits for
   the transactions that use the table, and for those that came meanwhile. Their rows are checked
   too. */
static Status lock_for_check(Ddl *d, Oid table, bool concurrently)
{
    Status st = OK;

    TRY(ddl_lock(d, table, concurrently ? TABLE_SHARE_UPDATE_EXCLUSIVE : TABLE_SHARE));
    for (int round = 0; concurrently && round < 2; round++)
        TRY(online_await_lockers(d, table));
done:
    return st;
}

typedef struct IndexWalk {
    Ddl *d;
    Oid schema; /* 0: all */
    OidList indexes;
} IndexWalk;

static bool add_index(void *arg, const Object *object)
{
    IndexWalk *walk = arg;

    if (walk->schema == 0 || walk->schema == object->schema)
        array_push(walk->d->scope, &walk->indexes, object->oid);
    return true;
}

static Status check_indexes_in(Ddl *d, Oid schema, bool concurrently)
{
    Status st = OK;
    IndexWalk walk = {.d = d, .schema = schema};

    catalog_each(d->catalog, OBJECT_INDEX, add_index, &walk);
    for (uint32_t i = 0; i < walk.indexes.count; i++) {
        const Index *index = (const Index *)catalog_by_oid(d->catalog, walk.indexes.data[i]);
        if (index)
            TRY(lock_for_check(d, index->table, concurrently));
        index = (const Index *)catalog_by_oid(d->catalog, walk.indexes.data[i]);
        if (index)
            TRY(check_index(d, (const Table *)catalog_by_oid(d->catalog, index->table), index));
    }
done:
    return st;
}

/* A vector index has no entries to compare. */
static Status verify_index(Ddl *d, const AstReindex *ast)
{
    Status st = OK;
    OpenSpec spec = {.kind = OBJECT_INDEX, .lock = TABLE_ACCESS_SHARE, .maintains = true};
    const Object *object;

    if (ast->kind != AST_REINDEX_INDEX || ast->options.count > 1)
        return ddl_unsupported(d, -1, "VERIFY of anything but an index, or with other options, is",
                               NULL);
    TRY(ddl_open(d, &ast->relation->name, spec, &object));
    Oid oid = object->oid;
    TRY(ddl_lock(d, ((const Index *)object)->table, TABLE_ACCESS_SHARE));
    const Index *index = (const Index *)catalog_by_oid(d->catalog, oid);
    if (index && !index_methods[index->method].nearest)
        st = ddl_check_index(d, (const Table *)catalog_by_oid(d->catalog, index->table), index);
    if (st == E_INDEX_CORRUPTED)
        error_hint(d->ctx, "REINDEX (REPAIR) builds it again.");
done:
    return st;
}

/* Indexes hold no garbage that rebuilding would remove: they are compared with their tables,
   and with the option REPAIR rebuilt if they differ. */
Status ddl_reindex(Ddl *d, const AstReindex *ast)
{
    Status st = OK;
    const Object *object;
    const Schema *schema;

    TRY(options_check(d->ctx, d->scope, &ast->options, OPTION_REINDEX));
    const AstOption *option = ast_option_find(&ast->options, "upgrade");
    bool upgrade = false, concurrently = false, verifies = false;
    if (option)
        TRY(ast_option_bool(d->ctx, option, &upgrade));
    option = ast_option_find(&ast->options, "verify");
    if (option)
        TRY(ast_option_bool(d->ctx, option, &verifies));
    if (verifies)
        return verify_index(d, ast);
    option = ast_option_find(&ast->options, "concurrently");
    if (option && d->env->txns)
        TRY(ast_option_bool(d->ctx, option, &concurrently));
    OpenSpec spec = {.lock = concurrently ? TABLE_SHARE_UPDATE_EXCLUSIVE : TABLE_SHARE,
                     .maintains = true};
    if (upgrade)
        return ast->kind == AST_REINDEX_INDEX
                   ? ddl_upgrade_index(d, &ast->relation->name)
                   : ddl_unsupported(d, -1, "UPGRADE of anything but an index is", NULL);
    TRY(ddl_check_database(d, 0));
    switch (ast->kind) {
    case AST_REINDEX_TABLE:
        if (!ddl_find(d, &ast->relation->name) && ddl_is_system_view(d, &ast->relation->name)) {
            if (concurrently)
                FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED,
                     "cannot reindex system catalogs concurrently");
            return ddl_check_owner(
                d, catalog_by_oid(d->catalog, d->bind->database)); /* as for SYSTEM */
        }
        spec.kind = OBJECT_TABLE;
        TRY(ddl_open(d, &ast->relation->name, spec, &object));
        TRY(lock_for_check(d, object->oid, concurrently));
        const Table *table = (const Table *)object;
        for (uint32_t i = 0; i < table->indexes_count; i++)
            TRY(check_index(d, table, table->indexes[i]));
        TRY(ddl_revalidate(d, object->oid));
        break;
    case AST_REINDEX_INDEX:
        spec.kind = OBJECT_INDEX;
        TRY(ddl_open(d, &ast->relation->name, spec, &object));
        const Index *index = (const Index *)object;
        TRY(lock_for_check(d, index->table, concurrently));
        TRY(check_index(d, (const Table *)catalog_by_oid(d->catalog, index->table), index));
        break;
    case AST_REINDEX_SCHEMA:
        TRY(ddl_find_schema(d, ast->name, &schema));
        TRY(ddl_check_owner(d, &schema->object));
        TRY(check_indexes_in(d, schema->object.oid, concurrently));
        break;
    default:
        if (ast->name.ptr && !str_equal(ast->name, d->env->exec.session->database))
            FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED, "can only reindex the currently open database");
        TRY(ddl_check_owner(d, catalog_by_oid(d->catalog, d->bind->database)));
        if (ast->kind == AST_REINDEX_DATABASE) /* system catalogs have no indexes */
            TRY(check_indexes_in(d, 0, concurrently));
    }
done:
    return st;
}

// --- dispatch -----------------------------------------------------------------------------------

void ddl_init(Ddl *d, Ctx *ctx, Scope *scope, DdlEnv *env)
{
    *d = (Ddl){.ctx = ctx,
               .scope = scope,
               .env = env,
               .bind = env->bind,
               .catalog = env->exec.catalog,
               .txn = env->exec.txn};
}

static Status execute(Ddl *d, const AstNode *statement)
{
    switch (statement->kind) {
#define PLANNED(...)
#define DDL(kind, structure, tag, handler, in_block) STATEMENT_CASE(kind, structure, handler)
#define UTILITY(...)
#define PROTOCOL(...)
#include "sql/statements.def"
    default: ASSERT(statement->kind == AST_VACUUM);
    }
    return ddl_vacuum_full(d, (const AstVacuum *)statement);
}

static Status before_change(void *d, const Object *before, const Object *after)
{
    Status st = after ? ddl_hold_used(d, before, after) : OK;

    if (st != OK || ((Ddl *)d)->unguarded)
        return st;
    ddl_log_change(d, before, after);
    st = ddl_guard_catalog(d, before, after);
    if (st == OK && ((Ddl *)d)->script)
        st = member_note_change(d, before, after);
    if (st == OK)
        st = ddl_guard_tenants(d, before, after);
    if (st == OK && after)
        st = incremental_ddl_guard(d, before, after);
    if (st == OK && after)
        st = ddl_guard_published(d, before, after);
    if (st == OK && after)
        st = ddl_guard_iceberg(d, before, after);
    if (st == OK)
        st = ddl_guard_retention(d, before, after);
    if (st == OK)
        st = ddl_guard_multi_writer(d, before, after);
    return st == OK && after ? sharding_place(d, after) : st;
}

/* The statements that change casts store no definition. Two of them that began by sharing the lock
   would deadlock. */
static Status hold_casts_still(Ddl *d)
{
    if (ast_is(d->statement, AST_CREATE_CAST) || ast_is(d->statement, AST_DROP))
        return OK;
    return ddl_lock_meaning(d, d->bind->database, false);
}

Status ddl_execute(Ctx *ctx, Scope *scope, DdlEnv *env, const AstNode *statement)
{
    Status st = OK;
    Ddl d;

    ddl_init(&d, ctx, scope, env);
    d.statement = statement;
    if (catalog_by_oid(d.catalog, d.bind->role) == NULL)
        FAIL(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied: the current role has been dropped");
    TRY(ddl_check_database(&d, 0));
    TRY(hold_casts_still(&d));
    Ddl *outer = catalog_guard_arg(d.catalog); /* DDL may call a routine that runs DDL */
    d.script = outer ? outer->script : NULL;
    if (d.script)
        TRY(member_check_statement(&d));
    catalog_set_guard(d.catalog, before_change, &d);
    catalog_set_amender(d.catalog, ddl_mark_cast_user);
    ddl_log_start(&d);
    st = execute(&d, statement);
    if (st == OK && d.script)
        st = member_finish_statement(&d);
    if (st == OK)
        st = ddl_finish_multi_writers(&d);
    if (st == OK)
        st = ddl_finish_residency(&d);
    if (st == OK)
        ddl_log_finish(&d);
    catalog_set_guard(d.catalog, outer ? before_change : NULL, outer);
done:
    return st;
}

typedef struct TableWalk {
    Ddl *d;
    ARRAY(const Table *) tables;
} TableWalk;

static bool add_table(void *arg, const Object *object)
{
    TableWalk *walk = arg;

    array_push(walk->d->scope, &walk->tables, (const Table *)object);
    return true;
}

/* The statistics of a partitioned table cover the rows of its partitions. */
static Status analyze_with_partitions(Ddl *d, const Table *table)
{
    Status st = OK;
    OidList read = {0};

    array_push(d->scope, &read, table->object.oid);
    for (uint32_t i = 0; i < read.count; i++)
        TRY(ddl_open_partitions(d, read.data[i], TABLE_ACCESS_SHARE, &read));
    TRY(ddl_analyze_table(d, table));
done:
    return st;
}

Status ddl_analyze(Ctx *ctx, Scope *scope, DdlEnv *env, const Table *table)
{
    Status st = OK;
    Ddl d;
    TableWalk walk = {.d = &d};

    ddl_init(&d, ctx, scope, env);
    if (table)
        return analyze_with_partitions(&d, table);
    catalog_pin(d.catalog, scope);
    catalog_each(d.catalog, OBJECT_TABLE, add_table, &walk);
    for (uint32_t i = 0; i < walk.tables.count; i++)
        TRY(ddl_analyze_table(&d, walk.tables.data[i]));
done:
    return st;
}
