// SPDX-License-Identifier: Apache-2.0
//
// A rename replaces the names in a body that no longer bind. That misses a name which still binds,
// but to something else, so such names are made independent of the rename. See capture.h.
#include "sql/stored/capture.h"

#include "catalog/partition/inheritance.h"
#include "sql/ast_merge.h"
#include "sql/ast_walk.h"

void capture_spell_as_row(Scope *scope, AstNode **node)
{
    AstCoalesce *row = ast_new(scope, AST_COALESCE, AstCoalesce, -1);

    ((AstColumnRef *)*node)->star = true;
    row->args = ast_list(scope, node, 1);
    *node = &row->node;
}

AstAlias **capture_item_alias(AstNode *node)
{
    switch (node->kind) {
    case AST_TABLE_REF: return &((AstTableRef *)node)->alias;
    case AST_SUBSELECT: return &((AstSubselect *)node)->alias;
    case AST_RESHAPE: return &((AstReshape *)node)->alias;
    case AST_RANGE_FUNCTION: return &((AstRangeFunction *)node)->alias;
    case AST_JOIN:
        return ((AstJoin *)node)->alias ? &((AstJoin *)node)->alias
                                        : &((AstJoin *)node)->using_alias;
    default: return NULL;
    }
}

Str capture_item_name(AstNode *node)
{
    AstAlias **alias = capture_item_alias(node);

    if (alias && *alias)
        return (*alias)->name;
    if (node->kind == AST_RANGE_FUNCTION) {
        const AstNode *first = ((AstRangeFunction *)node)->functions.items[0];

        return ast_target_name(&(AstTarget){.value = ((const AstRowsFromItem *)first)->function});
    }
    return node->kind == AST_TABLE_REF ? ((AstTableRef *)node)->name.name : (Str){0};
}

// --- relations ---------------------------------------------------------------------------------

typedef struct Renamed {
    Scope *scope;
    const Catalog *catalog;
    const Object *relation;
    Str old_name;
    bool is_contested;
} Renamed;

/* The relation, if the node names it by a name that it no longer has. */
static const Object *renamed_relation(const Renamed *r, const AstNode *node)
{
    const AstName *name = node->kind == AST_TABLE_REF ? &((const AstTableRef *)node)->name : NULL;
    const Object *relation = name ? catalog_by_oid(r->catalog, stored_routine_oid(name)) : NULL;

    return relation && !str_equal(relation->name, name->name) ? relation : NULL;
}

static bool find_renamed(void *arg, AstNode **node)
{
    Renamed *r = arg;
    const Object *relation = renamed_relation(r, *node);

    if (relation && ((AstTableRef *)*node)->alias == NULL) {
        r->relation = relation;
        r->old_name = ((AstTableRef *)*node)->name.name;
    }
    return true;
}

static void claim(Renamed *r, Str name)
{
    r->is_contested |= str_equal(name, r->old_name) || str_equal(name, r->relation->name);
}

static void claim_row_names(Renamed *r, const AstRowNames *names)
{
    claim(r, names->before.ptr ? names->before : STR("old"));
    claim(r, names->after.ptr ? names->after : STR("new"));
}

static bool find_claims(void *arg, AstNode **slot)
{
    Renamed *r = arg;
    AstNode *node = *slot;

    if (!renamed_relation(r, node) || ((AstTableRef *)node)->alias)
        claim(r, capture_item_name(node));
    switch (node->kind) {
    case AST_COLUMN_REF: /* a bare name can be a whole row or a column */
        if (((AstColumnRef *)node)->path.count == 1 && !((AstColumnRef *)node)->star)
            claim(r, ((AstColumnRef *)node)->path.items[0]);
        break;
    case AST_ON_CONFLICT: claim(r, STR("excluded")); break;
    case AST_INSERT: claim_row_names(r, &((AstInsert *)node)->row_names); break;
    case AST_UPDATE: claim_row_names(r, &((AstUpdate *)node)->row_names); break;
    case AST_DELETE: claim_row_names(r, &((AstDelete *)node)->row_names); break;
    case AST_MERGE: claim_row_names(r, &((AstMerge *)node)->row_names); break;
    default: break;
    }
    return true;
}

