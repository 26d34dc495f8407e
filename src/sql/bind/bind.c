// SPDX-License-Identifier: Apache-2.0
//
// The binder's doors: statements and stored expressions. It makes the Binder, hands over to the
// statement's file, and fills in what a finished statement tells besides its plan.
#include "catalog/external/external.h"
#include "catalog/incremental/incremental.h"
#include "catalog/types/collation.h"
#include "catalog/types/domain.h"
#include "catalog/types/row_type.h"
#include "sql/bind/access.h"
#include "sql/bind/partition/partition.h"
#include "sql/bind/partition/surveyed.h"
#include "sql/bind/query_int.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/bind/updatable.h"
#include "sql/bind/view_target.h"
#include "sql/deparse.h"
#include "sql/parse/parse.h"
#include "sql/plan/validity.h"
#include "types/contrib/embedding.h"
#include "types/spatial/geometry.h"

// --- errors ------------------------------------------------------------------------------------

void bind_position(Binder *b, int32_t location)
{
    if (location < 0 || b->stored)
        return;
    if (b->env->text.ptr)
        error_position(b->ctx, sql_position(b->env->text, location));
    else
        error_position(b->ctx, location + 1);
}

Status bind_at(Binder *b, int32_t location, Status st)
{
    if (st != OK)
        bind_position(b, location);
    return st;
}

/* Views and Cypher make large trees of short texts. */
#define LOOP_NODES_MAX 4096

static Status check_progress(Binder *b)
{
    if (b->env->on_loop && b->nodes_bound >= LOOP_NODES_MAX)
        return error_raise(b->ctx, STATUS_TO_POOL, "too large to plan on the event loop");
    return ctx_check_cancel(b->ctx);
}

