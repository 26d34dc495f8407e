// SPDX-License-Identifier: Apache-2.0
//
// Which policies a statement gets follows PostgreSQL's CREATE POLICY page. Conditions that a scan
// can evaluate become its first filters, so all access paths remain. Others get a security barrier.
// Either way only leakproof conditions come near hidden rows (BIND-4). See policies.h.
#include "sql/bind/security/policies.h"

#include "catalog/property/property.h"
#include "catalog/security/policy.h"
#include "sql/bind/access.h"
#include "sql/bind/partition/child_checks.h"
#include "sql/plan/leakproof.h"
#include "sql/stored/parse_cache.h"

/* The tables whose policies' subqueries are being bound. */
typedef struct PolicyFrame {
    const struct PolicyFrame *outer;
    Oid table;
} PolicyFrame;

/* A row to which policies are applied. */
typedef struct Subject {
    Binder *b;
    const Table *table;
    Oid role;
    const ColumnId *ids;
    const RangeItem *item; /* where it is scanned, for system columns; may be NULL */
    Oid child;             /* the table that holds the written row; 0: unknown */
} Subject;

/* NULL `name`: the permissive policies together. */
typedef struct Requirement {
    const char *name;
    Expr *expr;
} Requirement;
typedef ARRAY(Requirement) Requirements;

static Status find_subject(Binder *b, const Table *table, Oid role, Subject *out)
{
    *out = (Subject){.b = b, .role = role};
    if (!b->env->defines && bind_view_lends_past(b, role) &&
        row_security_applies(b->env->catalog, b->env->role, &table->object, false))
        return error_raise(b->ctx, E_INSUFFICIENT_PRIVILEGE,
                           "cannot read the past of table \"%s\" with the rights of a view's owner",
                           table->object.name.ptr);
    if (b->env->defines ||
        !row_security_applies(b->env->catalog, role, &table->object, b->env->is_referential))
        return OK;
    out->table = table;
    if (!b->env->planner.refuses_policies)
        return OK;
    error_raise(b->ctx, E_INSUFFICIENT_PRIVILEGE,
                "query would be affected by row-level security policy for table \"%s\"",
                table->object.name.ptr);
    if (row_security_applies(b->env->catalog, role, &table->object, true) == false)
        error_hint(b->ctx, "To disable the policy for the table's owner, use ALTER TABLE NO FORCE "
                           "ROW LEVEL SECURITY.");
    return E_INSUFFICIENT_PRIVILEGE;
}

// --- conditions ---------------------------------------------------------------------------------

/* The row under the names that the condition was written with. */
static Level *row_level(const Subject *s, const AstTableRef *ref)
{
    Binder *b = s->b;
    Level *level = scope_new(b->scope, Level);

    level_init(level, NULL);
    RangeItem *item = bind_add_item(b, level, ref->name.name, s->table->columns_count);
    for (uint32_t i = 0; i < s->table->columns_count; i++) {
        const Column *column = &s->table->columns[i];
        const char *label = s->item ? s->item->scan->columns[i].name
                                    : bind_qualified_name(b, ref->name.name, column->name);
        item->columns[i] = (RangeColumn){
            .name = column->name, .expr = expr_column(b->scope, s->ids[i], column->type, label)};
    }
    item->table = s->table;
    item->table_name = s->table->object.name;
    item->scan = s->item ? s->item->scan : NULL;
    item->stamp = s->item ? s->item->stamp : 0;
    item->tableoid = s->item ? s->item->tableoid : bind_child_tableoid(b, s->child);
    bind_apply_source(b, &ref->name, s->table->columns, item);
    return level;
}

static Status check_recursion(const Subject *s)
{
    for (const PolicyFrame *frame = s->b->policies; frame; frame = frame->outer) {
        if (frame->table == s->table->object.oid)
            return error_raise(s->b->ctx, E_INVALID_OBJECT_DEFINITION,
                               "infinite recursion detected in policy for relation \"%s\"",
                               s->table->object.name.ptr);
    }
    return OK;
}

/* (SELECT condition) */
static AstNode *as_subquery(Scope *scope, AstNode *condition)
{
    AstTarget *target = ast_new(scope, AST_TARGET, AstTarget, -1);
    AstSelect *select = ast_new(scope, AST_SELECT, AstSelect, -1);
    AstSublink *link = ast_new(scope, AST_SUBLINK, AstSublink, -1);

    target->value = condition;
    select->targets = ast_list(scope, (AstNode *[]){&target->node}, 1);
    link->kind = AST_SUBLINK_SCALAR;
    link->query = &select->node;
    return &link->node;
}

/* While the past is read, the subqueries of a policy see the present. So must its functions, which
   therefore run within a subquery. */
