// SPDX-License-Identifier: Apache-2.0
//
// INSERT: each row is made whole (values cast to their columns, defaults for the others) and given
// to PLAN_MODIFY. VALUES lists become PLAN_VALUES at once, a query is projected.
#include "catalog/acl.h"
#include "catalog/partition/partition.h"
#include "sql/bind/access.h"
#include "sql/bind/derived/derived.h"
#include "sql/bind/partition/partition.h"
#include "sql/bind/row_shape.h"
#include "sql/bind/rule/rules.h"
#include "sql/bind/security/policies.h"
#include "sql/bind/view_target.h"
#include "sql/parse/parse.h"

typedef struct Insert {
    const AstInsert *ast;
    const Table *table;
    ViewTarget *view; /* whose columns are named; NULL: the table's */
    Level *level;
    uint32_t *targets; /* positions in table->columns, in the order values are given */
    uint32_t targets_count;
    uint32_t given;  /* values in each row */
    Expr **defaults; /* by table column, bound when first needed */
    ColumnId *ids;   /* the new row's columns */
} Insert;

static Status find_column(Binder *b, const Insert *insert, const AstTarget *target, uint32_t *out)
{
    if (insert->view)
        return bind_view_column(b, insert->view, target->name, target->node.location, out);
    return bind_table_column(b, insert->table, target->name, target->node.location, out);
}

/* The target of value `i` if that is only a part of a column, else NULL. */
static const AstTarget *part_target(const Insert *insert, uint32_t i)
{
    const AstList *columns = &insert->ast->columns;
    const AstTarget *target = i < columns->count ? (const AstTarget *)columns->items[i] : NULL;

    return target && target->indirection.count > 0 ? target : NULL;
}

static Status bind_columns(Binder *b, Insert *insert)
{
    Status st = OK;
    const AstList *columns = &insert->ast->columns;
    const View *view = insert->view ? insert->view->view : NULL;
    uint32_t all = view ? view->columns_count : insert->table->columns_count;
    uint32_t count = columns->count ? columns->count : all;

    insert->targets = scope_new_array(b->scope, uint32_t, count + 1);
    insert->targets_count = count;
    for (uint32_t i = 0; i < count; i++) {
        insert->targets[i] = i;
        if (columns->count == 0 && view)
            insert->targets[i] = insert->view->positions[i];
        if (columns->count == 0)
            continue;
        const AstTarget *target = (const AstTarget *)columns->items[i];
        TRY(find_column(b, insert, target, &insert->targets[i]));
        for (uint32_t j = 0; j < i; j++) {
            if (insert->targets[j] == insert->targets[i] &&
                !(part_target(insert, i) && part_target(insert, j)))
                BIND_FAIL(b, target->node.location, E_DUPLICATE_COLUMN,
                          "column \"%.*s\" specified more than once", STR_ARGS(target->name));
        }
    }
done:
    return st;
}

static Status check_count(Binder *b, Insert *insert, uint32_t given, int32_t location)
{
    Status st = OK;
    const AstList *columns = &insert->ast->columns;

    if (given > insert->targets_count)
        BIND_FAIL(b, location, E_SYNTAX, "INSERT has more expressions than target columns");
    if (given < insert->targets_count && columns->count > 0)
        BIND_FAIL(b, columns->items[given]->location, E_SYNTAX,
                  "INSERT has more target columns than expressions");
    insert->given = given;
    for (uint32_t i = 0; !insert->view && columns->count == 0 && i < given; i++)
        bind_note_dependency(b, insert->table->object.oid, insert->table->columns[i].id);
    for (uint32_t i = 0; insert->view && i < given; i++) {
        uint32_t at = insert->targets[i];
        if (at == UINT32_MAX) /* computed by the view: it says so */
            TRY(bind_view_column(b, insert->view, insert->view->view->columns[i].name, -1, &at));
    }
done:
    return st;
}

static Status default_of(Binder *b, Insert *insert, uint32_t at, Expr **out)
{
    Status st = OK;

    if (insert->defaults[at] == NULL)
        TRY(bind_target_default(b, insert->table, insert->view, at, &insert->defaults[at]));
    *out = insert->defaults[at];
done:
    return st;
}

