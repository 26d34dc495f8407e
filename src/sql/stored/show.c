// SPDX-License-Identifier: Apache-2.0
//
// Makes the binder's decisions explicit in a tree: implicit casts, qualified columns, and the
// operators behind LIKE, BETWEEN and IN. A result that does not bind again is discarded.
#include "sql/stored/show.h"

#include "catalog/external/external.h"
#include "catalog/types/row_type.h"
#include "sql/ast_routine.h"
#include "sql/ast_walk.h"
#include "sql/bind/routine/routine.h"
#include "sql/parse/call_syntax.h"
#include "sql/parse/parse.h"
#include "sql/stored/trace.h"
#include "types/cast.h"

typedef struct Show {
    Ctx *ctx;
    Scope *scope;
    BindEnv env;
    BindTrace trace;
    const Table *table;
    bool is_query;
    bool is_condition; /* over `table`, with subqueries */
    bool is_body;      /* a statement of a routine */
    bool is_return;    /* only its value is printed */
    bool sees_tables;  /* at the node being visited */
    AstNode *parent;
    Oid case_domain; /* of the innermost CASE */
    U64Map *objects; /* by the address of the AstName that names each */
} Show;

static NodeTrace traced(const Show *s, const AstNode *node)
{
    const NodeTrace *entry = node ? u64map_get(s->trace.nodes, (uintptr_t)node) : NULL;

    return entry ? *entry : (NodeTrace){0};
}

static AstNode *make_op(Show *s, const char *name, AstNode *left, AstNode *right)
{
    AstOp *op = ast_new(s->scope, AST_OP, AstOp, -1);

    op->op.name = str_from(name);
    op->left = left;
    op->right = right;
    return &op->node;
}

/* Nodes that repeat their operand when they are expanded. */
static bool find_repeating(void *found, AstNode **node)
{
    *(bool *)found |= (*node)->kind == AST_BETWEEN || (*node)->kind == AST_IN_LIST;
    return true;
}

static AstNode *expand_between(Show *s, AstBetween *between)
{
    bool nested = false; /* each level would double the text */

    ast_walk(&between->arg, find_repeating, &nested);
    if (between->symmetric || nested)
        return &between->node;
    AstBoolExpr *both = ast_new(s->scope, AST_BOOL_EXPR, AstBoolExpr, -1);
    AstNode *tests[] = {make_op(s, between->negated ? "<" : ">=", between->arg, between->low),
                        make_op(s, between->negated ? ">" : "<=", between->arg, between->high)};

    both->op = between->negated ? AST_OR : AST_AND;
    both->args = ast_list(s->scope, tests, 2);
    return &both->node;
}

static AstNode *expand_similar(Show *s, AstLike *like)
{
    AstFuncCall *call = ast_new(s->scope, AST_FUNC_CALL, AstFuncCall, -1);

    call->name.name = STR("similar_to_escape");
    call->args =
        ast_list(s->scope, (AstNode *[]){like->pattern, like->escape}, like->escape ? 2 : 1);
    return make_op(s, like->negated ? "!~" : "~", like->arg, &call->node);
}

static bool find_column(void *found, AstNode **node)
{
    *(bool *)found |= (*node)->kind == AST_COLUMN_REF;
    return true;
}

/* The operator behind IN. An extension's is qualified unless the search path finds it. */
static AstName in_operator(const Show *s, const AstInList *in)
{
    const char *name = type_info(traced(s, in->arg).type)->extension;
    const Object *extension = name ? catalog_extension(s->env.catalog, name) : NULL;
    AstName op = {.name = str_from(in->negated ? "<>" : "=")};

    for (uint32_t i = 0; extension && i < s->env.search_path_count; i++) {
        if (s->env.search_path[i] == extension->schema)
            return op;
    }
    if (extension)
        op.schema = catalog_by_oid(s->env.catalog, extension->schema)->name;
    return op;
}

/* PostgreSQL makes an array of two or more items without columns, and compares the others singly.
 */
