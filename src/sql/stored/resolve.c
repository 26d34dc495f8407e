// SPDX-License-Identifier: Apache-2.0
//
// Resolves definitions: binds a private copy of the tree with a BindTrace, then writes the binder's
// decisions back into that copy. See stored.h.
#include "catalog/external/external.h"
#include "catalog/types/domain.h"
#include "catalog/types/row_type.h"
#include "sql/ast_walk.h"
#include "sql/parse/parse.h"
#include "sql/stored/operators.h"

typedef struct Resolver {
    Ctx *ctx;
    Scope *scope;
    BindEnv env;
    BindTrace trace;
    U64Map *relations; /* for a routine's body: address of an AstName -> Object */
    Status status;
} Resolver;

void stored_trace_init(Scope *scope, BindTrace *trace, BindEnv *env)
{
    *trace = (BindTrace){.literals = u64map_new(scope),
                         .extensions = u64map_new(scope),
                         .stars = u64map_new(scope),
                         .routines = u64map_new(scope),
                         .replacements = u64map_new(scope),
                         .keywords = u64map_new(scope),
                         .natural_joins = u64map_new(scope)};
    env->trace = trace;
    env->text = (Str){0};
    env->defines = true;
    env->named = NULL;
    env->named_column = NULL;
}

static void resolver_init(Resolver *r, Ctx *ctx, Scope *scope, const BindEnv *env)
{
    *r = (Resolver){.ctx = ctx, .scope = scope, .env = *env};
    stored_trace_init(scope, &r->trace, &r->env);
}

static Oid element_or_self(Oid type)
{
    return type_info(type)->element ? type_info(type)->element : type;
}

/* Rewrites the text of a literal that needs it, and returns its type; else 0. */
static Oid resolve_text(Resolver *r, AstNode *node)
{
    const Datum *value =
        ast_is_string(node) ? u64map_get(r->trace.literals, trace_key(node->location)) : NULL;
    TypeIoContext io = stored_io(r->env.catalog);
    StrBuf text;

    if (value == NULL || value->is_null || !stored_type_needs_resolving(value->type.oid))
        return 0;
    strbuf_init(&text);
    type_output_datum(&text, value, &io);
    ((AstConst *)node)->text = str_copy(r->scope, strbuf_str(&text));
    strbuf_free(&text);
    return value->type.oid;
}

static void qualify_extension_type(Resolver *r, AstCast *cast, Oid type)
{
    const char *extension = type_info(type)->extension;
    const Object *installed = extension ? catalog_extension(r->env.catalog, extension) : NULL;

    if (installed && r->status == OK)
        cast->type->name.schema = str_from(scope_printf(r->scope, "#%u", installed->oid));
}

static AstNode *typed_literal(Resolver *r, AstNode *literal, Oid type)
{
    AstCast *cast = ast_new(r->scope, AST_CAST, AstCast, -1);
    Oid element = element_or_self(type);
    const char *name =
        type_is_user(type)
            ? scope_printf(r->scope, "\"#%u=\"%s", catalog_type_object(r->env.catalog, type)->oid,
                           element == type ? "" : "[]")
            : type_format(r->scope, sql_type(type));

    cast->arg = literal;
    r->status = sql_parse_type(r->ctx, r->scope, str_from(name), &cast->type);
    qualify_extension_type(r, cast, type);
    return &cast->node;
}

/* Returns whether the argument still has to be visited. */
static bool resolve_cast(Resolver *r, AstNode **node)
{
    AstCast *cast = (AstCast *)*node;
    const UserType *domain;
    SqlType type;

    if (stored_is_enum_literal(cast))
        return false;
    r->status = sql_bind_type(r->ctx, r->scope, &r->env, cast->type, &type, &domain);
    if (r->status != OK)
        return false;
    if (domain || type_is_user(type.oid)) {
        Oid oid = domain ? domain_without_array(domain->object.oid)
                         : catalog_type_object(r->env.catalog, type.oid)->oid;
        cast->type->name = (AstName){.name = str_from(scope_printf(r->scope, "#%u", oid))};
        if (!domain && type_info(type.oid)->element &&
            cast->type->bounds.count == 0) /* written as _name */
            cast->type->bounds = ((AstCast *)typed_literal(r, NULL, type.oid))->type->bounds;
    }
    if (domain == NULL)
        qualify_extension_type(r, cast, type.oid);
    if (domain || !resolve_text(r, cast->arg))
        return true;
    if (type_is_user(type.oid))
        *node = typed_literal(r, cast->arg, type.oid);
    return false;
}

