// SPDX-License-Identifier: Apache-2.0
//
// time_bucket_gapfill, locf and interpolate, with TimescaleDB's meanings, as ordinary plan nodes
// above the aggregate and HAVING. A window gives each row its neighbours, a set function repeats it
// for the missing buckets next to it, and a projection makes the aggregates of those copies NULL.
// That projection also computes locf and interpolate. It takes over the ids of the bucket and the
// aggregates, so the rest of the query sees the filled rows. One thread.
#include "func/analytics/gapfill.h"

#include "sql/bind/analytic/analytic.h"
#include "sql/plan/effects.h"

typedef struct Filled {
    Expr *call;  /* of locf or interpolate */
    ColumnId id; /* of its result */
    Expr *value, *next_value;
} Filled;

typedef struct Filling {
    Binder *b;
    Level *level;
    Status status;
    Plan *aggregate, *plan;
    uint32_t bucket_at;  /* among the aggregate's columns */
    ColumnId *final_ids; /* of those columns */
    Expr *args[GAP_ARGUMENTS];
    ARRAY(Filled) filled;
} Filling;

static GapMarker marker_of(const Expr *expr)
{
    return expr->kind == EXPR_FUNC ? gapfill_marker(expr->func.info) : GAP_NO_MARKER;
}

bool bind_has_gapfill(const Grouping *grouping)
{
    for (uint32_t i = 0; i < grouping->groups.count; i++) {
        if (marker_of(grouping->groups.data[i]) == GAP_BUCKET)
            return true;
    }
    return false;
}

// --- expressions --------------------------------------------------------------------------------

static Expr *column_at(Binder *b, const Plan *plan, uint32_t at)
{
    const PlanColumn *column = &plan->columns[at];

    return expr_column(b->scope, column->id, column->type, column->name);
}

/* The built-in overload for exactly these arguments, whatever users have defined. */
static Expr *call_extra(Binder *b, const char *name, Expr *const *args, uint32_t args_count)
{
    uint32_t count;
    const FuncInfo *const *all = func_extras(str_from(name), &count);
    const FuncInfo *found = NULL;

    for (uint32_t i = 0; i < count; i++) {
        bool fits = all[i]->args_count == args_count;

        for (uint32_t k = 0; fits && k < args_count; k++)
            fits = all[i]->args[k] == args[k]->type.oid;
        found = fits ? all[i] : found;
    }
    ASSERT(found);
    Expr *call = expr_new(b->scope, EXPR_FUNC, sql_type(found->result), args_count);

    call->func.info = found;
    for (uint32_t i = 0; i < args_count; i++)
        call->args[i] = expr_copy(b->scope, args[i]);
    return call;
}

static Expr *make_binary(Binder *b, ExprKind kind, SqlType type, const Expr *x, const Expr *y)
{
    Expr *expr = expr_new(b->scope, kind, type, 2);

    expr->args[0] = expr_copy(b->scope, x);
    expr->args[1] = expr_copy(b->scope, y);
    return expr;
}

static Expr *is_not_null(Binder *b, const Expr *value)
{
    Expr *test = expr_new(b->scope, EXPR_IS_NULL, sql_type(OID_BOOL), 1);

    test->args[0] = expr_copy(b->scope, value);
    test->test.negated = true;
    return test;
}

static Expr *value_if(Binder *b, const Expr *condition, const Expr *value)
{
    return expr_guarded(b->scope, expr_copy(b->scope, condition), expr_copy(b->scope, value));
}

// --- the range ----------------------------------------------------------------------------------

static bool is_time(const Expr *operand, const Expr *time)
{
    return expr_equal(operand, time) ||
           (time->kind == EXPR_CAST && time->type.oid == OID_INT8 &&
            type_info(operand->type.oid)->category == 'N' && expr_equal(operand, time->args[0]));
}

/* Narrows `range` if the condition compares the time with a value that all rows share. */
static Status note_bound(Binder *b, const Expr *condition, const Expr *time, Expr **range)
{
    Status st = OK;
    Expr *bound;

    if (condition->kind != EXPR_FUNC || !condition->func.op || condition->args_count != 2)
        return OK;
    CompareOp op = condition->func.op->means.compare;
    bool is_swapped = is_time(condition->args[1], time);

    bound = condition->args[!is_swapped];
    if (op == COMPARE_NONE || !is_time(condition->args[is_swapped], time) ||
        !expr_is_invariant(bound))
        return OK;
    op = is_swapped ? compare_commute(op) : op;
    TRY(bind_coerce(b, bound, sql_type(time->type.oid), CAST_EXPLICIT, bound->location, &bound));
    Expr **start = &range[GAP_START], **end = &range[op == COMPARE_LT ? GAP_BEFORE : GAP_THROUGH];

    if (compare_bounds_below(op))
        *start = *start ? make_binary(b, EXPR_GREATEST, bound->type, *start, bound) : bound;
    if (compare_bounds_above(op))
        *end = *end ? make_binary(b, EXPR_LEAST, bound->type, *end, bound) : bound;
done:
    return st;
}

