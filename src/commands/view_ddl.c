// SPDX-License-Identifier: Apache-2.0
//
// CREATE [OR REPLACE] VIEW. The query is kept as text, together with what each relation's name in
// it meant and which columns it then had (ViewSource), so that renames, additions and another
// search path change nothing. One thread.
#include "catalog/external/external.h"
#include "catalog/postgres18/shapes.h"
#include "catalog/property/origins.h"
#include "commands/acl/privilege.h"
#include "commands/incremental/incremental_ddl.h"
#include "commands/materialized.h"
#include "commands/property/properties.h"
#include "commands/stored/stored.h"

#define VIEWS_DEPTH_MAX 64

// --- sources ------------------------------------------------------------------------------------

typedef struct SourceList {
    Ddl *d;
    ARRAY(ViewSource) sources;
    OidList depends;
} SourceList;

static void set_columns(SourceList *list, ViewSource *source, const Column *columns, uint32_t count)
{
    Scope *scope = list->d->scope;
    uint32_t *ids = scope_new_array(scope, uint32_t, count + 1);
    Str *names = scope_new_array(scope, Str, count + 1);

    for (uint32_t i = 0; i < count; i++) {
        ids[i] = columns[i].id;
        names[i] = columns[i].name;
    }
    source->columns_count = count;
    source->column_ids = ids;
    source->column_names = names;
    source->column_used = scope_new_array(scope, bool, count + 1);
}

static bool same_text(Str a, Str b)
{
    return (a.ptr == NULL) == (b.ptr == NULL) && str_equal(a, b);
}

static void note_source(void *arg, const AstName *name, const Object *object)
{
    SourceList *list = arg;
    ViewSource source = {.schema = name->schema, .name = name->name, .oid = object->oid};
    bool known = false;

    for (uint32_t i = 0; i < list->sources.count; i++) {
        const ViewSource *other = &list->sources.data[i];
        if (same_text(other->schema, source.schema) && same_text(other->name, source.name))
            return;
        known = known || other->oid == source.oid;
    }
    if (object->kind == OBJECT_TABLE)
        set_columns(list, &source, ((const Table *)object)->columns,
                    ((const Table *)object)->columns_count);
    else if (object->kind == OBJECT_VIEW)
        set_columns(list, &source, ((const View *)object)->columns,
                    ((const View *)object)->columns_count);
    array_push(list->d->scope, &list->sources, source);
    if (!known)
        array_push(list->d->scope, &list->depends, object->oid);
}

static void note_column(void *arg, Oid relation, uint32_t column_id)
{
    SourceList *list = arg;
    const Object *object = catalog_by_oid(list->d->catalog, relation);

    bool is_table = object && (object->kind == OBJECT_TABLE || is_foreign_table(object));

    for (uint32_t i = 0; is_table && i < list->sources.count; i++) {
        const ViewSource *source = &list->sources.data[i];
        for (uint32_t k = 0; source->oid == relation && k < source->columns_count; k++)
            ((bool *)source->column_used)[k] |= source->column_ids[k] == column_id;
    }
}

// --- the view -----------------------------------------------------------------------------------

static Status view_columns(Ddl *d, const AstCreateView *ast, const PlannedStatement *query,
                           View *view)
{
    Status st = OK;
    uint32_t count = query->result_columns_count;
    Column *columns = scope_new_array(d->scope, Column, count + 1);

    if (ast->columns.count > count)
        FAIL(d->ctx, E_SYNTAX, "CREATE VIEW specifies more column names than columns");

    for (uint32_t i = 0; i < count; i++) {
        const PlanColumn *from = &query->result_columns[i];
        SqlType type = from->type.oid == OID_UNKNOWN ? sql_type(OID_TEXT) : from->type;
        columns[i] =
            (Column){.id = i,
                     .name = i < ast->columns.count ? ast->columns.items[i] : str_from(from->name),
                     .domain = query->result_domains ? query->result_domains[i] : 0,
                     .type = type,
                     .collation = query->result_collations ? query->result_collations[i] : 0,
                     .missing = datum_null(type)};
        if (ddl_column_at(columns, i, columns[i].name) != UINT32_MAX)
            FAIL(d->ctx, E_DUPLICATE_COLUMN, "column \"%.*s\" specified more than once",
                 STR_ARGS(columns[i].name));
    }
    view->columns = columns;
    view->columns_count = count;
done:
    return st;
}