static Status bind_where(const Subject *s, const AstSelect *select, Expr **out)
{
    Status st = OK;
    Binder *b = s->b;
    const AstTableRef *ref = (const AstTableRef *)select->from.items[0];
    bool runs_routines = b->runs_routines;

    b->runs_routines = false;
    TRY(bind_condition(b, row_level(s, ref), CLAUSE_WHERE, select->where, "POLICY", out));
    if (b->env->planner.reads_past && b->runs_routines)
        TRY(bind_condition(b, row_level(s, ref), CLAUSE_WHERE, as_subquery(b->scope, select->where),
                           "POLICY", out));
    /* Such a subquery moves the transaction's snapshot, which only the session's thread may do. */
    b->runs_routines |= runs_routines || (b->env->planner.reads_past && expr_has_subquery(*out));
done:
    return st;
}

/* The caller's search path must not change what the condition means. */
static Status bind_policy_condition(const Subject *s, const PolicyCondition *condition, Expr **out)
{
    Status st = OK;
    Binder *b = s->b;
    View view = policy_condition_view(condition, s->role);
    PolicyFrame frame = {b->policies, s->table->object.oid};
    struct Variables *variables = b->env->variables;
    const struct TriggerFiring *trigger = b->env->trigger;
    InheritedLock *lock = b->next_lock;
    ViewPlace place;
    const AstNode *query;

    bind_enter_view(b, &view, &place);
    for (uint32_t i = 0; i < b->env->search_path_count; i++)
        ((Oid *)b->env->search_path)[i] = OID_SCHEMA_PG_CATALOG;
    b->env->variables = NULL;
    b->env->trigger = NULL;
    b->next_lock = NULL;
    if (condition->has_subquery)
        TRY(check_recursion(s));
    b->policies = &frame;
    TRY(parse_cache_query(b->ctx, b->env->parsed, b->scope, condition->query_sql, &query));
    TRY(bind_where(s, (const AstSelect *)query, out));
done:
    b->policies = frame.outer;
    b->next_lock = lock;
    b->env->trigger = trigger;
    b->env->variables = variables;
    bind_leave_view(b, &place);
    return st;
}

/* One permissive policy must pass, and every restrictive one. */
static Status collect(const Subject *s, char command, bool for_new_row, Requirements *out)
{
    Status st = OK;
    Binder *b = s->b;
    ClassObjects all =
        catalog_parts(b->env->catalog, b->scope, OBJECT_ROW_POLICY, s->table->object.oid);
    uint32_t first = out->count;
    Expr *any = NULL, *expr;

    array_push(b->scope, out, (Requirement){0});
    /* Without a permissive policy no row passes, so the restrictive ones are not even bound. */
    for (int restrictive = 0; restrictive < (any ? 2 : 1); restrictive++) {
        for (uint32_t i = 0; i < all.count; i++) {
            const Policy *policy = (const Policy *)all.data[i];
            const PolicyCondition *condition =
                for_new_row && policy->check.query_sql.len ? &policy->check : &policy->visible;
            if (policy->restrictive != restrictive || condition->query_sql.len == 0 ||
                !policy_covers(b->env->catalog, policy, command, s->role))
                continue;
            TRY(bind_policy_condition(s, condition, &expr));
            if (restrictive)
                array_push(b->scope, out, (Requirement){policy->head.object.name.ptr, expr});
            else
                any = any ? bind_bool_expr(b, EXPR_OR, any, expr, -1) : expr;
        }
    }
    out->data[first].expr = any ? any : expr_bool(b->scope, false);
done:
    return st;
}

// --- rows that are found ------------------------------------------------------------------------

static void protect_scans(Plan *plan)
{
    if (plan == NULL)
        return;
    if (plan->kind == PLAN_SCAN)
        plan->scan.is_protected = true;
    protect_scans(plan->children[0]);
    protect_scans(plan->children[1]);
}

static bool find_joinable_subquery(void *found, Expr *expr)
{
    *(bool *)found |=
        expr->kind == EXPR_SUBQUERY && (expr->subquery.outer_count > 0 || expr->args_count > 0);
    return true;
}

/* Subqueries that the optimiser can turn into joins need a filter node. */
static bool suits_scan(const ExprList *conditions)
{
    bool needs_node = false;

    for (uint32_t i = 0; i < conditions->count; i++) {
        needs_node |= expr_is_volatile(conditions->data[i]);
        expr_walk(conditions->data[i], find_joinable_subquery, &needs_node);
    }
    return !needs_node;
}

