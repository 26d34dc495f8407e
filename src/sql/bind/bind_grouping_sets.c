// SPDX-License-Identifier: Apache-2.0
//
// GROUP BY: plain expressions, and GROUPING SETS, ROLLUP and CUBE multiplied out to a list of sets,
// each a word of bits by group. GROUPING(…) is a column that the number of a row's set decides.
#include "sql/bind/expr/strict.h"
#include "sql/bind/query_int.h"

#define SETS_MAX          4096
#define CUBE_ELEMENTS_MAX 12
#define GROUPING_ARGS_MAX 31

typedef ARRAY(uint64_t) SetMasks;

typedef struct Expansion {
    Binder *b;
    Level *level;
    TargetList *targets;
    ExprList exprs;   /* each once for every target that it is: bits are by position here */
    IndexList places; /* of the expressions among the targets; their count for one that is none */
    int32_t location;
    bool sets; /* some item is more than an expression */
} Expansion;

// --- expressions -------------------------------------------------------------------------------

static Status add_expr(Expansion *x, const AstNode *node, uint64_t *mask)
{
    Status st = OK;
    Binder *b = x->b;
    uint32_t at = 0, place;
    Expr *expr;

    if (ast_is(node, AST_ROW)) {
        const AstRow *row = (const AstRow *)node;
        for (uint32_t i = 0; i < row->args.count; i++)
            TRY(add_expr(x, row->args.items[i], mask));
        goto done;
    }
    TRY(bind_group_expr(b, x->level, node, x->targets, &place, &expr));
    while (at < x->exprs.count &&
           (x->places.data[at] != place || !expr_equal(x->exprs.data[at], expr)))
        at++;
    if (at == x->exprs.count) {
        array_push(b->scope, &x->exprs, expr);
        array_push(b->scope, &x->places, place);
    }
    if (x->sets && at >= GROUPS_OF_SETS_MAX)
        BIND_FAIL(b, node->location, E_TOO_MANY_COLUMNS,
                  "grouping sets are limited to %d expressions", GROUPS_OF_SETS_MAX);
    *mask |= at < GROUPS_OF_SETS_MAX ? 1ULL << at : 0;
done:
    return st;
}

// --- sets --------------------------------------------------------------------------------------

static Status too_many_sets(const Expansion *x)
{
    return bind_at(x->b, x->location,
                   error_raise(x->b->ctx, E_STATEMENT_TOO_COMPLEX,
                               "too many grouping sets present (maximum %d)", SETS_MAX));
}

static Status expand(Expansion *x, const AstNode *node, SetMasks *out);

/* ROLLUP and CUBE: subsets of their elements, the whole first. */
static Status expand_subsets(Expansion *x, const AstGroupingSet *set, SetMasks *out)
{
    Status st = OK;
    uint32_t count = set->content.count;
    uint64_t *masks = scope_new_array(x->b->scope, uint64_t, count + 1);
    bool cube = set->kind == AST_GROUPING_CUBE;

    if (cube && count > CUBE_ELEMENTS_MAX)
        return bind_at(x->b, set->node.location,
                       error_raise(x->b->ctx, E_TOO_MANY_COLUMNS, "CUBE is limited to %d elements",
                                   CUBE_ELEMENTS_MAX));
    for (uint32_t i = 0; i < count; i++)
        TRY(add_expr(x, set->content.items[i], &masks[i]));
    uint64_t last = cube ? (1ULL << count) - 1 : count;
    for (uint64_t subset = 0; subset <= last; subset++) {
        uint64_t mask = 0;
        for (uint32_t i = 0; i < count; i++)
            mask |= (cube ? !(subset >> i & 1) : i + subset < count) ? masks[i] : 0;
        array_push(x->b->scope, out, mask);
    }
done:
    return st;
}

static Status expand(Expansion *x, const AstNode *node, SetMasks *out)
{
    Status st = OK;
    const AstGroupingSet *set = (const AstGroupingSet *)node;
    uint64_t mask = 0;

    if (!ast_is(node, AST_GROUPING_SET)) {
        TRY(add_expr(x, node, &mask));
        array_push(x->b->scope, out, mask);
        goto done;
    }
    x->sets |= set->kind != AST_GROUPING_EMPTY;
    switch (set->kind) {
    case AST_GROUPING_EMPTY: array_push(x->b->scope, out, mask); break;
    case AST_GROUPING_ROLLUP:
    case AST_GROUPING_CUBE: TRY(expand_subsets(x, set, out)); break;
    case AST_GROUPING_SETS:
        for (uint32_t i = 0; i < set->content.count; i++)
            TRY(expand(x, set->content.items[i], out));
        break;
    }
    if (out->count > SETS_MAX)
        TRY(too_many_sets(x));
done:
    return st;
}