static bool is_given(const Expr *arg)
{
    return arg->kind != EXPR_CONST || !arg->constant.is_null;
}

/* The call's own start and finish, or else those that WHERE implies. */
static Status find_range(Binder *b, const Expr *call, Expr *where, Expr **args)
{
    Status st = OK;
    ExprList conditions = {0};

    if (where)
        expr_conjuncts(b->scope, where, &conditions);
    for (uint32_t i = 0; i < conditions.count; i++)
        TRY(note_bound(b, conditions.data[i], call->args[1], args));
    if (call->args_count > 3 && is_given(call->args[call->args_count - 2]))
        args[GAP_START] = call->args[call->args_count - 2];
    if (call->args_count > 3 && is_given(call->args[call->args_count - 1])) {
        args[GAP_BEFORE] = call->args[call->args_count - 1];
        args[GAP_THROUGH] = NULL;
    }
    if (!args[GAP_START] || (!args[GAP_BEFORE] && !args[GAP_THROUGH])) {
        st = error_raise(b->ctx, E_INVALID_PARAMETER_VALUE, "time_bucket_gapfill has no %s",
                         args[GAP_START] ? "finish" : "start");
        error_hint(b->ctx, "Compare its time with both ends of the range in WHERE, or pass them "
                           "as its last arguments.");
        return bind_at(b, call->location, st);
    }
    for (GapArgument i = GAP_BEFORE; i <= GAP_THROUGH; i++)
        args[i] = args[i] ? args[i] : expr_null(b->scope, sql_type(call->type.oid));
done:
    return st;
}

/* The aggregate then groups by time_bucket. */
static Status take_bucket_call(Filling *f, Expr *where)
{
    Status st = OK;
    Binder *b = f->b;
    const ExprList *groups = &f->aggregate->aggregate.groups;
    Expr *call = NULL;

    for (uint32_t i = 0; i < groups->count; i++) {
        if (marker_of(groups->data[i]) != GAP_BUCKET)
            continue;
        if (call)
            BIND_FAIL(b, groups->data[i]->location, E_FEATURE_NOT_SUPPORTED,
                      "a query can group by only one time_bucket_gapfill");
        call = groups->data[i];
        f->bucket_at = i;
    }
    ASSERT(call);
    if (f->aggregate->aggregate.sets_count)
        return bind_unsupported(b, call->location, "grouping sets with time_bucket_gapfill are");
    for (uint32_t i = 0; i < call->args_count; i++) {
        if (i != 1 && !expr_is_invariant(call->args[i]))
            BIND_FAIL(b, bind_start(call->args[i]), E_INVALID_PARAMETER_VALUE,
                      "argument %u of time_bucket_gapfill must be the same for all rows", i + 1);
    }
    bool has_zone = call->args_count % 2 == 1;
    for (uint32_t i = 0; i < call->args_count; i++) /* a varchar may have passed as a text */
        TRY(bind_coerce(b, call->args[i], sql_type(call->func.info->args[i]), CAST_IMPLICIT,
                        call->location, &call->args[i]));
    f->args[GAP_WIDTH] = call->args[0];
    f->args[GAP_ZONE] = has_zone ? call->args[2] : expr_null(b->scope, sql_type(OID_TEXT));
    TRY(find_range(b, call, where, f->args));
    groups->data[f->bucket_at] = call_extra(b, "time_bucket", call->args, has_zone ? 3 : 2);
done:
    return st;
}

// --- ids ----------------------------------------------------------------------------------------

static bool is_aggregate_result(const Level *level, ColumnId id)
{
    for (uint32_t i = 0; i < level->aggs.count; i++) {
        if (level->aggs.data[i].id == id)
            return true;
    }
    return false;
}

/* The columns that gap filling changes get new ids below it. */
static void renumber_columns(Filling *f)
{
    f->final_ids = scope_new_array(f->b->scope, ColumnId, f->aggregate->columns_count);
    for (uint32_t i = 0; i < f->aggregate->columns_count; i++) {
        PlanColumn *column = &f->aggregate->columns[i];

        f->final_ids[i] = column->id;
        if (i == f->bucket_at || is_aggregate_result(f->level, column->id))
            column->id = bind_column_for(f->b, f->level, column_at(f->b, f->aggregate, i));
    }
}

/* 0 if the id is not that of one of the aggregate's columns. */
static ColumnId id_below(const Filling *f, ColumnId id)
{
    for (uint32_t i = 0; i < f->aggregate->columns_count; i++) {
        if (f->final_ids[i] == id)
            return f->aggregate->columns[i].id;
    }
    return 0;
}

