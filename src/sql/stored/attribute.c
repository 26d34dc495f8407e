// SPDX-License-Identifier: Apache-2.0
//
// Binds a definition with a trace of its nodes' types, and then edits the nodes whose type has the
// attribute. See attribute.h.
#include "sql/stored/attribute.h"

#include "catalog/types/row_type.h"
#include "sql/ast_walk.h"
#include "sql/stored/trace.h"

typedef struct Follower {
    DefinitionEditor edit;
    const AttributeChange *change;
    RowType row;
    bool is_used;
    bool uses_whole_values; /* any value of the type counts as a use of the attribute */
} Follower;

static Oid type_of(const Follower *f, const AstNode *node)
{
    const NodeTrace *entry = u64map_get(f->edit.trace.nodes, (uintptr_t)node);

    return entry ? entry->type : OID_INVALID;
}

static bool changes_count(const AttributeChange *change)
{
    return change->action == ATTRIBUTE_ADD || change->action == ATTRIBUTE_DROP;
}

static void follow_fields(Follower *f, const AstIndirection *ast)
{
    Oid type = type_of(f, ast->arg);

    for (uint32_t i = 0; type && i < ast->steps.count; i++) {
        if (!ast_is(ast->steps.items[i], AST_FIELD))
            continue;
        AstField *field = (AstField *)ast->steps.items[i];

        if (type_info(type)->element) /* subscripts have come before */
            type = type_info(type)->element;
        RowType row = catalog_row_type(f->edit.env.catalog, type);
        uint32_t at = 0;

        while (at < row.count && !str_equal(row.columns[at].name, field->name))
            at++;
        if (at == row.count)
            return;
        if (type == f->change->type && at == f->change->at) {
            f->is_used = true;
            if (f->change->action == ATTRIBUTE_RENAME) {
                field->name = f->change->new_name;
                f->edit.is_edited = true;
            }
        }
        type = row.columns[at].type.oid;
    }
}

static void follow_constructor(Follower *f, AstRow *row)
{
    const NodeTrace *entry = u64map_get(f->edit.trace.nodes, (uintptr_t)row);
    ARRAY(AstNode *) args = {0};

    if (entry == NULL || entry->row_type != f->change->type || !changes_count(f->change))
        return;
    for (uint32_t i = 0; i < row->args.count; i++) {
        if (i != f->change->at)
            array_push(f->edit.scope, &args, row->args.items[i]);
    }
    if (f->change->action == ATTRIBUTE_ADD) {
        AstConst *null = ast_new(f->edit.scope, AST_CONST, AstConst, -1);

        null->kind = AST_CONST_NULL;
        array_push(f->edit.scope, &args, &null->node);
    }
    row->args = (AstList){args.data, args.count};
    row->row_word = f->edit.is_edited = true;
}

static AstNode *integer(Scope *scope, uint32_t value)
{
    AstConst *constant = ast_new(scope, AST_CONST, AstConst, -1);

    constant->kind = AST_CONST_INT;
    constant->integer = (int32_t)value;
    return &constant->node;
}

AstNode *stored_reshape_call(Scope *scope, const AttributeChange *change, AstNode *value)
{
    AstFuncCall *call = ast_new(scope, AST_FUNC_CALL, AstFuncCall, -1);
    AstNode *args[] = {value, integer(scope, change->type), integer(scope, change->at),
                       integer(scope, change->added)};

    call->name = (AstName){.schema = STR("pg_catalog"), .name = STR("dbaspot_row_reshape")};
    call->args = ast_list(scope, args, ARRAY_COUNT(args));
    return &call->node;
}

static Status follow_literal(Follower *f, AstCast *cast)
{
    Status st = OK;
    TypeIoContext io = stored_io(f->edit.env.catalog);
    StrBuf text;
    Vector result;
    Expr *call;

    if (!changes_count(f->change) ||
        !catalog_type_contains(f->edit.env.catalog, type_of(f, &cast->node), f->change->type))
        return OK;
    TRY(sql_bind_expr(f->edit.ctx, f->edit.scope, &f->edit.env,
                      stored_reshape_call(f->edit.scope, f->change, &cast->node), NULL,
                      sql_type(OID_INVALID), &call));
    if (!sql_evaluate(f->edit.scope, &f->edit.env, call, NULL, &result))
        FAIL(f->edit.ctx, E_INVALID_TEXT, "a stored row value cannot be converted");
    strbuf_init(&text);
    type_output(&text, result.type, &result, 0, &io);
    ((AstConst *)cast->arg)->text = str_copy(f->edit.scope, strbuf_str(&text));
    strbuf_free(&text);
    f->edit.is_edited = true;
done:
    return st;
}

// --- functions in FROM --------------------------------------------------------------------------

typedef struct ColumnSearch {
    const BindTrace *trace;
    Str item, column;
    bool found;
} ColumnSearch;

static bool find_column(void *arg, AstNode **node)
{
    ColumnSearch *search = arg;
    const AstColumnRef *ref = ast_is(*node, AST_COLUMN_REF)
                                  ? u64map_get(search->trace->columns, trace_key((*node)->location))
                                  : NULL;
    const AstNames *joined = ast_is(*node, AST_JOIN) ? &((AstJoin *)*node)->using_columns : NULL;

    if (ref == NULL && ast_is(*node, AST_COLUMN_REF)) /* it was written with its qualifier */
        ref = (const AstColumnRef *)*node;
    if (ref && ref->path.count == 2)
        search->found |= str_equal(ref->path.items[0], search->item) &&
                         str_equal(ref->path.items[1], search->column);
    for (uint32_t i = 0; joined && i < joined->count; i++)
        search->found |= str_equal(joined->items[i], search->column);
    return !search->found;
}

