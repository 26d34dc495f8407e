// SPDX-License-Identifier: Apache-2.0
//
// What GROUP BY and aggregates do to the expressions above them: a grouped expression becomes the
// group's column, any other column of the query's own FROM is the error 42803, unless the primary
// key of its table is grouped by: then it is one more (dependent) group column. Children do not
// share their parent's key, so there it is any value of the group.
#include "catalog/partition/inheritance.h"
#include "sql/bind/bind_stored.h"
#include "sql/bind/derived/derived.h"
#include "sql/bind/query_int.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/plan/collation_key.h"
#include "sql/plan/effects.h"

static const RangeItem *item_of(Binder *b, const Level *level, ColumnId id, Expr **column)
{
    for (uint32_t i = 0; i < level->items.count; i++) {
        const RangeItem *item = level->items.data[i];
        for (uint32_t j = 0; item->table && j < item->columns_count; j++) {
            if (item->columns[j].expr->column.id == id) {
                *column = item->columns[j].expr;
                return item;
            }
        }
        for (uint32_t j = item->columns_count;
             item->table && item->scan && j < item->scan->columns_count; j++) {
            const PlanColumn *system = &item->scan->columns[j];
            if (system->id == id) {
                *column = expr_column(b->scope, id, system->type, system->name);
                return item;
            }
        }
    }
    return NULL;
}

/* By every set, if there are sets. */
static bool is_grouped(const Grouping *grouping, ColumnId id)
{
    for (uint32_t i = 0; i < grouping->groups.count; i++) {
        const Expr *group = grouping->groups.data[i];
        bool held = group->kind == EXPR_COLUMN && group->column.id == id;
        for (uint32_t k = 0; k < grouping->sets.count && held; k++)
            held = grouping->sets.data[k] >> i & 1;
        if (held)
            return true;
    }
    return false;
}

/* The item's column with that column id of the table; 0 if it is gone. */
static ColumnId item_column(const RangeItem *item, uint32_t column)
{
    for (uint32_t i = 0; i < item->table->columns_count; i++) {
        if (item->table->columns[i].id == column)
            return item->columns[i].expr->column.id;
    }
    return 0;
}

static bool primary_key_grouped(const Grouping *grouping, const RangeItem *item)
{
    for (uint32_t i = 0; i < item->table->indexes_count; i++) {
        const Index *index = item->table->indexes[i];
        bool all = index->primary && !index->deferrable;
        for (uint32_t j = 0; j < index->columns_count && all; j++)
            all = is_grouped(grouping, item_column(item, index->columns[j].column));
        if (all)
            return true;
    }
    return false;
}

static void add_group(Binder *b, Grouping *grouping, Expr *expr)
{
    bool own = expr->kind == EXPR_COLUMN && grouping->sets.count == 0 &&
               bind_column_info(b, expr->column.id)->level == grouping->level &&
               bind_equality_key(b, expr) == expr;
    ColumnId id = own ? expr->column.id : bind_column_for(b, grouping->level, expr);

    if (!own)
        bind_column_info(b, id)->computed = true;
    array_push(b->scope, &grouping->groups, expr);
    array_push(b->scope, &grouping->ids, id);
}

static bool has_children(Binder *b, const RangeItem *item)
{
    return item->table &&
           inheritance_has_children(b->env->catalog, b->scope, item->table->object.oid);
}

static bool reads_children(Binder *b, const Level *level)
{
    for (uint32_t i = 0; i < level->items.count; i++) {
        if (has_children(b, level->items.data[i]))
            return true;
    }
    return false;
}

/* The aggregate's column, if it is a dependent column of a table with children. */
static Expr *as_any_value(Binder *b, const Grouping *grouping, const Expr *column)
{
    Level *level = grouping->level;
    uint32_t k = 0;
    Expr *own;
    const RangeItem *item = item_of(b, level, column->column.id, &own);

    if (!item || is_grouped(grouping, column->column.id) || !has_children(b, item) ||
        !primary_key_grouped(grouping, item))
        return NULL;
    Expr *agg = bind_any_value(b, own);
    while (k < level->aggs.count && !expr_equal(level->aggs.data[k].agg, agg))
        k++;
    if (k == level->aggs.count) {
        array_push(b->scope, &level->aggs, (AggEntry){agg, bind_column_for(b, level, column)});
        bind_column_info(b, level->aggs.data[k].id)->computed = true;
    }
    Expr *result = expr_copy(b->scope, column);
    result->column.id = level->aggs.data[k].id;
    return result;
}

