// SPDX-License-Identifier: Apache-2.0
//
// Attaches triggers to a modification. A stored WHEN condition names columns by id, as in new."#3",
// so that renaming a column does not change it.
#include "catalog/retention/policy.h"
#include "sql/ast_walk.h"
#include "sql/bind/external/bind_external.h"
#include "sql/bind/partition/partition.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/parse/parse.h"
#include "sql/plan/partition.h"
#include "sql/stored/show.h"
#include "sql/stored/stored.h"

typedef struct TriggerRows {
    Variables variables;
    RowShape shape;
    Scope *scope;
    bool to_ids;
} TriggerRows;

static VariableMatch find_row(Variables *self, const Str *path, uint32_t count UNUSED)
{
    const TriggerRows *rows = (const TriggerRows *)self;
    bool is_new = str_is(path[0], "new");

    return (VariableMatch){.used = is_new || str_is(path[0], "old"),
                           .slot = is_new ? TRIGGER_NEW_ROW : TRIGGER_OLD_ROW,
                           .type = sql_type(rows->shape.type),
                           .shape = &rows->shape};
}

static bool translate_column(void *arg, AstNode **node)
{
    const TriggerRows *rows = arg;

    if (!ast_is(*node, AST_COLUMN_REF) || ((AstColumnRef *)*node)->path.count < 2)
        return true;
    Str *name = &((AstColumnRef *)*node)->path.items[1];
    for (uint32_t i = 0; i < rows->shape.count; i++) {
        const Column *column = &rows->shape.columns[i];
        Str id = str_from(scope_printf(rows->scope, "#%u", column->id));
        if (str_equal(*name, rows->to_ids ? column->name : id)) {
            *name = rows->to_ids ? id : column->name;
            break;
        }
    }
    return false;
}

static TriggerRows rows_of(Scope *scope, const Catalog *catalog, const Trigger *trigger)
{
    return (TriggerRows){.variables = {.find = find_row, .conflict = CONFLICT_USE_VARIABLE},
                         .shape =
                             row_shape_of_relation(catalog_by_oid(catalog, trigger->head.parent)),
                         .scope = scope};
}

Status trigger_named_condition(Ctx *ctx, Scope *scope, const Catalog *catalog,
                               const Trigger *trigger, AstNode **out)
{
    Status st = OK;
    TriggerRows rows = rows_of(scope, catalog, trigger);

    TRY(sql_parse_expr(ctx, scope, trigger->when_sql, out));
    ast_walk(out, translate_column, &rows);
done:
    return st;
}

Str trigger_show_condition(Scope *scope, const BindEnv *env, const Trigger *trigger, Str sql,
                           bool pretty)
{
    TriggerRows rows = rows_of(scope, env->catalog, trigger);
    VariableRefs refs = {0};
    BindEnv own = *env;

    routine_use_variables(&own, &rows.variables, &refs);
    return show_expr(scope, &own, &(Table){0}, sql, pretty);
}

/* Immutable functions print floats and binary strings by settings too, also inside other values. */
static bool find_reader_of_settings(void *found, Expr *expr)
{
    Oid type = expr->type.oid;

    *(bool *)found |= (expr->kind == EXPR_FUNC && expr->func.info->is_routine) ||
                      (expr->kind == EXPR_PARAM && strchr("ACGPR", type_info(type)->category)) ||
                      type == OID_FLOAT4 || type == OID_FLOAT8 || type == OID_BYTEA;
    return true;
}

