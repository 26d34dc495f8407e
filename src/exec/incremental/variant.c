// SPDX-License-Identifier: Apache-2.0
//
// Runs variants of a view's query in which some nodes are replaced with given rows. Each variant is
// a copy that is optimised anew, so its joins are planned for the actual number of changes. It has
// each node at most once, and so keeps the column ids. A variant that would only pick columns of
// the given rows needs no plan.
#include "exec/incremental/incremental_int.h"
#include "exec/internal.h"

typedef struct Variant {
    Scope *scope;
    PlannedStatement statement;
    ExprList tags;
} Variant;

// --- copying ------------------------------------------------------------------------------------

static void append_copies(Scope *scope, ExprList *to, const ExprList *from)
{
    for (uint32_t i = 0; i < from->count; i++)
        array_push(scope, to, expr_copy(scope, from->data[i]));
}

static void own_list(Scope *scope, ExprList *list)
{
    ExprList shared = *list;

    *list = (ExprList){0};
    append_copies(scope, list, &shared);
}

static void add_columns(Scope *scope, Plan *plan, const PlanColumn *more, uint32_t count)
{
    PlanColumn *columns = scope_new_array(scope, PlanColumn, plan->columns_count + count + 1);

    for (uint32_t i = 0; i < plan->columns_count + count; i++)
        columns[i] = i < plan->columns_count ? plan->columns[i] : more[i - plan->columns_count];
    plan->columns = columns;
    plan->columns_count += count;
}

/* The optimiser changes nodes and their lists in place. check.c admits no other kinds with lists.
 */
static Plan *copy_node(Scope *scope, const Plan *node)
{
    Plan *copy = scope_new(scope, Plan);

    *copy = *node;
    add_columns(scope, copy, NULL, 0);
    switch (node->kind) {
    case PLAN_SCAN: own_list(scope, &copy->scan.filters); break;
    case PLAN_FILTER: own_list(scope, &copy->filter.conditions); break;
    case PLAN_PROJECT: own_list(scope, &copy->project.exprs); break;
    case PLAN_JOIN: own_list(scope, &copy->join.conditions); break;
    case PLAN_AGGREGATE:
        own_list(scope, &copy->aggregate.groups);
        own_list(scope, &copy->aggregate.aggs);
        break;
    case PLAN_VALUES:
        copy->values.rows = scope_new_array(scope, ExprList, node->values.rows_count + 1);
        for (uint32_t i = 0; i < node->values.rows_count; i++)
            append_copies(scope, &copy->values.rows[i], &node->values.rows[i]);
        break;
    default: break;
    }
    return copy;
}

/* Makes the node pass on the tags from `first` on, which come from below it. */
static void carry_tags(Variant *v, Plan *plan, uint32_t first)
{
    if (first == v->tags.count)
        return;
    if (plan->kind != PLAN_PROJECT) {
        plan->columns_count = 0;
        for (uint32_t i = 0; i < 2 && plan->children[i]; i++)
            add_columns(v->scope, plan, plan->children[i]->columns,
                        plan->children[i]->columns_count);
        return;
    }
    for (uint32_t i = first; i < v->tags.count; i++) {
        Expr *tag = v->tags.data[i];
        add_columns(v->scope, plan, &(PlanColumn){tag->column.id, tag->type, "tag"}, 1);
        array_push(v->scope, &plan->project.exprs, tag);
    }
}

/* The last column of the rows is a tag. The others are those of `node`, or new without one. */
static Plan *build_rows(Variant *v, const Plan *node, const Batch *rows)
{
    Plan *plan = plan_new(v->scope, PLAN_ROWS, rows->columns_count);

    ASSERT(!node || rows->columns_count == node->columns_count + 1);
    for (uint32_t i = 0; i < rows->columns_count; i++) {
        if (node && i < node->columns_count)
            plan->columns[i] = node->columns[i];
        else
            plan->columns[i] =
                (PlanColumn){v->statement.columns_next++, rows->columns[i].type, "tag"};
    }
    plan->batch = *rows;
    array_push(v->scope, &v->tags,
               column_reference(v->scope, &plan->columns[rows->columns_count - 1]));
    return plan;
}

static Plan *build(Variant *v, const Plan *node, const Term *term);

/* The rows of the kept side that have one of the keys, with NULLs for the other side. */
static Plan *build_padding(Variant *v, const Plan *node, const Term *term)
{
    const OuterSide *side = &term->padding->side;
    uint32_t first = v->tags.count;
    Plan *join = plan_new(v->scope, PLAN_JOIN, 0), *padded = plan_new(v->scope, PLAN_PROJECT, 0);
    Plan *keys = join->children[0] = build_rows(v, NULL, &term->padding->keys);

    join->children[1] = build(v, node->children[side->kept], term->sides[side->kept]);
    join->join.type = JOIN_INNER;
    append_copies(v->scope, &join->join.conditions, &side->own);
    for (uint32_t i = 0; i < side->equalities.count; i++) {
        Expr *equality = expr_copy(v->scope, side->equalities.data[i]);
        bool is_right = side->equalities.data[i]->args[1] == side->keys.data[i];

        equality->args[is_right] = column_reference(v->scope, &keys->columns[i]);
        array_push(v->scope, &join->join.conditions, equality);
    }
    carry_tags(v, join, first);
    for (uint32_t child = 0; child < 2; child++) {
        const Plan *input = node->children[child];

        add_columns(v->scope, padded, input->columns, input->columns_count);
        for (uint32_t i = 0; i < input->columns_count; i++)
            array_push(v->scope, &padded->project.exprs,
                       child == side->kept ? column_reference(v->scope, &input->columns[i])
                                           : expr_null(v->scope, input->columns[i].type));
    }
    padded->children[0] = join;
    carry_tags(v, padded, first);
    return padded;
}

