// SPDX-License-Identifier: Apache-2.0
//
// MERGE: the source's rows, each with the target's row that it matches, if any. A projection finds
// the number of the first WHEN clause that applies; the next one computes the new row of each
// clause, where it is the one. What is then left to do is writing. WHEN NOT MATCHED BY SOURCE adds
// the target's rows without a match. One thread.
#include "catalog/acl.h"
#include "catalog/property/property.h"
#include "catalog/security/policy.h"
#include "sql/bind/access.h"
#include "sql/bind/derived/derived.h"
#include "sql/bind/expr/expr_int.h"
#include "sql/bind/partition/partition.h"
#include "sql/bind/query_int.h"
#include "sql/bind/rule/rules.h"
#include "sql/bind/security/policies.h"
#include "sql/bind/view_target.h"
#include "sql/plan/recheck.h"

typedef struct Merge {
    const AstMerge *ast;
    const Table *table;
    Level *level;
    RangeItem *target;        /* the table */
    RangeItem *named;         /* the same, or the view over it that the statement names */
    Plan *rows;               /* the target's, as far as the view shows them */
    ViewTarget *view;         /* NULL: none */
    ViewTarget **views;       /* the same by clause, with its verb */
    uint32_t first_source;    /* among the level's items */
    PlanColumn key;           /* the target row's; NULL: there is none */
    PlanColumn action;        /* int4 */
    PlanColumn source;        /* with BY SOURCE: NULL if there is no source row */
    ARRAY(RangeItem) sources; /* the source's items, as they are when visible */
    ExprList exprs;           /* of the last projection, its columns beside them */
    ARRAY(PlanColumn) columns;
} Merge;

static const AstMergeWhen *when_at(const Merge *m, uint32_t at)
{
    return (const AstMergeWhen *)m->ast->when.items[at];
}

static Expr *column_of(Binder *b, const PlanColumn *column)
{
    return expr_column(b->scope, column->id, column->type, column->name);
}

// --- the target --------------------------------------------------------------------------------

/* Asks for the privileges of each clause. */
static Status bind_target(Binder *b, Merge *m)
{
    static const char *const verbs[] = {[AST_MERGE_INSERT] = "insert into",
                                        [AST_MERGE_UPDATE] = "update",
                                        [AST_MERGE_DELETE] = "delete from"};
    Status st = OK;
    const AstTableRef *ref = m->ast->table;
    const Object *object;
    const SystemView *system;

    m->views = scope_new_array(b->scope, ViewTarget *, m->ast->when.count + 1);
    TRY(bind_find_relation(b, &ref->name, ref->node.location, &object, &system));
    if (system == NULL && object->kind != OBJECT_TABLE && object->kind != OBJECT_VIEW) {
        st = error_raise(b->ctx, E_FEATURE_NOT_SUPPORTED,
                         "cannot execute MERGE on relation \"%.*s\"", STR_ARGS(object->name));
        error_detail(b->ctx, "This operation is not supported for %s.",
                     object->kind == OBJECT_SEQUENCE ? "sequences" : "indexes");
        goto done;
    }
    m->table = (const Table *)object;
    bool modifies = false;
    for (uint32_t i = 0; i < m->ast->when.count || system; i++) {
        AstMergeAction action = system ? AST_MERGE_UPDATE : when_at(m, i)->action;
        modifies = modifies || action != AST_MERGE_NOTHING;
        if (modifies && !system && object->kind == OBJECT_TABLE &&
            ((const Table *)object)->definition)
            return bind_unsupported(b, -1, "MERGE into a materialized view is");
        if (action != AST_MERGE_NOTHING)
            TRY(bind_target_table(b, ref, verbs[action], system ? NULL : &when_at(m, i)->targets,
                                  &m->table, &m->views[i]));
        m->view = m->views[i] ? m->views[i] : m->view;
        if (action != AST_MERGE_NOTHING && object->kind == OBJECT_VIEW && !m->views[i])
            return bind_unsupported(b, -1, "MERGE into a view with INSTEAD OF triggers is");
    }
    TRY(bind_refuse_rules(b, m->table, 0, "MERGE"));
    if (!modifies)
        bind_need_any_column(b, object->oid, ACL_SELECT);
    if (object->kind == OBJECT_VIEW && (!modifies || m->table->object.kind != OBJECT_TABLE ||
                                        property_is_true(&m->table->object, PROPERTY_ROW_SECURITY)))
        return bind_unsupported(b, -1, "this MERGE into a view is");
done:
    return st;
}

