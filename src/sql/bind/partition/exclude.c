// SPDX-License-Identifier: Apache-2.0
//
// Excludes partitions before they are bound or locked, from comparisons of a plain key column with
// constants. These come from the statement's text, also through a view, or from a trial of the
// query (plan/partition_survey.h). The optimiser prunes what is left by more general conditions
// (partition_prune.c).
#include "sql/ast_walk.h"
#include "sql/bind/partition/partition.h"
#include "types/array.h"

#include <stdlib.h>

// --- the conditions ---

typedef struct Survey {
    const Binder *b;
    bool sees_all; /* no other table of the statement is in sight */
    bool is_simple;
} Survey;

/* In an SQL function, the column of a table that is not in sight here would hide an argument. */
static bool is_doubtful(const Survey *survey, const AstColumnRef *ref)
{
    Variables *variables = survey->b->env->variables;

    return !survey->sees_all && bind_has_variables(survey->b) && ref->path.count &&
           variables->conflict == CONFLICT_USE_COLUMN &&
           variables->find(variables, ref->path.items, ref->path.count).used;
}

/* Binding these nodes a second time has no effect on the statement. */
static bool survey_node(void *arg, AstNode **node)
{
    Survey *survey = arg;

    switch ((*node)->kind) {
    case AST_CONST:
    case AST_CAST:
    case AST_TYPE_NAME:
    case AST_OP:
    case AST_OP_ANY:
    case AST_ARRAY:
    case AST_BOOL_EXPR:
    case AST_BETWEEN:
    case AST_ROW:
    case AST_IN_LIST: break;
    case AST_COLUMN_REF: survey->is_simple &= !is_doubtful(survey, (AstColumnRef *)*node); break;
    case AST_PARAM:
        survey->is_simple &= survey->b->env->param_values || bind_has_variables(survey->b);
        break;
    default: survey->is_simple = false;
    }
    return survey->is_simple;
}

static void add_conjuncts(Binder *b, Level *level, AstNode *node, bool sees_all, ExprList *out)
{
    Survey survey = {b, sees_all, true};
    Expr *bound;

    if (ast_is(node, AST_BOOL_EXPR) && ((AstBoolExpr *)node)->op == AST_AND) {
        const AstList *args = &((AstBoolExpr *)node)->args;
        for (uint32_t i = 0; i < args->count; i++)
            add_conjuncts(b, level, args->items[i], sees_all, out);
        return;
    }
    ast_walk(&node, survey_node, &survey);
    if (survey.is_simple && bind_expr_in(b, level, CLAUSE_WHERE, node, &bound) == OK)
        array_push(b->scope, out, bound);
    error_clear(b->ctx); /* it names another table, or WHERE will report it */
}

/* Whether WHERE sees the table's columns under their own names. An as-of join needs all its right
   rows, since without one it would choose another. */
static bool is_exposed(const AstNode *item, const AstTableRef *ref)
{
    const AstJoin *join = ast_is(item, AST_JOIN) ? (const AstJoin *)item : NULL;

    if (join)
        return !join->alias &&
               (is_exposed(join->left, ref) || (!join->asof && is_exposed(join->right, ref)));
    return item == &ref->node && !(ref->alias && ref->alias->columns.count);
}

// --- the conditions on a view ---

static bool find_window(void *found, AstNode **node)
{
    *(bool *)found |= ast_is(*node, AST_FUNC_CALL) && ((const AstFuncCall *)*node)->over;
    return !*(bool *)found;
}

/* Whether dropping rows of its tables that have some value drops only results with that value. */
static bool passes_conditions(const AstSelect *query)
{
    bool has_window = query->qualify != NULL;

    for (uint32_t i = 0; i < query->targets.count; i++)
        ast_walk(&query->targets.items[i], find_window, &has_window);
    return !has_window && !query->limit && !query->offset && !query->distinct_on.count;
}

/* The view whose query the level is, if conditions on it reach the level's tables. */
static const KnownView *view_above(const Binder *b, const Level *level)
{
    const KnownView *above = b->known_view;

    return above && above->query && above->query->from.items == level->filtered.items &&
                   passes_conditions(above->query)
               ? above
               : NULL;
}

typedef struct Renaming {
    const KnownView *above;
    ColumnId *ids; /* by column of the view; 0: it is no column of the relation */
} Renaming;