/* Whether a column of this query can be read below gap filling, under this or another id. */
static bool exists_below(const Filling *f, ColumnId id)
{
    return bind_column_info(f->b, id)->level != f->level || id_below(f, id);
}

static Expr *move_below(void *arg, Expr *expr)
{
    Filling *f = arg;
    bool can_move = expr->kind != EXPR_COLUMN || exists_below(f, expr->column.id);

    for (uint32_t i = 0; expr->kind == EXPR_SUBQUERY && i < expr->subquery.outer_count; i++) {
        ColumnId id = expr->subquery.outer[i];

        can_move &= bind_column_info(f->b, id)->level != f->level || id_below(f, id) == id;
    }
    if (!can_move && f->status == OK)
        f->status = bind_unsupported(f->b, expr->location,
                                     "in HAVING, locf and interpolate, this use of the groups of "
                                     "time_bucket_gapfill is");
    if (expr->kind == EXPR_COLUMN && id_below(f, expr->column.id))
        expr->column.id = id_below(f, expr->column.id);
    return expr;
}

/* Replaces locf and interpolate by the columns that will hold their results. */
static Expr *take_call(void *arg, Expr *expr)
{
    Filling *f = arg;
    uint32_t at = 0;

    if (marker_of(expr) != GAP_LOCF && marker_of(expr) != GAP_INTERPOLATE)
        return expr;
    while (at < f->filled.count && !expr_equal(f->filled.data[at].call, expr))
        at++;
    if (at == f->filled.count) {
        Filled filled = {.call = expr, .id = bind_column_for(f->b, f->level, expr)};

        filled.value = expr_rewrite(f->b->scope, expr->args[0], move_below, f);
        array_push(f->b->scope, &f->filled, filled);
    }
    Expr *column =
        expr_column(f->b->scope, f->filled.data[at].id, expr->args[0]->type, expr->func.info->name);

    column->location = expr->location;
    return column;
}

// --- the plan -----------------------------------------------------------------------------------

/* A node over f->plan with its columns, and room for `more`. */
static Plan *extend(Filling *f, PlanKind kind, uint32_t more)
{
    Plan *child = f->plan;

    f->plan = plan_new(f->b->scope, kind, child->columns_count + more);
    f->plan->children[0] = child;
    f->plan->columns_count = child->columns_count;
    memcpy(f->plan->columns, child->columns, child->columns_count * sizeof *child->columns);
    for (uint32_t i = 0; kind != PLAN_WINDOW && i < child->columns_count; i++)
        array_push(f->b->scope,
                   kind == PLAN_PROJECT ? &f->plan->project.exprs : &f->plan->project_set.exprs,
                   column_at(f->b, child, i));
    return f->plan;
}

/* Adds an output to f->plan, which computes `list`, and returns its column. */
static Expr *add_output(Filling *f, ExprList *list, Expr *expr, const char *name)
{
    Plan *plan = f->plan;

    array_push(f->b->scope, list, expr);
    plan->columns[plan->columns_count++] =
        (PlanColumn){bind_new_column(f->b, f->level), expr->type, name};
    return column_at(f->b, plan, plan->columns_count - 1);
}

/* Computes the arguments of locf and interpolate. If only the bucket is grouped by, the range is
   filled even without any row: the result is then a column that is NULL in a substitute. */
static Expr *add_values(Filling *f)
{
    Binder *b = f->b;
    Plan *plan = extend(f, PLAN_PROJECT, f->filled.count + 1);

    for (uint32_t i = 0; i < f->filled.count; i++)
        f->filled.data[i].value =
            add_output(f, &plan->project.exprs, f->filled.data[i].value, "value");
    if (f->aggregate->aggregate.groups.count > 1)
        return NULL;
    Expr *exists = add_output(f, &plan->project.exprs, expr_bool(b->scope, true), "exists");

    f->plan = bind_join_plan(b, &(Level){0}, JOIN_LEFT, bind_one_row(b), plan);
    return exists;
}

static Expr *add_neighbour(Filling *f, const char *function, const Expr *value, const char *name)
{
    uint32_t count;
    const WindowInfo *const *all = window_overloads(str_from(function), &count);
    Expr *call = expr_new(f->b->scope, EXPR_WINDOW, value->type, 1);

    ASSERT(all[0]->args_count == 1);
    call->window = all[0];
    call->args[0] = expr_copy(f->b->scope, value);
    return add_output(f, &f->plan->window.calls, call, name);
}

