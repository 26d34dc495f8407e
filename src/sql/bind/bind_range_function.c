// SPDX-License-Identifier: Apache-2.0
//
// Functions in FROM: set-returning ones as PLAN_FUNCTION, others as one row of one value, several
// side by side as a subselect. They may always look at the items before them (LATERAL need not be
// written). One thread.
#include "sql/ast_walk.h"
#include "sql/bind/graph/bind_cypher.h"
#include "sql/bind/json/bind_json.h"
#include "sql/bind/query_int.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/row_shape.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/bind/types/bind_domain_of.h"
#include "sql/parse/parse.h"
#include "sql/stored/stored.h"
#include "sql/stored/trace.h"

/* The column definition list, if there is one. A function with a `template_arg` receives it as a
 * record of NULLs. */
static Status bind_definitions(Binder *b, const AstRangeFunction *ast, Expr *call, TargetList *out)
{
    Status st = OK;
    const AstRowsFromItem *item = (const AstRowsFromItem *)ast->functions.items[0];
    const AstList *list = item->column_defs.count ? &item->column_defs : &ast->column_defs;
    const FuncInfo *info = call->kind == EXPR_FUNC ? call->func.info : NULL;
    bool anonymous = call->type.oid == OID_RECORD &&
                     !(info && (info->column_names || (info->is_routine && !info->template_arg)));

    if (list->count == 0 && anonymous && info && info->template_arg)
        BIND_FAIL(b, call->location, E_SYNTAX,
                  "a column definition list is required for functions returning \"record\"");
    if (list->count == 0)
        return OK;
    if (!anonymous)
        BIND_FAIL(b, list->items[0]->location, E_SYNTAX, "a column definition list is %s",
                  call->type.oid == OID_RECORD ? "redundant for a function with OUT parameters"
                  : type_is_row(call->type.oid)
                      ? "redundant for a function returning a named composite type"
                      : "only allowed for functions returning \"record\"");
    TRY(bind_column_definitions(b, list, out));
    if (info && info->template_arg) {
        Expr **args = scope_new_array(b->scope, Expr *, call->args_count + 1);
        if (call->args_count)
            memcpy(args, call->args, call->args_count * sizeof *args);
        TRY(bind_named_row(b, out, -1, &args[call->args_count++]));
        call->args = args;
    }
done:
    return st;
}

static Status bind_the_call(Binder *b, Level *level, const AstRangeFunction *ast, Expr **out)
{
    const AstRowsFromItem *item = (const AstRowsFromItem *)ast->functions.items[0];
    bool lateral = level->lateral;

    level->lateral = true;
    Status st = bind_expr_in(b, level, CLAUSE_FROM_FUNCTION, item->function, out);
    level->lateral = lateral;
    if (st == OK)
        st = bind_resolve_unknown(b, out);
    return st;
}

static bool find_set(void *arg, Expr *expr)
{
    if (expr->kind == EXPR_FUNC && expr->func.info->set)
        *(bool *)arg = true;
    return true;
}

Status bind_refuse_sets(Binder *b, Expr *argument)
{
    bool found = false;

    expr_walk(argument, find_set, &found);
    if (!found)
        return OK;
    return bind_at(b, argument->location,
                   error_raise(b->ctx, E_FEATURE_NOT_SUPPORTED,
                               "set-returning functions must appear at top level of FROM"));
}

static Status check_nested_sets(Binder *b, Expr *call)
{
    Status st = OK;

    if (call->kind != EXPR_FUNC || !call->func.info->set)
        return bind_refuse_sets(b, call);
    for (uint32_t i = 0; i < call->args_count && st == OK; i++)
        st = bind_refuse_sets(b, call->args[i]);
    return st;
}

