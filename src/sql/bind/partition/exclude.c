// SPDX-License-Identifier: Apache-2.0
//
// Excludes partitions before they are bound or locked, from comparisons of a plain key column with
// constants. The optimiser prunes what is left by more general conditions (partition_prune.c).
#include "func/hash/partition_hash.h"
#include "sql/ast_walk.h"
#include "sql/bind/partition/partition.h"

// --- the conditions ---

typedef struct Survey {
    const Binder *b;
    bool is_simple;
} Survey;

/* Binding these nodes a second time has no effect on the statement. */
static bool survey_node(void *arg, AstNode **node)
{
    Survey *survey = arg;

    switch ((*node)->kind) {
    case AST_CONST:
    case AST_COLUMN_REF:
    case AST_CAST:
    case AST_TYPE_NAME:
    case AST_OP:
    case AST_BOOL_EXPR:
    case AST_BETWEEN:
    case AST_IN_LIST: break;
    case AST_PARAM: survey->is_simple &= survey->b->env->param_values != NULL; break;
    default: survey->is_simple = false;
    }
    return survey->is_simple;
}

static void add_conjuncts(Binder *b, Level *level, AstNode *node, ExprList *out)
{
    Survey survey = {b, true};
    Expr *bound;

    if (ast_is(node, AST_BOOL_EXPR) && ((AstBoolExpr *)node)->op == AST_AND) {
        const AstList *args = &((AstBoolExpr *)node)->args;
        for (uint32_t i = 0; i < args->count; i++)
            add_conjuncts(b, level, args->items[i], out);
        return;
    }
    ast_walk(&node, survey_node, &survey);
    if (survey.is_simple && bind_expr_in(b, level, CLAUSE_WHERE, node, &bound) == OK)
        array_push(b->scope, out, bound);
    error_clear(b->ctx); /* it names another table, or WHERE will report it */
}

/* Whether WHERE sees the table's columns under their own names. */
static bool is_exposed(const AstNode *item, const AstTableRef *ref)
{
    const AstJoin *join = ast_is(item, AST_JOIN) ? (const AstJoin *)item : NULL;

    if (join)
        return !join->alias && (is_exposed(join->left, ref) || is_exposed(join->right, ref));
    return item == &ref->node && !(ref->alias && ref->alias->columns.count);
}

KnownRows partition_rows_wanted(Binder *b, const Level *level, const RangeItem *item,
                                const AstTableRef *ref)
{
    const Table *table = item->table;
    KnownRows known = {.table = table};
    bool exposed = false;

    for (uint32_t i = 0; i < level->filtered.count; i++)
        exposed |= is_exposed(level->filtered.items[i], ref);
    /* A view's text may know the columns by former names. */
    if (!exposed || !level->where || b->view || b->env->trace || b->env->defines ||
        b->env->planner.as_written)
        return known;
    Level *own = scope_new(b->scope, Level);
    known.ids = scope_new_array(b->scope, ColumnId, table->columns_count + 1);
    for (uint32_t i = 0; i < table->columns_count; i++)
        known.ids[i] = bind_new_column(b, own);
    bind_row_item(b, own, table, item->name, known.ids);
    add_conjuncts(b, own, level->where, &known.conditions);
    return known;
}

// --- the values of the first key column ---

typedef struct Search {
    Binder *b;
    const PartitionKey *key;
    ColumnId column;
    ClassObjects partitions;
    PartitionSpans spans; /* each target is the partition's place in `partitions` */
} Search;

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

