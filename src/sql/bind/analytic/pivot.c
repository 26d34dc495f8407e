// SPDX-License-Identifier: Apache-2.0
//
// PIVOT: groups by the other columns, and computes each measure once for each combination of the
// keys' values. Its aggregates get a FILTER that admits only the rows with those values.
#include "sql/bind/analytic/reshape.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/deparse.h"

/* The rows of one combination of values. */
typedef struct Cell {
    AstNode *condition; /* NULL: all rows */
    Str label;
} Cell;

typedef ARRAY(Cell) Cells;

// --- values ------------------------------------------------------------------------------------

static bool is_bare_name(const AstNode *node)
{
    const AstColumnRef *ref = (const AstColumnRef *)node;

    return ast_is(node, AST_COLUMN_REF) && !ref->star && ref->path.count == 1;
}

/* Absent unless it is a constant. */
static Str label_of(Reshaping *r, const AstNode *value)
{
    while (ast_is(value, AST_CAST))
        value = ((const AstCast *)value)->arg;
    if (!ast_is(value, AST_CONST))
        return (Str){0};
    const AstConst *constant = (const AstConst *)value;

    switch (constant->kind) {
    case AST_CONST_NULL: return STR("NULL");
    case AST_CONST_BOOL: return constant->boolean ? STR("true") : STR("false");
    case AST_CONST_INT: return str_from(scope_printf(r->b->scope, "%d", constant->integer));
    default: return constant->text.len ? constant->text : STR("''");
    }
}

static AstNode *both(Reshaping *r, const AstNode *first, AstNode *second)
{
    return first ? reshape_template(r, "$1 AND $2", first, second) : second;
}

static Cell cell_of(Reshaping *r, const AstPivotKey *key, const AstTarget *entry)
{
    AstList keys = reshape_fields(r, &key->key), values = reshape_fields(r, &entry->value);
    Cell cell = {0};

    if (keys.count != values.count)
        reshape_fail(r, entry->node.location, E_SYNTAX,
                     "each value of PIVOT must have as many fields as its key");
    for (uint32_t i = 0; i < keys.count && r->status == OK; i++) {
        AstNode *value = values.items[i];

        if (is_bare_name(value)) /* as in DuckDB, it stands for a string */
            value = reshape_text(r, ((AstColumnRef *)value)->path.items[0]);
        Str label = label_of(r, value);

        if (label.ptr == NULL && entry->name.ptr == NULL)
            reshape_fail(r, entry->node.location, E_SYNTAX,
                         "a value of PIVOT must be a constant or have an alias");
        AstNode *test = reshape_template(r, "$1 IS NOT DISTINCT FROM $2", keys.items[i], value);

        cell.condition = both(r, cell.condition, test);
        cell.label = entry->name.ptr ? entry->name : reshape_join_labels(r, cell.label, label);
    }
    return cell;
}

/* Each of `before` with each value of the key. */
static Cells combine(Reshaping *r, const Cells *before, const AstPivotKey *key)
{
    Cells own = {0}, all = {0};

    if ((uint64_t)before->count * key->values.count * r->ast->measures.count > TARGETS_MAX)
        reshape_fail(r, key->node.location, E_TOO_MANY_COLUMNS, "PIVOT can make at most %d columns",
                     TARGETS_MAX);
    for (uint32_t i = 0; i < key->values.count && r->status == OK; i++) {
        Cell cell = cell_of(r, key, (const AstTarget *)key->values.items[i]);

        for (uint32_t k = 0; k < own.count && r->status == OK; k++) {
            if (str_equal(own.data[k].label, cell.label))
                reshape_fail(r, key->values.items[i]->location, E_DUPLICATE_COLUMN,
                             "PIVOT lists \"%.*s\" more than once", STR_ARGS(cell.label));
        }
        array_push(r->b->scope, &own, cell);
    }
    for (uint32_t i = 0; i < before->count * own.count && r->status == OK; i++) {
        const Cell *outer = &before->data[i / own.count], *inner = &own.data[i % own.count];
        Cell cell = {both(r, outer->condition, inner->condition),
                     reshape_join_labels(r, outer->label, inner->label)};

        array_push(r->b->scope, &all, cell);
    }
    return all;
}

// --- measures ----------------------------------------------------------------------------------