static Plan *build(Variant *v, const Plan *node, const Term *term)
{
    bool is_here = term && term->node == node;
    uint32_t first = v->tags.count;

    if (is_here && term->rows)
        return build_rows(v, node, term->rows);
    if (is_here && term->padding)
        return build_padding(v, node, term);
    Plan *copy = copy_node(v->scope, node);
    if (is_here)
        copy->join.type = term->type;
    for (uint32_t i = 0; i < 2 && node->children[i]; i++)
        copy->children[i] = build(v, node->children[i], is_here ? term->sides[i] : term);
    carry_tags(v, copy, first);
    return copy;
}

const Plan *variant_filter(Scope *scope, const Plan *plan, ExprList conditions)
{
    if (conditions.count == 0)
        return plan;
    Plan *filter = plan_new(scope, PLAN_FILTER, 0);

    add_columns(scope, filter, plan->columns, plan->columns_count);
    filter->filter.conditions = conditions;
    filter->children[0] = (Plan *)plan;
    return filter;
}

// --- without a plan -----------------------------------------------------------------------------

/* Follows an expression over `plan` down through projections. False unless it is a constant or one
   of the columns of `node`, which `rows` stands for. */
static bool pick_column(Scope *scope, const Plan *plan, const Expr *expr, const Plan *node,
                        const Batch *rows, Vector *out)
{
    while (expr->kind == EXPR_COLUMN) {
        uint32_t at = 0;

        while (at < plan->columns_count && plan->columns[at].id != expr->column.id)
            at++;
        if (at == plan->columns_count)
            return false;
        if (plan == node) {
            *out = rows->columns[at];
            return type_equal(out->type, expr->type);
        }
        expr = plan->project.exprs.data[at];
        plan = plan->children[0];
    }
    if (expr->kind == EXPR_CONST)
        datum_to_vector(&expr->constant, scope, out);
    return expr->kind == EXPR_CONST;
}

static bool pick_columns(Scope *scope, const Plan *plan, ExprList exprs, const Plan *node,
                         const Batch *rows, Batch *out)
{
    const Plan *source = plan;

    while (source != node && source->kind == PLAN_PROJECT)
        source = source->children[0];
    if (source != node || rows->rows_count > BATCH_ROWS_MAX)
        return false;
    *out =
        (Batch){rows->rows_count, exprs.count + 1, scope_new_array(scope, Vector, exprs.count + 1)};
    out->columns[exprs.count] = rows->columns[node->columns_count];
    for (uint32_t i = 0; i < exprs.count; i++) {
        if (!pick_column(scope, plan, exprs.data[i], node, rows, &out->columns[i]))
            return false;
    }
    return true;
}

// --- running ------------------------------------------------------------------------------------

static Status run_copy(Maintenance *m, Scope *scope, const Plan *plan, const Term *term,
                       ExprList outputs, const ExecSink *sink)
{
    Status st = OK;
    Variant *v = scope_new(scope, Variant);
    PlannedStatement *statement = &v->statement;

    *v = (Variant){.scope = scope, .statement = m->shape.statement};
    Plan *input = build(v, plan, term);
    own_list(scope, &outputs);
    append_copies(scope, &outputs, &v->tags);
    Plan *top = plan_new(scope, PLAN_PROJECT, outputs.count);
    for (uint32_t i = 0; i < outputs.count; i++)
        top->columns[i] = (PlanColumn){statement->columns_next++, outputs.data[i]->type, "output"};
    top->project.exprs = outputs;
    top->children[0] = input;
    statement->scope = scope;
    statement->plan = top;
    statement->result_columns = top->columns;
    statement->result_columns_count = outputs.count;
    TRY(sql_optimise(m->ctx, scope, &m->shape.bind, catalog_storage(m->env.catalog), statement));
    if (m->is_on_loop && !statement->is_short && !statement->is_cheap)
        return STATUS_TO_POOL;
    /* The statement that reads or refreshes the view is the one that is audited. */
    InternalStatement internal = {.plan = statement,
                                  .role = INTERNAL_CURRENT_ROLE,
                                  .snapshot = INTERNAL_SEES_GIVEN,
                                  .audit = INTERNAL_NOT_AUDITED,
                                  .sink = sink};
    TRY(exec_run_internal(m->ctx, scope, &m->env, &internal, NULL));
done:
    return st;
}

Status variant_run(Maintenance *m, const Plan *plan, const Term *term, ExprList outputs,
                   const ExecSink *sink)
{
    Scope *scope = scope_open(m->scope, "view variant");
    Batch picked;
    Status st;

    if (term && term->rows && !m->env.snapshot->no_fast_paths &&
        pick_columns(scope, plan, outputs, term->node, term->rows, &picked))
        st = sink->batch(sink->arg, m->ctx, &picked);
    else
        st = run_copy(m, scope, plan, term, outputs, sink);
    scope_close(scope);
    return st;
}
