// SPDX-License-Identifier: Apache-2.0
//
// Windows: definitions with what they copy from others, their frames, and the plan. Windows over
// the same partitions whose orders are prefixes of each other share a node, and so a sort.
#include "sql/bind/expr/strict.h"
#include "sql/bind/query_int.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/plan/collation_key.h"

// --- definitions -------------------------------------------------------------------------------

Status bind_window_clause(Binder *b, Level *level, const AstList *ast)
{
    Status st = OK;

    for (uint32_t i = 0; i < ast->count; i++) {
        Window window = {.ast = (const AstWindowDef *)ast->items[i]};
        for (uint32_t j = 0; j < level->windows.count; j++) {
            if (str_equal(level->windows.data[j].ast->name, window.ast->name))
                BIND_FAIL(b, ast->items[i]->location, E_WINDOWING,
                          "window \"%.*s\" is already defined", STR_ARGS(window.ast->name));
        }
        array_push(b->scope, &level->windows, window);
    }
done:
    return st;
}

static Status add_key(Binder *b, Level *level, const AstNode *node, SortKey *keys, uint32_t *count)
{
    Status st = OK;
    Expr *expr;

    TRY(bind_expr_in(b, level, CLAUSE_WINDOW, node, &expr));
    TRY(bind_resolve_unknown(b, &expr));
    for (uint32_t i = 0; i < *count; i++) {
        if (expr_equal(keys[i].expr, expr))
            goto done;
    }
    keys[(*count)++] = (SortKey){.expr = expr};
done:
    return st;
}

static Status bind_own_keys(Binder *b, Level *level, Window *window)
{
    Status st = OK;
    const AstWindowDef *ast = window->ast;

    if (ast->partition.count > 0)
        window->partition = scope_new_array(b->scope, SortKey, ast->partition.count);
    for (uint32_t i = 0; i < ast->partition.count; i++)
        TRY(add_key(b, level, ast->partition.items[i], window->partition,
                    &window->partition_count));
    for (uint32_t i = 0; i < window->partition_count; i++) {
        Expr *key = window->partition[i].expr;

        TRY(bind_check_equality(b, key->type.oid, bind_start(key)));
        window->partition[i].expr = bind_equality_key(b, key);
    }
    if (ast->order.count > 0)
        window->order = scope_new_array(b->scope, SortKey, ast->order.count);
    for (uint32_t i = 0; i < ast->order.count; i++) {
        const AstSortKey *key = (const AstSortKey *)ast->order.items[i];
        uint32_t before = window->order_count;
        OrderKey options;
        TRY(add_key(b, level, key->expr, window->order, &window->order_count));
        bool is_new = window->order_count > before;
        TRY(bind_sort_options(b, key, is_new ? window->order[before].expr : NULL, &options));
        if (!is_new)
            continue;
        if (!options.by_code_point) {
            TRY(bind_check_collation(b, window->order[before].expr));
            window->order[before].expr = bind_collation_key(b, window->order[before].expr);
        }
        window->order[before].descending = options.descending;
        window->order[before].nulls_first = options.nulls_first;
    }
done:
    return st;
}

static Status framed_base(Binder *b, const AstWindowDef *ast)
{
    Status st = error_raise(b->ctx, E_WINDOWING,
                            "cannot copy window \"%.*s\" because it has a frame clause",
                            STR_ARGS(ast->base));

    if (ast->name.ptr == NULL && ast->order.count == 0 && !ast->frame_given)
        error_hint(b->ctx, "Omit the parentheses in this OVER clause.");
    return bind_at(b, ast->node.location, st);
}

/* WINDOW b AS (a …): the partition and, unless it has its own, the order of a window before it. */
static Status copy_base(Binder *b, const Level *level, Window *window)
{
    Status st = OK;
    const AstWindowDef *ast = window->ast;
    int32_t location = ast->node.location;
    const Window *base = level->windows.data;

    if (ast->base.ptr == NULL)
        goto done;
    while (base < window && (base->ast->name.ptr == NULL || !str_equal(base->ast->name, ast->base)))
        base++;
    if (base == window)
        BIND_FAIL(b, location, E_UNDEFINED_OBJECT, "window \"%.*s\" does not exist",
                  STR_ARGS(ast->base));
    if (ast->partition.count > 0)
        BIND_FAIL(b, location, E_WINDOWING,
                  "cannot override PARTITION BY clause of window \"%.*s\"", STR_ARGS(ast->base));
    if (ast->order.count > 0 && base->order_count > 0)
        BIND_FAIL(b, location, E_WINDOWING, "cannot override ORDER BY clause of window \"%.*s\"",
                  STR_ARGS(ast->base));
    if (base->ast->frame_given)
        TRY(framed_base(b, ast));
    window->partition = base->partition;
    window->partition_count = base->partition_count;
    if (ast->order.count == 0) {
        window->order = base->order;
        window->order_count = base->order_count;
    }
done:
    return st;
}