static const AstList *star_columns(Resolver *r, const AstNode *node)
{
    const AstList *steps =
        ast_is(node, AST_INDIRECTION) ? &((const AstIndirection *)node)->steps : NULL;
    const AstList *fields = steps ? u64map_get(r->trace.stars, (uintptr_t)node) : NULL;

    if (fields) /* (value).* */
        return fields;
    if (steps) /* (t).* */
        node = ((const AstIndirection *)node)->arg;
    return ast_is(node, AST_COLUMN_REF) ? u64map_get(r->trace.stars, trace_key(node->location))
                                        : NULL;
}

/* The list holds targets or expressions. */
static void expand_stars(Resolver *r, AstList *list)
{
    ARRAY(AstNode *) items = {0};

    for (uint32_t i = 0; i < list->count; i++) {
        AstNode *item = list->items[i];
        bool is_target = item->kind == AST_TARGET;
        const AstList *columns = star_columns(r, is_target ? ((AstTarget *)item)->value : item);
        if (columns == NULL)
            array_push(r->scope, &items, item);
        for (uint32_t k = 0; columns && k < columns->count; k++) {
            AstTarget *target = ast_new(r->scope, AST_TARGET, AstTarget, -1);
            target->value = columns->items[k];
            array_push(r->scope, &items, is_target ? &target->node : target->value);
        }
    }
    *list = (AstList){items.data, items.count};
}

static void resolve_join(Resolver *r, AstJoin *join)
{
    const AstNames *common = u64map_get(r->trace.natural_joins, (uintptr_t)join);

    if (common == NULL)
        return;
    join->natural = false;
    join->using_columns = *common;
    if (common->count == 0 && join->type != AST_JOIN_INNER) {
        AstConst *always = ast_new(r->scope, AST_CONST, AstConst, -1);
        always->kind = AST_CONST_BOOL;
        always->boolean = true;
        join->on = &always->node;
    }
}

/* The binder may have bound another tree in the node's place. */
static void resolve_replacement(Resolver *r, AstNode **node)
{
    AstNode *replacement = u64map_get(r->trace.replacements, (uintptr_t)*node);

    if (replacement)
        *node = replacement;
}

static void resolve_collation(Resolver *r, AstName *name)
{
    Oid oid;

    r->status = sql_bind_collation(r->ctx, r->scope, &r->env, name, OID_TEXT, &oid);
    if (r->status == OK && catalog_by_oid(r->env.catalog, oid))
        *name = (AstName){.name = str_from(scope_printf(r->scope, "#%u", oid))};
}

static void resolve_routine(Resolver *r, AstNode *node)
{
    const Object *object = u64map_get(r->trace.routines, trace_key(node->location));
    AstName *name = stored_routine_name(node);

    if (object && str_equal(object->name, name->name))
        *name = stored_object_name(r->scope, object);
}

static void resolve_sublink(Resolver *r, AstSublink *link)
{
    const Object *op = u64map_get(r->trace.routines, trace_operator_key(link->query, STR("=")));

    if (op)
        link->op = stored_object_name(r->scope, op);
}

AstNode *stored_like_as_operator(Scope *scope, AstLike *like)
{
    if (like->escape || like->kind == AST_LIKE_SIMILAR)
        return &like->node;
    AstOp *op = scope_new(scope, AstOp);
    *op = (AstOp){.node = like->node, .left = like->arg, .right = like->pattern};
    op->node.kind = AST_OP;
    op->op.name = str_from(scope_printf(scope, "%s~~%s", like->negated ? "!" : "",
                                        like->kind == AST_LIKE_ILIKE ? "*" : ""));
    return &op->node;
}

static bool visit(void *arg, AstNode **node);

/* Turns t.f, or the start of (t).f.g, into f(t.*) if the binder has found such a function. */
static AstNode *as_call(Resolver *r, const AstNode *at, AstNames table, Str name)
{
    const Object *routine = u64map_get(r->trace.routines, trace_key(at->location));

    if (at->location < 0 || routine == NULL || !str_equal(routine->name, name))
        return NULL;
    AstColumnRef *row = ast_new(r->scope, AST_COLUMN_REF, AstColumnRef, -1);
    AstFuncCall *call = ast_new(r->scope, AST_FUNC_CALL, AstFuncCall, at->location);

    row->path = table;
    row->star = true;
    call->name.name = name;
    call->args = ast_list(r->scope, (AstNode *[]){&row->node}, 1);
    resolve_routine(r, &call->node);
    return &call->node;
}

static void resolve_indirection(Resolver *r, AstNode **node)
{
    AstIndirection *access = (AstIndirection *)*node;

    if (!ast_is(access->arg, AST_COLUMN_REF) || !ast_is(access->steps.items[0], AST_FIELD))
        return;
    AstNode *call = as_call(r, access->arg, ((AstColumnRef *)access->arg)->path,
                            ((AstField *)access->steps.items[0])->name);

    if (call == NULL)
        return;
    access->arg = call;
    access->steps = (AstList){access->steps.items + 1, access->steps.count - 1};
    if (access->steps.count == 0)
        *node = call;
}

