// SPDX-License-Identifier: Apache-2.0
//
// UPDATE and DELETE: the target's rows with their keys, joined with FROM or USING and filtered; an
// UPDATE's rows are projected to new row, old row, key and what RETURNING needs of the others.
#include "sql/bind/derived/derived.h"
#include "sql/bind/partition/partition.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/rule/rules.h"
#include "sql/bind/security/policies.h"
#include "sql/bind/view_target.h"
#include "sql/plan/recheck.h"

/* A table, maybe behind a view. */
typedef struct ChangedTable {
    const Table *table;
    ViewTarget *view;
} ChangedTable;

/* The target is not seen by LATERAL items of FROM. */
static Status bind_sources(Binder *b, Level *level, const AstTableRef *ref,
                           const ChangedTable *target, const AstList *from, Plan **out)
{
    Status st = OK;
    const Table *table = target->table;
    Str name = ref->alias ? ref->alias->name : table->object.name;

    const AstTableRef *base = ref;

    level->want_keys = true;
    for (const ViewTarget *at = target->view; at; at = at->inner) {
        level->want_stamps |= bind_view_may_use_xmin(at->view);
        base = at->from;
    }
    level->filtered = (AstList){scope_new_array(b->scope, AstNode *, from->count + 1),
                                target->view ? 0 : from->count + 1};
    level->filtered.items[0] = (AstNode *)ref;
    for (uint32_t i = 0; i < from->count; i++)
        level->filtered.items[i + 1] = from->items[i];
    if (table->object.kind == OBJECT_VIEW)
        TRY(bind_instead_rows(b, level, ref, table, out));
    else
        TRY(bind_partitions(b, level, bind_scan_table(b, level, table, name), base));
    RangeItem *item = array_last(&level->items);
    level->want_keys = level->want_stamps = false;
    *out = item->scan;
    if (target->view)
        TRY(bind_view_rows(b, target->view, level, ref, out));
    else
        TRY(bind_apply_alias(b, item, ref->alias, ref->node.location));
    item = array_last(&level->items);
    item->lateral_ok = false;
    st = bind_from_list(b, level, from, out);
    item->lateral_ok = true;
done:
    return st;
}

// --- columns that RETURNING needs --------------------------------------------------------------

typedef struct Extras {
    Binder *b;
    const Plan *child;
    uint32_t skip;   /* the target's own columns come first */
    uint32_t key_at; /* then its stamp, if the scan gives it, and its key */
    ColumnList ids;
} Extras;

static void add_extra(Extras *extras, ColumnId id)
{
    bool given = false;

    for (uint32_t i = extras->skip; i < extras->child->columns_count; i++)
        given |= i != extras->key_at && extras->child->columns[i].id == id;
    for (uint32_t i = 0; i < extras->ids.count; i++)
        given &= extras->ids.data[i] != id;
    if (given)
        array_push(extras->b->scope, &extras->ids, id);
}

static bool find_extra(void *arg, Expr *expr)
{
    if (expr->kind == EXPR_COLUMN)
        add_extra(arg, expr->column.id);
    for (uint32_t i = 0; expr->kind == EXPR_SUBQUERY && i < expr->subquery.outer_count; i++)
        add_extra(arg, expr->subquery.outer[i]);
    return true;
}

static Extras find_extras(Binder *b, const Level *level, const Plan *child,
                          const ModifyPlan *modify)
{
    uint32_t count = modify->table->columns_count;
    Extras extras = {.b = b,
                     .child = child,
                     .skip = count,
                     .key_at = count + (level->items.data[0]->stamp != 0)};

    for (uint32_t i = 0; i < modify->returning.count; i++)
        expr_walk(modify->returning.data[i], find_extra, &extras);
    return extras;
}

static const PlanColumn *child_column(const Plan *child, ColumnId id)
{
    for (uint32_t i = 0; i < child->columns_count; i++) {
        if (child->columns[i].id == id)
            return &child->columns[i];
    }
    ASSERT(!"a column of RETURNING is not the child's");
    return NULL;
}

static void push_column(Binder *b, Plan *project, uint32_t *at, const PlanColumn *column)
{
    Expr *expr = expr_column(b->scope, column->id, column->type, column->name);

    project->columns[(*at)++] = *column;
    array_push(b->scope, &project->project.exprs, expr);
}