/* The function's own name as PostgreSQL gives it to the item and its single column. */
static Str call_name(const AstRangeFunction *ast, const Expr *call)
{
    const AstRowsFromItem *item = (const AstRowsFromItem *)ast->functions.items[0];
    AstTarget target = {.value = item->function};
    Str name = ast_target_name(&target);

    if (name.ptr == NULL && call->kind == EXPR_FUNC)
        name = str_from(call->func.info->name);
    return name;
}

/* "a,b,c": the part at `at`; the whole text is the info's. */
static Str column_part(const char *names, uint32_t at)
{
    for (; at > 0; at--)
        names = strchr(names, ',') + 1;
    const char *end = strchr(names, ',');
    return str_make(names, end ? (size_t)(end - names) : strlen(names));
}

static uint32_t parts_count(const char *names)
{
    uint32_t count = 1;

    for (; *names; names++)
        count += *names == ',';
    return count;
}

/* Names and types of what the function gives. */
static void function_columns(Binder *b, const Expr *call, Str name, BoundQuery *out)
{
    const char *names = call->kind == EXPR_FUNC ? call->func.info->column_names : NULL;

    out->columns_count = names ? parts_count(names) : 1;
    out->columns = scope_new_array(b->scope, BoundColumn, out->columns_count + 1);
    if (names == NULL) {
        out->columns[0] = (BoundColumn){.name = name, .type = call->type};
        return;
    }
    for (uint32_t i = 0; i < out->columns_count; i++)
        out->columns[i] = (BoundColumn){
            .name = column_part(names, i),
            .type = call->func.info->columns ? sql_type(call->func.info->columns[i]) : call->type};
}

static Plan *function_plan(Binder *b, Expr *call, const BoundQuery *query, bool ordinality)
{
    bool set = call->kind == EXPR_FUNC && call->func.info->set;
    Plan *plan = plan_new(b->scope, set ? PLAN_FUNCTION : PLAN_VALUES, query->columns_count);

    for (uint32_t i = 0; i < query->columns_count; i++) {
        const BoundColumn *column = &query->columns[i];
        plan->columns[i] = (PlanColumn){column->id, column->type, bind_c(b, column->name)};
    }
    if (set) {
        plan->function.call = call;
        plan->function.ordinality = ordinality;
        return plan;
    }
    plan->values.rows_count = 1;
    plan->values.rows = scope_new(b->scope, ExprList);
    array_push(b->scope, &plan->values.rows[0], call);
    if (ordinality) {
        Datum one = {.type = sql_type(OID_INT8), .int64 = 1};
        Expr *number = expr_const(b->scope, &one);
        array_push(b->scope, &plan->values.rows[0], number);
    }
    return plan;
}

// --- several functions ---------------------------------------------------------------------------

/* Whether the call can only be that of a built-in function that returns a set of one column. */
static bool is_set_call(Binder *b, const AstNode *node)
{
    const AstFuncCall *call = (const AstFuncCall *)node;
    ClassObjects routines = {0};
    uint32_t count;

    if (!ast_is(node, AST_FUNC_CALL))
        return false;
    if (bind_find_visible(b, OBJECT_ROUTINE, &call->name, &routines) != OK)
        error_clear(b->ctx); /* bind_routine_call reports it */
    for (uint32_t i = 0; i < routines.count; i++) {
        if (routines.data[i]->object.oid >= OID_USER_MIN)
            return false;
    }
    const FuncInfo *const *found = func_overloads(call->name.name, &count);
    return count > 0 && found[0]->set != NULL && found[0]->columns == NULL;
}

/* unnest(a, b) is ROWS FROM (unnest(a), unnest(b)). A user's function of that name needs its
   schema, or its oid in a stored definition. */
static bool is_unnest_of_several(const Binder *b, const AstNode *node)
{
    const AstFuncCall *call = (const AstFuncCall *)node;

    if (!ast_is(node, AST_FUNC_CALL) || !str_is(call->name.name, "unnest") || call->args.count < 2)
        return false;
    return bind_reads_stored_names(b)
               ? !stored_routine_oid(&call->name)
               : !call->name.schema.ptr || str_is(call->name.schema, "pg_catalog");
}