static bool has_clause(const Merge *m, AstMergeMatch match)
{
    for (uint32_t i = 0; i < m->ast->when.count; i++) {
        if (when_at(m, i)->match == match)
            return true;
    }
    return false;
}

/* The child's columns and one more. */
static Plan *with_column(Binder *b, Plan *child, const PlanColumn *column, Expr *value)
{
    uint32_t count = child->columns_count;
    Plan *project = plan_new(b->scope, PLAN_PROJECT, count + 1);

    project->children[0] = child;
    for (uint32_t i = 0; i < count; i++) {
        project->columns[i] = child->columns[i];
        array_push(b->scope, &project->project.exprs, column_of(b, &child->columns[i]));
    }
    project->columns[count] = *column;
    array_push(b->scope, &project->project.exprs, value);
    return project;
}

static Plan *join_sources(Binder *b, Merge *m, Plan *source)
{
    bool keeps_source = has_clause(m, AST_MERGE_SOURCE_ONLY);

    for (uint32_t i = m->first_source; i < m->level->items.count; i++)
        array_push(b->scope, &m->sources, *m->level->items.data[i]);
    if (!has_clause(m, AST_MERGE_TARGET_ONLY))
        return bind_join_plan(b, m->level, keeps_source ? JOIN_LEFT : JOIN_INNER, source, m->rows);
    m->source = (PlanColumn){bind_new_column(b, m->level), sql_type(OID_BOOL), "source"};
    source = with_column(b, source, &m->source, expr_bool(b->scope, true));
    for (uint32_t i = m->first_source; i < m->level->items.count; i++)
        m->level->items.data[i]->exists = column_of(b, &m->source);
    return bind_join_plan(b, m->level, keeps_source ? JOIN_FULL : JOIN_RIGHT, source, m->rows);
}

/* source [LEFT | RIGHT | FULL] JOIN target ON condition */
static Status bind_sources(Binder *b, Merge *m, Plan **out)
{
    Status st = OK;
    const AstTableRef *ref = m->ast->table;
    Level *level = m->level;
    Expr *condition;
    Plan *source;

    level->want_keys = true;
    m->target = bind_scan_table(b, level, m->table, ref->alias ? ref->alias->name : ref->name.name);
    level->want_keys = false;
    const AstTableRef *base = ref;
    for (const ViewTarget *at = m->view; at; at = at->inner)
        base = at->from;
    TRY(bind_partitions(b, level, m->target, base));
    m->rows = m->target->scan;
    TRY(m->view ? bind_view_rows(b, m->view, level, ref, &m->rows)
                : bind_apply_alias(b, m->target, ref->alias, ref->node.location));
    m->named = array_last(&level->items);
    m->first_source = level->items.count;
    m->named->lateral_ok = false;
    level->in_from = true;
    TRY(bind_from_item(b, level, m->ast->source, &source));
    level->in_from = false;
    for (uint32_t i = m->first_source; i < level->items.count; i++) {
        if (!level->items.data[i]->rel_visible ||
            !str_equal(level->items.data[i]->name, m->named->name))
            continue;
        st = error_raise(b->ctx, E_DUPLICATE_ALIAS, "name \"%.*s\" specified more than once",
                         STR_ARGS(m->named->name));
        error_detail(b->ctx, "The name is used both as MERGE target table and data source.");
        goto done;
    }
    m->named->lateral_ok = true;
    m->key = m->target->scan->columns[m->table->columns_count + (m->target->stamp != 0)];
    *out = join_sources(b, m, source);
    TRY(bind_condition(b, level, CLAUSE_JOIN_ON, m->ast->condition, "JOIN/ON", &condition));
    expr_conjuncts(b->scope, condition, &(*out)->join.conditions);
done:
    return st;
}

// --- which clause ------------------------------------------------------------------------------

/* A clause cannot see the side that has no row. */
static void show_sides(Merge *m, AstMergeMatch match)
{
    m->named->rel_visible = m->named->cols_visible = match != AST_MERGE_SOURCE_ONLY;
    for (uint32_t i = 0; i < m->sources.count; i++) {
        RangeItem *item = m->level->items.data[m->first_source + i];
        item->rel_visible = m->sources.data[i].rel_visible && match != AST_MERGE_TARGET_ONLY;
        item->cols_visible = m->sources.data[i].cols_visible && match != AST_MERGE_TARGET_ONLY;
    }
}