static AstNode *expand_in_list(Show *s, AstInList *in)
{
    Expr *operand = (Expr *)traced(s, in->arg).expr;
    AstNode **tests = scope_new_array(s->scope, AstNode *, in->items.count + 1);
    ARRAY(AstNode *) constants = {0};
    bool nested = false, *has_column = scope_new_array(s->scope, bool, in->items.count);

    for (uint32_t i = 0; i < in->items.count; i++) {
        ast_walk(&in->items.items[i], find_column, &has_column[i]);
        has_column[i] |= operand && type_info(operand->type.oid)->element; /* no array of arrays */
        if (!has_column[i])
            array_push(s->scope, &constants, in->items.items[i]);
    }
    ast_walk(&in->arg, find_repeating, &nested);
    uint32_t count = constants.count > 1;

    if (operand == NULL || (count && constants.count == in->items.count) ||
        (in->items.count > 1 && (nested || expr_is_volatile(operand))))
        return &in->node;
    for (uint32_t i = 0; i < in->items.count; i++) {
        if (constants.count > 1 && !has_column[i])
            continue;
        tests[count] = make_op(s, "", in->arg, in->items.items[i]);
        ((AstOp *)tests[count++])->op = in_operator(s, in);
    }
    if (constants.count > 1) {
        in->items = (AstList){constants.data, constants.count};
        tests[0] = &in->node;
    }
    AstBoolExpr *all = ast_new(s->scope, AST_BOOL_EXPR, AstBoolExpr, -1);

    all->op = in->negated ? AST_AND : AST_OR;
    all->args = (AstList){tests, count};
    return count == 1 ? tests[0] : &all->node;
}

/* The arms of a set operation are shown with the first one's column names. */
static void name_arms(const AstList *arms)
{
    for (uint32_t i = 1; i < arms->count; i++) {
        const AstList *first = &((AstSelect *)arms->items[0])->targets;
        const AstSelect *arm = (AstSelect *)arms->items[i];

        if (arm->targets.count != first->count || arm->order.count || arm->group.count ||
            arm->distinct_on.count)
            continue;
        for (uint32_t k = 0; k < first->count; k++) {
            const AstTarget *model = (AstTarget *)first->items[k];

            ((AstTarget *)arm->targets.items[k])->name =
                model->name.ptr ? model->name : ast_target_name(model);
        }
    }
}

/* An operator of the pattern classes is shown with the place of NULLs that it implies. */
static void place_nulls(AstSortKey *key)
{
    if (key->order != AST_SORT_USING || key->nulls != AST_NULLS_DEFAULT)
        return;
    if (str_is(key->using_op.name, "~<~"))
        key->nulls = AST_NULLS_LAST;
    else if (str_is(key->using_op.name, "~>~"))
        key->nulls = AST_NULLS_FIRST;
}

static bool expand_syntax(void *arg, AstNode **node)
{
    Show *s = arg;

    if (ast_is(*node, AST_LIKE) && ((AstLike *)*node)->kind == AST_LIKE_SIMILAR) {
        *node = expand_similar(s, (AstLike *)*node);
    } else if (ast_is(*node, AST_IN_LIST)) {
        *node = expand_in_list(s, (AstInList *)*node);
    } else if (ast_is(*node, AST_LIKE)) {
        *node = stored_like_as_operator(s->scope, (AstLike *)*node);
    } else if (ast_is(*node, AST_BETWEEN)) {
        *node = expand_between(s, (AstBetween *)*node);
    } else if (ast_is(*node, AST_TARGET) && ((AstTarget *)*node)->name.ptr == NULL) {
        ((AstTarget *)*node)->name = ast_target_name((AstTarget *)*node); /* a cast may change it */
    } else if (ast_is(*node, AST_SELECT)) {
        name_arms(&((AstSelect *)*node)->args);
    } else if (ast_is(*node, AST_SORT_KEY)) {
        place_nulls((AstSortKey *)*node);
    }
    return true;
}

/* Of a type or a domain; NULL for a pseudo-type, an enum or a composite type. */
static AstTypeName *type_name_of(Show *s, SqlType type)
{
    const TypeInfo *info = type_info(type.oid);
    AstTypeName *name = NULL;

    if (type.oid == OID_INVALID || type.oid == OID_UNKNOWN || type_is_user(type.oid) ||
        (info && info->category == 'P'))
        return NULL;
    const char *text = sql_type_format(&s->env, s->scope, type);

    if (info && type.typmod < 0 && (type.oid == OID_BPCHAR || info->element == OID_BPCHAR))
        text = type.oid == OID_BPCHAR ? "bpchar" : "bpchar[]";
    if (type.oid == OID_BIT && type.typmod < 0)
        text = "\"bit\"";
    if (sql_parse_type(s->ctx, s->scope, str_from(text), &name) != OK)
        error_clear(s->ctx);
    return name;
}