// --- frames ------------------------------------------------------------------------------------

static bool find_column(void *arg, Expr *expr)
{
    int32_t *location = arg;

    if (expr->kind == EXPR_COLUMN || (expr->kind == EXPR_SUBQUERY && expr->subquery.outer_count))
        *location = MAX(expr->location, 0);
    return *location < 0;
}

/* What may be added to a value of the column's type; 0: nothing. */
static Oid range_offset_type(Oid column)
{
    switch (column) {
    case OID_INT2:
    case OID_INT4:
    case OID_INT8: return OID_INT8;
    case OID_FLOAT4:
    case OID_FLOAT8: return OID_FLOAT8;
    case OID_NUMERIC: return OID_NUMERIC;
    case OID_DATE:
    case OID_TIME:
    case OID_TIMETZ:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ:
    case OID_INTERVAL: return OID_INTERVAL;
    default: return OID_INVALID;
    }
}

static Status coerce_range_offset(Binder *b, const Window *window, Expr **offset)
{
    Status st = OK;
    Oid column = window->order[0].expr->type.oid, wanted = range_offset_type(column);
    int32_t location = (*offset)->location;

    if (wanted == OID_INVALID)
        BIND_FAIL(b, location, E_FEATURE_NOT_SUPPORTED,
                  "RANGE with offset PRECEDING/FOLLOWING is not supported for column type %s",
                  bind_type_name(b, column));
    if (!bind_has_cast(b, (*offset)->type.oid, wanted, CAST_IMPLICIT)) {
        st = error_raise(b->ctx, E_FEATURE_NOT_SUPPORTED,
                         "RANGE with offset PRECEDING/FOLLOWING is not supported for column type "
                         "%s and offset type %s",
                         bind_type_name(b, column), bind_type_name(b, (*offset)->type.oid));
        error_hint(b->ctx, "Cast the offset value to an appropriate type.");
        TRY(bind_at(b, location, st));
    }
    TRY(bind_coerce(b, *offset, sql_type(wanted), CAST_IMPLICIT, location, offset));
    TRY(bind_plain_numeric(b, offset));
done:
    return st;
}

static Status bind_offset(Binder *b, Level *level, const Window *window, const AstNode *ast,
                          Expr **out)
{
    static const Clause clauses[] = {[AST_FRAME_RANGE] = CLAUSE_FRAME_RANGE,
                                     [AST_FRAME_ROWS] = CLAUSE_FRAME_ROWS,
                                     [AST_FRAME_GROUPS] = CLAUSE_FRAME_GROUPS};
    static const char *const words[] = {"RANGE", "ROWS", "GROUPS"};
    Status st = OK;
    AstFrameMode mode = window->ast->mode;
    int32_t variable = -1;

    if (ast == NULL)
        goto done;
    TRY(bind_expr_in(b, level, clauses[mode], ast, out));
    if (mode == AST_FRAME_RANGE)
        TRY(coerce_range_offset(b, window, out));
    else
        TRY(bind_coerce_specific(b, *out, OID_INT8, words[mode], out));
    expr_walk(*out, find_column, &variable);
    if (variable >= 0)
        BIND_FAIL(b, variable, E_INVALID_COLUMN_REFERENCE,
                  "argument of %s must not contain variables", words[mode]);
done:
    return st;
}

static Status bind_frame(Binder *b, Level *level, Window *window)
{
    Status st = OK;
    const AstWindowDef *ast = window->ast;
    bool offsets = ast->start_offset != NULL || ast->end_offset != NULL;
    int32_t location = ast->node.location;

    window->frame = (WindowFrame){.order_count = window->order_count,
                                  .mode = ast->mode,
                                  .start = ast->start,
                                  .end = ast->end,
                                  .exclude = ast->exclude};
    if (ast->mode == AST_FRAME_RANGE && offsets && window->order_count != 1)
        BIND_FAIL(b, location, E_WINDOWING,
                  "RANGE with offset PRECEDING/FOLLOWING requires exactly one ORDER BY column");
    if (ast->mode == AST_FRAME_GROUPS && window->order_count == 0)
        BIND_FAIL(b, location, E_WINDOWING, "GROUPS mode requires an ORDER BY clause");
    TRY(bind_offset(b, level, window, ast->start_offset, &window->frame.start_offset));
    TRY(bind_offset(b, level, window, ast->end_offset, &window->frame.end_offset));
done:
    return st;
}