static bool add_alias(void *arg, AstNode **node)
{
    const Renamed *r = arg;
    AstColumnRef *ref = ast_is(*node, AST_COLUMN_REF) ? (AstColumnRef *)*node : NULL;

    /* An alias has no schema. */
    if (ref && ref->path.count + ref->star == 3 && str_equal(ref->path.items[1], r->old_name) &&
        str_equal(ref->path.items[0], catalog_by_oid(r->catalog, r->relation->schema)->name))
        ref->path = (AstNames){ref->path.items + 1, ref->path.count - 1};
    if (renamed_relation(r, *node) == NULL)
        return true;
    AstTableRef *table = (AstTableRef *)*node;

    table->name.name = r->relation->name;
    if (table->alias == NULL) {
        table->alias = ast_new(r->scope, AST_ALIAS, AstAlias, -1);
        table->alias->name = r->old_name;
    }
    return true;
}

bool capture_keep_relation_name(Scope *scope, const Catalog *catalog, AstNode **statement)
{
    Renamed r = {.scope = scope, .catalog = catalog};

    ast_walk(statement, find_renamed, &r);
    if (r.relation)
        ast_walk(statement, find_claims, &r);
    if (r.is_contested)
        ast_walk(statement, add_alias, &r);
    return r.is_contested;
}

// --- columns -----------------------------------------------------------------------------------

typedef struct BareName {
    Scope *scope;
    const BindTrace *trace;
    Str name;
    bool is_edited;
} BareName;

/* True for the bare name where it means no input column. */
static bool is_exposed(const BareName *bare, const AstNode *node)
{
    const AstColumnRef *ref = (const AstColumnRef *)node;

    return node->kind == AST_COLUMN_REF && ref->path.count == 1 && !ref->star &&
           str_equal(ref->path.items[0], bare->name) &&
           !u64map_get(bare->trace->columns, trace_key(node->location));
}

/* In GROUP BY an input column hides an output column, so that is named by its position. */
static void number_groups(BareName *bare, const AstList *targets, const AstList *groups)
{
    for (uint32_t i = 0; i < groups->count; i++) {
        if (groups->items[i]->kind == AST_GROUPING_SET)
            number_groups(bare, targets, &((AstGroupingSet *)groups->items[i])->content);
        for (uint32_t k = 0; k < targets->count && is_exposed(bare, groups->items[i]); k++) {
            if (!str_equal(ast_target_name((AstTarget *)targets->items[k]), bare->name))
                continue;
            AstConst *position = ast_new(bare->scope, AST_CONST, AstConst, -1);

            position->kind = AST_CONST_INT;
            position->integer = (int32_t)k + 1;
            groups->items[i] = &position->node;
            bare->is_edited = true;
        }
    }
}

static bool free_name(void *arg, AstNode **node)
{
    BareName *bare = arg;

    if ((*node)->kind == AST_SELECT)
        number_groups(bare, &((AstSelect *)*node)->targets, &((AstSelect *)*node)->group);
    const NodeTrace *bound = u64map_get(bare->trace->nodes, (uintptr_t)*node);

    if (!is_exposed(bare, *node) || bound == NULL || !type_is_row(bound->type))
        return true;
    capture_spell_as_row(bare->scope, node);
    bare->is_edited = true;
    return false;
}

bool capture_free_column_name(Scope *scope, const BindTrace *trace, Str name, AstNode **statement)
{
    BareName bare = {.scope = scope, .trace = trace, .name = name};

    ast_walk(statement, free_name, &bare);
    return bare.is_edited;
}

// --- a table's own expressions -----------------------------------------------------------------

typedef struct WholeRows {
    Scope *scope;
    const Table *table;
    Str name;
    bool is_hidden, is_edited;
} WholeRows;

static bool rename_whole_row(void *arg, AstNode **node)
{
    WholeRows *rows = arg;
    AstColumnRef *ref = (AstColumnRef *)*node;
    Str own = rows->table->object.name;

    if (ref->node.kind != AST_COLUMN_REF || ref->path.count != 1 ||
        !str_equal(ref->path.items[0], own) || (!ref->star && table_column_named(rows->table, own)))
        return true;
    ref->path.items[0] = rows->name;
    if (rows->is_hidden && !ref->star)
        capture_spell_as_row(rows->scope, node);
    rows->is_edited = true;
    return false;
}

bool capture_rename_whole_rows(Scope *scope, const Table *table, Str name, bool is_hidden,
                               AstNode **expr)
{
    WholeRows rows = {.scope = scope, .table = table, .name = name, .is_hidden = is_hidden};

    ast_walk(expr, rename_whole_row, &rows);
    return rows.is_edited;
}
