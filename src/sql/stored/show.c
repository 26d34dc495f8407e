// SPDX-License-Identifier: Apache-2.0
//
// Makes the binder's decisions explicit in a tree: implicit casts, qualified columns, and the
// operators behind LIKE, BETWEEN and IN. A result that does not bind again is discarded.
#include "sql/stored/show.h"

#include "sql/ast_walk.h"
#include "sql/parse/parse.h"
#include "sql/stored/trace.h"

typedef struct Show {
    Ctx *ctx;
    Scope *scope;
    BindEnv env;
    BindTrace trace;
    const Table *table;
    bool is_query;
    AstNode *parent;
} Show;

static AstNode *make_op(Show *s, const char *name, AstNode *left, AstNode *right)
{
    AstOp *op = ast_new(s->scope, AST_OP, AstOp, -1);

    op->op.name = str_from(name);
    op->left = left;
    op->right = right;
    return &op->node;
}

static bool find_between(void *found, AstNode **node)
{
    *(bool *)found |= (*node)->kind == AST_BETWEEN;
    return true;
}

static AstNode *expand_between(Show *s, AstBetween *between)
{
    bool nested = false; /* each level would double the text */

    ast_walk(&between->arg, find_between, &nested);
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

/* PostgreSQL makes an array only of two or more constants. */
static bool is_list_of_columns(AstInList *in)
{
    uint32_t constants = 0;

    for (uint32_t i = 0; i < in->items.count; i++) {
        bool has_column = false;
        ast_walk(&in->items.items[i], find_column, &has_column);
        constants += !has_column;
    }
    return in->items.count > 1 && constants < 2 && ast_is(in->arg, AST_COLUMN_REF);
}

static AstNode *expand_in_list(Show *s, AstInList *in)
{
    AstBoolExpr *all = ast_new(s->scope, AST_BOOL_EXPR, AstBoolExpr, -1);

    all->op = in->negated ? AST_AND : AST_OR;
    all->args = ast_list(s->scope, in->items.items, in->items.count);
    for (uint32_t i = 0; i < in->items.count; i++)
        all->args.items[i] = make_op(s, in->negated ? "<>" : "=", in->arg, in->items.items[i]);
    return &all->node;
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

static bool expand_syntax(void *arg, AstNode **node)
{
    Show *s = arg;

    if (ast_is(*node, AST_LIKE) && ((AstLike *)*node)->kind == AST_LIKE_SIMILAR) {
        *node = expand_similar(s, (AstLike *)*node);
    } else if (ast_is(*node, AST_IN_LIST) && is_list_of_columns((AstInList *)*node)) {
        *node = expand_in_list(s, (AstInList *)*node);
    } else if (ast_is(*node, AST_LIKE)) {
        *node = stored_like_as_operator(s->scope, (AstLike *)*node);
    } else if (ast_is(*node, AST_BETWEEN)) {
        *node = expand_between(s, (AstBetween *)*node);
    } else if (ast_is(*node, AST_IN_LIST) && ((AstInList *)*node)->items.count == 1) {
        AstInList *in = (AstInList *)*node;

        *node = make_op(s, in->negated ? "<>" : "=", in->arg, in->items.items[0]);
    } else if (ast_is(*node, AST_TARGET) && ((AstTarget *)*node)->name.ptr == NULL) {
        ((AstTarget *)*node)->name = ast_target_name((AstTarget *)*node); /* a cast may change it */
    } else if (ast_is(*node, AST_SELECT)) {
        name_arms(&((AstSelect *)*node)->args);
    }
    return true;
}

static NodeTrace traced(const Show *s, const AstNode *node)
{
    const NodeTrace *entry = node ? u64map_get(s->trace.nodes, (uintptr_t)node) : NULL;

    return entry ? *entry : (NodeTrace){0};
}

/* NULL for a pseudo-type, and for a type whose name depends on the search path. */
static AstTypeName *type_name_of(Show *s, SqlType type)
{
    AstTypeName *name = NULL;

    if (type.oid == OID_INVALID || type.oid == OID_UNKNOWN || type.oid == OID_BIT ||
        type_is_user(type.oid) || type_info(type.oid)->extension ||
        type_info(type.oid)->category == 'P')
        return NULL;
    const char *text = type_format(s->scope, type);

    if (type.typmod < 0 && (type.oid == OID_BPCHAR || type_info(type.oid)->element == OID_BPCHAR))
        text = type.oid == OID_BPCHAR ? "bpchar" : "bpchar[]";
    if (sql_parse_type(s->ctx, s->scope, str_from(text), &name) != OK)
        error_clear(s->ctx);
    return name;
}

static AstNode *cast_to(Show *s, AstNode *value, Oid type)
{
    AstCast *cast = ast_new(s->scope, AST_CAST, AstCast, -1);

    cast->arg = value;
    cast->type = type_name_of(s, sql_type(type));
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

static bool shows_coercion(const AstNode *parent, NodeTrace value)
{
    if (parent == NULL || value.coerced == value.type)
        return false;
    switch (parent->kind) {
    case AST_OP:
    case AST_OP_ANY:
    case AST_NULLIF:
    case AST_DISTINCT_FROM: return operator_family(value.type) != operator_family(value.coerced);
    case AST_FUNC_CALL: return !str_is(((const AstFuncCall *)parent)->name.name, "extract");
    case AST_COALESCE:
    case AST_MIN_MAX:
    case AST_ARRAY:
    case AST_CASE:
    case AST_CASE_WHEN: return true;
    case AST_TARGET: return value.type == OID_UNKNOWN;
    default: return false;
    }
}

/* A list of constants of the tested value's type becomes an array. */
static AstNode *in_as_any(Show *s, AstInList *in, Oid type)
{
    AstOpAny *any = ast_new(s->scope, AST_OP_ANY, AstOpAny, -1);
    AstArray *array = ast_new(s->scope, AST_ARRAY, AstArray, -1);
    Oid element = type == OID_INT2 ? OID_INT4 : type;

    if (type == OID_INVALID || type == OID_RECORD || type == OID_UNKNOWN ||
        type_info(type)->element || type_info(type)->extension)
        return &in->node;
    array->elements = ast_list(s->scope, in->items.items, in->items.count);
    for (uint32_t i = 0; i < in->items.count; i++) {
        AstNode **item = &array->elements.items[i];
        NodeTrace value = traced(s, *item);
        bool converts = value.type == OID_UNKNOWN ||
                        (value.type == OID_INT4 && (type == OID_INT8 || type == OID_NUMERIC));

        if (converts && type_name_of(s, sql_type(element)))
            *item = cast_to(s, *item, element);
        else if (value.type != element || value.expr->kind != EXPR_CONST)
            return &in->node;
    }
    any->op.name = str_from(in->negated ? "<>" : "=");
    any->all = in->negated;
    any->left = type == OID_VARCHAR ? cast_to(s, in->arg, OID_TEXT) : in->arg;
    any->right =
        type == OID_VARCHAR ? cast_to(s, &array->node, type_info(OID_TEXT)->array) : &array->node;
    return &any->node;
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

static bool annotate(void *arg, AstNode **slot)
{
    Show *s = arg;
    AstNode *node = *slot, *parent = s->parent;
    NodeTrace value = traced(s, node);

    if (node == parent)
        return true;
    s->parent = node;
    ast_walk(slot, annotate, s);
    s->parent = parent;
    if (node->kind == AST_SELECT)
        expand_keys(s, (AstSelect *)node);
    if (value.expr == NULL)
        return false;
    if (node->kind == AST_COLUMN_REF && s->is_query) {
        qualify(s, (AstColumnRef *)node);
    } else if (node->kind == AST_CONST) {
        *slot = label_number(s, (AstConst *)node, value.type);
    } else if (node->kind == AST_CAST) {
        respell_type(s, (AstCast *)node);
    } else if (node->kind == AST_IN_LIST) {
        *slot = in_as_any(s, (AstInList *)node, traced(s, ((AstInList *)node)->arg).type);
    } else if (node->kind == AST_CASE && ((AstCase *)node)->otherwise == NULL) {
        AstConst *null = ast_new(s->scope, AST_CONST, AstConst, -1);

        null->kind = AST_CONST_NULL;
        ((AstCase *)node)->otherwise = cast_to(s, &null->node, value.type);
    }
    if (shows_coercion(parent, value))
        *slot = cast_to(s, *slot, value.coerced);
    return false;
}

static Status parse(Show *s, Str sql, AstNode **out)
{
    return s->is_query ? stored_parse_query(s->ctx, s->scope, sql, out)
                       : sql_parse_expr(s->ctx, s->scope, sql, out);
}

/* Binds a fresh copy of the tree, in which no node is shared and each has a location. */
static Status bind_copy(Show *s, AstNode **tree)
{
    Status st = OK;
    PlannedStatement query;
    Expr *expr;

    TRY(parse(s, stored_text(s->scope, *tree), tree));
    if (s->is_query)
        TRY(sql_bind(s->ctx, s->scope, &s->env, *tree, &query));
    else
        TRY(sql_bind_expr(s->ctx, s->scope, &s->env, *tree, s->table, sql_type(OID_INVALID),
                          &expr));
done:
    return st;
}

static Status make_explicit(Show *s, Str sql, AstNode **out)
{
    Status st = OK;

    stored_trace_init(s->scope, &s->trace, &s->env);
    s->trace.nodes = u64map_new(s->scope);
    s->trace.columns = u64map_new(s->scope);
    TRY(parse(s, sql, out));
    ast_walk(out, expand_syntax, s);
    TRY(bind_copy(s, out));
    ast_walk(out, annotate, s);
    TRY(bind_copy(s, out));
    if (s->is_query) {
        show_unique_aliases(s->scope, out);
        TRY(bind_copy(s, out));
    }
done:
    return st;
}

static Str show(Show s, Str sql, bool pretty)
{
    Scope *outer = s.scope;
    ShowStyle style = {.scope = scope_open(outer, "definition"), .pretty = pretty};
    AstNode *tree = NULL;
    Ctx ctx;

    ctx_init(&ctx);
    s.ctx = &ctx;
    s.scope = style.scope;
    Status st = make_explicit(&s, sql, &tree);

    error_clear(&ctx);
    if (st == OK || parse(&s, sql, &tree) == OK)
        sql = str_copy(outer,
                       s.is_query ? show_print_query(style, tree) : show_print_expr(style, tree));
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