static AstNode *cast_to(Show *s, AstNode *value, Oid type)
{
    AstCast *cast = ast_new(s->scope, AST_CAST, AstCast, -1);

    cast->arg = value;
    cast->type = type_name_of(s, (SqlType){type, -1});
    return cast->type ? &cast->node : value;
}

/* PostgreSQL has operators between any two types of one family, so it shows no cast there. */
static Oid operator_family(Oid type)
{
    switch (type) {
    case OID_INT2:
    case OID_INT4: return OID_INT8;
    case OID_FLOAT4: return OID_FLOAT8;
    case OID_DATE:
    case OID_TIMESTAMP: return OID_TIMESTAMPTZ;
    case OID_NAME: return OID_TEXT;
    default: return type;
    }
}

/* The type of the cast that is shown around an operand, else 0. */
static Oid shown_coercion(const Show *s, const AstNode *parent, NodeTrace value)
{
    Oid own = value.domain ? value.domain : value.type;

    switch (parent ? parent->kind : AST_CONST) {
    case AST_OP:
    case AST_OP_ANY:
    case AST_NULLIF:
    case AST_DISTINCT_FROM:
        if (value.coerced == own)
            return 0;
        if (value.coerced && operator_family(value.type) != operator_family(value.coerced))
            return value.coerced;
        return value.domain ? value.type : 0;
    case AST_FUNC_CALL:
        if (((const AstFuncCall *)parent)->json) /* a cast could change what the construct does */
            return value.type == OID_UNKNOWN && value.coerced == OID_TEXT ? OID_TEXT : 0;
        if (call_syntax((const AstFuncCall *)parent) == CALL_SYNTAX_EXTRACT)
            return value.domain ? value.type : 0;
        break;
    case AST_NAMED_ARG: break;
    case AST_COALESCE:
    case AST_MIN_MAX: own = traced(s, parent).domain ? value.type : own; break;
    case AST_CASE:
    case AST_CASE_WHEN: own = s->case_domain ? value.type : own; break;
    case AST_ARRAY: own = value.type; break;
    case AST_VALUES_ROW:
    case AST_TARGET: return value.type == OID_UNKNOWN ? value.coerced : 0;
    default: return 0;
    }
    return value.coerced == own ? 0 : value.coerced;
}

/* A list without columns becomes an array of the common type. */
static AstNode *in_as_any(Show *s, AstInList *in)
{
    AstOpAny *any = ast_new(s->scope, AST_OP_ANY, AstOpAny, -1);
    AstArray *array = ast_new(s->scope, AST_ARRAY, AstArray, -1);
    NodeTrace operand = traced(s, in->arg);
    Oid type = operand.type, element = type == OID_INT2 ? OID_INT4 : type;
    bool has_column = false;

    if (type == OID_INVALID || type == OID_RECORD || type == OID_UNKNOWN ||
        type_info(type)->element)
        return &in->node;
    if (type_info(type)->category == 'N' && type_info(operand.coerced) &&
        operand.coerced != OID_INT2)
        element = operand.coerced;
    array->elements = ast_list(s->scope, in->items.items, in->items.count);
    for (uint32_t i = 0; i < in->items.count; i++) {
        AstNode **item = &array->elements.items[i];
        NodeTrace value = traced(s, *item);
        bool converts =
            value.type == OID_UNKNOWN || (value.type != element && value.coerced == element &&
                                          type_info(element)->category == 'N');

        ast_walk(item, find_column, &has_column);
        if (has_column ||
            (value.type != element && !(converts && type_name_of(s, sql_type(element)))))
            return &in->node;
        if (converts)
            *item = cast_to(s, *item, element);
    }
    any->op = in_operator(s, in);
    any->all = in->negated;
    any->left = type == OID_VARCHAR                                 ? cast_to(s, in->arg, OID_TEXT)
                : operator_family(type) != operator_family(element) ? cast_to(s, in->arg, element)
                : operand.domain                                    ? cast_to(s, in->arg, type)
                                                                    : in->arg;
    any->right =
        type == OID_VARCHAR ? cast_to(s, &array->node, type_info(OID_TEXT)->array) : &array->node;
    return &any->node;
}