static Status check_reachable(Binder *b, const Merge *m)
{
    bool ends[AST_MERGE_MATCHES] = {0};

    for (uint32_t i = 0; i < m->ast->when.count; i++) {
        const AstMergeWhen *when = when_at(m, i);
        if (ends[when->match])
            return error_raise(b->ctx, E_SYNTAX,
                               "unreachable WHEN clause specified after unconditional WHEN clause");
        ends[when->match] = when->condition == NULL;
    }
    return OK;
}

static Expr *null_test(Binder *b, const PlanColumn *column, bool negated)
{
    Expr *test = expr_new(b->scope, EXPR_IS_NULL, sql_type(OID_BOOL), 1);

    test->args[0] = column_of(b, column);
    test->test.negated = negated;
    return test;
}

static Status bind_test(Binder *b, Merge *m, const AstMergeWhen *when, Expr **out)
{
    Status st = OK;
    Expr *condition;
    Expr *matched = null_test(b, &m->key, when->match != AST_MERGE_SOURCE_ONLY);

    if (m->source.id && when->match != AST_MERGE_SOURCE_ONLY)
        matched = bind_bool_expr(b, EXPR_AND, matched,
                                 null_test(b, &m->source, when->match == AST_MERGE_MATCHED), -1);
    *out = matched;
    if (when->condition == NULL)
        return OK;
    TRY(bind_condition(b, m->level, CLAUSE_WHERE, when->condition, "WHEN", &condition));
    *out = bind_bool_expr(b, EXPR_AND, matched, condition, condition->location);
done:
    return st;
}

/* CASE WHEN the first clause applies THEN 0 …; DO NOTHING is NULL, and such rows are left out. */
static Status bind_action(Binder *b, Merge *m, Plan **plan)
{
    Status st = OK;
    uint32_t count = m->ast->when.count;
    Expr *choice = expr_new(b->scope, EXPR_CASE, sql_type(OID_INT4), 2 * count + 1);

    TRY(check_reachable(b, m));
    for (uint32_t i = 0; i < count; i++) {
        const AstMergeWhen *when = when_at(m, i);
        show_sides(m, when->match);
        TRY(bind_test(b, m, when, &choice->args[2 * i]));
        choice->args[2 * i + 1] = when->action == AST_MERGE_NOTHING
                                      ? expr_null(b->scope, sql_type(OID_INT4))
                                      : bind_int4(b, (int32_t)i);
    }
    choice->args[2 * count] = expr_null(b->scope, sql_type(OID_INT4));
    m->action = (PlanColumn){bind_new_column(b, m->level), choice->type, "action"};
    *plan =
        bind_filter(b, with_column(b, *plan, &m->action, choice), null_test(b, &m->action, true));
done:
    return st;
}

// --- what it writes ----------------------------------------------------------------------------

static void add_column(Binder *b, Merge *m, const PlanColumn *column, Expr *expr)
{
    array_push(b->scope, &m->columns, *column);
    array_push(b->scope, &m->exprs, expr);
}

/* The new row's columns, computed where the clause is the one. */
static Status add_new_row(Binder *b, Merge *m, int32_t number, Expr *const *row, ColumnId *ids)
{
    Status st = OK;

    for (uint32_t i = 0; i < m->table->columns_count; i++) {
        Expr *value = m->table->columns[i].generated == GENERATED_STORED
                          ? expr_null(b->scope, m->table->columns[i].type)
                          : row[i];
        Expr *choice = expr_new(b->scope, EXPR_CASE, value->type, 3);
        TRY(bind_apply_op(b, STR("="), column_of(b, &m->action), bind_int4(b, number), -1,
                          &choice->args[0]));
        choice->args[1] = value;
        choice->args[2] = expr_null(b->scope, value->type);
        PlanColumn column = {bind_new_column(b, m->level), value->type,
                             bind_c(b, m->table->columns[i].name)};
        ids[i] = column.id;
        add_column(b, m, &column, choice);
    }
done:
    return st;
}

static Status bind_update_row(Binder *b, Merge *m, const AstMergeWhen *when, bool *updated,
                              Expr **row)
{
    Status st = OK;
    SetList set = {
        .level = m->level, .table = m->table, .view = m->view, .new_row = row, .updated = updated};

    for (uint32_t i = 0; i < m->table->columns_count; i++)
        row[i] = bind_range_ref(b, &m->target->columns[i], -1);
    TRY(bind_set_list(b, &set, &when->targets));
done:
    return st;
}