/* In place, because the plan above already points to the node. */
static void restrict_plan(Binder *b, Plan *plan, const ExprList *conditions)
{
    protect_scans(plan);
    if (plan->kind == PLAN_SCAN && suits_scan(conditions)) {
        for (uint32_t i = 0; i < conditions->count; i++)
            array_push(b->scope, &plan->scan.filters, conditions->data[i]);
        return;
    }
    Plan *rows = scope_new(b->scope, Plan);
    *rows = *plan;
    *plan = *plan_barrier(
        b->scope, bind_filter(b, rows, expr_and(b->scope, conditions->data, conditions->count)));
}

static const ColumnId *scanned_ids(Binder *b, const RangeItem *item)
{
    ColumnId *ids = scope_new_array(b->scope, ColumnId, item->table->columns_count + 1);

    for (uint32_t i = 0; i < item->table->columns_count; i++)
        ids[i] = item->scan->columns[i].id;
    return ids;
}

/* Then a row that passes for one command needs no test for the other. */
static bool have_same_policies(const Subject *s, char one, char other)
{
    const Catalog *catalog = s->b->env->catalog;
    ClassObjects all = catalog_parts(catalog, s->b->scope, OBJECT_ROW_POLICY, s->table->object.oid);

    for (uint32_t i = 0; i < all.count; i++) {
        const Policy *policy = (const Policy *)all.data[i];
        if (policy_covers(catalog, policy, one, s->role) !=
            policy_covers(catalog, policy, other, s->role))
            return false;
    }
    return true;
}

/* `commands`: the letters of the policies that a row must pass. */
static Status filter_rows(Subject s, const RangeItem *item, const char *commands)
{
    Status st = OK;
    Binder *b = s.b;
    uint32_t count = s.table->columns_count;
    const Access **reads = scope_new_array(b->scope, const Access *, count + 1);
    Requirements all = {0};
    ExprList conditions = {0};

    s.item = item;
    s.ids = scanned_ids(b, item);
    for (uint32_t i = 0; i < count; i++) { /* a policy needs no privilege on the table's columns */
        reads[i] = bind_column_info(b, s.ids[i])->read;
        bind_column_info(b, s.ids[i])->read = NULL;
    }
    for (const char *command = commands; *command; command++) {
        if (command == commands || !have_same_policies(&s, *commands, *command))
            TRY(collect(&s, *command, false, &all));
    }
    for (uint32_t i = 0; i < count; i++)
        bind_column_info(b, s.ids[i])->read = reads[i];
    for (uint32_t i = 0; i < all.count; i++)
        expr_conjuncts(b->scope, all.data[i].expr, &conditions);
    restrict_plan(b, item->scan, &conditions);
done:
    return st;
}

Status bind_select_policies(Binder *b, const RangeItem *item)
{
    Subject s;
    Status st = find_subject(b, item->table, b->role, &s);

    return st == OK && s.table ? filter_rows(s, item, "r") : st;
}

Status bind_lock_policies(Binder *b, const RangeItem *item)
{
    Subject s;
    Status st = find_subject(b, item->table, b->role, &s);

    return st == OK && s.table && !have_same_policies(&s, 'r', 'w') ? filter_rows(s, item, "w")
                                                                    : st;
}

// --- rows that are written ----------------------------------------------------------------------

static bool policies_name_tableoid(const Subject *s)
{
    ClassObjects all =
        catalog_parts(s->b->env->catalog, s->b->scope, OBJECT_ROW_POLICY, s->table->object.oid);

    for (uint32_t i = 0; i < all.count; i++) {
        const Policy *policy = (const Policy *)all.data[i];

        if (sql_names_tableoid(policy->visible.query_sql) ||
            sql_names_tableoid(policy->check.query_sql))
            return true;
    }
    return false;
}

static Status add_checks(Subject s, ModifyPlan *modify, PolicyStage stage, char command,
                         bool with_select)
{
    Status st = OK;
    Binder *b = s.b;
    CheckedChildren children = bind_checked_children(b, modify, policies_name_tableoid(&s));
    CheckList checks = {0};

    s.ids = modify->new_columns;
    for (uint32_t k = 0; k < children.count; k++) {
        Requirements all = {0};

        s.child = children.data[k];
        TRY(collect(&s, command, stage != POLICY_OLD_ROW, &all));
        if (with_select)
            TRY(collect(&s, POLICY_SELECT, false, &all));
        for (uint32_t i = 0; i < all.count; i++)
            array_push(b->scope, &checks,
                       (CheckExpr){.name = all.data[i].name,
                                   .expr = all.data[i].expr,
                                   .only_table = s.child,
                                   .policy = stage});
    }
    for (uint32_t i = 0; i < modify->checks_count; i++)
        array_push(b->scope, &checks, modify->checks[i]);
    modify->checks = checks.data;
    modify->checks_count = checks.count;
    modify->has_policies = true;
done:
    return st;
}