/* What identity rules make of a given value: kept, refused, or replaced by the default. */
static Status check_identity(Binder *b, const Insert *insert, const Column *column,
                             bool *use_default)
{
    *use_default = false;
    if (column->generated == GENERATED_NONE)
        return OK;
    if (column->generated == GENERATED_STORED)
        return bind_generated_always(b, column);
    switch (insert->ast->overriding) {
    case AST_OVERRIDING_USER: *use_default = true; return OK;
    case AST_OVERRIDING_SYSTEM: return OK;
    default: break;
    }
    if (column->generated == GENERATED_ALWAYS_IDENTITY)
        return bind_generated_always(b, column);
    return OK;
}

/* A row with the given values at their columns and defaults elsewhere. */
static Status complete_row(Binder *b, Insert *insert, Expr *const *values, uint32_t given,
                           Expr **row)
{
    Status st = OK;

    for (uint32_t i = 0; i < given; i++) {
        uint32_t at = insert->targets[i];
        const Column *column = &insert->table->columns[at];
        bool use_default = values[i] == NULL;
        if (!use_default)
            TRY(check_identity(b, insert, column, &use_default));
        if (part_target(insert, i))
            TRY(bind_assign_part(b, insert->level, part_target(insert, i),
                                 row[at] ? row[at] : expr_null(b->scope, column->type), values[i],
                                 &row[at]));
        else if (!use_default)
            TRY(bind_assign(b, column, values[i], &row[at]));
    }
    for (uint32_t i = 0; i < insert->table->columns_count; i++) {
        if (row[i] == NULL)
            TRY(default_of(b, insert, i, &row[i]));
    }
done:
    return st;
}

// --- VALUES ------------------------------------------------------------------------------------

static bool is_plain_values(const AstNode *source)
{
    const AstSelect *select = (const AstSelect *)source;

    return ast_is(source, AST_SELECT) && select->values.count > 0 && select->with == NULL &&
           select->order.count == 0 && select->limit == NULL && select->offset == NULL &&
           select->locking.count == 0;
}

static Status bind_row(Binder *b, Insert *insert, const AstValuesRow *ast, RowEntries entries,
                       ExprList *out)
{
    Status st = OK;
    uint32_t count = entries.count;
    Expr **values = scope_new_array(b->scope, Expr *, count + 1);
    Expr **row = scope_new_array(b->scope, Expr *, insert->table->columns_count + 1);

    for (uint32_t i = 0; i < count; i++) {
        const AstNode *value = entries.data[i].ast;
        if (i == insert->targets_count)
            TRY(check_count(b, insert, count, value ? value->location : ast->node.location));
        if (value == NULL)
            TRY(bind_row_entry(b, insert->level, entries.data[i], &values[i]));
        else if (!ast_is(value, AST_DEFAULT))
            TRY(bind_expr_in(b, insert->level, CLAUSE_VALUES, value, &values[i]));
    }
    TRY(check_count(b, insert, count, ast->node.location));
    TRY(complete_row(b, insert, values, count, row));
    *out = (ExprList){
        .data = row, .count = insert->table->columns_count, .cap = insert->table->columns_count};
done:
    return st;
}

static Plan *rows_plan(Binder *b, const Insert *insert, ExprList *rows, uint32_t rows_count)
{
    const Table *table = insert->table;
    Plan *plan = plan_new(b->scope, PLAN_VALUES, table->columns_count);

    for (uint32_t i = 0; i < table->columns_count; i++)
        plan->columns[i] =
            (PlanColumn){insert->ids[i], table->columns[i].type, bind_c(b, table->columns[i].name)};
    plan->values.rows = rows;
    plan->values.rows_count = rows_count;
    return plan;
}

/* A single row with set-returning calls is a select list without FROM. */
static void project_over_sets(Binder *b, const Level *level, Plan *values)
{
    ExprList row = values->values.rows[0];

    values->kind = PLAN_PROJECT;
    values->project.exprs = row;
    values->children[0] = bind_sets_plan(b, level, bind_one_row(b));
}

/* The table's columns in the order in which PostgreSQL computes them for a list of several rows:
   those of the list as written, then the defaults that it leaves to the table. */
