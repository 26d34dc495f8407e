// SPDX-License-Identifier: Apache-2.0
//
// MERGE: the source's rows, each with the target's row that it matches, if any. A projection finds
// the number of the first WHEN clause that applies; the next one computes the new row of each
// clause, where it is the one. What is then left to do is writing. One thread.
#include "catalog/acl.h"
#include "sql/bind/expr/expr_int.h"
#include "sql/bind/partition/partition.h"
#include "sql/bind/query_int.h"
#include "sql/bind/security/policies.h"
#include "sql/plan/recheck.h"

typedef struct Merge {
    const AstMerge *ast;
    const Table *table;
    Level *level;
    RangeItem *target;
    PlanColumn key;    /* the target row's; NULL: there is none */
    PlanColumn action; /* int4 */
    ExprList exprs;    /* of the last projection, its columns beside them */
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
    ViewTarget *view;

    TRY(bind_find_relation(b, &ref->name, ref->node.location, &object, &system));
    if (system == NULL && object->kind != OBJECT_TABLE) {
        st = error_raise(b->ctx, E_FEATURE_NOT_SUPPORTED,
                         "cannot execute MERGE on relation \"%.*s\"", STR_ARGS(object->name));
        error_detail(b->ctx, "This operation is not supported for %s.",
                     object->kind == OBJECT_VIEW       ? "views"
                     : object->kind == OBJECT_SEQUENCE ? "sequences"
                                                       : "indexes");
        goto done;
    }
    m->table = (const Table *)object;
    bool modifies = false;
    for (uint32_t i = 0; i < m->ast->when.count || system; i++) {
        AstMergeAction action = system ? AST_MERGE_UPDATE : when_at(m, i)->action;
        modifies = modifies || action != AST_MERGE_NOTHING;
        if (action != AST_MERGE_NOTHING)
            TRY(bind_target_table(b, ref, verbs[action], system ? NULL : &when_at(m, i)->targets,
                                  &m->table, &view));
    }
    if (!modifies)
        bind_need(b, object->oid, ACL_SELECT);
done:
    return st;
}

static bool has_unmatched(const Merge *m)
{
    for (uint32_t i = 0; i < m->ast->when.count; i++) {
        if (!when_at(m, i)->matched)
            return true;
    }
    return false;
}

/* source [LEFT] JOIN target ON condition */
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
    TRY(bind_partitions(b, level, m->target, ref));
    TRY(bind_apply_alias(b, m->target, ref->alias, ref->node.location));
    m->target->lateral_ok = false;
    TRY(bind_from_item(b, level, m->ast->source, &source));
    for (uint32_t i = 1; i < level->items.count; i++) {
        if (!level->items.data[i]->rel_visible ||
            !str_equal(level->items.data[i]->name, m->target->name))
            continue;
        st = error_raise(b->ctx, E_DUPLICATE_ALIAS, "name \"%.*s\" specified more than once",
                         STR_ARGS(m->target->name));
        error_detail(b->ctx, "The name is used both as MERGE target table and data source.");
        goto done;
    }
    m->target->lateral_ok = true;
    m->key = m->target->scan->columns[m->table->columns_count + (m->target->stamp != 0)];
    *out = bind_join_plan(b, level, has_unmatched(m) ? JOIN_LEFT : JOIN_INNER, source,
                          m->target->scan);
    TRY(bind_condition(b, level, CLAUSE_JOIN_ON, m->ast->condition, "JOIN/ON", &condition));
    expr_conjuncts(b->scope, condition, &(*out)->join.conditions);
done:
    return st;
}

// --- which clause ------------------------------------------------------------------------------

/* Clauses for rows without a match cannot see the target. */
static void show_target(Merge *m, bool visible)
{
    m->target->rel_visible = visible;
    m->target->cols_visible = visible;
}

