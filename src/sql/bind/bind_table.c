// SPDX-License-Identifier: Apache-2.0
//
// Relations by name: tables become scans, views are parsed from the catalog and bound as
// subselects, system views become PLAN_VIRTUAL. Names without a schema are looked up along the
// search path.
#include "sql/bind/query_int.h"

#include "catalog/acl.h"
#include "catalog/incremental/incremental.h"
#include "catalog/postgres18/shapes.h"
#include "catalog/property/stale.h"
#include "catalog/row_stamp.h"
#include "sql/bind/access.h"
#include "sql/bind/bind_stored.h"
#include "sql/bind/external/bind_external.h"
#include "sql/bind/partition/partition.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/security/policies.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/deparse.h"
#include "sql/plan/leakproof.h"
#include "sql/stored/parse_cache.h"
#include "sql/stored/stored.h"

void bind_use_table(Binder *b, Oid table, TableLock mode)
{
    for (uint32_t i = 0; i < b->tables.count; i++) {
        if (b->tables.data[i] == table) {
            b->table_modes.data[i] = MAX(b->table_modes.data[i], mode);
            b->table_depths.data[i] = MIN(b->table_depths.data[i], b->views_depth);
            return;
        }
    }
    array_push(b->scope, &b->tables, table);
    array_push(b->scope, &b->table_modes, mode);
    array_push(b->scope, &b->table_depths, b->views_depth);
}

// --- look-up -----------------------------------------------------------------------------------

static Status no_relation(Binder *b, const AstName *name, int32_t location)
{
    Status st;

    if (name->schema.ptr)
        st = error_raise(b->ctx, E_UNDEFINED_TABLE, "relation \"%.*s.%.*s\" does not exist",
                         STR_ARGS(name->schema), STR_ARGS(name->name));
    else
        st = error_raise(b->ctx, E_UNDEFINED_TABLE, "relation \"%.*s\" does not exist",
                         STR_ARGS(name->name));
    return bind_at(b, location, st);
}

static Status check_catalog_name(Binder *b, const AstName *name, int32_t location)
{
    const Object *database = catalog_by_oid(b->env->catalog, b->env->database);

    if (name->catalog.ptr == NULL || (database && str_equal(database->name, name->catalog)))
        return OK;
    return bind_at(b, location,
                   error_raise(b->ctx, E_FEATURE_NOT_SUPPORTED,
                               "cross-database references are not implemented: "
                               "\"%.*s.%.*s.%.*s\"",
                               STR_ARGS(name->catalog), STR_ARGS(name->schema),
                               STR_ARGS(name->name)));
}

/* A view reads the catalogs in the shape that they had when it was defined. */
static bool sees_postgres_18(const Binder *b)
{
    if (b->view)
        return property_is_true(&b->view->object, PROPERTY_POSTGRES_18);
    return catalog_is_postgres_18(b->env->catalog);
}

static bool find_in_schema(Binder *b, const Schema *schema, Str name, const Object **out,
                           const SystemView **view_out)
{
    *out = NULL;
    *view_out = NULL;
    if (schema->object.oid == OID_SCHEMA_PG_CATALOG || schema->object.oid == OID_SCHEMA_INFORMATION)
        *view_out = system_view_find(schema->object.name, name);
    if (*view_out == NULL && schema->object.oid == OID_SCHEMA_PG_CATALOG && sees_postgres_18(b))
        *view_out = system_view_find_18(name);
    *view_out = system_view_shape(*view_out, sees_postgres_18(b));
    if (*view_out == NULL)
        *out = catalog_relation(b->env->catalog, schema->object.oid, name);
    if (*out == NULL && *view_out == NULL) {
        const SystemView *view = system_view_find(STR("pg_catalog"), name);

        if (view && view->extension && bind_sees_extension(b, view->extension, schema->object.name))
            *view_out = view;
    }
    if (*out == NULL && *view_out == NULL)
        *view_out = system_view_of_graphs(b->env->catalog, schema->object.oid, name);
    return *out != NULL || *view_out != NULL;
}