Status bind_windows(Binder *b, Level *level)
{
    Status st = OK;

    for (uint32_t i = 0; i < level->windows.count; i++) {
        Window *window = &level->windows.data[i];
        TRY(bind_own_keys(b, level, window));
        TRY(copy_base(b, level, window));
        TRY(bind_frame(b, level, window));
    }
done:
    return st;
}

static Status regroup_keys(Binder *b, Grouping *grouping, SortKey *keys, uint32_t count)
{
    Status st = OK;

    for (uint32_t i = 0; i < count; i++)
        TRY(bind_regroup(b, grouping, &keys[i].expr));
done:
    return st;
}

Status bind_regroup_windows(Binder *b, Grouping *grouping)
{
    Status st = OK;
    const Level *level = grouping->level;

    for (uint32_t i = 0; i < level->window_calls.count; i++) {
        Expr **call = &level->window_calls.data[i].call;
        TRY(bind_regroup(b, grouping, call));
        if ((*call)->kind == EXPR_AGG && (*call)->agg.filter)
            TRY(bind_regroup(b, grouping, &(*call)->agg.filter));
    }
    for (uint32_t i = 0; i < level->windows.count; i++) {
        const Window *window = &level->windows.data[i];
        if (window->ast->base.ptr == NULL)
            TRY(regroup_keys(b, grouping, window->partition, window->partition_count));
        if (window->ast->order.count > 0)
            TRY(regroup_keys(b, grouping, window->order, window->order_count));
    }
done:
    return st;
}

// --- the plan ----------------------------------------------------------------------------------

static bool same_key(const SortKey *a, const SortKey *b)
{
    return a->descending == b->descending && a->nulls_first == b->nulls_first &&
           expr_equal(a->expr, b->expr);
}

static bool same_partition(const Window *a, const Window *b)
{
    uint32_t found = 0;

    for (uint32_t i = 0; i < a->partition_count; i++) {
        for (uint32_t j = 0; j < b->partition_count; j++)
            found += expr_equal(a->partition[i].expr, b->partition[j].expr);
    }
    return a->partition_count == b->partition_count && found == a->partition_count;
}

/* True if rows in the order of `sorted` are in that of `window`. */
static bool is_served(const Window *window, const Window *sorted)
{
    if (window->order_count > sorted->order_count || !same_partition(window, sorted))
        return false;
    for (uint32_t i = 0; i < window->order_count; i++) {
        if (!same_key(&window->order[i], &sorted->order[i]))
            return false;
    }
    return true;
}

/* The window with the longest order that serves this one; the first of equals. */
static uint32_t leader_of(const Level *level, const bool *is_used, uint32_t at)
{
    const Window *windows = level->windows.data;
    uint32_t best = at;

    for (uint32_t i = 0; i < level->windows.count; i++) {
        if (!is_used[i] || !is_served(&windows[at], &windows[i]))
            continue;
        uint32_t more = windows[i].order_count, held = windows[best].order_count;
        if (more > held || (more == held && i < best))
            best = i;
    }
    return best;
}

static void set_keys(Binder *b, WindowPlan *plan, const Window *window)
{
    plan->partition_count = window->partition_count;
    plan->keys_count = window->partition_count + window->order_count;
    plan->keys = scope_new_array(b->scope, SortKey, plan->keys_count + 1);
    for (uint32_t i = 0; i < window->partition_count; i++)
        plan->keys[i] = window->partition[i];
    for (uint32_t i = 0; i < window->order_count; i++)
        plan->keys[window->partition_count + i] = window->order[i];
}

/* The outputs of the projection below the windows. The volatile keys start at `first`. */
typedef struct SharedKeys {
    Binder *b;
    TargetList outputs;
    uint32_t first;
    ColumnId *ids;
} SharedKeys;

static uint32_t find_shared(const SharedKeys *shared, const Expr *expr)
{
    uint32_t at = shared->first;

    while (at < shared->outputs.count && !expr_equal(shared->outputs.data[at].expr, expr))
        at++;
    return at;
}

static void share_volatile(SharedKeys *shared, const SortKey *keys, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        Expr *value = collation_key_order(keys[i].expr).len ? keys[i].expr->args[0] : keys[i].expr;

        if (expr_is_volatile(value) && find_shared(shared, value) == shared->outputs.count)
            array_push(shared->b->scope, &shared->outputs,
                       (Target){.expr = value, .name = STR("window key")});
    }
}