/* Items of GROUP BY are multiplied: each set of one with each set of the next. */
static Status multiply(Expansion *x, SetMasks *all, const SetMasks *next)
{
    SetMasks product = {0};

    if ((uint64_t)all->count * next->count > SETS_MAX)
        return too_many_sets(x);
    for (uint32_t i = 0; i < all->count; i++) {
        for (uint32_t k = 0; k < next->count; k++) {
            uint64_t mask = all->data[i] | next->data[k];
            array_push(x->b->scope, &product, mask);
        }
    }
    *all = product;
    return OK;
}

static void drop_repeated(SetMasks *sets)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < sets->count; i++) {
        bool repeated = false;
        for (uint32_t k = 0; k < kept; k++)
            repeated |= sets->data[k] == sets->data[i];
        if (!repeated)
            sets->data[kept++] = sets->data[i];
    }
    sets->count = kept;
}

/* Two targets with the same expression can be in different sets. Regrouping finds the first group
   by the expression, so each further target is given its own group here. */
static void separate_equal_targets(const Expansion *x, const Grouping *grouping)
{
    for (uint32_t i = 0; i < x->exprs.count; i++) {
        const Expr *expr = x->exprs.data[i];
        uint32_t first = 0;

        while (!expr_equal(x->exprs.data[first], expr))
            first++;
        if (first == i || x->places.data[i] == x->targets->count)
            continue;
        Target *target = &x->targets->data[x->places.data[i]];

        target->expr =
            expr_column(x->b->scope, grouping->ids.data[i], expr->type, bind_c(x->b, target->name));
        target->expr->column.declared = bind_reported_typmod(expr) == expr->type.typmod;
    }
}

Status bind_group(Binder *b, const AstSelect *ast, TargetList *targets, Grouping *out)
{
    Status st = OK;
    Expansion x = {.b = b, .level = out->level, .targets = targets};
    SetMasks all = {0};
    uint64_t none = 0;

    array_push(b->scope, &all, none);
    for (uint32_t i = 0; i < ast->group.count; i++) {
        SetMasks next = {0};
        x.location = ast->group.items[i]->location;
        TRY(expand(&x, ast->group.items[i], &next));
        TRY(multiply(&x, &all, &next));
    }
    if (ast->group_distinct)
        drop_repeated(&all);
    /* A single set is plain grouping by all that was written. */
    for (uint32_t i = 0; x.sets && all.count > 1 && i < all.count; i++)
        array_push(b->scope, &out->sets, all.data[i]);
    bind_groups(b, out, &x.exprs);
    if (out->sets.count)
        separate_equal_targets(&x, out);
done:
    return st;
}

// --- GROUPING ----------------------------------------------------------------------------------

static bool same_args(const ExprList *a, const ExprList *b)
{
    for (uint32_t i = 0; i < a->count && a->count == b->count; i++) {
        if (!expr_equal(a->data[i], b->data[i]))
            return false;
    }
    return a->count == b->count;
}

static Status not_grouped(Binder *b, const Expr *arg)
{
    return bind_at(b, arg->location,
                   error_raise(b->ctx, E_GROUPING,
                               "arguments to GROUPING must be grouping expressions of the "
                               "associated query level"));
}