const ViewSource *bind_view_source(const Binder *b, const AstName *name)
{
    for (uint32_t i = 0; b->view && i < b->view->sources_count; i++) {
        const ViewSource *source = &b->view->sources[i];
        if (str_equal(source->schema, name->schema) && str_equal(source->name, name->name))
            return source;
    }
    return NULL;
}

/* Names and number of the item's columns as they were when the view was made: columns added since
   stand at the end, dropped ones are in neither list. */
void bind_apply_source(const Binder *b, const AstName *name, const Column *columns, RangeItem *item)
{
    const ViewSource *source = bind_view_source(b, name);
    uint32_t next = 0;

    if (source == NULL)
        return;
    for (uint32_t i = 0; i < item->columns_count; i++) {
        uint32_t at = 0;
        while (at < source->columns_count && source->column_ids[at] != columns[i].id)
            at++;
        if (at == source->columns_count) {
            item->later_count = item->columns_count - i;
            item->columns_count = i;
            break;
        }
        item->columns[i].name = source->column_names[at];
        item->columns[i].dropped_before = at - next;
        next = at + 1;
    }
    item->dropped_last = source->columns_count - next;
    if (source->schema.len > 0)
        item->schema = source->schema;
}

static Status find_relation(Binder *b, const AstName *name, int32_t location, const Object **out,
                            const SystemView **view_out)
{
    Status st = OK;
    const Catalog *catalog = b->env->catalog;

    *out = NULL;
    *view_out = NULL;
    TRY(check_catalog_name(b, name, location));
    if (b->env->stored && stored_routine_oid(name)) {
        *out = catalog_by_oid(catalog, stored_routine_oid(name));
        /* A rename finds the names that it must replace by this error. */
        return *out && str_equal((*out)->name, name->name) ? OK : no_relation(b, name, location);
    }
    if (name->schema.ptr) {
        const Schema *schema = catalog_schema(catalog, name->schema);
        /* A command's own query names the tables that the command has already found. */
        if (schema && !(b->env->reads_rows && b->env->inline_depth == 0))
            TRY(bind_check_schema(b, schema));
        if (schema == NULL) /* our own views' schema is no object */
            *view_out = system_view_find(name->schema, name->name);
        else
            find_in_schema(b, schema, name->name, out, view_out);
        if (*out == NULL && *view_out == NULL)
            TRY(no_relation(b, name, location));
        goto done;
    }
    for (uint32_t i = 0; i < b->env->search_path_count; i++) {
        const Object *schema = catalog_by_oid(catalog, b->env->search_path[i]);
        if (schema == NULL || schema->kind != OBJECT_SCHEMA)
            continue;
        if (find_in_schema(b, (const Schema *)schema, name->name, out, view_out))
            goto done;
    }
    /* Like AGE's functions, its catalogs need no search path. Stored queries rely on that. */
    const Object *age = catalog_extension(catalog, "age");
    *view_out = age ? system_view_of_graphs(catalog, age->schema, name->name) : NULL;
    if (*view_out)
        goto done;
    TRY(no_relation(b, name, location));
done:
    return st;
}

Status bind_find_relation(Binder *b, const AstName *name, int32_t location, const Object **out,
                          const SystemView **view_out)
{
    Status st = OK;
    const ViewSource *source = bind_view_source(b, name);

    *view_out = NULL;
    *out = source ? catalog_by_oid(b->env->catalog, source->oid) : NULL;
    if (*out)
        return OK;
    TRY(find_relation(b, name, location, out, view_out));
    if (*out && b->view == NULL && b->env->named)
        b->env->named(b->env->named_arg, name, *out);
done:
    return st;
}

// --- tables ------------------------------------------------------------------------------------

