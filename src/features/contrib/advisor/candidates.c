// SPDX-License-Identifier: Apache-2.0
//
// A walk over the plan notes how each table's columns and expressions are used. A table then gets a
// candidate for each such key alone, and for its equality keys followed by each other key.
// See candidates.h.
#include "features/contrib/advisor/candidates.h"

#include "base/map.h"
#include "catalog/acl.h"
#include "catalog/partition/partition.h"
#include "func/quote.h"
#include "sql/plan/routine_call.h"
#include "sql/plan/seen_plans.h"

#define USES_MAX          64u /* for the whole statement, since each costs up to two plans */
#define EQUALITY_KEYS_MAX 3u

typedef enum UseKind { USE_EQUALITY, USE_RANGE, USE_JOIN, USE_ORDER, USE_SEARCH } UseKind;

typedef struct KeyUse {
    const Table *table;
    UseKind kind;
    Str keys; /* as CREATE INDEX has them; only USE_ORDER has several */
} KeyUse;

/* The table column that a column of the plan comes from. */
typedef struct Origin {
    const Table *table;
    const char *name; /* quoted */
} Origin;

typedef struct Walk {
    Scope *scope;
    const Catalog *catalog;
    Oid role;
    U64Map *origins; /* by ColumnId */
    SeenPlans subqueries;
    ARRAY(KeyUse) uses;
} Walk;

/* Moves the text into the scope, with a terminator. */
static Str finish_text(Scope *scope, StrBuf *text)
{
    Str kept = str_from(str_to_c(scope, strbuf_str(text)));

    strbuf_free(text);
    return kept;
}

// --- keys ---------------------------------------------------------------------------------------

typedef struct KeyText {
    const Walk *walk;
    const Table *table; /* of its columns */
    bool is_unsuitable;
} KeyText;

static Expr *name_column(void *arg, Expr *expr)
{
    KeyText *key = arg;

    key->is_unsuitable |= expr->kind == EXPR_PARAM || expr->kind == EXPR_SUBQUERY;
    if (expr->kind != EXPR_COLUMN)
        return expr;
    const Origin *origin = u64map_get(key->walk->origins, expr->column.id);
    if (origin == NULL || (key->table && key->table != origin->table)) {
        key->is_unsuitable = true;
        return expr;
    }
    key->table = origin->table;
    return expr_column(key->walk->scope, expr->column.id, expr->type, origin->name);
}

/* An index runs its functions as the table's owner and as each writer. A role that lacks the
   owner's privileges would gain them through its function, if somebody followed the advice. */
static bool check_routine_owner(void *arg, Expr *expr)
{
    KeyText *key = arg;
    bool is_call = expr->kind == EXPR_FUNC || expr->kind == EXPR_NULLIF || expr->kind == EXPR_ANY;

    if (is_call && expr->func.info && expr->func.info->is_routine) {
        Oid author = ((const RoutineCall *)expr->func.info)->routine->head.object.owner;

        key->is_unsuitable |= !acl_has_role(key->walk->catalog, author, key->table->object.owner);
    }
    return true;
}

/* Appends the expression as a key and returns its table; NULL unless it is of exactly one. */
static const Table *append_key(const Walk *walk, Expr *expr, StrBuf *out)
{
    KeyText key = {.walk = walk};

    if (expr->kind == EXPR_CAST && !expr->cast.explicit_cast)
        expr = expr->args[0];
    const Expr *named = expr_rewrite(walk->scope, expr_without_text_cast(expr), name_column, &key);
    if (key.table)
        expr_walk(expr, check_routine_owner, &key);
    if (key.is_unsuitable || key.table == NULL)
        return NULL;
    bool needs_parentheses =
        named->kind != EXPR_COLUMN && (named->kind != EXPR_FUNC || !named->func.op);
    strbuf_append_c(out, needs_parentheses ? "(" : "");
    expr_print(out, named);
    strbuf_append_c(out, needs_parentheses ? ")" : "");
    return key.table;
}

static void add_use(Walk *walk, KeyUse use)
{
    for (uint32_t i = 0; i < walk->uses.count; i++) {
        const KeyUse *known = &walk->uses.data[i];
        if (known->table == use.table && known->kind == use.kind &&
            str_equal(known->keys, use.keys))
            return;
    }
    if (use.table && walk->uses.count < USES_MAX) {
        use.keys = str_copy(walk->scope, use.keys);
        array_push(walk->scope, &walk->uses, use);
    }
}

static void note_key(Walk *walk, Expr *expr, UseKind kind)
{
    StrBuf text = {0};
    const Table *table = append_key(walk, expr, &text);

    add_use(walk, (KeyUse){table, kind, strbuf_str(&text)});
    strbuf_free(&text);
}