Status trigger_bind_condition(Ctx *ctx, Scope *scope, const BindEnv *env, BoundTrigger *bound,
                              Str *resolved)
{
    Status st = OK;
    static const Table no_columns;
    TriggerRows rows = rows_of(scope, env->catalog, bound->trigger);
    BindEnv own = *env;
    bool is_hold = object_is_legal_hold(&bound->trigger->head.object);
    AstNode *ast;

    if (is_hold) /* the names in a body are resolved under the hold's own search path */
        own.inline_depth = INLINE_DEPTH_MAX;
    own.stored = resolved == NULL;
    own.text = resolved && !bound->trigger->inherited_from ? bound->trigger->when_sql : (Str){0};
    own.trace = NULL; /* the condition is no part of a definition that writes to its table */
    routine_use_variables(&own, &rows.variables, &bound->refs);
    TRY(trigger_named_condition(ctx, scope, env->catalog, bound->trigger, &ast));
    st = sql_bind_expr(ctx, scope, &own, ast, &no_columns, sql_type(OID_BOOL), &bound->when);
    if (st != OK) {
        ctx->error.position = 0; /* it would count in the condition alone */
        return st;
    }
    bound->reads_settings = is_hold && !expr_is_immutable(bound->when);
    if (is_hold)
        expr_walk(bound->when, find_reader_of_settings, &bound->reads_settings);
    if (resolved == NULL)
        return OK;
    *resolved = stored_text(scope, ast);
    TRY(stored_resolve_expr(ctx, scope, &own, &no_columns, sql_type(OID_BOOL), resolved));
    TRY(sql_parse_expr(ctx, scope, *resolved, &ast));
    rows.to_ids = true;
    ast_walk(&ast, translate_column, &rows);
    *resolved = stored_text(scope, ast);
done:
    return st;
}

/* A BEFORE trigger may change what generated columns are computed from. */
static Status bind_generated_columns(Binder *b, const Table *table, TriggerSet *set)
{
    Status st = OK;
    Expr **row = scope_new_array(b->scope, Expr *, table->columns_count + 1);

    set->generated = scope_new_array(b->scope, Expr *, table->columns_count + 1);
    for (uint32_t i = 0; i < table->columns_count; i++)
        row[i] = bind_param_at(b, i, table->columns[i].type);
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].generated == GENERATED_STORED)
            TRY(bind_generated_value(b, table, i, row, &set->generated[i]));
    }
done:
    return st;
}

typedef struct SourceSearch {
    const bool *updated;
    bool found;
} SourceSearch;

static bool find_updated_source(void *arg, Expr *expr)
{
    SourceSearch *search = arg;

    search->found |= expr->kind == EXPR_PARAM && search->updated[expr->param.at];
    return true;
}

static bool has_before_update(ClassObjects triggers)
{
    const uint32_t wanted = TRIGGER_ROW | TRIGGER_BEFORE | TRIGGER_UPDATE;

    for (uint32_t i = 0; i < triggers.count; i++) {
        if ((((const Trigger *)triggers.data[i])->type & wanted) == wanted)
            return true;
    }
    return false;
}

static bool lists_column(const Binder *b, const Trigger *trigger, const Column *column)
{
    if (object_is_legal_hold(&trigger->head.object))
        return retention_holds_column(b->env->catalog, trigger, column->name);
    for (uint32_t i = 0; i < trigger->columns_count; i++) {
        if (trigger->columns[i] == column->id)
            return true;
    }
    return false;
}

/* UPDATE OF counts a generated column if one of its sources is set, or could be by a trigger. That
   MERGE counts all of them holds only for tables that have rows. */
static bool updates_listed_column(const Binder *b, const ModifyPlan *modify, const TriggerSet *set,
                                  ClassObjects all, const Trigger *trigger)
{
    bool has_no_rows = modify->assigned && trigger->columns_count &&
                       catalog_partition_key(b->env->catalog, b->scope, modify->table->object.oid);
    SourceSearch search = {modify->conflict ? modify->conflict->updated : modify->updated, false};

    for (uint32_t i = 0; search.updated && i < modify->table->columns_count; i++) {
        if (!lists_column(b, trigger, &modify->table->columns[i]))
            continue;
        const bool *named = has_no_rows && set->generated[i] ? modify->assigned : search.updated;
        search.found |= named[i] || (set->generated[i] && has_before_update(all));
        if (set->generated[i])
            expr_walk(set->generated[i], find_updated_source, &search);
    }
    return search.found || trigger->columns_count == 0;
}