/* Marks the partitions that can hold a row with "key op value". */
static void mark_matching(const Search *s, const char *op, const Datum *value, bool *marks)
{
    bool is_point = op[0] == '=' && s->key->columns_count == 1, is_covered = false;
    StrBuf at = {0}, behind = {0};

    partition_append_key(&at, s->key, 0, BOUND_VALUE, value);
    strbuf_append_str(&behind, strbuf_str(&at));
    strbuf_append_char(&behind, (char)UINT8_MAX); /* above the kind of any further column */
    Str low = strbuf_str(strcmp(op, ">") == 0 ? &behind : &at);
    Str high = strbuf_str(strcmp(op, "<") == 0 ? &at : &behind);
    for (uint32_t i = 0; i < s->spans.count; i++) {
        const PartitionSpan *span = &s->spans.data[i];
        if ((op[0] == '<' || str_compare(low, span->high) < 0) &&
            (op[0] == '>' || str_compare(span->low, high) < 0))
            is_covered = marks[(const ClassObject *const *)span->target - s->partitions.data] =
                true;
    }
    for (uint32_t i = 0; i < s->partitions.count; i++) {
        const Partition *partition = (const Partition *)s->partitions.data[i];
        if (partition->is_default)
            marks[i] |= !is_point || !is_covered;
        else if (partition->modulus)
            marks[i] |= !is_point ||
                        partition_hash_add(0, value) % partition->modulus == partition->remainder;
    }
    strbuf_free(&at);
    strbuf_free(&behind);
}

static void mark_comparison(const Search *s, const char *op, const Expr *operand, bool *marks)
{
    static const char *const operators[] = {"=", "<", "<=", ">", ">="};
    Datum value;

    for (size_t i = 0; op && i < ARRAY_COUNT(operators); i++) {
        if (strcmp(op, operators[i]) == 0 && key_value(s, operand, &value)) {
            mark_matching(s, op, &value, marks);
            return;
        }
    }
    memset(marks, true, s->partitions.count);
}

static bool is_key(const Search *s, const Expr *test, uint32_t side)
{
    const Expr *operand = expr_without_text_cast(test->args[side]);

    return operand->kind == EXPR_COLUMN && operand->column.id == s->column;
}

static bool *test_condition(const Search *s, const Expr *test)
{
    uint32_t count = s->partitions.count;
    bool *marks = scope_new_array(s->b->scope, bool, count + 1);
    const OperatorInfo *op =
        test->kind == EXPR_FUNC && test->args_count == 2 ? test->func.op : NULL;

    if (test->kind == EXPR_AND || test->kind == EXPR_OR) {
        memset(marks, test->kind == EXPR_AND, count);
        for (uint32_t i = 0; i < test->args_count; i++) {
            const bool *part = test_condition(s, test->args[i]);
            for (uint32_t p = 0; p < count; p++)
                marks[p] = test->kind == EXPR_AND ? marks[p] && part[p] : marks[p] || part[p];
        }
    } else if (test->kind == EXPR_IN && !test->test.negated && is_key(s, test, 0)) {
        for (uint32_t i = 1; i < test->args_count; i++)
            mark_comparison(s, "=", test->args[i], marks);
    } else if (op && op->oid < OID_USER_MIN && (is_key(s, test, 0) || is_key(s, test, 1))) {
        bool is_left = is_key(s, test, 0);
        mark_comparison(s, is_left ? op->name : op->commutator, test->args[is_left], marks);
    } else {
        memset(marks, true, count);
    }
    return marks;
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

const bool *partitions_needed(Binder *b, const KnownRows *known, const PartitionKey *key,
                              ClassObjects partitions)
{
    Search s = {.b = b, .key = key, .partitions = partitions};
    uint32_t at = key_position(b, known->table, key);
    const Plan *values = known->values;

    if (at >= known->table->columns_count || (!values && known->conditions.count == 0))
        return NULL;
    for (uint32_t i = 0; i < partitions.count; i++) {
        uint32_t first = s.spans.count;
        partition_add_spans(b->scope, key, (const Partition *)partitions.data[i], &s.spans);
        while (first < s.spans.count)
            s.spans.data[first++].target = &partitions.data[i];
    }
    if (values == NULL) {
        s.column = known->ids[at];
        return test_condition(&s,
                              expr_and(b->scope, known->conditions.data, known->conditions.count));
    }
    bool *marks = scope_new_array(b->scope, bool, partitions.count + 1);
    for (uint32_t row = 0; row < values->values.rows_count; row++)
        mark_comparison(&s, "=", values->values.rows[row].data[at], marks);
    return marks;
}