/* PostgreSQL prints a literal's value, not its text: '"a"=>"1"' for 'a=>1'. */
static void respell_literal(Show *s, AstConst *literal)
{
    const Datum *value = u64map_get(s->trace.literals, trace_key(literal->node.location));

    if (value == NULL || value->is_null || type_is_user(value->type.oid) ||
        type_is_settings_bound(value->type.oid) ||
        !strchr("AIRU", type_info(value->type.oid)->category))
        return;
    StrBuf *text = show_buffer((ShowStyle){.scope = s->scope});
    TypeIoContext io = stored_io(s->env.catalog);

    type_output_datum(text, value, &io);
    literal->text = strbuf_str(text);
}

/* Where tables are visible, a routine's parameter is qualified with the routine's name. */
static void qualify_parameter(const Show *s, AstColumnRef *ref)
{
    const Routine *routine = s->env.variables ? s->env.variables->routine : NULL;

    if (routine == NULL || !s->sees_tables || ref->path.count != 1 || ref->star)
        return;
    Str *path = scope_new_array(s->scope, Str, 2);

    path[0] = routine->head.object.name;
    path[1] = ref->path.items[0];
    ref->path = (AstNames){path, 2};
}

/* $1 is shown as the parameter's name, if it has one. */
static AstNode *name_parameter(const Show *s, AstParam *param)
{
    const Routine *routine = s->env.variables ? s->env.variables->routine : NULL;
    int32_t number = 0;

    for (uint32_t i = 0; routine && i < routine->params_count; i++) {
        if (!param_is_input(&routine->params[i]) || ++number != param->number ||
            routine->params[i].name.len == 0)
            continue;
        AstColumnRef *ref = ast_new(s->scope, AST_COLUMN_REF, AstColumnRef, -1);

        ref->path = (AstNames){scope_new(s->scope, Str), 1};
        ref->path.items[0] = routine->params[i].name;
        qualify_parameter(s, ref);
        return &ref->node;
    }
    return &param->node;
}

static bool has_tables(const AstNode *node)
{
    return ast_is(node, AST_SELECT) ? ((const AstSelect *)node)->from.count > 0
                                    : stored_is_statement(node);
}

/* Only a non-negative integer or fraction is printed without its type. */
static AstNode *label_number(Show *s, AstConst *number, Oid type)
{
    if (number->kind == AST_CONST_INT && number->integer < 0)
        number->text = str_from(scope_printf(s->scope, "%d", number->integer));
    else if (number->kind != AST_CONST_FLOAT || (type == OID_NUMERIC && number->text.ptr[0] != '-'))
        return &number->node;
    number->kind = AST_CONST_STRING;
    return cast_to(s, &number->node, type);
}

static void respell_type(Show *s, AstCast *cast)
{
    const UserType *domain;
    AstTypeName *name = NULL;
    SqlType type;

    if (sql_bind_type(s->ctx, s->scope, &s->env, cast->type, &type, &domain) != OK)
        error_clear(s->ctx);
    else if (domain == NULL)
        name = type_name_of(s, type);
    cast->type = name ? name : cast->type;
}

/* A key of GROUP BY or ORDER BY that names or numbers an output column becomes its expression. */
static void expand_key(const Show *s, const AstList *targets, AstNode **key)
{
    const AstNames *path = ast_is(*key, AST_COLUMN_REF) ? &((AstColumnRef *)*key)->path : NULL;
    const AstConst *number = ast_is(*key, AST_CONST) ? (AstConst *)*key : NULL;

    for (uint32_t i = 0; i < targets->count && traced(s, *key).expr == NULL; i++) {
        AstTarget *target = (AstTarget *)targets->items[i];
        Expr *value = (Expr *)traced(s, target->value).expr;
        bool named = path ? path->count == 1 && str_equal(path->items[0], target->name)
                          : number && number->integer == (int32_t)i + 1;

        if (value == NULL || (named && ast_is(target->value, AST_COLUMN_REF) &&
                              ((AstColumnRef *)target->value)->path.count < 2))
            return;
        if (named && value->kind != EXPR_CONST && !expr_is_volatile(value) &&
            !expr_has_subquery(value))
            *key = target->value;
    }
}

static void expand_keys(const Show *s, AstSelect *select)
{
    for (uint32_t i = 0; i < select->group.count; i++)
        expand_key(s, &select->targets, &select->group.items[i]);
    for (uint32_t i = 0; i < select->distinct_on.count; i++)
        expand_key(s, &select->targets, &select->distinct_on.items[i]);
    for (uint32_t i = 0; i < select->order.count; i++)
        expand_key(s, &select->targets, &((AstSortKey *)select->order.items[i])->expr);
}