/* True if the column may stand above the aggregate under its own id. */
static bool may_stand(Binder *b, Grouping *grouping, ColumnId id)
{
    const ColumnInfo *info = bind_column_info(b, id);
    Expr *own;

    if (info->level != grouping->level || info->computed || is_grouped(grouping, id))
        return true;
    const RangeItem *item = item_of(b, grouping->level, id, &own);
    if (item == NULL || (grouping->sets.count && grouping->groups.count >= GROUPS_OF_SETS_MAX) ||
        !primary_key_grouped(grouping, item))
        return false;
    bind_trace_primary_key(b, item->table);
    if (has_children(b, item))
        return true;
    for (uint32_t i = 0; i < grouping->sets.count; i++)
        grouping->sets.data[i] |= 1ULL << grouping->groups.count;
    add_group(b, grouping, expr_copy(b->scope, own));
    return true;
}

static const char *column_name(const Level *level, ColumnId id)
{
    for (uint32_t i = 0; i < level->items.count; i++) {
        const RangeItem *item = level->items.data[i];
        for (uint32_t j = 0; j < item->columns_count; j++) {
            const Expr *expr = item->columns[j].expr;
            if (expr->kind == EXPR_COLUMN && expr->column.id == id)
                return expr->column.name;
        }
    }
    return "?column?";
}

typedef struct UseSearch {
    ColumnId id;
    int32_t location;
} UseSearch;

static void find_use_in_plan(UseSearch *search, Plan *plan);

static bool find_use(void *arg, Expr *expr)
{
    UseSearch *search = arg;

    if (expr->kind == EXPR_COLUMN && expr->column.id == search->id && search->location < 0)
        search->location = expr->location;
    if (expr->kind == EXPR_SUBQUERY)
        find_use_in_plan(search, expr->subquery.plan);
    return search->location < 0;
}

static void find_use_in_expr(void *arg, Expr **expr)
{
    expr_walk(*expr, find_use, arg);
}

static void find_use_in_plan(UseSearch *search, Plan *plan)
{
    plan_each_expr(plan, find_use_in_expr, search);
    for (int i = 0; i < 2 && search->location < 0; i++) {
        if (plan->children[i])
            find_use_in_plan(search, plan->children[i]);
    }
}

static bool is_in_any_set(const Grouping *grouping, ColumnId id)
{
    return is_grouped(&(Grouping){.groups = grouping->groups}, id);
}

static Status check_subquery(Binder *b, Grouping *grouping, const Expr *expr)
{
    for (uint32_t i = 0; i < expr->subquery.outer_count; i++) {
        ColumnId id = expr->subquery.outer[i];
        UseSearch use = {.id = id, .location = -1};
        if (is_in_any_set(grouping, id) || may_stand(b, grouping, id))
            continue;
        find_use_in_plan(&use, expr->subquery.plan);
        return bind_at(b, use.location,
                       error_raise(b->ctx, E_GROUPING,
                                   "subquery uses ungrouped column \"%s\" from outer query",
                                   column_name(grouping->level, id)));
    }
    return OK;
}

/* The group's column if the expression is one of the groups. */
static Expr *as_group(Binder *b, const Grouping *grouping, const Expr *expr)
{
    for (uint32_t i = 0; i < grouping->groups.count; i++) {
        const Expr *group = grouping->groups.data[i];
        if (!expr_equal(group, expr))
            continue;
        const char *name = group->kind == EXPR_COLUMN ? group->column.name : NULL;
        Expr *column = expr_column(b->scope, grouping->ids.data[i], expr->type, name);
        column->location = expr->location;
        column->collation = expr->collation;
        column->column.declared = bind_reported_typmod(expr) == expr->type.typmod;
        return column;
    }
    return NULL;
}

typedef struct Regrouping {
    Binder *b;
    const Grouping *grouping;
} Regrouping;

static void regroup_plan(Regrouping *r, Plan *plan);

/* With grouping sets, children or a nondeterministic collation, groups have ids of their own, which
 * a subquery must use too. */
static Expr *regroup_outer(void *arg, Expr *expr)
{
    Regrouping *r = arg;
    Expr *group = expr->kind == EXPR_COLUMN ? as_group(r->b, r->grouping, expr) : NULL;
    ColumnList outer = {0};

    if (group == NULL && expr->kind == EXPR_COLUMN)
        group = as_any_value(r->b, r->grouping, expr);
    if (expr->kind == EXPR_SUBQUERY) {
        regroup_plan(r, expr->subquery.plan);
        plan_outer_columns(r->b->scope, expr->subquery.plan, &outer);
        expr->subquery.outer = outer.data;
        expr->subquery.outer_count = outer.count;
    }
    return group ? group : expr;
}