static bool reads_column(Follower *f, Str item, Str column)
{
    ColumnSearch search = {&f->edit.trace, item, column, false};

    ast_walk(&f->edit.root, find_column, &search);
    return search.found;
}

/* With several functions, an alias list of all columns keeps each name at its column. */
static void follow_functions(Follower *f, AstRangeFunction *ast)
{
    AstAlias *alias = u64map_get(f->edit.trace.functions, (uintptr_t)ast);
    AttributeAction action = f->change->action;
    ARRAY(Str) names = {0};
    uint32_t from = 0;
    bool has_type = false;

    for (uint32_t i = 0; i < ast->functions.count; i++) {
        const AstRowsFromItem *item = (const AstRowsFromItem *)ast->functions.items[i];
        const AstAlias *own = u64map_get(f->edit.trace.functions, (uintptr_t)item);
        bool changes = type_of(f, item->function) == f->change->type;

        if (own == NULL) /* they run as a list of targets, where a row is one column */
            return;
        for (uint32_t k = 0; k + 1 < own->columns.count; k++) {
            Str name = alias->columns.items[from++];
            bool is_attribute = changes && k == f->change->at;

            f->is_used |= is_attribute && reads_column(f, alias->name, name);
            if (!is_attribute || action != ATTRIBUTE_DROP)
                array_push(f->edit.scope, &names, name);
        }
        if (changes && action == ATTRIBUTE_ADD)
            array_push(f->edit.scope, &names, STR("?column?"));
        has_type |= changes;
    }
    if (!has_type || action == ATTRIBUTE_RETYPE)
        return;
    if (ast->ordinality)
        array_push(f->edit.scope, &names, alias->columns.items[from]);
    alias->columns = (AstNames){names.data, names.count};
    ast->alias = alias;
    f->edit.is_edited = true;
}

/* The query keeps the old name of a renamed column, through an alias list. */
static void follow_function(Follower *f, AstRangeFunction *ast)
{
    const AstRowsFromItem *item = (const AstRowsFromItem *)ast->functions.items[0];
    const AttributeChange *change = f->change;

    if (ast->functions.count > 1) {
        follow_functions(f, ast);
        return;
    }
    if (type_of(f, item->function) != change->type || change->action == ATTRIBUTE_ADD)
        return;
    AstAlias *alias = ast_new(f->edit.scope, AST_ALIAS, AstAlias, -1);
    AstNames written = ast->alias ? ast->alias->columns : (AstNames){0};
    uint32_t count = MAX(written.count, change->at + 1);
    Str *names = scope_new_array(f->edit.scope, Str, count);

    alias->name =
        ast->alias ? ast->alias->name : ast_target_name(&(AstTarget){.value = item->function});
    for (uint32_t i = 0; i < count; i++)
        names[i] = i < written.count ? written.items[i] : f->row.columns[i].name;
    f->is_used |= reads_column(f, alias->name, names[change->at]);
    if (change->action == ATTRIBUTE_DROP && change->at < written.count)
        memmove(names + change->at, names + change->at + 1, (--count - change->at) * sizeof *names);
    else if (change->action != ATTRIBUTE_RENAME)
        return;
    alias->columns = (AstNames){names, count};
    ast->alias = alias;
    f->edit.is_edited = true;
}

// --- the tree -----------------------------------------------------------------------------------

static bool visit(void *arg, AstNode **node);

/* A field gives a target its name, which must not change. */
static void follow_target(Follower *f, AstTarget *target)
{
    Str name = ast_target_name(target);

    ast_walk(&target->value, visit, f);
    if (target->name.ptr == NULL && !str_equal(name, ast_target_name(target)))
        target->name = name;
}

static bool visit(void *arg, AstNode **node)
{
    Follower *f = arg;

    if (f->edit.status != OK)
        return false;
    if (f->uses_whole_values && type_of(f, *node) >= OID_ROW_TYPE_MIN)
        f->is_used |=
            catalog_type_contains(f->edit.env.catalog, type_of(f, *node), f->change->type);
    switch ((*node)->kind) {
    case AST_INDIRECTION: follow_fields(f, (const AstIndirection *)*node); break;
    case AST_ROW: follow_constructor(f, (AstRow *)*node); break;
    case AST_RANGE_FUNCTION: follow_function(f, (AstRangeFunction *)*node); break;
    case AST_TARGET: follow_target(f, (AstTarget *)*node); return false;
    case AST_CAST:
        if (stored_is_enum_literal((const AstCast *)*node))
            f->edit.status = follow_literal(f, (AstCast *)*node);
        break;
    default: break;
    }
    return true;
}

Status stored_follow_attribute(Ctx *ctx, Scope *scope, const BindEnv *env,
                               const AttributeChange *change, StoredDefinition *definition,
                               bool *is_used)
{
    Follower f = {.change = change,
                  .row = catalog_row_type(env->catalog, change->type),
                  .uses_whole_values =
                      definition->places_rows && change->action == ATTRIBUTE_RETYPE};
    Status st = stored_edit(ctx, scope, env, definition, &f.edit, visit);

    *is_used = f.is_used;
    return st;
}