/* Outermost first, since one key may contain another. */
static Expr *use_shared(const SharedKeys *shared, const Expr *expr)
{
    Scope *scope = shared->b->scope;
    uint32_t at = find_shared(shared, expr);

    if (at < shared->outputs.count) {
        Expr *column = expr_column(scope, shared->ids[at], expr->type, "window key");

        column->column.declared = bind_reported_typmod(expr) == expr->type.typmod;
        column->collation = expr->collation;
        column->location = expr->location;
        return column;
    }
    Expr *copy = scope_new(scope, Expr);

    *copy = *expr;
    copy->args = scope_new_array(scope, Expr *, expr->args_count + 1);
    for (uint32_t i = 0; i < expr->args_count; i++)
        copy->args[i] = use_shared(shared, expr->args[i]);
    return copy;
}

static void use_shared_in_keys(const SharedKeys *shared, SortKey *keys, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        keys[i].expr = use_shared(shared, keys[i].expr);
}

Plan *bind_share_window_keys(Binder *b, Level *level, TargetList *targets, Plan *child)
{
    SharedKeys shared = {.b = b, .first = child->columns_count};

    for (uint32_t i = 0; level->window_calls.count && i < child->columns_count; i++) {
        const PlanColumn *column = &child->columns[i];
        Target kept = {.expr = expr_column(b->scope, column->id, column->type, column->name),
                       .name = str_from(column->name)};

        array_push(b->scope, &shared.outputs, kept);
    }
    for (uint32_t i = 0; i < level->window_calls.count; i++) {
        const Window *window = &level->windows.data[level->window_calls.data[i].window];

        share_volatile(&shared, window->partition, window->partition_count);
        share_volatile(&shared, window->order, window->order_count);
    }
    if (shared.outputs.count <= shared.first)
        return child;
    shared.ids = scope_new_array(b->scope, ColumnId, shared.outputs.count);
    Plan *plan = bind_project(b, level, child, &shared.outputs, shared.ids);

    for (uint32_t i = 0; i < level->windows.count; i++) {
        const Window *window = &level->windows.data[i];

        use_shared_in_keys(&shared, window->partition, window->partition_count);
        use_shared_in_keys(&shared, window->order, window->order_count);
    }
    for (uint32_t i = 0; i < level->window_calls.count; i++)
        level->window_calls.data[i].call = use_shared(&shared, level->window_calls.data[i].call);
    for (uint32_t i = 0; i < targets->count; i++)
        targets->data[i].expr = use_shared(&shared, targets->data[i].expr);
    return plan;
}

static Plan *window_plan(Binder *b, const Level *level, const uint32_t *leaders, uint32_t leader,
                         Plan *child)
{
    uint32_t calls = level->window_calls.count, count = child->columns_count;
    Plan *plan = plan_new(b->scope, PLAN_WINDOW, count + calls);
    WindowPlan *window = &plan->window;

    plan->children[0] = child;
    if (count > 0)
        memcpy(plan->columns, child->columns, count * sizeof *plan->columns);
    set_keys(b, window, &level->windows.data[leader]);
    window->frames_count = level->windows.count;
    window->frames = scope_new_array(b->scope, WindowFrame, level->windows.count);
    window->frame_at = scope_new_array(b->scope, uint32_t, calls);
    for (uint32_t i = 0; i < level->windows.count; i++)
        window->frames[i] = level->windows.data[i].frame;
    for (uint32_t i = 0; i < calls; i++) {
        const WindowEntry *entry = &level->window_calls.data[i];
        if (leaders[entry->window] != leader)
            continue;
        window->frame_at[window->calls.count] = entry->window;
        array_push(b->scope, &window->calls, entry->call);
        plan->columns[count++] =
            (PlanColumn){entry->id, entry->call->type, bind_window_column_name(b, entry->call)};
    }
    plan->columns_count = count;
    return window->calls.count ? plan : child;
}

Status bind_window_plan(Binder *b, const Level *level, Plan **plan)
{
    Status st = OK;
    uint32_t count = level->windows.count;

    if (count == 0)
        return OK;
    uint32_t *leaders = scope_new_array(b->scope, uint32_t, count);
    bool *is_used = scope_new_array(b->scope, bool, count);
    for (uint32_t i = 0; i < level->window_calls.count; i++)
        is_used[level->window_calls.data[i].window] = true;
    for (uint32_t i = 0; i < count; i++) {
        TRY(ctx_check_cancel(b->ctx));
        leaders[i] = leader_of(level, is_used, i);
    }
    for (uint32_t i = 0; i < count; i++) {
        TRY(ctx_check_cancel(b->ctx));
        if (leaders[i] == i)
            *plan = window_plan(b, level, leaders, i, *plan);
    }
done:
    return st;
}