static Status check_replacement(Ddl *d, const View *old, const View *new)
{
    Status st = OK;

    if (new->columns_count < old->columns_count)
        FAIL(d->ctx, E_INVALID_TABLE_DEFINITION, "cannot drop columns from view");
    for (uint32_t i = 0; i < old->columns_count; i++) {
        const Column *a = &old->columns[i];
        Column *b = (Column *)&new->columns[i];
        if (!str_equal(a->name, b->name)) {
            st = error_raise(d->ctx, E_INVALID_TABLE_DEFINITION,
                             "cannot change name of view column \"%.*s\" to \"%.*s\"",
                             STR_ARGS(a->name), STR_ARGS(b->name));
            error_hint(d->ctx, "Use ALTER VIEW ... RENAME COLUMN ... to change name of view column "
                               "instead.");
            goto done;
        }
        if (!type_equal(a->type, b->type))
            FAIL(d->ctx, E_INVALID_TABLE_DEFINITION,
                 "cannot change data type of view column \"%.*s\" from %s to %s", STR_ARGS(a->name),
                 ddl_type_name(d, a->type), ddl_type_name(d, b->type));
        if (a->collation && b->collation && a->collation != b->collation)
            FAIL(d->ctx, E_INVALID_TABLE_DEFINITION,
                 "cannot change collation of view column \"%.*s\"", STR_ARGS(a->name));
        b->comment = a->comment;
        b->default_sql = a->default_sql;
    }
done:
    return st;
}

/* A view that reads itself, through others. */
static Status check_recursion(Ddl *d, const View *view, Oid self, uint32_t depth)
{
    Status st = OK;

    for (uint32_t i = 0; i < view->depends_count; i++) {
        const Object *object = catalog_by_oid(d->catalog, view->depends[i]);
        if (view->depends[i] == self || depth > VIEWS_DEPTH_MAX)
            FAIL(d->ctx, E_INVALID_OBJECT_DEFINITION,
                 "infinite recursion detected in rules for relation \"%.*s\"",
                 STR_ARGS(view->object.name));
        if (object && object->kind == OBJECT_VIEW)
            TRY(check_recursion(d, (const View *)object, self, depth + 1));
    }
done:
    return st;
}

/* The relation of that name: NULL, or a view to be replaced, locked. */
static Status find_old(Ddl *d, const AstCreateView *ast, Oid schema, const View **out)
{
    Status st = OK;
    Str name = ast->view->name.name;
    const Object *object = catalog_relation(d->catalog, schema, name);

    *out = NULL;
    if (object == NULL)
        return OK;
    if (!ast->replace)
        FAIL(d->ctx, E_DUPLICATE_TABLE, "relation \"%.*s\" already exists", STR_ARGS(name));
    if (object->kind != OBJECT_VIEW || is_foreign_table(object))
        return ddl_wrong_kind(d, object, OBJECT_VIEW);
    TRY(ddl_check_owner(d, object));
    TRY(ddl_lock(d, object->oid, TABLE_ACCESS_EXCLUSIVE));
    *out = (const View *)catalog_by_oid(d->catalog, object->oid);
done:
    return st;
}

static Status bind_view(Ddl *d, const AstNode *query, SourceList *sources, PlannedStatement *out)
{
    BindEnv *env = d->bind;
    BindEnv saved = *env;

    env->defines = true;
    env->named = note_source;
    env->named_column = note_column;
    env->named_arg = sources;
    Status st = ddl_bind_query(d, query, out);
    *env = saved;
    return st;
}

static bool reads_temporary(Ddl *d, const SourceList *sources)
{
    for (uint32_t i = 0; i < sources->depends.count; i++) {
        const Object *object = catalog_by_oid(d->catalog, sources->depends.data[i]);
        if (object && catalog_is_temp(d->catalog, object))
            return true;
    }
    return false;
}

/* WITH CHECK OPTION needs rows that can be written, so an INSERT is bound on trial. */
static Status check_updatable(Ddl *d, const AstCreateView *ast, const PlannedStatement *query)
{
    AstInsert insertion = {.node = {.kind = AST_INSERT, .location = -1}, .table = ast->view};
    BindEnv env = *d->bind;
    PlannedStatement unused;

    env.defines = true;
    if (ast->check == AST_VIEW_CHECK_NONE ||
        sql_bind(d->ctx, d->scope, &env, &insertion.node, &unused) == OK)
        return OK;
    const char *why = d->ctx->error.detail, *refused = d->ctx->error.table_name;
    bool has_plain_column = false;

    for (uint32_t i = 0; i < query->result_columns_count; i++)
        has_plain_column |= query->result_tables[i] != 0;
    /* A view below it may change yet. */
    if (refused && !str_is(ast->view->name.name, refused) && has_plain_column) {
        error_clear(d->ctx);
        return OK;
    }
    Str hint = str_copy(d->scope, why ? str_from(why) : STR(""));
    error_clear(d->ctx);
    Status st = error_raise(d->ctx, E_FEATURE_NOT_SUPPORTED,
                            "WITH CHECK OPTION is supported only on automatically updatable views");
    error_hint(d->ctx, "%.*s", STR_ARGS(hint));
    return st;
}