static uint32_t *order_of_values(Binder *b, const Insert *insert, uint32_t width)
{
    uint32_t count = insert->table->columns_count, placed = 0;
    uint32_t *order = scope_new_array(b->scope, uint32_t, count + 1);
    bool *is_placed = scope_new_array(b->scope, bool, count + 1);

    for (uint32_t i = 0; i < width + count; i++) {
        uint32_t at = i < width ? insert->targets[i] : i - width;
        const Column *column = &insert->table->columns[at];
        AstOverriding overriding = insert->ast->overriding;
        bool is_drawn =
            column_is_identity(column) &&
            (overriding == AST_OVERRIDING_USER || (column->generated == GENERATED_ALWAYS_IDENTITY &&
                                                   overriding != AST_OVERRIDING_SYSTEM));
        if (!is_placed[at] && (i >= width || !is_drawn)) {
            is_placed[at] = true;
            order[placed++] = at;
        }
    }
    return order;
}

/* Whether two columns with volatile values would change places. */
static bool order_matters(const Plan *values, const uint32_t *order)
{
    uint32_t last = 0;

    for (uint32_t i = 0; i < values->columns_count; i++) {
        bool is_volatile = false;
        for (uint32_t row = 0; row < values->values.rows_count && !is_volatile; row++)
            is_volatile = expr_is_volatile(values->values.rows[row].data[order[i]]);
        if (is_volatile && order[i] < last)
            return true;
        last = is_volatile ? order[i] : last;
    }
    return false;
}

/* Computes the values in that order, and projects them back to the table's. */
static Plan *reorder_values(Binder *b, const Insert *insert, Plan *values, const uint32_t *order)
{
    uint32_t count = values->columns_count;
    Plan *project = plan_new(b->scope, PLAN_PROJECT, count);
    Expr **exprs = scope_new_array(b->scope, Expr *, count);

    memcpy(project->columns, values->columns, count * sizeof *values->columns);
    for (uint32_t i = 0; i < count; i++) {
        PlanColumn *column = &values->columns[i];
        *column = project->columns[order[i]];
        column->id = bind_new_column(b, insert->level);
        exprs[order[i]] = expr_column(b->scope, column->id, column->type, column->name);
    }
    for (uint32_t row = 0; row < values->values.rows_count; row++) {
        Expr **from = values->values.rows[row].data;
        values->values.rows[row].data = scope_new_array(b->scope, Expr *, count);
        for (uint32_t i = 0; i < count; i++)
            values->values.rows[row].data[i] = from[order[i]];
    }
    project->project.exprs = (ExprList){.data = exprs, .count = count, .cap = count};
    project->children[0] = values;
    return project;
}

static bool is_number_out_of_range(Binder *b, Expr *value)
{
    return value->kind == EXPR_CAST && value->args[0]->kind == EXPR_CONST &&
           type_info(value->type.oid)->category == 'N' &&
           type_info(value->args[0]->type.oid)->category == 'N' &&
           sql_fold(b->scope, b->env, value) == value;
}

/* A constant that does not fit its column fails before the row draws from a sequence. */
static Plan *fail_before_defaults(Binder *b, const Insert *insert, Plan *values)
{
    uint32_t count = values->columns_count, at = 0;

    while (at < count && !is_number_out_of_range(b, values->values.rows[0].data[at]))
        at++;
    if (at == count)
        return values;
    uint32_t *order = scope_new_array(b->scope, uint32_t, count);

    order[0] = at;
    for (uint32_t i = 1; i < count; i++)
        order[i] = i <= at ? i - 1 : i;
    return reorder_values(b, insert, values, order);
}

static Status bind_values_rows(Binder *b, Insert *insert, const AstSelect *source, Plan **out)
{
    Status st = OK;
    uint32_t count = source->values.count;
    ExprList *rows = scope_new_array(b->scope, ExprList, count);
    RowEntries *entries = scope_new_array(b->scope, RowEntries, count);

    for (uint32_t i = 0; i < count; i++) {
        const AstValuesRow *row = (const AstValuesRow *)source->values.items[i];
        TRY(bind_row_entries(b, insert->level, &(AstRow){.args = row->values}, &entries[i]));
        if (entries[i].count != entries[0].count)
            BIND_FAIL(b, row->node.location, E_SYNTAX, "VALUES lists must all be the same length");
    }
    insert->level->is_single_row = count == 1;
    for (uint32_t i = 0; i < count; i++)
        TRY(bind_row(b, insert, (const AstValuesRow *)source->values.items[i], entries[i],
                     &rows[i]));
    *out = rows_plan(b, insert, rows, count);
    if (insert->level->sets.count)
        project_over_sets(b, insert->level, *out);
    else if (count == 1)
        *out = fail_before_defaults(b, insert, *out);
    if (count > 1) {
        const uint32_t *order = order_of_values(b, insert, entries[0].count);
        if (order_matters(*out, order))
            *out = reorder_values(b, insert, *out, order);
    }
done:
    return st;
}