Status bind_grouping(Binder *b, Level *level, const AstGrouping *ast, Expr **out)
{
    Status st = OK;
    GroupingEntry entry = {.location = ast->node.location};
    Expr *arg;

    if (ast->args.count > GROUPING_ARGS_MAX)
        BIND_FAIL(b, ast->node.location, E_TOO_MANY_ARGUMENTS,
                  "GROUPING must have fewer than 32 arguments");
    for (uint32_t i = 0; i < ast->args.count; i++) {
        TRY(bind_expr(b, level, ast->args.items[i], &arg));
        array_push(b->scope, &entry.args, arg);
    }
    Level *owner = bind_owner_level(b, level, &entry.args);

    /* A subquery can name only the columns that an outer query groups by. */
    for (uint32_t i = 0; owner != level && bind_is_strict(b) && i < entry.args.count; i++) {
        if (entry.args.data[i]->kind != EXPR_COLUMN)
            return not_grouped(b, entry.args.data[i]);
    }
    level = owner;
    switch (level->clause) {
    case CLAUSE_TARGETS:
    case CLAUSE_HAVING:
    case CLAUSE_QUALIFY:
    case CLAUSE_ORDER:
    case CLAUSE_WINDOW:
    case CLAUSE_DISTINCT_ON: break;
    default:
        BIND_FAIL(b, ast->node.location, E_GROUPING, "grouping operations are not allowed in %s",
                  bind_clause_words(level->clause));
    }
    for (uint32_t i = 0; i < level->groupings.count && entry.id == 0; i++) {
        if (same_args(&level->groupings.data[i].args, &entry.args))
            entry.id = level->groupings.data[i].id;
    }
    if (entry.id == 0) {
        entry.id = bind_new_column(b, level);
        bind_column_info(b, entry.id)->computed = true;
        array_push(b->scope, &level->groupings, entry);
    }
    *out = expr_column(b->scope, entry.id, sql_type(OID_INT4), "grouping");
done:
    return st;
}

/* One bit an argument, the last one lowest: 1 if the set does not hold it. */
static Status grouping_value(Binder *b, const Grouping *grouping, const GroupingEntry *entry,
                             uint64_t set, int32_t *out)
{
    Status st = OK;

    *out = 0;
    for (uint32_t i = 0; i < entry->args.count; i++) {
        uint32_t at = 0;
        while (at < grouping->groups.count &&
               !expr_equal(grouping->groups.data[at], entry->args.data[i]))
            at++;
        if (at == grouping->groups.count)
            TRY(not_grouped(b, entry->args.data[i]));
        bool held = grouping->sets.count == 0 || (set >> at & 1);
        *out = *out << 1 | !held;
    }
done:
    return st;
}

/* (ARRAY[value of set 0, …])[set + 1] */
static Status grouping_expr(Binder *b, const Grouping *grouping, const GroupingEntry *entry,
                            Expr **out)
{
    Status st = OK;
    uint32_t count = grouping->sets.count;
    Expr *values = expr_new(b->scope, EXPR_ARRAY, sql_type(OID_INT4_ARRAY), MAX(count, 1));
    int32_t value;

    TRY(grouping_value(b, grouping, entry, 0, &value));
    *out = bind_int4(b, value);
    if (count == 0)
        goto done;
    for (uint32_t i = 0; i < count; i++) {
        TRY(grouping_value(b, grouping, entry, grouping->sets.data[i], &value));
        values->args[i] = bind_int4(b, value);
    }
    *out = expr_new(b->scope, EXPR_SUBSCRIPT, sql_type(OID_INT4), 2);
    (*out)->args[0] = bind_fold(b, values);
    TRY(bind_apply_op(
        b, STR("+"),
        expr_column(b->scope, grouping->set_column, sql_type(OID_INT4), "grouping set"),
        bind_int4(b, 1), -1, &(*out)->args[1]));
done:
    return st;
}

Status bind_grouping_plan(Binder *b, Grouping *grouping, Plan **plan)
{
    Status st = OK;
    const Level *level = grouping->level;
    const Plan *child = *plan;
    uint32_t count = child->columns_count;

    if (level->groupings.count == 0)
        goto done;
    Plan *project = plan_new(b->scope, PLAN_PROJECT, count + level->groupings.count);
    project->children[0] = *plan;
    for (uint32_t i = 0; i < count; i++) {
        const PlanColumn *column = &child->columns[i];
        Expr *expr = expr_column(b->scope, column->id, column->type, column->name);
        project->columns[i] = *column;
        array_push(b->scope, &project->project.exprs, expr);
    }
    for (uint32_t i = 0; i < level->groupings.count; i++) {
        const GroupingEntry *entry = &level->groupings.data[i];
        Expr *expr;
        TRY(grouping_expr(b, grouping, entry, &expr));
        project->columns[count + i] = (PlanColumn){entry->id, sql_type(OID_INT4), "grouping"};
        array_push(b->scope, &project->project.exprs, expr);
    }
    *plan = project;
done:
    return st;
}