RangeItem *bind_scan_table(Binder *b, Level *level, const Table *table, Str alias)
{
    uint32_t count = table->columns_count;
    bool may_use_ctid = bind_may_use_ctid(b), with_key = level->want_keys || may_use_ctid;
    bool with_stamp =
        (level->want_stamps || bind_may_use_xmin(b, table)) && table_has_stamps(table);
    Plan *plan = plan_new(b->scope, PLAN_SCAN, count + with_stamp + with_key);
    RangeItem *item = bind_add_item(b, level, alias, count);
    uint32_t *column_at = scope_new_array(b->scope, uint32_t, count + 1);
    StrBuf name = {0}; /* as bind_qualified_name, but the alias is quoted only once */

    if (alias.len > 0) {
        sql_quote_identifier(&name, alias);
        strbuf_append_char(&name, '.');
    }
    size_t prefix = name.len;
    for (uint32_t i = 0; i < count; i++) {
        const Column *column = &table->columns[i];
        ColumnId id = bind_new_column(b, level);
        ColumnInfo *info = bind_column_info(b, id);
        info->table = table->object.oid;
        info->attnum = (int16_t)(column->id + 1);
        info->domain = column->domain;
        bind_set_collation(b, id, column->collation);
        column_at[i] = i;
        plan->columns[i] = (PlanColumn){id, column->type, bind_c(b, column->name)};
        item->columns[i].name = column->name;
        name.len = prefix;
        sql_quote_identifier(&name, column->name);
        item->columns[i].expr =
            expr_column(b->scope, id, column->type, scope_strndup(b->scope, name.ptr, name.len));
        item->columns[i].expr->column.declared = true;
    }
    strbuf_free(&name);
    if (with_stamp) {
        item->stamp = bind_new_column(b, level);
        column_at[count] = count;
        plan->columns[count] = (PlanColumn){item->stamp, row_stamp_column.type, "xmin"};
    }
    if (with_key) {
        item->key = bind_new_column(b, level);
        plan->columns[count + with_stamp] = (PlanColumn){item->key, sql_type(OID_BYTEA), "ctid"};
        plan->scan.with_key = true;
        plan->scan.decodes_key = may_use_ctid;
    }
    plan->scan.table = table;
    plan->scan.alias = bind_c(b, alias);
    plan->scan.column_at = column_at;
    const Object *schema = catalog_by_oid(b->env->catalog, table->object.schema);
    item->schema = schema ? schema->name : (Str){0}; /* until it gets an alias */
    item->table = table;
    item->table_name = table->object.name;
    item->scan = plan;
    bind_use_table(b, table->object.oid, TABLE_ACCESS_SHARE);
    return item;
}

static Status bind_incremental_sources(Binder *b, const Table *view)
{
    Status st = OK;
    Oid reader = b->env->role;
    struct PartitionSurvey *survey = b->survey;

    if (b->policies && b->env->planner.reads_past) /* its changes are applied once a statement */
        FAIL(b->ctx, E_FEATURE_NOT_SUPPORTED,
             "cannot read the past under a policy that reads incremental view \"%s\"",
             view->object.name.ptr);
    TRY(incremental_refuse_policies(b->ctx, b->env->catalog, view));
    if (!b->env->planner.reads_past) /* the owner invokes the views with security_invoker */
        b->env->role = view->object.owner;
    b->survey = NULL; /* what the statement asks of the view excludes no partition */
    TRY(bind_view_query(b, view->definition, &(BoundQuery){0}));
    Relations read = incremental_sources(b->env->catalog, b->scope, view);
    incremental_add_partitions(b->env->catalog, b->scope, &read);
    b->views_depth++;
    for (uint32_t i = 0; st == OK && i < read.count; i++) {
        bind_use_table(b, read.data[i]->oid, TABLE_ACCESS_SHARE);
        if (read.data[i]->kind == OBJECT_TABLE)
            st = view_check_populated(b->ctx, (const Table *)read.data[i]);
    }
    b->views_depth--;
done:
    b->env->role = reader;
    b->survey = survey;
    return st;
}