static void qualify(const Show *s, AstColumnRef *ref)
{
    const AstColumnRef *full = u64map_get(s->trace.columns, trace_key(ref->node.location));

    if (full && ref->path.count == 1 &&
        str_equal(ref->path.items[0], full->path.items[full->path.count - 1]))
        ref->path = full->path;
}

/* A whole row is shown as t.*, with a cast where that could be taken for a list of columns. */
static AstNode *mark_whole_row(Show *s, AstColumnRef *ref, const AstNode *parent, Oid type)
{
    if (ref->path.count != 1 || !type_is_row(type) ||
        u64map_get(s->trace.columns, trace_key(ref->node.location)))
        return &ref->node;
    if (ast_is(parent, AST_FUNC_CALL) || ast_is(parent, AST_CAST) || ast_is(parent, AST_SUBLINK))
        ref->star = true;
    if (ref->star || type == OID_RECORD ||
        !(ast_is(parent, AST_ROW) || ast_is(parent, AST_VALUES_ROW)))
        return &ref->node;
    AstCast *cast = ast_new(s->scope, AST_CAST, AstCast, -1);
    const char *name = sql_type_format(&s->env, s->scope, sql_type(type));

    if (sql_parse_type(s->ctx, s->scope, str_from(name), &cast->type) != OK) {
        error_clear(s->ctx);
        return &ref->node;
    }
    ref->star = true;
    cast->arg = &ref->node;
    return &cast->node;
}

/* Shows a row constructor with its keyword, and the conversions of its fields to a named type. */
static void label_row(Show *s, AstRow *row, const NodeTrace *fields, Oid type)
{
    RowType declared = type ? catalog_row_type(s->env.catalog, type) : (RowType){0};

    row->row_word = true;
    for (uint32_t i = 0; declared.count == row->args.count && i < declared.count; i++) {
        const Column *column = &declared.columns[i];

        if (!column->domain && fields[i].expr && fields[i].type != column->type.oid)
            row->args.items[i] = cast_to(s, row->args.items[i], column->type.oid);
    }
}

/* Taken before the nodes are replaced by their annotated forms. */
static const NodeTrace *traced_list(const Show *s, const AstList *nodes)
{
    NodeTrace *all = scope_new_array(s->scope, NodeTrace, nodes->count + 1);

    for (uint32_t i = 0; i < nodes->count; i++)
        all[i] = traced(s, nodes->items[i]);
    return all;
}

/* f(a, b) becomes f(VARIADIC ARRAY[a, b]), which no later f(int, int) can take over. */
static void gather_variadic(const Show *s, AstFuncCall *call)
{
    const Object *called = u64map_get(s->trace.routines, trace_key(call->node.location));
    const Routine *routine = (const Routine *)called;
    uint32_t at = 0, first = 0;

    if (called == NULL || called->kind != OBJECT_ROUTINE || routine->kind != ROUTINE_FUNCTION ||
        call->variadic)
        return;
    while (at < routine->params_count && routine->params[at].mode != PARAM_VARIADIC)
        first += param_is_input(&routine->params[at++]);
    if (at == routine->params_count || first >= call->args.count)
        return;
    AstArray *array = ast_new(s->scope, AST_ARRAY, AstArray, -1);

    array->elements = ast_list(s->scope, call->args.items + first, call->args.count - first);
    call->args.items[first] = &array->node;
    call->args.count = first + 1;
    call->variadic = true;
}