static void regroup_expr(void *arg, Expr **expr)
{
    *expr = expr_rewrite(((Regrouping *)arg)->b->scope, *expr, regroup_outer, arg);
}

static void regroup_plan(Regrouping *r, Plan *plan)
{
    plan_each_expr(plan, regroup_expr, r);
    for (int i = 0; i < 2 && plan->children[i]; i++)
        regroup_plan(r, plan->children[i]);
}

/* bind_fold_row_test has moved the left row of this ANY or ALL into its subquery's projection. */
static bool holds_row_test(const Expr *expr)
{
    return expr->kind == EXPR_SUBQUERY && expr->args_count == 1 &&
           expr->subquery.plan->kind == PLAN_PROJECT &&
           expr->subquery.plan->columns[0].name == bind_row_test_name;
}

/* That row may hold grouped expressions, unlike the rest of the subquery. */
static Status regroup_row_test(Binder *b, Grouping *grouping, Expr **expr)
{
    Status st = OK;
    Plan *plan = (*expr)->subquery.plan;
    ColumnList outer = {0};

    for (uint32_t i = 0; i < plan->children[0]->columns_count; i++) /* They are not the level's. */
        bind_column_info(b, plan->children[0]->columns[i].id)->computed = true;
    TRY(bind_regroup(b, grouping, &plan->project.exprs.data[0]));
    plan_outer_columns(b->scope, plan, &outer);
    *expr = expr_copy(b->scope, *expr);
    (*expr)->subquery.outer = outer.data;
    (*expr)->subquery.outer_count = outer.count;
done:
    return st;
}

Status bind_regroup(Binder *b, Grouping *grouping, Expr **expr)
{
    Status st = OK;
    Expr *group = as_group(b, grouping, *expr);

    if (group != NULL) {
        *expr = group;
        goto done;
    }
    if ((*expr)->kind == EXPR_COLUMN && !may_stand(b, grouping, (*expr)->column.id))
        BIND_FAIL(b, (*expr)->location, E_GROUPING,
                  "column \"%s\" must appear in the GROUP BY clause or be used in an aggregate "
                  "function",
                  (*expr)->column.name);
    group = grouping->sets.count || b->collated ? as_group(b, grouping, *expr) : NULL;
    if (group == NULL && (*expr)->kind == EXPR_COLUMN)
        group = as_any_value(b, grouping, *expr);
    if (group != NULL) { /* it has just become one: its key is grouped by */
        *expr = group;
        goto done;
    }
    if (holds_row_test(*expr))
        TRY(regroup_row_test(b, grouping, expr));
    if ((*expr)->kind == EXPR_SUBQUERY)
        TRY(check_subquery(b, grouping, *expr));
    if ((*expr)->kind == EXPR_SUBQUERY &&
        (grouping->sets.count || b->collated || reads_children(b, grouping->level)))
        *expr = regroup_outer(&(Regrouping){b, grouping}, expr_copy(b->scope, *expr));
    if ((*expr)->args_count == 0)
        goto done;
    Expr *copy = scope_new(b->scope, Expr);
    *copy = **expr;
    copy->args = scope_new_array(b->scope, Expr *, copy->args_count);
    memcpy(copy->args, (*expr)->args, copy->args_count * sizeof *copy->args);
    for (uint32_t i = 0; i < copy->args_count; i++)
        TRY(bind_regroup(b, grouping, &copy->args[i]));
    *expr = copy;
done:
    return st;
}

void bind_groups(Binder *b, Grouping *grouping, const ExprList *exprs)
{
    for (uint32_t i = 0; i < exprs->count; i++) {
        if (grouping->sets.count || as_group(b, grouping, exprs->data[i]) == NULL)
            add_group(b, grouping, exprs->data[i]);
    }
}

static const char *expr_text(Binder *b, const Expr *expr)
{
    StrBuf buf;

    if (expr->kind == EXPR_COLUMN)
        return expr->column.name;
    strbuf_init(&buf);
    expr_print(&buf, expr);
    char *text = scope_strndup(b->scope, buf.ptr, buf.len);
    strbuf_free(&buf);
    return text;
}