static Status bind_when(Binder *b, Merge *m, uint32_t at, MergeAction *out)
{
    Status st = OK;
    const AstMergeWhen *when = when_at(m, at);
    uint32_t count = m->table->columns_count;
    ModifyPlan *modify = scope_new(b->scope, ModifyPlan);
    Expr **row = scope_new_array(b->scope, Expr *, count + 1);

    *out = (MergeAction){.modify = modify, .first = 1};
    modify->table = m->table;
    modify->new_columns = scope_new_array(b->scope, ColumnId, count + 1);
    show_sides(m, when->match);
    if (when->action == AST_MERGE_DELETE) {
        modify->kind = MODIFY_DELETE;
        for (uint32_t i = 0; i < count; i++)
            modify->new_columns[i] = m->columns.data[1 + i].id;
    } else {
        out->first = m->columns.count;
        modify->kind = when->action == AST_MERGE_INSERT ? MODIFY_INSERT : MODIFY_UPDATE;
        if (modify->kind == MODIFY_UPDATE) {
            modify->updated = scope_new_array(b->scope, bool, count + 1);
            TRY(bind_update_row(b, m, when, modify->updated, row));
            modify->assigned = memcpy(scope_new_array(b->scope, bool, count + 1), modify->updated,
                                      count * sizeof(bool));
            modify->assignment_lock = table_assignment_lock(m->table, modify->updated);
        } else {
            AstInsert insert = {.columns = when->targets, .overriding = when->overriding};
            TRY(bind_insert_row(b, m->level, m->table, m->views[at], &insert, when->values, row));
        }
        TRY(add_new_row(b, m, (int32_t)at, row, modify->new_columns));
    }
done:
    return st;
}

/* Computes the generated columns of one clause's new row, in a projection over the finished rows.
 */
static Status add_generated(Binder *b, Merge *m, uint32_t at, const MergeAction *action,
                            Plan *project)
{
    Status st = OK;
    const Table *table = m->table;
    Expr **row = project->project.exprs.data + action->first;

    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].generated != GENERATED_STORED)
            continue;
        Expr *choice = expr_new(b->scope, EXPR_CASE, row[i]->type, 3);

        TRY(bind_apply_op(b, STR("="), column_of(b, &m->action), bind_int4(b, (int32_t)at), -1,
                          &choice->args[0]));
        TRY(bind_generated_value(b, table, i, row, &choice->args[1]));
        choice->args[2] = expr_null(b->scope, choice->type);
        row[i] = choice;
        /* The row checks know the column by its id, which moves up here. */
        project->children[0]->columns[action->first + i].id = bind_new_column(b, m->level);
    }
done:
    return st;
}

static Status bind_generated_rows(Binder *b, Merge *m, const ModifyPlan *merge, Plan **plan)
{
    Status st = OK;
    Plan *project = plan_new(b->scope, PLAN_PROJECT, m->columns.count);
    bool has_generated = false;

    for (uint32_t i = 0; i < m->table->columns_count; i++)
        has_generated |= m->table->columns[i].generated == GENERATED_STORED;
    if (!has_generated)
        return OK;
    project->children[0] = *plan;
    for (uint32_t i = 0; i < m->columns.count; i++) {
        project->columns[i] = m->columns.data[i];
        array_push(b->scope, &project->project.exprs, column_of(b, &m->columns.data[i]));
    }
    for (uint32_t i = 0; i < merge->actions_count; i++) {
        const MergeAction *action = &merge->actions[i];

        /* BEFORE triggers may change the row, so its writer computes them afterwards. */
        if (action->modify && action->modify->kind != MODIFY_DELETE &&
            !modify_has_before_row(action->modify))
            TRY(add_generated(b, m, i, action, project));
    }
    *plan = project;
done:
    return st;
}

/* UPDATE OF triggers fire for the columns that any clause of the statement sets. */
static void unite_updated_columns(const Merge *m, const ModifyPlan *merge)
{
    for (uint32_t column = 0; column < m->table->columns_count; column++) {
        bool is_set = false;

        for (uint32_t i = 0; i < merge->actions_count; i++) {
            if (when_at(m, i)->action == AST_MERGE_UPDATE)
                is_set |= merge->actions[i].modify->updated[column];
        }
        for (uint32_t i = 0; i < merge->actions_count; i++) {
            if (when_at(m, i)->action == AST_MERGE_UPDATE)
                merge->actions[i].modify->updated[column] = is_set;
        }
    }
}

// --- RETURNING ---------------------------------------------------------------------------------