static bool annotate(void *arg, AstNode **slot)
{
    Show *s = arg;
    AstNode *node = *slot, *parent = s->parent;
    NodeTrace value = traced(s, node);

    if (node == parent)
        return true;
    bool saw_tables = s->sees_tables;
    Oid case_domain = s->case_domain;
    const NodeTrace *fields =
        node->kind == AST_ROW ? traced_list(s, &((AstRow *)node)->args) : NULL;

    s->parent = node;
    s->sees_tables |= has_tables(node);
    s->case_domain = node->kind == AST_CASE ? value.domain : case_domain;
    ast_walk(slot, annotate, s);
    s->parent = parent;
    s->sees_tables = saw_tables;
    s->case_domain = case_domain;
    if (node->kind == AST_SELECT)
        expand_keys(s, (AstSelect *)node);
    if (node->kind == AST_RANGE_FUNCTION && u64map_get(s->trace.functions, (uintptr_t)node))
        ((AstRangeFunction *)node)->alias = u64map_get(s->trace.functions, (uintptr_t)node);
    if (node->kind == AST_FUNC_CALL)
        gather_variadic(s, (AstFuncCall *)node);
    if (node->kind == AST_PARAM)
        *slot = name_parameter(s, (AstParam *)node);
    if (fields && (value.expr || ast_is(parent, AST_OP) || ast_is(parent, AST_NULL_TEST)))
        label_row(s, (AstRow *)node, fields, value.row_type);
    if (value.expr == NULL)
        return false;
    if (node->kind == AST_COLUMN_REF && value.expr->kind == EXPR_PARAM) {
        qualify_parameter(s, (AstColumnRef *)node);
    } else if (node->kind == AST_COLUMN_REF && (s->is_query || s->sees_tables)) {
        *slot = mark_whole_row(s, (AstColumnRef *)node, parent, value.type);
        qualify(s, (AstColumnRef *)node);
    } else if (ast_is_string(node)) {
        respell_literal(s, (AstConst *)node);
    } else if (node->kind == AST_CONST) {
        *slot = label_number(s, (AstConst *)node, value.type);
    } else if (node->kind == AST_CAST) {
        respell_type(s, (AstCast *)node);
    } else if (node->kind == AST_IN_LIST) {
        *slot = in_as_any(s, (AstInList *)node);
    } else if (node->kind == AST_CASE && ((AstCase *)node)->otherwise == NULL) {
        AstConst *null = ast_new(s->scope, AST_CONST, AstConst, -1);

        null->kind = AST_CONST_NULL;
        ((AstCase *)node)->otherwise = cast_to(s, &null->node, value.type);
    }
    if (ast_is(parent, AST_CASE) && slot == &((AstCase *)parent)->arg &&
        value.coerced == value.type)
        return false; /* the tested value keeps its domain */
    *slot = cast_to(s, *slot, shown_coercion(s, parent, value));
    return false;
}

/* The constant that has the cast's type and value without quotes, else the cast. */
static AstNode *unquoted(Show *s, AstCast *cast)
{
    const Datum *value = u64map_get(s->trace.literals, trace_key(cast->arg->location));
    AstConst *constant = (AstConst *)cast->arg;
    bool has_own_type;

    if (value == NULL || value->is_null || cast->type->typmods.count ||
        traced(s, &cast->node).domain)
        return &cast->node;
    switch (value->type.oid) {
    case OID_BOOL:
    case OID_INT2:
    case OID_INT4:
    case OID_INT8:
    case OID_NUMERIC: break;
    default: return &cast->node;
    }
    StrBuf *text = show_buffer((ShowStyle){.scope = s->scope});
    TypeIoContext io = stored_io(s->env.catalog);

    type_output_datum(text, value, &io);
    if (value->type.oid == OID_BOOL) {
        constant->kind = AST_CONST_BOOL;
        constant->boolean = text->ptr[0] == 't';
        return &constant->node;
    }
    has_own_type = value->type.oid == OID_INT4 || strchr(strbuf_c(text), '.');
    constant->text = strbuf_str(text);
    if (!has_own_type || text->ptr[0] == '-')
        return &cast->node;
    constant->kind = AST_CONST_FLOAT; /* the deparser copies its text */
    return &constant->node;
}

/* Whether a bare constant would be the number of a column there, or a syntax error. */
static bool needs_cast(const AstNode *parent, AstNode *const *slot)
{
    if (ast_is(parent, AST_SELECT)) {
        const AstSelect *select = (const AstSelect *)parent;

        return slot != &select->where && slot != &select->having && slot != &select->qualify;
    }
    return ast_is(parent, AST_SORT_KEY) || ast_is(parent, AST_GROUPING_SET) ||
           ast_is(parent, AST_ROWS_FROM_ITEM) ||
           (ast_is(parent, AST_ROW) && !((const AstRow *)parent)->row_word);
}

static bool unquote_constants(void *arg, AstNode **slot)
{
    Show *s = arg;
    AstNode *node = *slot, *parent = s->parent;

    if (node == parent)
        return true;
    s->parent = node;
    ast_walk(slot, unquote_constants, s);
    s->parent = parent;
    if (node->kind == AST_CAST && ast_is_string(((AstCast *)node)->arg) &&
        !needs_cast(parent, slot))
        *slot = unquoted(s, (AstCast *)node);
    return false;
}