static Expr *rename_column(void *arg, Expr *expr)
{
    const Renaming *r = arg;

    for (uint32_t i = 0; expr->kind == EXPR_COLUMN && i < r->above->view->columns_count; i++) {
        if (r->ids[i] && r->above->rows.ids[i] == expr->column.id) {
            expr->column.id = r->ids[i];
            break;
        }
    }
    return expr;
}

static void map_column(Binder *b, Renaming *r, uint32_t at, const Expr *column)
{
    if (at >= r->above->view->columns_count || column->kind != EXPR_COLUMN)
        return;
    const Column *shown = &r->above->view->columns[at];
    if (type_equal(shown->type, column->type) &&
        shown->collation == bind_column_info(b, column->column.id)->collation)
        r->ids[at] = column->column.id;
}

/* `own` has the relation as its only item. */
static void add_view_conditions(Binder *b, const KnownView *above, Level *own, bool is_alone,
                                ExprList *out)
{
    const AstList *targets = &above->query->targets;
    const RangeItem *item = own->items.data[0];
    Renaming r = {above, scope_new_array(b->scope, ColumnId, above->view->columns_count + 1)};
    Expr *column;

    for (uint32_t i = 0, at = 0; i < targets->count; i++) {
        const AstNode *value = ((const AstTarget *)targets->items[i])->value;
        bool is_name = ast_is(value, AST_COLUMN_REF);
        bool is_star = is_name && ((const AstColumnRef *)value)->star;
        if (ast_is(value, AST_INDIRECTION) ||
            (is_star && (!is_alone || ((const AstColumnRef *)value)->excluded.count)))
            break; /* it may stand for any number of columns */
        for (uint32_t k = 0; is_star && k < item->columns_count; k++)
            map_column(b, &r, at + k, item->columns[k].expr);
        if (is_name && !is_star && bind_expr_in(b, own, CLAUSE_WHERE, value, &column) == OK)
            map_column(b, &r, at, column);
        error_clear(b->ctx);
        at += is_star ? item->columns_count : 1;
    }
    for (uint32_t i = 0; i < above->rows.conditions.count; i++)
        array_push(b->scope, out,
                   expr_rewrite(b->scope, above->rows.conditions.data[i], rename_column, &r));
}

static KnownRows rows_wanted(Binder *b, const Level *level, const Table *table, Str name,
                             const AstTableRef *ref)
{
    const KnownView *above = view_above(b, level);
    KnownRows known = {.table = table};
    bool exposed = false;

    for (uint32_t i = 0; i < level->filtered.count; i++)
        exposed |= is_exposed(level->filtered.items[i], ref);
    if (!exposed || (!level->where && !above) || b->env->trace || b->env->defines ||
        b->env->planner.as_written || (b->env->planner.disabled & PLANNER_PRUNING))
        return known;
    bool is_alone = level->filtered.count == 1 && level->filtered.items[0] == &ref->node;
    Level *own = scope_new(b->scope, Level);
    known.ids = scope_new_array(b->scope, ColumnId, table->columns_count + 1);
    for (uint32_t i = 0; i < table->columns_count; i++)
        known.ids[i] = bind_new_column(b, own);
    /* A view's text may know the columns by former names. */
    bind_apply_source(b, &ref->name, table->columns, bind_row_item(b, own, table, name, known.ids));
    if (level->where)
        add_conjuncts(b, own, level->where, is_alone && !level->up, &known.conditions);
    if (above)
        add_view_conditions(b, above, own, is_alone, &known.conditions);
    return known;
}

KnownRows partition_rows_wanted(Binder *b, const Level *level, const RangeItem *item,
                                const AstTableRef *ref)
{
    return rows_wanted(b, level, item->table, item->name, ref);
}

static bool reads_partitions(const Binder *b, const View *view, uint32_t depth)
{
    for (uint32_t i = 0; i < view->sources_count && depth > 0; i++) {
        const Object *source = catalog_by_oid(b->env->catalog, view->sources[i].oid);
        if (source && (source->kind == OBJECT_VIEW
                           ? reads_partitions(b, (const View *)source, depth - 1)
                           : catalog_partition_key(b->env->catalog, b->scope, source->oid) != NULL))
            return true;
    }
    return false;
}