static void note_keys(Walk *walk, const ExprList *exprs, UseKind kind)
{
    for (uint32_t i = 0; i < exprs->count; i++)
        note_key(walk, exprs->data[i], kind);
}

/* `equality` is the kind of use that a test for equality counts as. */
static void note_condition(Walk *walk, Expr *condition, UseKind equality)
{
    bool has_operator = condition->kind == EXPR_FUNC && condition->func.op;
    OperatorMeaning means = has_operator ? condition->func.op->means : (OperatorMeaning){0};

    if (condition->kind == EXPR_IS_NULL && !condition->test.negated)
        note_key(walk, condition->args[0], equality);
    if (condition->kind == EXPR_IN || condition->kind == EXPR_ANY)
        note_key(walk, condition->args[0], USE_RANGE);
    for (uint32_t i = 0; has_operator && i < condition->args_count; i++) {
        if (means.compare == COMPARE_EQ)
            note_key(walk, condition->args[i], equality);
        else if (means.kind == OPERATOR_SEARCH)
            note_key(walk, condition->args[i], USE_SEARCH);
        else if (means.compare != COMPARE_NE)
            note_key(walk, condition->args[i], USE_RANGE);
    }
    for (uint32_t i = 0; i < condition->args_count; i++) {
        if (condition->kind == EXPR_OR || condition->kind == EXPR_AND)
            note_condition(walk, condition->args[i], USE_RANGE);
    }
}

static void note_conditions(Walk *walk, const ExprList *conditions, UseKind equality)
{
    for (uint32_t i = 0; i < conditions->count; i++)
        note_condition(walk, conditions->data[i], equality);
}

/* An index can be read backwards, so its first key is ascending. */
static void note_order(Walk *walk, const SortKey *keys, uint32_t count)
{
    const Table *table = NULL;
    StrBuf text = {0};

    for (uint32_t i = 0; i < count; i++) {
        strbuf_append_c(&text, i ? ", " : "");
        const Table *own = append_key(walk, keys[i].expr, &text);
        table = i == 0 || own == table ? own : NULL;
        if (keys[i].descending != keys[0].descending)
            strbuf_append_c(&text, " DESC");
        if (keys[i].nulls_first != keys[i].descending)
            strbuf_append_c(&text, keys[i].nulls_first != keys[0].descending ? " NULLS FIRST"
                                                                             : " NULLS LAST");
    }
    add_use(walk, (KeyUse){table, USE_ORDER, strbuf_str(&text)});
    strbuf_free(&text);
}

// --- the walk -----------------------------------------------------------------------------------

static const char *column_name(Scope *scope, const Table *table, uint32_t position)
{
    StrBuf name = {0};

    sql_quote_identifier(&name, table->columns[position].name);
    return finish_text(scope, &name).ptr;
}

static void note_scan(Walk *walk, const Plan *plan)
{
    const ScanPlan *scan = &plan->scan;
    const Table *root = (const Table *)catalog_by_oid(walk->catalog, scan->table->object.oid);

    for (const Table *parent = root; parent;
         parent = catalog_partition_parent(walk->catalog, walk->scope, root->object.oid))
        root = parent;
    if (root == NULL || !(acl_privileges(walk->catalog, walk->role, &root->object) & ACL_SELECT))
        return;
    for (uint32_t i = 0; i < plan->columns_count - scan->with_key; i++) {
        if (scan->column_at[i] >= scan->table->columns_count) /* a system column */
            continue;
        Origin *origin = scope_new(walk->scope, Origin);
        *origin = (Origin){root, column_name(walk->scope, scan->table, scan->column_at[i])};
        u64map_put(walk->origins, plan->columns[i].id, origin);
    }
    /* The conditions that an existing index serves are no longer among the filters. */
    uint32_t equal_count = scan->bounds.equal_count;
    bool has_range = scan->bounds.low || scan->bounds.high || key_bounds_has_list(&scan->bounds);
    for (uint32_t part = 0; part < equal_count + has_range; part++) {
        uint32_t position = key_part_position(scan->table, scan->index, part);
        if (position < scan->table->columns_count)
            add_use(walk, (KeyUse){root, part < equal_count ? USE_EQUALITY : USE_RANGE,
                                   str_from(column_name(walk->scope, scan->table, position))});
    }
    note_conditions(walk, &scan->filters, USE_EQUALITY);
}

static void copy_origin(Walk *walk, ColumnId from, ColumnId to)
{
    Origin *origin = u64map_get(walk->origins, from);

    if (origin)
        u64map_put(walk->origins, to, origin);
}