static bool modifies_data(const Plan *plan)
{
    return plan && (plan->kind == PLAN_MODIFY || modifies_data(plan->children[0]) ||
                    modifies_data(plan->children[1]));
}

void ddl_note_postgres_version(Ddl *d, Object *view)
{
    if (catalog_is_postgres_18(d->catalog))
        property_set(d->scope, view, "", (Property){PROPERTY_POSTGRES_18, "true"});
}

void ddl_note_origins(Ddl *d, const View *view, const PlannedStatement *query, Object *holder)
{
    ColumnOrigins origins = {query->result_tables, query->result_attnums,
                             query->result_columns_count};

    origins_record(d->scope, d->catalog, view, origins, holder);
}

static Status keep_query(Ddl *d, const AstNode *ast, const SourceList *sources, View *out)
{
    *out = (View){.query_sql = stored_text(d->scope, ast),
                  .materialized = true,
                  .depends = sources->depends.data,
                  .depends_count = sources->depends.count,
                  .sources = sources->sources.data,
                  .sources_count = sources->sources.count};
    out->object.owner = d->bind->role;
    ddl_note_postgres_version(d, &out->object);
    return ddl_resolve_view(d, d->bind, out);
}

Status ddl_define_query(Ddl *d, const AstNode *ast, View *out, PlannedStatement *query)
{
    SourceList sources = {.d = d};
    Status st = bind_view(d, ast, &sources, query);

    return st == OK ? keep_query(d, ast, &sources, out) : st;
}

Status ddl_define_view(Ddl *d, const AstNode *ast, View *out, PlannedStatement *query)
{
    Status st = OK;
    SourceList sources = {.d = d};

    TRY(bind_view(d, ast, &sources, query));
    if (modifies_data(query->plan))
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED,
             "materialized views must not use data-modifying statements in WITH");
    if (reads_temporary(d, &sources))
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED,
             "materialized views must not use temporary tables or views");
    TRY(keep_query(d, ast, &sources, out));
done:
    return st;
}

Status ddl_create_view(Ddl *d, const AstCreateView *ast)
{
    Status st = OK;
    SourceList sources = {.d = d};
    PlannedStatement query;
    const View *old;
    AstPersistence persistence = ast->persistence;
    Oid schema;

    TRY(bind_view(d, ast->query, &sources, &query));
    if (modifies_data(query.plan))
        FAIL(d->ctx, E_FEATURE_NOT_SUPPORTED,
             "views must not contain data-modifying statements in WITH");
    if (ast->persistence != AST_TEMPORARY && reads_temporary(d, &sources)) {
        ddl_notice(d, "00000", "view \"%.*s\" will be a temporary view",
                   STR_ARGS(ast->view->name.name));
        persistence = AST_TEMPORARY;
    }
    TRY(ddl_creation_schema(d, &ast->view->name, persistence, &schema));
    TRY(find_old(d, ast, schema, &old));
    View view = {.query_sql = stored_text(d->scope, ast->query),
                 .check_option = (uint8_t)ast->check};
    view.object = old ? old->object : ddl_new_object(d, OBJECT_VIEW, schema, ast->view->name.name);
    view.object.properties = (Str){0};
    TRY(ddl_view_options(d, &ast->options, false, &view));
    ddl_note_postgres_version(d, &view.object);
    TRY(view_columns(d, ast, &query, &view));
    view.depends = sources.depends.data;
    view.depends_count = sources.depends.count;
    view.sources = sources.sources.data;
    view.sources_count = sources.sources.count;
    ddl_note_origins(d, &view, &query, &view.object);
    if (old) {
        TRY(check_replacement(d, old, &view));
        TRY(check_recursion(d, &view, view.object.oid, 0));
    }
    TRY(ddl_resolve_view(d, d->bind, &view));
    TRY(catalog_put(d->ctx, d->catalog, &view.object));
    TRY(check_updatable(d, ast, &query));
    if (old)
        TRY(incremental_ddl_view_replaced(d, view.object.oid));
done:
    return st;
}
