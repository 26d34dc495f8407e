// SPDX-License-Identifier: Apache-2.0
//
// The vocabulary of resolved text: numbered types, enum labels by oid, and the objects that a text
// refers to. See stored.h.
#include "catalog/types/row_type.h"
#include "sql/ast_walk.h"
#include "sql/deparse.h"
#include "sql/parse/parse.h"
#include "sql/stored/stored.h"
#include "types/numeric.h"

/* 0 unless the text is all digits. */
static Oid parse_oid(Str text)
{
    uint64_t value = 0;

    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] < '0' || text.ptr[i] > '9' || value > UINT32_MAX)
            return 0;
        value = value * 10 + (uint64_t)(text.ptr[i] - '0');
    }
    return value <= UINT32_MAX ? (Oid)value : 0;
}

static bool ends_with_equals(Str name)
{
    return name.ptr[name.len - 1] == '=';
}

Oid stored_type_oid(const AstName *name)
{
    if (name->schema.ptr || name->name.len < 2 || name->name.ptr[0] != '#')
        return 0;
    return parse_oid(
        str_make(name->name.ptr + 1, name->name.len - 1 - ends_with_equals(name->name)));
}

Oid stored_extension_oid(const AstNode *node)
{
    if (node->kind == AST_CAST)
        return stored_type_oid(&(AstName){.name = ((const AstCast *)node)->type->name.schema});
    const AstName *name = stored_routine_name((AstNode *)node);
    return name ? stored_routine_oid(name) : OID_INVALID;
}

Oid stored_routine_oid(const AstName *name)
{
    return stored_type_oid(&(AstName){.name = name->schema});
}

AstName *stored_routine_name(AstNode *node)
{
    if (node->kind == AST_SUBLINK && ((AstSublink *)node)->op.schema.ptr)
        return &((AstSublink *)node)->op;
    return node->kind == AST_FUNC_CALL ? &((AstFuncCall *)node)->name
           : node->kind == AST_OP      ? &((AstOp *)node)->op
           : node->kind == AST_OP_ANY  ? &((AstOpAny *)node)->op
                                       : NULL;
}

bool stored_is_enum_literal(const AstCast *cast)
{
    return ast_is_string(cast->arg) && stored_type_oid(&cast->type->name) &&
           ends_with_equals(cast->type->name.name);
}

#define BUILT_IN_SCHEMA "#"
#define BUILT_IN_NAME   "built_in"

const AstCast *stored_built_in_cast(const AstNode *node)
{
    const AstFuncCall *call = (const AstFuncCall *)node;

    if (!ast_is(node, AST_FUNC_CALL) || !str_is(call->name.schema, BUILT_IN_SCHEMA) ||
        !str_is(call->name.name, BUILT_IN_NAME) || call->args.count != 1 ||
        !ast_is(call->args.items[0], AST_CAST))
        return NULL;
    return (const AstCast *)call->args.items[0];
}

AstNode *stored_as_built_in(Scope *scope, AstNode *cast)
{
    AstFuncCall *call = ast_new(scope, AST_FUNC_CALL, AstFuncCall, -1);

    call->name = (AstName){.schema = STR(BUILT_IN_SCHEMA), .name = STR(BUILT_IN_NAME)};
    call->args = ast_list(scope, &cast, 1);
    return &call->node;
}

AstName stored_object_name(Scope *scope, const Object *object)
{
    return (AstName){.schema = str_from(scope_printf(scope, "#%u", object->oid)),
                     .name = object->name};
}

bool stored_type_needs_resolving(Oid type)
{
    if (type == OID_REGCONFIG || type == OID_REGDICTIONARY) /* the built-in ones stay names */
        return true;
    /* Roles can be dropped from any database, so a regrole stays a name. */
    return type != OID_REGROLE && type != OID_RECORD && type_is_settings_bound(type);
}

static const UserType *find_enum(const Catalog *catalog, Oid oid)
{
    return type_is_user(oid) ? (const UserType *)catalog_by_oid(catalog, oid) : NULL;
}

static Status label_input(void *catalog, Ctx *ctx, Oid oid, Str text, int64_t *out)
{
    const UserType *type = find_enum(catalog, oid);
    Oid label = parse_oid(text);

    for (uint32_t i = 0; type && i < type->labels_count; i++) {
        *out = type->labels[i].value;
        if (type->labels[i].oid == label)
            return OK;
    }
    return error_raise(ctx, E_INVALID_TEXT, "invalid internal value for enum: %u", label);
}