Status bind_enter(Binder *b, int32_t location)
{
    if (b->depth < BIND_DEPTH_MAX) {
        b->depth++;
        b->nodes_bound++;
        return b->nodes_bound % 1024 ? ctx_check_cancel(b->ctx) : check_progress(b);
    }
    Status st = error_raise(b->ctx, E_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded");
    error_hint(b->ctx, "The statement nests expressions or queries more than %d deep.",
               BIND_DEPTH_MAX);
    return bind_at(b, location, st);
}

Status bind_unsupported(Binder *b, int32_t location, const char *feature)
{
    return bind_at(b, location,
                   error_raise(b->ctx, E_FEATURE_NOT_SUPPORTED, "%s not supported yet", feature));
}

/* True if the name alone finds the type. */
static bool type_is_visible(const BindEnv *env, const Object *type)
{
    const TypeInfo *built_in = type_by_name(type->name);

    if (type->oid >= OID_USER_MIN && built_in && built_in->extension == NULL)
        return false;
    for (uint32_t i = 0; i < env->search_path_count; i++) {
        const Object *found = catalog_find_type(env->catalog, env->search_path[i], type->name);
        if (found)
            return found == type;
    }
    return false;
}

void sql_append_extension_schema(StrBuf *out, const BindEnv *env, const char *extension)
{
    const Object *installed = extension ? catalog_extension(env->catalog, extension) : NULL;
    bool visible = installed == NULL;

    for (uint32_t i = 0; !visible && i < env->search_path_count; i++)
        visible = env->search_path[i] == installed->schema;
    if (visible)
        return;
    sql_quote_identifier(out, catalog_by_oid(env->catalog, installed->schema)->name);
    strbuf_append_char(out, '.');
}

char *sql_type_format(const BindEnv *env, Scope *scope, SqlType type)
{
    const TypeInfo *info = type_info(type.oid);
    Oid oid = info && info->element ? info->element : domain_without_array(type.oid);
    const Object *object =
        info && !type_is_user(oid) ? NULL : catalog_type_object(env->catalog, oid);
    StrBuf name;

    if (object == NULL && (info == NULL || info->extension == NULL))
        return type_format(scope, type);
    strbuf_init(&name);
    if (object == NULL) {
        sql_append_extension_schema(&name, env, info->extension);
    } else if (!type_is_visible(env, object)) {
        const Object *schema = catalog_by_oid(env->catalog, object->schema);
        sql_quote_identifier(&name, schema ? schema->name : STR("?"));
        strbuf_append_char(&name, '.');
    }
    sql_quote_identifier(&name, object ? object->name : str_from(type_info(oid)->name));
    if (type_is_embedding(oid) && type.typmod >= 0)
        strbuf_printf(&name, "(%d)", type.typmod);
    if (type_is_spatial(oid))
        strbuf_append_c(&name, spatial_typmod_text(scope, type.typmod));
    if (oid != type.oid)
        strbuf_append_c(&name, "[]");
    char *text = scope_strndup(scope, name.ptr, name.len);
    strbuf_free(&name);
    return text;
}

const char *bind_type_name(Binder *b, Oid oid)
{
    return sql_type_format(b->env, b->scope, sql_type(oid));
}

const char *bind_c(Binder *b, Str text)
{
    return str_to_c(b->scope, text);
}

// --- doors -------------------------------------------------------------------------------------

static void binder_init(Binder *b, Ctx *ctx, Scope *scope, BindEnv *env)
{
    *b = (Binder){.ctx = ctx, .scope = scope, .env = env, .ctes_next = 1, .role = env->role};
    b->collated = catalog_collation_locale(env->catalog, OID_COLLATION_DEFAULT).len > 0;
    array_push(scope, &b->ids, (ColumnInfo){0});
}

/* The query of a view, under its owner's rights. */
static Status bind_stored_query(Binder *b, const AstNode *query, BoundQuery *out)
{
    ViewPlace place;

    bind_enter_view(b, b->env->view, &place);
    b->stored_depth--; /* this is the tree that was given */
    Status st = bind_query(b, NULL, query, false, out);
    b->stored_depth++;
    bind_leave_view(b, &place);
    return st;
}

static Status bind_statement(Binder *b, const AstNode *statement, BoundQuery *out)
{
    if (statement->kind == AST_STATEMENT)
        statement = ((const AstStatement *)statement)->body;
    if (b->env->view)
        return bind_stored_query(b, statement, out);
    switch (statement->kind) {
    case AST_SELECT: return bind_query(b, NULL, statement, false, out);
    case AST_INSERT: return bind_insert(b, (const AstInsert *)statement, out);
    case AST_UPDATE: return bind_update(b, (const AstUpdate *)statement, out);
    case AST_DELETE: return bind_delete(b, (const AstDelete *)statement, out);
    case AST_MERGE: return bind_merge(b, (const AstMerge *)statement, out);
    case AST_CALL: return bind_procedure_call(b, (const AstCall *)statement, out);
    case AST_UNSUPPORTED:
        return bind_unsupported(
            b, statement->location,
            scope_printf(b->scope, "%.*s is", STR_ARGS(((AstUnsupported *)statement)->feature)));
    default:
        return error_raise(b->ctx, E_INTERNAL, "%s is no statement to bind",
                           ast_kind_name(statement->kind));
    }
}

static Status check_params(Binder *b)
{
    for (uint32_t i = 0; i < b->env->params_count; i++) {
        Oid oid = b->env->params[i].oid;
        if (oid == OID_INVALID || oid == OID_UNKNOWN)
            return error_raise(b->ctx, E_INDETERMINATE_DATATYPE,
                               "could not determine data type of parameter $%u", i + 1);
    }
    return OK;
}

static void fill_results(Binder *b, const BoundQuery *query, PlannedStatement *out)
{
    uint32_t count = query->columns_count;

    out->result_columns_count = count;
    if (count == 0)
        return;
    out->result_columns = scope_new_array(b->scope, PlanColumn, count);
    out->result_tables = scope_new_array(b->scope, Oid, count);
    out->result_attnums = scope_new_array(b->scope, int16_t, count);
    out->result_collations = b->collated ? scope_new_array(b->scope, Oid, count) : NULL;
    for (uint32_t i = 0; i < count; i++) {
        const BoundColumn *column = &query->columns[i];
        const ColumnInfo *info = bind_column_info(b, column->id);
        SqlType type = column->type;
        if (!column->declared)
            type.typmod = -1;
        out->result_columns[i] =
            (PlanColumn){.id = column->id, .type = type, .name = bind_c(b, column->name)};
        out->result_tables[i] = info->table;
        out->result_attnums[i] = info->attnum;
        if (info->domain && out->result_domains == NULL)
            out->result_domains = scope_new_array(b->scope, Oid, count);
        if (info->domain)
            out->result_domains[i] = info->domain;
        Oid collation = bind_collation_of(
            b, &(Expr){.kind = EXPR_COLUMN, .type = type, .column.id = column->id});
        if (collation && collation != COLLATION_CONFLICT)
            out->result_collations[i] = collation;
    }
}

Status sql_bind(Ctx *ctx, Scope *scope, BindEnv *env, const AstNode *statement,
                PlannedStatement *out)
{
    return bind_surveyed(ctx, scope, env, statement, NULL, out);
}

/* In the order of locking. As in PostgreSQL, the relations that a query names come before those
   that their views read, so applications that lock in that order meet no deadlock. */
static void list_tables(const Binder *b, PlannedStatement *out)
{
    uint32_t count = b->tables.count, deepest = 0;

    for (uint32_t i = 0; i < count; i++)
        deepest = MAX(deepest, b->table_depths.data[i]);
    out->tables = deepest ? scope_new_array(b->scope, Oid, count) : b->tables.data;
    out->table_modes = deepest ? scope_new_array(b->scope, TableLock, count) : b->table_modes.data;
    out->tables_count = 0;
    for (uint32_t depth = 0; depth <= deepest; depth++) {
        for (uint32_t i = 0; i < count; i++) {
            if (b->table_depths.data[i] != depth)
                continue;
            out->tables[out->tables_count] = b->tables.data[i];
            out->table_modes[out->tables_count++] = b->table_modes.data[i];
        }
    }
}

static bool changes_rows(const AstNode *node)
{
    const AstWith *with = NULL;

    switch (node->kind) {
    case AST_UPDATE:
    case AST_DELETE:
    case AST_MERGE: return true;
    case AST_STATEMENT: return changes_rows(((const AstStatement *)node)->body);
    case AST_SELECT: with = ((const AstSelect *)node)->with; break;
    case AST_INSERT: with = ((const AstInsert *)node)->with; break;
    default: break;
    }
    for (uint32_t i = 0; with && i < with->ctes.count; i++) {
        if (changes_rows(((const AstCte *)with->ctes.items[i])->query))
            return true;
    }
    return false;
}

/* A partition can be bound late only in a statement that is run as one with routines. */
static void allow_late_binding(const Binder *b, PlannedStatement *out)
{
    for (uint32_t i = 0; b->survey && i < b->survey->forecast_routings.count; i++) {
        b->survey->forecast_routings.data[i]->expects_no_routines = !b->runs_routines;
        out->runs_routines = true;
    }
}

Status bind_surveyed(Ctx *ctx, Scope *scope, BindEnv *env, const AstNode *statement,
                     PartitionSurvey *survey, PlannedStatement *out)
{
    Status st = OK;
    Binder b;
    BoundQuery query = {0};

    binder_init(&b, ctx, scope, env);
    b.survey = survey;
    b.changes_rows = changes_rows(statement);
    TRY(bind_statement(&b, statement, &query));
    TRY(check_params(&b));
    if (!env->defines)
        TRY(bind_check_access(&b));
    *out = (PlannedStatement){.scope = scope, .plan = query.plan, .authorized = !env->defines};
    out->is_outline = survey && survey->is_outline;
    out->authorized &= !out->is_outline;
    fill_results(&b, &query, out);
    if (statement->kind == AST_STATEMENT)
        statement = ((const AstStatement *)statement)->body;
    out->returns_rows = statement->kind == AST_SELECT || query.columns_count > 0;
    out->params_count = env->params_count;
    if (env->params_count > 0) {
        out->params = scope_new_array(scope, SqlType, env->params_count);
        memcpy(out->params, env->params, env->params_count * sizeof *env->params);
    }
    out->reads_only = !b.writes;
    out->cursor_keys = b.cursor_keys;
    out->runs_routines = b.runs_routines;
    allow_late_binding(&b, out);
    out->reads_outside = b.reads_outside;
    out->procedure = b.procedure;
    plan_note_catalog(out, env->catalog);
    out->columns_next = b.ids.count;
    list_tables(&b, out);
    for (uint32_t i = 0; b.tables.count > 1 && i < b.tables.count; i++) /* it comes with a source */
        out->reads_incremental |=
            incremental_state_relation(catalog_by_oid(env->catalog, b.tables.data[i])) != 0;
done:
    return st;
}

/* Which kind of stored expression it is, as far as the caller tells. */
static Clause expr_clause(const Table *table, SqlType target)
{
    if (table == NULL)
        return CLAUSE_DEFAULT;
    return target.oid == OID_BOOL ? CLAUSE_CHECK : CLAUSE_INDEX;
}

static bool set_slot(void *arg UNUSED, Expr *expr)
{
    if (expr->kind == EXPR_COLUMN)
        expr->column.slot = (int32_t)expr->column.id - 1;
    return true;
}

static Status coerce_stored(Binder *b, SqlType target, Expr **expr)
{
    Status st = OK;
    Oid from = (*expr)->type.oid;

    if (!bind_has_cast(b, from, target.oid, CAST_ASSIGNMENT)) {
        st = error_raise(b->ctx, E_DATATYPE_MISMATCH,
                         "column is of type %s but expression is of type %s",
                         bind_type_name(b, target.oid), bind_type_name(b, from));
        error_hint(b->ctx, "You will need to rewrite or cast the expression.");
        TRY(bind_at(b, (*expr)->location, st));
    }
    TRY(bind_coerce(b, *expr, target, CAST_ASSIGNMENT, (*expr)->location, expr));
    if (target.oid == OID_NUMERIC && target.typmod < 0)
        TRY(bind_plain_numeric(b, expr));
done:
    return st;
}

Status sql_bind_expr(Ctx *ctx, Scope *scope, BindEnv *env, const AstNode *expr, const Table *table,
                     SqlType target, Expr **out)
{
    Status st = OK;
    Binder b;
    Level level;
    Clause clause = expr_clause(table, target);

    binder_init(&b, ctx, scope, env);
    b.is_expression = true;
    level_init(&level, NULL);
    if (table && table->columns_count > 0) {
        ColumnId *ids = scope_new_array(scope, ColumnId, table->columns_count);
        for (uint32_t i = 0; i < table->columns_count; i++)
            ids[i] = bind_new_column(&b, &level);
        bind_row_item(&b, &level, table, table->object.name, ids);
    }
    TRY(bind_expr_in(&b, &level, clause, expr, out));
    if (target.oid == OID_BOOL && clause == CLAUSE_CHECK)
        TRY(bind_coerce_bool(&b, *out, "CHECK", out));
    else if (target.oid != OID_INVALID)
        TRY(coerce_stored(&b, target, out));
    TRY(bind_resolve_unknown(&b, out));
    if (env->filters_input)
        TRY(bind_check_access(&b));
    if (b.collated) {
        Oid collation = bind_collation_of(&b, *out);
        *out = bind_strip_collate(&b, *out);
        (*out)->collation = collation == COLLATION_CONFLICT ? OID_INVALID : collation;
    }
    expr_walk(*out, set_slot, NULL);
done:
    return st;
}

Status sql_bind_late_partition(Ctx *ctx, Scope *scope, BindEnv *env, const LatePartition *late,
                               RoutingNode **out)
{
    Binder b;

    binder_init(&b, ctx, scope, env);
    b.in_with = late->root->in_with;
    return bind_late_partition(&b, late, out);
}

Status sql_bind_default(Ctx *ctx, Scope *scope, BindEnv *env, const Column *column, Expr **out)
{
    Binder b;

    binder_init(&b, ctx, scope, env);
    b.is_expression = true;
    return bind_default(&b, column, out);
}

Status sql_bind_type(Ctx *ctx, Scope *scope, BindEnv *env, const AstTypeName *type, SqlType *out,
                     const UserType **domain)
{
    Binder b;

    binder_init(&b, ctx, scope, env);
    b.view = env->view;
    return bind_type_domain(&b, type, out, domain);
}

uint32_t sql_view_changes(Scope *scope, const BindEnv *env, const View *view, const bool *columns,
                          bool with_triggers)
{
    BindEnv own = *env;
    Binder b;
    Ctx ctx;

    own.defines = true;
    ctx_init(&ctx);
    binder_init(&b, &ctx, scope, &own);
    uint32_t changes = bind_view_changes(&b, view, columns, with_triggers);

    ctx_free(&ctx);
    return changes;
}