static bool is_wide_unnest(const Binder *b, const AstRangeFunction *ast)
{
    return ast->functions.count == 1 &&
           is_unnest_of_several(b, ((const AstRowsFromItem *)ast->functions.items[0])->function);
}

static AstNode *make_call(Binder *b, const char *name, AstList args, int32_t location)
{
    AstFuncCall *call = ast_new(b->scope, AST_FUNC_CALL, AstFuncCall, location);

    call->name = (AstName){.schema = STR("pg_catalog"), .name = str_from(name)};
    call->args = args;
    return &call->node;
}

static AstList side_by_side(Binder *b, const AstRangeFunction *ast)
{
    const AstRowsFromItem *first = (const AstRowsFromItem *)ast->functions.items[0];
    const AstFuncCall *wide = is_wide_unnest(b, ast) ? (const AstFuncCall *)first->function : NULL;
    uint32_t count = wide ? wide->args.count : ast->functions.count;
    AstList targets = {scope_new_array(b->scope, AstNode *, count), count};

    for (uint32_t i = 0; i < targets.count; i++) {
        AstTarget *target = ast_new(b->scope, AST_TARGET, AstTarget, ast->node.location);
        if (wide)
            target->value =
                make_call(b, "unnest", (AstList){&wide->args.items[i], 1}, ast->node.location);
        else
            target->value = ((const AstRowsFromItem *)ast->functions.items[i])->function;
        targets.items[i] = &target->node;
    }
    return targets;
}

static bool forget_location(void *arg UNUSED, AstNode **node)
{
    (*node)->location = -1;
    return true;
}

/* Adds the ordinality column to a subselect. */
static Status number_rows(Binder *b, AstSubselect *item)
{
    AstList parsed;
    Status st = sql_parse(
        b->ctx, b->scope,
        STR("SELECT *, pg_catalog.row_number() OVER () AS ordinality FROM (SELECT) sets"), &parsed);

    if (st != OK)
        return st;
    AstNode *outer = ((AstStatement *)parsed.items[0])->body;
    ast_walk(&outer, forget_location, NULL);
    ((AstSubselect *)((AstSelect *)outer)->from.items[0])->query = item->query;
    item->query = outer;
    return OK;
}

/* (SELECT * FROM function WITH ORDINALITY) as an item of FROM. */
static Status numbered_item(Binder *b, const AstRangeFunction *ast, uint32_t at, AstNode **out)
{
    Status st = OK;
    AstSubselect *item = ast_new(b->scope, AST_SUBSELECT, AstSubselect, -1);

    TRY(stored_parse_query(b->ctx, b->scope, STR("SELECT * FROM ROWS FROM (f()) WITH ORDINALITY"),
                           &item->query));
    ast_walk(&item->query, forget_location, NULL);
    ((AstRangeFunction *)((AstSelect *)item->query)->from.items[0])->functions.items[0] =
        ast->functions.items[at];
    item->alias = ast_new(b->scope, AST_ALIAS, AstAlias, -1);
    item->alias->name = str_from(scope_printf(b->scope, "function %u", at));
    *out = &item->node;
done:
    return st;
}