/* CASE action WHEN 0 THEN 'UPDATE' …, or whether the action leaves a row. */
static Status describe_action(Binder *b, const Merge *m, Oid type, Expr **out)
{
    static const char *const words[] = {[AST_MERGE_NOTHING] = "",
                                        [AST_MERGE_INSERT] = "INSERT",
                                        [AST_MERGE_UPDATE] = "UPDATE",
                                        [AST_MERGE_DELETE] = "DELETE"};
    Status st = OK;
    uint32_t count = m->ast->when.count;

    *out = expr_new(b->scope, EXPR_CASE, sql_type(type), 2 * count + 1);
    for (uint32_t i = 0; i < count; i++) {
        AstMergeAction action = when_at(m, i)->action;
        Datum word = datum_string(OID_TEXT, str_from(words[action]));
        TRY(bind_apply_op(b, STR("="), column_of(b, &m->action), bind_int4(b, (int32_t)i), -1,
                          &(*out)->args[2 * i]));
        (*out)->args[2 * i + 1] = type == OID_BOOL ? expr_bool(b->scope, action != AST_MERGE_DELETE)
                                                   : expr_const(b->scope, &word);
    }
    (*out)->args[2 * count] = expr_null(b->scope, sql_type(type));
done:
    return st;
}

/* RETURNING sees the source, then the target's row as it was written or deleted. */
static Status returning_level(Binder *b, Merge *m, ModifyPlan *modify, Level *level)
{
    Status st = OK;
    uint32_t count = m->table->columns_count;
    ColumnId *written = scope_new_array(b->scope, ColumnId, count + 1),
             *old = scope_new_array(b->scope, ColumnId, count + 1);
    RowVersions rows = {.targets = &m->ast->returning,
                        .names = &m->ast->row_names,
                        .table = m->table,
                        .view = m->view};

    show_sides(m, AST_MERGE_MATCHED);
    level_init(level, NULL);
    level->ctes = m->level->ctes;
    for (uint32_t i = m->first_source; i < m->level->items.count; i++)
        array_push(b->scope, &level->items, m->level->items.data[i]);
    modify->returned_count = count;
    modify->returned = scope_new_array(b->scope, PlanColumn, count + 1);
    for (uint32_t i = 0; i < count; i++) {
        old[i] = m->target->scan->columns[i].id;
        written[i] = bind_new_column(b, level);
        modify->returned[i] = (PlanColumn){written[i], m->table->columns[i].type,
                                           bind_c(b, m->table->columns[i].name)};
    }
    RangeItem *row = bind_row_item(b, level, m->table, m->named->name, written);

    if (catalog_partition_key(b->env->catalog, b->scope, m->table->object.oid)) {
        TRY(bind_update_identity(b, row, m->target));
    } else if (m->target->tableoid &&
               inheritance_has_children(b->env->catalog, b->scope, m->table->object.oid)) {
        Datum own = {.type = sql_type(OID_OID), .int64 = m->table->object.oid};
        Target choices[] = {{.expr = m->target->tableoid}, {.expr = expr_const(b->scope, &own)}};
        TRY(bind_over_values(b, "coalesce(c0, c1)", &(TargetList){choices, 2, 2}, &row->tableoid));
    }
    rows.tableoid = row->tableoid;
    if (m->view) {
        row->rel_visible = row->cols_visible = false;
        TRY(bind_view_columns(b, m->view, level, row, m->named->name, &(ViewConditions){0}, &row));
    }
    TRY(bind_name_row_versions(b, level, &rows));
    rows.before.ids = old;
    rows.before.exists = null_test(b, &m->key, true);
    rows.after.ids = written;
    TRY(describe_action(b, m, OID_BOOL, &rows.after.exists));
    TRY(bind_row_versions(b, level, &rows));
done:
    return st;
}

typedef struct Needs {
    Binder *b;
    Merge *m;
    const Plan *child;
} Needs;

static void pass_column(const Needs *needs, ColumnId id)
{
    for (uint32_t i = 0; i < needs->m->columns.count; i++) {
        if (needs->m->columns.data[i].id == id)
            return;
    }
    for (uint32_t i = 0; i < needs->child->columns_count; i++) {
        const PlanColumn *column = &needs->child->columns[i];
        if (column->id == id)
            add_column(needs->b, needs->m, column, column_of(needs->b, column));
    }
}

static bool pass_columns(void *needs, Expr *expr)
{
    if (expr->kind == EXPR_COLUMN)
        pass_column(needs, expr->column.id);
    for (uint32_t i = 0; expr->kind == EXPR_SUBQUERY && i < expr->subquery.outer_count; i++)
        pass_column(needs, expr->subquery.outer[i]);
    return true;
}