KnownView *partition_view_rows_wanted(Binder *b, const Level *level, const View *view,
                                      const AstTableRef *ref)
{
    enum { DEPTH_MAX = 4 };

    if ((!level->where && !b->known_view) || !reads_partitions(b, view, DEPTH_MAX))
        return NULL;
    Table *shape = scope_new(b->scope, Table);
    shape->object = view->object;
    shape->columns = view->columns;
    shape->columns_count = view->columns_count;
    KnownView *known = scope_new(b->scope, KnownView);
    known->view = view;
    known->rows = rows_wanted(b, level, shape, ref->alias ? ref->alias->name : ref->name.name, ref);
    return known->rows.conditions.count ? known : NULL;
}

// --- the values of the first key column ---

typedef struct Search {
    Binder *b;
    const PartitionKey *key;
    ColumnId column;
    /* The condition applies to the table's own rows. In WHERE, IS NULL may instead be about the
       NULLs of an outer join or a grouping set. */
    bool is_at_scan;
    const PartitionMap *map;
} Search;

/* A slot is the position of one of the map's spans. The slot after the last span stands for all
   other values, which the default partition holds. */
typedef struct SlotRange {
    uint32_t first, end;
} SlotRange;

/* Its size depends on the condition, not on the number of partitions. */
typedef ARRAY(SlotRange) Slots;

static uint32_t default_slot(const Search *s)
{
    return s->map->bounds.spans.count;
}

static void mark(const Search *s, uint32_t first, uint32_t end, Slots *marks)
{
    if (first < end)
        array_push(s->b->scope, marks, (SlotRange){first, end});
}

static void mark_all(const Search *s, Slots *marks)
{
    mark(s, 0, default_slot(s) + 1, marks);
}

static bool ends_with_all(const Search *s, const Slots *marks)
{
    return marks->count && array_last(marks).first == 0 && array_last(marks).end > default_slot(s);
}

static int by_first(const void *a, const void *b)
{
    uint32_t x = ((const SlotRange *)a)->first, y = ((const SlotRange *)b)->first;

    return (x > y) - (x < y);
}

/* Sorts the ranges, and joins those that touch. */
static void normalize(Slots *slots)
{
    uint32_t last = 0;

    if (slots->count < 2)
        return;
    qsort(slots->data, slots->count, sizeof *slots->data, by_first);
    for (uint32_t i = 1; i < slots->count; i++) {
        if (slots->data[i].first > slots->data[last].end)
            slots->data[++last] = slots->data[i];
        else
            slots->data[last].end = MAX(slots->data[last].end, slots->data[i].end);
    }
    slots->count = last + 1;
}

static Slots intersect(const Search *s, Slots a, Slots b)
{
    Slots both = {0};

    normalize(&a);
    normalize(&b);
    for (uint32_t i = 0, k = 0; i < a.count && k < b.count;) {
        mark(s, MAX(a.data[i].first, b.data[k].first), MIN(a.data[i].end, b.data[k].end), &both);
        if (a.data[i].end < b.data[k].end)
            i++;
        else
            k++;
    }
    return both;
}

static Expr *put_parameter(void *arg, Expr *expr)
{
    const Binder *b = arg;
    const Datum *values = b->env->param_values;

    if (expr->kind == EXPR_PARAM && values && type_equal(values[expr->param.at].type, expr->type))
        return expr_const(b->scope, &values[expr->param.at]);
    return expr_is_constant(expr) ? sql_fold(b->scope, b->env, expr) : expr;
}

static Oid type_family(Oid type)
{
    return type == OID_INT2 || type == OID_INT4 ? OID_INT8 : type == OID_VARCHAR ? OID_TEXT : type;
}

/* False unless it is a constant that the key's type holds exactly. */
static bool key_value(const Search *s, const Expr *expr, Datum *out)
{
    SqlType type = s->key->columns[0].type;
    Expr *value = expr_rewrite(s->b->scope, expr, put_parameter, s->b);

    if (value->kind != EXPR_CONST || type_family(value->type.oid) != type_family(type.oid) ||
        (type.oid == OID_NUMERIC && !type_equal(type, value->type)))
        return false;
    if (value->type.oid != type.oid && type_family(type.oid) == OID_INT8) {
        Expr *cast = expr_new(s->b->scope, EXPR_CAST, type, 1);
        cast->args[0] = value;
        value = sql_fold(s->b->scope, s->b->env, cast);
    }
    *out = value->constant;
    return value->kind == EXPR_CONST && !out->is_null;
}

