// SPDX-License-Identifier: Apache-2.0
//
// Prints stored expressions for pg_get_expr and its relatives: oids become today's names, and dates
// and times follow the session's settings, as in PostgreSQL.
#include "commands/stored/stored.h"

#include "sql/ast_walk.h"
#include "sql/bind/model/bind_model.h"
#include "sql/parse/parse.h"
#include "sql/stored/operators.h"
#include "sql/stored/show.h"

typedef struct Display {
    BindEnv env;
    Scope *scope;
    bool changed;
} Display;

AstName ddl_display_name(const BindEnv *env, const Object *object)
{
    const Object *schema = catalog_by_oid(env->catalog, object->schema);

    return (AstName){.name = object->name,
                     .schema = schema && !ddl_is_visible(env, object) ? schema->name : (Str){0}};
}

/* The literal in a call of predict() must find the model under the reader's search path. */
static void display_model(Display *display, AstFuncCall *call, const Object *model)
{
    StrBuf *text = scope_new(display->scope, StrBuf);
    AstNode *literal = call->args.count ? call->args.items[0] : NULL;
    int32_t version = 0;
    Ctx ctx;

    while (literal && literal->kind == AST_CAST)
        literal = ((AstCast *)literal)->arg;
    if (literal == NULL || !ast_is_string(literal))
        return;
    ctx_init(&ctx);
    if (model_parse_name(&ctx, display->scope, ((AstConst *)literal)->text, &(AstName){0},
                         &version) == OK) {
        strbuf_init_in(text, display->scope);
        ddl_append_name(text, &display->env, model);
        if (version)
            strbuf_printf(text, "@%d", version);
        ((AstConst *)literal)->text = strbuf_str(text);
    }
    ctx_free(&ctx);
    call->name.schema = STR("dbaspot");
}

/* Only resolved literals change: those that print as they are stored. */
static Status display_literal(Ctx *ctx, Display *display, const AstCast *cast)
{
    Status st = OK;
    TypeIoContext io = stored_io(display->env.catalog);
    Str *text = &((AstConst *)cast->arg)->text;
    const UserType *domain;
    SqlType type;
    Datum value;
    StrBuf buf;

    strbuf_init(&buf);
    TRY(sql_bind_type(ctx, display->scope, &display->env, cast->type, &type, &domain));
    if (!stored_type_needs_resolving(type.oid) ||
        (type_is_user(type.oid) && !stored_is_enum_literal(cast)))
        goto done;
    TRY(type_input(ctx, display->scope, sql_type(type.oid), *text, &io, &value));
    type_output_datum(&buf, &value, &io);
    if (!str_equal(*text, strbuf_str(&buf)))
        goto done;
    strbuf_clear(&buf);
    type_output_datum(&buf, &value, display->env.io);
    *text = str_copy(display->scope, strbuf_str(&buf));
    display->changed = true;
done:
    strbuf_free(&buf);
    return st;
}

static bool visit(void *arg, AstNode **node)
{
    Display *display = arg;
    Ctx ctx;

    while (stored_built_in_cast(*node)) {
        *node = stored_built_in_cast(*node)->arg;
        display->changed = true;
    }
    const Object *extension = catalog_by_oid(display->env.catalog, stored_extension_oid(*node));
    if (extension && extension->kind == OBJECT_EXTENSION) {
        AstName *name = (*node)->kind == AST_CAST ? &((AstCast *)*node)->type->name
                                                  : stored_routine_name(*node);
        name->schema = ddl_display_name(&display->env, extension).schema;
        display->changed = true;
    }
    const Object *collation =
        (*node)->kind == AST_COLLATE
            ? catalog_by_oid(display->env.catalog,
                             stored_type_oid(&((AstCollate *)*node)->collation))
            : NULL;
    if (collation) {
        ((AstCollate *)*node)->collation = ddl_display_name(&display->env, collation);
        display->changed = true;
    }
    if ((*node)->kind == AST_JOIN) {
        AstNames *list = &((AstJoin *)*node)->using_columns;
        AstNames columns = stored_join_columns(display->scope, display->env.catalog, list);

        display->changed |= columns.count != list->count;
        *list = columns;
    }
    AstName *name = stored_routine_name(*node);
    const Object *routine =
        name ? catalog_by_oid(display->env.catalog, stored_routine_oid(name)) : NULL;
    if (routine && routine->kind == OBJECT_MODEL && (*node)->kind == AST_FUNC_CALL)
        display_model(display, (AstFuncCall *)*node, routine);
    else if (routine && routine->kind != OBJECT_EXTENSION)
        *name = ddl_display_name(&display->env, routine);
    display->changed |= routine != NULL;
    if ((*node)->kind != AST_CAST)
        return true;
    AstCast *cast = (AstCast *)*node;
    ctx_init(&ctx);
    if (ast_is_string(cast->arg) && display_literal(&ctx, display, cast) != OK)
        error_clear(&ctx);
    ctx_free(&ctx);
    Oid oid = stored_type_oid(&cast->type->name);
    const Object *type = oid ? catalog_by_oid(display->env.catalog, oid) : NULL;
    if (type)
        cast->type->name = ddl_display_name(&display->env, type);
    display->changed |= type != NULL;
    return true;
}

BindEnv *ddl_display_env(Scope *scope, const BindEnv *reader)
{
    BindEnv *env = scope_new(scope, BindEnv);

    *env = *reader;
    env->callees = scope_new(scope, StoredReferences);
    return env;
}

static void display_tree(Display *display, AstNode **tree)
{
    if (display->env.callees)
        stored_tree_references(display->scope, *tree, display->env.callees);
    ast_walk(tree, visit, display);
}

void ddl_display_tree(const BindEnv *env, Scope *scope, AstNode **tree)
{
    display_tree(&(Display){.env = *env, .scope = scope}, tree);
}

Str ddl_display_expr(const BindEnv *env, Scope *scope, Str sql)
{
    Display display = {.env = *env, .scope = scope};
    AstNode *ast = NULL;
    Ctx ctx;

    ctx_init(&ctx);
    if (sql.len > 0 && (memmem(sql.ptr, sql.len, "::", 2) || memchr(sql.ptr, '#', sql.len)) &&
        sql_parse_expr(&ctx, scope, sql, &ast) == OK)
        display_tree(&display, &ast);
    ctx_free(&ctx);
    return display.changed ? stored_text(scope, ast) : sql;
}

Str ddl_show_stored(const BindEnv *env, Scope *scope, const Table *table, Str sql, bool pretty)
{
    env = ddl_display_env(scope, env);
    return show_expr(scope, env, table, ddl_display_expr(env, scope, sql), pretty);
}

Str ddl_show_expr(Ddl *d, const Table *table, Str sql)
{
    return ddl_show_stored(d->bind, d->scope, table, sql, false);
}

Str ddl_display_unambiguous(const BindEnv *env, Scope *scope, Oid table, Str sql)
{
    AstNode *ast;
    Ctx ctx;

    ctx_init(&ctx);
    bool needs_casts = sql.len && sql_parse_expr(&ctx, scope, sql, &ast) == OK &&
                       show_has_overloads(scope, env->catalog, ast);
    ctx_free(&ctx);
    if (!needs_casts)
        return ddl_display_expr(env, scope, sql);
    return ddl_show_stored(env, scope, (const Table *)catalog_by_oid(env->catalog, table), sql,
                           false);
}