/* Adds the columns of the source that the list needs. */
static Status bind_merge_returning(Binder *b, Merge *m, const Plan *child, Plan *plan,
                                   BoundQuery *out)
{
    Status st = OK;
    Level *level = scope_new(b->scope, Level);
    Expr *action;

    *out = (BoundQuery){.plan = plan};
    if (m->ast->returning.count == 0)
        return OK;
    TRY(returning_level(b, m, &plan->modify, level));
    TRY(describe_action(b, m, OID_TEXT, &action));
    b->merge_action = action;
    TRY(bind_returning(b, level, &m->ast->returning, plan, out));
    for (uint32_t i = 0; i < plan->modify.returning.count; i++)
        expr_walk(plan->modify.returning.data[i], pass_columns, &(Needs){b, m, child});
done:
    b->merge_action = NULL;
    return st;
}

// --- the statement -----------------------------------------------------------------------------

/* action, old row, key, the new rows of the clauses, then what RETURNING needs. */
static Status bind_rows(Binder *b, Merge *m, Plan *child, Plan *plan, BoundQuery *out)
{
    Status st = OK;
    ModifyPlan *modify = &plan->modify;
    const Plan *scan = m->target->scan;
    uint32_t count = m->ast->when.count;

    add_column(b, m, &m->action, column_of(b, &m->action));
    for (uint32_t i = 0; i < scan->columns_count; i++) {
        if (scan->columns[i].id != m->target->stamp)
            add_column(b, m, &scan->columns[i], column_of(b, &scan->columns[i]));
    }
    modify->actions = scope_new_array(b->scope, MergeAction, count + 1);
    modify->actions_count = count;
    for (uint32_t i = 0; i < count; i++) {
        if (when_at(m, i)->action != AST_MERGE_NOTHING)
            TRY(bind_when(b, m, i, &modify->actions[i]));
    }
    unite_updated_columns(m, modify);
    for (uint32_t i = 0; i < count; i++) {
        if (modify->actions[i].modify == NULL)
            continue;
        /* In PostgreSQL's MERGE, every generated column counts for UPDATE OF. */
        bind_update_generated(modify->actions[i].modify);
        TRY(bind_row_checks(b, modify->actions[i].modify));
        if (m->view && modify->actions[i].modify->kind != MODIFY_DELETE)
            TRY(bind_view_checks(b, m->view, modify->actions[i].modify));
    }
    TRY(bind_merge_returning(b, m, child, plan, out));
    Plan *project = plan_new(b->scope, PLAN_PROJECT, m->columns.count);
    project->children[0] = child;
    memcpy(project->columns, m->columns.data, m->columns.count * sizeof *project->columns);
    project->project.exprs = m->exprs;
    plan->children[0] = project;
    TRY(bind_generated_rows(b, m, modify, &plan->children[0]));
done:
    return st;
}

static void need_below_view(Binder *b, const ViewTarget *view, const AstMergeWhen *when)
{
    AstList written = when->targets;

    if (view && when->action == AST_MERGE_INSERT && when->values)
        written =
            bind_inserted_columns(b, &view->view->object, &written, when->values->values.count);
    bind_view_privileges(b, view, &written);
}

Status bind_merge(Binder *b, const AstMerge *ast, BoundQuery *out)
{
    Status st = OK;
    Merge m = {.ast = ast, .level = scope_new(b->scope, Level)};
    Plan *child, *plan = plan_new(b->scope, PLAN_MODIFY, 0);

    level_init(m.level, NULL);
    m.level->ctes = b->ctes_around;
    if (ast->with)
        TRY(bind_with(b, m.level, ast->with));

    TRY(bind_target(b, &m));
    b->writes = true;
    TRY(bind_sources(b, &m, &child));
    TRY(bind_action(b, &m, &child));
    plan->modify.kind = MODIFY_MERGE;
    plan->modify.table = m.table;
    plan->modify.in_with = b->in_with;
    plan->modify.has_unmatched_target = m.source.id != 0;
    TRY(bind_rows(b, &m, child, plan, out));
    TRY(bind_merge_policies(b, m.target, &plan->modify));
    for (uint32_t i = 0; i < ast->when.count; i++)
        need_below_view(b, m.views[i], when_at(&m, i));
    if (ast->with)
        out->plan = bind_with_wrap(b, m.level, ast->with, out->plan);
done:
    return st;
}