static void mark_hashed(const Search *s, const Datum *value, Slots *marks)
{
    const PartitionBounds *bounds = &s->map->bounds;
    const PartitionSpan *span = partition_bounds_find(bounds, NULL, value);

    if (span)
        mark(s, (uint32_t)(span - bounds->spans.data), (uint32_t)(span - bounds->spans.data) + 1,
             marks);
}

/* Marks the slots that can hold a row with "key op value". */
static void mark_matching(const Search *s, const char *op, const Datum *value, Slots *marks)
{
    const PartitionBounds *bounds = &s->map->bounds;
    bool is_point = op[0] == '=' && s->key->columns_count == 1;
    StrBuf at = {0}, behind = {0};

    if (s->key->strategy == PARTITION_HASH) {
        if (is_point)
            mark_hashed(s, value, marks);
        else
            mark_all(s, marks);
        return;
    }
    partition_append_key(&at, s->key, 0, BOUND_VALUE, value);
    strbuf_append_str(&behind, strbuf_str(&at));
    strbuf_append_char(&behind, (char)UINT8_MAX); /* above the kind of any further column */
    Str low = strbuf_str(strcmp(op, ">") == 0 ? &behind : &at);
    Str high = strbuf_str(strcmp(op, "<") == 0 ? &at : &behind);
    uint32_t first = op[0] == '<' ? 0 : partition_bounds_ended(bounds, low);
    uint32_t end = op[0] == '>' ? bounds->spans.count : partition_bounds_begun(bounds, high);

    mark(s, first, end, marks);
    if (!is_point || first >= end)
        mark(s, default_slot(s), default_slot(s) + 1, marks);
    strbuf_free(&at);
    strbuf_free(&behind);
}

static void mark_comparison(const Search *s, const char *op, const Expr *operand, Slots *marks)
{
    static const char *const operators[] = {"=", "<", "<=", ">", ">="};
    Datum value;

    for (size_t i = 0; op && i < ARRAY_COUNT(operators); i++) {
        if (strcmp(op, operators[i]) == 0 && key_value(s, operand, &value)) {
            mark_matching(s, op, &value, marks);
            return;
        }
    }
    mark_all(s, marks);
}

static void mark_any(const Search *s, const char *op, const Expr *operand, Slots *marks)
{
    const Expr *array = expr_rewrite(s->b->scope, operand, put_parameter, s->b);
    ArrayView view = {0};

    if (array->kind != EXPR_CONST)
        mark_all(s, marks);
    else if (!array->constant.is_null)
        array_view(datum_str(&array->constant), &view);
    for (uint32_t i = 0; i < view.count && !ends_with_all(s, marks); i++) {
        Datum element = array_get(&view, i);
        if (!element.is_null)
            mark_comparison(s, op, expr_const(s->b->scope, &element), marks);
    }
}

/* A list's NULL sorts after all its values. */
static void mark_null(const Search *s, Slots *marks)
{
    const char null_key = BOUND_NULL;

    if (s->key->strategy == PARTITION_HASH)
        mark_all(s, marks);
    else
        mark(s, partition_bounds_begun(&s->map->bounds, (Str){&null_key, 1}), default_slot(s) + 1,
             marks);
}

static bool is_key(const Search *s, const Expr *test, uint32_t side)
{
    const Expr *operand = expr_without_text_cast(test->args[side]);

    return operand->kind == EXPR_COLUMN && operand->column.id == s->column;
}

