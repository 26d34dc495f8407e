// SPDX-License-Identifier: Apache-2.0
//
// Binds PIVOT, UNPIVOT and SUMMARIZE as the subqueries that define them; see reshape.h. A stored
// definition keeps that subquery, so its columns do not change with those of the source.
#include "sql/bind/analytic/reshape.h"

#include "base/memory.h"
#include "sql/bind/bind_stored.h"
#include "sql/parse/parse.h"

#include <stdarg.h>

void reshape_fail(Reshaping *r, int32_t location, Status status, const char *format, ...)
{
    va_list args;

    if (r->status != OK)
        return;
    va_start(args, format);
    char *message = mem_vprintf(format, args);
    va_end(args);
    r->status = bind_at(r->b, location, error_raise(r->b->ctx, status, "%s", message));
    mem_free(message);
}

AstNode *reshape_text(Reshaping *r, Str text)
{
    AstConst *constant = ast_new(r->b->scope, AST_CONST, AstConst, -1);

    constant->kind = AST_CONST_STRING;
    constant->text = text;
    return &constant->node;
}

AstNode *reshape_column(Reshaping *r, uint32_t at)
{
    const RangeColumn *column = &r->source->columns[at];
    AstNode *ref = bind_reference_to(r->b, r->source_level, r->source, column);

    if (ref == NULL)
        reshape_fail(r, r->ast->node.location, E_AMBIGUOUS_COLUMN,
                     "column reference \"%.*s\" is ambiguous", STR_ARGS(column->name));
    return ref;
}

static bool count_node(void *count, AstNode **node UNUSED)
{
    ++*(uint64_t *)count;
    return true;
}

AstNode *reshape_copy(Reshaping *r, const AstNode *node)
{
    uint64_t count = 0;

    ast_walk(&(AstNode *){(AstNode *)node}, count_node, &count);
    if (r->status == OK)
        r->status = bind_count_repeated(r->b, count, r->ast->node.location);
    return r->status == OK ? ast_copy(r->b->scope, node) : NULL;
}

typedef struct Operands {
    Reshaping *r;
    const AstNode *nodes[2];
} Operands;

static bool substitute(void *arg, AstNode **node)
{
    const Operands *operands = arg;

    if ((*node)->kind == AST_PARAM) {
        *node = reshape_copy(operands->r, operands->nodes[((AstParam *)*node)->number - 1]);
        return false;
    }
    (*node)->location = -1; /* not in the client's text */
    return true;
}

AstNode *reshape_template(Reshaping *r, const char *sql, const AstNode *first,
                          const AstNode *second)
{
    Binder *b = r->b;
    AstNode *expr = NULL;

    if (r->status == OK)
        r->status = ctx_check_cancel(b->ctx);
    if (r->status == OK)
        r->status = sql_parse_expr(b->ctx, b->scope, str_from(sql), &expr);
    if (r->status == OK)
        ast_walk(&expr, substitute, &(Operands){r, {first, second}});
    return expr;
}

AstList reshape_fields(Reshaping *r, AstNode *const *node)
{
    if (!ast_is(*node, AST_ROW))
        return (AstList){(AstNode **)node, 1};
    AstList fields = ((const AstRow *)*node)->args;

    if (fields.count == 0 || fields.count > RESHAPE_KEYS_MAX)
        reshape_fail(r, (*node)->location, E_SYNTAX, "this row must have 1 to %d fields",
                     RESHAPE_KEYS_MAX);
    return fields;
}

Str reshape_join_labels(Reshaping *r, Str first, Str second)
{
    if (first.ptr == NULL)
        return second;
    return str_from(scope_printf(r->b->scope, "%.*s_%.*s", STR_ARGS(first), STR_ARGS(second)));
}

typedef struct Use {
    Reshaping *r;
    Str first;
} Use;

/* A name matches the columns that EXCLUDE would leave out for it. */
static bool note_use(void *arg, AstNode **node)
{
    Use *use = arg;
    Reshaping *r = use->r;
    AstColumnRef name;

    if (!ast_is(*node, AST_COLUMN_REF) || ((AstColumnRef *)*node)->star)
        return !ast_is(*node, AST_SELECT);
    name = *(AstColumnRef *)*node;
    if (name.path.count > 2)
        name.path = (AstNames){name.path.items + name.path.count - 2, 2};
    const AstColumnRef star = {.excluded = {&(AstNode *){&name.node}, 1}};

    for (uint32_t i = 0; i < r->source->columns_count; i++)
        r->is_used[i] |= !bind_star_includes(r->source_level, &star, &r->source->columns[i]);
    if (use->first.ptr == NULL)
        use->first = name.path.items[name.path.count - 1];
    return false;
}

Str reshape_use(Reshaping *r, AstNode *expr)
{
    Use use = {.r = r};

    ast_walk(&expr, note_use, &use);
    return use.first;
}

void reshape_add_target(Reshaping *r, AstNode *value, Str name)
{
    AstTarget *target = ast_new(r->b->scope, AST_TARGET, AstTarget, -1);

    if (name.len > NAME_BYTES_MAX) { /* as the parser cuts a name: between two characters */
        name.len = NAME_BYTES_MAX;
        while (((unsigned char)name.ptr[name.len] & 0xc0) == 0x80)
            name.len--;
    }
    target->value = value;
    target->name = name;
    array_push(r->b->scope, &r->targets, &target->node);
}

void reshape_add_unused_columns(Reshaping *r)
{
    for (uint32_t i = 0; i < r->source->columns_count; i++) {
        if (!r->is_used[i] && !r->source->columns[i].skips_star)
            reshape_add_target(r, reshape_column(r, i), (Str){0});
    }
}

static Status learn_source(Reshaping *r, Level *level)
{
    Status st = OK;
    Binder *b = r->b;
    uint64_t bound_before = b->nodes_bound;
    Plan *unused = NULL;

    r->source_level = scope_new(b->scope, Level);
    level_init(r->source_level, level);
    TRY(bind_from_list(b, r->source_level, &r->query->from, &unused));
    TRY(bind_count_repeated(b, b->nodes_bound - bound_before, r->ast->node.location));
    r->source = array_last(&r->source_level->items);
    r->is_used = scope_new_array(b->scope, bool, r->source->columns_count + 1);
done:
    return st;
}

Status bind_reshape(Binder *b, Level *level, const AstReshape *ast, Plan **out)
{
    Status st = OK;
    Reshaping r = {.b = b, .ast = ast, .query = ast_new(b->scope, AST_SELECT, AstSelect, -1)};
    AstSubselect *item = ast_new(b->scope, AST_SUBSELECT, AstSubselect, -1);

    r.query->from = ast_list(b->scope, &ast->source, 1);
    TRY(learn_source(&r, level));
    switch (ast->kind) {
    case AST_PIVOT: reshape_pivot(&r); break;
    case AST_UNPIVOT: reshape_unpivot(&r); break;
    case AST_SUMMARIZE: reshape_summarize(&r); break;
    }
    TRY(r.status);
    r.query->targets = (AstList){r.targets.data, r.targets.count};
    item->query = &r.query->node;
    item->alias = ast->alias;
    bind_trace_replacement(b, &ast->node, &item->node);
    TRY(bind_subselect_item(b, level, item, out));
done:
    return st;
}