/* Computes `value` in a projection over *child, and returns its column. */
static Expr *hoist(Binder *b, Level *level, Expr *value, Plan **child)
{
    TargetList targets = {0};

    for (uint32_t k = 0; k < (*child)->columns_count; k++) {
        const PlanColumn *column = &(*child)->columns[k];
        array_push(b->scope, &targets,
                   (Target){.expr = expr_column(b->scope, column->id, column->type, column->name),
                            .name = str_from(column->name)});
    }
    array_push(b->scope, &targets, (Target){.expr = value, .name = STR("argument")});
    ColumnId *ids = scope_new_array(b->scope, ColumnId, targets.count);

    *child = bind_project(b, level, *child, &targets, ids);
    return expr_column(b->scope, ids[targets.count - 1], value->type, "argument");
}

/* The sort keys of a DISTINCT aggregate must stay equal to its arguments, but the optimiser plans
   each subquery anew. So such arguments are computed below the aggregate. */
static void hoist_subqueries(Binder *b, Level *level, Expr *agg, Plan **child)
{
    for (uint32_t i = 0; agg->agg.distinct && agg->agg.order_count && i < agg->args_count; i++) {
        Expr *arg = agg->args[i];
        if (!expr_has_subquery(arg))
            continue;
        agg->args[i] = hoist(b, level, arg, child);
        for (uint32_t k = 0; k < agg->agg.order_count; k++) {
            if (expr_equal(agg->agg.order[k].expr, arg))
                agg->agg.order[k].expr = agg->args[i];
        }
    }
}

static Expr **without_collation_key(Expr **slot)
{
    return collation_key_order(*slot).len ? &(*slot)->args[0] : slot;
}

/* A volatile value that is both sorted and aggregated is computed once, below the aggregate. */
static void hoist_volatile_keys(Binder *b, Level *level, Expr *agg, Plan **child)
{
    for (uint32_t k = 0; k < agg->agg.order_count; k++) {
        Expr **key = without_collation_key(&agg->agg.order[k].expr), *value = *key, *column = NULL;

        if (!expr_is_volatile(value))
            continue;
        if (agg->agg.info->ordered_set) /* its argument may have gained a cast */
            value = *without_collation_key(&agg->args[agg->args_count - 1]);
        for (uint32_t i = 0; i < agg->args_count; i++) {
            Expr **arg = without_collation_key(&agg->args[i]), **filter = &agg->agg.filter;

            if (!expr_equal(*arg, value))
                continue;
            if (column == NULL && *filter) {
                *filter = hoist(b, level, *filter, child);
                column = hoist(b, level,
                               expr_guarded(b->scope, expr_copy(b->scope, *filter), value), child);
            } else if (column == NULL) {
                column = hoist(b, level, value, child);
            }
            *arg = expr_copy(b->scope, column);
            *key = column;
        }
    }
}

Plan *bind_aggregate_plan(Binder *b, Grouping *grouping, Plan *child)
{
    const Level *level = grouping->level;
    uint32_t groups = grouping->groups.count, aggs = level->aggs.count;
    Plan *plan = plan_new(b->scope, PLAN_AGGREGATE, groups + aggs + (grouping->set_column != 0));

    plan->children[0] = child;
    for (uint32_t i = 0; i < groups; i++) {
        Expr *group = grouping->groups.data[i];
        plan->columns[i] = (PlanColumn){grouping->ids.data[i], group->type, expr_text(b, group)};
        /* bind_groups_by_keys reads such a value twice. */
        if (expr_is_volatile(group) && bind_equality_key(b, group) != group)
            grouping->groups.data[i] = hoist(b, grouping->level, group, &plan->children[0]);
    }
    plan->aggregate.groups = grouping->groups;
    for (uint32_t i = 0; i < aggs; i++) {
        const AggEntry *entry = &level->aggs.data[i];
        hoist_volatile_keys(b, grouping->level, entry->agg, &plan->children[0]);
        hoist_subqueries(b, grouping->level, entry->agg, &plan->children[0]);
        array_push(b->scope, &plan->aggregate.aggs, entry->agg);
        plan->columns[groups + i] =
            (PlanColumn){entry->id, entry->agg->type, expr_text(b, entry->agg)};
    }
    plan->aggregate.sets = grouping->sets.data;
    plan->aggregate.sets_count = grouping->sets.count;
    if (grouping->set_column)
        plan->columns[groups + aggs] =
            (PlanColumn){grouping->set_column, sql_type(OID_INT4), "grouping set"};
    if (grouping->sets.count == 0)
        bind_groups_by_keys(b, grouping->level, plan);
    return plan;
}
