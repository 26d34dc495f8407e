// SPDX-License-Identifier: Apache-2.0
//
// Binds a definition with a trace of its nodes' conversions, and wraps the nodes whose conversion
// is at stake: in a built-in cast, in an explicit cast, or in a call of the cast's function.
// See casts.h.
#include "sql/stored/casts.h"

#include "catalog/external/external.h"
#include "catalog/types/row_type.h"
#include "sql/ast_walk.h"
#include "sql/parse/parse.h"
#include "sql/stored/trace.h"

typedef struct Pinner {
    DefinitionEditor edit;
    const UserCast *cast;
    bool is_dropped;
} Pinner;

static Oid element_or_self(Oid type)
{
    return type_info(type)->element ? type_info(type)->element : type;
}

/* Type names are quoted, because the standard's "character" and "bit" imply a length. */
static AstNode *cast_to(Pinner *p, AstNode *value, Oid type)
{
    AstCast *cast = ast_new(p->edit.scope, AST_CAST, AstCast, -1);
    const TypeInfo *element = type_info(element_or_self(type));
    const Object *extension =
        element->extension ? catalog_extension(p->edit.env.catalog, element->extension) : NULL;
    const char *name = element->name;

    if (type_is_user(type))
        name =
            scope_printf(p->edit.scope, "#%u", catalog_type_object(p->edit.env.catalog, type)->oid);
    name = scope_printf(p->edit.scope, "\"%s\"%s", name, element->oid == type ? "" : "[]");
    cast->arg = value;
    if (p->edit.status == OK)
        p->edit.status = sql_parse_type(p->edit.ctx, p->edit.scope, str_from(name), &cast->type);
    if (p->edit.status == OK && extension)
        cast->type->name.schema = stored_object_name(p->edit.scope, extension).schema;
    return &cast->node;
}

static AstNode *built_in_cast_to(Pinner *p, AstNode *value, Oid type)
{
    return stored_as_built_in(p->edit.scope, cast_to(p, value, type));
}

/* Both casts are displayed. */
static AstNode *through_text(Pinner *p, AstNode *value)
{
    if (p->cast->source != OID_TEXT)
        value = cast_to(p, built_in_cast_to(p, value, OID_TEXT), OID_TEXT);
    if (p->cast->target != OID_TEXT)
        value = cast_to(p, built_in_cast_to(p, value, p->cast->target), p->cast->target);
    return value;
}

static AstNode *call_function(Pinner *p, AstNode *value)
{
    AstFuncCall *call = ast_new(p->edit.scope, AST_FUNC_CALL, AstFuncCall, -1);
    const Object *routine = catalog_by_oid(p->edit.env.catalog, p->cast->function);

    if (routine) {
        call->name = stored_object_name(p->edit.scope, routine);
    } else {
        const FuncInfo *info = func_by_oid(p->cast->function);
        const Object *extension =
            info->extension ? catalog_extension(p->edit.env.catalog, info->extension) : NULL;

        call->name.name = str_from(info->name);
        call->name.schema =
            extension ? stored_object_name(p->edit.scope, extension).schema : STR("pg_catalog");
    }
    call->args = ast_list(p->edit.scope, &value, 1);
    return &call->node;
}

/* Whether the new cast would make this conversion, itself or for each element. */
static bool would_convert(const UserCast *cast, Oid from, Oid to)
{
    return (from == cast->source && to == cast->target) ||
           (type_info(from)->element == cast->source && type_info(to)->element == cast->target);
}

/* What stands for the node from now on. */
static AstNode *pinned(Pinner *p, AstNode *node, const NodeTrace *entry)
{
    const UserCast *cast = p->cast;

    if (p->is_dropped) {
        if (entry->cast == NULL || entry->cast->head.object.oid != cast->head.object.oid)
            return node;
        return cast->function ? call_function(p, node) : through_text(p, node);
    }
    if (entry->cast == NULL && would_convert(cast, entry->type, entry->converted))
        return built_in_cast_to(p, node, entry->converted);
    /* Another implicit cast could change the choice of an overload or of a common type. */
    if (entry->cast && !entry->is_explicit && cast->context == 'i' &&
        (entry->type == cast->source || entry->type == cast->target))
        return cast_to(p, node, entry->converted);
    return node;
}

static bool visit(void *arg, AstNode **node);

/* A column gives a target its name, which must not change. */
static void pin_target(Pinner *p, AstTarget *target)
{
    Str name = ast_target_name(target);

    ast_walk(&target->value, visit, p);
    for (uint32_t i = 0; i < target->indirection.count; i++)
        ast_walk(&target->indirection.items[i], visit, p);
    if (target->name.ptr == NULL && !str_equal(name, ast_target_name(target)))
        target->name = name.ptr ? name : STR("?column?");
}

static bool visit(void *arg, AstNode **node)
{
    Pinner *p = arg;
    NodeTrace *entry = u64map_get(p->edit.trace.nodes, (uintptr_t)*node);

    if ((*node)->kind == AST_TARGET) {
        pin_target(p, (AstTarget *)*node);
        return false;
    }
    if (entry && entry->converted) {
        AstNode *before = *node;

        *node = pinned(p, before, entry);
        entry->converted = OID_INVALID; /* the walk meets the node again, inside its wrapping */
        p->edit.is_edited |= *node != before;
    }
    return p->edit.status == OK;
}

Status stored_pin_conversions(Ctx *ctx, Scope *scope, const BindEnv *env, const UserCast *cast,
                              StoredDefinition *definition)
{
    Pinner p = {.cast = cast,
                .is_dropped = catalog_by_oid(env->catalog, cast->head.object.oid) != NULL};

    return stored_edit(ctx, scope, env, definition, &p.edit, visit);
}

CastUse stored_cast_use(Scope *scope, const BindEnv *env, const StoredDefinition *definition,
                        Oid cast)
{
    Scope *own = scope_open(scope, "stored definition");
    BindEnv traced = *env;
    BindTrace trace;
    AstNode *root;
    CastUse use;
    Ctx ctx;

    ctx_init(&ctx);
    use.binds = stored_bind_traced(&ctx, own, &traced, &trace, definition, &root) == OK;
    use.converts = stored_has_reference(&trace.casts, cast);
    use.renders = stored_has_reference(&trace.rendering_casts, cast);
    error_clear(&ctx);
    ctx_free(&ctx);
    scope_close(own);
    return use;
}