static Status check_reachable(Binder *b, const Merge *m)
{
    bool ends[2] = {false, false};

    for (uint32_t i = 0; i < m->ast->when.count; i++) {
        const AstMergeWhen *when = when_at(m, i);
        if (ends[when->matched])
            return error_raise(b->ctx, E_SYNTAX,
                               "unreachable WHEN clause specified after unconditional WHEN clause");
        ends[when->matched] = when->condition == NULL;
    }
    return OK;
}

static Status bind_test(Binder *b, Merge *m, const AstMergeWhen *when, Expr **out)
{
    Status st = OK;
    Expr *condition;
    Expr *matched = expr_new(b->scope, EXPR_IS_NULL, sql_type(OID_BOOL), 1);

    matched->args[0] = column_of(b, &m->key);
    matched->test.negated = when->matched;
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
    Plan *child = *plan;
    uint32_t count = m->ast->when.count, at = child->columns_count;
    Expr *choice = expr_new(b->scope, EXPR_CASE, sql_type(OID_INT4), 2 * count + 1);
    Expr *chosen = expr_new(b->scope, EXPR_IS_NULL, sql_type(OID_BOOL), 1);

    TRY(check_reachable(b, m));
    for (uint32_t i = 0; i < count; i++) {
        const AstMergeWhen *when = when_at(m, i);
        show_target(m, when->matched);
        TRY(bind_test(b, m, when, &choice->args[2 * i]));
        choice->args[2 * i + 1] = when->action == AST_MERGE_NOTHING
                                      ? expr_null(b->scope, sql_type(OID_INT4))
                                      : bind_int4(b, (int32_t)i);
    }
    choice->args[2 * count] = expr_null(b->scope, sql_type(OID_INT4));
    Plan *project = plan_new(b->scope, PLAN_PROJECT, at + 1);
    project->children[0] = child;
    for (uint32_t i = 0; i < at; i++) {
        project->columns[i] = child->columns[i];
        array_push(b->scope, &project->project.exprs, column_of(b, &child->columns[i]));
    }
    m->action = (PlanColumn){bind_new_column(b, m->level), choice->type, "action"};
    project->columns[at] = m->action;
    array_push(b->scope, &project->project.exprs, choice);
    chosen->args[0] = column_of(b, &m->action);
    chosen->test.negated = true;
    *plan = bind_filter(b, project, chosen);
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
    SetList set = {.level = m->level, .table = m->table, .new_row = row, .updated = updated};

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
    show_target(m, when->matched);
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
            modify->assignment_lock = table_assignment_lock(m->table, modify->updated);
        } else {
            AstInsert insert = {.columns = when->targets, .overriding = when->overriding};
            TRY(bind_insert_row(b, m->level, m->table, &insert, when->values, row));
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

        if (action->modify && action->modify->kind != MODIFY_DELETE)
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

/* action, old row, key, then the new rows of the clauses. */
static Status bind_rows(Binder *b, Merge *m, Plan *child, ModifyPlan *modify, Plan **out)
{
    Status st = OK;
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
    }
    Plan *project = plan_new(b->scope, PLAN_PROJECT, m->columns.count);
    project->children[0] = child;
    memcpy(project->columns, m->columns.data, m->columns.count * sizeof *project->columns);
    project->project.exprs = m->exprs;
    *out = project;
    TRY(bind_generated_rows(b, m, modify, out));
done:
    return st;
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
    if (b->writes)
        TRY(bind_unsupported(b, -1, "MERGE beside other data changes is"));
    TRY(bind_target(b, &m));
    b->writes = true;
    TRY(bind_sources(b, &m, &child));
    TRY(bind_action(b, &m, &child));
    plan->modify.kind = MODIFY_MERGE;
    plan->modify.table = m.table;
    TRY(bind_rows(b, &m, child, &plan->modify, &plan->children[0]));
    TRY(bind_merge_policies(b, m.target, &plan->modify));
    *out = (BoundQuery){.plan = plan};
    if (ast->with)
        out->plan = bind_with_wrap(b, m.level, ast->with, out->plan);
done:
    return st;
}