/* DEFAULT VALUES. */
static Status bind_default_row(Binder *b, Insert *insert, Plan **out)
{
    Status st = OK;
    uint32_t count = insert->table->columns_count;
    ExprList *row = scope_new(b->scope, ExprList);

    *row = (ExprList){
        .data = scope_new_array(b->scope, Expr *, count + 1), .count = count, .cap = count};
    TRY(complete_row(b, insert, NULL, 0, row->data));
    *out = rows_plan(b, insert, row, 1);
done:
    return st;
}

// --- a query -----------------------------------------------------------------------------------

/* Literals of unknown type in the query's output are read as the columns' types. */
static Status retype_literals(Binder *b, Insert *insert, BoundQuery *query)
{
    SqlType *types = scope_new_array(b->scope, SqlType, query->columns_count + 1);

    for (uint32_t i = 0; i < query->columns_count; i++) {
        types[i] = query->columns[i].type;
        if (types[i].oid != OID_UNKNOWN)
            continue;
        types[i] = insert->table->columns[insert->targets[i]].type;
        if (part_target(insert, i))
            types[i] = bind_part_type(b, types[i], &part_target(insert, i)->indirection);
    }
    return bind_retype_query(b, insert->level, query, types, CAST_ASSIGNMENT);
}

/* The query's columns at their places in the row, defaults elsewhere. */
static Status project_row(Binder *b, Insert *insert, const BoundQuery *query, Plan **out)
{
    Status st = OK;
    uint32_t columns_count = insert->table->columns_count;
    Expr **values = scope_new_array(b->scope, Expr *, query->columns_count + 1);
    Expr **row = scope_new_array(b->scope, Expr *, columns_count + 1);
    for (uint32_t i = 0; i < query->columns_count; i++) {
        const BoundColumn *column = &query->columns[i];
        values[i] = expr_column(b->scope, column->id, column->type,
                                bind_qualified_name(b, STR(""), column->name));
        values[i]->location = column->location;
    }
    TRY(complete_row(b, insert, values, query->columns_count, row));
    Plan *plan = plan_new(b->scope, PLAN_PROJECT, columns_count);
    plan->children[0] = query->plan;
    for (uint32_t i = 0; i < columns_count; i++) {
        plan->columns[i] =
            (PlanColumn){insert->ids[i], row[i]->type, bind_c(b, insert->table->columns[i].name)};
        array_push(b->scope, &plan->project.exprs, row[i]);
    }
    *out = plan;
done:
    return st;
}

static Status bind_source_query(Binder *b, Insert *insert, Plan **out)
{
    Status st = OK;
    const AstNode *source = insert->ast->source;
    BoundQuery query;

    TRY(bind_query(b, insert->level, source, true, &query));
    int32_t extra = -1;
    if (query.columns_count > insert->targets_count)
        extra = query.columns[insert->targets_count].location;
    TRY(check_count(b, insert, query.columns_count, extra));
    TRY(retype_literals(b, insert, &query));
    TRY(project_row(b, insert, &query, out));
done:
    return st;
}

// --- long lists of literals --------------------------------------------------------------------

static bool read_literals(Binder *b, const Insert *insert, const AstLiteralRows *rows, Batch *out)
{
    SqlType *types = scope_new_array(b->scope, SqlType, rows->width);

    if (insert->view || rows->width > insert->targets_count)
        return false;
    for (uint32_t i = 0; i < rows->width; i++) {
        if (part_target(insert, i))
            return false;
        types[i] = insert->table->columns[insert->targets[i]].type;
    }
    return bind_literals(b, rows, types, out);
}