static void note_node(Walk *walk, const Plan *plan)
{
    switch (plan->kind) {
    case PLAN_SCAN: note_scan(walk, plan); break;
    case PLAN_FILTER: note_conditions(walk, &plan->filter.conditions, USE_EQUALITY); break;
    case PLAN_SORT: note_order(walk, plan->sort.keys, plan->sort.keys_count); break;
    case PLAN_JOIN:
        note_keys(walk, &plan->join.left_keys, USE_JOIN);
        note_keys(walk, &plan->join.right_keys, USE_JOIN);
        note_conditions(walk, &plan->join.residual, USE_JOIN);
        break;
    case PLAN_AGGREGATE:
        for (uint32_t i = 0; i < plan->aggregate.aggs.count; i++) {
            const Expr *call = plan->aggregate.aggs.data[i];
            if (call->agg.info->known == AGG_MIN || call->agg.info->known == AGG_MAX)
                note_key(walk, call->args[0], USE_ORDER);
        }
        break;
    case PLAN_PROJECT:
        for (uint32_t i = 0; i < plan->columns_count; i++) {
            if (plan->project.exprs.data[i]->kind == EXPR_COLUMN)
                copy_origin(walk, plan->project.exprs.data[i]->column.id, plan->columns[i].id);
        }
        break;
    case PLAN_SETOP:
        for (uint32_t i = 0; i < plan->columns_count; i++)
            copy_origin(walk, plan->children[0]->columns[i].id, plan->columns[i].id);
        break;
    default: break;
    }
}

static void walk_plan(Walk *walk, Plan *plan);

static bool walk_subquery(void *arg, Expr *expr)
{
    Walk *walk = arg;

    if (expr->kind == EXPR_SUBQUERY && seen_plans_add(&walk->subqueries, expr->subquery.plan))
        walk_plan(walk, expr->subquery.plan);
    return true;
}

static void walk_subqueries(void *walk, Expr **expr)
{
    expr_walk(*expr, walk_subquery, walk);
}

static void walk_plan(Walk *walk, Plan *plan)
{
    for (int i = 0; i < 2; i++) {
        if (plan->children[i])
            walk_plan(walk, plan->children[i]);
    }
    note_node(walk, plan);
    plan_each_expr(plan, walk_subqueries, walk);
}

// --- candidates ---------------------------------------------------------------------------------

static void add_candidate(const Walk *walk, const KeyUse *use, Str leading, IndexCandidates *out)
{
    StrBuf text = {0};

    strbuf_append_c(&text, "CREATE INDEX ON ");
    sql_quote_identifier(&text, catalog_by_oid(walk->catalog, use->table->object.schema)->name);
    strbuf_append_char(&text, '.');
    sql_quote_identifier(&text, use->table->object.name);
    strbuf_append_c(&text, use->kind == USE_SEARCH ? " USING gin (" : " (");
    strbuf_append_str(&text, leading);
    strbuf_append_str(&text, use->keys);
    strbuf_append_char(&text, ')');
    Str definition = finish_text(walk->scope, &text);
    for (uint32_t i = 0; i < out->count; i++) {
        if (str_equal(out->data[i].definition, definition))
            return;
    }
    array_push(walk->scope, out, (IndexCandidate){use->table, definition});
}

/* The equality keys of the same table, each followed by a comma. An equality key gets only those
   that were found before it, so that the candidates are the prefixes of one list. */
static Str leading_keys(const Walk *walk, const KeyUse *last)
{
    const KeyUse *end = last->kind == USE_EQUALITY ? last : walk->uses.data + walk->uses.count;
    uint32_t count = 0;
    StrBuf text = {0};

    for (const KeyUse *use = walk->uses.data; use < end && count < EQUALITY_KEYS_MAX; use++) {
        if (use->table != last->table || use->kind != USE_EQUALITY ||
            str_equal(use->keys, last->keys))
            continue;
        strbuf_append_str(&text, use->keys);
        strbuf_append_c(&text, ", ");
        count++;
    }
    return finish_text(walk->scope, &text);
}

IndexCandidates index_candidates_find(Scope *scope, const Catalog *catalog, Oid role, Plan *plan)
{
    Walk walk = {.scope = scope, .catalog = catalog, .role = role, .origins = u64map_new(scope)};
    IndexCandidates found = {0};

    walk_plan(&walk, plan);
    for (uint32_t i = 0; i < walk.uses.count; i++)
        add_candidate(&walk, &walk.uses.data[i], STR(""), &found);
    for (uint32_t i = 0; i < walk.uses.count; i++) {
        const KeyUse *use = &walk.uses.data[i];
        if (use->kind != USE_SEARCH)
            add_candidate(&walk, use, leading_keys(&walk, use), &found);
    }
    return found;
}