/* Adds to `marks` the slots whose rows can pass the test. */
static void mark_condition(const Search *s, const Expr *test, Slots *marks)
{
    const OperatorInfo *op =
        test->kind == EXPR_FUNC && test->args_count == 2 ? test->func.op : NULL;

    if (test->kind == EXPR_AND) {
        Slots common = {0};

        mark_all(s, &common);
        for (uint32_t i = 0; i < test->args_count; i++) {
            Slots part = {0};

            mark_condition(s, test->args[i], &part);
            common = intersect(s, common, part);
        }
        for (uint32_t i = 0; i < common.count; i++)
            array_push(s->b->scope, marks, common.data[i]);
    } else if (test->kind == EXPR_OR) {
        for (uint32_t i = 0; i < test->args_count; i++)
            mark_condition(s, test->args[i], marks);
    } else if (test->kind == EXPR_IN && !test->test.negated && is_key(s, test, 0)) {
        for (uint32_t i = 1; i < test->args_count; i++)
            mark_comparison(s, "=", test->args[i], marks);
    } else if (test->kind == EXPR_IS_NULL && !test->test.negated && s->is_at_scan &&
               is_key(s, test, 0) &&
               !type_is_row(test->args[0]->type.oid)) { /* a row of NULLs IS NULL too */
        mark_null(s, marks);
    } else if (test->kind == EXPR_ANY && !test->func.all && test->func.op &&
               test->func.op->oid < OID_USER_MIN && is_key(s, test, 0)) {
        mark_any(s, test->func.op->name, test->args[1], marks);
    } else if (op && op->oid < OID_USER_MIN && (is_key(s, test, 0) || is_key(s, test, 1))) {
        bool is_left = is_key(s, test, 0);
        mark_comparison(s, is_left ? op->name : op->commutator, test->args[is_left], marks);
    } else {
        mark_all(s, marks);
    }
}

/* `at` is the position of the key's first column. */
static Slots test_known(Search *s, const KnownRows *known, uint32_t at)
{
    Expr all = {
        .kind = EXPR_AND, .args = known->conditions.data, .args_count = known->conditions.count};
    Expr any = {.kind = EXPR_OR, .args = known->surveyed.data, .args_count = known->surveyed.count};

    Slots marks = {0}, passes = {0};

    s->column = known->ids ? known->ids[at] : 0;
    mark_condition(s, &all, &marks);
    if (any.args_count == 0)
        return marks;
    s->column = at + 1;
    s->is_at_scan = true;
    mark_condition(s, &any, &passes);
    return intersect(s, marks, passes);
}

/* The position in the root table of the first key column; the number of columns if it has none. */
static uint32_t key_position(const Binder *b, const Table *root, const PartitionKey *key)
{
    const Table *table = (const Table *)catalog_by_oid(b->env->catalog, key->head.parent);
    RowShape shape = row_shape_of_relation(&root->object);

    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].id + 1 == key->columns[0].attnum &&
            partition_key_locale(key, 0).len == 0)
            return row_shape_find(&shape, table->columns[i].name);
    }
    return root->columns_count;
}

/* In the map's order. A list partition can have several slots, which need not be neighbours. */
static ClassObjects partitions_of(const Search *s, Slots slots)
{
    const PartitionMap *map = s->map;
    ClassObjects found = {0};
    Slots places = {0};

    normalize(&slots);
    if (slots.count == 1 && slots.data[0].first == 0 && slots.data[0].end > default_slot(s))
        return map->partitions;
    for (uint32_t i = 0; i < slots.count; i++) {
        for (uint32_t slot = slots.data[i].first; slot < slots.data[i].end; slot++) {
            uint32_t place = map->partitions.count - 1;

            if (slot < default_slot(s))
                place = (uint32_t)((const ClassObject *const *)map->bounds.spans.data[slot].target -
                                   map->partitions.data);
            if (slot < default_slot(s) || map->otherwise)
                mark(s, place, place + 1, &places);
        }
    }
    normalize(&places);
    for (uint32_t i = 0; i < places.count; i++) {
        for (uint32_t place = places.data[i].first; place < places.data[i].end; place++)
            array_push(s->b->scope, &found, map->partitions.data[place]);
    }
    return found;
}

ClassObjects partitions_needed(Binder *b, const KnownRows *known, Oid table)
{
    const PartitionMap *map = catalog_partition_map(b->env->catalog, b->scope, table);
    Search s = {.b = b, .key = map->bounds.key, .map = map};
    uint32_t at = key_position(b, known->table, s.key);
    const Plan *values = known->values;
    Slots marks = {0};

    if (at >= known->table->columns_count)
        return map->partitions;
    if (values == NULL)
        return partitions_of(&s, test_known(&s, known, at));
    for (uint32_t row = 0; row < values->values.rows_count && !ends_with_all(&s, &marks); row++)
        mark_comparison(&s, "=", values->values.rows[row].data[at], &marks);
    return partitions_of(&s, marks);
}