/* The rows as a source of their own; one that has to be bound value by value is parsed first. */
static Status bind_literal_source(Binder *b, Insert *insert, const AstLiteralRows *rows, Plan **out)
{
    Status st = OK;
    AstList statements;
    Batch batch;

    if (!read_literals(b, insert, rows, &batch)) {
        TRY(sql_parse(b->ctx, b->scope, b->env->text, &statements));
        const AstStatement *statement = (const AstStatement *)statements.items[0];
        const AstNode *source = ((const AstInsert *)statement->body)->source;
        return bind_values_rows(b, insert, (const AstSelect *)source, out);
    }
    TRY(check_count(b, insert, rows->width, rows->node.location));
    BoundQuery query = {.plan = plan_new(b->scope, PLAN_ROWS, rows->width),
                        .columns_count = rows->width,
                        .columns = scope_new_array(b->scope, BoundColumn, rows->width)};
    query.plan->batch = batch;
    for (uint32_t i = 0; i < rows->width; i++) {
        const Column *column = &insert->table->columns[insert->targets[i]];
        ColumnId id = bind_new_column(b, insert->level);
        query.columns[i] =
            (BoundColumn){.name = column->name, .id = id, .type = column->type, .location = -1};
        query.plan->columns[i] = (PlanColumn){id, column->type, bind_c(b, column->name)};
    }
    TRY(project_row(b, insert, &query, out));
done:
    return st;
}

// --- the statement -----------------------------------------------------------------------------

static Status bind_source(Binder *b, Insert *insert, Plan **out)
{
    const AstNode *source = insert->ast->source;

    if (source == NULL)
        return bind_default_row(b, insert, out);
    if (ast_is(source, AST_LITERAL_ROWS))
        return bind_literal_source(b, insert, (const AstLiteralRows *)source, out);
    if (is_plain_values(source))
        return bind_values_rows(b, insert, (const AstSelect *)source, out);
    return bind_source_query(b, insert, out);
}

static Str target_name(const AstTableRef *ref, const Table *table)
{
    return ref->alias ? ref->alias->name : table->object.name;
}

/* There is an old row only where ON CONFLICT updates it. */
static Status add_versions(Binder *b, const Insert *insert, Level *level, ModifyPlan *modify)
{
    Status st = OK;
    const Table *table = insert->table;
    uint32_t count = table->columns_count;
    RowVersions rows = {.targets = &insert->ast->returning,
                        .names = &insert->ast->row_names,
                        .table = table,
                        .view = insert->view};

    TRY(bind_name_row_versions(b, level, &rows));
    rows.before.ids = rows.after.ids = insert->ids;
    rows.before.exists = expr_bool(b->scope, false);
    if (rows.before.name.ptr && modify->conflict && modify->conflict->do_update) {
        ColumnId *ids = scope_new_array(b->scope, ColumnId, count + 1);
        modify->returned_count = count + 1;
        modify->returned = scope_new_array(b->scope, PlanColumn, count + 1);
        for (uint32_t i = 0; i <= count; i++) {
            ids[i] = bind_new_column(b, level);
            modify->returned[i] = (PlanColumn){
                ids[i], i < count ? table->columns[i].type : sql_type(OID_BOOL), "old"};
        }
        rows.before.ids = ids;
        rows.before.exists = expr_column(b->scope, ids[count], sql_type(OID_BOOL), "old");
    }
    TRY(bind_row_versions(b, level, &rows));
done:
    return st;
}

static Status bind_insert_plan(Binder *b, Insert *insert, Plan *child, BoundQuery *out)
{
    Status st = OK;
    const AstInsert *ast = insert->ast;
    const Table *table = insert->table;
    Plan *plan = plan_new(b->scope, PLAN_MODIFY, 0);
    Level *returning = scope_new(b->scope, Level);

    plan->children[0] = child;
    plan->modify.kind = MODIFY_INSERT;
    plan->modify.table = table;
    plan->modify.new_columns = insert->ids;
    if (ast->on_conflict &&
        (table->object.kind == OBJECT_VIEW ||
         (insert->view && catalog_partition_key(b->env->catalog, b->scope, table->object.oid))))
        TRY(bind_unsupported(b, ast->on_conflict->node.location,
                             "ON CONFLICT for a view with triggers or over partitions is"));
    if (ast->on_conflict) {
        Cte *around = b->ctes_around;

        b->ctes_around = insert->level->ctes;
        st = bind_conflict(b, ast, table, NULL, insert->view, &plan->modify.conflict);
        b->ctes_around = around;
        TRY(st);
    }
    TRY(bind_routing(b, &plan->modify, child));
    TRY(bind_row_checks(b, &plan->modify));
    bind_leave_generated_to_triggers(b, &plan->modify, child);
    if (insert->view)
        TRY(bind_view_checks(b, insert->view, &plan->modify));
    level_init(returning, NULL);
    returning->ctes = insert->level->ctes;
    RangeItem *row =
        bind_row_item(b, returning, table, target_name(ast->table, table), insert->ids);
    bind_insert_identity(b, returning, row, plan);
    if (insert->view)
        TRY(bind_view_rows(b, insert->view, returning, ast->table, NULL));
    if (ast->returning.count)
        TRY(add_versions(b, insert, returning, &plan->modify));
    TRY(bind_returning(b, returning, &ast->returning, plan, out));
    TRY(bind_change_policies(b, insert->view, NULL, &plan->modify));
done:
    return st;
}