/* [new row] old row, key, extras. */
static Plan *row_project(Binder *b, const Table *table, Expr *const *new_row, const ColumnId *ids,
                         const Extras *extras)
{
    uint32_t count = table->columns_count, at = 0;
    uint32_t all = (new_row ? 2 * count : count) + 1 + extras->ids.count;
    Plan *project = plan_new(b->scope, PLAN_PROJECT, all);

    project->children[0] = (Plan *)extras->child;
    for (uint32_t i = 0; i < count && new_row; i++) {
        project->columns[at++] =
            (PlanColumn){ids[i], new_row[i]->type, bind_c(b, table->columns[i].name)};
        array_push(b->scope, &project->project.exprs, new_row[i]);
    }
    for (uint32_t i = 0; i < count; i++)
        push_column(b, project, &at, &extras->child->columns[i]);
    push_column(b, project, &at, &extras->child->columns[extras->key_at]);
    for (uint32_t i = 0; i < extras->ids.count; i++)
        push_column(b, project, &at, child_column(extras->child, extras->ids.data[i]));
    return project;
}

// --- UPDATE ------------------------------------------------------------------------------------

/* An item under another one's names. */
static RangeItem renamed(const RangeItem *item, const RangeItem *names)
{
    RangeItem out = *item;

    out.name = names->name;
    for (uint32_t i = 0; i < out.columns_count; i++)
        out.columns[i].name = names->columns[i].name;
    return out;
}

/* RETURNING sees the new row under the target's name, and the other items as they are. */
static Status returning_level(Binder *b, Level *level, const ChangedTable *target,
                              const ColumnId *ids, Level **out)
{
    Status st = OK;
    const Table *table = target->table;
    Level *returning = scope_new(b->scope, Level);

    level_init(returning, NULL);
    returning->ctes = level->ctes;
    RangeItem *row = bind_row_item(b, returning, table, level->items.data[0]->name, ids);

    row->key = level->items.data[0]->key; /* the executor replaces it with the new key */
    TRY(bind_update_identity(b, row, level->items.data[0]));

    for (uint32_t i = 0; i < table->columns_count; i++)
        returning->items.data[0]->columns[i].name = level->items.data[0]->columns[i].name;
    if (target->view) {
        AstTableRef seen = {.node.location = -1};
        TRY(bind_view_rows(b, target->view, returning, &seen, NULL));
        *returning->items.data[1] =
            renamed(returning->items.data[1], level->items.data[1]); /* by the alias */
    }
    for (uint32_t i = returning->items.count; i < level->items.count; i++)
        array_push(b->scope, &returning->items, level->items.data[i]);
    *out = returning;
done:
    return st;
}

/* OLD is the scanned row. NEW has these columns; without them it is NULL. */
static Status add_versions(Binder *b, Level *level, const ChangedTable *target, RowVersions rows,
                           const Plan *scan, const ColumnId *ids)
{
    Status st = OK;
    ColumnId *scanned = scope_new_array(b->scope, ColumnId, target->table->columns_count + 1);

    for (uint32_t i = 0; i < target->table->columns_count; i++)
        scanned[i] = scan->columns[i].id;
    rows.table = target->table;
    rows.view = target->view;
    rows.tableoid = level->items.data[0]->tableoid;
    TRY(bind_name_row_versions(b, level, &rows));
    rows.before.ids = scanned;
    rows.after.ids = ids ? ids : scanned;
    rows.after.exists = ids ? NULL : expr_bool(b->scope, false);
    TRY(bind_row_versions(b, level, &rows));
done:
    return st;
}

static Status bind_update_plan(Binder *b, const AstUpdate *ast, Level *level,
                               const ChangedTable *target, Plan *child, BoundQuery *out)
{
    Status st = OK;
    const Table *table = target->table;
    uint32_t count = table->columns_count;
    SetList set = {.level = level, .table = table, .view = target->view, .from = &child};
    Level *returning;
    Plan *plan = plan_new(b->scope, PLAN_MODIFY, 0);
    ColumnId *ids = scope_new_array(b->scope, ColumnId, count + 1);

    set.new_row = scope_new_array(b->scope, Expr *, count + 1);
    set.updated = scope_new_array(b->scope, bool, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        set.new_row[i] = bind_range_ref(b, &level->items.data[0]->columns[i], -1);
        ids[i] = bind_new_column(b, level);
    }
    plan->modify.kind = MODIFY_UPDATE;
    plan->modify.table = table;
    plan->modify.new_columns = ids;
    plan->modify.updated = set.updated;
    TRY(returning_level(b, level, target, ids, &returning));
    if (ast->returning.count)
        TRY(add_versions(b, returning, target,
                         (RowVersions){.targets = &ast->returning, .names = &ast->row_names}, child,
                         ids));
    TRY(bind_returning(b, returning, &ast->returning, plan, out));
    TRY(bind_set_list(b, &set, &ast->set));
    plan->modify.assigned =
        memcpy(scope_new_array(b->scope, bool, count + 1), set.updated, count * sizeof(bool));
    plan->modify.assignment_lock = table_assignment_lock(table, set.updated);
    TRY(bind_row_checks(b, &plan->modify));
    if (target->view)
        TRY(bind_view_checks(b, target->view, &plan->modify));
    TRY(bind_change_policies(b, target->view, level->items.data[0], &plan->modify));
    Extras extras = find_extras(b, level, child, &plan->modify);
    const ColumnId *inner = bind_generated_ids(b, level, table, ids);
    plan->children[0] = row_project(b, table, set.new_row, inner, &extras);
    bind_update_generated(&plan->modify);
    TRY(bind_generated_plan(b, table, ids, &plan->children[0]));
    bind_leave_generated_to_triggers(b, &plan->modify, plan->children[0]);
done:
    return st;
}