static Status bind_plain_table(Binder *b, Level *level, const AstTableRef *ast, const Table *table,
                               Plan **out)
{
    Str name = ast->alias ? ast->alias->name : ast->name.name;
    RangeItem *item = bind_scan_table(b, level, table, name);

    if (bind_partitions(b, level, item, ast) != OK || bind_select_policies(b, item) != OK)
        return b->ctx->error.status;
    *out = item->scan;
    if (ast->alias)
        item->schema = (Str){0};
    bind_apply_source(b, &ast->name, table->columns, item);
    bind_need_scan(b, table->object.oid, item);
    /* Reading it may read its tables: they are locked, and the owner's privileges are checked. */
    if (incremental_state_relation(&table->object) && !b->env->defines &&
        (view_check_populated(b->ctx, table) != OK || view_check_fresh(b->ctx, table) != OK ||
         bind_incremental_sources(b, table) != OK))
        return b->ctx->error.status;
    /* In a routine's body, dropping a column would shift the names of the alias. */
    for (uint32_t i = 0; b->env->variables && ast->alias &&
                         i < MIN(ast->alias->columns.count, table->columns_count);
         i++)
        bind_note_dependency(b, table->object.oid, table->columns[i].id);
    return bind_apply_alias(b, item, bind_surviving_alias(b, ast, table), ast->node.location);
}

static Status bind_system_view(Binder *b, Level *level, const AstTableRef *ast,
                               const SystemView *view, Plan **out)
{
    uint32_t count = view->columns_count;
    Str name = ast->alias ? ast->alias->name : ast->name.name;
    bool with_xmin = system_view_is_table(view) && bind_may_use_row_version(b);
    Plan *plan = plan_new(b->scope, PLAN_VIRTUAL, count + 1 + with_xmin);
    RangeItem *item = bind_add_item(b, level, name, count);
    uint32_t *column_at = scope_new_array(b->scope, uint32_t, count + 2);
    SqlType oid = sql_type(OID_OID);

    for (uint32_t i = 0; i < count; i++) {
        Str column = str_from(view->columns[i].name);
        SqlType type = sql_type(view->columns[i].type);
        ColumnId id = bind_new_column(b, level);
        bind_column_info(b, id)->domain = view->columns[i].domain;
        column_at[i] = i;
        plan->columns[i] = (PlanColumn){id, type, view->columns[i].name};
        item->columns[i].name = column;
        item->columns[i].expr =
            expr_column(b->scope, id, type, bind_qualified_name(b, name, column));
        item->columns[i].expr->column.declared = true;
    }
    column_at[count] = SYSTEM_VIEW_TABLEOID;
    plan->columns[count] = (PlanColumn){bind_new_column(b, level), oid, "tableoid"};
    item->tableoid = expr_column(b->scope, plan->columns[count].id, oid, "tableoid");
    if (with_xmin) {
        column_at[count + 1] = SYSTEM_VIEW_XMIN;
        plan->columns[count + 1] =
            (PlanColumn){bind_new_column(b, level), sql_type(OID_XID), "xmin"};
        item->catalog_xmin =
            expr_column(b->scope, plan->columns[count + 1].id, sql_type(OID_XID), "xmin");
    }
    item->row_type = type_of_relation(view->oid);
    plan->virtual_table.view = view;
    plan->virtual_table.name = bind_c(b, ast->name.name);
    plan->virtual_table.column_at = column_at;
    item->table_name = ast->name.name;
    if (ast->alias == NULL)
        item->schema = ast->name.schema.ptr ? ast->name.schema : STR("pg_catalog");
    *out = plan;
    return bind_apply_alias(b, item, ast->alias, ast->node.location);
}