static bool mark_plain_cast(void *s, AstNode **slot)
{
    AstCast *cast = ast_is(*slot, AST_CAST) ? (AstCast *)*slot : NULL;
    NodeTrace to = traced(s, *slot), from = traced(s, cast ? cast->arg : NULL);

    if (!cast || !from.type || !to.type || to.domain || from.type == to.type)
        return true;
    CastMethod method = cast_find(from.type, to.type, CAST_EXPLICIT);
    if (method == CAST_IO || method == CAST_BINARY)
        cast->node.location = cast->type->typmods.count ? SHOW_HIDDEN_CAST : SHOW_PLAIN_CAST;
    return true;
}

static Status parse(Show *s, Str sql, AstNode **out)
{
    if (!s->is_body)
        return s->is_query ? stored_parse_query(s->ctx, s->scope, sql, out)
                           : sql_parse_expr(s->ctx, s->scope, sql, out);
    /* Outside a body, the parser keeps an INSERT's literals in a form that cannot be printed. */
    Status st = stored_parse_query(
        s->ctx, s->scope,
        str_from(scope_printf(s->scope, "CREATE PROCEDURE p() BEGIN ATOMIC %.*s; END", (int)sql.len,
                              sql.ptr)),
        out);

    if (st == OK)
        *out = ((AstCreateRoutine *)*out)->statements.items[0];
    return st;
}

static void note_object(void *objects, const AstName *name, const Object *object)
{
    u64map_put(objects, (uintptr_t)name, (void *)object);
}

/* SELECT FROM table WHERE condition */
static AstNode *rows_where(const Show *s, AstNode *condition)
{
    AstSelect *select = ast_new(s->scope, AST_SELECT, AstSelect, -1);
    AstTableRef *ref = ast_new(s->scope, AST_TABLE_REF, AstTableRef, -1);

    ref->name = (AstName){.schema = catalog_by_oid(s->env.catalog, s->table->object.schema)->name,
                          .name = s->table->object.name};
    select->from = ast_list(s->scope, &(AstNode *){&ref->node}, 1);
    select->where = condition;
    return &select->node;
}

/* Binds a fresh copy of the tree, in which no node is shared and each has a location. */
static Status bind_copy(Show *s, AstNode **tree)
{
    Status st = OK;
    PlannedStatement query;
    Expr *expr;

    stored_trace_init(s->scope, &s->trace, &s->env);
    s->trace.nodes = u64map_new(s->scope);
    s->trace.columns = u64map_new(s->scope);
    s->trace.functions = u64map_new(s->scope);
    /* Not for an expression: pg_get_expr() takes any text. */
    s->trace.ignores_usage = s->is_query || s->is_condition;
    TRY(parse(s, stored_text(s->scope, *tree), tree));
    s->env.named = note_object;
    s->env.named_arg = s->objects = u64map_new(s->scope);
    if (s->is_query || s->is_condition)
        TRY(sql_bind(s->ctx, s->scope, &s->env, s->is_query ? *tree : rows_where(s, *tree),
                     &query));
    else
        TRY(sql_bind_expr(s->ctx, s->scope, &s->env, *tree, s->table, sql_type(OID_INVALID),
                          &expr));
done:
    return st;
}

typedef struct Overloads {
    Scope *scope;
    const Catalog *catalog;
    bool are_found;
} Overloads;

static bool find_overload(void *arg, AstNode **node)
{
    Overloads *search = arg;
    const AstName *name = stored_routine_name(*node);
    ObjectKind kind = (*node)->kind == AST_FUNC_CALL ? OBJECT_ROUTINE : OBJECT_OPERATOR;
    ClassObjects all =
        name ? catalog_named(search->catalog, search->scope, kind, name->name) : (ClassObjects){0};

    for (uint32_t i = 0; i < all.count; i++) {
        Oid oid = all.data[i]->object.oid;

        search->are_found |= oid >= OID_USER_MIN && oid != stored_routine_oid(name);
    }
    return true;
}

bool show_has_overloads(Scope *scope, const Catalog *catalog, AstNode *tree)
{
    Overloads search = {.scope = scope, .catalog = catalog};

    ast_walk(&tree, find_overload, &search);
    return search.are_found;
}

typedef struct Readings {
    const BindTrace *meant, *read;
} Readings;

static bool qualify_if_hidden(void *arg, AstNode **node)
{
    const Readings *readings = arg;
    AstName *name = stored_routine_name(*node);
    uint64_t key = trace_key((*node)->location);

    if (name && name->schema.ptr == NULL && u64map_get(readings->read->routines, key) &&
        !u64map_get(readings->meant->routines, key) &&
        !u64map_get(readings->meant->extensions, key))
        name->schema = STR("pg_catalog");
    return true;
}