static bool is_read(Binder *b, const ColumnId *ids, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (bind_column_info(b, ids[i])->is_named)
            return true;
    }
    return false;
}

static Oid acting_role(Binder *b, const ViewTarget *view)
{
    while (view && view->inner)
        view = view->inner;
    if (view == NULL)
        return b->role;
    return property_is_true(&view->view->object, PROPERTY_OPTION "security_invoker")
               ? b->env->role
               : view->view->object.owner;
}

static bool returns_row(Binder *b, const ModifyPlan *modify)
{
    for (uint32_t i = 0; i < modify->returned_count; i++) {
        if (bind_column_info(b, modify->returned[i].id)->is_named)
            return true;
    }
    return false;
}

static Status check_insert(Subject s, ModifyPlan *modify, bool reads)
{
    Status st = OK;

    reads |= modify->conflict && modify->conflict->arbiters.count;
    TRY(add_checks(s, modify, POLICY_INSERTED_ROW, POLICY_INSERT, reads));
    if (modify->conflict && modify->conflict->do_update) {
        TRY(add_checks(s, modify, POLICY_OLD_ROW, POLICY_UPDATE, reads));
        TRY(add_checks(s, modify, POLICY_UPDATED_ROW, POLICY_UPDATE, reads));
    }
done:
    return st;
}

Status bind_change_policies(Binder *b, const ViewTarget *view, const RangeItem *scanned,
                            ModifyPlan *modify)
{
    Status st = OK;
    uint32_t count = modify->table->columns_count;
    Subject s;

    TRY(find_subject(b, modify->table, acting_role(b, view), &s));
    if (s.table == NULL)
        return OK;
    bool reads = is_read(b, modify->new_columns, count) || returns_row(b, modify) ||
                 (scanned && is_read(b, scanned_ids(b, scanned), count)) ||
                 (scanned && bind_column_info(b, scanned->key)->is_named);
    if (modify->kind == MODIFY_INSERT)
        return check_insert(s, modify, reads);
    if (modify->kind == MODIFY_DELETE)
        return filter_rows(s, scanned, reads ? "dr" : "d");
    TRY(filter_rows(s, scanned, reads ? "wr" : "w"));
    TRY(add_checks(s, modify, POLICY_UPDATED_ROW, POLICY_UPDATE, reads));
done:
    return st;
}

/* As in PostgreSQL, MERGE needs the privileges of the policies of every action, also of those that
   it lacks. Their conditions are bound for that alone. */
static Status bind_all_action_policies(Subject s)
{
    Status st = OK;
    Binder *b = s.b;
    Level *level = scope_new(b->scope, Level);
    ColumnId *ids = scope_new_array(b->scope, ColumnId, s.table->columns_count + 1);
    Requirements unused = {0};

    level_init(level, NULL);
    for (uint32_t i = 0; i < s.table->columns_count; i++)
        ids[i] = bind_new_column(b, level);
    s.ids = ids;
    TRY(collect(&s, POLICY_UPDATE, false, &unused));
    TRY(collect(&s, POLICY_UPDATE, true, &unused));
    TRY(collect(&s, POLICY_DELETE, false, &unused));
    TRY(collect(&s, POLICY_INSERT, true, &unused));
done:
    return st;
}

Status bind_merge_policies(Binder *b, const RangeItem *scanned, ModifyPlan *merge)
{
    Status st = OK;
    Subject s;

    TRY(find_subject(b, merge->table, b->role, &s));
    if (s.table == NULL)
        return OK;
    bool reads = is_read(b, scanned_ids(b, scanned), s.table->columns_count) ||
                 bind_column_info(b, scanned->key)->is_named || returns_row(b, merge);
    if (reads)
        TRY(filter_rows(s, scanned, "r"));
    TRY(bind_all_action_policies(s));
    for (uint32_t i = 0; i < merge->actions_count; i++) {
        ModifyPlan *action = merge->actions[i].modify;
        if (action == NULL)
            continue;
        if (action->kind == MODIFY_INSERT)
            TRY(add_checks(s, action, POLICY_INSERTED_ROW, POLICY_INSERT,
                           reads && merge->has_returning));
        else
            TRY(add_checks(s, action, POLICY_OLD_ROW,
                           action->kind == MODIFY_UPDATE ? POLICY_UPDATE : POLICY_DELETE, false));
        if (action->kind == MODIFY_UPDATE)
            TRY(add_checks(s, action, POLICY_UPDATED_ROW, POLICY_UPDATE, reads));
    }
done:
    return st;
}