Status bind_update(Binder *b, const AstUpdate *ast, BoundQuery *out)
{
    Status st = OK;
    ChangedTable target;
    Level *level = scope_new(b->scope, Level);
    Plan *child = NULL;
    Expr *where = NULL;
    bool is_void;

    level_init(level, NULL);
    level->ctes = b->ctes_around;
    if (ast->with)
        TRY(bind_with(b, level, ast->with));
    TRY(bind_system_condition(b, ast->table, ast->where));
    level->where = ast->where;
    TRY(bind_target_table(b, ast->table, "update", &ast->set, &target.table, &target.view));
    TRY(bind_sources(b, level, ast->table, &target, &ast->from, &child));
    if (ast->where) {
        TRY(bind_condition(b, level, CLAUSE_WHERE, ast->where, "WHERE", &where));
        child = bind_filter(b, child, where);
    }
    TRY(bind_rules(b, target.table, RULE_ON_UPDATE, ast->returning.count > 0, &child, &is_void));
    TRY(bind_update_plan(b, ast, level, &target, child, out));
    ASSERT(out->plan->kind == PLAN_MODIFY);
    if (is_void)
        out->plan->modify.triggers = NULL;
    out->plan->modify.cursor_key = bind_cursor_check(b, ast->where, where);
    bind_view_privileges(b, target.view, &ast->set);
    if (ast->with)
        out->plan = bind_with_wrap(b, level, ast->with, out->plan);
done:
    return st;
}

// --- DELETE ------------------------------------------------------------------------------------

Status bind_delete(Binder *b, const AstDelete *ast, BoundQuery *out)
{
    Status st = OK;
    ChangedTable target;
    Level *level = scope_new(b->scope, Level);
    Plan *child = NULL, *plan = plan_new(b->scope, PLAN_MODIFY, 0);
    Expr *where = NULL;
    bool is_void;

    level_init(level, NULL);
    level->ctes = b->ctes_around;
    if (ast->with)
        TRY(bind_with(b, level, ast->with));
    TRY(bind_system_condition(b, ast->table, ast->where));
    level->where = ast->where;
    TRY(bind_target_table(b, ast->table, "delete from", NULL, &target.table, &target.view));
    const Table *table = target.table;
    TRY(bind_sources(b, level, ast->table, &target, &ast->from, &child));
    if (ast->where)
        TRY(bind_condition(b, level, CLAUSE_WHERE, ast->where, "WHERE", &where));
    child = bind_filter(b, child, where);
    TRY(bind_rules(b, table, RULE_ON_DELETE, ast->returning.count > 0, &child, &is_void));
    plan->modify.kind = MODIFY_DELETE;
    plan->modify.cursor_key = bind_cursor_check(b, ast->where, where);
    plan->modify.table = table;
    plan->modify.new_columns = scope_new_array(b->scope, ColumnId, table->columns_count + 1);
    for (uint32_t i = 0; i < table->columns_count; i++)
        plan->modify.new_columns[i] = level->items.data[0]->columns[i].expr->column.id;
    if (ast->returning.count)
        TRY(add_versions(b, level, &target,
                         (RowVersions){.targets = &ast->returning, .names = &ast->row_names}, child,
                         NULL));
    TRY(bind_returning(b, level, &ast->returning, plan, out));
    TRY(bind_row_checks(b, &plan->modify));
    TRY(bind_change_policies(b, target.view, level->items.data[0], &plan->modify));
    if (is_void)
        plan->modify.triggers = NULL;
    bind_view_privileges(b, target.view, NULL);
    Extras extras = find_extras(b, level, child, &plan->modify);
    bool is_in_order = ast->from.count == 0 && extras.key_at == table->columns_count;
    plan->children[0] = is_in_order ? child : row_project(b, table, NULL, NULL, &extras);
    if (ast->with)
        out->plan = bind_with_wrap(b, level, ast->with, out->plan);
done:
    return st;
}