/* A sequence's one row. */
static Status bind_sequence(Binder *b, Level *level, const AstTableRef *ast, const Object *sequence,
                            Plan **out)
{
    static const struct {
        const char *column;
        Oid type;
        const char *function; /* NULL: always 0 */
    } parts[] = {{"last_value", OID_INT8, "dbaspot_sequence_value"},
                 {"log_cnt", OID_INT8, NULL},
                 {"is_called", OID_BOOL, "dbaspot_sequence_is_called"}};
    Status st = OK;
    Str name = ast->alias ? ast->alias->name : ast->name.name;
    Plan *plan = plan_new(b->scope, PLAN_VALUES, ARRAY_COUNT(parts));
    RangeItem *item = bind_add_item(b, level, name, ARRAY_COUNT(parts));
    Datum oid = {.type = sql_type(OID_REGCLASS), .int64 = sequence->oid};
    Datum zero = {.type = sql_type(OID_INT8)};

    plan->values.rows_count = 1;
    plan->values.rows = scope_new(b->scope, ExprList);
    for (uint32_t i = 0; i < ARRAY_COUNT(parts); i++) {
        Str column = str_from(parts[i].column);
        SqlType type = sql_type(parts[i].type);
        ColumnId id = bind_new_column(b, level);
        Expr *arg = expr_const(b->scope, &oid);
        Expr *value = expr_const(b->scope, &zero);
        if (parts[i].function)
            TRY(bind_call(b, str_from(parts[i].function), &arg, 1, -1, &value));
        array_push(b->scope, &plan->values.rows[0], value);
        plan->columns[i] = (PlanColumn){id, type, parts[i].column};
        item->columns[i].name = column;
        item->columns[i].expr =
            expr_column(b->scope, id, type, bind_qualified_name(b, name, column));
        item->columns[i].expr->column.declared = true;
    }
    item->table_name = sequence->name;
    bind_use_table(b, sequence->oid, TABLE_ACCESS_SHARE);
    bind_need(b, sequence->oid, ACL_SELECT);
    *out = plan;
    TRY(bind_apply_alias(b, item, ast->alias, ast->node.location));
done:
    return st;
}

// --- views -------------------------------------------------------------------------------------

/* Its schema comes in front of the search path, its owner's privileges count. */
void bind_enter_view(Binder *b, const View *view, ViewPlace *place)
{
    BindEnv *env = b->env;
    Oid *path = scope_new_array(b->scope, Oid, env->search_path_count + 1);

    *place = (ViewPlace){env->search_path, env->search_path_count, b->stored, b->view, b->role};
    path[0] = view->object.schema;
    if (env->search_path_count > 0)
        memcpy(path + 1, env->search_path, env->search_path_count * sizeof *path);
    b->stored = true;
    b->view = view;
    b->role = property_is_true(&view->object, PROPERTY_OPTION "security_invoker")
                  ? env->role
                  : view->object.owner;
    b->views_depth++;
    b->stored_depth++;
    env->search_path = path;
    env->search_path_count++;
}

void bind_leave_view(Binder *b, const ViewPlace *place)
{
    b->env->search_path = place->path;
    b->env->search_path_count = place->path_count;
    b->views_depth--;
    b->stored_depth--;
    b->view = place->view;
    b->role = place->role;
    b->stored = place->stored;
}

/* The view's query, with no outer names in sight. */
Status bind_view_query(Binder *b, const View *view, BoundQuery *out)
{
    Status st = OK;
    ViewPlace place;
    ParseCache *cache =
        b->env->trace ? NULL : b->env->parsed; /* a trace goes by nodes' addresses */
    const AstNode *query;

    bind_enter_view(b, view, &place);
    if (b->views_depth > BIND_VIEWS_MAX)
        FAIL(b->ctx, E_STATEMENT_TOO_COMPLEX, "views are nested more than %d deep", BIND_VIEWS_MAX);
    TRY(parse_cache_view(b->ctx, cache, b->scope, view->query_sql, &query));
    if (b->known_view && b->known_view->view == view && !b->known_view->query)
        b->known_view->query = (const AstSelect *)query;
    TRY(bind_query(b, NULL, query, false, out));
done:
    bind_leave_view(b, &place);
    return st;
}