static bool label_output(void *catalog, Oid oid, int64_t value, StrBuf *out)
{
    const UserType *type = find_enum(catalog, oid);

    for (uint32_t i = 0; type && i < type->labels_count; i++) {
        if (type->labels[i].value == value) {
            strbuf_printf(out, "%u", type->labels[i].oid);
            return true;
        }
    }
    return false;
}

TypeIoContext stored_io(const Catalog *catalog)
{
    return (TypeIoContext){.reg_input = label_input,
                           .reg_output = label_output,
                           .row_field = catalog_row_field,
                           .reg_arg = (void *)catalog};
}

Status stored_parse_query(Ctx *ctx, Scope *scope, Str sql, AstNode **out)
{
    Status st = OK;
    AstList statements;

    *out = NULL;
    TRY(sql_parse(ctx, scope, sql, &statements));
    if (statements.count != 1)
        FAIL(ctx, E_DATA_CORRUPTED, "a stored query holds %u statements", statements.count);
    *out = ((AstStatement *)statements.items[0])->body;
done:
    return st;
}

bool stored_is_statement(const AstNode *node)
{
    return ast_is(node, AST_SELECT) || ast_is(node, AST_INSERT) || ast_is(node, AST_UPDATE) ||
           ast_is(node, AST_DELETE) || ast_is(node, AST_MERGE);
}

Str stored_text(Scope *scope, const AstNode *node)
{
    StrBuf buf;

    strbuf_init(&buf);
    (stored_is_statement(node) ? sql_deparse_query : sql_deparse_expr)(&buf, node);
    Str text = str_copy(scope, strbuf_str(&buf));
    strbuf_free(&buf);
    return text;
}

bool stored_has_reference(const StoredReferences *list, Oid oid)
{
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->data[i] == oid)
            return true;
    }
    return false;
}

void stored_add_reference(Scope *scope, StoredReferences *list, Oid oid)
{
    if (oid != 0 && !stored_has_reference(list, oid))
        array_push(scope, list, oid);
}

typedef struct Search {
    Scope *scope;
    StoredReferences *found;
} Search;

static bool visit_reference(void *arg, AstNode **node)
{
    const Search *search = arg;

    if (stored_routine_name(*node))
        stored_add_reference(search->scope, search->found,
                             stored_routine_oid(stored_routine_name(*node)));
    stored_add_reference(search->scope, search->found, stored_extension_oid(*node));
    const AstNames *joined = ast_is(*node, AST_JOIN) ? &((AstJoin *)*node)->using_columns : NULL;

    for (uint32_t i = 1; joined && i < joined->count; i++) /* see operators.h */
        stored_add_reference(search->scope, search->found,
                             stored_type_oid(&(AstName){.name = joined->items[i]}));
    if ((*node)->kind == AST_COLLATE)
        stored_add_reference(search->scope, search->found,
                             stored_type_oid(&((const AstCollate *)*node)->collation));
    if ((*node)->kind != AST_CAST)
        return true;
    const AstCast *cast = (const AstCast *)*node;
    Str type = cast->type->name.name;
    Oid oid = stored_type_oid(&cast->type->name);
    if (ast_is_string(cast->arg) &&
        (str_is(type, "regclass") || str_is(type, "regtype") || str_is(type, "regnamespace") ||
         str_is(type, "regconfig") || str_is(type, "regdictionary")))
        oid = parse_oid(((const AstConst *)cast->arg)->text);
    stored_add_reference(search->scope, search->found, oid);
    return true;
}

void stored_tree_references(Scope *scope, AstNode *tree, StoredReferences *out)
{
    ast_walk(&tree, visit_reference, &(Search){scope, out});
}

void stored_references(Scope *scope, Str sql, StoredReferences *out)
{
    AstNode *ast;
    Ctx ctx;

    if (sql.len == 0)
        return;
    /* In parentheses a query is an expression too. */
    sql = str_from(scope_printf(scope, "(%.*s)", (int)sql.len, sql.ptr));
    ctx_init(&ctx);
    if (sql_parse_expr(&ctx, scope, sql, &ast) == OK)
        stored_tree_references(scope, ast, out);
    ctx_free(&ctx);
}

bool stored_refers_to(Scope *scope, Str sql, Oid oid)
{
    StoredReferences found = {0};
    char digits[20];

    if (sql.len > 0 && memmem(sql.ptr, sql.len, digits, int64_format(digits, oid)))
        stored_references(scope, sql, &found);
    return stored_has_reference(&found, oid);
}