/* Any functions side by side: a full join on their row numbers. */
static Status bind_joined_rows(Binder *b, Level *level, const AstRangeFunction *ast, Plan **out)
{
    Status st = OK;
    AstSubselect *all = ast_new(b->scope, AST_SUBSELECT, AstSubselect, ast->node.location);

    TRY(stored_parse_query(
        b->ctx, b->scope,
        STR("SELECT *, ordinality FROM a FULL JOIN b USING (ordinality) ORDER BY 1"), &all->query));
    ast_walk(&all->query, forget_location, NULL);
    AstNode **from = &((AstSelect *)all->query)->from.items[0];
    const AstJoin *pattern = (AstJoin *)*from;

    TRY(numbered_item(b, ast, 0, from));
    for (uint32_t i = 1; i < ast->functions.count; i++) {
        AstJoin *join = scope_new(b->scope, AstJoin);

        *join = *pattern;
        join->left = *from;
        *from = &join->node;
        TRY(numbered_item(b, ast, i, &join->right));
    }
    all->lateral = true;
    all->alias = ast_new(b->scope, AST_ALIAS, AstAlias, -1);
    all->alias->name = ast->alias
                           ? ast->alias->name
                           : ast_target_name(&(AstTarget){
                                 .value = ((AstRowsFromItem *)ast->functions.items[0])->function});
    TRY(bind_subselect_item(b, level, all, out));
    RangeItem *item = level->items.data[level->items.count - 1];

    item->columns++; /* the join's column comes first */
    item->columns_count -= ast->ordinality ? 1 : 2;
    TRY(bind_apply_alias(b, item, ast->alias, ast->node.location));
done:
    return st;
}

/* FOR UPDATE passes over functions, so it must not reach the subquery that stands for them. */
static Status bind_unlocked(Binder *b, Level *level, const AstSubselect *item, Plan **out)
{
    InheritedLock *inherited = level->inherited;
    AstList locking = level->locking;

    level->inherited = NULL;
    level->locking = (AstList){0};
    Status st = bind_subselect_item(b, level, item, out);
    level->inherited = inherited;
    level->locking = locking;
    return st;
}

/* The item as ROWS FROM with one function for each target. */
static AstRangeFunction *as_rows_from(Binder *b, const AstRangeFunction *ast)
{
    AstRangeFunction *copy = scope_new(b->scope, AstRangeFunction);

    *copy = *ast;
    if (!is_wide_unnest(b, ast))
        return copy;
    copy->functions = side_by_side(b, ast);
    copy->rows_from = true;
    for (uint32_t i = 0; i < copy->functions.count; i++) {
        AstRowsFromItem *item = ast_new(b->scope, AST_ROWS_FROM_ITEM, AstRowsFromItem, -1);

        item->function = ((AstTarget *)copy->functions.items[i])->value;
        ((AstFuncCall *)item->function)->name.schema = (Str){0};
        copy->functions.items[i] = &item->node;
    }
    return copy;
}

static AstAlias *full_alias(Binder *b, const RangeItem *item)
{
    AstAlias *alias = ast_new(b->scope, AST_ALIAS, AstAlias, -1);

    alias->name = item->name;
    alias->columns.items = scope_new_array(b->scope, Str, item->columns_count + 1);
    for (uint32_t i = 0; i < item->columns_count; i++)
        alias->columns.items[alias->columns.count++] = item->columns[i].name;
    return alias;
}

/* Whether some of the sets have composite values, which must become their columns. Earlier releases
   left such a value whole, and their stored text still means that. It is told apart by its alias,
   which cannot name more columns than there are sets. */
static bool needs_expansion(const Binder *b, const AstRangeFunction *ast, const RangeItem *sets)
{
    if (bind_reads_stored_names(b))
        return ast->alias && ast->alias->columns.count > sets->columns_count;
    for (uint32_t i = 0; i < sets->columns_count; i++) {
        if (type_is_composite(sets->columns[i].expr->type.oid))
            return true;
    }
    return false;
}

/* Binds the level's last item anew, with the columns of its composite values. */
static Status bind_replacements(Binder *b, Level *level, const AstRangeFunction *ast, Plan **out)
{
    Status st = OK;
    AstRangeFunction *expanded = as_rows_from(b, ast);
    uint32_t sets_count = level->items.data[--level->items.count]->columns_count;

    TRY(bind_joined_rows(b, level, expanded, out));
    if (b->env->trace == NULL || bind_reads_stored_names(b))
        return OK;
    expanded->alias = full_alias(b, array_last(&level->items));
    if (expanded->alias->columns.count <= sets_count)
        return bind_unsupported(b, ast->node.location,
                                "storing an unnest of several arrays whose row types have fewer "
                                "than two columns is");
    u64map_put(b->env->trace->replacements, (uintptr_t)ast, expanded);
done:
    return st;
}