static bool is_aggregate(Reshaping *r, const AstFuncCall *call)
{
    ClassObjects routines = {0};
    uint32_t built_in;

    if (call->json)
        return call->json->kind == AST_JSON_ARRAYAGG || call->json->kind == AST_JSON_OBJECTAGG;
    if (call->within_group)
        return true;
    if (r->status == OK)
        r->status = bind_find_visible(r->b, OBJECT_ROUTINE, &call->name, &routines);
    for (uint32_t i = 0; i < routines.count; i++) {
        if (((const Routine *)routines.data[i])->kind == ROUTINE_AGGREGATE)
            return true;
    }
    agg_overloads_or_extras(call->name.name, &built_in);
    return built_in > 0;
}

typedef struct Filtering {
    Reshaping *r;
    const AstNode *condition;
    bool has_aggregate;
} Filtering;

static bool add_filter(void *arg, AstNode **node)
{
    Filtering *f = arg;
    AstFuncCall *call = ast_is(*node, AST_FUNC_CALL) ? (AstFuncCall *)*node : NULL;

    if (call == NULL || call->over || !is_aggregate(f->r, call))
        return !ast_is(*node, AST_SELECT);
    call->filter = both(f->r, call->filter, reshape_copy(f->r, f->condition));
    f->has_aggregate = true;
    return false;
}

static Str measure_label(Reshaping *r, const AstTarget *measure)
{
    if (measure->name.ptr)
        return measure->name;
    StrBuf *text = scope_new(r->b->scope, StrBuf);

    strbuf_init_in(text, r->b->scope);
    sql_deparse_expr(text, measure->value);
    return strbuf_str(text);
}

static void add_measure(Reshaping *r, const Cell *cell, const AstTarget *measure)
{
    Filtering f = {.r = r, .condition = cell->condition};
    AstNode *value = reshape_copy(r, measure->value);
    Str name = cell->label;

    ast_walk(&value, add_filter, &f);
    if (!f.has_aggregate)
        reshape_fail(r, measure->node.location, E_GROUPING,
                     "each measure of PIVOT must contain an aggregate function");
    if (measure->name.ptr || r->ast->measures.count > 1)
        name = reshape_join_labels(r, name, measure_label(r, measure));
    reshape_add_target(r, value, name);
}

// --- the query ---------------------------------------------------------------------------------

static void add_groups(Reshaping *r)
{
    const AstReshape *ast = r->ast;
    AstNodes groups = {0};

    for (uint32_t i = 0; i < ast->group.count; i++) {
        if (!ast_is(ast->group.items[i], AST_COLUMN_REF) ||
            ((const AstColumnRef *)ast->group.items[i])->star)
            reshape_fail(r, ast->group.items[i]->location, E_SYNTAX,
                         "GROUP BY of PIVOT takes only names of columns");
        reshape_add_target(r, ast->group.items[i], (Str){0});
    }
    for (uint32_t i = 0; i < ast->measures.count; i++)
        reshape_use(r, ast->measures.items[i]);
    for (uint32_t i = 0; i < ast->keys.count; i++)
        reshape_use(r, ((const AstPivotKey *)ast->keys.items[i])->key);
    if (ast->group.count == 0)
        reshape_add_unused_columns(r);
    for (uint32_t i = 0; i < r->targets.count; i++)
        array_push(r->b->scope, &groups,
                   ast_copy(r->b->scope, ((AstTarget *)r->targets.data[i])->value));
    r->query->group = (AstList){groups.data, groups.count};
}

void reshape_pivot(Reshaping *r)
{
    const AstReshape *ast = r->ast;
    Cells cells = {0};

    if (ast->keys.count == 0 || ast->measures.count == 0)
        reshape_fail(r, ast->node.location, E_SYNTAX, "PIVOT needs a key and an aggregate");
    if (ast->keys.count > RESHAPE_KEYS_MAX)
        reshape_fail(r, ast->node.location, E_PROGRAM_LIMIT_EXCEEDED,
                     "PIVOT can have at most %d keys", RESHAPE_KEYS_MAX);
    add_groups(r);
    array_push(r->b->scope, &cells, (Cell){0});
    for (uint32_t i = 0; i < ast->keys.count; i++)
        cells = combine(r, &cells, (const AstPivotKey *)ast->keys.items[i]);
    for (uint32_t i = 0; i < cells.count; i++) {
        for (uint32_t k = 0; k < ast->measures.count && r->status == OK; k++)
            add_measure(r, &cells.data[i], (const AstTarget *)ast->measures.items[k]);
    }
}