/* No cast selects a polymorphic built-in over a later, exact overload. */
static void qualify_hidden_built_ins(const Show *s, AstNode *tree)
{
    Show reader = *s;
    AstNode *copy = tree;

    if (s->env.callees == NULL || !show_has_overloads(s->scope, s->env.catalog, tree))
        return;
    reader.env.callees = NULL;
    if (bind_copy(&reader, &copy) == OK)
        ast_walk(&tree, qualify_if_hidden, &(Readings){&s->trace, &reader.trace});
    error_clear(s->ctx);
}

static Status make_explicit(Show *s, Str sql, AstNode **out)
{
    Status st = OK;

    bool needs_types = s->is_body;

    TRY(parse(s, sql, out));
    ast_walk(out, find_repeating, &needs_types);
    if (needs_types)
        TRY(bind_copy(s, out));
    if (s->is_body)
        show_complete_statement(s->scope, &s->trace, s->objects, out);
    ast_walk(out, expand_syntax, s);
    TRY(bind_copy(s, out));
    ast_walk(out, annotate, s);
    TRY(bind_copy(s, out));
    if (s->is_query) {
        show_unique_aliases(s->scope, out);
        TRY(bind_copy(s, out));
    }
    if (show_has_column_lists(*out)) {
        show_inherited_by_name(s->scope, s->env.catalog, s->objects, out);
        TRY(bind_copy(s, out));
    }
    qualify_hidden_built_ins(s, *out);
    ast_walk(out, unquote_constants, s);
    ast_walk(out, mark_plain_cast, s);
done:
    return st;
}

/* Nothing reads the column names of a body's statement, so a missing one is not made up. */
static void hide_default_names(AstNode *statement)
{
    const AstSelect *select =
        (AstSelect *)(ast_is(statement, AST_INSERT) ? ((AstInsert *)statement)->source : statement);

    for (uint32_t i = 0; ast_is((const AstNode *)select, AST_SELECT) && i < select->targets.count;
         i++) {
        AstTarget *target = (AstTarget *)select->targets.items[i];

        if (str_is(target->name, "?column?"))
            target->name = (Str){0};
    }
}

static Str show(Show s, Str sql, bool pretty)
{
    Scope *outer = s.scope;
    ShowStyle style = {.scope = scope_open(outer, "definition"),
                       .pretty = pretty,
                       .indent = s.is_body,
                       .is_expression = !s.is_query || s.is_return};
    AstNode *tree = NULL;
    Ctx ctx;

    ctx_init(&ctx);
    s.ctx = &ctx;
    s.scope = style.scope;
    if (s.env.variable_refs) /* binding grows the list in this scope */
        s.env.variable_refs = scope_new(s.scope, VariableRefs);
    Status st = make_explicit(&s, sql, &tree);

    error_clear(&ctx);
    if (st == OK && s.is_body)
        hide_default_names(tree);
    if (st == OK || parse(&s, sql, &tree) == OK) {
        if (s.is_return)
            tree = ((AstTarget *)((AstSelect *)tree)->targets.items[0])->value;
        sql = str_copy(outer, style.is_expression ? show_print_expr(style, tree)
                                                  : show_print_query(style, tree));
    }
    scope_close(style.scope);
    ctx_free(&ctx);
    return sql;
}

Str show_expr(Scope *scope, const BindEnv *env, const Table *table, Str sql, bool pretty)
{
    return show((Show){.scope = scope, .env = *env, .table = table}, sql, pretty);
}

Str show_query(Scope *scope, const BindEnv *env, Str sql, bool pretty)
{
    return show((Show){.scope = scope, .env = *env, .is_query = true}, sql, pretty);
}

Str show_statement(Scope *scope, const BindEnv *env, const AstNode *statement)
{
    return show((Show){.scope = scope, .env = *env, .is_query = true, .is_body = true},
                stored_text(scope, statement), false);
}

Str show_returned(Scope *scope, const BindEnv *env, const AstNode *statement)
{
    return show(
        (Show){.scope = scope, .env = *env, .is_query = true, .is_body = true, .is_return = true},
        stored_text(scope, statement), false);
}

Str show_condition(Scope *scope, const BindEnv *env, const Table *table, Str sql, bool pretty)
{
    return show((Show){.scope = scope, .env = *env, .table = table, .is_condition = true}, sql,
                pretty);
}