/* Sets that run side by side, the shorter ones filled up with NULLs: what a target list of them
   gives. */
static Status bind_rows_from(Binder *b, Level *level, const AstRangeFunction *ast, Plan **out)
{
    Status st = OK;
    AstSelect *select = ast_new(b->scope, AST_SELECT, AstSelect, ast->node.location);
    AstSubselect *item = ast_new(b->scope, AST_SUBSELECT, AstSubselect, ast->node.location);

    select->targets = side_by_side(b, ast);
    for (uint32_t i = 0; !is_wide_unnest(b, ast) && i < select->targets.count; i++) {
        const AstNode *call = ((const AstTarget *)select->targets.items[i])->value;

        if (!is_set_call(b, call) || is_unnest_of_several(b, call))
            return bind_joined_rows(b, level, ast, out);
    }
    item->query = &select->node;
    item->alias = ast_new(b->scope, AST_ALIAS, AstAlias, ast->node.location);
    item->alias->name = ast->alias ? ast->alias->name
                                   : ast_target_name((const AstTarget *)select->targets.items[0]);
    item->lateral = true;
    if (ast->ordinality)
        TRY(number_rows(b, item));
    TRY(bind_unlocked(b, level, item, out));
    if (needs_expansion(b, ast, array_last(&level->items)))
        return bind_replacements(b, level, ast, out);
    TRY(bind_apply_alias(b, array_last(&level->items), ast->alias, ast->node.location));
done:
    return st;
}

/* Replaces a column's definition with that field of the row. */
static Status defined_field(Binder *b, const Expr *row, uint32_t at, Expr **field)
{
    Status st = OK;
    const Expr *defined = *field;
    Oid domain = bind_domain_of(b, defined);

    TRY(bind_coerce(b, bind_field_at(b, expr_copy(b->scope, row), at, defined->type), defined->type,
                    CAST_ASSIGNMENT, -1, field));
    TRY(bind_column_domain(b, &(Column){.domain = domain}, field));
    bind_mark_domain(*field, domain);
    bind_mark_collation(b, *field, defined->collation);
done:
    return st;
}

/* json_populate_recordset fills attributes without knowing their domains. */
static bool is_unchecked_set(const Expr *call)
{
    return call->kind == EXPR_FUNC && call->func.info->set && call->func.info->template_arg &&
           type_is_composite(call->type.oid);
}

/* A function that returns rows of a table gives that table's columns. */
static Status expand_row(Binder *b, Level *level, const Expr *call, const TargetList *defined,
                         BoundQuery *query)
{
    Status st = OK;
    const Expr *shape = call->type.oid == OID_RECORD ? bind_row_shape(b, call) : NULL;
    TargetList fields = {0};

    if (!type_is_row(call->type.oid) || (call->kind == EXPR_FUNC && call->func.info->columns))
        return OK;
    if (call->type.oid == OID_RECORD && defined->count == 0 &&
        (shape == NULL || shape->func.info->oid != NAMED_ROW_FUNC_OID))
        return OK;
    bind_column_info(b, query->columns[0].id)->source = shape;
    for (uint32_t i = 0; i < query->columns_count; i++) {
        const BoundColumn *column = &query->columns[i];
        Expr *value = expr_column(b->scope, column->id, column->type, bind_c(b, column->name));
        for (uint32_t k = 0; i == 0 && k < defined->count; k++) {
            Target field = defined->data[k];
            TRY(defined_field(b, value, k, &field.expr));
            array_push(b->scope, &fields, field);
        }
        if (i == 0 && is_unchecked_set(call))
            TRY(bind_domain_value(b, bind_domain_of(b, call), value, &value));
        if (i == 0 && defined->count == 0)
            bind_row_fields(b, value, &fields);
        else if (i > 0)
            array_push(b->scope, &fields, (Target){.expr = value, .name = column->name});
    }
    ColumnId *ids = scope_new_array(b->scope, ColumnId, fields.count + 1);
    query->plan = bind_project(b, level, query->plan, &fields, ids);
    query->columns = scope_new_array(b->scope, BoundColumn, fields.count + 1);
    query->columns_count = fields.count;
    for (uint32_t i = 0; i < fields.count; i++)
        query->columns[i] = (BoundColumn){.name = fields.data[i].name,
                                          .id = ids[i],
                                          .type = fields.data[i].expr->type,
                                          .declared = true};
done:
    return st;
}