/* In firing order. */
static ClassObjects triggers_of(const Binder *b, Oid table)
{
    ClassObjects own = catalog_parts(b->env->catalog, b->scope, OBJECT_TRIGGER, table);
    ClassObjects all = retention_inherited_holds(b->env->catalog, b->scope, table);

    for (uint32_t i = 0; i < own.count; i++)
        array_push(b->scope, &all, own.data[i]);
    return all;
}

Status bind_triggers(Binder *b, ModifyPlan *modify)
{
    Status st = OK;
    const Table *table = modify->table;
    ClassObjects all = triggers_of(b, table->object.oid);

    bool is_foreign = table->object.kind == OBJECT_VIEW &&
                      foreign_table_is_writable(b->env->catalog,
                                                catalog_by_oid(b->env->catalog, table->object.oid));

    if (all.count == 0 && !is_foreign)
        return OK;
    TriggerSet *set = scope_new(b->scope, TriggerSet);
    set->relation = catalog_by_oid(b->env->catalog, table->object.oid);
    set->shape = row_shape_of_relation(set->relation);
    set->events = modify->kind == MODIFY_INSERT   ? TRIGGER_INSERT
                  : modify->kind == MODIFY_UPDATE ? TRIGGER_UPDATE
                                                  : TRIGGER_DELETE;
    if (modify->conflict && modify->conflict->do_update)
        set->events |= TRIGGER_UPDATE;
    TRY(bind_generated_columns(b, table, set));
    for (uint32_t i = 0; i < all.count; i++) {
        const Trigger *trigger = (const Trigger *)all.data[i];
        BoundTrigger bound = {.trigger = trigger, .events = trigger->type & set->events};
        if ((bound.events & TRIGGER_UPDATE) &&
            !updates_listed_column(b, modify, set, all, trigger)) {
            bound.events &= ~(uint32_t)TRIGGER_UPDATE;
            bound.guards_columns = object_is_legal_hold(&trigger->head.object);
        }
        if ((bound.events == 0 && !bound.guards_columns) || trigger->mode == TRIGGER_DISABLED)
            continue;
        /* Of a partitioned table the statement triggers fire; of its leaves, the row triggers. */
        if (trigger->type & TRIGGER_ROW
                ? catalog_partition_key(b->env->catalog, b->scope, table->object.oid) != NULL ||
                      bind_routes_to_children(b, modify)
                : modify->is_leaf || b->env->is_applied)
            continue;
        if (trigger->when_sql.len)
            TRY(trigger_bind_condition(b->ctx, b->scope, b->env, &bound, NULL));
        if ((trigger->type & TRIGGER_ROW) && (trigger->type & (TRIGGER_BEFORE | TRIGGER_INSTEAD)))
            set->before_row |= bound.events;
        array_push(b->scope, &set->triggers, bound);
    }
    if (is_foreign && !set->before_row)
        TRY(bind_foreign_writes(b, modify, set));
    if (set->triggers.count == 0 && !set->foreign)
        return OK;
    for (uint32_t i = 0; modify->updated && set->before_row && i < table->columns_count; i++)
        modify->updated[i] = true;
    modify->triggers = set;
    b->runs_routines = true;
done:
    return st;
}