static Status bind_view(Binder *b, Level *level, const AstTableRef *ast, const View *view,
                        Plan **out)
{
    Status st = OK;
    bool system = view->object.oid < OID_USER_MIN; /* its last column is tableoid */
    BoundQuery query;

    InheritedLock *lock =
        system ? NULL : bind_offer_lock(b, level, ast->alias ? ast->alias->name : ast->name.name);
    if (lock && is_foreign_table(&view->object))
        TRY(bind_unsupported(b, ast->node.location, "row locks on a foreign table are"));
    KnownView *around = b->known_view;
    b->known_view = partition_view_rows_wanted(b, level, view, ast);
    st = is_foreign_table(&view->object) ? bind_foreign_table(b, level, view, &query)
                                         : bind_view_query(b, view, &query);
    b->known_view = around;
    TRY(st);
    if (property_is_true(&view->object, PROPERTY_OPTION "security_barrier"))
        query.plan = plan_barrier(b->scope, query.plan);
    if (query.columns_count != view->columns_count + system)
        FAIL(b->ctx, E_DATA_CORRUPTED, "view \"%.*s\" has %u columns, its query %u",
             STR_ARGS(view->object.name), view->columns_count, query.columns_count);
    for (uint32_t i = 0; i < view->columns_count; i++) {
        Oid collation = bind_collation_of(
            b, expr_column(b->scope, query.columns[i].id, query.columns[i].type, NULL));
        ColumnInfo *info = bind_column_info(b, query.columns[i].id);
        *info = (ColumnInfo){.level = level,
                             .table = view->object.oid,
                             .domain = view->columns[i].domain,
                             .collation = collation,
                             .attnum = (int16_t)(view->columns[i].id + 1)};
        query.columns[i].name = view->columns[i].name;
    }
    Str name = ast->alias ? ast->alias->name : ast->name.name;
    RangeItem *item = bind_add_query_item(b, level, name, &query);
    item->table_name = view->object.name;
    item->lock = lock;
    item->row_type = type_of_relation(view->object.oid);
    if (ast->alias == NULL) {
        const Object *schema = catalog_by_oid(b->env->catalog, view->object.schema);
        item->schema = system && ast->name.schema.ptr ? ast->name.schema
                       : schema                       ? schema->name
                                                      : (Str){0};
    }
    bind_apply_source(b, &ast->name, view->columns, item);
    if (system) {
        item->tableoid = item->columns[--item->columns_count].expr;
        if (system_view_is_table(system_view_by_oid(view->object.oid)))
            item->catalog_xmin = bind_fixed_system_column(b, item, OID_XID, ROW_STAMP_FROZEN);
    } else {
        bind_use_table(b, view->object.oid, lock ? TABLE_ROW_SHARE : TABLE_ACCESS_SHARE);
        bind_need_scan(b, view->object.oid, item);
        if (lock)
            bind_need_any_column(b, view->object.oid, ACL_UPDATE);
    }
    TRY(bind_apply_alias(b, item, ast->alias, ast->node.location));
    *out = query.plan;
done:
    return st;
}

Status bind_table_ref(Binder *b, Level *level, const AstTableRef *ast, Plan **out)
{
    Status st = OK;
    const Object *object;
    const SystemView *system;
    Cte *cte = ast->name.schema.ptr ? NULL : bind_find_cte(level, ast->name.name);
    int32_t location = ast->node.location;

    if (cte)
        return bind_cte_ref(b, level, cte, ast, out);
    TRY(bind_transition_table(b, level, ast, out));
    if (*out)
        return OK;
    TRY(bind_find_relation(b, &ast->name, location, &object, &system));
    if (system) {
        TRY(bind_check_system_view(b, system));
        return system->query ? bind_view(b, level, ast, system->query, out)
                             : bind_system_view(b, level, ast, system, out);
    }
    switch (object->kind) {
    case OBJECT_TABLE: TRY(bind_plain_table(b, level, ast, (const Table *)object, out)); break;
    case OBJECT_VIEW: TRY(bind_view(b, level, ast, (const View *)object, out)); break;
    case OBJECT_SEQUENCE: TRY(bind_sequence(b, level, ast, object, out)); break;
    default:
        BIND_FAIL(b, location, E_WRONG_OBJECT_TYPE, "\"%.*s\" is an index", STR_ARGS(object->name));
    }
done:
    return st;
}