/* A definition is shown with the names of all the columns of the item that has just been bound. */
static void trace_columns(Binder *b, const Level *level, const AstRangeFunction *ast)
{
    const BindTrace *trace = b->env->trace;

    if (trace == NULL || trace->functions == NULL || ast->column_defs.count)
        return;
    AstAlias *alias = full_alias(b, level->items.data[level->items.count - 1]);

    u64map_put(trace->functions, (uintptr_t)ast, alias);
    if (ast->functions.count == 1)
        u64map_put(trace->functions, (uintptr_t)ast->functions.items[0], alias);
}

Status bind_range_function(Binder *b, Level *level, const AstRangeFunction *ast, Plan **out)
{
    Status st = OK;
    BoundQuery query = {0};
    Expr *call;

    if (ast->functions.count > 1 || is_wide_unnest(b, ast)) {
        TRY(bind_rows_from(b, level, ast, out));
        trace_columns(b, level, ast);
        return OK;
    }
    const AstNode *function = ((const AstRowsFromItem *)ast->functions.items[0])->function;
    const AstJson *json =
        ast_is(function, AST_FUNC_CALL) ? ((const AstFuncCall *)function)->json : NULL;
    if (json && json->kind == AST_JSON_TABLE)
        return bind_json_table(b, level, ast, out);
    if (bind_is_cypher(b, function))
        return bind_cypher(b, level, ast, out);
    if (bind_is_file_function(function))
        return bind_file_function(b, level, ast, function, out);
    bool ran_routines = b->runs_routines;
    TRY(bind_the_call(b, level, ast, &call));
    const char *output = (const AstNode *)b->last_call == function ? b->last_output : NULL;
    TRY(check_nested_sets(b, call));
    TargetList defined = {0};
    TRY(bind_definitions(b, ast, call, &defined));
    Str name = call_name(ast, call);
    bool single = !(call->kind == EXPR_FUNC && call->func.info->column_names);
    function_columns(b, call, single && ast->alias ? ast->alias->name : name, &query);
    if (output) /* an inlined call has lost it */
        query.columns[0].name = str_from(output);
    if (ast->ordinality)
        query.columns[query.columns_count++] =
            (BoundColumn){.name = STR("ordinality"), .type = sql_type(OID_INT8)};
    for (uint32_t i = 0; i < query.columns_count; i++)
        query.columns[i].id = i == 0 && (single || !call->func.info->columns)
                                  ? bind_column_for(b, level, call)
                                  : bind_new_column(b, level);
    query.plan = function_plan(b, call, &query, ast->ordinality);
    TRY(expand_row(b, level, call, &defined, &query));
    if (!ast->ordinality)
        TRY(bind_inline_table(b, call, &query));
    b->runs_routines |= ran_routines;
    RangeItem *item = bind_add_query_item(b, level, ast->alias ? ast->alias->name : name, &query);
    item->is_subquery = false;
    item->row_type = type_is_composite(call->type.oid) ? call->type.oid : OID_INVALID;
    item->is_scalar =
        !ast->ordinality && (single ? !type_is_row(call->type.oid) : !call->func.info->columns);
    TRY(bind_apply_alias(b, item, ast->alias, ast->node.location));
    trace_columns(b, level, ast);
    *out = query.plan;
done:
    return st;
}