/* The target's columns cannot be seen by its source; errors tell that they are there. */
static void hide_target(Binder *b, const Insert *insert)
{
    Str name = target_name(insert->ast->table, insert->table);
    RangeItem *item = bind_row_item(b, insert->level, insert->table, name, insert->ids);

    item->rel_visible = false;
    item->cols_visible = false;
}

/* Asks for INSERT on the columns that have got values, and returns them. */
static AstList need_columns(Binder *b, const Insert *insert)
{
    const Object *relation = insert->view ? &insert->view->view->object : &insert->table->object;
    AstList columns = bind_inserted_columns(b, relation, &insert->ast->columns, insert->given);

    bind_need_targets(b, relation, &columns, ACL_INSERT);
    return columns;
}

Status bind_insert(Binder *b, const AstInsert *ast, BoundQuery *out)
{
    Status st = OK;
    Insert insert = {.ast = ast, .level = scope_new(b->scope, Level)};
    Plan *child = NULL;
    bool is_void;

    level_init(insert.level, NULL);
    insert.level->ctes = b->ctes_around;
    if (ast->with)
        TRY(bind_with(b, insert.level, ast->with));
    TRY(bind_target_table(b, ast->table, "insert into", &ast->columns, &insert.table,
                          &insert.view));
    TRY(bind_columns(b, &insert));
    uint32_t count = insert.table->columns_count;
    insert.defaults = scope_new_array(b->scope, Expr *, count + 1);
    insert.ids = scope_new_array(b->scope, ColumnId, count + 1);
    for (uint32_t i = 0; i < count; i++)
        insert.ids[i] = bind_new_column(b, insert.level);
    hide_target(b, &insert);
    ColumnId *ids = insert.ids;
    insert.ids = bind_generated_ids(b, insert.level, insert.table, ids);
    TRY(bind_source(b, &insert, &child));
    insert.ids = ids;
    TRY(bind_generated_plan(b, insert.table, ids, &child));
    if (ast->on_conflict) {
        TRY(bind_refuse_rules(b, insert.table, RULE_ON_INSERT, "ON CONFLICT"));
        TRY(bind_refuse_rules(b, insert.table, RULE_ON_UPDATE, "ON CONFLICT"));
    }
    TRY(bind_rules(b, insert.table, RULE_ON_INSERT, ast->returning.count > 0, &child, &is_void));
    TRY(bind_insert_plan(b, &insert, child, out));
    if (is_void)
        out->plan->modify.triggers = NULL;
    AstList written = need_columns(b, &insert);
    bind_view_privileges(b, insert.view, &written);
    if (ast->with)
        out->plan = bind_with_wrap(b, insert.level, ast->with, out->plan);
done:
    return st;
}

Status bind_insert_row(Binder *b, Level *level, const Table *table, ViewTarget *view,
                       const AstInsert *ast, const AstValuesRow *values, Expr **row)
{
    Status st = OK;
    Insert insert = {.ast = ast, .table = table, .view = view, .level = level};
    RowEntries entries;
    ExprList list;

    insert.defaults = scope_new_array(b->scope, Expr *, table->columns_count + 1);
    TRY(bind_columns(b, &insert));
    if (values == NULL)
        return complete_row(b, &insert, NULL, 0, row);
    TRY(bind_row_entries(b, level, &(AstRow){.args = values->values}, &entries));
    TRY(bind_row(b, &insert, values, entries, &list));
    memcpy(row, list.data, list.count * sizeof *row);
    need_columns(b, &insert);
done:
    return st;
}