Status bind_transition_table(Binder *b, Level *level, const AstTableRef *ast, Plan **out)
{
    const TriggerFiring *firing = b->env->trigger;
    Str name = ast->name.name;

    *out = NULL;
    if (firing == NULL || b->stored || b->env->defines || ast->name.schema.ptr ||
        !(str_equal(name, firing->trigger->new_table) ||
          str_equal(name, firing->trigger->old_table)))
        return OK;
    const RowShape *shape = row_shape_copy(b->scope, firing->shape);
    TransitionScan *scan = scope_new(b->scope, TransitionScan);
    BoundQuery query = {.plan = plan_new(b->scope, PLAN_FUNCTION, shape->count),
                        .columns_count = shape->count,
                        .columns = scope_new_array(b->scope, BoundColumn, shape->count + 1)};
    scan->is_new = str_equal(name, firing->trigger->new_table);
    scan->info = (FuncInfo){.oid = firing->trigger->head.object.oid,
                            .name = bind_c(b, name),
                            .set = b->env->session->routines->read_transition,
                            .volatility = STABLE};
    for (uint32_t i = 0; i < shape->count; i++) {
        const Column *column = &shape->columns[i];
        query.columns[i] = (BoundColumn){.name = column->name,
                                         .id = bind_new_column(b, level),
                                         .type = column->type,
                                         .declared = true};
        query.plan->columns[i] = (PlanColumn){query.columns[i].id, column->type, column->name.ptr};
    }
    query.plan->function.call = expr_new(b->scope, EXPR_FUNC, sql_type(OID_RECORD), 0);
    query.plan->function.call->func.info = &scan->info;
    *out = query.plan;
    return bind_apply_alias(b, bind_add_query_item(b, level, name, &query), ast->alias,
                            ast->node.location);
}

const Table *bind_instead_table(Binder *b, const Object *relation, const char *verb)
{
    uint32_t wanted = TRIGGER_INSTEAD | (verb[0] == 'i'   ? TRIGGER_INSERT
                                         : verb[0] == 'u' ? TRIGGER_UPDATE
                                                          : TRIGGER_DELETE);

    if (relation->kind != OBJECT_VIEW)
        return NULL;
    ClassObjects all = catalog_parts(b->env->catalog, b->scope, OBJECT_TRIGGER, relation->oid);
    const View *view = (const View *)relation;
    bool takes_rows = foreign_table_is_writable(b->env->catalog, relation);

    for (uint32_t i = 0; i < all.count; i++)
        takes_rows |= (((const Trigger *)all.data[i])->type & wanted) == wanted;
    if (!takes_rows)
        return NULL;
    Table *table = scope_new(b->scope, Table);

    *table = (Table){
        .object = *relation, .columns = view->columns, .columns_count = view->columns_count};
    return table;
}

Status bind_instead_rows(Binder *b, Level *level, const AstTableRef *ref, const Table *table,
                         Plan **out)
{
    Status st = OK;
    uint32_t count = table->columns_count;
    ColumnId *ids = scope_new_array(b->scope, ColumnId, count + 1);
    const View *view = (const View *)catalog_by_oid(b->env->catalog, table->object.oid);
    bool has_ids = foreign_table_is_writable(b->env->catalog, &view->object) && !b->env->defines;
    BoundQuery query;

    TRY(has_ids                           ? bind_foreign_rows(b, level, view, &query)
        : is_foreign_table(&view->object) ? bind_foreign_table(b, level, view, &query)
                                          : bind_view_query(b, view, &query));
    *out = plan_new(b->scope, PLAN_PROJECT, count + 1);
    (*out)->children[0] = query.plan;
    for (uint32_t i = 0; i <= count; i++) {
        const char *name = i < count ? table->columns[i].name.ptr : "ctid";
        Expr *value = i < count || has_ids
                          ? expr_column(b->scope, query.columns[i].id, query.columns[i].type, name)
                          : expr_null(b->scope, sql_type(OID_BYTEA));
        if (i < count)
            TRY(bind_assign(b, &table->columns[i], value, &value));
        else if (has_ids)
            TRY(bind_call(b, STR("textsend"), &value, 1, -1, &value));
        ids[i] = bind_new_column(b, level);
        (*out)->columns[i] = (PlanColumn){ids[i], value->type, name};
        array_push(b->scope, &(*out)->project.exprs, value);
    }
    bind_row_item(b, level, table, ref->alias ? ref->alias->name : table->object.name, ids)->scan =
        *out;
done:
    return st;
}