/* A column that gets the name of system_user later must not take its place. */
static AstNode *keyword_as_call(Resolver *r, const AstColumnRef *ref)
{
    if (ref->path.count != 1 || !u64map_get(r->trace.keywords, trace_key(ref->node.location)))
        return NULL;
    AstFuncCall *call = ast_new(r->scope, AST_FUNC_CALL, AstFuncCall, ref->node.location);

    call->name = (AstName){.schema = STR("pg_catalog"), .name = ref->path.items[0]};
    return &call->node;
}

static void resolve_column(Resolver *r, AstNode **node)
{
    AstColumnRef *ref = (AstColumnRef *)*node;
    uint64_t key = trace_key(ref->node.location);
    AstNode *argument = r->relations ? u64map_get(r->trace.arguments, key) : NULL;
    const AstColumnRef *full = r->relations ? u64map_get(r->trace.columns, key) : NULL;

    AstNode *call = ref->path.count > 1 && !ref->star
                        ? as_call(r, *node, (AstNames){ref->path.items, ref->path.count - 1},
                                  ref->path.items[ref->path.count - 1])
                        : keyword_as_call(r, ref);

    if (argument || call)
        *node = argument ? argument : call;
    else if (full && ref->path.count == 1 && !ref->star &&
             str_equal(ref->path.items[0], full->path.items[full->path.count - 1]))
        ref->path = full->path;
}

static void resolve_relation(Resolver *r, AstName *name)
{
    const Object *object = r->relations ? u64map_get(r->relations, (uintptr_t)name) : NULL;

    if (object)
        *name = stored_object_name(r->scope, object);
}

/* A cast can give a target its name, which must not change. */
static void resolve_target(Resolver *r, AstTarget *target)
{
    Str name = ast_target_name(target);

    /* A body's outer queries must not notice that a column was renamed. */
    if (r->relations && ast_is(target->value, AST_COLUMN_REF))
        target->name = name;
    ast_walk(&target->value, visit, r);
    for (uint32_t i = 0; i < target->indirection.count; i++)
        ast_walk(&target->indirection.items[i], visit, r);
    if (r->status == OK && target->name.ptr == NULL && !str_equal(name, ast_target_name(target)))
        target->name = name.ptr ? name : ast_target_name(target); /* its star is expanded now */
}

static bool visit(void *arg, AstNode **node)
{
    Resolver *r = arg;
    Oid type;

    if (r->status != OK)
        return false;
    resolve_replacement(r, node);
    *node = stored_expand_operators(r->scope, r->trace.routines, *node);
    const Object *extension = u64map_get(r->trace.extensions, trace_key((*node)->location));
    if (extension && (*node)->kind == AST_LIKE)
        /* only an operator can be qualified */
        *node = stored_like_as_operator(r->scope, (AstLike *)*node);
    if (extension && stored_routine_name(*node))
        stored_routine_name(*node)->schema =
            str_from(scope_printf(r->scope, "#%u", extension->oid));
    switch ((*node)->kind) {
    case AST_CONST:
        type = resolve_text(r, *node);
        if (type)
            *node = typed_literal(r, *node, type);
        return false;
    case AST_FUNC_CALL:
    case AST_OP_ANY:
    case AST_OP: resolve_routine(r, *node); break;
    case AST_SUBLINK: resolve_sublink(r, (AstSublink *)*node); break;
    case AST_COLLATE: resolve_collation(r, &((AstCollate *)*node)->collation); break;
    case AST_CAST: return resolve_cast(r, node);
    case AST_TARGET: resolve_target(r, (AstTarget *)*node); return false;
    case AST_SELECT: expand_stars(r, &((AstSelect *)*node)->targets); break;
    case AST_INSERT: expand_stars(r, &((AstInsert *)*node)->returning); break;
    case AST_UPDATE: expand_stars(r, &((AstUpdate *)*node)->returning); break;
    case AST_DELETE: expand_stars(r, &((AstDelete *)*node)->returning); break;
    case AST_MERGE: expand_stars(r, &((AstMerge *)*node)->returning); break;
    case AST_VALUES_ROW: expand_stars(r, &((AstValuesRow *)*node)->values); break;
    case AST_COLUMN_REF: resolve_column(r, node); return false;
    case AST_INDIRECTION: resolve_indirection(r, node); break;
    case AST_TABLE_REF: resolve_relation(r, &((AstTableRef *)*node)->name); break;
    case AST_ROW: expand_stars(r, &((AstRow *)*node)->args); break;
    case AST_JOIN: resolve_join(r, (AstJoin *)*node); break;
    default: break;
    }
    return true;
}