static void add_neighbours(Filling *f)
{
    Binder *b = f->b;
    uint32_t groups = f->aggregate->aggregate.groups.count, calls = f->filled.count + 2;
    WindowPlan *window = &extend(f, PLAN_WINDOW, calls)->window;

    window->keys = scope_new_array(b->scope, SortKey, groups);
    for (uint32_t i = 0; i < groups; i++) {
        if (i != f->bucket_at)
            window->keys[window->partition_count++].expr = column_at(b, f->aggregate, i);
    }
    f->args[GAP_OWN] = column_at(b, f->aggregate, f->bucket_at);
    window->keys[groups - 1].expr = expr_copy(b->scope, f->args[GAP_OWN]);
    window->keys_count = groups;
    window->frames_count = 1;
    window->frames = scope_new(b->scope, WindowFrame);
    *window->frames = (WindowFrame){.order_count = 1,
                                    .mode = AST_FRAME_RANGE,
                                    .start = AST_BOUND_UNBOUNDED_PRECEDING,
                                    .end = AST_BOUND_CURRENT_ROW};
    window->frame_at = scope_new_array(b->scope, uint32_t, calls);
    f->args[GAP_PREVIOUS] = add_neighbour(f, "lag", f->args[GAP_OWN], "previous");
    f->args[GAP_NEXT] = add_neighbour(f, "lead", f->args[GAP_OWN], "next");
    for (uint32_t i = 0; i < f->filled.count; i++) {
        Filled *filled = &f->filled.data[i];

        if (marker_of(filled->call) == GAP_INTERPOLATE)
            filled->next_value = add_neighbour(f, "lead", filled->value, "next value");
    }
}

static Expr *filled_value(Filling *f, const Filled *filled, Expr *bucket, const Expr *is_own)
{
    Binder *b = f->b;
    Expr *own = f->args[GAP_OWN], *choice = value_if(b, is_own, filled->value);

    if (filled->next_value) {
        Expr *line[] = {bucket, own, f->args[GAP_NEXT], filled->value, filled->next_value};

        choice->args[2] = call_extra(b, "gapfill_line", line, ARRAY_COUNT(line));
    } else {
        Expr *is_later = make_binary(b, EXPR_FUNC, sql_type(OID_BOOL), bucket, own);

        is_later->func.op = operator_exact(">", own->type.oid, own->type.oid);
        is_later->func.info = is_later->func.op->func;
        choice->args[2] = value_if(b, is_later, filled->value);
    }
    return choice;
}

static Plan *project_results(Filling *f, Expr *bucket)
{
    Binder *b = f->b;
    uint32_t count = f->aggregate->columns_count;
    Plan *plan = plan_new(b->scope, PLAN_PROJECT, count + f->filled.count);
    Expr *is_own = make_binary(b, EXPR_DISTINCT, sql_type(OID_BOOL), bucket, f->args[GAP_OWN]);

    is_own->test.negated = true;
    plan->children[0] = f->plan;
    for (uint32_t i = 0; i < count; i++) {
        Expr *value = column_at(b, f->aggregate, i);

        if (i == f->bucket_at)
            value = expr_copy(b->scope, bucket);
        else if (value->column.id != f->final_ids[i])
            value = value_if(b, is_own, value);
        plan->columns[i] = f->aggregate->columns[i];
        plan->columns[i].id = f->final_ids[i];
        array_push(b->scope, &plan->project.exprs, value);
    }
    for (uint32_t i = 0; i < f->filled.count; i++) {
        const Filled *filled = &f->filled.data[i];
        Expr *value = filled_value(f, filled, bucket, is_own);

        plan->columns[count + i] =
            (PlanColumn){filled->id, value->type, filled->call->func.info->name};
        array_push(b->scope, &plan->project.exprs, value);
    }
    return plan;
}

Status bind_gapfill(Binder *b, Level *level, const GapfillClauses *clauses, Plan **plan)
{
    Status st = OK;
    Filling f = {.b = b, .level = level, .aggregate = *plan};

    TRY(take_bucket_call(&f, clauses->where));
    renumber_columns(&f);
    for (uint32_t i = 0; i < clauses->above.count; i++)
        *clauses->above.data[i] = expr_rewrite(b->scope, *clauses->above.data[i], take_call, &f);
    f.plan = *plan;
    if (clauses->having)
        f.plan = bind_filter(b, *plan, expr_rewrite(b->scope, clauses->having, move_below, &f));
    TRY(f.status);
    Expr *exists = add_values(&f);

    add_neighbours(&f);
    Expr *bucket = add_output(&f, &extend(&f, PLAN_PROJECT_SET, 1)->project_set.exprs,
                              call_extra(b, "gapfill_buckets", f.args, GAP_ARGUMENTS), "bucket");

    if (exists)
        f.plan = bind_filter(b, f.plan,
                             make_binary(b, EXPR_OR, sql_type(OID_BOOL), is_not_null(b, exists),
                                         is_not_null(b, bucket)));
    *plan = project_results(&f, bucket);
done:
    return st;
}