/* The table of an expression can be renamed. */
static bool unqualify(void *arg UNUSED, AstNode **node)
{
    if ((*node)->kind != AST_COLUMN_REF)
        return true;
    AstNames *path = &((AstColumnRef *)*node)->path;
    if (path->count > 1)
        *path = (AstNames){&path->items[path->count - 1], 1};
    return false;
}

Status stored_resolve_expr(Ctx *ctx, Scope *scope, const BindEnv *env, const Table *table,
                           SqlType target, Str *sql)
{
    Status st = OK;
    Resolver r;
    AstNode *ast;
    Expr *bound;

    resolver_init(&r, ctx, scope, env);
    TRY(sql_parse_expr(ctx, scope, *sql, &ast));
    TRY(sql_bind_expr(ctx, scope, &r.env, ast, table, target, &bound));
    ast_walk(&ast, visit, &r);
    TRY(r.status);
    if (env->variables == NULL)
        ast_walk(&ast, unqualify, NULL);
    *sql = stored_text(scope, ast);
done:
    return st;
}

Status stored_resolve_view(Ctx *ctx, Scope *scope, const BindEnv *env, const View *view, Str *out,
                           StoredReferences *keys)
{
    Status st = OK;
    Resolver r;
    AstNode *ast;
    PlannedStatement bound;

    resolver_init(&r, ctx, scope, env);
    r.env.view = view;
    r.trace.keys = *keys;
    TRY(stored_parse_query(ctx, scope, view->query_sql, &ast));
    TRY(sql_bind(ctx, scope, &r.env, ast, &bound));
    ast_walk(&ast, visit, &r);
    TRY(r.status);
    *out = stored_text(scope, ast);
    *keys = r.trace.keys;
done:
    return st;
}

static void note_relation(void *relations, const AstName *name, const Object *object)
{
    u64map_put(relations, (uintptr_t)name, (void *)object);
}

static void ignore_column(void *arg UNUSED, Oid relation UNUSED, uint32_t column_id UNUSED)
{
}

/* Turns each table of the join into (SELECT * FROM t) t, whose star is then expanded. */
static void pin_columns(Scope *scope, AstNode **item)
{
    if (ast_is(*item, AST_JOIN)) {
        pin_columns(scope, &((AstJoin *)*item)->left);
        pin_columns(scope, &((AstJoin *)*item)->right);
    }
    if (!ast_is(*item, AST_TABLE_REF))
        return;
    const AstTableRef *table = (const AstTableRef *)*item;
    AstColumnRef *star = ast_new(scope, AST_COLUMN_REF, AstColumnRef, table->node.location);
    AstTarget *target = ast_new(scope, AST_TARGET, AstTarget, -1);
    AstSelect *select = ast_new(scope, AST_SELECT, AstSelect, -1);
    AstSubselect *subquery = ast_new(scope, AST_SUBSELECT, AstSubselect, -1);

    star->star = true;
    target->value = &star->node;
    select->targets = ast_list(scope, (AstNode *[]){&target->node}, 1);
    select->from = ast_list(scope, (AstNode *[]){*item}, 1);
    subquery->query = &select->node;
    subquery->alias = ast_new(scope, AST_ALIAS, AstAlias, -1);
    subquery->alias->name = table->alias ? table->alias->name : table->name.name;
    *item = &subquery->node;
}

/* A join's alias names columns by position. A body does not record its tables' columns as a view
   does, so a new column would shift them. */
static bool pin_renamed_joins(void *scope, AstNode **node)
{
    const AstAlias *alias = ast_is(*node, AST_JOIN) ? ((AstJoin *)*node)->alias : NULL;

    if (alias && alias->columns.count)
        pin_columns(scope, node);
    return true;
}

Status stored_resolve_statement(Ctx *ctx, Scope *scope, const BindEnv *env, AstNode **statement)
{
    Status st = OK;
    Resolver r;
    PlannedStatement bound;

    resolver_init(&r, ctx, scope, env);
    r.env.text = env->text; /* the binder looks there for system columns */
    r.trace.columns = u64map_new(scope);
    r.trace.arguments = u64map_new(scope);
    r.env.named = note_relation;
    r.env.named_column = ignore_column;
    r.env.named_arg = r.relations = u64map_new(scope);
    ast_walk(statement, pin_renamed_joins, scope);
    TRY(sql_bind(ctx, scope, &r.env, *statement, &bound));
    ast_walk(statement, visit, &r);
    TRY(r.status);
done:
    return st;
}
